//! Each consensus that a host is notified of, against the values that the members have really
//! written. Also one that lasts for a moment only, within one call of the engine.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::model::event::{agreement, kind};
use cluster_gossip::store::Store;
use cluster_gossip::store::events::hub::{Filter, Subject};
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::time::Time;
use xxhash_rust::xxh3::xxh3_64;

use super::Oracle;

/// Numbers of the subscriptions, apart from those of tests.
const CONSENSUS: u64 = 1 << 40;
const DEPARTURES: u64 = CONSENSUS + 1;

/// Hashes of the values that each member has written, by its id.
pub type Written = BTreeMap<String, BTreeSet<u64>>;

/// Checks that all members have written the agreed value. `None`: the consensus was over before its
/// value could be read, so any common one will do.
pub fn is_real(agreed: Option<u64>, written: &Written) -> Result<(), String> {
    let mut common = agreed.map(|value| BTreeSet::from([value]));
    for (id, values) in written {
        let common = common.get_or_insert_with(|| values.clone());
        common.retain(|value| values.contains(value));
        if common.is_empty() {
            return Err(format!("false consensus: {id} has never had the value of the others"));
        }
    }
    Ok(())
}

/// A host that takes the events of a consensus check.
pub struct Votes {
    key: &'static str,
    own: String,
    queue: Arc<Queue>,
    /// The present members at the last look.
    before: BTreeMap<String, LifeId>,
}

impl Votes {
    /// Subscribes to the check `watch` of the member `own`, which is about `key`.
    pub fn new(store: &Store, now: Time, own: &str, watch: u64, key: &'static str) -> Votes {
        let queue = Queue::new(0);
        let consensus = Filter { kinds: kind::CONSENSUS, ..Filter::of(Subject::Watch(watch)) };
        let kinds =
            kind::MEMBER_DEAD | kind::MEMBER_LEFT | kind::MEMBER_BANNED | kind::MEMBER_REMOVED;
        let departures = Filter { kinds, no_self: true, ..Filter::default() };
        for (filter, sub) in [(consensus, CONSENSUS), (departures, DEPARTURES)] {
            store.subscribe(now, filter, &queue, sub, 0).expect("the hub is open");
        }
        Votes { key, own: own.to_owned(), queue, before: present(store) }
    }

    /// Checks the events since the last look. Call it after each call that has changed the members
    /// or the consensus.
    pub fn look(&mut self, store: &Store, oracle: &Oracle, now: Time) -> Result<(), String> {
        let events = self.queue.take(0, Some(Duration::ZERO), &|| now).unwrap_or_default();
        let mut before = std::mem::replace(&mut self.before, present(store));
        let Some(event) = events.iter().find(|event| event.kind == kind::CONSENSUS) else {
            return Ok(());
        };
        let values = |life: &LifeId| oracle.values(*life, self.key);
        if event.code != agreement::LOST {
            let all = self.before.iter().map(|(id, life)| (id.clone(), values(life).collect()));
            let agreed = event.entry.as_ref().map(|view| xxh3_64(view.entry.value()));
            is_real(agreed, &all.collect())?;
        }
        if event.conflated == 1 {
            return Ok(());
        }
        // Only members that were present all the time must have had the value, in either life. A
        // node takes part in each consensus that it reports, or there is none.
        for gone in events.iter().filter_map(|event| event.member.as_ref()) {
            before.remove(gone.id());
        }
        before.retain(|id, _| self.before.contains_key(id) || *id == self.own);
        let lives = |id: &String| before.get(id).into_iter().chain(self.before.get(id));
        let steady = before.keys().map(|id| (id.clone(), lives(id).flat_map(values).collect()));
        // Two events that end with a consensus are its loss and the one checked above.
        let is_unseen = event.code == agreement::LOST || event.conflated > 2;
        if is_unseen { is_real(None, &steady.collect()) } else { Ok(()) }
    }
}

fn present(store: &Store) -> BTreeMap<String, LifeId> {
    store.members.list(false).iter().map(|m| (m.id().to_owned(), m.life.nonce)).collect()
}
