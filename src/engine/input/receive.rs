//! Receives packets: checks a packet, decodes its frames, and passes each one to its room.

use std::net::SocketAddr;

use crate::engine::address::{proofs, queries};
use crate::engine::context::Context;
use crate::engine::coordination::delivery::proof;
use crate::engine::detector::Comparison;
use crate::engine::discovery::joining::{comeback, echo};
use crate::engine::input::senders::{
    Sender, answer_where_sent, identify, locate, note_heard, send_requested,
};
use crate::engine::input::{rejected, replays};
use crate::engine::link::outbox::{Form, Target};
use crate::engine::link::sealing::Opened;
use crate::engine::members::claim::ClaimSource;
use crate::engine::members::role::Relation;
use crate::engine::membership::expiry;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::membership::{deaths, inform};
use crate::engine::sync::{Touched, cancel_pushes, largest_read};
use crate::engine::telemetry::metrics;
use crate::engine::{Engine, Path};
use crate::model::{LifeId, MemberStatus, NodeState, SealMode, claim_rank};
use crate::wire::codec::Malformed;
use crate::wire::frame::{
    Challenge, Frame, Ping, Purpose, Readable, Record, Statement, Vouch, kind,
};
use crate::wire::packet::{self, Reject, STRANGER_MAX};
use crate::wire::sealed;
use crate::wire::segment::Segment;

impl Engine {
    /// Handles a packet.
    pub(in crate::engine) fn handle_packet(&mut self, from: SocketAddr, path: Path, bytes: &[u8]) {
        // The answer is a datagram, so a message on a stream allows no more than the largest one.
        self.cx.reply.reset(bytes.len().min(self.cx.outbox.limit()));
        // Decompressed frames have the same limit as a message on a stream.
        let plain = largest_read(self.cx.settings.max_value_size) + (1 << 20);
        self.work.reset(bytes.len(), plain);
        expiry::expire(&mut self.cx);
        if self.is_knock_of_other_cluster(from, bytes) {
            self.cx.counters.dropped_cluster += 1;
            return;
        }
        if sealed::is_sealed(bytes) {
            return self.handle_sealed(from, path, bytes);
        }
        let opened = packet::open(bytes, packet::tag_for(bytes, self.cluster, &self.cx.settings));
        match opened {
            Ok((head, _)) if self.refuses_plain(from, head) => {
                self.foreign_key.on_plain(&self.cx, from, head);
                self.reject(from, Reject::Plain);
            }
            Ok((head, frames)) => {
                self.cx.counters.plain_received += 1;
                self.cx.sealer.begin_packet(from, Form::Plain);
                self.handle_frames(from, path, head, frames);
            }
            Err(Reject::Cluster) if self.answers_name(from, path, bytes) => {}
            Err(reject) => self.reject(from, reject),
        }
    }

    fn reject(&mut self, from: SocketAddr, why: Reject) {
        rejected::count(&mut self.cx, from, why);
        self.joining.seeds.on_rejected(&mut self.cx, from, why);
    }

    /// Answers a request for the name of this cluster. Returns whether it was one. A cluster that
    /// requires seals keeps its name to itself.
    fn answers_name(&mut self, from: SocketAddr, path: Path, bytes: &[u8]) -> bool {
        let Ok((head, mut frames)) = packet::open(bytes, packet::ANY_CLUSTER) else { return false };
        let is_request = matches!(frames.next(), Some(Ok((kind::CLUSTER, []))));
        let is_open = self.cx.settings.seal != SealMode::Require
            && !self.is_seal_undecided()
            && self.cx.members.role().informs();
        if is_request && is_open && path == Path::Datagram {
            self.cx.sealer.begin_packet(from, Form::Plain);
            let name = self.cx.settings.cluster.clone();
            self.cx.answer(Target { address: from, nonce: head.sender }, &Frame::Cluster(name));
        }
        is_request
    }

