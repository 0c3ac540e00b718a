//! Seals packets as they leave, and opens them as they arrive.
//!
//! A packet is built with the frames in plain, and sealed when the driver takes it. So a new salt
//! holds for all packets that are still here, and a process that slept never repeats a number.
//!
//! Knows this node's salt and counters, and the replay windows of senders. May call `seal` and
//! `wire`. No frames and no timers.

pub(in crate::engine) mod arrivals;
pub(in crate::engine) mod forms;

use std::net::SocketAddr;

use crate::collections::hash::HashMap;
use crate::config::settings::Settings;
use crate::engine::Path;
use crate::engine::link::outbox::Form;
use crate::engine::link::sealing::arrivals::Arrivals;
use crate::model::{LifeId, SealMode};
use crate::seal::cipher::Secret;
use crate::seal::key::{Key, KeyRing};
use crate::time::Time;
use crate::wire::frame::Salt;
use crate::wire::packet::{Reject, cluster_tag};
use crate::wire::sealed::{self, Root};

/// Number of packets under one salt. Copies of a running process have the same salt until then, and
/// 32 bits of each nonce differ only by a hash. So the chance that two nonces are equal is 1 in
/// 4096 at most.
const NUMBERS_MAX: u32 = 1 << 20;

/// Maximum seconds by which guesses put the time of a salt ahead of the clock: half a year. With a
/// limit, a right clock always leads a restored process past all its former salts.
const LEAD_MAX: u64 = 1 << 24;

/// Latest time of a salt that this node passes on a peer's word: the year 2097. Somebody with a key
/// that is removed later must leave room for all salts to come.
const PASSED_MAX: u64 = 0xf000_0000;

/// A genuine packet.
#[derive(Clone, Copy, Debug)]
pub(in crate::engine) struct Opened {
    pub head: sealed::Head,
    pub form: Form,
    /// It has not arrived before, and is not too old to know.
    pub is_new: bool,
}

/// Requests to a peer for a proof of its keys.
#[derive(Clone, Copy, Debug)]
pub(in crate::engine) struct Asked {
    /// Incarnation of the record that states the keys.
    pub incarnation: u64,
    pub tries: u32,
    /// Earliest time of the next request.
    pub next: Time,
}

/// Keys, salts and numbers of this node, and those of its peers.
#[derive(Debug)]
pub(in crate::engine) struct Sealer {
    cluster: u32,
    me: LifeId,
    mode: SealMode,
    keys: KeyRing,
    /// One for each key.
    roots: Vec<Root>,
    /// The tag of `cluster_alias`, and the roots that open packets with it.
    alias: Option<(u32, Vec<Root>)>,
    /// Number of packets opened with each.
    received: Vec<u64>,
    /// Drawn by the driver. `None`: a new one is needed before the next packet.
    salt: Option<u64>,
    /// The highest salt so far.
    salt_before: u64,
    /// Seconds by which the next salt is later than that one and than the clock.
    leap: u64,
    /// Datagrams and messages sealed under the salt.
    sealed: [u32; 2],
    /// Keys of this node's datagrams under the salt, by the place of their root.
    own: Vec<(u8, Secret)>,
    /// Sealed packets that have arrived.
    pub arrivals: Arrivals,
    /// Peers that were asked for a proof of their keys.
    pub asked: HashMap<LifeId, Asked>,
    /// Source and form of the packet that is being handled.
    current: Option<(SocketAddr, Form)>,
    /// Buffer for the frames of datagrams.
    buffer: Vec<u8>,
}

impl Sealer {
    pub(in crate::engine) fn new(settings: &Settings, cluster: u32, me: LifeId) -> Sealer {
        let mut sealer = Sealer {
            cluster,
            me,
            mode: SealMode::Off,
            keys: KeyRing::default(),
            roots: Vec::new(),
            alias: None,
            received: Vec::new(),
            salt: None,
            salt_before: 0,
            leap: 0,
            sealed: [0; 2],
            own: Vec::new(),
            arrivals: Arrivals::default(),
            asked: HashMap::default(),
            current: None,
            buffer: Vec::new(),
        };
        sealer.configure(settings);
        sealer
    }

