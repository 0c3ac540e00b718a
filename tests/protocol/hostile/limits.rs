//! What one broken member can cause at others is bounded: traffic, work and memory.

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::{Held, LifeId, MemberStatus};
use cluster_gossip::wire::compress;
use cluster_gossip::wire::frame::{
    ContentQuery, ContentRow, ContentRows, DigestRow, Frame, Purpose, Statement, kind,
};
use cluster_gossip::wire::packet;
use cluster_gossip::wire::segment::{Segment, SegmentBuilder, WireEntry};
use gossip_sim::checks;
use gossip_sim::faults::forge::Forger;
use gossip_sim::run::{MS, SECOND, converge, must, seeds, status};
use gossip_sim::world::World;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::{assert_unharmed, four_writers};

/// A packet from the member `by` to the member `at`.
fn packet_of(world: &World, by: usize, at: usize, frames: &[(u8, Vec<u8>)]) -> Vec<u8> {
    Forger::member(world, by).packet(world, at, frames)
}

fn entry(seq: u64, key: &str) -> WireEntry<'_> {
    WireEntry { seq, deleted: false, key, type_url: "", value: b"forged", age_ms: 0, ttl_ms: None }
}

/// Four members with some entries of each, some of them deleted and collected.
fn four(seed: u64) -> World {
    four_with(seed, |_| ())
}

fn four_with(seed: u64, change: impl Fn(&mut Settings)) -> World {
    let mut world = four_writers(seed, change);
    converge(&mut world, seed, 20 * SECOND);
    world.run(5 * SECOND);
    world
}

/// A segment of `owner` with numbers that the owner has never issued.
fn forged(world: &mut World, owner: LifeId) -> Vec<u8> {
    const NUMBERS: &[u64] = &[0, 1, 5, 12, 20, 50, 500, 1000, 2000];
    let mut draw = || *NUMBERS.choose(&mut world.rng).expect("there are numbers");
    let (floor, from, length) = (draw(), draw(), draw());
    let is_reset = world.rng.random_bool(0.4);
    let mut segment = SegmentBuilder::new(owner, floor, from, is_reset);
    segment.set_end(from + length);
    if length > 0 && world.rng.random_bool(0.5) {
        segment.push(&entry(from + length, "forged"));
    }
    segment.finish(from + length)
}

#[test]
fn forged_numbers_keep_no_members_busy() {
    for seed in seeds(60) {
        let mut world = four(seed);
        for _ in 0..world.rng.random_range(1..8) {
            let (at, owner) = (world.rng.random_range(0..3), world.rng.random_range(0..4));
            let owner = world.nodes[owner].nonce;
            let segment = forged(&mut world, owner);
            let bytes = packet_of(&world, 3, at, &[(kind::SEGMENT, segment)]);
            let from = world.nodes[3].address;
            world.inject(at, from, &bytes);
            let pause = MS * world.rng.random_range(1..50);
            world.run(pause);
        }
        (0..3).for_each(|n| _ = world.set(n, "later", b"value", None));
        world.run(20 * SECOND);
        must(seed, checks::quiet(&mut world));
        assert_unharmed(&mut world, seed);
        assert!(world.violations.is_empty(), "seed {seed}: {:?}", world.violations);
    }
}

/// Two members know a floor that the owner never had. One is in a reset, which the other cannot
/// serve.
#[test]
fn two_members_behind_a_floor_exchange_little() {
    const FLOOR: u64 = 1000;
    let mut world = four(6);
    let owner = world.nodes[2].nonce;
    let (held, end) = (watermark(&world, 1, "m2"), FLOOR / 2);
    let segment = |floor, from, is_reset| {
        let mut segment = SegmentBuilder::new(owner, floor, from, is_reset);
        segment.set_end(end);
        if from < end {
            segment.push(&entry(end, "forged"));
        }
        (kind::SEGMENT, segment.finish(end))
    };
    let forged = [
        (1, segment(0, held, false)),
        (1, segment(FLOOR, end, false)),
        (0, segment(FLOOR, 0, true)),
    ];
    for (at, frame) in forged {
        let bytes = packet_of(&world, 3, at, &[frame]);
        let from = world.nodes[3].address;
        world.inject(at, from, &bytes);
    }
    let begin = world.traffic.datagrams;
    world.run(5 * SECOND);
    let sent = world.traffic.datagrams - begin;
    assert!(sent < 2000, "{sent} datagrams in 5 s");
    must(6, checks::quiet(&mut world));
    assert_unharmed(&mut world, 6);
    assert!(world.violations.is_empty(), "{:?}", world.violations);
}

/// Frames of a kind without news, as many as fit `bytes`.
fn frames(kind: u8, body: &[u8], bytes: usize) -> Vec<u8> {
    let mut frame = Vec::new();
    packet::put_frame(&mut frame, kind, body);
    frame.repeat(bytes / frame.len())
}

