use std::net::SocketAddr;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::FileFailurePersistence;

use super::record::read_status;
use super::*;
use crate::model::{
    Cause, Held, INTERVALS_MAX, JoinStage, LifeId, MemberStatus, RingRange, SealMode, Sealing,
    VOTERS_MAX, Voters, VotersVersion,
};
use crate::wire::segment::{SegmentBuilder, WireEntry};

fn life() -> impl Strategy<Value = LifeId> + Clone {
    any::<u64>().prop_map(LifeId)
}

fn status() -> impl Strategy<Value = MemberStatus> {
    (1u8..=6).prop_map(|b| read_status(b).unwrap())
}

fn row() -> impl Strategy<Value = DigestRow> {
    let above = vec((1u64..1000, 1u64..1000), 0..=INTERVALS_MAX);
    (1u64.., any::<u64>(), status(), 0u64..1 << 40, above, any::<Option<u64>>()).prop_map(
        |(nonce, incarnation, status, watermark, steps, reset)| {
            let mut last = watermark;
            let above = steps
                .into_iter()
                .map(|(gap, len)| {
                    let from = last + gap;
                    last = from + len;
                    (from, last)
                })
                .collect();
            let part = (incarnation & 2 != 0).then_some((watermark + 1, incarnation >> 20));
            let floor = incarnation >> 40;
            let (held, asked) = (Held { watermark, above }, incarnation & 1 != 0);
            DigestRow {
                nonce: LifeId(nonce),
                incarnation: incarnation >> 11,
                status,
                held,
                floor,
                reset,
                part,
                asked,
            }
        },
    )
}

fn record() -> impl Strategy<Value = Record> {
    let tags = proptest::collection::btree_map("[a-z]{1,8}", "[ -~]{0,20}", 0..5);
    let texts = (r"\P{Cc}{1,60}", tags, "[ -~é]{0,30}");
    (texts, any::<[u64; 2]>(), 1u64.., status(), 1u16.., (1u8..224, any::<[u8; 3]>())).prop_map(
        |((id, tags, name), [generation, age_ms], nonce, status, port, (a, [b, c, d]))| {
            let accused = status.is_accused();
            Record {
                id,
                generation: generation >> 11,
                nonce: LifeId(nonce),
                incarnation: age_ms >> 11,
                status,
                age_ms,
                address: SocketAddr::from(([a, b, c, d], port)),
                versions: (1, 1),
                tags,
                cause: if accused { Cause::from_code((nonce % 5) as u8) } else { Cause::None },
                accuser: if accused { LifeId(generation) } else { LifeId(0) },
                name,
                sealing: Sealing {
                    mode: SealMode::ALL[(nonce % 3) as usize],
                    keys: nonce.to_le_bytes().into_iter().take((nonce % 9) as usize).collect(),
                },
                stage: [JoinStage::Synced, JoinStage::Restored, JoinStage::Joining]
                    [usize::from(port % 3)],
            }
        },
    )
}

fn statement() -> impl Strategy<Value = Statement> {
    let purpose = prop_oneof![
        Just(Purpose::Inform),
        Just(Purpose::Request),
        Just(Purpose::Reply),
        Just(Purpose::Ack),
        Just(Purpose::Equal),
        Just(Purpose::Query)
    ];
    (
        vec(row(), 0..40),
        any::<u32>(),
        purpose,
        any::<Option<u64>>(),
        proptest::option::of((life(), life())),
    )
        .prop_map(|(rows, id, purpose, digest, range)| Statement {
            purpose,
            id: if purpose.is_numbered() { id } else { 0 },
            digest,
            range: range.map(|(a, b)| (a.min(b), a.max(b))),
            rows,
        })
}

fn range() -> impl Strategy<Value = RingRange> {
    any::<(u64, u64)>().prop_map(|(from, to)| RingRange { from, to })
}

fn segment() -> Vec<u8> {
    let mut builder = SegmentBuilder::new(LifeId(7), 0, 3, false);
    let value = b"value";
    builder.push(&WireEntry {
        seq: 5,
        deleted: false,
        key: "k",
        type_url: "",
        value,
        age_ms: 9,
        ttl_ms: None,
    });
    builder.finish(8)
}

