//! What `Debug` and `Serialize` show of a configuration.

use super::table::{ROWS, Setting};
use super::{Config, HIDDEN};
use crate::seal::key::Key;

/// Whether a key is part of the text, as after a mix-up of `keys` and another setting.
pub(crate) fn has_key(text: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '=');
    let mut words = text.split(|c| !is_base64(c)).flat_map(|word| word.split_inclusive('='));
    // Splitting at `=` takes it from a key.
    let padded = |word: &str| zeroize::Zeroizing::new(format!("{}=", word.trim_end_matches('=')));
    let is_mixed = |word: &str| word.bytes().any(|b| b.is_ascii_uppercase());
    words.any(|word| is_mixed(word) && Key::parse(&padded(word)).is_some())
}

impl Config {
    /// The value of a setting, unless it has a key. Typed setters check nothing, so any may.
    pub(super) fn dumped(&self, row: &Setting) -> String {
        let value = zeroize::Zeroizing::new(row.read(&self.settings));
        let is_secret = row.secret && !value.is_empty() || has_key(&value);
        if is_secret { HIDDEN.into() } else { value.to_string() }
    }

    /// The profile, unless it is the default one, and the settings that differ from it.
    pub(crate) fn dumped_changes(&self) -> Vec<(&'static str, String)> {
        let (plain, of_profile) = (Config::new(), Config::new().profile(self.settings.profile));
        let changed = |row: &Setting| {
            let default = if row.name() == "profile" { &plain } else { &of_profile };
            let value = self.dumped(row);
            (value != default.dumped(row)).then(|| (row.name(), value))
        };
        ROWS.iter().filter_map(changed).collect()
    }
}