    fn handle_sealed(&mut self, from: SocketAddr, path: Path, bytes: &[u8]) {
        let mut plain = self.cx.sealer.take_buffer();
        if plain.try_reserve(bytes.len()).is_err() {
            self.cx.counters.dropped_queue_full += 1;
            return;
        }
        match self.cx.sealer.open(path, bytes, &mut plain) {
            Ok(opened) => {
                // Answers are sealed too, so the same number of frames fits them.
                let size = bytes.len() + packet::HEAD - sealed::OVERHEAD;
                self.cx.reply.reset(size.min(self.cx.outbox.limit()));
                self.handle_genuine(from, path, &opened, &plain);
            }
            Err(reject) => {
                self.foreign_key.on_rejected(&self.cx, from, bytes, reject);
                self.reject(from, reject);
            }
        }
        self.cx.sealer.keep_buffer(plain);
    }

    fn handle_genuine(&mut self, from: SocketAddr, path: Path, opened: &Opened, plain: &[u8]) {
        let (cx, sealed::Head { cluster, sender, target, .. }) = (&mut self.cx, opened.head);
        self.foreign_key.on_genuine(cx.now, sender);
        // A copy of this node uses the same numbers. What it sends is safe against replays.
        let is_of_copy = sender == cx.me() && target == sender;
        if !opened.is_new && !is_of_copy {
            return self.replays.on_replayed(cx, (from, path), opened);
        }
        if is_intended(cx, &opened.head, plain) {
            cx.counters.received_former_key += u64::from(opened.form != Form::Sealed(0));
            cx.sealer.begin_packet(from, opened.form);
            let head = packet::Head { cluster, sender, target };
            self.handle_frames(from, path, head, packet::frames(plain));
        } else {
            cx.counters.dropped_not_me += 1;
        }
        // After the frames, because they may have had the record that states new keys.
        if let Some(claim) = self.cx.members.claim(sender) {
            self.cx.sealer.arrivals.note_incarnation(sender, claim.incarnation);
        }
    }

    /// Handles a packet of this node's own life: it has come back, or a copy has sent it.
    fn handle_own(&mut self, from: SocketAddr, frames: packet::Frames<'_>) {
        let cx = &mut self.cx;
        if let Some(Ok((kind::COPY, body))) = frames.clone().next()
            && let Ok(Frame::Copy(step)) = Frame::decode(kind::COPY, body)
        {
            cx.counters.frames_received[metrics::frame_slot(kind::COPY)] += 1;
            cx.trace_received(Target { address: from, nonce: cx.me() }, kind::COPY, body);
            return self.copies.on_step(cx, from, step);
        }
        cx.counters.dropped_own += 1;
        self.joining.seeds.on_own_packet(cx, from, echo::destination(cx, frames));
    }

    fn handle_frames(
        &mut self,
        from: SocketAddr,
        path: Path,
        head: packet::Head,
        frames: packet::Frames<'_>,
    ) {
        let cx = &mut self.cx;
        if head.sender == cx.me() {
            return self.handle_own(from, frames);
        }
        if matches!(cx.store.state(), NodeState::Left | NodeState::Failed) {
            cx.counters.dropped_not_member += 1;
            return;
        }
        let back = Target { address: from, nonce: head.sender };
        if head.target != LifeId::NONE && head.target != cx.me() {
            cx.counters.dropped_not_me += 1;
            if path == Path::Datagram {
                let answer = Frame::WrongTarget(head.target, proof_request(frames.clone()));
                self.joining.on_misdirected(cx, (back, head.target), frames, answer);
            }
            return;
        }
        let has_moved = note_heard(cx, head.sender, from, path);
        let is_addressed = head.target == cx.me();
        let sender = Sender { life: head.sender, address: from, path, has_moved, is_addressed };
        if self.work.read() > STRANGER_MAX && !cx.members.contains(head.sender) {
            return identify(cx, sender);
        }
        if !cx.members.contains(head.sender) {
            self.joining.on_stranger_packet(head.sender, frames.clone());
        }
        let is_expected = cx.members.role().joins() && self.revival.on_packet(cx, back);
        let mut touched = Touched::default();
        for frame in frames {
            // Compressed frames are valid on streams only, because a small datagram could expand to
            // many frames.
            let frame = frame.and_then(|(kind, body)| {
                let is_allowed = kind != kind::COMPRESSED || path == Path::Stream;
                if is_expected && !is_about_proof(kind) {
                    self.handle_frame_of_expected(sender, kind, body, &mut touched)
                } else if is_allowed {
                    self.handle_frame(sender, kind, body, &mut touched)
                } else {
                    Err(Malformed)
                }
            });
            if frame.is_err() {
                self.cx.counters.dropped_malformed += 1;
                break;
            }
        }
        let cx = &mut self.cx;
        // All requests of a packet together, so that each record is sent once.
        let requested = std::mem::take(&mut touched.requested);
        if !requested.is_empty() && send_requested(cx, sender, requested) {
            self.detector.on_introduced(cx, head.sender);
        }
        self.sync.acknowledge(cx, head.sender, touched);
        if has_moved {
            locate(cx, back);
        }
        // An accused member that is alive may not know of the accusation. It is notified at its
        // known address, because a small packet from elsewhere may be forged.
        let is_accused = cx.members.get(head.sender).is_some_and(|m| m.claim.status.is_accused());
        if is_accused && !is_expected && inform::may_send_record(cx, head.sender, head.sender) {
            inform::notify_accused(cx, head.sender, None);
        }
    }