fn batch(id: u32, range: Option<RingRange>) -> Frame<'static> {
    let mut bytes = Vec::new();
    (0..2).for_each(|_| Segments::put(&segment(), &mut bytes));
    Frame::Batch(Batch { id, range, segments: Segments::decode(bytes.leak()).unwrap() })
}

/// A segment for a part: its entry has no value.
fn segment_without_value() -> Vec<u8> {
    let part = Part {
        offset: 0,
        total: 1,
        segment: Segment::decode(segment().leak()).unwrap(),
        bytes: b"x",
    };
    part.with_value(b"", 9, None).unwrap()
}

fn lease_frame() -> impl Strategy<Value = Frame<'static>> {
    ("[a-z]{1,9}", any::<[u64; 3]>(), 0..COUNTER_LIMIT, 0..6usize).prop_map(
        |(name, n, term, at)| {
            let ([round, quorum, lease_ms], is_request) = (n, at < 3);
            let step = [LeaseStep::Request, LeaseStep::Renewal, LeaseStep::Release][at % 3];
            let verdict =
                [LeaseVerdict::Granted, LeaseVerdict::Starting, LeaseVerdict::Outdated][at % 3];
            match is_request {
                true => Frame::Lease(Lease { name, step, round, term, quorum, lease_ms }),
                false => Frame::LeaseAnswer(LeaseAnswer { name, verdict, round, term }),
            }
        },
    )
}

fn voters_frame() -> impl Strategy<Value = Frame<'static>> {
    let set = || proptest::collection::btree_set(any::<u64>().prop_map(LifeId), 0..=VOTERS_MAX);
    (lease_frame(), set(), set(), 0..COUNTER_LIMIT).prop_map(|(frame, current, next, term)| {
        let voters = current.first().map_or_else(Voters::default, |leader| Voters {
            version: VotersVersion { term, leader: *leader, changes: term / 2 },
            current: current.iter().copied().collect(),
            next: next.into_iter().collect(),
        });
        match frame {
            Frame::Lease(lease) => Frame::VotedLease(Box::new(VotedLease { lease, voters })),
            _ if term % 2 == 0 => {
                let delegations = vec![crate::model::Delegation {
                    voter: LifeId(term),
                    delegates: voters.iter().take(2).collect(),
                    highest_term: term,
                    grantee: LifeId(!term),
                    grant_left: std::time::Duration::from_micros(term / 3),
                }];
                let name = "cron".to_owned();
                Frame::Delegations(Box::new(DelegatedVotes { name, voters, delegations }))
            }
            _ => {
                let steps = [VotersStep::Query, VotersStep::Reply, VotersStep::Retire];
                let (name, step) = ("cron".to_owned(), steps[term as usize % 3]);
                let id = crate::model::MemberId::new("a").unwrap();
                let address = ([127, 0, 0, 1], 1).into();
                let identities = vec![VoterIdentity { life: LifeId(term), id, address }];
                Frame::Voters(Box::new(VotersUpdate {
                    name,
                    step,
                    voters,
                    terminated: !term,
                    expired: term,
                    identities,
                    registry: (term & 1 == 1).then_some(RegistryReport {
                        name_hash: !term,
                        is_sponsor: term & 2 == 2,
                        obeying: term,
                        listed: term >> 1,
                    }),
                }))
            }
        }
    })
}

#[test]
fn duplicate_voter_is_malformed() {
    let voters = Voters { current: vec![LifeId(1), LifeId(2), LifeId(1)], ..Voters::default() };
    let update = VotersUpdate {
        name: "a".into(),
        step: VotersStep::Query,
        voters,
        terminated: 0,
        expired: 0,
        identities: Vec::new(),
        registry: None,
    };
    assert!(Frame::decode(kind::VOTERS, &Frame::Voters(Box::new(update)).encode()).is_err());
}

