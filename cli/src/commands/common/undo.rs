//! The commands that undo a write, for a POSIX shell.

use std::io::{IsTerminal, stderr};
use std::path::Path;

use cluster_gossip::{Entry, Value};

use crate::options::Access;
use crate::output::text::escape;
use crate::output::{raw_bytes, type_word};

/// Maximum size in bytes of a value that is printed, so that it does not flood the terminal.
const VALUE_MAX: usize = 4096;

/// The settings whose values must not appear in a log.
const SECRETS: [&str; 2] = ["secret", "keys"];

/// A sentence with the `share` command that writes `previous` again, for standard error.
pub fn advice(access: &Access, previous: &Entry, value: &Value) -> String {
    // Anything but a terminal may be a log, and a value may be a credential.
    if !stderr().is_terminal() {
        return "The previous value is printed only on a terminal. To undo this, restore a backup."
            .into();
    }
    let bytes = raw_bytes(Some(value.clone()));
    if bytes.len() > VALUE_MAX {
        return "The previous value is too long to print. To undo this, restore a backup.".into();
    }
    let mut words = vec![program(access), "share".into()];
    words.extend(match value {
        Value::Message { type_url, .. } => ["--type-url".into(), quote(type_url)],
        other => ["--type".into(), type_word(other).into()],
    });
    words.extend(previous.ttl().map(|ttl| format!("--for {}ms", ttl.as_millis().max(1))));
    let (start, key) = (words.join(" "), quote(previous.key()));
    let command = match str::from_utf8(&bytes) {
        Ok(text) if escape(text) == text => format!("{start} -- {key} {}", quote(text)),
        // `--file` removes one byte order mark from text.
        Ok(text) if matches!(value, Value::Text(_)) && text.starts_with('\u{feff}') => {
            format!("{} | {start} --file - -- {key}", printf(format!("\u{feff}{text}").as_bytes()))
        }
        _ => format!("{} | {start} --file - -- {key}", printf(&bytes)),
    };
    sentence(access, &command)
}

/// A sentence with the `restore` command that applies an undo file.
pub fn restore_advice(access: &Access, file: &Path) -> String {
    let file = quote(&file.display().to_string());
    sentence(access, &format!("{} restore --prune {file}", program(access)))
}

fn sentence(access: &Access, command: &str) -> String {
    let has_secret = access.settings.iter().any(|setting| is_secret(setting));
    let addition = if has_secret { ", add your secret or keys and run" } else { ", run" };
    format!("To undo this{addition}:\n{command}")
}

fn is_secret(setting: &str) -> bool {
    setting.split('=').next().is_some_and(|name| SECRETS.contains(&name.trim()))
}

/// The program, with the options that reach the same cluster.
fn program(access: &Access) -> String {
    let path = |path: &Option<std::path::PathBuf>| Some(path.as_ref()?.display().to_string());
    let addresses = access.address.iter().map(|address| ("-a", Some(address.clone())));
    let settings = access.settings.iter().filter(|setting| !is_secret(setting));
    let options = addresses.chain(settings.map(|setting| ("-o", Some(setting.clone())))).chain([
        ("-c", access.cluster.as_ref().or(access.detected_cluster.get()).cloned()),
        ("--registry", access.registry.clone()),
        ("--keys-file", access.keys_file.clone()),
        ("--config", path(&access.config)),
        ("--load", path(&access.load)),
        ("--section", access.section.clone()),
        ("--format", access.format.clone()),
    ]);
    let options = options.filter_map(|(name, value)| Some(format!(" {name} {}", quote(&value?))));
    format!("cluster-gossip{}", options.collect::<String>())
}

fn quote(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/.,:_-+@".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        text.to_owned()
    } else if escape(text) == text {
        format!("'{}'", text.replace('\'', r"'\''"))
    } else {
        format!("\"$({})\"", printf(text.as_bytes()))
    }
}

/// A command that prints exactly these bytes.
fn printf(bytes: &[u8]) -> String {
    let show = |&byte: &u8| match byte.is_ascii_alphanumeric() || b" {}[]\":,./_".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("\\{byte:03o}"),
    };
    format!("printf '{}'", bytes.iter().map(show).collect::<String>())
}
