//! Records what each owner really wrote, to compare members' views with.

use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::store::entries::entry::Entry;
use cluster_gossip::time::Time;
use hashbrown::HashMap;
use xxhash_rust::xxh3::xxh3_64;

/// Maximum error of an entry's age. Ages do not advance while a packet waits in the socket of a
/// stopped or slow process.
const UNDER_WAY: Duration = Duration::from_secs(45);

/// One write of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Write {
    pub seq: u64,
    /// Hash of the value; `None`: deleted.
    pub value: Option<u64>,
    pub at: Time,
    pub expires: Time,
}

/// A life and its writes.
#[derive(Debug, Default)]
pub struct Written {
    pub id: String,
    pub node: usize,
    keys: HashMap<String, Vec<Write>>,
}

/// Writes of all lives, by nonce.
#[derive(Default)]
pub struct Oracle {
    lives: HashMap<LifeId, Written>,
    /// Whether limits differ between members. A member that refuses a new value drops the former
    /// value of the key too.
    pub limits_differ: bool,
    /// The longest pause that [`UNDER_WAY`] does not cover.
    long_pause: Duration,
}

impl Oracle {
    pub fn born(&mut self, nonce: LifeId, id: &str, node: usize) {
        self.lives.insert(nonce, Written { id: id.to_owned(), node, keys: HashMap::new() });
    }

    /// Notes a long pause of a process, for which packets may wait in its socket.
    pub fn note_pause(&mut self, pause: Duration) {
        self.long_pause = self.long_pause.max(pause);
    }

    pub fn wrote(
        &mut self,
        now: Time,
        nonce: LifeId,
        key: &str,
        seq: u64,
        value: Option<&[u8]>,
        ttl: Option<Duration>,
    ) {
        let Some(life) = self.lives.get_mut(&nonce) else { return };
        let expires = ttl.map_or(Time::NEVER, |ttl| now + ttl);
        let write = Write { seq, value: value.map(xxh3_64), at: now, expires };
        match life.keys.get_mut(key) {
            Some(writes) => writes.push(write),
            None => _ = life.keys.insert(key.to_owned(), vec![write]),
        }
    }

    /// The node that runs or ran this life.
    pub fn node(&self, nonce: LifeId) -> Option<usize> {
        self.lives.get(&nonce).map(|life| life.node)
    }

    /// Checks that the owner wrote exactly this entry, or that the entry has expired.
    pub fn has(&self, entry: &Entry, now: Time) -> Result<(), String> {
        let head = entry.head();
        let (nonce, key, id) = (head.life.nonce, entry.key(), head.life.id.as_str());
        let Some(life) = self.lives.get(&nonce) else {
            return Err(format!("an entry {key:?} of {id}, which never lived"));
        };
        if life.id != id {
            return Err(format!("an entry {key:?} of {id}, whose life is that of {}", life.id));
        }
        let writes = life.keys.get(key).map_or(&[][..], |w| w);
        let value = (!head.deleted).then(|| xxh3_64(entry.value()));
        let written = writes.iter().any(|w| w.seq == head.seq && w.value == value);
        // A delete may carry the number of a set, if the entry has expired or a reset found it
        // missing. An owner's engine also deletes expired entries itself. Allow 20 ms, because
        // times to live travel in whole milliseconds. A later set of the key does not justify a
        // delete, unless a limit may have refused that write.
        let last = writes.iter().rposition(|w| w.seq <= head.seq);
        let gone = |w: &Write| w.value.is_none() || w.expires <= now + Duration::from_millis(20);
        let over =
            |i: usize| writes[i..].iter().any(gone) || self.limits_differ && i + 1 < writes.len();
        let expired = head.deleted && last.is_some_and(over);
        if written || expired {
            return Ok(());
        }
        let what = if head.deleted {
            "is gone, though it was neither deleted nor expired"
        } else {
            "has a value that its owner never wrote"
        };
        Err(format!(
            "{key:?} of {id} with number {} {what}: {:?}",
            head.seq,
            writes.iter().rev().take(3).collect::<Vec<_>>()
        ))
    }

    /// Checks that an entry has the same age and the same end of its time to live as at its owner.
    /// All nodes of a world share one clock.
    pub fn timely(&self, entry: &Entry) -> Result<(), String> {
        let head = entry.head();
        let writes = self.lives.get(&head.life.nonce).and_then(|life| life.keys.get(entry.key()));
        let Some(write) = writes.and_then(|w| w.iter().find(|w| w.seq == head.seq)) else {
            return Ok(());
        };
        let off = |a: Time, b: Time| a.since(b).max(b.since(a));
        if off(head.written(), write.at) > UNDER_WAY + self.long_pause {
            return Err(format!(
                "{:?} was written {:?} away from when its owner says",
                entry.key(),
                off(head.written(), write.at)
            ));
        }
        if (head.expires == Time::NEVER) != (write.expires == Time::NEVER)
            || off(head.expires, write.expires) > UNDER_WAY + self.long_pause
        {
            return Err(format!("{:?} ends at another time than at its owner", entry.key()));
        }
        Ok(())
    }

    /// Hashes of all values that a life has ever had under a key.
    pub fn values(&self, nonce: LifeId, key: &str) -> impl Iterator<Item = u64> + use<'_> {
        let writes = self.lives.get(&nonce).and_then(|life| life.keys.get(key));
        writes.into_iter().flatten().filter_map(|write| write.value)
    }

    /// Whether the write `seq` of a key, or a later one, is a delete or has expired.
    pub fn has_ended(&self, nonce: LifeId, key: &str, seq: u64, now: Time) -> bool {
        let writes = self.lives.get(&nonce).and_then(|life| life.keys.get(key));
        let has_ended = |w: &Write| w.seq >= seq && (w.value.is_none() || w.expires <= now);
        writes.is_some_and(|writes| writes.iter().any(has_ended))
    }

    /// All keys that a life has ever written.
    pub fn keys(&self, nonce: LifeId) -> impl Iterator<Item = &str> {
        self.lives.get(&nonce).into_iter().flat_map(|life| life.keys.keys()).map(String::as_str)
    }

    /// Keys that a life has now, neither deleted nor expired, each with its last write.
    pub fn now(&self, nonce: LifeId, now: Time) -> Vec<(&str, u64)> {
        let Some(life) = self.lives.get(&nonce) else { return Vec::new() };
        let last =
            life.keys.iter().filter_map(|(key, writes)| Some((key.as_str(), writes.last()?)));
        let mut keys: Vec<_> = last
            .filter(|(_, w)| w.value.is_some() && w.expires > now)
            .map(|(key, w)| (key, w.seq))
            .collect();
        keys.sort_unstable();
        keys
    }
}
