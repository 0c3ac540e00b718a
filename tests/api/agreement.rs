//! Consensus, topology and proof of delivery in the Rust API.

use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Context, Wake, Waker};
use std::time::Duration;

use cluster_gossip::{
    Agreement, Config, Entry, ErrorKind, Event, EventKinds, Holders, Node, Value,
};

/// Timeout of every wait that must end for another reason.
const LONG: Option<Duration> = Some(Duration::from_secs(60));

const NOW: Option<Duration> = Some(Duration::ZERO);

/// Opens two nodes that know each other.
fn pair(cluster: &str) -> [Node; 2] {
    let open = |id, seed| {
        let config = Config::new().cluster(cluster).id(id).bind("127.0.0.1:0").seeds(seed);
        Node::open(&config).unwrap()
    };
    let first = open("a", None);
    let second = open("b", first.address().ok());
    for node in [&first, &second] {
        node.wait_for_members(2, LONG).unwrap();
        node.wait_synced(LONG).unwrap();
    }
    [first, second]
}

#[test]
fn members_agree_change_and_disagree() {
    let [a, b] = pair("agree");
    let schema = a.consensus("schema").unwrap();
    let mut changes = schema.changes().unwrap();
    let mut next = || changes.next_timeout(LONG.unwrap()).unwrap();
    let error = schema.wait(NOW).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Timeout);
    assert!(error.message().contains("schema"), "{error}");
    a.set("schema", 1).unwrap();
    b.set("schema", 1).unwrap();
    assert_eq!(schema.wait(LONG).unwrap().member(), "a");
    assert!(matches!(next(), Event::ConsensusReached(entry) if entry.value() == Some(1.into())));
    // An own set ends the agreement before it returns.
    a.set("schema", 2).unwrap();
    assert!(schema.entry().unwrap().is_none());
    assert!(matches!(next(), Event::ConsensusLost));
    let error = schema.wait_next(NOW).unwrap_err();
    assert!(error.message().contains('b'), "{error}");
    b.set("schema", 2).unwrap();
    assert_eq!(schema.wait(LONG).unwrap().value(), Some(2.into()));
    a.leave(None).unwrap();
    assert_eq!(schema.wait_next(LONG).unwrap_err().kind(), ErrorKind::Left);
}

#[test]
fn dropped_consensus_ends_its_changes() {
    let node = Node::open(&Config::new().bind("127.0.0.1:0")).unwrap();
    let consensus = node.consensus("k").unwrap();
    let mut changes = consensus.changes().unwrap();
    drop(consensus);
    let mut next = || changes.next_timeout(LONG.unwrap());
    assert!(matches!(next(), Some(Event::ConsensusLost)));
    assert!(matches!(next(), Some(Event::Closed(_))));
    assert!(next().is_none());
}

#[test]
fn parts_agree_by_field_and_by_function() {
    let [a, b] = pair("parts");
    let first = |entry: &Entry| match entry.value() {
        Some(Value::Text(text)) => text.get(..1).map(|part| part.as_bytes().to_vec()),
        _ => None,
    };
    let letter = a.consensus(Agreement::computed("name", first).members_min(2)).unwrap();
    let whole = a.consensus(Agreement::on("name").members_min(2)).unwrap();
    let field = a.consensus(Agreement::on_field("number", "1").and_field("twin", "1")).unwrap();
    a.set("name", "red").unwrap();
    b.set("name", "raw").unwrap();
    letter.wait(LONG).unwrap();
    assert!(whole.entry().unwrap().is_none());
    for node in [&a, &b] {
        node.set("number", 7).unwrap();
        assert!(field.entry().unwrap().is_none());
        node.set("twin", 7).unwrap();
    }
    field.wait(LONG).unwrap();
    let kind = |on: Agreement| a.consensus(on).unwrap_err().kind();
    assert_eq!(kind(Agreement::on_field("k", "a")), ErrorKind::InvalidArgument);
    assert_eq!(kind(Agreement::on("")), ErrorKind::InvalidKey);
}

