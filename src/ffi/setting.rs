//! library: version, and the table of settings

use std::ffi::{CStr, c_char};

use crate::config::table::{ROWS, Setting};
use crate::ffi::support::guard::guard_or;
use crate::ffi::support::text::of_table;

/// Version of this interface. While it stays the same, no function changes its signature.
pub const GOSSIP_ABI_VERSION: u32 = 1;

/// Flag of a setting: gossip_reconfigure can change it while the node is open.
pub const GOSSIP_SETTING_LIVE: u32 = 1u32;
/// Flag of a setting: its value is never shown.
pub const GOSSIP_SETTING_SECRET: u32 = 2u32;

/// Interface version of the loaded library. Compare it with GOSSIP_ABI_VERSION before any other
/// call. Loading the library starts no thread.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_abi_version() -> u32 {
    GOSSIP_ABI_VERSION
}

/// Version of the loaded library, as "1.2.3". Static.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_version() -> *const c_char {
    const VERSION: &CStr =
        match CStr::from_bytes_with_nul(concat!(env!("CARGO_PKG_VERSION"), "\0").as_bytes()) {
            Ok(version) => version,
            Err(_) => c"",
        };
    VERSION.as_ptr()
}

/// Number of settings.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_setting_count() -> usize {
    ROWS.len()
}

/// The name of the setting at an index below gossip_setting_count(). This text and those of the
/// functions below are static; NULL past the end.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_setting_name(index: usize) -> *const c_char {
    column(index, |row| row.name)
}

/// The form of the setting's value.
///
/// - "text", "integer", or "choice" (one of the words in gossip_setting_bounds)
/// - "list": items separated by commas
/// - "duration": "300ms", "1.5s", "10m", "2h"; without a unit, milliseconds
/// - "size": "1400", "64KiB", "16MiB"; without a unit, bytes
#[unsafe(no_mangle)]
pub extern "C" fn gossip_setting_type(index: usize) -> *const c_char {
    column(index, |row| row.kind().name())
}

/// The smallest unit of a duration or size, "ms" or "bytes"; otherwise "".
#[unsafe(no_mangle)]
pub extern "C" fn gossip_setting_unit(index: usize) -> *const c_char {
    column(index, |row| row.kind().unit())
}

/// The default value.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_setting_default(index: usize) -> *const c_char {
    column(index, |row| row.default)
}

/// Allowed values: "1..100", "10ms..1h"; the words of a choice, separated by spaces; otherwise a
/// description.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_setting_bounds(index: usize) -> *const c_char {
    column(index, |row| row.bounds)
}

/// Purpose of the setting, meaning of zero, and cost of raising and lowering it.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_setting_text(index: usize) -> *const c_char {
    column(index, |row| row.text)
}

/// GOSSIP_SETTING_* of the setting; 0 past the end.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_setting_flags(index: usize) -> u32 {
    guard_or(0, || {
        ROWS.get(index).map_or(0, |row| {
            let flag = |set: bool, flag: u32| if set { flag } else { 0 };
            flag(row.live, GOSSIP_SETTING_LIVE) | flag(row.secret, GOSSIP_SETTING_SECRET)
        })
    })
}

fn column(index: usize, column: impl Fn(&'static Setting) -> &'static CStr) -> *const c_char {
    guard_or(std::ptr::null(), || of_table(ROWS.get(index).map(column)))
}