/// The body of a `COMPRESSED` frame.
fn compressed(plain: &[u8]) -> (u8, Vec<u8>) {
    (kind::COMPRESSED, compress::compress(plain).expect("it repeats itself"))
}

fn received(world: &World, at: usize, frames: &str) -> u64 {
    world.nodes[at].metric(&format!("frames_received_{frames}"))
}

/// A frame with rows of unknown members, without its head.
fn statement(rows: u64) -> Vec<u8> {
    let row = |nonce| DigestRow {
        nonce: LifeId(nonce),
        incarnation: 1,
        status: MemberStatus::Left,
        held: Held::default(),
        floor: 0,
        reset: None,
        part: None,
        asked: false,
    };
    let rows = (1..=rows).map(row).collect();
    Frame::Statement(Statement::of_rows(Purpose::Ack, rows)).encode()
}

#[test]
fn work_for_one_message_is_bounded() {
    let mut world = four(1);
    let from = world.nodes[3].address;
    let send = |world: &mut World, frames: &[(u8, Vec<u8>)]| {
        let bytes = packet_of(world, 3, 0, frames);
        world.call(0, |engine, now| engine.handle_stream(now, now, from, &bytes));
    };
    // Many small frames, many rows, and both again in further compressed frames.
    let many =
        [frames(kind::NACK, &[0; 4], 32 << 20), frames(kind::STATEMENT, &statement(100), 32 << 20)];
    let repeated: Vec<_> = many.iter().chain(&many).map(|plain| compressed(plain)).collect();
    for (i, frames) in repeated.iter().enumerate() {
        let before = (received(&world, 0, "nack"), received(&world, 0, "statement"));
        send(&mut world, std::slice::from_ref(frames));
        let read =
            received(&world, 0, "nack") - before.0 + received(&world, 0, "statement") - before.1;
        assert!((1000..40_000).contains(&read), "{read} frames of message {i} were handled");
    }
    let before = received(&world, 0, "compressed");
    send(&mut world, &repeated);
    assert_eq!(received(&world, 0, "compressed"), before + 1, "the first one used up the limit");
    // The rows of one frame are decoded together.
    let before = world.nodes[0].metric("dropped_malformed");
    send(&mut world, &[(kind::STATEMENT, statement(10_000))]);
    assert_eq!(world.nodes[0].metric("dropped_malformed"), before + 1);
    drop((many, repeated));
    // A large value passes.
    let seq = world.set(1, "large", &vec![1; 8 << 20], None);
    converge(&mut world, 1, 20 * SECOND);
    assert!(seq.is_some());
    assert_unharmed(&mut world, 1);
}

#[test]
fn stranger_costs_no_decompression() {
    let mut world = four(2);
    let from = world.nodes[3].address;
    let stranger = Forger { address: from, ..Forger::stranger() };
    // Small enough to be read frame by frame. Larger packets of strangers are not read at all.
    let small = compressed(&frames(kind::STATEMENT, &statement(100), 8 << 20));
    assert!(small.1.len() + 100 < packet::STRANGER_MAX, "{} bytes", small.1.len());
    for frames in [vec![small], vec![(kind::PADDING, vec![0; 100_000])]] {
        let bytes = stranger.packet(&world, 0, &frames);
        let statements = received(&world, 0, "statement");
        let is_large = world.call(0, |engine, now| engine.handle_stream(now, now, from, &bytes));
        assert!(!is_large || bytes.len() > 64 << 10);
        assert_eq!(received(&world, 0, "statement"), statements);
    }
    assert_unharmed(&mut world, 2);
}

/// Number up to which the member `at` holds the entries of `owner`.
fn watermark(world: &World, at: usize, owner: &str) -> u64 {
    world.nodes[at].engine.held()[owner]
}

fn entry_memory(world: &World, at: usize) -> usize {
    world.nodes[at].metric("entry_memory") as usize
}

#[test]
fn deleted_keys_use_bounded_memory() {
    const KEYS: usize = 100;
    let mut world = four_with(3, |s| s.max_keys_per_member = KEYS);
    let (owner, from) = (world.nodes[3].nonce, world.nodes[3].address);
    let (first, before) = (watermark(&world, 0, "m3"), entry_memory(&world, 0));
    for begin in (first..first + 10_000).step_by(500) {
        let mut segment = SegmentBuilder::new(owner, 0, begin, false);
        for seq in begin + 1..=begin + 500 {
            let key = format!("{seq:0200}");
            segment.push(&WireEntry { deleted: true, value: b"", ..entry(seq, &key) });
        }
        let bytes = packet_of(&world, 3, 0, &[(kind::SEGMENT, segment.finish(begin + 500))]);
        world.call(0, |engine, now| engine.handle_stream(now, now, from, &bytes));
    }
    assert_eq!(watermark(&world, 0, "m3"), first + 10_000);
    let used = entry_memory(&world, 0) - before;
    assert!(used < 2 * KEYS * 400, "{used} bytes for deleted keys");
    assert_unharmed(&mut world, 3);
}