#[test]
fn panic_in_a_part_leaves_the_other_entries_computed() {
    let [a, b] = pair("panic");
    let part = |entry: &Entry| Some(entry.value()?.as_int().unwrap().to_ne_bytes().to_vec());
    let consensus = a.consensus(Agreement::computed("k", part)).unwrap();
    a.set("k", "no number").unwrap();
    b.set("k", 1).unwrap();
    let start = std::time::Instant::now();
    loop {
        let missing = consensus.wait(NOW).unwrap_err();
        let text = missing.message();
        if text.contains("1 of 2 has an entry \"k\" without that part") && text.contains("(a)") {
            break;
        }
        assert!(start.elapsed() < LONG.unwrap(), "{missing}");
        std::thread::sleep(Duration::from_millis(1));
    }
    a.set("k", 1).unwrap();
    consensus.wait(LONG).unwrap();
}

#[test]
fn computed_consensus_refuses_to_wait_in_a_callback() {
    let node = Node::open(&Config::new().bind("127.0.0.1:0")).unwrap();
    let part = |_: &Entry| None;
    let consensus = node.consensus(Agreement::computed("k", part)).unwrap();
    let plain = node.consensus("k").unwrap();
    let (sender, receiver) = std::sync::mpsc::channel();
    let _called = node
        .on_change(EventKinds::ENTRY_CHANGED, move |_| {
            let kind = |error: cluster_gossip::Error| error.kind();
            let waits = [
                consensus.wait(NOW).map_err(kind).err(),
                consensus.wait_next(LONG).map_err(kind).err(),
                plain.wait(LONG).map_err(kind).err(),
            ];
            sender.send(waits).unwrap();
        })
        .unwrap();
    node.set("k", 1).unwrap();
    let waits = receiver.recv_timeout(LONG.unwrap()).unwrap();
    assert_eq!(waits, [Some(ErrorKind::Timeout), Some(ErrorKind::WouldDeadlock), None]);
}

#[test]
fn topology_agrees_and_ends_with_its_members() {
    let [a, b] = pair("topology");
    let changes = a.changes(EventKinds::TOPOLOGY).unwrap();
    let topology = a.topology().unwrap();
    assert_eq!(topology.members().len(), 2);
    assert!(topology.member("b").is_some() && topology.joined().is_empty());
    a.consensus(Agreement::topology().members_min(2)).unwrap().wait(LONG).unwrap();
    let error = a.wait_topology(&topology, NOW).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Timeout);
    b.close().unwrap();
    a.wait_topology(&topology, LONG).unwrap();
    assert!(a.topology().unwrap().version() > topology.version());
    // The first event may be about the join.
    let left = changes.filter_map(|event| match event {
        Event::Topology { topology, .. } => topology.left().pop(),
        _ => None,
    });
    assert_eq!({ left }.next().unwrap().id(), "b");
}

#[test]
fn delivery_is_proven_or_says_who_is_missing() {
    let [a, b] = pair("held");
    let seq = a.set_and_wait("k", "v", Holders::All, LONG).unwrap();
    assert_eq!(b.get("k").unwrap().len(), 1);
    a.wait_held(seq, Holders::Members(vec!["b".to_owned()]), LONG).unwrap();
    let fails = |seq, holders| a.wait_held(seq, holders, NOW).unwrap_err();
    assert_eq!(fails(seq, Holders::Count(3)).kind(), ErrorKind::Timeout);
    assert_eq!(fails(seq + 100, Holders::All).kind(), ErrorKind::InvalidArgument);
    let unknown = fails(seq, Holders::Members(vec!["x".to_owned()]));
    assert_eq!(unknown.kind(), ErrorKind::NotFound);
    assert!(unknown.message().contains('x'), "{unknown}");
    // A member that has ended without leaving holds nothing new until it is declared dead.
    b.close().unwrap();
    a.set_and_wait("k", "w", Holders::All, LONG).unwrap();
}

