//! Which sealed packets have arrived, because each may arrive once.
//!
//! The connections of streams use it while the engine works. So a message that somebody has
//! recorded and sends again ends at its begin.
//!
//! A datagram counts while its salt is the latest of its sender, or the one before. A message may
//! take longer than its sender needs for many salts. So messages are remembered by the time of
//! their salt and their number, which order those of all salts.
//!
//! Each key of the cluster has its own windows. So whoever holds one key cannot change what counts
//! under another one, and nothing stays of a key that is removed.

use std::sync::Arc;

use crate::collections::hash::HashMap;
use crate::config::settings::Settings;
use crate::engine::Path;
use crate::lock::Mutex;
use crate::model::{KEYS_MAX, LifeId, SealMode};
use crate::seal::cipher::Secret;
use crate::seal::key::{Key, KeyHash};
use crate::seal::window::{Sparse, Window};
use crate::wire::frame::Salt;
use crate::wire::packet;
use crate::wire::sealed::{self, Head, Root};

/// Number of lives that are remembered besides known ones. It trades memory against the number of
/// newcomers that can wait for admission with their replays still refused.
const STRANGERS_MAX: usize = 1024;

/// Lives that have sent genuine packets, each with the key of its last packet first. They stay as
/// long as the life is known, because their old packets could be replayed otherwise. Copies share
/// them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Arrivals(Arc<Mutex<HashMap<LifeId, Vec<Arrived>>>>);

/// A key with which a life has sealed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Used {
    pub key: KeyHash,
    /// Incarnation of the life at its last packet. A member raises it when its keys change.
    pub incarnation: u64,
}

/// Packets of a life under one key.
#[derive(Debug)]
struct Arrived {
    used: Used,
    latest: Series,
    /// The salt before, for packets that overtake each other.
    former: Option<Box<Series>>,
    /// Messages under all salts, by their [`place`].
    messages: Sparse,
}

/// Datagrams of a life under one salt.
#[derive(Debug)]
struct Series {
    salt: u64,
    /// The key of the datagrams.
    secret: Secret,
    datagrams: Window,
}

/// The place of a message among those of its sender: the time of its salt, which rises with each
/// salt, and its number.
fn place(head: &Head) -> u64 {
    head.salt >> 32 << 32 | u64::from(head.number)
}

impl Arrived {
    /// Whether a salt is later than all so far. Salts begin with a time.
    fn is_later(&self, salt: u64) -> bool {
        salt >> 32 > self.latest.salt >> 32
    }

    /// The datagrams under a salt, if it is one of the last two.
    fn series(&mut self, salt: u64) -> Option<&mut Series> {
        let mut both = std::iter::once(&mut self.latest).chain(self.former.as_deref_mut());
        both.find(|series| series.salt == salt)
    }
}

impl Arrivals {
    /// Runs `work` on the packets of a life under a key, if there are any.
    fn with<R>(
        &self,
        life: LifeId,
        key: KeyHash,
        work: impl FnOnce(&mut Arrived) -> R,
    ) -> Option<R> {
        self.0.lock().get_mut(&life)?.iter_mut().find(|each| each.used.key == key).map(work)
    }

    /// Whether a packet has not arrived before, and is not too old to know. With it the key of the
    /// sender's datagrams, if that is known.
    pub(super) fn check(&self, key: KeyHash, path: Path, head: &Head) -> (bool, Option<Secret>) {
        let checked = self.with(head.sender, key, |arrived| {
            let is_later = arrived.is_later(head.salt);
            let is_new_message = path == Path::Stream && arrived.messages.is_new(place(head));
            let series = arrived.series(head.salt);
            let is_new = match (path, &series) {
                (Path::Stream, _) => is_new_message,
                (Path::Datagram, Some(series)) => series.datagrams.is_new(head.number.into()),
                (Path::Datagram, None) => is_later,
            };
            (is_new, series.map(|series| series.secret.clone()))
        });
        checked.unwrap_or((true, None))
    }