fn frame() -> impl Strategy<Value = Frame<'static>> {
    // Leaked: a frame borrows from its packet, and strategies give owned values.
    let segment = Segment::decode(segment().leak()).unwrap();
    let empty = Segment::decode(segment_without_value().leak()).unwrap();
    let accusation =
        (any::<u64>(), 0..COUNTER_LIMIT, 0u8..9).prop_map(|(target, incarnation, cause)| {
            Accusation { target: LifeId(target), incarnation, cause: Cause::from_code(cause) }
        });
    let content = (any::<u64>(), (life(), life()), any::<u128>());
    let content_rows = vec((life(), any::<u64>(), any::<u128>()), 0..5);
    let ping = any::<(u32, u64)>().prop_map(|(seq, digest)| Ping { seq, digest });
    prop_oneof![
        (any::<u64>(), record()).prop_map(|(token, record)| Frame::Join(Join { token, record })),
        (any::<u64>(), 0..COUNTER_LIMIT, 0usize..50).prop_map(|(token, generation, padding)| {
            Frame::Challenge(Challenge { token, generation, padding })
        }),
        vec(record(), 0..5).prop_map(Frame::Members),
        vec(record(), 0..5).prop_map(Frame::Orphans),
        vec(record(), 0..5).prop_map(Frame::Deaths),
        any::<u64>().prop_map(Frame::ReadableQuery),
        lease_frame(),
        voters_frame(),
        (0..4usize, any::<u64>()).prop_map(|(at, peers)| {
            let search =
                [Search::Expecting, Search::Waiting, Search::Exhausted, Search::TimedOut][at];
            Frame::BootstrapVote(BootstrapVote {
                search,
                peers,
                stamp: peers / 3,
                is_decision: peers % 2 == 1,
            })
        }),
        any::<(u64, u32)>().prop_map(|(salt, number)| Frame::Salt(Salt { salt, number })),
        (any::<(u64, u64)>(), record(), 0..3usize).prop_map(|((token, run_ms), record, step)| {
            let query = CopyStep::Query { token, run_ms, address: record.address };
            let ended = CopyStep::Ended(token, record.incarnation);
            Frame::Copy([query, CopyStep::Taken(token), ended][step])
        }),
        any::<(bool, [u64; 4])>().prop_map(|(is_whole, mut numbers)| {
            numbers.sort_unstable();
            let [from, a, b, to] = numbers;
            Frame::Readable(Readable { is_whole, range: (from, to), refused: vec![(a, b)] })
        }),
        vec(life(), 0..9).prop_map(Frame::MembersRequest),
        statement().prop_map(Frame::Statement),
        Just(Frame::Segment(segment)),
        (life(), any::<u64>()).prop_map(|(life, token)| Frame::WrongTarget(life, token)),
        range().prop_map(move |range| Frame::Rumor(Rumor { range, segment })),
        ping.clone().prop_map(Frame::Ping),
        ping.prop_map(Frame::Ack),
        any::<(u32, u64, u16)>().prop_map(|(seq, target, within_ms)| Frame::PingReq(PingReq {
            seq,
            target: LifeId(target),
            within_ms
        })),
        any::<u32>().prop_map(Frame::Nack),
        any::<(u32, u8, u64)>().prop_map(|(id, round, missing)| Frame::FragmentNack(
            FragmentNack { id, round, missing }
        )),
        accusation.clone().prop_map(Frame::SuspectQuery),
        accusation.prop_map(Frame::SuspectVote),
        (range(), vec(record(), 0..5))
            .prop_map(|(range, records)| Frame::Claims(Claims { range, records })),
        (range(), any::<(u64, u64)>()).prop_map(|(range, (owner, to))| Frame::Announcement(
            Announcement {
                range,
                owner: LifeId(owner),
                to,
                pushed_after: (to % 2 == 1).then_some(to / 2)
            }
        )),
        life().prop_map(Frame::Busy),
        (6u32..=8, vec(any::<u32>(), 256))
            .prop_map(|(bits, sums)| Frame::Buckets(Buckets(sums[..1 << bits].to_vec()))),
        content.prop_map(|(digest, range, sum)| Frame::Content(ContentQuery {
            digest,
            range,
            sum
        })),
        (any::<bool>(), content_rows).prop_map(|(is_answer, rows)| {
            let row = |(owner, watermark, sum)| ContentRow { owner, watermark, sum };
            Frame::ContentRows(ContentRows { is_answer, rows: rows.into_iter().map(row).collect() })
        }),
        (0usize..50).prop_map(Frame::Padding),
        any::<(u64, u64)>().prop_map(|(owner, to)| Frame::TransferBegin(LifeId(owner), to)),
        any::<(u64, u64)>().prop_map(|(owner, end)| Frame::LogEnd(LifeId(owner), end)),
        any::<u64>().prop_map(Frame::Prove),
        any::<u64>().prop_map(Frame::Proof),
        (any::<u64>(), any::<bool>(), record()).prop_map(|(token, is_handed_on, record)| {
            Frame::Observe(Observe { token, is_handed_on, record })
        }),
        "[a-zü]{0,9}".prop_map(Frame::Cluster),
        (any::<u32>(), proptest::option::of(range())).prop_map(|(id, range)| batch(id, range)),
        any::<u32>().prop_map(Frame::BatchAck),
        (any::<(u32, u64)>(), proptest::option::of(range()), vec(record(), 0..4)).prop_map(
            |((id, witness), range, records)| {
                Frame::Group(Group { id, range, witness: LifeId(witness), records })
            }
        ),
        any::<u32>().prop_map(Frame::GroupAck),
        (any::<u64>(), vec((any::<u64>().prop_map(LifeId), any::<u32>()), 0..=128))
            .prop_map(|(token, lives)| Frame::VouchQuery(VouchQuery { token, lives })),
        (any::<u64>(), proptest::collection::vec(any::<[u32; 2]>(), 0..=128))
            .prop_map(|(token, sums)| Frame::SideQuery(SideQuery { token, sums })),
        vec((any::<u64>(), "[a-z]{1,9}"), 0..9)
            .prop_map(|versions| Frame::Refused(Refused { owner: LifeId(7), versions })),
        any::<(u64, u128)>().prop_map(|(token, alive)| Frame::Vouch(Vouch { token, alive })),
        any::<(u32, u32)>().prop_map(move |(offset, rest)| Frame::Part(Part {
            offset: offset.into(),
            total: u64::from(offset) + u64::from(rest) + 5,
            segment: empty,
            bytes: b"bytes",
        })),
    ]
}

