//! Passes random bytes to every decoder. No decoder may panic, and a decoded frame must survive
//! encoding.
#![no_main]

use cluster_gossip::wire::frame::{Frame, kind};
use cluster_gossip::wire::{compress, packet, value};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    if let Ok((_, frames)) = packet::open(bytes, packet::cluster_tag("fuzz")) {
        let _ = frames.count();
    }
    for name in [
        "StringValue",
        "BoolValue",
        "Int64Value",
        "DoubleValue",
        "BytesValue",
        "UInt64Value",
        "FloatValue",
    ] {
        let _ = value::read(&format!("type.googleapis.com/google.protobuf.{name}"), bytes, false);
    }

    // The first byte selects the kind of frame. Some numbers belong to no kind.
    let [number, body @ ..] = bytes else { return };
    let number = usize::from(*number) % (usize::from(kind::ALL[kind::ALL.len() - 1].0) + 2);
    let Ok(frame) = Frame::decode(number as u8, body) else { return };
    let encoded = frame.encode();
    let again = Frame::decode(frame.kind(), &encoded).expect("an encoded frame can be decoded");
    assert_eq!(format!("{again:?}"), format!("{frame:?}"));
    match frame {
        Frame::Segment(segment) => {
            assert!(
                segment.entries().all(|e| e.seq > segment.head.from && e.seq <= segment.head.to)
            );
        }
        Frame::Compressed(body) => _ = compress::decompress(body, 1 << 20),
        _ => {}
    }
});
