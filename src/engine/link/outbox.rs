//! Packets to send. Frames to one destination share packets until the current call ends.

use std::collections::VecDeque;
use std::net::SocketAddr;

use crate::collections::allocation;
use crate::engine::link::paths::routes::Routes;
use crate::engine::link::paths::{IPV6_DATAGRAM, Paths};
use crate::engine::telemetry::metrics::{Counters, frame_slot};
use crate::engine::{Path, Transmit};
use crate::model::{Family, LifeId};
use crate::seal::cipher::TAG;
use crate::wire::codec::varint_len;
use crate::wire::compress::compress;
use crate::wire::frame::kind;
use crate::wire::packet::{self, HEAD, Head};
use crate::wire::sealed;

/// Destination of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) struct Target {
    /// Address of the receiver.
    pub address: SocketAddr,
    /// Life of the receiver; 0 for any node at the address.
    pub nonce: LifeId,
}

/// How a packet travels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum Form {
    Plain,
    /// Sealed with the key at this place among this node's. The head has the place instead of the
    /// key's id until the packet leaves.
    Sealed(u8),
}

impl Form {
    /// Bytes of a datagram besides its frames.
    pub(in crate::engine) fn overhead(self) -> usize {
        match self {
            Form::Plain => packet::HEAD,
            Form::Sealed(_) => sealed::OVERHEAD,
        }
    }

    /// Bytes that a datagram gets when it leaves.
    pub(in crate::engine) fn tag(self) -> usize {
        if self == Form::Plain { 0 } else { TAG }
    }
}

/// Maximum number of queued packets. Further ones are dropped and counted. One call may send a
/// packet to each of 10,000 members, and must fit.
const QUEUE_MAX: usize = 16_384;

/// Number of packets for which memory is kept between calls: the hops of a rumor and its answer.
const CAPACITY_KEPT: usize = 8;

/// A frame for a stream whose sender has already decided on its compression.
#[derive(Clone, Copy, Debug)]
pub(in crate::engine) struct PreparedFrame<'a> {
    pub kind: u8,
    pub body: &'a [u8],
    /// The body of the `COMPRESSED` frame that replaces it, if compression pays.
    pub compressed: Option<&'a [u8]>,
}

/// Open packets by destination, and the queue of completed ones.
#[derive(Debug)]
pub(in crate::engine) struct Outbox {
    cluster: u32,
    me: LifeId,
    limit: usize,
    /// Whether frames must leave room for a seal.
    pub seals: bool,
    /// Where packets to members go.
    pub routes: Routes,
    /// What the paths to members carry.
    pub paths: Paths,
    open: Vec<(Target, Form, Vec<u8>)>,
    queue: VecDeque<Transmit>,
}

impl Outbox {
    /// An empty outbox of the life `me`, for datagrams of at most `limit` bytes.
    pub(in crate::engine) fn new(cluster: u32, me: LifeId, limit: usize) -> Outbox {
        let routes = Routes::new(Family::Dual);
        let (paths, open, queue) = Default::default();
        Outbox { cluster, me, limit, seals: false, routes, paths, open, queue }
    }

    /// Maximum size of a datagram in bytes.
    pub(in crate::engine) fn limit(&self) -> usize {
        self.limit
    }

    /// Maximum size of a datagram to a member.
    pub(in crate::engine) fn limit_to(&self, life: LifeId) -> usize {
        self.limit.min(self.paths.datagram(life))
    }

    /// Maximum size of a frame body that fits a datagram on nearly every path.
    pub(in crate::engine) fn room(&self) -> usize {
        self.room_in(self.limit.min(IPV6_DATAGRAM))
    }

    /// Maximum size of a frame body that fits a datagram to a member. For frames whose loss the
    /// sender notices: on some paths, datagrams of this size never arrive.
    pub(in crate::engine) fn room_to(&self, life: LifeId) -> usize {
        self.room_in(self.limit_to(life))
    }

