//! service discovery: the instances of a service, and the choice among them

use std::ffi::{c_char, c_void};

use super::objects::NodeObject;
use super::owners;
use super::sub::{subscribe_callback, subscribe_queue};
use super::table::guard_table;
use super::types::{
    gossip_bytes, gossip_drop_fn, gossip_event_fn, gossip_node, gossip_queue, gossip_status,
    gossip_sub, gossip_table,
};
use crate::error::Result;
use crate::ffi::support::guard::{guard, guard_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SETTINGS_MAX, bytes, invalid, out, sized_text};
use crate::ffi::support::row::Row;
use crate::runtime::host::clock;
use crate::store::events::hub::Filter;
use crate::store::members::owners::check_tag;
use crate::store::services::offer::{Instance, Pick};

/// Reads strings that each end with a NUL.
///
/// # Safety
/// As for [`bytes`].
unsafe fn strings<'a>(what: &str, list: *const c_void, len: usize) -> Result<Vec<&'a str>> {
    // SAFETY: as promised by the caller.
    let text = str::from_utf8(unsafe { bytes(what, list, len) }?);
    let text = text.map_err(|_| invalid(format!("{what} is not UTF-8")))?;
    if !text.is_empty() && !text.ends_with('\0') {
        let rule = "each string must end with a NUL, which counts in the length";
        return Err(invalid(format!("{what} is invalid: {rule}")));
    }
    Ok(text.split_terminator('\0').collect())
}

/// Like gossip_service_pick, among the endpoints that meet some conditions.
///
/// - key: NULL for round robin. Otherwise any bytes, or with GOSSIP_NUL as length a C string. All
///   nodes pick the same endpoint for a key. If an endpoint goes away, only its own keys move.
/// - tags: the tags that the member must have, such as "zone=a".
/// - exclude: the endpoints to skip, such as those that have just failed.
///
/// tags and exclude are lists: each string ends with a NUL, which counts in the length. A length of
/// 0 means an empty list. GOSSIP_ERR_NOT_FOUND also if no endpoint meets the conditions.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_pick_with(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    key: *const c_void,
    key_len: usize,
    tags: *const c_void,
    tags_len: usize,
    exclude: *const c_void,
    exclude_len: usize,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard_quick(|| {
        // SAFETY: the caller passes a place for the result, and inputs as their lengths say.
        let (place, name, key, tags, exclude) = unsafe {
            (
                self::out(out)?,
                sized_text("name", name, name_len, SETTINGS_MAX)?,
                (!key.is_null()).then(|| owners::key(key, key_len)).transpose()?,
                strings("the tag list", tags, tags_len)?,
                strings("the exclusion list", exclude, exclude_len)?,
            )
        };
        tags.iter().copied().try_for_each(check_tag)?;
        let tags: Vec<_> = tags.iter().filter_map(|tag| tag.split_once('=')).collect();
        let pick = Pick { key, tags: &tags, exclude: &exclude };
        let object = handle::get::<NodeObject>(node.id)?;
        let store = object.node.current_store(false)?;
        place.put(gossip_bytes::new(store.pick_endpoint(clock::now(), name, &pick)?));
        Ok(())
    })
}

/// Lists the members behind gossip_service_endpoints, one per row, ordered by endpoint. Free *out
/// with gossip_table_free.
///
/// The columns are 0: the endpoint, 1: the member's ID, 2: its name, 3: its zone, and 4: the state
/// ("healthy", "failing", "unresponsive" or "unreachable"). The name and the value of each of the
/// member's tags follow. The number of a row is its number of tags.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_instances(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    out: *mut *mut gossip_table,
) -> gossip_status {
    let row = |it: &Instance| {
        let fields = [it.url(), it.member(), it.name(), it.zone(), it.state().word()];
        let tags = it.tags().iter().flat_map(|(name, value)| [name.as_str(), value.as_str()]);
        Row::new(fields, it.tags().len() as i64).with(tags)
    };
    guard_table(out, || {
        // SAFETY: the caller passes a name as its length says or with a NUL.
        let name = unsafe { sized_text("name", name, name_len, SETTINGS_MAX) }?;
        let object = handle::get::<NodeObject>(node.id)?;
        let offer = object.node.current_store(false)?.instances(clock::now(), name)?;
        Ok(offer.instances().iter().map(row).collect())
    })
}

/// Tells an HTTP or RPC client whether to stop waiting for a reply from an endpoint.
///
/// *lost is 1 if the endpoint's members were declared dead, and a live instance could take the
/// request instead. It is 0 for an endpoint that was only withdrawn, because its server finishes
/// its requests.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_lost(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    endpoint: *const c_char,
    endpoint_len: usize,
    lost: *mut i32,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result, and texts as their lengths say or with
        // a NUL.
        let (place, name, endpoint) = unsafe {
            (
                out(lost)?,
                sized_text("name", name, name_len, SETTINGS_MAX)?,
                sized_text("endpoint", endpoint, endpoint_len, SETTINGS_MAX)?,
            )
        };
        let object = handle::get::<NodeObject>(node.id)?;
        let store = object.node.current_store(false)?;
        place.put(store.is_endpoint_lost(clock::now(), name, endpoint)?.into());
        Ok(())
    })
}

/// # Safety
/// As for [`sized_text`].
unsafe fn filter(name: *const c_char, name_len: usize) -> Result<Filter> {
    // SAFETY: as promised by the caller.
    let filter = Filter::service(unsafe { sized_text("name", name, name_len, SETTINGS_MAX) }?);
    filter.check().map(|()| filter)
}

/// Subscribes a callback to GOSSIP_EVENT_SERVICE. The event comes once at the start, and then
/// whenever the result of gossip_service_instances has changed. The other arguments are as in
/// gossip_subscribe.
///
/// GOSSIP_ERR_INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_subscribe(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    r#fn: gossip_event_fn,
    user: *mut c_void,
    drop: gossip_drop_fn,
    out: *mut gossip_sub,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result, and a name as its length says or with a
        // NUL.
        let (place, filter) = unsafe { (self::out(out)?, filter(name, name_len)?) };
        place.put(subscribe_callback(node.id, filter, r#fn, user, drop)?);
        Ok(())
    })
}

/// Subscribes a queue, as gossip_service_subscribe; each event carries `event_tag`. The queue holds
/// only the latest event.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_queue(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    queue: gossip_queue,
    event_tag: u64,
    out: *mut gossip_sub,
) -> gossip_status {
    guard(|| {
        // SAFETY: as in gossip_service_subscribe.
        let (place, filter) = unsafe { (self::out(out)?, filter(name, name_len)?) };
        place.put(subscribe_queue(node, filter, queue, event_tag)?);
        Ok(())
    })
}