    /// Adopts mode and keys of the settings.
    pub(in crate::engine) fn configure(&mut self, settings: &Settings) {
        self.mode = settings.seal;
        if self.keys.is_same(&settings.keys) {
            return;
        }
        let received = |key: &Key| self.received().find(|(k, _)| *k == key).map_or(0, |(_, n)| n);
        self.received = settings.keys.iter().map(received).collect();
        self.keys = settings.keys.clone();
        let roots = |name: &str| settings.keys.iter().map(|key| Root::new(key, name)).collect();
        self.roots = roots(&settings.cluster);
        self.alias = settings.cluster_names().nth(1).map(|name| (cluster_tag(name), roots(name)));
        self.own.clear();
        self.asked.clear();
        self.arrivals.keep_keys(|hash| settings.keys.iter().any(|key| key.hash() == hash));
    }

    /// The keys, each with the number of packets that were opened with it.
    pub(in crate::engine) fn received(&self) -> impl Iterator<Item = (&Key, u64)> {
        self.keys.iter().zip(self.received.iter().copied())
    }

    /// Whether this node seals packets.
    pub(in crate::engine) fn is_on(&self) -> bool {
        self.mode != SealMode::Off
    }

    /// Whether a salt must be drawn before packets can leave.
    pub(in crate::engine) fn needs_salt(&self) -> bool {
        self.is_on() && (self.salt.is_none() || self.sealed.iter().any(|n| *n >= NUMBERS_MAX))
    }

    /// Seals under a new salt from now on: seconds since 1970 in the high half, random bits in the
    /// low one. Its time is raised over that of the former salt, because receivers refuse older
    /// ones.
    pub(in crate::engine) fn set_salt(&mut self, salt: u64) {
        let (clock, before) = (salt >> 32, self.salt_before >> 32);
        let guess = (clock.max(before) + std::mem::take(&mut self.leap)).min(clock + LEAD_MAX);
        let seconds = guess.max(before + 1).min(u32::MAX.into());
        self.salt_before = seconds << 32 | salt & u64::from(u32::MAX);
        self.salt = Some(self.salt_before);
        self.sealed = [0; 2];
        self.own.clear();
    }

    /// Ends the use of the salt. A process that was paused may be a copy, which would seal other
    /// packets with the same numbers.
    pub(in crate::engine) fn end_salt(&mut self) {
        self.salt = None;
    }

    /// Ends the use of the salt because nobody has answered `steps` times. This process may be a
    /// snapshot whose clock is behind its later salts, so each guess goes four times as far.
    pub(in crate::engine) fn guess_salt(&mut self, steps: u32) {
        self.leap = 4u64.saturating_pow(steps.saturating_sub(1)).min(LEAD_MAX);
        self.end_salt();
    }

    /// Passes the salt that a peer has of this life, if this process has not come so far. Returns
    /// whether that is so.
    pub(in crate::engine) fn pass(&mut self, seen: Salt) -> bool {
        let is_sealed = self.is_packet_sealed();
        let is_beyond = if seen.salt == self.salt_before {
            seen.number > self.sealed[0]
        } else {
            (self.salt_before >> 32..=PASSED_MAX).contains(&(seen.salt >> 32))
        };
        if is_sealed && is_beyond {
            self.salt_before = seen.salt;
            self.end_salt();
        }
        is_sealed && is_beyond
    }

    /// How far the sender of a packet has come here under its key. `None` if this node cannot seal
    /// an answer.
    pub(in crate::engine) fn latest_of(&self, packet: &Opened) -> Option<Salt> {
        let Form::Sealed(place) = packet.form else { return None };
        let key = self.keys.iter().nth(place.into()).filter(|_| self.is_on())?;
        self.arrivals.latest(packet.head.sender, key.hash())
    }