/// Replays the saved failures first. By default, proptest looks for them at the top level.
fn config() -> ProptestConfig {
    let saved = FileFailurePersistence::SourceParallel("tests/proptest-regressions");
    ProptestConfig { cases: 1500, ..ProptestConfig::with_failure_persistence(saved) }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn frame_encoded_decodes_to_itself(frame in frame()) {
        let body = frame.encode();
        let read = Frame::decode(frame.kind(), &body).unwrap();
        prop_assert_eq!(format!("{:?}", read), format!("{:?}", frame));
        prop_assert_eq!(read.encode(), body);
    }

    #[test]
    fn frame_of_any_bytes_does_not_panic(kind in 0u8..64, bytes in vec(any::<u8>(), 0..300)) {
        let _ = Frame::decode(kind, &bytes);
    }
}

#[test]
fn record_with_impossible_address_is_malformed() {
    let Frame::Join(Join { record, .. }) = samples().swap_remove(0) else { unreachable!() };
    let is_read = |address: &str| {
        let record = Record { address: address.parse().unwrap(), ..record.clone() };
        Frame::decode(kind::MEMBERS, &Frame::Members(vec![record]).encode()).is_ok()
    };
    for address in ["10.0.0.1:1", "127.0.0.1:1", "[::1]:1", "[fe80::1]:1", "[::ffff:10.0.0.1]:1"] {
        assert!(is_read(address), "{address}");
    }
    for address in [
        "10.0.0.1:0",
        "0.0.0.0:1",
        "224.0.0.1:1",
        "255.255.255.255:1",
        "[::]:1",
        "[ff02::1]:1",
        "[::ffff:0.0.0.0]:1",
        "[::ffff:224.0.0.1]:1",
    ] {
        assert!(!is_read(address), "{address}");
    }
}

