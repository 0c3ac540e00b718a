//! Publishes the library version of this member, so that operators can follow a rolling upgrade.
//!
//! The version is an entry, because members drop unknown fields of a member record, and
//! applications would see a tag. It is written once, with the first housekeeping instead of at
//! startup: joining then transfers no extra state.

use crate::engine::context::Context;
use crate::engine::members::member::ESTABLISHED_AFTER;
use crate::model::LifeId;
use crate::model::event::Level;
use crate::model::keys::key;
use crate::store::entries::writer::SetRequest;
use crate::wire::value::{self, Plain};

/// Whether to publish now. While members are joining, each new entry makes them compare again.
pub(in crate::engine) fn is_due(cx: &Context) -> bool {
    let is_calm = cx.store.is_synced() && cx.members.synced_peers() == cx.members.peer_count();
    is_calm || cx.now.since(cx.members.local().claim.since) >= ESTABLISHED_AFTER
}

/// Writes the entry of this member.
pub(in crate::engine) fn publish(cx: &Context, version: &str) {
    let (type_url, value) = value::encode(Plain::Text(version));
    let request = SetRequest::if_changed(type_url, &value);
    if let Err(error) = cx.store.set_reserved(cx.now, key::VERSION, request) {
        cx.log(Level::Debug, || format!("the version is not published: {error}"));
    }
}

/// The version that a member has published, if it has.
pub(in crate::engine) fn of(cx: &Context, life: LifeId) -> Option<String> {
    let entry = cx.store.entry(key::VERSION, life)?;
    match value::read(entry.type_url(), entry.value(), false) {
        Plain::Text(version) => Some(version.to_owned()),
        _ => None,
    }
}
