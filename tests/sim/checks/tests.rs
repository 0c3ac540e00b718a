//! Each check gets a case that it must report, and a similar one that is correct.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::{Contact, Life, LifeId, LifeRef, MemberId, MemberStatus, NodeState};
use cluster_gossip::store::entries::entry::EntryView;
use cluster_gossip::store::entries::entry::{Entry, EntryHead, Origin, TypeUrl};
use cluster_gossip::store::events::Event;
use cluster_gossip::store::members::MemberView;
use cluster_gossip::store::merge::Merge;
use cluster_gossip::store::{Store, Waker};
use cluster_gossip::time::Time;
use cluster_gossip::wire::sealed;

use super::journals::{Follower, JOURNAL};
use super::membership::{self, Bounds, Flaps, View};
use super::subscriber::{Change, Subscriber};
use super::{Oracle, Seals, aftermath, agreement, bans, consensus, observing, topology};
use crate::checks;
use crate::run::{MS, SECOND, at_rest, cluster};
use crate::world::{Network, START, World};

fn fails<T: std::fmt::Debug>(result: Result<T, String>, word: &str) {
    let error = result.expect_err("the violation must be reported");
    assert!(error.starts_with(word), "{error:?} is not of {word:?}");
}

fn life(id: &str, nonce: u64) -> LifeRef {
    LifeRef::new(Life {
        id: MemberId::new(id).expect("an id"),
        generation: 1,
        nonce: LifeId(nonce),
    })
}

fn head(life: &LifeRef, key: &str, seq: u64) -> EntryHead {
    EntryHead {
        life: life.clone(),
        type_url: TypeUrl::new(""),
        seq,
        received: START,
        origin: Origin::received(START),
        expires: Time::NEVER,
        key_len: key.len() as u8,
        deleted: false,
    }
}

fn entry(life: &LifeRef, key: &str, seq: u64, value: Option<&[u8]>) -> Entry {
    let head = EntryHead { deleted: value.is_none(), ..head(life, key, seq) };
    Entry::new(head, key, value.unwrap_or(&[]))
}

fn event(kind: u32, entry: Option<Entry>, member: Option<MemberView>) -> Event {
    let status = MemberStatus::Alive;
    let entry = entry.map(|entry| EntryView { entry, status, read_at: START, gap: false });
    Event {
        kind,
        tag: 0,
        node: 0,
        sub: 0,
        conflated: 1,
        code: 0,
        text: None,
        target: None,
        entry,
        member,
        topology: None,
        taken_at: START,
    }
}

fn view(life: &LifeRef, status: MemberStatus) -> MemberView {
    MemberView {
        contact: triomphe::Arc::new(Contact {
            life: life.clone(),
            address: ([10, 0, 0, 1], 1).into(),
            versions: (1, 1),
            tags: Arc::default(),
            name: Arc::default(),
            sealing: Default::default(),
            stage: Default::default(),
        }),
        status,
        since: START,
        rtt_us: None,
        is_self: false,
        banned: false,
    }
}

/// A subscriber that knows that "a" has joined, and an owner that set k as 1, deleted it as 2 and
/// set it as 3.
fn told() -> (Subscriber, Oracle, LifeRef) {
    let mut oracle = Oracle::default();
    oracle.born(LifeId(7), "a", 0);
    oracle.wrote(START, LifeId(7), "k", 1, Some(b"one"), None);
    oracle.wrote(START, LifeId(7), "k", 2, None, None);
    oracle.wrote(START, LifeId(7), "k", 3, Some(b"three"), None);
    let mut subscriber = Subscriber::default();
    let life = life("a", 7);
    let joined = event(kind::MEMBER_JOINED, None, Some(view(&life, MemberStatus::Alive)));
    subscriber.check(&joined, &oracle, START).expect("it may join");
    (subscriber, oracle, life)
}

fn set(life: &LifeRef, seq: u64, value: &[u8]) -> Event {
    event(kind::ENTRY_CHANGED, Some(entry(life, "k", seq, Some(value))), None)
}

fn deleted(life: &LifeRef, seq: u64) -> Event {
    event(kind::ENTRY_DELETED, Some(entry(life, "k", seq, None)), None)
}

#[test]
fn older_event_after_newer_is_reported() {
    let (mut subscriber, oracle, life) = told();
    subscriber.check(&set(&life, 1, b"one"), &oracle, START).expect("the first");
    subscriber.check(&deleted(&life, 2), &oracle, START).expect("a delete after it");
    subscriber.check(&set(&life, 3, b"three"), &oracle, START).expect("a set after that");
    fails(subscriber.check(&deleted(&life, 2), &oracle, START), "order");
    fails(subscriber.check(&set(&life, 3, b"three"), &oracle, START), "order");
}

#[test]
fn deleted_entry_that_returns_is_reported() {
    let (mut subscriber, oracle, life) = told();
    subscriber.check(&deleted(&life, 2), &oracle, START).expect("a delete that it heard of first");
    fails(subscriber.check(&set(&life, 1, b"one"), &oracle, START), "resurrection");
}

