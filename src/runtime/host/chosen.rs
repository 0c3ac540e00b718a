//! Settings that a node chooses itself.

use crate::config::settings::Settings;
use crate::error::Result;
use crate::runtime::host::memory;
use crate::runtime::host::name::default_name;

/// The settings for the engine: those of the host, with a name and a `max_state_size` that the node
/// chooses if the host has not. Their `keys` include the key that `secret` gives.
pub(crate) fn in_force(given: &Settings) -> Result<Settings> {
    let mut settings = given.clone();
    if settings.name.is_empty() {
        settings.name = default_name();
    }
    memory::choose_state_size(&mut settings);
    settings.keys = given.all_keys()?;
    Ok(settings)
}