    /// Decodes a frame and handles it. Effects are settled before the next one.
    fn handle_frame(
        &mut self,
        sender: Sender,
        kind: u8,
        body: &[u8],
        touched: &mut Touched,
    ) -> Result<(), Malformed> {
        self.cx.counters.frames_received[metrics::frame_slot(kind)] += 1;
        self.cx.trace_received(sender.source(), kind, body);
        self.cx.silence.on_received(kind);
        if self.is_exiting()
            && !serves_flush(kind)
            && !(self.cx.store.flush.has_messages() && serves_messages(kind))
        {
            return Ok(());
        }
        if !self.cx.members.contains(sender.life)
            && !is_introduction(kind)
            && !is_last_message(&self.cx, sender.life, kind)
        {
            if expects_answer(kind) {
                identify(&mut self.cx, sender);
            } else {
                self.cx.counters.dropped_unknown_sender += 1;
            }
            return Ok(());
        }
        let frame = Frame::decode(kind, body)?;
        self.work.spend(&frame, body.len(), self.cx.members.len())?;
        if let Frame::Compressed(body) = frame {
            let plain = self.work.decompress(body)?;
            for frame in packet::frames(&plain) {
                let (kind, body) = frame?;
                if kind == kind::COMPRESSED {
                    return Err(Malformed);
                }
                self.handle_frame(sender, kind, body, touched)?;
            }
            return Ok(());
        }
        if let Frame::Proof(token) = frame
            && self.handle_answer_to_search(sender.source(), token)
        {
            return Ok(());
        }
        if let Frame::Join(join) = &frame {
            self.follow_seal_of_newcomer(&join.record);
        }
        // Not once for the packet, because an earlier frame may have introduced the sender.
        let relation = self.cx.members.relation(sender.life);
        match (relation, frame) {
            (_, Frame::Salt(salt)) => replays::on_salt(&mut self.cx, sender.address, salt),
            (Relation::Member, frame) => self.handle_member_frame(sender, frame, touched),
            (Relation::Observer, frame) => self.handle_observer_frame(sender, frame, touched),
            (Relation::Stranger, frame) => self.handle_stranger_frame(sender, frame, touched),
            (Relation::Server, frame) => self.handle_server_frame(sender, frame, touched),
            (Relation::Bystander, frame) => self.handle_bystander_frame(sender, frame, touched),
        }
        self.settle();
        Ok(())
    }

    /// Handles a frame of a dead member that may be revived in a moment. Only a newer record of the
    /// member itself counts: it has refuted, or leaves.
    fn handle_frame_of_expected(
        &mut self,
        sender: Sender,
        kind: u8,
        body: &[u8],
        touched: &mut Touched,
    ) -> Result<(), Malformed> {
        self.cx.trace_received(sender.source(), kind, body);
        let mut records =
            match (kind == kind::MEMBERS).then(|| Frame::decode(kind, body)).transpose()? {
                Some(Frame::Members(records)) => records,
                _ => Vec::new(),
            };
        let known = self.cx.members.claim(sender.life).map(|claim| claim.rank());
        records.retain(|r| {
            r.nonce == sender.life && Some(claim_rank(r.incarnation, r.status)) > known
        });
        self.cx.counters.dropped_unknown_sender += u64::from(records.is_empty());
        self.handle_records(sender.life, records, touched);
        self.settle();
        Ok(())
    }