#[test]
fn appended_entry_that_is_lost_or_repeated_is_reported() {
    let world = at_rest(1, Network::default(), 1);
    let life = life("a", 7);
    let appended = |number: u64, gap| {
        let value = Some(&number.to_le_bytes()[..]);
        let mut event = event(kind::APPENDED, Some(entry(&life, JOURNAL, number, value)), None);
        event.entry.iter_mut().for_each(|view| view.gap = gap);
        event
    };
    let follower = || {
        let mut follower = Follower::new(&world, 0);
        follower.check(&appended(1, false)).expect("the first");
        follower
    };
    follower().check(&appended(2, false)).expect("the second");
    follower().check(&appended(5, true)).expect("a gap that was reported");
    for wrong in [appended(1, false), appended(3, false), appended(2, true)] {
        fails(follower().check(&wrong), "appends");
    }
}

#[test]
fn entry_that_no_owner_wrote_is_reported() {
    let (mut subscriber, oracle, life) = told();
    fails(subscriber.check(&set(&life, 3, b"thrEe"), &oracle, START), "resurrection");
    fails(subscriber.check(&set(&life, 9, b"nine"), &oracle, START), "resurrection");
    // The last write neither deletes nor expires, so no event may report a delete.
    fails(subscriber.check(&deleted(&life, 3), &oracle, START), "resurrection");
    subscriber.check(&set(&life, 3, b"three"), &oracle, START).expect("that is what it wrote");
}

#[test]
fn delete_of_overwritten_entry_is_reported() {
    let (mut subscriber, mut oracle, life) = told();
    oracle.wrote(START, LifeId(7), "k", 4, Some(b"four"), None);
    subscriber.check(&set(&life, 3, b"three"), &oracle, START).expect("as it was written");
    fails(subscriber.check(&deleted(&life, 3), &oracle, START), "resurrection");
    oracle.limits_differ = true;
    oracle.has(&entry(&life, "k", 3, None), START).expect("the next may have been refused");
    oracle.limits_differ = false;
    oracle.wrote(START, LifeId(7), "k", 5, None, None);
    subscriber
        .check(&deleted(&life, 3), &oracle, START)
        .expect("it was deleted later, and that was collected");
    oracle.wrote(START, LifeId(7), "k", 6, Some(b"six"), Some(SECOND));
    fails(subscriber.check(&deleted(&life, 6), &oracle, START), "resurrection");
    subscriber.check(&deleted(&life, 6), &oracle, START + SECOND).expect("it has expired");
}

#[test]
fn restarted_age_or_time_to_live_is_reported() {
    let (_, mut oracle, life) = told();
    let late = START + 100 * SECOND;
    oracle.wrote(START, LifeId(7), "ttl", 4, Some(b"t"), Some(200 * SECOND));
    let seen = |written, expires, seq| {
        let first = entry(&life, if seq == 4 { "ttl" } else { "k" }, seq, Some(b"t"));
        let head = EntryHead {
            life: life.clone(),
            type_url: TypeUrl::new(""),
            origin: Origin::received(written),
            expires,
            ..*first.head()
        };
        oracle.timely(&Entry::new(head, first.key(), b"t"))
    };
    seen(START, Time::NEVER, 3).expect("as it was written");
    seen(START, START + 201 * SECOND, 4).expect("as it was written");
    assert!(seen(late, Time::NEVER, 3).is_err());
    assert!(seen(START, late + 200 * SECOND, 4).is_err());
    assert!(seen(START, Time::NEVER, 4).is_err());
}

#[test]
fn entry_before_member_and_second_join_are_reported() {
    let (mut subscriber, mut oracle, life) = told();
    let joined = event(kind::MEMBER_JOINED, None, Some(view(&life, MemberStatus::Alive)));
    fails(subscriber.check(&joined, &oracle, START), "members");
    let other = self::life("b", 8);
    oracle.born(LifeId(8), "b", 1);
    oracle.wrote(START, LifeId(8), "k", 1, Some(b"one"), None);
    fails(subscriber.check(&set(&other, 1, b"one"), &oracle, START), "order");
    let stranger =
        event(kind::MEMBER_JOINED, None, Some(view(&self::life("c", 9), MemberStatus::Alive)));
    fails(subscriber.check(&stranger, &oracle, START), "members");
}

#[test]
fn left_member_that_returns_is_reported() {
    let (mut subscriber, oracle, life) = told();
    let left = event(kind::MEMBER_LEFT, None, Some(view(&life, MemberStatus::Left)));
    subscriber.check(&left, &oracle, START).expect("it may leave");
    let alive = event(kind::MEMBER_ALIVE, None, Some(view(&life, MemberStatus::Alive)));
    fails(subscriber.check(&alive, &oracle, START), "members");
    let removed = event(kind::MEMBER_REMOVED, None, Some(view(&life, MemberStatus::Left)));
    subscriber.check(&removed, &oracle, START).expect("its state may be forgotten");
    let joined = event(kind::MEMBER_JOINED, None, Some(view(&life, MemberStatus::Alive)));
    fails(subscriber.check(&joined, &oracle, START), "members");
}

