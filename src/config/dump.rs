//! What `Debug` and `Serialize` show of a configuration.

use std::fmt;

use super::table::{ROWS, Setting};
use super::{Config, HIDDEN};
use crate::seal::key::has_key;

impl Config {
    /// The value of a setting, unless it has a key. Typed setters check nothing, so any may.
    fn dumped(&self, row: &Setting) -> String {
        let value = zeroize::Zeroizing::new(self.settings.read(row));
        let is_secret = row.secret && !value.is_empty() || has_key(&value);
        if is_secret { HIDDEN.into() } else { value.to_string() }
    }

    /// The profile, unless it is the default one, and the settings that differ from it.
    #[cfg(feature = "serde")]
    pub(crate) fn dumped_changes(&self) -> Vec<(&'static str, String)> {
        let changed = |row: &Setting| {
            let value = self.dumped(row);
            (value != self.settings.default_of(row)).then(|| (row.name(), value))
        };
        ROWS.iter().filter_map(changed).collect()
    }
}

/// Shows the settings that differ from their defaults, without secrets.
impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Config");
        for row in ROWS {
            let value = self.dumped(row);
            if value.as_bytes() != row.default.to_bytes() {
                shown.field(row.name(), &value);
            }
        }
        shown.finish()
    }
}