    /// Handles a frame of a member.
    pub(in crate::engine) fn handle_member_frame(
        &mut self,
        sender: Sender,
        frame: Frame<'_>,
        touched: &mut Touched,
    ) {
        let (cx, life) = (&mut self.cx, sender.life);
        match frame {
            Frame::Join(join) => {
                let from = Target { address: sender.address, nonce: life };
                self.joining.on_join(cx, from, join);
            }
            Frame::Challenge(challenge) => self.handle_challenge(sender, challenge),
            Frame::Members(records) => {
                self.messaging.on_records(life, &records);
                self.handle_records(life, records, touched);
            }
            Frame::MembersRequest(lives) => {
                if lives == [cx.me()] {
                    self.copies.on_record_requested();
                }
                cancel_pushes(cx, life, &lives);
                touched.requested.extend(lives);
            }
            Frame::Statement(statement) if self.revival.on_rows(cx, life, &statement.rows) => {}
            Frame::Statement(statement) => {
                self.handle_statement((life, Relation::Member), statement)
            }
            Frame::Segment(segment) => self.handle_segment(sender, &segment, touched),
            Frame::Part(part) => {
                touched.lives.push(part.segment.head.owner);
                self.sync.on_part(cx, life, &part);
            }
            Frame::Rumor(_)
            | Frame::Announcement(_)
            | Frame::Fragment(_)
            | Frame::FragmentNack(_)
            | Frame::Claims(_)
            | Frame::Batch(_)
            | Frame::BatchAck(_)
            | Frame::Group(_)
            | Frame::GroupAck(_) => {
                self.rumors.on_frame(cx, &mut self.sync, (life, frame), touched)
            }
            Frame::Ping(ping) => self.handle_ping(sender, ping),
            Frame::Ack(ack) => match self.detector.on_ack(cx, life, ack) {
                Some(Comparison::Equal(position)) => {
                    self.sync.on_equal(cx, (life, Relation::Member), position, false)
                }
                Some(Comparison::Different) => self.sync.on_different(cx, life),
                None => {}
            },
            Frame::PingReq(request) => self.detector.on_ping_req(cx, life, request),
            Frame::Nack(seq) => self.detector.on_nack(life, seq),
            Frame::SuspectQuery(query) => self.detector.on_suspect_query(cx, life, query),
            Frame::SuspectVote(vote) => self.detector.on_suspect_vote(cx, life, vote),
            Frame::WrongTarget(life, token) => self.handle_wrong_target(sender, life, token),
            Frame::Prove(token) => {
                handle_prove(cx, sender, token);
                self.detector.on_introduced(cx, life);
            }
            Frame::Proof(token) => self.handle_proof(sender, token),
            Frame::VouchQuery(query) => queries::answer(cx, sender.source(), &query),
            Frame::SideQuery(query) => self.revival.on_query(cx, sender.source(), &query),
            Frame::Vouch(vouch) => self.handle_vouch(life, vouch, touched),
            Frame::Busy(other) => self.sync.on_busy(cx, life, other),
            Frame::TransferBegin(owner, to) => self.sync.on_transfer_begin(cx, life, owner, to),
            Frame::LogEnd(owner, end) => self.sync.on_log_end(cx, owner, end),
            Frame::Buckets(buckets) => self.sync.on_buckets(cx, life, &buckets),
            Frame::Refused(refused) => self.sync.on_refused(cx, &refused),
            Frame::Content(query) => self.sync.on_content(cx, life, query),
            Frame::ContentRows(rows) => self.sync.on_content_rows(cx, life, rows),
            Frame::Deaths(records) => deaths::on_deaths(cx, &records),
            Frame::Orphans(records) => self.sync.on_orphans(cx, &records, touched),
            Frame::Withholding => self.deliveries.on_withholding(cx, life),
            Frame::ReadableQuery(from) => proof::answer(cx, life, from),
            Frame::Readable(readable) => self.handle_readable(life, &readable),
            Frame::Messages(_) | Frame::MessagesAck(_) => self.messaging.on_frame(cx, life, &frame),
            Frame::Lease(lease) => self.leases.on_lease(cx, life, &lease),
            Frame::LeaseAnswer(answer) => self.leases.on_answer(cx, life, &answer),
            Frame::VotedLease(lease) => self.leases.on_voted_lease(cx, life, &lease),
            Frame::Voters(update) => self.on_voters(life, &update),
            Frame::Delegations(votes) => self.leases.on_delegations(cx, life, &votes),
            Frame::BootstrapVote(vote) => self.readiness.on_vote(cx, life, vote),
            Frame::Compressed(_)
            | Frame::Padding(_)
            | Frame::Observe(_)
            | Frame::Cluster(_)
            | Frame::Salt(_)
            | Frame::Copy(_)
            | Frame::Unknown(_) => {}
        }
    }

