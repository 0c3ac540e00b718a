//! Seals packets as they leave, and opens them as they arrive.
//!
//! A packet is built with the frames in plain, and sealed when the driver takes it. So a new salt
//! holds for all packets that are still here, and a process that slept never repeats a number.
//!
//! Knows this node's salt and counters, and the replay windows of senders. May call `seal` and
//! `wire`. No frames and no timers.

pub(in crate::engine) mod arrivals;

use std::net::SocketAddr;

use crate::config::settings::Settings;
use crate::engine::Path;
use crate::engine::outbox::{Form, Target};
use crate::engine::sealing::arrivals::Arrivals;
use crate::model::{LifeId, SealMode, Sealing};
use crate::seal::cipher::Secret;
use crate::seal::key::KeyRing;
use crate::wire::packet::Reject;
use crate::wire::sealed::{self, Root};

/// Number of packets under one salt. Copies of a running process have the same salt until then, and
/// 32 bits of each nonce differ only by a hash. So the chance that two nonces are equal is 1 in
/// 4096 at most.
const NUMBERS_MAX: u32 = 1 << 20;

/// Keys, salts and numbers of this node, and those of its peers.
#[derive(Debug)]
pub(super) struct Sealer {
    cluster: u32,
    me: LifeId,
    mode: SealMode,
    keys: KeyRing,
    /// One for each key. The first one seals packets to receivers that are not known.
    roots: Vec<Root>,
    /// Number of packets opened with each.
    received: Vec<u64>,
    /// Drawn by the driver. `None`: a new one is needed before the next packet.
    salt: Option<u64>,
    /// The highest salt so far.
    salt_before: u64,
    /// Datagrams and messages sealed under the salt.
    sealed: [u32; 2],
    /// Keys of this node's datagrams under the salt, by the id of their root.
    own: Vec<(u8, Secret)>,
    /// Sealed packets that have arrived.
    pub arrivals: Arrivals,
    /// Source and form of the packet that is being handled.
    current: Option<(SocketAddr, Form)>,
    /// Buffer for the frames of datagrams.
    buffer: Vec<u8>,
}

impl Sealer {
    pub(super) fn new(settings: &Settings, cluster: u32, me: LifeId) -> Sealer {
        let mut sealer = Sealer {
            cluster,
            me,
            mode: SealMode::Off,
            keys: KeyRing::default(),
            roots: Vec::new(),
            received: Vec::new(),
            salt: None,
            salt_before: 0,
            sealed: [0; 2],
            own: Vec::new(),
            arrivals: Arrivals::default(),
            current: None,
            buffer: Vec::new(),
        };
        sealer.configure(settings);
        sealer
    }

    /// Adopts mode and keys of the settings.
    pub(super) fn configure(&mut self, settings: &Settings) {
        self.mode = settings.seal;
        if self.keys.is_same(&settings.keys) {
            return;
        }
        self.keys = settings.keys.clone();
        let received =
            |id: u8| self.received().find(|(other, _)| *other == id).map_or(0, |(_, n)| n);
        self.received = settings.keys.iter().map(|key| received(key.id())).collect();
        self.roots = settings.keys.iter().map(|key| Root::new(key, &settings.cluster)).collect();
        // Another key may have the id of a former one.
        self.own.clear();
        self.arrivals.forget_secrets();
    }

    /// The ids of the keys, each with the number of packets that were opened with it.
    pub(super) fn received(&self) -> impl Iterator<Item = (u8, u64)> {
        self.roots.iter().map(|root| root.id).zip(self.received.iter().copied())
    }

    /// Whether this node seals packets.
    pub(super) fn is_on(&self) -> bool {
        self.mode != SealMode::Off
    }

    /// Whether a salt must be drawn before packets can leave.
    pub(super) fn needs_salt(&self) -> bool {
        self.is_on() && (self.salt.is_none() || self.sealed.iter().any(|n| *n >= NUMBERS_MAX))
    }

    /// Seals under a new salt from now on: seconds since 1970 in the high half, random bits in the
    /// low one. Its time is raised over that of the former salt, because receivers refuse older
    /// ones.
    pub(super) fn set_salt(&mut self, salt: u64) {
        let seconds = (salt >> 32).max((self.salt_before >> 32) + 1);
        self.salt_before = seconds << 32 | salt & u64::from(u32::MAX);
        self.salt = Some(self.salt_before);
        self.sealed = [0; 2];
        self.own.clear();
    }

    /// Ends the use of the salt. A process that was paused may be a copy, which would seal other
    /// packets with the same numbers.
    pub(super) fn end_salt(&mut self) {
        self.salt = None;
    }

    /// The forms in which to send to `to`, whose record states `sealing`. Two for a node that is
    /// not known while plain and sealed packets are allowed, because it may read only one of them.
    pub(super) fn forms(&self, to: Target, sealing: Option<Sealing>) -> [Option<Form>; 2] {
        let one = |form| [Some(form), None];
        if self.mode == SealMode::Off {
            return one(Form::Plain);
        }
        let answered = self.current.filter(|(from, _)| *from == to.address).map(|(_, form)| form);
        let heard = self.arrivals.key_of(to.nonce);
        let common = |id: u8| sealing.is_some_and(|of| of.keys.contains(id)) || heard == Some(id);
        let ids = || self.roots.iter().map(|root| root.id);
        // The record may be old: the sender of this packet may have removed other keys since.
        let sealed = answered.filter(|form| *form != Form::Plain);
        let sealed = sealed.or_else(|| ids().find(|id| common(*id)).map(Form::Sealed));
        let default = ids().next().map_or(Form::Plain, Form::Sealed);
        match (self.mode, answered) {
            (SealMode::Accept, Some(Form::Plain)) => one(Form::Plain),
            // A receiver that reads both drops the second.
            (SealMode::Accept, None) if sealing.is_none() && heard.is_none() => {
                [Some(default), Some(Form::Plain)]
            }
            (SealMode::Accept, _) => one(sealed.unwrap_or(Form::Plain)),
            _ => one(sealed.unwrap_or(default)),
        }
    }

