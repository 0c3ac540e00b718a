//! owners: which members a key belongs to

use std::ffi::{c_char, c_void};

use super::objects::NodeObject;
use super::sub::{subscribe_callback, subscribe_queue};
use super::types::{
    GOSSIP_NUL, gossip_drop_fn, gossip_event_fn, gossip_members, gossip_node, gossip_queue,
    gossip_status, gossip_sub,
};
use crate::error::Result;
use crate::ffi::support::guard::{guard, guard_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SETTINGS_MAX, bytes, flags, out, tag, text};
use crate::runtime::host::clock;
use crate::store::events::hub::{Filter, Subject};
use crate::store::members::owners::Choice;

/// Flag of gossip_owners and gossip_owns: spread the owners evenly over the zones that still
/// have unused members.
pub const GOSSIP_OWNERS_ZONES: u32 = 1u32;

/// # Safety
/// As for [`tag`].
unsafe fn choice<'a>(count: usize, tag: *const c_char, flags: u32) -> Result<Choice<'a>> {
    let zones = self::flags(flags, GOSSIP_OWNERS_ZONES)? != 0;
    // SAFETY: as promised by the caller.
    Ok(Choice { count, tag: unsafe { self::tag(tag) }?, zones })
}

/// # Safety
/// `key` has the given length, or ends with a NUL.
pub(super) unsafe fn key<'a>(key: *const c_void, len: usize) -> Result<&'a [u8]> {
    // SAFETY: as promised by the caller.
    unsafe {
        match len {
            GOSSIP_NUL => text("the key", key.cast(), SETTINGS_MAX).map(str::as_bytes),
            _ => bytes("the key", key, len),
        }
    }
}

/// Reads the owners of a key, the first one first. Nodes that see the same members get the same
/// answer, in each language and version. docs/owners.md has the rules.
///
/// - key: any bytes; with GOSSIP_NUL as length, a text that ends at its NUL.
/// - count: the number of owners, at least 1. There are fewer if there are fewer members.
/// - tag: only members with this tag own keys, as "role=web"; NULL or "" for all.
/// - flags: 0 or GOSSIP_OWNERS_ZONES.
///
/// Free *out with gossip_members_free. GOSSIP_ERR_NOT_READY (the node is not synced, or knows fewer
/// owners than owners_min), GOSSIP_ERR_INVALID_ARGUMENT, GOSSIP_ERR_ID_TAKEN; gossip_last_error
/// has the details.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_owners(
    node: gossip_node,
    key: *const c_void,
    key_len: usize,
    count: usize,
    tag: *const c_char,
    flags: u32,
    out: *mut *mut gossip_members,
) -> gossip_status {
    guard_quick(|| {
        // SAFETY: the caller passes a place for the result, a key as its length says, and a tag
        // with a NUL, or NULL.
        let (place, key, choice) =
            unsafe { (self::out(out)?, self::key(key, key_len)?, choice(count, tag, flags)?) };
        let node = handle::get::<NodeObject>(node.id)?;
        let owners = node.node.current_store(false)?.owners(key, &choice)?;
        place.put(gossip_members::new(owners, clock::now()));
        Ok(())
    })
}

/// Reads this node's place among the owners of a key, from 1; 0 if it is none of them. Arguments
/// and errors as in gossip_owners. Allocates only at the first call after a change of the members.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_owns(
    node: gossip_node,
    key: *const c_void,
    key_len: usize,
    count: usize,
    tag: *const c_char,
    flags: u32,
    place: *mut usize,
) -> gossip_status {
    guard_quick(|| {
        // SAFETY: as in gossip_owners.
        let (place, key, choice) =
            unsafe { (out(place)?, self::key(key, key_len)?, choice(count, tag, flags)?) };
        let node = handle::get::<NodeObject>(node.id)?;
        place.put(node.node.current_store(false)?.owns(key, &choice)?.unwrap_or(0));
        Ok(())
    })
}

/// # Safety
/// As for [`tag`].
unsafe fn filter(tag: *const c_char) -> Result<Filter> {
    // SAFETY: as promised by the caller.
    let key = unsafe { self::tag(tag) }?.map(str::to_owned);
    Ok(Filter { key, ..Filter::of(Subject::Owners) })
}

/// Subscribes a callback to GOSSIP_EVENT_OWNERS. It comes when any answer for the members with
/// `tag` may have changed: by members, their tags, weights and zones, or by readiness. The first
/// one comes as soon as the node is synced. The other arguments are as in gossip_subscribe.
///
/// GOSSIP_ERR_INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_owners_subscribe(
    node: gossip_node,
    tag: *const c_char,
    r#fn: gossip_event_fn,
    user: *mut c_void,
    drop: gossip_drop_fn,
    out: *mut gossip_sub,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result and a tag with a NUL, or NULL.
        let (place, filter) = unsafe { (self::out(out)?, filter(tag)?) };
        place.put(subscribe_callback(node.id, filter, r#fn, user, drop)?);
        Ok(())
    })
}

/// Subscribes a queue, as gossip_owners_subscribe; each event carries `event_tag`. The queue holds
/// only the latest one.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_owners_queue(
    node: gossip_node,
    tag: *const c_char,
    queue: gossip_queue,
    event_tag: u64,
    out: *mut gossip_sub,
) -> gossip_status {
    guard(|| {
        // SAFETY: as in gossip_owners_subscribe.
        let (place, filter) = unsafe { (self::out(out)?, filter(tag)?) };
        place.put(subscribe_queue(node, filter, queue, event_tag)?);
        Ok(())
    })
}