struct Nobody;

impl Waker for Nobody {
    fn wake_engine(&self) {}
    fn progress(&self) {}
}

#[test]
fn events_that_differ_from_store_are_reported() {
    let (mut subscriber, oracle, life) = told();
    let store = Store::new(1, self::life("me", 1), Arc::new(Settings::default()), Arc::new(Nobody));
    store.members.put(view(&life, MemberStatus::Alive));
    subscriber.mirror(&store, START, &BTreeSet::new()).expect("both are empty");
    store.apply(&entry(&life, "k", 1, Some(b"one")), START);
    fails(subscriber.mirror(&store, START, &BTreeSet::new()), "mirror");
    subscriber.check(&set(&life, 1, b"one"), &oracle, START).expect("the event");
    subscriber.mirror(&store, START, &BTreeSet::new()).expect("both have it");
    store.forget(&entry(&life, "k", 1, Some(b"one")));
    fails(subscriber.mirror(&store, START, &BTreeSet::new()), "mirror");
}

#[test]
fn expiry_without_event_is_reported() {
    let (mut subscriber, mut oracle, life) = told();
    oracle.wrote(START, LifeId(7), "k", 4, Some(b"t"), Some(SECOND));
    let first = entry(&life, "k", 4, Some(b"t"));
    let head = EntryHead {
        life: life.clone(),
        type_url: first.head().type_url.clone(),
        expires: START + SECOND,
        ..*first.head()
    };
    let seen = event(kind::ENTRY_CHANGED, Some(Entry::new(head, "k", b"t")), None);
    subscriber.check(&seen, &oracle, START).expect("as it was written");
    subscriber.ends(START + SECOND).expect("it is not over yet");
    fails(subscriber.ends(START + 2 * SECOND), "ends");
    subscriber.check(&deleted(&life, 4), &oracle, START + SECOND).expect("its end");
    subscriber.ends(START + 2 * SECOND).expect("it was told");
}

#[test]
fn slow_value_is_reported() {
    let mut world = at_rest(1, Network::default(), 8);
    checks::at_once(&mut world, 3).expect("nothing holds it up");
    for other in (0..8).filter(|n| *n != 5) {
        world.cuts.one_way(other, 5);
    }
    fails(checks::at_once(&mut world, 3), "slow: what m3 set has not reached m5");
}

#[test]
fn wrong_sizes_are_reported() {
    checks::same_size("a", "of its own", (2, 30), (2, 30)).expect("the same");
    fails(checks::same_size("a", "of its own", (2, 30), (3, 30)), "sizes");
    fails(checks::same_size("a", "of its own", (2, 30), (2, 31)), "sizes");
    let mut world = at_rest(1, Network::default(), 3);
    world.set(0, "k", b"v", None);
    world.run(SECOND);
    checks::sizes(&world).expect("all is counted");
    let kept = world.nodes[1].store.get(world.now, Some("m0"), "k", false).remove(0).entry;
    world.nodes[1].store.forget(&kept);
    fails(checks::sizes(&world), "sizes");
}

#[test]
fn offset_beyond_held_entries_is_reported() {
    let table = |n: u64| HashMap::from([("b".to_owned(), HashMap::from([("c".to_owned(), n)]))]);
    let nothing = |_: &str, _: &str| false;
    checks::compare_offsets("a", &table(5), &table(5), nothing).expect("it holds so much");
    fails(checks::compare_offsets("a", &table(6), &table(5), nothing), "offsets");
    checks::compare_offsets("a", &table(6), &table(5), |_, _| true).expect("passed over");
}

#[test]
fn lost_or_invented_own_entry_is_reported() {
    checks::same_keys("a", &[("k", 3)], &[("k", 3)]).expect("the same");
    fails(checks::same_keys("a", &[("k", 3)], &[]), "lost");
    fails(checks::same_keys("a", &[("k", 3)], &[("k", 2)]), "lost");
    fails(checks::same_keys("a", &[], &[("k", 2)]), "resurrection");
}

#[test]
fn queue_over_bound_is_reported() {
    checks::bounded(5, 5, "events", "a").expect("within the bound");
    fails(checks::bounded(6, 5, "events", "a"), "queues");
}

#[test]
fn difference_between_members_is_reported() {
    let mut world = at_rest(1, Network::default(), 3);
    assert_eq!(checks::difference(&world), None);
    world.partition(&[2]);
    world.set(0, "k", b"v", None);
    world.run(SECOND);
    let difference = checks::difference(&world).expect("one does not have it");
    assert!(difference.starts_with("convergence: m2 sees nothing more"), "{difference}");
}