    fn room_in(&self, limit: usize) -> usize {
        let overhead = if self.seals { sealed::OVERHEAD } else { HEAD };
        limit - overhead - 1 - varint_len(limit as u64)
    }

    /// Size of a plain packet with one frame.
    pub(in crate::engine) fn size(body: usize) -> usize {
        HEAD + Outbox::frame_size(body)
    }

    /// Size of a frame with its head.
    pub(in crate::engine) fn frame_size(body: usize) -> usize {
        1 + varint_len(body as u64) + body
    }

    fn begin(&self, target: Target, form: Form) -> Vec<u8> {
        let (cluster, sender, target) = (self.cluster, self.me, target.nonce);
        match form {
            Form::Plain => packet::begin(Head { cluster, sender, target }),
            Form::Sealed(place) => sealed::begin(place, cluster, sender, target),
        }
    }

    /// Begins a packet with room for `size` bytes of frames and for its seal. Without the memory,
    /// the packet counts as dropped, and is repaired like any lost packet.
    fn begin_large(
        &self,
        (target, form): (Target, Form),
        size: usize,
        counters: &mut Counters,
    ) -> Option<Vec<u8>> {
        let mut bytes = self.begin(target, form);
        let tags = if form == Form::Plain { 0 } else { sealed::tags(bytes.len() + size) };
        let reserved = allocation::reserve(&mut bytes, size + tags);
        counters.dropped_queue_full += u64::from(reserved.is_err());
        reserved.ok().map(|()| bytes)
    }

    /// A packet without frames. It is sealed when it leaves.
    pub(in crate::engine) fn greeting(&self, target: Target, form: Form) -> Vec<u8> {
        let mut bytes = self.begin(target, form);
        if form == Form::Plain {
            packet::finish(&mut bytes);
        }
        bytes
    }

    /// Adds a frame. A frame that fits no datagram goes on a stream.
    pub(in crate::engine) fn frame(
        &mut self,
        (target, form): (Target, Form),
        kind: u8,
        body: &[u8],
        counters: &mut Counters,
    ) {
        self.frames((target, form), &[(kind, body)], counters);
    }

    /// Like [`Outbox::frame`], for frames that must arrive together.
    pub(in crate::engine) fn frames(
        &mut self,
        (target, form): (Target, Form),
        frames: &[(u8, &[u8])],
        counters: &mut Counters,
    ) {
        frames.iter().for_each(|(kind, body)| count(*kind, body.len(), counters));
        let size: usize = frames.iter().map(|(_, body)| Outbox::frame_size(body.len())).sum();
        let put = |bytes: &mut Vec<u8>| {
            frames.iter().for_each(|(kind, body)| packet::put_frame(bytes, *kind, body));
        };
        let limit = self.limit_to(target.nonce);
        if form.overhead() + size > limit {
            // Without streams, the frames may still pass a narrow path in fragments.
            let is_datagram =
                form.overhead() + size <= self.limit && self.paths.lacks_streams(target.nonce);
            let Some(mut bytes) = self.begin_large((target, form), size, counters) else { return };
            put(&mut bytes);
            let path = if is_datagram { Path::Datagram } else { Path::Stream };
            self.send(target, path, bytes, counters);
            return;
        }
        if let Some(i) = self.open.iter().position(|(t, f, _)| (*t, *f) == (target, form)) {
            let bytes = &mut self.open[i].2;
            if bytes.len() + form.tag() + size <= limit.min(IPV6_DATAGRAM) {
                put(bytes);
                return;
            }
            let (_, _, bytes) = self.open.remove(i);
            self.send(target, Path::Datagram, bytes, counters);
        }
        let mut bytes = self.begin(target, form);
        put(&mut bytes);
        self.open.push((target, form, bytes));
    }

