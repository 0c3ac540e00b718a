//! Compares the verdicts with those of a real protobuf library, and lists the doubtful forms.

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use prost::Message;

use super::*;
use crate::wire::proto::cluster::{ClusterTopology, Member};

const CONFIG: &str = "type.googleapis.com/shop.Config";

fn part(path: &str, type_url: &str, bytes: &[u8]) -> Hashed {
    Hashed::field(&FieldPath::parse(path).unwrap(), type_url, bytes).expect("a message")
}

fn plain(value: Plain<'_>) -> Hashed {
    let (type_url, bytes) = value::encode(value);
    part("1", type_url, &bytes)
}

fn agree(parts: &[Hashed]) -> bool {
    parts.iter().try_fold(parts[0].print, |all, part| all.common(part.print)).is_some()
}

fn agree_on(path: &str, one: &[u8], other: &[u8]) -> bool {
    agree(&[part(path, CONFIG, one), part(path, CONFIG, other)])
}

/// Field 1 with these bytes.
fn inner(bytes: &[u8]) -> Vec<u8> {
    [&[0x0a, bytes.len() as u8], bytes].concat()
}

#[derive(Clone, PartialEq, Message)]
struct Shard {
    #[prost(int32, tag = "1")]
    weight: i32,
    #[prost(string, repeated, tag = "2")]
    names: Vec<String>,
    #[prost(sint64, repeated, tag = "3")]
    ids: Vec<i64>,
    #[prost(fixed32, optional, tag = "4")]
    limit: Option<u32>,
    #[prost(fixed64, repeated, packed = "false", tag = "5")]
    stamps: Vec<u64>,
}

/// The lists of numbers of [`Shard`], by an encoder that chooses the other form.
#[derive(Clone, PartialEq, Message)]
struct OtherShard {
    #[prost(sint64, repeated, packed = "false", tag = "3")]
    ids: Vec<i64>,
    #[prost(fixed64, repeated, tag = "5")]
    stamps: Vec<u64>,
}

#[derive(Clone, PartialEq, Message)]
struct Config {
    #[prost(message, repeated, tag = "1")]
    shards: Vec<Shard>,
    #[prost(message, optional, tag = "2")]
    main: Option<Shard>,
    #[prost(group, repeated, tag = "3")]
    groups: Vec<Shard>,
    #[prost(message, repeated, tag = "4")]
    zones: Vec<Config>,
}

/// Few values, so that fields are often equal, and often have their default.
fn shard() -> impl Strategy<Value = Shard> {
    let names = vec(select(vec![String::new(), "a".into()]), 0..3);
    let numbers = (vec(select(vec![0, -300]), 0..3), vec(0..2u64, 0..3));
    (-1..2, names, option::of(0..2u32), numbers).prop_map(
        |(weight, names, limit, (ids, stamps))| Shard { weight, names, ids, limit, stamps },
    )
}

fn config() -> impl Strategy<Value = Config> {
    let zone = vec(shard(), 0..3).prop_map(|shards| Config { shards, ..Config::default() });
    (vec(shard(), 0..3), option::of(shard()), vec(shard(), 0..3), vec(zone, 0..3))
        .prop_map(|(shards, main, groups, zones)| Config { shards, main, groups, zones })
}

/// Each path with the value that a program reads there.
fn parts_of(config: &Config) -> Vec<(String, String)> {
    let fields: [fn(&Shard) -> String; 5] = [
        |shard| format!("{:?}", shard.weight),
        |shard| format!("{:?}", shard.names),
        |shard| format!("{:?}", shard.ids),
        |shard| format!("{:?}", shard.limit),
        |shard| format!("{:?}", shard.stamps),
    ];
    let mut parts = vec![
        ("1".to_owned(), format!("{:?}", config.shards)),
        ("2".to_owned(), format!("{:?}", config.main)),
        ("3".to_owned(), format!("{:?}", config.groups)),
    ];
    for (number, field) in (1..).zip(fields) {
        let all = |shards: &[Shard]| format!("{:?}", Vec::from_iter(shards.iter().map(field)));
        let zones = Vec::from_iter(config.zones.iter().map(|zone| all(&zone.shards)));
        parts.push((format!("1.{number}"), all(&config.shards)));
        parts.push((format!("2.{number}"), all(config.main.as_slice())));
        parts.push((format!("3.{number}"), all(&config.groups)));
        parts.push((format!("4.1.{number}"), format!("{zones:?}")));
    }
    parts
}