#[test]
fn oversized_datagram_and_storm_are_reported() {
    let mut world = at_rest(1, Network::default(), 3);
    checks::order(&mut world).expect("nothing is wrong");
    // The world's limit is now lower than at the start of the engine.
    let small = Settings { max_packet: 32, ..Settings::default() };
    world.nodes[1].settings = Arc::new(small);
    world.run(5 * SECOND);
    fails(checks::order(&mut world), "packets");
    let mut world = at_rest(1, Network::default(), 3);
    world.most_datagrams = 0;
    world.begin_second();
    world.traffic.datagrams += 20_000;
    world.run(SECOND);
    fails(checks::order(&mut world), "storm");
    let mut world = at_rest(1, Network::default(), 3);
    world.most_between_two = 0;
    world.run(3 * SECOND);
    fails(checks::order(&mut world), "storm: ");
}

#[test]
fn busy_pair_in_quiet_second_is_reported() {
    let mut world = at_rest(1, Network::default(), 3);
    checks::quiet(&mut world).expect("nothing happens");
    world.begin_second();
    for i in 0..200u8 {
        world.set(0, "k", &[i], None);
        world.run(Duration::from_millis(4));
    }
    fails(checks::quiet_pair(&world, 0), "quiet");
}

/// Only the seed has met the lost newcomer, so the others cannot validate its address.
#[test]
fn cluster_is_quiet_only_after_the_last_exit_is_detected() {
    let mut world = World::new(1, Network::default());
    world.base.suspicion_silent = 12 * SECOND;
    world.base.gossip_interval = 50 * MS;
    cluster(&mut world, 3);
    world.run(10 * SECOND);
    let newcomer = world.start("newcomer", &[0], |_| ());
    assert!(world.run_until(SECOND, MS / 10, |w| w.nodes[0].store.members.present() == 4));
    world.lose_host(newcomer);
    world.run(5 * SECOND);
    assert!(world.converged());
    fails(checks::quiet(&mut world), "quiet");

    membership::await_detection(&mut world).expect("the seed detects the loss in time");
    world.run(SECOND);
    checks::quiet(&mut world).expect("the member lists are equal");
}

/// Starts 30 members and an observer. The warnings of all members are just beginning to expire.
fn cluster_with_expiring_warnings() -> World {
    let mut world = at_rest(1, Network::default(), 30);
    let members = world.members();
    world.start("observer", &[0], |s| s.observer = true);
    let stranger = world.start("stranger", &members, |s| s.cluster = "staging".into());
    world.run(5 * SECOND);
    world.lose_host(stranger);
    world.run(5 * SECOND);
    let all_warn = |w: &World| members.iter().all(|n| checks::published_warnings(w, *n) == 1);
    assert!(all_warn(&world));
    assert!(world.run_until(70 * SECOND, Duration::from_millis(10), |w| !all_warn(w)));
    world
}

#[test]
fn expiring_warnings_are_not_idle_traffic() {
    let mut world = cluster_with_expiring_warnings();
    checks::quiet(&mut world).expect("only warnings expire");
    fails(checks::quiet_pair(&world, 0), "quiet");
}

#[test]
fn busy_pair_is_reported_while_warnings_expire() {
    let mut world = cluster_with_expiring_warnings();
    let busy = |s: &mut Settings| s.probe_interval = Duration::from_millis(10);
    let seed = world.start("a", &[], busy);
    world.start("b", &[seed], busy);
    fails(checks::quiet(&mut world), "quiet");
    assert_eq!(world.busiest_pair().0, ("a", "b"));
}

#[test]
fn only_observers_get_an_allowance_while_warnings_expire() {
    let mut world = cluster_with_expiring_warnings();
    let busy = |s: &mut Settings| s.probe_interval = Duration::from_millis(80);
    let seed = world.start("a", &[], busy);
    world.start("b", &[seed], busy);
    let error = checks::quiet(&mut world).expect_err("two members exceed the idle limit");
    assert!(error.contains("between a and b"), "{error}");
    let ((_, busiest), _) = world.busiest_pair();
    assert_eq!(busiest, "observer", "the busier observer must not hide the two members");
}

#[test]
fn missing_live_and_present_dead_member_are_reported() {
    let bounds = Bounds::default();
    let view = |lives, present, calm| View { observer: "a", subject: "b", lives, present, calm };
    membership::held_rightly(view(true, false, bounds.back), bounds).expect("there is time");
    fails(membership::held_rightly(view(true, false, bounds.back + SECOND), bounds), "left out");
    membership::held_rightly(view(true, true, bounds.back * 9), bounds).expect("it is there");
    fails(membership::held_rightly(view(false, true, bounds.gone + SECOND), bounds), "stays");
    membership::held_rightly(view(false, false, bounds.gone * 9), bounds).expect("it is gone");
}

#[test]
fn departed_member_held_dead_is_reported() {
    for status in [None, Some(MemberStatus::Left), Some(MemberStatus::Alive)] {
        membership::held_left("a", "b", status).expect("it is not held dead");
    }
    fails(membership::held_left("a", "b", Some(MemberStatus::Dead)), "departures");
}