    /// Sends frames as one message on a stream, without further compression.
    pub(in crate::engine) fn prepared(
        &mut self,
        (target, form): (Target, Form),
        frames: &[PreparedFrame<'_>],
        counters: &mut Counters,
    ) {
        let bodies = frames.iter().map(|frame| frame.compressed.unwrap_or(frame.body));
        let size = bodies.map(|body| Outbox::frame_size(body.len())).sum();
        let Some(mut bytes) = self.begin_large((target, form), size, counters) else { return };
        for frame in frames {
            count(frame.kind, frame.body.len(), counters);
            if let Some(body) = frame.compressed {
                count(kind::COMPRESSED, body.len(), counters);
                packet::put_frame(&mut bytes, kind::COMPRESSED, body);
            } else {
                packet::put_frame(&mut bytes, frame.kind, frame.body);
            }
        }
        self.send(target, Path::Stream, bytes, counters);
    }

    /// Sends frames as one message on a stream, compressed if that makes it smaller.
    pub(in crate::engine) fn message(
        &mut self,
        (target, form): (Target, Form),
        frames: &[(u8, Vec<u8>)],
        counters: &mut Counters,
    ) {
        let size = frames.iter().map(|(_, body)| Outbox::frame_size(body.len())).sum();
        let Some(mut bytes) = self.begin_large((target, form), size, counters) else { return };
        let head = bytes.len();
        for (kind, body) in frames {
            count(*kind, body.len(), counters);
            packet::put_frame(&mut bytes, *kind, body);
        }
        if let Some(body) = compress(&bytes[head..]) {
            bytes.truncate(head);
            count(kind::COMPRESSED, body.len(), counters);
            packet::put_frame(&mut bytes, kind::COMPRESSED, &body);
        }
        self.send(target, Path::Stream, bytes, counters);
    }

    fn send(&mut self, target: Target, path: Path, mut bytes: Vec<u8>, counters: &mut Counters) {
        if self.queue.len() >= QUEUE_MAX {
            counters.dropped_queue_full += 1;
            return;
        }
        let is_sealed = sealed::is_sealed(&bytes);
        if !is_sealed {
            packet::finish(&mut bytes);
        }
        // Sealing follows when the packet leaves.
        match path {
            Path::Datagram => {
                let tag = if is_sealed { TAG } else { 0 };
                counters.datagrams_sent += 1;
                counters.datagram_bytes_sent += (bytes.len() + tag) as u64;
            }
            Path::Stream => {
                let tags = if is_sealed { sealed::tags(bytes.len()) } else { 0 };
                counters.messages_sent += 1;
                counters.message_bytes_sent += (bytes.len() + tags) as u64;
            }
        }
        let (to, datagram_max) = (self.routes.towards(target.address), self.limit_to(target.nonce));
        self.queue.push_back(Transmit { to, path, bytes, datagram_max, from_other_port: false });
    }

    /// Completes all open packets.
    pub(in crate::engine) fn flush(&mut self, counters: &mut Counters) {
        let mut open = std::mem::take(&mut self.open);
        for (target, _, bytes) in open.drain(..) {
            self.send(target, Path::Datagram, bytes, counters);
        }
        open.shrink_to(CAPACITY_KEPT);
        self.open = open;
    }

    /// Completes all open packets, and returns the number of those that wait.
    pub(in crate::engine) fn complete(&mut self, counters: &mut Counters) -> usize {
        self.flush(counters);
        self.queue.len()
    }

    /// Sends the datagrams from a new port that have come since [`Outbox::complete`] has returned
    /// `before`.
    pub(in crate::engine) fn use_other_port(&mut self, before: usize, counters: &mut Counters) {
        self.flush(counters);
        self.queue.range_mut(before..).for_each(|transmit| transmit.from_other_port = true);
    }

    /// Whether no packet waits to be sent.
    pub(in crate::engine) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// The next packet to send.
    pub(in crate::engine) fn pop(&mut self) -> Option<Transmit> {
        if self.queue.is_empty() {
            self.queue.shrink_to(CAPACITY_KEPT);
        }
        self.queue.pop_front()
    }
}

fn count(kind: u8, len: usize, counters: &mut Counters) {
    let i = frame_slot(kind);
    counters.frames_sent[i] += 1;
    counters.frame_bytes_sent[i] += len as u64;
}
