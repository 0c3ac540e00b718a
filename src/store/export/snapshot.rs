//! The whole state at once, as Proto.Actor's `GossipState`.

use prost::Message;
use prost_types::Any;

use crate::collections::allocation;
use crate::error::Result;
use crate::store::Store;
use crate::store::entries::journals::{self, Appended, Journals};
use crate::time::Time;
use crate::wire::proto::gossip::gossip_delta_value::GossipDeltaEntry;
use crate::wire::proto::gossip::gossip_state::GossipMemberState;
use crate::wire::proto::gossip::{GossipDeltaValue, GossipKeyValue, GossipState};

/// Type URL of a journal.
const DELTA_VALUE: &str = "type.googleapis.com/cluster.gossip.GossipDeltaValue";

/// Number of copies of all values that exist at a time: in the message, in its encoded form (for
/// JSON as hexadecimal digits) and while that grows.
const COPIES: usize = 8;

/// A journal as Proto.Actor's `GossipDeltaValue`. The data of each entry is a
/// `google.protobuf.Any`.
fn delta_value(journals: &Journals, journal: &Appended, now: Time, wall_ms: i64) -> GossipKeyValue {
    let stored = journals.read(journal.life.nonce, &journal.journal, 0, usize::MAX);
    let entries = stored.iter().map(|stored| {
        let entry = journals::shown(stored);
        let (type_url, value) = (entry.type_url().to_owned(), entry.value().to_vec());
        let data = Any { type_url, value }.encode_to_vec();
        GossipDeltaEntry { sequence_number: stored.seq() as i64, data }
    });
    let value = GossipDeltaValue { entries: entries.collect() }.encode_to_vec();
    let last = stored.last();
    let received = last.map_or(now, |entry| entry.head().received);
    GossipKeyValue {
        sequence_number: last.map_or(0, |entry| entry.seq() as i64),
        value: Some(Any { type_url: DELTA_VALUE.to_owned(), value }),
        local_timestamp_unix_milliseconds: wall_ms - now.millis_since(received).cast_signed(),
    }
}

impl Store {
    /// All visible entries of present members as `cluster.gossip.GossipState`. Their journals are
    /// in it too, except those under the key of an entry.
    ///
    /// `wall_ms` is the wall clock now in ms since 1970: entries carry the wall time at which this
    /// node received them. Fails if there is no memory to encode them.
    pub fn snapshot(&self, now: Time, wall_ms: i64) -> Result<GossipState> {
        let mut state = GossipState::default();
        for member in self.members.list(false) {
            state.members.insert(member.life.id.as_str().to_owned(), GossipMemberState::default());
        }
        let views = self.get_prefix(now, None, "", false);
        allocation::check(COPIES * views.iter().map(|view| view.entry.size()).sum::<usize>())?;
        for view in views {
            let entry = &view.entry;
            let member = state.members.entry(entry.head().life.id.as_str().to_owned()).or_default();
            let value = GossipKeyValue {
                sequence_number: entry.seq() as i64,
                value: Some(Any {
                    type_url: entry.type_url().to_owned(),
                    value: entry.value().to_vec(),
                }),
                local_timestamp_unix_milliseconds: wall_ms
                    - now.millis_since(entry.head().received).cast_signed(),
            };
            member.values.insert(entry.key().to_owned(), value);
        }
        for journal in self.hub.journals().list(None) {
            let id = journal.life.id.as_str();
            if self.members.status(journal.life.nonce).is_present()
                && let Some(member) = state.members.get_mut(id)
            {
                let value = || delta_value(self.hub.journals(), &journal, now, wall_ms);
                member.values.entry(journal.journal.to_string()).or_insert_with(value);
            }
        }
        Ok(state)
    }

    /// [`Store::snapshot`] as bytes.
    pub fn snapshot_protobuf(&self, now: Time, wall_ms: i64) -> Result<Vec<u8>> {
        Ok(self.snapshot(now, wall_ms)?.encode_to_vec())
    }
}
