//! The entry in which a member states that it obeys a registry:
//!
//! ```text
//! shop-gossip
//! returns 0
//! voter 5f0c9a1e22b7d403 10.0.0.7:4711
//! ```
//!
//! Each `voter` has made the same statement, and was listed. Readers skip unknown lines.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::net::SocketAddr;

use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::model::LifeId;
use crate::model::event::Level;
use crate::model::keys::key;
use crate::store::SetRequest;
use crate::wire::value::{self, Plain};

/// Writes this node's statement, if it has changed.
pub(super) fn publish(cx: &mut Context, name: &str, voters: &BTreeMap<LifeId, SocketAddr>) {
    let mut text = format!("{name}\nreturns {}\n", cx.members.registry.returns());
    for (life, address) in voters {
        // Writing to a String cannot fail.
        let _ = writeln!(text, "voter {:016x} {address}", life.0);
    }
    let (type_url, value) = value::encode(Plain::Text(&text));
    let request = SetRequest::if_changed(type_url, &value);
    if let Err(error) = local::publish(cx, key::REGISTRY, Some(request)) {
        cx.log(Level::Debug, || format!("the registry is not published: {error}"));
    }
}

/// Parses the lines after the first, if a member's statement names this registry.
fn read<T>(cx: &Context, of: LifeId, name: &str, parse: fn(&str) -> Option<T>) -> Option<T> {
    let entry = cx.store.entry(key::REGISTRY, of)?;
    match value::read(entry.type_url(), entry.value(), false) {
        Plain::Text(text) => parse(text.strip_prefix(name)?.strip_prefix('\n')?),
        _ => None,
    }
}

/// How often a member was listed again after a drop. `None` unless it obeys this registry.
pub(super) fn returns(cx: &Context, of: LifeId, name: &str) -> Option<u64> {
    read(cx, of, name, |text| text.lines().find_map(|l| l.strip_prefix("returns ")?.parse().ok()))
}

/// The voters for which a member vouches.
pub(super) fn voters(cx: &Context, of: LifeId, name: &str) -> BTreeMap<LifeId, SocketAddr> {
    read(cx, of, name, |text| Some(text.lines().filter_map(voter).collect())).unwrap_or_default()
}

fn voter(line: &str) -> Option<(LifeId, SocketAddr)> {
    let (life, address) = line.strip_prefix("voter ")?.split_once(' ')?;
    Some((LifeId(u64::from_str_radix(life, 16).ok()?), address.parse().ok()?))
}