    /// Seals a packet that leaves now. Returns false if its key was removed.
    pub(super) fn seal(&mut self, path: Path, bytes: &mut Vec<u8>) -> bool {
        let Some(salt) = self.salt else { return false };
        let Some(root) = self.roots.iter().find(|root| root.id == bytes[3]) else { return false };
        let sealed = &mut self.sealed[usize::from(path == Path::Stream)];
        *sealed += 1;
        if path == Path::Stream {
            root.seal_message(bytes, salt, *sealed);
            return true;
        }
        let i = self.own.iter().position(|(id, _)| *id == root.id).unwrap_or_else(|| {
            self.own.push((root.id, root.datagrams(self.me, salt)));
            self.own.len() - 1
        });
        root.seal_datagram(&self.own[i].1, bytes, salt, *sealed);
        true
    }

    /// Checks a sealed packet, and writes its frames to `plain`. Nothing is remembered of a packet
    /// that is not genuine.
    pub(super) fn open(
        &mut self,
        path: Path,
        bytes: &[u8],
        plain: &mut Vec<u8>,
    ) -> Result<sealed::Head, Reject> {
        let head = sealed::read_head(bytes, self.cluster)?;
        if self.roots.is_empty() {
            return Err(Reject::Sealed);
        }
        let position = self.roots.iter().position(|root| root.id == head.key);
        let position = position.ok_or(Reject::Key(head.key))?;
        let root = &self.roots[position];
        let known = self.arrivals.check(path, &head)?;
        let secret = known.unwrap_or_else(|| root.datagrams(head.sender, head.salt));
        let is_genuine = match path {
            Path::Datagram => sealed::open_datagram(&secret, bytes, plain),
            Path::Stream => root.open_message(bytes, plain),
        };
        if !is_genuine {
            return Err(Reject::Forged);
        }
        self.received[position] += 1;
        self.arrivals.note(path, &head, secret);
        Ok(head)
    }

    /// Whether a plain packet of `sender` must be dropped: it would have sealed it.
    pub(super) fn refuses_plain(&self, sender: LifeId) -> bool {
        match self.mode {
            SealMode::Off => false,
            SealMode::Accept => self.arrivals.contains(sender),
            SealMode::Require => true,
        }
    }

    /// Begins to handle a packet from this source. Answers to it have the same form.
    pub(super) fn begin_packet(&mut self, from: SocketAddr, form: Form) {
        self.current = Some((from, form));
    }

    /// Ends the handling of a packet.
    pub(super) fn end_packet(&mut self) {
        self.current = None;
    }

    /// The buffer for frames, empty. Give it back with [`Sealer::keep_buffer`].
    pub(super) fn take_buffer(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.buffer)
    }

    /// Keeps a buffer for the next packet.
    pub(super) fn keep_buffer(&mut self, mut buffer: Vec<u8>) {
        buffer.clear();
        // A message may have been large.
        buffer.shrink_to(sealed::FIRST);
        self.buffer = buffer;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::sealing::arrivals::Gate;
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
        let mut bytes = sealed::begin(from.roots[0].id, from.cluster, from.me, LifeId(2));
        assert!(from.seal(path, &mut bytes));
        bytes
    }

    fn open(at: &mut Sealer, path: Path, bytes: &[u8]) -> Result<(), Reject> {
        at.open(path, bytes, &mut Vec::new()).map(drop)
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
    fn form_suits_what_the_receiver_reads() {
        let both = format!("{KEY},{OTHER}");
        let mut a = sealer(1, SealMode::Accept, &both);
        let [first, second] = [a.roots[0].id, a.roots[1].id];
        let to = |nonce| Target { address: ([10, 0, 0, 1], 1).into(), nonce: LifeId(nonce) };
        let states =
            |id: u8| Some(Sealing { mode: SealMode::Off, keys: [id].into_iter().collect() });
        let one = |form| [Some(form), None];
        assert_eq!(a.forms(to(0), None), [Some(Form::Sealed(first)), Some(Form::Plain)]);
        assert_eq!(a.forms(to(2), Some(Sealing::default())), one(Form::Plain));
        assert_eq!(a.forms(to(2), states(second)), one(Form::Sealed(second)));
        a.begin_packet(to(0).address, Form::Sealed(second));
        assert_eq!(a.forms(to(0), None), one(Form::Sealed(second)));
        assert_eq!(a.forms(to(2), states(first)), one(Form::Sealed(second)), "an old record");
        a.begin_packet(to(0).address, Form::Plain);
        assert_eq!(a.forms(to(2), states(first)), one(Form::Plain));
        let a = sealer(1, SealMode::Require, &both);
        assert_eq!(a.forms(to(2), None), one(Form::Sealed(first)));
        assert_eq!(a.forms(to(2), states(second)), one(Form::Sealed(second)));
        assert_eq!(sealer(1, SealMode::Off, KEY).forms(to(2), states(first)), one(Form::Plain));
    }
}