    /// Handles a frame of a sender that is not a member.
    fn handle_stranger_frame(&mut self, sender: Sender, frame: Frame<'_>, touched: &mut Touched) {
        let (cx, life) = (&mut self.cx, sender.life);
        match frame {
            Frame::Join(join) => {
                let from = Target { address: sender.address, nonce: life };
                self.joining.on_join(cx, from, join);
            }
            Frame::Challenge(challenge) => self.handle_challenge(sender, challenge),
            Frame::Observe(request) => self.handle_observe(sender, request),
            Frame::Members(mut records) => {
                // A stranger may introduce itself. Or it knows this node, or a later life of its
                // id.
                let own = cx.members.local().claim.life.clone();
                let concerns = |record: &Record| {
                    [life, own.nonce].contains(&record.nonce) || record.id == own.id.as_str()
                };
                records.retain(concerns);
                // If it does not answer where it states to be, it can be notified here.
                let is_elsewhere = |r: &Record| r.nonce == life && r.address != sender.address;
                if records.iter().any(is_elsewhere) {
                    let from = Target { address: sender.address, nonce: life };
                    let token = cx.address_token(from);
                    cx.answer(from, &Frame::Prove(token));
                }
                self.handle_records(life, records, touched);
            }
            Frame::WrongTarget(life, token) => self.handle_wrong_target(sender, life, token),
            Frame::Prove(token) => handle_prove(cx, sender, token),
            Frame::Proof(token) => self.handle_proof(sender, token),
            Frame::VouchQuery(query) => queries::answer(cx, sender.source(), &query),
            Frame::SideQuery(query) => self.revival.on_query(cx, sender.source(), &query),
            Frame::Vouch(vouch) => self.handle_vouch(life, vouch, touched),
            Frame::MembersRequest(lives) if lives.iter().all(|life| *life == cx.me()) => {
                let departed = cx.members.departed.get(life).filter(|d| d.is_proven);
                match departed.map(|d| d.claim.target()) {
                    // Each side counts the other as departed. One of them must send its record
                    // first.
                    Some(to) if inform::may_send_record(cx, life, cx.me()) => {
                        inform::send_records(cx, to, &[cx.me()]);
                        answer_where_sent(cx, to, sender);
                    }
                    // Two nodes that do not know each other would request records without end.
                    None if inform::may_send_record(cx, life, cx.me()) => identify(cx, sender),
                    _ => {}
                }
            }
            Frame::Messages(_) => self.messaging.on_frame(cx, life, &frame),
            Frame::MembersRequest(_) => identify(cx, sender),
            _ => {} // `is_introduction` lets nothing else pass
        }
    }

    /// Handles `SEGMENT`. Its acknowledgement requests the remaining entries, unless that would
    /// start an endless transfer beside batches or pushes that deliver the same entries.
    fn handle_segment(&mut self, sender: Sender, segment: &Segment<'_>, touched: &mut Touched) {
        let (cx, owner) = (&mut self.cx, segment.head.owner);
        if self.sync.on_segment(cx, sender.life, segment) {
            self.sync.holes.on_segment(cx, sender.life, segment);
        }
        let is_batched = sender.path == Path::Datagram && cx.pace.expects_batches(cx.now);
        let was_pushed = cx.pushes.is_receiving(cx.now, owner) && !self.sync.has_gap(cx, owner);
        let is_enough = !segment.head.reset && (is_batched || was_pushed);
        if is_enough { &mut touched.rumored } else { &mut touched.lives }.push(owner);
    }

