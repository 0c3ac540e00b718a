//! roster: the members that stay after a partition

use std::ffi::c_char;

use super::objects::NodeObject;
use super::types::{EntryViews, gossip_entries, gossip_node, gossip_status};
use crate::ffi::support::guard::guard_err;
use crate::ffi::support::handle;
use crate::ffi::support::input::out;
use crate::runtime::host::clock;

/// Reads the roster: the entries under the setting roster_key of the members that stay, ordered by
/// member id. A member that was dropped never returns. docs/roster.md has the rules.
///
/// *version grows with each change at this node. It is 0, and the list is empty, until this node is
/// admitted. Wait for the next version with gossip_watch_node and GOSSIP_WAIT_ROSTER. Free *out
/// with gossip_entries_free.
///
/// GOSSIP_ERR_EXCLUDED (errbuf says why), GOSSIP_ERR_BAD_SETTING (the node has no roster_key),
/// GOSSIP_ERR_BANNED, GOSSIP_ERR_ID_TAKEN.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_roster(
    node: gossip_node,
    version: *mut u64,
    out: *mut *mut gossip_entries,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes places for the results, and an errbuf with room for errbuf_len
    // bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let places = (self::out(version)?, self::out(out)?);
            let object = handle::get::<NodeObject>(node.id)?;
            let (version, views) = object.node.current_store(false)?.roster(clock::now())?;
            places.0.put(version);
            places.1.put(gossip_entries::new(EntryViews::Many(views)));
            Ok(())
        })
    }
}
