//! Finds the setting that a name in a text, or of a variable, stands for.

use crate::config::table::{ROWS, Setting};
use crate::config::{NAME_SHOWN_MAX, find};
use crate::error::{Error, Result, Status};

/// The begin of the name of each variable with a setting.
pub(crate) const PREFIX: &str = "CLUSTER_GOSSIP_";

/// Names with the prefix that tell bindings and builds where the library, the command or cargo is.
const NO_SETTINGS: [&str; 5] = ["LIBRARY", "COMMAND", "CARGO", "WHEEL_PLATFORM", "SBOM"];

pub(crate) fn bad(why: impl Into<String>) -> Error {
    Error::new(Status::BadSetting, why)
}

/// The name without [`PREFIX`], in any case.
pub(crate) fn without_prefix(name: &str) -> Option<&str> {
    let (begin, rest) = name.split_at_checked(PREFIX.len())?;
    begin.eq_ignore_ascii_case(PREFIX).then_some(rest)
}

/// The setting that a name stands for: `log_level`, `log-level`, `logLevel` or its variable.
pub(crate) fn setting(name: &str) -> Option<&'static Setting> {
    fn letters(name: &str) -> impl Iterator<Item = u8> {
        name.bytes().filter(|b| !b"_-".contains(b)).map(|b| b.to_ascii_lowercase())
    }
    let name = without_prefix(name).unwrap_or(name);
    ROWS.iter().find(|row| letters(row.name()).eq(letters(name)))
}

/// Like [`setting`], where the name could also be a tag, a list item or a section. Stored texts
/// may use the names of newer settings in these ways, as in `tags=role=web registry=eu`.
pub(crate) fn keyword(name: &str) -> Option<&'static Setting> {
    /// The index of the last setting whose name is reserved. It must never grow.
    const LAST_KEYWORD: usize = 71;

    setting(name).filter(|row| row.index <= LAST_KEYWORD)
}

/// The setting of a name in a text or of a variable; `None` for a variable with another purpose.
pub(crate) fn named(name: &str) -> Result<Option<&'static Setting>> {
    match (setting(name), without_prefix(name)) {
        (Some(row), _) => Ok(Some(row)),
        (None, Some(rest)) if NO_SETTINGS.contains(&rest) => Ok(None),
        (None, rest) => find(rest.unwrap_or(name)).map(Some),
    }
}

/// Refuses a tag with the name of a setting, where the syntax allows both readings. As a tag,
/// `seal` would leave the cluster open. Tags often have the names `name` and `zone`.
pub(super) fn check_tag(name: &str) -> std::result::Result<(), String> {
    match keyword(name).map(Setting::name) {
        None | Some("name" | "zone") => Ok(()),
        Some(name) => Err(format!(
            "contains {name}, which could be a tag or the setting; move the setting to a line \
             before the tags, or quote the tag name"
        )),
    }
}

/// Whether Kubernetes makes such a variable for a Service whose name begins with `cluster-gossip`.
pub(crate) fn is_service_link(name: &str, value: &str) -> bool {
    let numbered = |rest: &str| rest.starts_with(|c: char| c.is_ascii_digit());
    name.ends_with("_SERVICE_HOST")
        || name.contains("_SERVICE_PORT")
        || name.ends_with("_PORT") && value.contains("://")
        || name.split("_PORT_").skip(1).any(numbered)
}

/// The name of an unknown variable, for the begin of a message.
pub(super) fn shown_variable(name: &str) -> &str {
    let is_plain = name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
    if is_plain && name.len() <= PREFIX.len() + NAME_SHOWN_MAX { name } else { "a variable" }
}