    /// Handles `STATEMENT`.
    pub(in crate::engine) fn handle_statement(
        &mut self,
        sender: (LifeId, Relation),
        statement: Statement,
    ) {
        self.lifecycle.on_rows(&mut self.cx, sender.0, &statement.rows);
        self.messaging.on_rows(&self.cx, sender.0, &statement.rows);
        if statement.purpose == Purpose::Query {
            self.messaging.on_query(&mut self.cx, sender.0);
        }
        // The answer may be large, so one packet gets one.
        if statement.purpose != Purpose::Request || self.cx.reply.may_compare() {
            if statement.purpose == Purpose::Request && sender.1 == Relation::Member {
                deaths::remind_newcomer(&mut self.cx, sender.0);
            }
            self.sync.on_statement(&mut self.cx, sender, statement);
        }
        if let Some(coverage) = self.sync.take_coverage() {
            self.readiness.on_coverage(&mut self.cx, &mut self.sync, sender.0, &coverage);
        }
    }

    fn handle_readable(&mut self, sender: LifeId, readable: &Readable) {
        self.deliveries.on_readable(&mut self.cx, sender, readable);
        self.lifecycle.on_readable(sender, readable);
    }

    fn handle_records(&mut self, sender: LifeId, records: Vec<Record>, touched: &mut Touched) {
        for record in records {
            let (life, rank) = (record.nonce, claim_rank(record.incarnation, record.status));
            let outcome = merge::merge(&mut self.cx, sender, record, ClaimSource::Peer);
            if outcome == MergeOutcome::Applied {
                self.rumors.note_learned(self.cx.now, life, rank);
            }
            if outcome != MergeOutcome::Deferred {
                touched.lives.push(life);
            }
        }
    }

    fn handle_proof(&mut self, sender: Sender, token: u64) {
        proofs::on_proof(&mut self.cx, sender.source(), token);
        self.revival.on_proof(&mut self.cx, sender.life, token);
        self.joining.on_proof(&mut self.cx, sender.life, token);
    }

    fn handle_vouch(&mut self, sender: LifeId, vouch: Vouch, touched: &mut Touched) {
        touched.lives.extend(self.vouching.on_vouch(&mut self.cx, sender, vouch));
        self.revival.on_vouch(&mut self.cx, sender, vouch);
    }

    fn handle_challenge(&mut self, sender: Sender, challenge: Challenge) {
        if let Some(departure) = self.lifecycle.departure() {
            departure.on_challenge(&mut self.cx, sender.life, challenge);
        } else if self.cx.is_staying() {
            let from = sender.source();
            self.joining.on_challenge(&mut self.cx, from, challenge, sender.is_addressed);
        }
    }

    fn handle_wrong_target(&mut self, sender: Sender, life: LifeId, token: u64) {
        let at = Target { address: sender.address, nonce: life };
        self.detector.on_wrong_target(&mut self.cx, at, token);
        self.messaging.on_replaced(&self.cx, at);
        comeback::keep_banned_out(&mut self.cx, life);
        if let Some(departure) = self.lifecycle.departure() {
            departure.on_wrong_target(&self.cx, at, token);
        }
    }

    fn handle_ping(&mut self, sender: Sender, ping: Ping) {
        let cx = &mut self.cx;
        let Some(to) = cx.members.target(sender.life) else { return };
        let digest = cx.members.digest();
        let is_equal = ping.digest == digest;
        // The answer must not be larger than the probe.
        let is_short = ping.digest != 0 && ping.digest == Ping::short(ping.digest);
        let digest = if is_short { Ping::short(digest) } else { digest };
        let ack = Frame::Ack(Ping {
            seq: ping.seq,
            digest: if ping.digest == digest { 0 } else { digest },
        });
        cx.send(to, &ack);
        // If both members have moved, each must prove the other's new address by a round trip, and
        // neither receives anything at its old one. There is no room for the ACK and the request
        // for a record; the sender repeats its probe after that request.
        if cx.outbox.routes.towards(to.address) != sender.address && !sender.has_moved {
            cx.answer(sender.source(), &ack);
        }
        if is_equal {
            let position = cx.members.changes.head();
            self.sync.on_equal(cx, (sender.life, Relation::Member), position, false);
        }
    }
}

