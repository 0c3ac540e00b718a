//! topology: the present members as one set

use std::ffi::c_char;
use std::sync::OnceLock;

use super::objects::NodeObject;
use super::types::{gossip_members, gossip_node, gossip_status, gossip_topology};
use crate::ffi::support::guard::{guard, guard_or};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SHORT_TEXT_MAX, out, text, timeout};
use crate::ffi::support::text::{EMPTY, give_bytes, give_packed};
use crate::runtime::host::clock;
use crate::store::events::TopologyChange;
use crate::store::export::packed;
use crate::store::goal::Goal;
use crate::store::members::MemberView;
use crate::store::members::topology::id_hash;
use crate::time::Time;

impl gossip_topology {
    pub(super) fn new(change: TopologyChange, read_at: Time) -> gossip_topology {
        let list = || OnceLock::new();
        gossip_topology {
            change,
            read_at,
            members: list(),
            joined: list(),
            left: list(),
            banned: list(),
            packed: OnceLock::new(),
        }
    }
}

/// Reads the present members. Never older than a GOSSIP_EVENT_TOPOLOGY that you have taken. Free
/// *out with gossip_topology_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_get(
    node: gossip_node,
    out: *mut *mut gossip_topology,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        let change = handle::get::<NodeObject>(node.id)?.node.topology_change()?;
        place.put(Box::into_raw(Box::new(gossip_topology::new(change, clock::now()))));
        Ok(())
    })
}

/// Waits until the present members differ from those of the topology with this version: the end of
/// its validity. Fails like gossip_wait_for_members.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_wait_topology(
    node: gossip_node,
    version: u64,
    timeout_ms: i32,
) -> gossip_status {
    guard(|| {
        let node = handle::get::<NodeObject>(node.id)?;
        node.node.wait_explained(Goal::Topology(version), timeout(timeout_ms)?)
    })
}

/// Reads a part of a topology; `neutral` for NULL.
///
/// # Safety
/// `topology` is NULL or valid.
unsafe fn part<'a, T: Copy>(
    topology: *const gossip_topology,
    neutral: T,
    part: impl FnOnce(&'a gossip_topology) -> T,
) -> T {
    // SAFETY: as promised by the caller.
    guard_or(neutral, || unsafe { topology.as_ref() }.map_or(neutral, part))
}

/// Hash of a member id (it ends at its NUL). The hash of a topology is the sum of those of its
/// members, modulo 2^64. 0 for NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_id_hash(id: *const c_char) -> u64 {
    // SAFETY: the caller passes NULL or a text that ends with a NUL.
    guard_or(0, || unsafe { text("id", id, SHORT_TEXT_MAX) }.map_or(0, id_hash))
}

/// The version, which grows with each change of the set at this node. Other nodes count
/// differently. 0 for NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_version(topology: *const gossip_topology) -> u64 {
    // SAFETY: the caller passes NULL or a topology of ours that is valid.
    unsafe { part(topology, 0, |t| t.change.topology.version) }
}

/// The hash, the same at every member that sees the same members. 0 for NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_hash(topology: *const gossip_topology) -> u64 {
    // SAFETY: as in gossip_topology_version.
    unsafe { part(topology, 0, |t| t.change.topology.hash) }
}

/// # Safety
/// As for [`part`].
unsafe fn list(
    topology: *const gossip_topology,
    place: impl FnOnce(&gossip_topology) -> &OnceLock<gossip_members>,
    views: impl FnOnce(&TopologyChange) -> Vec<MemberView>,
) -> *const gossip_members {
    let list = |t: &gossip_topology| {
        let made = place(t).get_or_init(|| gossip_members::list(views(&t.change), t.read_at));
        std::ptr::from_ref(made)
    };
    // SAFETY: as promised by the caller.
    unsafe { part(topology, std::ptr::null(), list) }
}

/// The present members, this node included, ordered by id. Valid as long as the topology, like the
/// lists below; do not free it.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_members(
    topology: *const gossip_topology,
) -> *const gossip_members {
    // SAFETY: as in gossip_topology_version.
    unsafe { list(topology, |t| &t.members, |change| change.topology.members.clone()) }
}

/// The members that have come since the last event of the subscription; in its first event, since
/// the subscription began. Empty for a topology from gossip_topology_get.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_joined(
    topology: *const gossip_topology,
) -> *const gossip_members {
    // SAFETY: as in gossip_topology_version.
    unsafe { list(topology, |t| &t.joined, |change| change.topology.beyond(&change.before)) }
}

/// The members that are no longer present since then: dead, left, banned, or restarted with the
/// same id. They have the status that they had while they were present.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_left(
    topology: *const gossip_topology,
) -> *const gossip_members {
    // SAFETY: as in gossip_topology_version.
    unsafe { list(topology, |t| &t.left, |change| change.before.beyond(&change.topology)) }
}

/// The banned members that this node knows, ordered by id.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_banned(
    topology: *const gossip_topology,
) -> *const gossip_members {
    // SAFETY: as in gossip_topology_version.
    unsafe { list(topology, |t| &t.banned, |change| change.topology.banned.clone()) }
}

/// The whole topology as packed bytes, for bindings; docs/protocol/packed.md has the format. Valid
/// as long as the topology. NULL if there is no memory for them.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_packed(
    topology: *const gossip_topology,
    len: *mut usize,
) -> *const u8 {
    guard_or(EMPTY.as_ptr(), || {
        // SAFETY: as in gossip_topology_version; `len` is NULL or a place for the length.
        unsafe {
            match topology.as_ref() {
                Some(t) => {
                    give_packed(&t.packed, || packed::pack_topology(&t.change, t.read_at), len)
                }
                None => give_bytes(&[], len),
            }
        }
    })
}

/// Frees a topology from gossip_topology_get. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_topology_free(topology: *mut gossip_topology) {
    guard_or((), || {
        if !topology.is_null() {
            // SAFETY: the caller gives back a box that gossip_topology_get handed out, and uses it
            // no more.
            drop(unsafe { Box::from_raw(topology) });
        }
    });
}
