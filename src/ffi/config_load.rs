//! configuration from an application's TOML, YAML, JSON or .env file

use std::ffi::c_char;

use super::objects::ConfigObject;
use super::types::{gossip_config, gossip_status};
use crate::config::VALUE_LEN_MAX;
use crate::ffi::support::guard::guard_err;
use crate::ffi::support::handle;
use crate::ffi::support::input::{SHORT_TEXT_MAX, optional_text, text};

/// Loads a section of a TOML, YAML or JSON file, or the CLUSTER_GOSSIP_ variables of a .env file,
/// into the configuration. ${NAME} in a string is an environment variable, and durations need a
/// unit. A failure changes nothing.
///
/// section is a dotted path such as "tool.gossip"; NULL or "" selects the top level. format is
/// "toml", "yaml", "json" or "dotenv"; with NULL or "", the file name selects it.
///
/// As gossip_config_read_file. GOSSIP_ERR_BAD_SETTING if the format is unknown or the section is
/// missing.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_config_load(
    config: gossip_config,
    path: *const c_char,
    section: *const c_char,
    format: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes NUL-terminated strings or NULL, and an errbuf with room for
    // errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let config = handle::get::<ConfigObject>(config.id)?;
            let path = text("path", path, VALUE_LEN_MAX)?;
            let section = optional_text("section", section, VALUE_LEN_MAX)?.unwrap_or_default();
            match optional_text("format", format, SHORT_TEXT_MAX)?.unwrap_or_default() {
                "" => config.0.lock().load(path, section),
                format => config.0.lock().load_as(path, section, format.parse()?),
            }
        })
    }
}