/// Whether the flush of an exiting process needs frames of this kind.
fn serves_flush(kind: u8) -> bool {
    use kind::{MEMBERS_REQUEST, READABLE, SALT, STATEMENT, TRANSFER_BEGIN, WITHHOLDING};
    matches!(kind, STATEMENT | TRANSFER_BEGIN | MEMBERS_REQUEST | WITHHOLDING | READABLE | SALT)
        || matches!(kind, kind::FRAGMENT_NACK | kind::VOTERS | kind::DELEGATIONS)
}

/// Whether an exiting process needs frames of this kind for its last messages: receivers must be
/// able to validate its address, and it must notice their departure.
fn serves_messages(kind: u8) -> bool {
    use kind::{CLAIMS, MEMBERS, MESSAGES, MESSAGES_ACK, PING, PROVE, WRONG_TARGET};
    matches!(kind, MESSAGES | MESSAGES_ACK | PROVE | PING | MEMBERS | CLAIMS | WRONG_TARGET)
}

/// Whether this frame carries messages of a member that has left. A short-lived publisher may leave
/// before this node has ever listed it.
fn is_last_message(cx: &Context, sender: LifeId, kind: u8) -> bool {
    kind == kind::MESSAGES
        && cx.members.claim(sender).is_some_and(|claim| claim.status == MemberStatus::Left)
}

/// Whether a sender that is not a member may send this kind of frame. Others are not decoded.
fn is_introduction(kind: u8) -> bool {
    use kind::*;
    is_about_proof(kind)
        || matches!(
            kind,
            JOIN | CHALLENGE | MEMBERS | MEMBERS_REQUEST | WRONG_TARGET | PADDING | OBSERVE | SALT
        )
}

/// Whether this kind of frame only shows who is alive at an address.
fn is_about_proof(kind: u8) -> bool {
    matches!(kind, kind::PROVE | kind::PROOF | kind::VOUCH_QUERY | kind::SIDE_QUERY | kind::VOUCH)
}

/// Whether only a known sender can be answered, so that its record is needed. The others are
/// answers themselves, to a member that is gone now.
fn expects_answer(kind: u8) -> bool {
    use kind::*;
    matches!(
        kind,
        CLAIMS
            | GROUP
            | STATEMENT
            | SEGMENT
            | PART
            | RUMOR
            | FRAGMENT
            | MESSAGES
            | BATCH
            | ANNOUNCEMENT
            | PING
            | PING_REQ
            | SUSPECT_QUERY
            | COMPRESSED
    )
}

/// Returns a token to the address from which it was requested, even if the sender is unknown. A
/// member may send from another address than it advertises. The records that it requests go to the
/// advertised one, and the token must arrive with them.
pub(in crate::engine) fn handle_prove(cx: &mut Context, sender: Sender, token: u64) {
    cx.answer(sender.source(), &Frame::Proof(token));
    if let Some(to) = cx.members.target(sender.life)
        && cx.outbox.routes.towards(to.address) != sender.address
    {
        cx.send(to, &Frame::Proof(token));
    }
}

/// The token of the `PROVE` in a packet that is for another life; 0 if there is none.
fn proof_request(frames: packet::Frames<'_>) -> u64 {
    let mut frames = frames.map_while(Result::ok);
    let request = frames.find(|(kind, _)| *kind == kind::PROVE);
    match request.map(|(kind, body)| Frame::decode(kind, body)) {
        Some(Ok(Frame::Prove(token))) => token,
        _ => 0,
    }
}

/// Whether a genuine packet is where its sender wanted it. Somebody on its way may have redirected
/// it. Only a newcomer sends to any node. An answer to a packet for a member elsewhere would make
/// the sender believe that the member is gone.
fn is_intended(cx: &Context, head: &sealed::Head, frames: &[u8]) -> bool {
    if head.target == LifeId::NONE {
        let is_request =
            |kind| matches!(kind, kind::JOIN | kind::OBSERVE | kind::PROVE | kind::PADDING);
        return packet::frames(frames).all(|f| f.is_ok_and(|(kind, _)| is_request(kind)));
    }
    let own = cx.members.local().claim.address;
    head.target == cx.me() || cx.members.claim(head.target).is_none_or(|m| m.address == own)
}