    /// Notes a packet that is new and genuine. `secret`: the key of the sender's datagrams.
    pub(super) fn note(&self, key: KeyHash, path: Path, head: &Head, secret: &Secret) {
        let mut lives = self.0.lock();
        let new =
            || Series { salt: head.salt, secret: secret.clone(), datagrams: Window::default() };
        let all = lives.entry(head.sender).or_default();
        let at = all.iter().position(|each| each.used.key == key).unwrap_or_else(|| {
            let (used, (former, messages)) = (Used { key, incarnation: 0 }, Default::default());
            all.reserve_exact(1);
            all.push(Arrived { used, latest: new(), former, messages });
            all.len() - 1
        });
        all[..=at].rotate_right(1);
        let arrived = &mut all[0];
        if arrived.is_later(head.salt) {
            arrived.former = Some(Box::new(std::mem::replace(&mut arrived.latest, new())));
        }
        if path == Path::Stream {
            arrived.messages.note(place(head));
        } else if let Some(series) = arrived.series(head.salt) {
            series.datagrams.note(head.number.into());
        }
    }

    /// Notes the incarnation of a life whose packet was the last.
    pub(crate) fn note_incarnation(&self, life: LifeId, incarnation: u64) {
        if let Some(last) = self.0.lock().get_mut(&life).and_then(|all| all.first_mut()) {
            last.used.incarnation = incarnation;
        }
    }

    /// Whether a life has sent a genuine packet.
    pub(crate) fn contains(&self, life: LifeId) -> bool {
        self.0.lock().contains_key(&life)
    }

    /// The keys with which a life has sealed, that of its last packet first.
    pub(super) fn used(&self, life: LifeId) -> impl Iterator<Item = Used> + Clone + use<> {
        let lives = self.0.lock();
        let all = lives.get(&life).map_or(&[][..], |all| all);
        let used: [_; KEYS_MAX] = std::array::from_fn(|at| all.get(at).map(|each| each.used));
        used.into_iter().flatten()
    }

    /// The latest salt of a life under a key, with the highest number of its datagrams.
    pub(super) fn latest(&self, life: LifeId, key: KeyHash) -> Option<Salt> {
        self.with(life, key, |Arrived { latest, .. }| Salt {
            salt: latest.salt,
            number: u32::try_from(latest.datagrams.highest()).unwrap_or(u32::MAX),
        })
    }

    /// Forgets all that has arrived under other keys than those that stay.
    pub(super) fn keep_keys(&self, stays: impl Fn(KeyHash) -> bool) {
        self.0.lock().retain(|_, all| {
            all.retain(|each| stays(each.used.key));
            all.shrink_to_fit();
            !all.is_empty()
        });
    }

    /// Forgets lives that are not known any more, if there are many.
    pub(crate) fn prune(&self, members: usize, is_known: impl Fn(LifeId) -> bool) {
        let mut lives = self.0.lock();
        if lives.len() > members + STRANGERS_MAX {
            lives.retain(|life, _| is_known(*life));
        }
    }
}

/// Decides at the begin of a message on a stream whether to receive the rest.
#[derive(Clone, Debug)]
pub struct Gate(pub(crate) Arrivals);

impl Gate {
    /// Whether a message may be received further. `begin`: its first [`sealed::FIRST`] bytes, or
    /// all of it; `length`: the size of the whole message.
    pub fn admits(&self, settings: &Settings, begin: &[u8], length: usize) -> bool {
        if !sealed::is_sealed(begin) {
            return settings.seal != SealMode::Require;
        }
        let read = |name| Some((name, sealed::read_head(begin, packet::cluster_tag(name)).ok()?));
        let Some((name, head)) = settings.cluster_names().find_map(read) else { return false };
        let opens = |key: &Key| {
            self.0.check(key.hash(), Path::Stream, &head).0
                && Root::new(key, name).is_genuine(begin, length)
        };
        settings.keys.iter().any(|key| key.id() == head.key && opens(key))
    }
}