#[test]
fn deleted_key_with_a_type_is_malformed() {
    let deleted = WireEntry { deleted: true, value: b"", ..entry(1, "k") };
    for wrong in [WireEntry { type_url: "t", ..deleted }, WireEntry { ttl_ms: Some(1), ..deleted }]
    {
        let mut segment = SegmentBuilder::new(LifeId(1), 0, 0, false);
        segment.push(&wrong);
        assert!(Segment::decode(&segment.finish(1)).is_err());
    }
}

/// One member sets more than all may use together. The others keep working, and receive what is
/// missing once there is room.
#[test]
fn entries_of_all_members_use_bounded_memory() {
    const LIMIT: usize = 1 << 20;
    let mut world = four_with(4, |s| (s.max_state_size, s.content_interval) = (LIMIT, 5 * SECOND));
    for i in 0..300 {
        world.set(3, &format!("big{i}"), &[i as u8; 8000], None);
        world.run(10 * MS);
    }
    world.run(10 * SECOND);
    for n in 0..3 {
        let used = entry_memory(&world, n);
        assert!((LIMIT / 2..=LIMIT).contains(&used), "{used} bytes at m{n}");
        assert!(world.nodes[n].metric("entries_refused") > 0);
    }
    world.set(1, "small", &[1; 20_000], None);
    world.run(SECOND);
    for n in [0, 2, 3] {
        let small = world.nodes[n].store.get(world.now, Some("m1"), "small", false);
        assert_eq!(small.len(), 1, "m{n}");
    }
    (0..260).for_each(|i| _ = world.delete(3, &format!("big{i}")));
    converge(&mut world, 4, 120 * SECOND);
    assert_unharmed(&mut world, 4);
}

/// Four members. The last one sets more than there is memory for, and deletes most of it again.
fn overfilled(seed: u64) -> World {
    let change = |s: &mut Settings| (s.max_state_size, s.content_interval) = (1 << 20, 5 * SECOND);
    let mut world = four_with(seed, change);
    overfill(&mut world);
    world
}

fn overfill(world: &mut World) {
    let refused = world.nodes[0].metric("entries_refused");
    for i in 0..200 {
        world.set(3, &format!("big{i}"), &[i as u8; 8000], None);
        world.run(5 * MS);
    }
    assert!(world.run_until(20 * SECOND, 100 * MS, |world| {
        world.nodes[0].metric("entries_refused") > refused
    }));
    (0..160).for_each(|i| _ = world.delete(3, &format!("big{i}")));
}

#[test]
fn entries_refused_twice_arrive_once_there_is_room() {
    for seed in 0..3 {
        let mut world = overfilled(seed);
        let has_last = |world: &World| {
            !world.nodes[0].store.get(world.now, Some("m3"), "big199", false).is_empty()
        };
        assert!(!has_last(&world), "it was refused");
        assert!(world.run_until(20 * SECOND, 10 * MS, has_last), "it is fetched again");
        overfill(&mut world);
        converge(&mut world, seed, 60 * SECOND);
    }
}

#[test]
fn refused_entries_of_dead_member_arrive_after_its_return() {
    let mut world = overfilled(8);
    world.run(SECOND);
    world.partition(&[3]);
    world.run(60 * SECOND);
    assert_eq!(status(&world, 0, "m3"), Some(MemberStatus::Dead));
    world.heal();
    converge(&mut world, 8, 120 * SECOND);
}

/// A member claims that another member's entries differ. Their owner refutes it.
#[test]
fn forged_checksums_cause_no_transfer() {
    const BYTES: usize = 2_000_000;
    let mut world = four(5);
    for i in 0..BYTES / 10_000 {
        world.set(1, &format!("big{i}"), &vec![i as u8; 10_000], None);
    }
    converge(&mut world, 5, 60 * SECOND);
    world.run(5 * SECOND);
    let (before, from) = (world.traffic.bytes(), world.nodes[3].address);
    for _ in 0..30 {
        let (owner, watermark) = (world.nodes[1].nonce, watermark(&world, 0, "m1"));
        let rows = vec![ContentRow { owner, watermark, sum: 1 }; 30];
        let rows = |is_answer| Frame::ContentRows(ContentRows { is_answer, rows: rows.clone() });
        let digest = world.nodes[0].engine.digest();
        let query = ContentQuery { digest, range: (LifeId::NONE, LifeId::MAX), sum: 1 };
        for frame in [rows(true), rows(false), Frame::Content(query), rows(true), rows(false)] {
            let bytes = packet_of(&world, 3, 0, &[(frame.kind(), frame.encode())]);
            world.inject(0, from, &bytes);
        }
        world.run(SECOND);
    }
    let sent = world.traffic.bytes() - before;
    assert!(sent < BYTES as u64 / 10, "{sent} bytes");
    assert_eq!(world.sum("content_differences"), 0);
    assert_unharmed(&mut world, 5);
}