    /// Seals a packet that leaves now. Returns false if there is no key at its place any more.
    pub(in crate::engine) fn seal(&mut self, path: Path, bytes: &mut Vec<u8>) -> bool {
        let (Some(salt), place) = (self.salt, bytes[sealed::KEY_ID]) else { return false };
        let Some(root) = self.roots.get(usize::from(place)) else { return false };
        bytes[sealed::KEY_ID] = root.id;
        let sealed = &mut self.sealed[usize::from(path == Path::Stream)];
        *sealed += 1;
        if path == Path::Stream {
            root.seal_message(bytes, salt, *sealed);
            return true;
        }
        let i = self.own.iter().position(|(other, _)| *other == place).unwrap_or_else(|| {
            self.own.push((place, root.datagrams(self.me, salt)));
            self.own.len() - 1
        });
        root.seal_datagram(&self.own[i].1, bytes, salt, *sealed);
        true
    }

    /// Checks a sealed packet with each key that has its id, and writes its frames to `plain`.
    /// Nothing is remembered of a packet that is not genuine.
    pub(in crate::engine) fn open(
        &mut self,
        path: Path,
        bytes: &[u8],
        plain: &mut Vec<u8>,
    ) -> Result<Opened, Reject> {
        let (head, roots) = match (sealed::read_head(bytes, self.cluster), &self.alias) {
            (Err(Reject::Cluster), Some((tag, roots))) => (sealed::read_head(bytes, *tag)?, roots),
            (head, _) => (head?, &self.roots),
        };
        let mut reject = if self.roots.is_empty() { Reject::Sealed } else { Reject::Key(head.key) };
        let keys = self.keys.iter().zip(roots).enumerate();
        for (place, (key, root)) in keys.filter(|(_, (key, _))| key.id() == head.key) {
            let (is_new, known) = self.arrivals.check(key.hash(), path, &head);
            let secret = known.unwrap_or_else(|| root.datagrams(head.sender, head.salt));
            plain.clear();
            let is_genuine = match path {
                Path::Datagram => sealed::open_datagram(&secret, bytes, plain),
                Path::Stream => root.open_message(bytes, plain),
            };
            if !is_genuine {
                reject = Reject::Forged;
                continue;
            }
            if is_new {
                self.received[place] += 1;
                self.arrivals.note(key.hash(), path, &head, &secret);
            }
            return Ok(Opened { head, form: Form::Sealed(place as u8), is_new });
        }
        Err(reject)
    }

    /// Whether a plain packet of `sender` must be dropped: it would have sealed it.
    pub(in crate::engine) fn refuses_plain(&self, sender: LifeId) -> bool {
        match self.mode {
            SealMode::Off => false,
            SealMode::Accept => self.arrivals.contains(sender),
            SealMode::Require => true,
        }
    }

    /// Begins to handle a packet from this source. Answers to it have the same form.
    pub(in crate::engine) fn begin_packet(&mut self, from: SocketAddr, form: Form) {
        self.current = Some((from, form));
    }

    /// Whether an encrypted packet is being handled.
    pub(in crate::engine) fn is_packet_sealed(&self) -> bool {
        matches!(self.current, Some((_, Form::Sealed(_))))
    }

    /// Ends the handling of a packet.
    pub(in crate::engine) fn end_packet(&mut self) {
        self.current = None;
    }

