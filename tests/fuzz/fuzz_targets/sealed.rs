//! Opens random bytes as sealed packets, and genuine packets with a change. Only an unchanged one
//! may open.
#![no_main]

use cluster_gossip::model::LifeId;
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::wire::packet;
use cluster_gossip::wire::sealed::{self, FIRST, Head, Root};
use libfuzzer_sys::fuzz_target;

const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

/// The frames of a packet, if it opens.
fn open(root: &Root, is_message: bool, bytes: &[u8]) -> Option<Vec<u8>> {
    let Head { sender, salt, .. } = sealed::read_head(bytes, packet::cluster_tag("fuzz")).ok()?;
    let mut plain = Vec::new();
    let is_genuine = if is_message {
        let begin = &bytes[..bytes.len().min(FIRST)];
        root.is_genuine(begin, bytes.len()) && root.open_message(bytes, &mut plain)
    } else {
        sealed::open_datagram(&root.datagrams(sender, salt), bytes, &mut plain)
    };
    is_genuine.then_some(plain)
}

fuzz_target!(|input: &[u8]| {
    let ring = KeyRing::parse(KEY).expect("a good key");
    let root = Root::new(ring.iter().next().expect("one key"), "fuzz");
    assert_eq!((open(&root, false, input), open(&root, true, input)), (None, None));

    // The first byte selects the kind of packet, two the place of the change, and one the change.
    let [kind, low, high, change, frames @ ..] = input else { return };
    let is_message = kind % 2 == 1;
    let mut bytes = sealed::begin(root.id, packet::cluster_tag("fuzz"), LifeId(7), LifeId(9));
    // A long message has several records.
    (0..=kind / 2).for_each(|_| bytes.extend_from_slice(frames));
    let plain = bytes[sealed::HEAD..].to_vec();
    if is_message {
        root.seal_message(&mut bytes, 5, 6);
    } else {
        root.seal_datagram(&root.datagrams(LifeId(7), 5), &mut bytes, 5, 6);
    }
    let place = usize::from(u16::from_le_bytes([*low, *high])) % bytes.len();
    bytes[place] ^= change;
    assert_eq!(open(&root, is_message, &bytes), (*change == 0).then_some(plain));
});
