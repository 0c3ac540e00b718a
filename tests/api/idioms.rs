//! What Rust programmers expect of a crate: conversions, common traits, causes of errors.

use std::borrow::Cow;
use std::error::Error as _;
use std::fmt::Debug;
use std::io;
use std::sync::Arc;

use cluster_gossip::{
    BanOptions, Config, Error, ErrorKind, EventKinds, Filter, Holders, Level, Merge, Node,
    NodeState, Value,
};
use futures_core::FusedStream;

use crate::node::open;

fn stored(node: &Node, value: impl TryInto<Value, Error: Into<Error>>) -> Value {
    node.set("k", value).unwrap();
    node.value(node.id(), "k").unwrap().unwrap()
}

#[test]
fn each_number_type_reads_back_exactly() {
    let node = open(&[]);
    macro_rules! check {
        ($($type:ty: $($number:expr),*;)*) => {$($({
            let number: $type = $number;
            assert_eq!(<$type>::try_from(stored(&node, number)), Ok(number));
        })*)*};
    }
    check! {
        i8: i8::MIN; i16: i16::MIN; i32: i32::MIN; i64: i64::MIN, i64::MAX; isize: isize::MIN;
        u8: u8::MAX; u16: u16::MAX; u32: u32::MAX; u64: (1 << 53) + 1, (1 << 63) - 1; usize: 7;
        i128: -(1 << 63); u128: 7; f32: 0.1, f32::MAX, f32::INFINITY; f64: 0.1;
        bool: true; char: 'é';
    }
    assert_eq!([stored(&node, 5), stored(&node, 0.1)], [Value::Int(5), Value::Double(0.1)]);
    assert_eq!(u64::try_from(Value::Double(1e19)), Ok(10_000_000_000_000_000_000));
    assert_eq!(f32::try_from(Value::Double(0.1)), Ok(0.1));
    for inexact in [Value::Double(1e-300), Value::Double(1e300), Value::Int((1 << 24) + 1)] {
        assert_eq!(f32::try_from(inexact).unwrap_err().kind(), ErrorKind::WrongType);
    }
}

#[test]
fn integer_beyond_i64_is_refused_by_each_write() {
    let node = open(&[]);
    for result in [
        node.set("k", 1u64 << 63),
        node.set("k", i128::MIN),
        node.append("k", u128::MAX, 1),
        node.set_and_wait("k", u64::MAX, Holders::All, None),
    ] {
        assert_eq!(result.unwrap_err().kind(), ErrorKind::InvalidArgument);
    }
    assert!(node.get("k").unwrap().is_empty());
}

#[test]
#[allow(clippy::needless_borrows_for_generic_args, reason = "references are the subject")]
fn owned_and_borrowed_forms_are_set() {
    let (node, text, bytes) = (open(&[]), String::from("text"), vec![1u8, 2]);
    let shared = Arc::<str>::from("text");
    for value in [stored(&node, &text), stored(&node, Cow::from("text")), stored(&node, shared)] {
        assert_eq!(String::try_from(stored(&node, &value)).unwrap(), text);
    }
    for value in [stored(&node, &bytes), stored(&node, &[1, 2]), stored(&node, vec![1, 2])] {
        assert_eq!(Vec::try_from(value).as_ref(), Ok(&bytes));
    }
    assert_eq!([stored(&node, &7u64), stored(&node, &7i32)], [Value::Int(7), Value::Int(7)]);
}

#[test]
fn set_and_wait_async_ends_when_the_other_member_holds_the_value() {
    let a = open(&[]);
    let b = open(&[("seeds", &a.address().unwrap().to_string())]);
    a.wait_for_members(2, None).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let writer = a.clone();
    let task = async move { writer.set_and_wait_async("k", 7usize, Holders::All).await };
    let seq = runtime.block_on(runtime.spawn(task)).unwrap().unwrap();
    assert_eq!(b.entry(a.id(), "k").unwrap().map(|entry| entry.seq()), Some(seq));
}

#[test]
fn closed_node_and_ended_stream_say_so() {
    let node = open(&[]);
    let mut changes = node.changes(Filter::entries()).unwrap();
    assert!(!node.is_closed());
    node.clone().close_nowait().unwrap();
    assert!(node.is_closed());
    assert_eq!(changes.by_ref().count(), 1);
    assert!(changes.into_stream().is_terminated());
}

#[test]
fn errors_have_the_cause_of_the_system() {
    let node = open(&[]);
    let cause = |config: Config| {
        let error = Node::open(&config).unwrap_err();
        assert_eq!(error.clone(), Error::new(error.status(), error.message()));
        let kind = error.source().unwrap().downcast_ref::<io::Error>().unwrap().kind();
        assert_eq!(io::Error::from(error).kind(), kind);
        kind
    };
    assert_eq!(cause(Config::new().bind(node.address().unwrap())), io::ErrorKind::AddrInUse);
    assert_eq!(
        cause(Config::new().bind("127.0.0.1:0").keys_file("no/such/file")),
        io::ErrorKind::NotFound
    );
    assert!(node.set("", 1).unwrap_err().source().is_none());
}

#[test]
fn types_display_as_one_line() {
    let node = open(&[("id", "a"), ("name", "first")]);
    let mut changes = node.changes(Filter::entries()).unwrap();
    node.set("k", "one\ntwo").unwrap();
    assert_eq!(changes.next().unwrap().to_string(), "entry_changed: k of a = one\\ntwo");
    let me = node.me().unwrap();
    assert_eq!(me.to_string(), format!("first (a) at {}", me.address()));
    node.ban_with("b", BanOptions::new().reason("disk full")).unwrap();
    assert_eq!(node.bans().unwrap()[0].to_string(), "b, banned by a: disk full");
    let words = format!("{:7}|{} {} {}", me.status(), NodeState::Alone, Level::Warn, Merge::Max);
    assert_eq!(words, "alive  |alone warn max");
    assert_eq!(ErrorKind::IdTaken.to_string(), "id_taken");
    assert_eq!(format!("{:.1} {}", Value::from(0.75), Value::from(b"xy")), "0.8 (2 bytes)");
}

#[test]
fn host_can_derive_debug_with_changes_and_combine_kinds() {
    let mut kinds = EventKinds::SYNCED;
    kinds |= EventKinds::MEMBER_DEAD;
    assert!(kinds.contains(EventKinds::SYNCED) && !kinds.contains(EventKinds::MEMBERS));
    let changes = open(&[]).changes(kinds).unwrap();
    let stream: &dyn Debug = &changes.into_stream();
    assert!(format!("{stream:?}").contains("Changes"));
}
