//! Reads any bytes as an attack on a cluster of four members. The fuzz target `engine` runs it.
//!
//! Random bytes rarely decode, and never name a member. So the bytes choose among valid frames,
//! known lives, and numbers near those in use. Senders are one broken member and a stranger.

use cluster_gossip::model::{Cause, Held, LifeId, MemberStatus, RingRange};
use cluster_gossip::wire::frame::{
    Accusation, Announcement, Batch, Buckets, Challenge, Claims, ContentQuery, ContentRow,
    ContentRows, DigestRow, Fragment, FragmentNack, Frame, Group, Join, Observe, Part, Ping,
    PingReq, Purpose, Record, Rumor, Segments, SideQuery, Statement, Vouch, VouchQuery, kind,
};
use cluster_gossip::wire::packet;
use cluster_gossip::wire::segment::{Segment, SegmentBuilder, WireEntry};
use xxhash_rust::xxh3::xxh3_64;

use super::forge::{Forger, RawFrame, compressed, raw, record_of, record_of_nobody};
use crate::checks::{self, aftermath};
use crate::run::{MS, SECOND, cluster};
use crate::world::{Network, World};

/// The broken member. Those before it are honest.
const LIAR: usize = 3;

/// Maximum number of steps, so that a long input takes no longer than a short one.
const STEPS_MAX: usize = 64;

const KEYS: [&str; 4] = ["a", "b", "c", "d"];

/// Plays the attack, and returns the cluster after it.
///
/// # Errors
/// An index disagrees with its table, the cluster is not quiet 10 s after the attack, or a member
/// does not read the new value of another.
pub fn play(bytes: &[u8]) -> Result<World, String> {
    let mut world = World::new(1, Network::default());
    world.base.tombstone_grace = SECOND;
    cluster(&mut world, LIAR + 1);
    for node in 0..=LIAR {
        KEYS.iter().for_each(|key| _ = world.set(node, key, b"true", None));
        world.delete(node, KEYS[0]);
    }
    world.run(3 * SECOND);
    let mut records: Vec<Record> = (0..=LIAR).map(|node| record_of(&world, node)).collect();
    let stranger = Forger::stranger();
    records.push(record_of_nobody("stranger", stranger.life, stranger.address));
    let mut script = Script { bytes, records };
    world.invariants = true;
    for _ in 0..STEPS_MAX {
        if !script.bytes.is_empty() {
            script.step(&mut world);
        }
    }
    // What a member states about itself counts, so only the others must be unharmed.
    world.kill(LIAR);
    world.run(10 * SECOND);
    let before = world.traffic.datagrams;
    world.run(SECOND);
    aftermath::quiet(world.traffic.datagrams - before)?;
    if world.members().len() < LIAR {
        return Err("muted: an honest member has ended".to_owned());
    }
    aftermath::readable(&mut world)?;
    checks::queues(&world)?;
    world.violations.first().cloned().map_or(Ok(world), Err)
}

/// The bytes that are left, and the true records of all lives.
struct Script<'a> {
    bytes: &'a [u8],
    records: Vec<Record>,
}