#[test]
fn frame_numbers_are_unique_and_named() {
    assert!(kind::ALL.is_sorted_by(|(a, _), (b, _)| a < b), "counters are found by halving");
    assert_eq!(kind::ALL[0].0, 1);
}

/// One frame of each kind and a short `PING`, with fixed contents.
fn samples() -> Vec<Frame<'static>> {
    let record = |status| Record {
        id: "shop-1".to_owned(),
        generation: 1_700_000_000_000,
        nonce: LifeId(0x1122_3344_5566_7788),
        incarnation: 3,
        status,
        age_ms: 1500,
        address: ([10, 0, 0, 1], 4000).into(),
        versions: (1, 1),
        tags: [("zone".to_owned(), "a".to_owned())].into(),
        cause: if status.is_accused() { Cause::Refused } else { Cause::None },
        accuser: if status.is_accused() { LifeId(0x99) } else { LifeId(0) },
        name: if status == MemberStatus::Alive { "db1/4242".to_owned() } else { String::new() },
        sealing: Sealing::default(),
        stage: Default::default(),
    };
    let held = Held { watermark: 300, above: vec![(310, 320), (400, 401)] };
    let row = |reset| DigestRow {
        nonce: LifeId(7),
        incarnation: 2,
        status: MemberStatus::Suspect,
        held: held.clone(),
        floor: 100,
        reset,
        part: reset.map(|pos| (pos + 1, 4096)),
        asked: true,
    };
    let statement = |purpose, digest, range| Statement {
        purpose,
        id: 9,
        digest,
        range,
        rows: vec![row(Some(50))],
    };
    let range = RingRange { from: 5, to: 0xffff };
    let segment = Segment::decode(segment().leak()).unwrap();
    let empty = Segment::decode(segment_without_value().leak()).unwrap();
    let accusation = Accusation { target: LifeId(7), incarnation: 2, cause: Cause::Stalled };
    let content = ContentRow { owner: LifeId(7), watermark: 300, sum: 1 << 100 };
    vec![
        Frame::Join(Join { token: 77, record: record(MemberStatus::Alive) }),
        Frame::Challenge(Challenge { token: 77, generation: 5, padding: 3 }),
        Frame::Members(vec![record(MemberStatus::Left), record(MemberStatus::Dead)]),
        Frame::MembersRequest(vec![LifeId(7), LifeId(8)]),
        Frame::Statement(statement(Purpose::Request, Some(0xabcd), None)),
        Frame::Segment(segment),
        Frame::WrongTarget(LifeId(7), 77),
        Frame::Rumor(Rumor { range, segment }),
        Frame::Ping(Ping { seq: 4, digest: 0xabcd << 32 }),
        Frame::Ack(Ping { seq: 4, digest: 0 }),
        Frame::PingReq(PingReq { seq: 4, target: LifeId(7), within_ms: 250 }),
        Frame::Nack(4),
        Frame::SuspectQuery(accusation),
        Frame::SuspectVote(accusation),
        Frame::Claims(Claims { range, records: vec![record(MemberStatus::Suspect)] }),
        Frame::Announcement(Announcement { range, owner: LifeId(7), to: 320, pushed_after: None }),
        Frame::Busy(LifeId(8)),
        Frame::Buckets(Buckets((0..64).collect())),
        Frame::Content(ContentQuery {
            digest: 0xabcd,
            range: (LifeId(0), LifeId(99)),
            sum: 1 << 100,
        }),
        Frame::ContentRows(ContentRows { is_answer: true, rows: vec![content] }),
        Frame::Padding(2),
        Frame::TransferBegin(LifeId(7), 320),
        Frame::Prove(77),
        Frame::Proof(77),
        Frame::Part(Part { offset: 3, total: 9, segment: empty, bytes: b"bytes" }),
        Frame::Observe(Observe {
            token: 77,
            is_handed_on: true,
            record: record(MemberStatus::Alive),
        }),
        Frame::Cluster("shop".into()),
        batch(4, Some(range)),
        Frame::BatchAck(4),
        Frame::Group(Group {
            id: 4,
            range: Some(range),
            witness: LifeId(7),
            records: vec![record(MemberStatus::Alive)],
        }),
        Frame::GroupAck(4),
        Frame::VouchQuery(VouchQuery { token: 77, lives: vec![(LifeId(7), 9)] }),
        Frame::Vouch(Vouch { token: 77, alive: 1 << 64 | 5 }),
        Frame::SideQuery(SideQuery { token: 77, sums: vec![[7, 9]] }),
        Frame::Ping(Ping { seq: 4, digest: Ping::short(u64::MAX << 8) }),
        Frame::Orphans(vec![record(MemberStatus::Left)]),
        Frame::Withholding,
        Frame::ReadableQuery(4),
        Frame::Readable(Readable { is_whole: false, range: (4, 20), refused: vec![(6, 9)] }),
    ]
}