/// [`membership::departures`] finds a member that has left in the table of another.
#[test]
fn departure_check_judges_views_of_world() {
    let mut world = at_rest(1, Network::default(), 4);
    world.leave(3);
    world.run(10 * SECOND);
    membership::departures(&world).expect("all know that it has left");
    let view = world.nodes[0].store.members.get(world.nodes[3].nonce).expect("its state is kept");
    world.nodes[0].store.members.put(MemberView { status: MemberStatus::Dead, ..view });
    fails(membership::departures(&world), "departures");
}

#[test]
fn differing_views_are_reported() {
    let one = |nonce| BTreeSet::from([("x".to_owned(), LifeId(nonce))]);
    membership::agree(&[("a".into(), one(1)), ("b".into(), one(1))]).expect("they agree");
    fails(membership::agree(&[("a".into(), one(1)), ("b".into(), one(2))]), "agreement");
    fails(membership::agree(&[("a".into(), one(1)), ("b".into(), BTreeSet::new())]), "agreement");
}

#[test]
fn flapping_status_is_reported() {
    let change = |kind| Change { at: START, id: "x".into(), nonce: LifeId(1), kind };
    let mut flaps = Flaps::default();
    for _ in 0..membership::ALARMS / 2 {
        let alarm = [change(kind::MEMBER_SUSPECTED), change(kind::MEMBER_ALIVE)];
        flaps.note(0, alarm, |_| 0).expect("others may be wrong now and then");
    }
    fails(flaps.note(0, [change(kind::MEMBER_SUSPECTED)], |_| 0), "flaps");
    let calls = [change(kind::MEMBER_DEAD), change(kind::MEMBER_UPDATED)];
    flaps.note(0, calls, |_| 1).expect("a fault makes two changes");
    fails(flaps.note(0, [change(kind::MEMBER_ALIVE)], |_| 1), "flaps");
}

/// [`membership::check`] expects the members that take part in the world.
#[test]
fn membership_check_judges_views_of_world() {
    let mut world = at_rest(2, Network::default(), 4);
    let bounds = Bounds { back: 3 * SECOND, gone: 3 * SECOND };
    world.run(10 * SECOND);
    membership::check(&world, bounds).expect("all are there");
    membership::agreement(&world).expect("all agree");
    let life = world.nodes[1].nonce;
    world.nodes[0].store.members.remove(life);
    fails(membership::check(&world, bounds), "left out");
    fails(membership::agreement(&world), "agreement");
}

/// An event of a member, conflated from `of` changes.
fn of_member(kind: u32, life: &LifeRef, status: MemberStatus, of: u64) -> Event {
    Event { conflated: of, ..event(kind, None, Some(view(life, status))) }
}

#[test]
fn entry_of_banned_member_is_reported() {
    let (mut subscriber, oracle, life) = told();
    let mut tell =
        |event: Event| subscriber.check(&event, &oracle, START).and_then(|()| subscriber.taken());
    let banned = |of| of_member(kind::MEMBER_BANNED, &life, MemberStatus::Banned, of);
    tell(set(&life, 1, b"one")).expect("it is not banned");
    tell(banned(1)).expect("it may be banned");
    fails(tell(deleted(&life, 2)), "bans: an entry");
    // A member that has ended stays banned.
    tell(of_member(kind::MEMBER_DEAD, &life, MemberStatus::Dead, 1)).expect("it may end");
    fails(tell(set(&life, 3, b"three")), "bans: an entry");
    tell(of_member(kind::MEMBER_UNBANNED, &life, MemberStatus::Dead, 1))
        .expect("the ban may be lifted");
    let (mut subscriber, oracle, life) = told();
    subscriber.check(&banned(1), &oracle, START).expect("it may be banned");
    subscriber.taken().expect("that is all");
    // The ban was lifted, the entry arrived, and the member was banned again, all before the first
    // take.
    subscriber.check(&deleted(&life, 2), &oracle, START).expect("that is not said yet");
    subscriber.check(&banned(2), &oracle, START).expect("it may be banned again");
    subscriber.taken().expect("it came when the member was not banned");
    subscriber.check(&set(&life, 3, b"three"), &oracle, START).expect("that is not said yet");
    fails(subscriber.taken(), "bans: an entry");
}