proptest! {
    #[test]
    fn encoded_fields_agree_exactly_if_their_values_are_equal(a in config(), b in config()) {
        let bytes = (a.encode_to_vec(), b.encode_to_vec());
        for ((path, one), (_, other)) in parts_of(&a).iter().zip(parts_of(&b)) {
            prop_assert_eq!(agree_on(path, &bytes.0, &bytes.1), *one == other, "{}", path);
        }
    }

    /// Messages that follow each other are one message: lists grow, and other fields are replaced.
    #[test]
    fn joined_messages_agree_only_if_prost_reads_equal_values(
        pieces in vec(config(), 3),
        orders in vec(vec(0..3usize, 0..4), 2),
    ) {
        let joined = |order: &Vec<usize>| -> Vec<u8> {
            order.iter().flat_map(|at| pieces[*at].encode_to_vec()).collect()
        };
        let (a, b) = (joined(&orders[0]), joined(&orders[1]));
        let read = |bytes: &[u8]| parts_of(&Config::decode(bytes).unwrap());
        for ((path, one), (_, other)) in read(&a).iter().zip(read(&b)) {
            prop_assert!(!agree_on(path, &a, &b) || *one == other, "{}", path);
        }
    }

    #[test]
    fn packed_numbers_agree_with_the_same_unpacked_ones(a in shard(), b in shard()) {
        let other = OtherShard { ids: b.ids.clone(), stamps: b.stamps.clone() }.encode_to_vec();
        // One number alone does not show that the field is a list.
        let expected = a.ids == b.ids && a.ids.len() != 1;
        prop_assert_eq!(agree_on("3", &a.encode_to_vec(), &other), expected);
        let expected = a.stamps == b.stamps && a.stamps.len() != 1;
        prop_assert_eq!(agree_on("5", &a.encode_to_vec(), &other), expected);
    }
}

#[test]
fn other_encodings_of_one_value_agree() {
    let rows: [(&str, &str, &[u8], &[u8]); 8] = [
        ("long varints", "1", b"\x08\x05", b"\x88\x00\x85\x80\x00"),
        ("long length", "1", b"\x0a\x01a", b"\x0a\x81\x00a"),
        ("order of fields", "1", b"\x08\x01\x10\x07\x08\x02", b"\x10\x09\x08\x01\x08\x02"),
        ("order on the path", "1.2", &inner(b"\x08\x01\x10\x02"), &inner(b"\x10\x02\x08\x01")),
        ("a group beside it", "1", b"\x08\x05\x13\x08\x01\x14", b"\x08\x05"),
        ("order in a group", "1", b"\x0b\x08\x01\x10\x02\x0c", b"\x0b\x10\x02\x08\x81\x00\x0c"),
        ("partly packed", "1", b"\x08\x01\x0a\x02\x02\x03", b"\x0a\x03\x01\x02\x03"),
        ("packed within", "1.1", &inner(b"\x08\x01\x08\x02"), &inner(&inner(b"\x01\x02"))),
    ];
    for (name, path, one, other) in rows {
        assert!(agree_on(path, one, other), "{name}");
    }
}

#[test]
fn bytes_that_differ_in_one_reading_do_not_agree() {
    let (whole, split) = (inner(b"\x08\x05\x10\x01"), [inner(b"\x08\x05"), inner(b"\x10\x01")]);
    let rows: [(&str, &str, &[u8], &[u8]); 9] = [
        ("[0] and []", "1", b"\x08\x00", b""),
        ("[\"\"] and []", "1", b"\x0a\x00", b""),
        ("[{}] and []", "1.1", b"\x0a\x00", b""),
        ("[4, 5] and [5]", "1", b"\x08\x04\x08\x05", b"\x08\x05"),
        ("[5, 0] and [5]", "1.1", &split.concat(), &whole),
        ("[a, b] and [ab]", "1", b"\x0a\x01a\x0a\x01b", b"\x0a\x02ab"),
        ("65 and A", "1", b"\x08A", b"\x0a\x01A"),
        ("half a varint", "1", b"\x0a\x01\x81\x08\x01", b"\x0a\x02\x81\x01"),
        ("texts that look like messages", "1", &inner(b"(a0b"), &inner(b"0b(a")),
    ];
    for (name, path, one, other) in rows {
        assert!(!agree_on(path, one, other), "{name}");
    }
}