#[test]
fn deletes_and_appends_have_a_proof() {
    let [a, b] = pair("held-writes");
    a.set_and_wait("k", "v", Holders::All, LONG).unwrap();
    a.wait_held(a.delete("k").unwrap(), Holders::All, LONG).unwrap();
    assert!(b.get("k").unwrap().is_empty());
    let position = a.append("log", "first", 0).unwrap();
    a.wait_held(position, Holders::All, LONG).unwrap();
    let read = |after| b.read_journal("a", "log", after, 9).unwrap();
    assert_eq!(read(0)[0].seq(), position);
    let of_other_life = position ^ 1 << 62;
    let refused = a.wait_held(of_other_life, Holders::All, NOW).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::InvalidArgument);
    // The first read waits for the answer of the member, but only for a moment.
    let found = std::iter::repeat_with(|| read(of_other_life)).take(1 << 26).flatten().next();
    assert!(found.is_some_and(|entry| entry.gap()));
    a.wait_held(a.delete_journal_seq("log").unwrap(), Holders::All, LONG).unwrap();
    assert!(read(0).is_empty());
}

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A task whose waker polls it at once, in the thread that wakes it.
struct PolledAtOnce(Mutex<Option<Task>>);

impl Wake for PolledAtOnce {
    fn wake(self: Arc<Self>) {
        let waker = Waker::from(self.clone());
        let mut task = self.0.lock().unwrap();
        let poll = |task: &mut Task| task.as_mut().poll(&mut Context::from_waker(&waker));
        if task.as_mut().is_some_and(|task| poll(task).is_ready()) {
            *task = None;
        }
    }
}

/// The waker calls the node again, so no lock may be held then.
#[test]
fn waker_that_polls_at_once_blocks_no_set() {
    let [a, b] = pair("inline");
    b.set("k", 1).unwrap();
    let (ended, end) = mpsc::channel();
    let consensus = a.consensus("k").unwrap();
    let done = ended.clone();
    let wait = async move {
        let value = consensus.wait_async().await.unwrap().value() == Some(1.into());
        done.send(value).unwrap();
    };
    Arc::new(PolledAtOnce(Mutex::new(Some(Box::pin(wait))))).wake();
    let setter = a.clone();
    std::thread::spawn(move || ended.send(setter.set("k", 1).is_ok()));
    for _ in ["the set", "the wait"] {
        assert!(end.recv_timeout(LONG.unwrap()).unwrap());
    }
}

/// The other node may need the thread that has called the waker.
#[test]
fn waker_that_polls_at_once_cannot_wait_for_a_close() {
    let [a, b] = pair("inline-close");
    let (ended, end) = mpsc::channel();
    let (consensus, other) = (a.consensus("k").unwrap(), b.clone());
    let wait = async move {
        consensus.wait_async().await.unwrap();
        ended.send(other.close().map_err(|error| error.kind())).unwrap();
    };
    Arc::new(PolledAtOnce(Mutex::new(Some(Box::pin(wait))))).wake();
    [&a, &b].into_iter().for_each(|node| _ = node.set("k", 1).unwrap());
    assert_eq!(end.recv_timeout(LONG.unwrap()).unwrap(), Err(ErrorKind::WouldDeadlock));
    b.close().unwrap();
}

#[test]
fn member_that_has_banned_the_owner_is_no_holder() {
    // The ban races with the write, which fails if the ban is first.
    for _ in 0..20 {
        let [a, b] = pair("banned holder");
        b.ban("a").unwrap();
        let held = a.set("k", 1).and_then(|seq| a.wait_held(seq, Holders::Count(2), LONG));
        assert_eq!(held.unwrap_err().kind(), ErrorKind::Banned);
    }
}