#[test]
fn ban_events_out_of_order_are_reported() {
    use MemberStatus::{Alive, Banned, Suspect};
    use kind::{
        MEMBER_BANNED as BANNED, MEMBER_SUSPECTED as SUSPECTED, MEMBER_UNBANNED as UNBANNED,
    };
    let (mut subscriber, oracle, life) = told();
    let mut tell =
        |kind, status, of| subscriber.check(&of_member(kind, &life, status, of), &oracle, START);
    fails(tell(UNBANNED, Alive, 1), "bans: a is no longer banned, and was not");
    fails(tell(SUSPECTED, Banned, 1), "bans: a is banned by the event");
    fails(tell(BANNED, Alive, 1), "bans: a is banned, and alive");
    tell(SUSPECTED, Suspect, 1).expect("it may be suspected");
    tell(UNBANNED, Alive, 2).expect("a ban and its end, told as one");
    tell(BANNED, Banned, 1).expect("it may be banned");
    fails(tell(BANNED, Banned, 1), "bans: a was banned twice");
    fails(tell(UNBANNED, Banned, 1), "bans: a is no longer banned, and has that status");
    fails(tell(SUSPECTED, Suspect, 1), "bans: a is suspect by the event");
    tell(SUSPECTED, Banned, 1).expect("banned members are suspected too");
    tell(UNBANNED, Suspect, 1).expect("the ban may be lifted");
}

#[test]
fn bans_that_differ_from_events_are_reported() {
    let (mut subscriber, oracle, life) = told();
    let store = Store::new(1, self::life("me", 1), Arc::new(Settings::default()), Arc::new(Nobody));
    let of_a = BTreeSet::from(["a".to_owned()]);
    subscriber.mirror(&store, START, &BTreeSet::new()).expect("there is no ban");
    fails(subscriber.mirror(&store, START, &of_a), "bans: a is banned");
    subscriber.check(&set(&life, 1, b"one"), &oracle, START).expect("the event");
    let banned = of_member(kind::MEMBER_BANNED, &life, MemberStatus::Banned, 1);
    subscriber.check(&banned, &oracle, START).expect("it may be banned");
    subscriber.mirror(&store, START, &of_a).expect("what it has is hidden, whatever it is");
    fails(subscriber.mirror(&store, START, &BTreeSet::new()), "bans: a is not banned");
    // The entry was deleted meanwhile. An event must report this after the ban is lifted.
    let lifted = of_member(kind::MEMBER_UNBANNED, &life, MemberStatus::Alive, 1);
    subscriber.check(&lifted, &oracle, START).expect("the ban may be lifted");
    fails(subscriber.mirror(&store, START, &BTreeSet::new()), "mirror");
    subscriber.check(&deleted(&life, 2), &oracle, START).expect("it is told");
    subscriber.mirror(&store, START, &BTreeSet::new()).expect("both have nothing");
}

#[test]
fn ignored_ban_is_reported() {
    let banned = bans::View {
        id: "a".into(),
        state: NodeState::Joined,
        banned: BTreeSet::from(["b".to_owned()]),
        members: vec![("a".into(), MemberStatus::Alive), ("b".into(), MemberStatus::Banned)],
        seen: BTreeSet::from(["a".to_owned()]),
        refuses: false,
    };
    bans::heeded(&banned).expect("b is hidden");
    let alive = bans::View { members: vec![("b".into(), MemberStatus::Alive)], ..banned.clone() };
    fails(bans::heeded(&alive), "bans: a ban of b stands");
    let gone = bans::View { members: vec![("b".into(), MemberStatus::Dead)], ..banned.clone() };
    bans::heeded(&gone).expect("it may end, banned or not");
    let lifted = bans::View { banned: BTreeSet::new(), ..banned.clone() };
    fails(bans::heeded(&lifted), "bans: b is banned at a, where no ban stands");
    let seen = bans::View { seen: BTreeSet::from(["b".to_owned()]), ..banned.clone() };
    fails(bans::heeded(&seen), "bans: entries of b");
    for (state, stands, refuses, right) in [
        (NodeState::Banned, true, true, true),
        (NodeState::Joined, true, true, false),
        (NodeState::Banned, true, false, false),
        (NodeState::Banned, false, true, false),
        (NodeState::Joined, false, true, false),
        (NodeState::Joined, false, false, true),
        (NodeState::Leaving, true, false, true),
    ] {
        let stands = if stands { BTreeSet::from(["a".to_owned()]) } else { BTreeSet::new() };
        let own = bans::View {
            state,
            banned: stands,
            members: Vec::new(),
            seen: BTreeSet::new(),
            refuses,
            ..banned.clone()
        };
        assert_eq!(bans::heeded(&own).is_ok(), right, "{own:?}");
    }
}

#[test]
fn differing_bans_are_reported() {
    let ban = bans::Ban { id: "x".into(), by: "a".into() };
    let by_another = bans::Ban { by: "b".into(), ..ban.clone() };
    let views = |other: &[bans::Ban]| {
        [("a".to_owned(), vec![ban.clone()]), ("b".to_owned(), other.to_vec())]
    };
    bans::agree(&views(std::slice::from_ref(&ban)), None).expect("they agree");
    bans::agree(&views(std::slice::from_ref(&ban)), Some(std::slice::from_ref(&ban)))
        .expect("as they should");
    fails(bans::agree(&views(&[]), None), "bans");
    fails(bans::agree(&views(&[by_another]), None), "bans");
    fails(bans::agree(&views(std::slice::from_ref(&ban)), Some(&[])), "bans: [Ban");
}