#[test]
fn part_outside_of_its_value_is_malformed() {
    let (empty, full) = (segment_without_value(), segment());
    let is_valid = |body: Vec<u8>| Frame::decode(kind::PART, &body).is_ok();
    assert!(is_valid(Part::encode(4, 9, &empty, b"bytes")));
    assert!(!is_valid(Part::encode(5, 9, &empty, b"bytes")), "it ends behind the value");
    assert!(!is_valid(Part::encode(u64::MAX, u64::MAX, &empty, b"bytes")));
    assert!(!is_valid(Part::encode(4, 9, &empty, b"")), "it has no bytes");
    assert!(!is_valid(Part::encode(4, 9, &full, b"bytes")), "the segment has a value");
}

/// The frames of version 1 stay readable. With `UPDATE_GOLDEN=1` in the environment the file is
/// written again; do that only for a frame that no release has sent.
#[test]
fn frames_of_version_1_are_unchanged() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/wire-1.txt");
    let hex = |bytes: Vec<u8>| bytes.iter().map(|b| format!("{b:02x}")).collect::<String>();
    let name = |kind: u8| kind::ALL[usize::from(kind) - 1].1;
    let lines: String = samples()
        .iter()
        .map(|f| format!("{} {} {}\n", f.kind(), name(f.kind()), hex(f.encode())))
        .collect();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, &lines).unwrap();
    }
    assert_eq!(
        std::fs::read_to_string(path).unwrap(),
        lines,
        "frames are encoded differently than before"
    );
}

#[test]
fn message_frames_have_the_documented_encoding() {
    use crate::wire::envelope::{Envelope, Kind};

    let request = Envelope { kind: Kind::Request(9, 300), topic: "t", type_url: "u", value: b"v" };
    let mut bytes = Vec::new();
    request.put(&mut bytes);
    assert_eq!(bytes, [10, 3, 9, 0xac, 2, 1, b't', 255, 1, b'u', b'v']);
    assert_eq!((request.size(), Envelope::size_at(&bytes)), (11, Ok(Some(11))));
    assert_eq!(Envelope::decode(&bytes), Ok(Some(request)));
    assert_eq!(Envelope::decode(&[1, 99]), Ok(None), "unknown kinds are skipped");
    assert_eq!(Envelope::size_at(&[0xff, 0xff, 0xff, 0x7f]), Err(Malformed));

    let data = Messages { is_urgent: true, serial: 2, base: 3, offset: 7, bytes: b"x" };
    let ack = MessagesAck { is_full: false, serial: 2, next: 3, ranges: vec![7..8, 10..15] };
    for (frame, kind, body) in [
        (Frame::Messages(data), 47, &[1, 2, 3, 4, b'x'][..]),
        (Frame::MessagesAck(ack), 48, &[0, 2, 3, 2, 4, 1, 2, 5]),
    ] {
        assert_eq!((frame.kind(), &frame.encode()[..]), (kind, body));
        assert_eq!(Frame::decode(kind, body).unwrap().encode(), body);
    }
}