impl Script<'_> {
    /// The next byte; 0 after the end.
    fn byte(&mut self) -> u8 {
        self.bytes.split_off_first().copied().unwrap_or(0)
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[usize::from(self.byte()) % choices.len()]
    }

    fn flag(&mut self) -> bool {
        self.pick(&[false, true])
    }

    /// Up to three items.
    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.pick(&[1, 2, 3, 0])).map(|_| item(self)).collect()
    }

    /// Mostly a small number, otherwise a power of two. Sums of a few do not overflow.
    fn number(&mut self) -> u64 {
        match self.byte() {
            byte @ ..195 => u64::from(byte % 12),
            byte => 1 << (byte - 195),
        }
    }

    fn known(&mut self) -> Record {
        let at = usize::from(self.byte()) % self.records.len();
        self.records[at].clone()
    }

    fn life(&mut self) -> LifeId {
        self.known().nonce
    }

    fn status(&mut self) -> MemberStatus {
        use MemberStatus::*;
        self.pick(&[Alive, Suspect, Dead, Leaving, Left])
    }

    fn cause(&mut self) -> Cause {
        self.pick(&[Cause::None, Cause::Silent, Cause::Stalled, Cause::Refused, Cause::Replaced])
    }

    fn range(&mut self) -> RingRange {
        RingRange { from: u64::from(self.byte()) << 56, to: u64::from(self.byte()) << 56 }
    }

    fn record(&mut self) -> Record {
        let mut record = self.known();
        (record.incarnation, record.status) = (self.number(), self.status());
        (record.cause, record.accuser) = (self.cause(), self.life());
        match self.byte() % 8 {
            1 => record.generation += self.number(),
            2 => record.nonce = self.life(),
            3 => record.address = self.known().address,
            4 => record.age_ms = self.number(),
            _ => {}
        }
        record
    }

    fn statement(&mut self) -> Statement {
        use Purpose::*;
        let row = |s: &mut Self| DigestRow {
            nonce: s.life(),
            incarnation: s.number(),
            status: s.status(),
            held: Held { watermark: s.number(), above: Vec::new() },
            floor: s.number(),
            reset: s.flag().then(|| s.number()),
            part: s.flag().then(|| (s.number(), s.number())),
            asked: s.flag(),
        };
        Statement {
            purpose: self.pick(&[Inform, Request, Reply, Ack, Equal, Query]),
            id: self.byte().into(),
            digest: self.flag().then(|| self.number()),
            range: self.flag().then(|| (self.life(), self.life())),
            rows: self.list(row),
        }
    }

    fn segment(&mut self, value: &[u8]) -> Vec<u8> {
        let mut seq = self.number();
        let mut segment = SegmentBuilder::new(self.life(), self.number(), seq, self.flag());
        self.list(|s| {
            seq += 1 + s.number();
            let (key, deleted, age_ms) = (s.pick(&KEYS), s.flag(), s.number());
            let ttl_ms = (!deleted && s.flag()).then(|| s.number());
            let value = if deleted { b"" } else { value };
            segment.push(&WireEntry { seq, deleted, key, type_url: "", value, age_ms, ttl_ms });
        });
        let to = seq + self.number();
        segment.set_end(to + self.number());
        segment.finish(to)
    }

    fn accusation(&mut self) -> Accusation {
        Accusation { target: self.life(), incarnation: self.number(), cause: self.cause() }
    }

    /// A frame about entries, or one of [`Script::member_frame`].
    fn frame(&mut self) -> RawFrame {
        let row = |s: &mut Self| ContentRow { owner: s.life(), watermark: s.number(), sum: 1 };
        raw(&match self.pick(kind::ALL).0 {
            kind::SEGMENT => return (kind::SEGMENT, self.segment(b"false")),
            kind::RUMOR => {
                let body = self.segment(b"false");
                let Ok(segment) = Segment::decode(&body) else { return (kind::RUMOR, body) };
                return raw(&Frame::Rumor(Rumor { range: self.range(), segment }));
            }
            kind::BATCH => {
                let mut segments = Vec::new();
                self.list(|s| Segments::put(&s.segment(b"false"), &mut segments));
                let (id, range) = (self.byte().into(), self.flag().then(|| self.range()));
                return (kind::BATCH, Batch::encode(id, range, &segments));
            }
            kind::PART => {
                let body = Part::encode(self.number(), self.number(), &self.segment(b""), b"no");
                return (kind::PART, body);
            }
            kind::STATEMENT => Frame::Statement(self.statement()),
            kind::ANNOUNCEMENT => {
                let (range, owner, to) = (self.range(), self.life(), self.number());
                Frame::Announcement(Announcement {
                    range,
                    owner,
                    to,
                    pushed_after: (to % 2 == 1).then_some(to / 2),
                })
            }
            kind::BUSY => Frame::Busy(self.life()),
            kind::BUCKETS => Frame::Buckets(Buckets(vec![self.byte().into(); 64])),
            kind::CONTENT => {
                let range = (self.life(), self.life());
                Frame::Content(ContentQuery { digest: self.number(), range, sum: 1 })
            }
            kind::CONTENT_ROWS => {
                Frame::ContentRows(ContentRows { is_answer: self.flag(), rows: self.list(row) })
            }
            kind::TRANSFER_BEGIN => Frame::TransferBegin(self.life(), self.number()),
            kind::LOG_END => Frame::LogEnd(self.life(), self.number()),
            other => return self.member_frame(other),
        })
    }

    /// A frame about members. Other kinds get any bytes.
    fn member_frame(&mut self, kind: u8) -> RawFrame {
        let (seq, token) = (self.byte().into(), self.number());
        raw(&match kind {
            kind::JOIN => Frame::Join(Join { token, record: self.record() }),
            kind::OBSERVE => {
                Frame::Observe(Observe { token, is_handed_on: self.flag(), record: self.record() })
            }
            kind::CHALLENGE => {
                Frame::Challenge(Challenge { token, generation: self.number(), padding: 300 })
            }
            kind::MEMBERS => Frame::Members(self.list(Self::record)),
            kind::DEATHS => Frame::Deaths(self.list(Self::record)),
            kind::ORPHANS => Frame::Orphans(self.list(Self::record)),
            kind::CLAIMS => {
                Frame::Claims(Claims { range: self.range(), records: self.list(Self::record) })
            }
            kind::MEMBERS_REQUEST => Frame::MembersRequest(self.list(Self::life)),
            kind::WRONG_TARGET => Frame::WrongTarget(self.life(), token),
            kind::PING => Frame::Ping(Ping { seq, digest: token }),
            kind::ACK => Frame::Ack(Ping { seq, digest: token }),
            kind::NACK => Frame::Nack(seq),
            kind::PING_REQ => {
                Frame::PingReq(PingReq { seq, target: self.life(), within_ms: self.byte().into() })
            }
            kind::SUSPECT_QUERY => Frame::SuspectQuery(self.accusation()),
            kind::SUSPECT_VOTE => Frame::SuspectVote(self.accusation()),
            kind::GROUP => {
                let (range, witness) = (self.flag().then(|| self.range()), self.life());
                Frame::Group(Group { id: seq, range, witness, records: self.list(Self::record) })
            }
            kind::VOUCH_QUERY => {
                Frame::VouchQuery(VouchQuery { token, lives: self.list(|s| (s.life(), seq)) })
            }
            kind::SIDE_QUERY => {
                Frame::SideQuery(SideQuery { token, sums: self.list(|_| [0, seq]) })
            }
            kind::VOUCH => Frame::Vouch(Vouch { token, alive: u128::MAX }),
            kind::PROVE => Frame::Prove(token),
            kind::PROOF => Frame::Proof(token),
            _ => return (kind, (0..self.byte() % 16).map(|_| self.byte()).collect()),
        })
    }

    /// A rumor or any other frame in fragments. Some are lost, repeated or replaced by polls.
    fn fragments(&mut self) -> Vec<RawFrame> {
        let (kind, body) = match self.flag() {
            true => self.frame(),
            false => (kind::RUMOR, Rumor::encode(self.range(), &self.segment(b"false"))),
        };
        let frame = [&[kind], &body[..]].concat();
        let (id, size, count) = (xxh3_64(&frame) as u32, frame.len() as u16, self.pick(&[1, 2, 3]));
        let fragment = |next| {
            let (index, round) = (self.pick(&[next, next, next, 0]), self.number() as u8);
            let delay_ms = self.number() as u16;
            let poll = Fragment { id, size, count, index, round, delay_ms, bytes: &[] };
            let part = Fragment { bytes: &frame[poll.span()], ..poll };
            raw(&Frame::Fragment(self.pick(&[part, part, part, poll])))
        };
        (0..count).map(fragment).collect()
    }

    /// Lets a member push a value, and returns false reports about its fragments.
    fn nacks(&mut self, world: &mut World, node: usize) -> Vec<RawFrame> {
        world.record = true;
        world.set(node, self.pick(&KEYS), &[1; 3000], None);
        world.run(MS / 10);
        world.record = false;
        let (sent, tag) = (std::mem::take(&mut world.recorded), packet::cluster_tag("default"));
        let packets = sent.iter().filter_map(|bytes| packet::open(bytes, tag).ok());
        let own = packets.filter(|(head, _)| head.target == world.nodes[LIAR].nonce);
        let id =
            own.flat_map(|(_, frames)| frames.flatten()).find_map(
                |(kind, body)| match Frame::decode(kind, body) {
                    Ok(Frame::Fragment(fragment)) => Some(fragment.id),
                    _ => None,
                },
            );
        self.list(|s| {
            let (id, round, missing) = (id.unwrap_or(0), s.number() as u8, s.number());
            raw(&Frame::FragmentNack(FragmentNack { id, round, missing }))
        })
    }

    /// Lets time pass, lets a host write, or sends a packet to an honest member.
    fn step(&mut self, world: &mut World) {
        let node = usize::from(self.byte()) % LIAR;
        let liar = Forger::member(world, LIAR);
        let sender = self.pick(&[liar, liar, liar, Forger::stranger()]);
        match self.byte() % 8 {
            0 => world.run(MS * self.pick(&[1, 20, 300, 2000])),
            1 => {
                _ = world.set(node, self.pick(&KEYS), &vec![1; self.pick(&[4, 3000, 20_000])], None)
            }
            2 => _ = world.delete(node, self.pick(&KEYS)),
            3 => _ = sender.stream(world, node, &self.list(Self::frame)),
            4 => {
                let frames = [self.frame(), raw(&Frame::Padding(8192))];
                sender.stream(world, node, &[compressed(&frames)]);
            }
            6 => _ = sender.send(world, node, &self.fragments()),
            7 => {
                let nacks = self.nacks(world, node);
                sender.send(world, node, &nacks);
            }
            _ => _ = sender.send(world, node, &self.list(Self::frame)),
        }
    }
}
