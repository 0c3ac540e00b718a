//! Keeps the hashes of all members equal while a cluster changes its name.
//!
//! The name is the seed of the ring and of the fingerprints. During a rolling update members have
//! two names, and take each other's packets because of `cluster_alias`. Each of them publishes its
//! name, and all hash with the first of the published names. So the seed changes once, at all
//! members within moments, and follows from the present members alone: a rollback needs no rule.

use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::model::event::Level;
use crate::model::keys::key;
use crate::store::entries::writer::SetRequest;
use crate::wire::packet::cluster_tag;
use crate::wire::value::{self, Plain};

/// Publishes the name of a member that has an alias.
pub(crate) fn publish(cx: &mut Context) {
    if cx.settings.cluster_alias.is_empty() || !cx.members.role().writes() {
        return;
    }
    let (type_url, value) = value::encode(Plain::Text(&cx.settings.cluster));
    let set = local::publish(cx, key::NAME, Some(SetRequest::if_changed(type_url, &value)));
    debug_assert!(set.is_ok(), "a new member may write: {set:?}");
}

/// Adopts the seed that the present members have in common. Call it before comparisons, which go on
/// for as long as the seeds differ.
pub(crate) fn follow(cx: &mut Context) {
    // An observer follows its server, so the command needs no alias.
    let (settings, takes_any) = (cx.settings.clone(), cx.members.role().follows_server());
    if settings.cluster_alias.is_empty() && !takes_any {
        return;
    }
    // Banned members count, because they are on the ring.
    let entries = cx.store.get(cx.now, None, key::NAME, true);
    let present = entries.iter().filter(|e| cx.members.ring.contains(e.entry.head().life.nonce));
    let names =
        present.filter_map(|e| match value::read(e.entry.type_url(), e.entry.value(), false) {
            Plain::Text(name) => Some(name),
            _ => None,
        });
    let is_known = |name: &&str| takes_any || settings.cluster_names().any(|own| own == *name);
    let name = names.filter(is_known).min().unwrap_or(&settings.cluster);
    if cx.members.set_hash_seed(cluster_tag(name)) {
        cx.log(Level::Info, || format!("the ring now uses the cluster name {name:?}"));
    }
}