/// Checks the views that [`bans::check`] reads from a world, and the bans that it sets.
#[test]
fn ban_check_judges_views_of_world() {
    let mut world = at_rest(3, Network::default(), 4);
    bans::check(&world, Some(&[])).expect("nobody is banned");
    bans::ban(&mut world, 0, "m1");
    fails(bans::check(&world, None), "bans: ");
    let stands = [bans::Ban { id: "m1".into(), by: "m0".into() }];
    bans::until(&mut world, &stands).expect("all hear of it");
    assert_eq!(checks::difference(&world), None, "who is banned takes part");
    world.run(60 * SECOND);
    membership::check(&world, Bounds { back: SECOND, gone: SECOND })
        .expect("who is banned is not left out");
    let banned = world.nodes[2].store.members.get(world.nodes[1].nonce).expect("it is there");
    world.nodes[2].store.members.put(MemberView { status: MemberStatus::Alive, ..banned });
    fails(bans::check(&world, Some(&stands)), "bans: a ban of m1 stands at m2");
    world.partition(&[3]);
    bans::unban(&mut world, 0, "m1");
    fails(bans::until(&mut world, &[]), "bans: ");
    bans::ban(&mut world, 1, "m1");
    fails(checks::order(&mut world), "bans: m1 cannot ban m1");
}

#[test]
fn damage_after_attack_is_reported() {
    let mut world = at_rest(4, Network::default(), 3);
    aftermath::unharmed(&mut world).expect("nothing has happened");
    world.nodes[1].udp_blocked = true;
    fails(aftermath::readable(&mut world), "muted: ");
    fails(aftermath::quiet(100), "noise: 100 ");
}

#[test]
fn number_sealed_twice_is_found() {
    let packet = |salt: u64, number: u32| {
        let mut bytes = sealed::begin(1, 2, LifeId(7), LifeId(9));
        bytes.resize(sealed::OVERHEAD, 0);
        bytes[24..32].copy_from_slice(&salt.to_le_bytes());
        bytes[32..36].copy_from_slice(&number.to_le_bytes());
        bytes
    };
    let mut seals = Seals::default();
    for (stream, salt, number) in [(false, 1, 1), (false, 1, 2), (true, 1, 1), (false, 2, 1)] {
        assert_eq!(seals.check(stream, &packet(salt, number)), None);
    }
    let error = seals.check(false, &packet(1, 2)).unwrap();
    assert!(error.starts_with("seals: "), "{error}");
}

#[test]
fn consensus_that_is_not_so_is_found() {
    assert_eq!(agreement::compare("m1", Some(1), Some(1)), Ok(()));
    assert_eq!(agreement::compare::<i32>("m1", None, None), Ok(()));
    for (reported, expected) in [(Some(1), None), (None, Some(1)), (Some(1), Some(2))] {
        fails(agreement::compare("m1", reported, expected), "consensus");
    }
}

#[test]
fn consensus_on_value_that_a_member_never_had_is_found() {
    let written = |of_b: &[u64]| -> consensus::Written {
        [("a".into(), [1, 2].into()), ("b".into(), of_b.iter().copied().collect())].into()
    };
    assert_eq!(consensus::is_real(Some(2), &written(&[2, 3])), Ok(()));
    assert_eq!(consensus::is_real(None, &written(&[2, 3])), Ok(()));
    for (agreed, of_b) in [(Some(1), &[2][..]), (None, &[3]), (None, &[])] {
        fails(consensus::is_real(agreed, &written(of_b)), "false consensus");
    }
}

#[test]
fn missing_or_wrong_event_of_topology_is_found() {
    let listed = |version, life| (version, vec![LifeId(life)]);
    assert_eq!(topology::is_reported(&listed(3, 1), &listed(3, 1), 9 * SECOND), Ok(()));
    assert_eq!(topology::is_reported(&listed(1, 1), &listed(3, 2), SECOND), Ok(()));
    fails(topology::is_reported(&listed(1, 1), &listed(3, 1), 2 * SECOND), "topology");
    fails(topology::is_reported(&listed(3, 1), &listed(3, 2), SECOND), "topology");
}

#[test]
fn observer_with_stale_view_is_found() {
    let (joined, starting) = (NodeState::Joined, NodeState::Starting);
    assert_eq!(observing::admits_silence("o", (joined, true), 4 * SECOND), Ok(()));
    assert_eq!(observing::admits_silence("o", (starting, false), 6 * SECOND), Ok(()));
    for claimed in [(joined, false), (starting, true)] {
        fails(observing::admits_silence("o", claimed, 6 * SECOND), "unserved");
    }
    assert_eq!(observing::drops_ghost("o", "m1", 9 * SECOND), Ok(()));
    fails(observing::drops_ghost("o", "m1", 11 * SECOND), "ghosts");

    let mut world = at_rest(1, Network::default(), 2);
    world.set(1, "k", b"old", None);
    let observer = world.start("o", &[0], |s| s.observer = true);
    fails(observing::at_rest(&world), "observers");
    world.run(SECOND);
    assert_eq!(observing::at_rest(&world).and(observing::is_current(&world, observer)), Ok(()));
    world.set(1, "k", b"new", None);
    fails(observing::is_current(&world, observer), "outdated");
}

