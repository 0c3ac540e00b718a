//! configuration: settings as texts, checked one by one here and together at open

use std::ffi::c_char;

use super::objects::ConfigObject;
use super::types::{gossip_bytes, gossip_config, gossip_status};
use crate::config::{Config, VALUE_LEN_MAX};
use crate::ffi::support::guard::{guard, guard_err};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SETTINGS_MAX, SHORT_TEXT_MAX, bytes, out, text};
use crate::lock::Mutex;
use crate::runtime::api::new_key;

/// Makes a configuration with all settings at their defaults. Free it with gossip_config_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_config_new(out: *mut gossip_config) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        place.put(gossip_config { id: handle::insert(ConfigObject(Mutex::new(Config::new())))? });
        Ok(())
    })
}

/// Sets a setting. Name and value end at their NUL. Unlike in a file, quotes, # and $ are part of
/// the value. A failure changes nothing.
///
/// GOSSIP_ERR_UNKNOWN_SETTING (errbuf suggests a similar name), GOSSIP_ERR_BAD_SETTING (errbuf has
/// the allowed values).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_config_set(
    config: gossip_config,
    name: *const c_char,
    value: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes texts with a NUL, and an errbuf with room for errbuf_len bytes, or
    // NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let config = handle::get::<ConfigObject>(config.id)?;
            let (name, value) =
                (text("name", name, SHORT_TEXT_MAX)?, text("value", value, VALUE_LEN_MAX)?);
            config.0.lock().set(name, value)
        })
    }
}

/// Lays the settings of a text over those of the configuration. The text ends at its NUL, and has
/// the form of gossip_open_text. A failure changes nothing.
///
/// As gossip_config_set; errbuf begins with the number of the line.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_config_read_text(
    config: gossip_config,
    text: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes the text as described, and an errbuf with room for errbuf_len
    // bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let config = handle::get::<ConfigObject>(config.id)?;
            config.0.lock().read_text(self::text("text", text, SETTINGS_MAX)?)
        })
    }
}

/// Lays the settings of a file over those of the configuration. The path is UTF-8 and ends at its
/// NUL. The file has the form of gossip_open_text, and ${NAME} in it stands for an environment
/// variable. A failure changes nothing.
///
/// As gossip_config_set; errbuf begins with the file and the line. GOSSIP_ERR_BAD_SETTING if the
/// file cannot be read.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_config_read_file(
    config: gossip_config,
    path: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes the text as described, and an errbuf with room for errbuf_len
    // bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let config = handle::get::<ConfigObject>(config.id)?;
            config.0.lock().read_file(text("path", path, VALUE_LEN_MAX)?)
        })
    }
}

/// Lays environment variables over the settings of the configuration: CLUSTER_GOSSIP_SEEDS for
/// seeds, and so on. A failure changes nothing.
///
/// With variables NULL, it reads those of the process; no other thread may change them meanwhile.
/// A host with an environment of its own passes variables_len bytes: texts NAME=VALUE, each ended
/// by a NUL.
///
/// As gossip_config_set; errbuf begins with the variable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_config_read_env(
    config: gossip_config,
    variables: *const c_char,
    variables_len: usize,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes the text as described, and an errbuf with room for errbuf_len
    // bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let config = handle::get::<ConfigObject>(config.id)?;
            if variables.is_null() {
                return config.0.lock().read_env();
            }
            let block = bytes("variables", variables.cast(), variables_len)?;
            let pairs = block.split(|byte| *byte == 0).filter_map(|variable| {
                let at = variable.iter().position(|byte| *byte == b'=')?;
                Some((variable[..at].to_vec(), variable[at + 1..].to_vec()))
            });
            config.0.lock().read_raw_variables(pairs)
        })
    }
}

/// Reads the value of a setting; "(secret)" for a secret that is set. Free *out with
/// gossip_bytes_free.
///
/// GOSSIP_ERR_UNKNOWN_SETTING.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_config_get(
    config: gossip_config,
    name: *const c_char,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a text with a NUL and a place for the result, or NULL.
        let (place, name) = unsafe { (self::out(out)?, text("name", name, SHORT_TEXT_MAX)?) };
        let value = handle::get::<ConfigObject>(config.id)?.0.lock().get(name)?;
        place.put(gossip_bytes::new(value));
        Ok(())
    })
}

/// Frees the configuration. Nodes opened with it stay open.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_config_free(config: gossip_config) -> gossip_status {
    guard(|| handle::remove::<ConfigObject>(config.id).map(drop))
}

/// Makes a random key for the setting keys, as text. All members of a sealed cluster need it. Free
/// *out with gossip_bytes_free, which does not overwrite it.
///
/// GOSSIP_ERR_NO_RESOURCES (the system gives no random numbers).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_key_new(out: *mut *mut gossip_bytes) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result, or NULL.
        let place = unsafe { self::out(out) }?;
        place.put(gossip_bytes::new(new_key()?));
        Ok(())
    })
}