    /// The buffer for frames, empty. Give it back with [`Sealer::keep_buffer`].
    pub(in crate::engine) fn take_buffer(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.buffer)
    }

    /// Keeps a buffer for the next packet.
    pub(in crate::engine) fn keep_buffer(&mut self, mut buffer: Vec<u8>) {
        buffer.clear();
        // A message may have been large.
        buffer.shrink_to(sealed::FIRST);
        self.buffer = buffer;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::link::outbox::Target;
    use crate::engine::link::sealing::arrivals::Gate;
    use crate::engine::testing::{START, engine, record};
    use crate::model::{Claim, MemberStatus, Sealing};
    use crate::seal::window::SPARSE;
    use crate::wire::packet;

    const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
    const OTHER: &str = "AQECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

    fn sealer(me: u64, mode: SealMode, keys: &str) -> Sealer {
        let keys = KeyRing::parse(keys).unwrap();
        let settings = Settings { seal: mode, keys, ..Settings::default() };
        let mut sealer = Sealer::new(&settings, packet::cluster_tag("default"), LifeId(me));
        sealer.set_salt(5 << 32);
        sealer
    }

    fn packet(from: &mut Sealer, path: Path) -> Vec<u8> {
        let mut bytes = sealed::begin(0, from.cluster, from.me, LifeId(2));
        assert!(from.seal(path, &mut bytes));
        bytes
    }

    fn open(at: &mut Sealer, path: Path, bytes: &[u8]) -> Result<(), Reject> {
        at.open(path, bytes, &mut Vec::new())?.is_new.then_some(()).ok_or(Reject::Replayed)
    }

    #[test]
    fn each_packet_opens_once_also_across_salts() {
        let (mut a, mut b) = (sealer(1, SealMode::Require, KEY), sealer(2, SealMode::Off, KEY));
        for path in [Path::Datagram, Path::Stream] {
            let [first, second] = [(); 2].map(|()| packet(&mut a, path));
            assert_eq!(open(&mut b, path, &second), Ok(()));
            assert_eq!(open(&mut b, path, &first), Ok(()));
            assert_eq!(open(&mut b, path, &first), Err(Reject::Replayed));
            let late = packet(&mut a, path);
            a.set_salt(0);
            assert_eq!(open(&mut b, path, &packet(&mut a, path)), Ok(()));
            assert_eq!(open(&mut b, path, &late), Ok(()), "it was overtaken");
            assert_eq!(open(&mut b, path, &late), Err(Reject::Replayed));
            let old = packet(&mut a, path);
            for _ in 0..2 {
                a.set_salt(0);
                assert_eq!(open(&mut b, path, &packet(&mut a, path)), Ok(()));
            }
            // A message may be under way for long.
            let is_kept = path == Path::Stream;
            assert_eq!(open(&mut b, path, &old).is_ok(), is_kept, "two salts are kept");
            assert_eq!(open(&mut b, path, &old), Err(Reject::Replayed));
        }
    }

    /// Somebody who has recorded a message could otherwise occupy connections with it.
    #[test]
    fn message_is_admitted_until_it_has_arrived() {
        let (mut a, mut b) = (sealer(1, SealMode::Require, KEY), sealer(2, SealMode::Require, KEY));
        let settings = Settings { keys: b.keys.clone(), ..Settings::default() };
        let gate = Gate(b.arrivals.clone());
        let admits = |bytes: &[u8]| gate.admits(&settings, bytes, bytes.len());
        let [first, second] = [(); 2].map(|()| packet(&mut a, Path::Stream));
        assert!(admits(&first) && admits(&second));
        assert_eq!(open(&mut b, Path::Stream, &first), Ok(()));
        assert!(!admits(&first) && admits(&second));
        for _ in 0..=SPARSE {
            a.set_salt(0);
            assert!(admits(&second), "it may be under way for many salts");
            assert_eq!(open(&mut b, Path::Stream, &packet(&mut a, Path::Stream)), Ok(()));
        }
        assert!(!admits(&second), "too many have overtaken it");
    }

    #[test]
    fn wrong_keys_are_told_apart_and_leave_no_trace() {
        let mut a = sealer(1, SealMode::Require, KEY);
        let bytes = packet(&mut a, Path::Datagram);
        let mut none = sealer(2, SealMode::Off, "");
        assert_eq!(open(&mut none, Path::Datagram, &bytes), Err(Reject::Sealed));
        let mut other = sealer(2, SealMode::Require, OTHER);
        assert!(matches!(open(&mut other, Path::Datagram, &bytes), Err(Reject::Key(_))));
        let mut b = sealer(2, SealMode::Require, KEY);
        let mut bad = bytes.clone();
        bad[50] ^= 1;
        assert_eq!(open(&mut b, Path::Datagram, &bad), Err(Reject::Forged));
        assert!(!b.arrivals.contains(LifeId(1)));
        assert_eq!(open(&mut b, Path::Datagram, &bytes), Ok(()));
    }

    #[test]
    fn new_salt_at_start_after_pause_and_after_many_packets() {
        let mut a = sealer(1, SealMode::Require, KEY);
        assert!(!a.needs_salt());
        a.end_salt();
        assert!(a.needs_salt());
        a.set_salt(0);
        assert_eq!(a.salt, Some(6 << 32), "later than the former one, whatever the clock reads");
        a.sealed[1] = NUMBERS_MAX;
        assert!(a.needs_salt());
        assert!(!sealer(1, SealMode::Off, KEY).needs_salt());
    }

    #[test]
    fn removed_key_leaves_no_salt_behind() {
        let both = format!("{KEY},{OTHER}");
        let mut b = sealer(2, SealMode::Accept, &both);
        let mut thief = sealer(1, SealMode::Require, KEY);
        thief.set_salt(u64::MAX);
        let mut a = sealer(1, SealMode::Require, OTHER);
        for path in [Path::Datagram, Path::Stream] {
            assert_eq!(open(&mut b, path, &packet(&mut thief, path)), Ok(()));
        }
        assert!(b.refuses_plain(LifeId(1)));
        let keys = KeyRing::parse(OTHER).unwrap();
        b.configure(&Settings { seal: SealMode::Accept, keys, ..Settings::default() });
        assert!(!b.refuses_plain(LifeId(1)));
        for path in [Path::Datagram, Path::Stream] {
            assert_eq!(open(&mut b, path, &packet(&mut a, path)), Ok(()));
        }
    }

    #[test]
    fn salt_of_peer_counts_only_beyond_own_packets_and_leaves_room() {
        let mut a = sealer(1, SealMode::Require, KEY);
        packet(&mut a, Path::Datagram);
        let (from, seen) = (([10, 0, 0, 1], 1).into(), |salt, number| Salt { salt, number });
        a.begin_packet(from, Form::Plain);
        assert!(!a.pass(seen(9 << 32, 1)), "anybody can send a plain packet");
        a.begin_packet(from, Form::Sealed(0));
        assert!(!a.pass(seen(5 << 32, 1)) && !a.pass(seen(4 << 32, 99)) && !a.needs_salt());
        assert!(!a.pass(seen(u64::MAX, 1)));
        assert!(a.pass(seen(5 << 32, 2)) && a.pass(seen(900 << 32, 1)));
        a.set_salt(5 << 32);
        assert_eq!(a.salt, Some(901 << 32));
        for steps in 1..100 {
            a.guess_salt(steps);
            a.set_salt(5 << 32);
        }
        assert!((LEAD_MAX..LEAD_MAX + 100).contains(&(a.salt_before >> 32)));
    }

    #[test]
    fn form_suits_what_the_receiver_reads() {
        use Form::{Plain, Sealed};
        let both = format!("{KEY},{OTHER}");
        let mut a = sealer(1, SealMode::Accept, &both);
        let [first, second] = [a.roots[0].id, a.roots[1].id];
        let address = ([10, 0, 0, 1], 1).into();
        let store = engine(Settings::default()).cx.store;
        let forms = |a: &Sealer, ids: Option<&[u8]>, status| {
            let claim = ids.and_then(|ids| {
                let mut record = record(LifeId(2), 1, status);
                record.sealing =
                    Sealing { mode: SealMode::Off, keys: ids.iter().copied().collect() };
                Claim::from_record(&record, &store.contacts, START)
            });
            a.forms(Target { address, nonce: LifeId(2) }, claim.as_ref()).collect::<Vec<_>>()
        };
        let alive = |a: &Sealer, ids: Option<&[u8]>| forms(a, ids, MemberStatus::Alive);
        assert_eq!(alive(&a, None), [Sealed(0), Sealed(1), Plain]);
        assert_eq!(alive(&a, Some(&[])), [Plain]);
        assert_eq!(alive(&a, Some(&[second])), [Sealed(1)]);
        a.begin_packet(address, Sealed(1));
        assert_eq!(alive(&a, None), [Sealed(1)]);
        assert_eq!(alive(&a, Some(&[first])), [Sealed(1)], "an old record");
        a.begin_packet(address, Plain);
        assert_eq!(alive(&a, Some(&[first])), [Plain]);
        let a = sealer(1, SealMode::Require, &both);
        assert_eq!(alive(&a, None), [Sealed(0), Sealed(1)]);
        assert_eq!(alive(&a, Some(&[second])), [Sealed(1)]);
        assert_eq!(forms(&a, Some(&[second]), MemberStatus::Dead), [Sealed(1), Sealed(0)]);
        assert_eq!(alive(&sealer(1, SealMode::Off, KEY), Some(&[first])), [Plain]);
    }
}
