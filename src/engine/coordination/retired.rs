//! Retires dead members whose hosts are gone for good: they count as having left.
//!
//! The request is an entry with member IDs, and not a claim, because its author may have
//! joined long after the loss and have no record of them. Each node applies a request once, to the
//! instances that are dead there. A later process with the same ID is not affected, and a member
//! that was merely partitioned refutes its departure when it returns.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::membership::{deaths, local, removal};
use crate::error::{Error, Result, Status, shown};
use crate::model::keys::key;
use crate::model::{LifeId, MemberId};
use crate::store::SetRequest;

/// How long a request is valid. A node that gets it much later could retire the wrong instance.
const REQUEST_TTL: Duration = Duration::from_secs(30);

/// Publishes a request, and returns its sequence number.
pub(crate) fn request(cx: &mut Context, ids: &[String]) -> Result<u64> {
    for id in ids {
        let member = removal::latest_life(cx, id).and_then(|life| cx.members.get(life));
        let why = if MemberId::new(id).is_none() {
            "a member ID must be 1 to 255 bytes without a NUL"
        } else if member.is_some_and(|member| member.is_present()) {
            "it is not dead; stop it, or wait until its failure is detected"
        } else {
            continue;
        };
        let text = format!("cannot retire {}: {why}", shown(id));
        return Err(Error::new(Status::InvalidArgument, text));
    }
    let value = ids.join("\0");
    let request = SetRequest { ttl: Some(REQUEST_TTL), ..SetRequest::bytes(value.as_bytes()) };
    let seq = cx.store.set_reserved(cx.now, key::RETIRED, request)?;
    local::drain(cx);
    Ok(seq)
}

/// The requests that this node has applied.
#[derive(Debug, Default)]
pub(crate) struct Retired {
    applied: BTreeMap<LifeId, u64>,
}

impl Retired {
    /// Applies the new requests to the member table, and returns their IDs.
    pub(crate) fn apply(&mut self, cx: &mut Context) -> Vec<String> {
        let former = std::mem::take(&mut self.applied);
        let mut ids = Vec::new();
        for view in cx.store.get(cx.now, None, key::RETIRED, true) {
            let author = view.entry.head().life.nonce;
            let seq = view.entry.seq();
            self.applied.insert(author, seq);
            if former.get(&author) != Some(&seq) && !cx.store.members.is_banned(author) {
                let text = String::from_utf8_lossy(view.entry.value());
                ids.extend(text.split('\0').map(str::to_owned));
            }
        }
        if !ids.is_empty() {
            deaths::retire(cx, &ids.iter().map(String::as_str).collect());
        }
        ids
    }
}