#[test]
fn packed_numbers_need_one_type_at_all_members() {
    let (numbers, text) = (b"\x08A\x08B", b"\x0a\x02AB");
    let other = "type.googleapis.com/shop.Name";
    assert!(agree(&[part("1", CONFIG, text), part("1", "x/shop.Config", numbers)]));
    assert!(agree(&[part("1", CONFIG, text), part("1", other, text)]));
    assert!(!agree(&[part("1", CONFIG, numbers), part("1", other, text)]));
    assert!(!agree(&[part("1", "", numbers), part("1", "", text)]));
    assert!(!agree(&[part("1", CONFIG, text), part("1", CONFIG, numbers), part("1", other, text)]));
    assert!(!part("1", CONFIG, numbers).equals(&part("2", CONFIG, b"\x12\x02AB")));
    assert!(!agree_on("1", &b"\x08\x01".repeat(8), &b"\x0d\x01\x01\x01\x01".repeat(2)));
}

#[test]
fn fields_of_known_types_compare_by_value() {
    for name in
        ["google.protobuf.Int32Value", "google.protobuf.Duration", "cluster.ClusterTopology"]
    {
        let field = |bytes: &[u8]| part("1", &format!("x/{name}"), bytes);
        assert!(agree(&[field(b"\x08\x04\x08\x05"), field(b"\x08\x05"), plain(Plain::Int(5))]));
        assert!(agree(&[field(b"\x08\x00"), field(b""), part("1", CONFIG, b"")]));
        assert!(!agree(&[field(b"\x08\x05\x08\x04"), field(b"\x08\x05")]));
    }
    let huge = part("1", "x/google.protobuf.UInt64Value", &u64::MAX.encode_to_vec());
    assert!(!agree(&[huge, plain(Plain::Int(-1))]));
    for (one, other) in [(Plain::Bool(true), Plain::Int(1)), (Plain::Text(""), Plain::Int(0))] {
        assert!(!agree(&[plain(one), plain(other)]), "{one:?}");
    }
}

#[test]
fn paths_of_different_lengths_compare_as_lists() {
    let member = |id: &str| Member { id: id.into(), port: 1, ..Member::default() };
    let ids = |ids: &[&str]| {
        let members = ids.iter().copied().map(member).collect();
        part("2.3", CONFIG, &ClusterTopology { members, ..Default::default() }.encode_to_vec())
    };
    let list = |bytes: &[u8]| part("1", CONFIG, bytes);
    assert!(ids(&["a", "b"]).equals(&list(b"\x0a\x01a\x0a\x01b")));
    assert!(ids(&[]).equals(&list(b"")));
    assert!(ids(&["a"]).equals(&plain(Plain::Text("a"))));
    assert!(ids(&[""]).equals(&plain(Plain::Text(""))));
    assert!(!ids(&["a", ""]).equals(&list(b"\x0a\x01a")));
    assert!(!ids(&[""]).equals(&list(b"")));
    assert!(!ids(&["", ""]).equals(&plain(Plain::Text(""))));
}

#[test]
fn whole_json_compares_by_value_and_other_values_by_bytes() {
    let json = |text: &str| Hashed::whole(value::type_url::JSON, text.as_bytes());
    assert!(agree(&[json(r#"{"a":1,"b":[2.50]}"#), json(r#"{ "b": [25e-1], "\u0061": 1.0 }"#)]));
    assert!(!agree(&[json("[9007199254740993]"), json("[9007199254740992]")]));
    assert!(agree(&[json("{"), json("{")]) && !agree(&[json("{"), json("[")]));
    assert!(!agree(&[json("1"), Hashed::whole("", b"1")]));
    assert!(!agree(&[Hashed::whole("", b"1.0"), Hashed::whole("", b"1")]));
}
