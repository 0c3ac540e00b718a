//! The entry in which a member states that it obeys a registry:
//!
//! ```text
//! shop-gossip
//! returns 0
//! ```
//!
//! Readers skip unknown lines.

use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::model::LifeId;
use crate::model::event::Level;
use crate::model::keys::key;
use crate::store::SetRequest;
use crate::wire::value::{self, Plain};

/// Writes this node's statement, if it has changed.
pub(super) fn publish(cx: &mut Context, name: &str) {
    let text = format!("{name}\nreturns {}\n", cx.members.registry.returns());
    let (type_url, value) = value::encode(Plain::Text(&text));
    let request = SetRequest::if_changed(type_url, &value);
    if let Err(error) = local::publish(cx, key::REGISTRY, Some(request)) {
        cx.log(Level::Debug, || format!("the registry is not published: {error}"));
    }
}

/// How often a member was listed again after a drop. `None` unless it obeys this registry.
pub(super) fn returns(cx: &Context, of: LifeId, name: &str) -> Option<u64> {
    let entry = cx.store.entry(key::REGISTRY, of)?;
    let Plain::Text(text) = value::read(entry.type_url(), entry.value(), false) else {
        return None;
    };
    let mut lines = text.strip_prefix(name)?.strip_prefix('\n')?.lines();
    lines.find_map(|line| line.strip_prefix("returns ")?.parse().ok())
}
