//! Paths, and values without the part. `store/consensus/equality/tests.rs` compares parts.

use prost::Message;

use super::*;
use crate::wire::proto::cluster::ClusterTopology;
use crate::wire::value::Plain;

fn hash(path: &str, type_url: &str, message: &[u8]) -> Decoded<u128> {
    Ok(FieldPath::parse(path).unwrap().hash(type_url, message)?.exact)
}

#[test]
fn path_is_numbers_with_dots() {
    assert_eq!(FieldPath::parse("1.3"), Some(FieldPath(vec![1, 3])));
    for wrong in ["", ".", "1.", "0", "+1", "a", "1.x", "536870912", "99999999999", " 1"] {
        assert_eq!(FieldPath::parse(wrong), None, "{wrong:?}");
    }
    assert!(FieldPath::parse(&["1"; PATH_MAX].join(".")).is_some());
    assert!(FieldPath::parse(&["1"; PATH_MAX + 1].join(".")).is_none());
}

#[test]
fn integer_equals_field_of_topology_and_of_plain_value() {
    for number in [0, 7, -5i64 as u64] {
        let topology = ClusterTopology { topology_hash: number, ..Default::default() };
        let (type_url, plain) = value::encode(Plain::Int(number as i64));
        let expected = Ok(hash_of_integer(number));
        assert_eq!(hash("1", "x/cluster.ClusterTopology", &topology.encode_to_vec()), expected);
        assert_eq!(hash("1", type_url, &plain), expected);
    }
}

#[test]
fn malformed_message_has_no_part() {
    assert_eq!(hash("1.2", "", &[1 << 3, 7]), Err(Malformed), "field 1 is no message");
    let deep = [vec![0x0b; 100_000], vec![0x0c; 100_000]].concat();
    for bytes in
        [&b"\x0a\x05ab"[..], b"\x08", b"\x0b", b"\x0c", b"\x0b\x14", b"\xff", b"\0\0", &deep]
    {
        assert_eq!(hash("1", "", bytes), Err(Malformed), "{:?}", &bytes[..bytes.len().min(9)]);
    }
    // As protobuf, this text is field 4 with a varint.
    assert_eq!(hash("1", value::type_url::JSON, b" 7"), Err(Malformed));
}