#[test]
fn delivery_that_is_not_so_is_found() {
    let mut world = at_rest(1, Network::default(), 3);
    let seq = world.set(0, "k", b"v", None).expect("the node runs");
    let present = agreement::present(&world.nodes[0]);
    let proof = |world: &World| agreement::delivery(world, 0, ("k", seq), &present);
    fails(proof(&world), "delivery");
    world.run(SECOND);
    assert_eq!(proof(&world), Ok(()));
}

#[test]
fn proof_that_is_not_so_is_found() {
    use cluster_gossip::model::Holders;

    use super::proofs::{Written, check};
    let mut world = at_rest(1, Network::default(), 3);
    world.set(0, "gone", b"v", None);
    world.run(SECOND);
    assert!(world.delete(0, "gone"));
    let deleted = Written::Key("gone".into(), world.nodes[0].store.last_seq());
    let replaced = Written::Key("k".into(), world.set(0, "k", b"1", None).expect("it runs"));
    world.set(0, "k", b"2", None);
    let writes = [deleted, replaced, Written::Appended(world.append(0, 9, 8).expect("it runs"))];
    let present = agreement::present(&world.nodes[0]);
    let named = Holders::Members(vec!["m2".into()]);
    let all = [Holders::All, Holders::Majority, Holders::Count(2), named];
    let cases = || writes.iter().flat_map(|written| all.iter().map(move |by| (written, by)));
    cases().for_each(|case| fails(check(&world, 0, case, &present, &present), "proofs"));
    // The world checks by itself, after the step in which a wait ends.
    let outcome = world.wait_held(0, writes[1].clone(), Holders::All);
    outcome.set(None).expect("it is open");
    world.call(0, |_, _| ());
    fails(checks::order(&mut world), "proofs");
    world.run(SECOND);
    cases().for_each(|case| assert_eq!(check(&world, 0, case, &present, &[]), Ok(())));
}

#[test]
fn outdated_merged_view_is_found() {
    let mut world = at_rest(1, Network::default(), 2);
    let mut view = checks::merged::MergedView::new(&world, 0, 100, Merge::Sum);
    world.set_int(1, "n", 3);
    world.run(SECOND);
    fails(view.check(&world), "merged: ");
    assert_eq!(view.take(&world).and_then(|()| view.check(&world)), Ok(()));
}

#[test]
fn events_that_do_not_add_up_to_get_are_reported() {
    use cluster_gossip::model::event::view_change::{ADDED, REMOVED};

    let store = at_rest(1, Network::default(), 1).nodes[0].store.clone();
    let ghost = entry(&life("gone", 9), "k", 1, Some(b"v"));
    let told = |kind, code| Event { code, ..event(kind, Some(ghost.clone()), None) };
    let mut table = super::events::Table::default();
    table.add(&told(kind::ENTRY_CHANGED, ADDED)).expect("it is new");
    fails(table.equals(&store, START), "events");
    fails(table.add(&told(kind::ENTRY_CHANGED, ADDED)), "events");
    table.add(&told(kind::ENTRY_DELETED, REMOVED)).expect("it was there");
    table.equals(&store, START).expect("both are empty");
}

#[test]
fn expired_copy_in_events_matches_only_the_same_write() {
    let mut world = at_rest(1, Network::default(), 1);
    world.set(0, "k", b"v", Some(60 * SECOND));
    let (store, now) = (world.nodes[0].store.clone(), world.now);
    let stored = store.get_prefix(now, None, "k", false)[0].entry.clone();
    let compare = |seq| {
        let head = EntryHead { expires: now, ..head(&stored.head().life, "k", seq) };
        let expired = Entry::new(head, "k", b"v");
        let code = cluster_gossip::model::event::view_change::ADDED;
        let mut table = super::events::Table::default();
        table.add(&Event { code, ..event(kind::ENTRY_CHANGED, Some(expired), None) })?;
        table.equals(&store, now)
    };
    assert_eq!(compare(stored.seq()), Ok(()));
    fails(compare(stored.seq() + 1), "events");
}

#[test]
fn frames_and_mechanisms_that_never_ran_are_missing() {
    use super::coverage::Coverage;

    let none = Coverage::default().missing();
    let frames = none.iter().filter(|name| name.starts_with("frames_sent_"));
    assert_eq!(frames.count(), cluster_gossip::wire::frame::kind::ALL.len());
    let calm = Coverage::of(&at_rest(1, Network::default(), 3));
    let missing = Coverage::sum([&calm, &Coverage::default()]).missing();
    assert!(missing.contains(&"frames_sent_group") && missing.contains(&"members_revived"));
    assert!(!missing.contains(&"frames_sent_ping"));
}
