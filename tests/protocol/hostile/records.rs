//! Forged records and requests: false addresses, incarnations and generations.

use std::net::SocketAddr;

use cluster_gossip::model::{LifeId, MemberStatus};
use cluster_gossip::wire::compress::compress;
use cluster_gossip::wire::frame::{self, Join, Record};
use cluster_gossip::wire::packet;
use gossip_sim::faults::forge::{Forger, raw, record_of_nobody};
use gossip_sim::run::{MS, SECOND, all_hold, at_rest};
use gossip_sim::world::{Network, Start, World};

use crate::helpers::{forged, known_record, tell, until_dead};

/// A member with IPv6 only sends to one that advertises IPv4 where that sends from. A forged packet
/// does not change that.
#[test]
fn forged_packet_does_not_redirect_detour() {
    let mut world = World::new(1, Network::default());
    let v6 = |n: u16| SocketAddr::from(([0xfd00, 0, 0, 0, 0, 0, 0, n], 4000));
    world.start("m0", &[], |_| ());
    world.set_other_address(0, Some(v6(0)));
    let (id, seeds) = ("m1".into(), vec![v6(0).to_string()]);
    let only_v6 = world.spawn(Start { id, address: Some(v6(1)), seeds, back_ms: 0 }, |_| ());
    world.set_other_address(only_v6, None);
    assert!(world.run_until(10 * SECOND, 10 * MS, World::converged));
    let forger = Forger { life: world.nodes[0].nonce, address: v6(9) };
    let mut sent = 0;
    for round in 0..50 {
        sent += forger.send(&mut world, only_v6, &[raw(&frame::Frame::Padding(20))]);
        world.set(only_v6, "k", &[round; 200], None);
        world.run(100 * MS);
    }
    let astray = world.astray(forger.address).bytes;
    assert!(astray <= sent as u64, "{astray} B for {sent} B");
}

#[test]
fn reply_to_one_datagram_is_no_larger() {
    let mut world = at_rest(1, Network::default(), 2);
    let record = record_of_nobody("x", LifeId(4711), ([10, 9, 9, 9], 999).into());
    let join =
        (frame::kind::JOIN, frame::Frame::Join(Join { token: 0, record: record.clone() }).encode());
    let mut plain = Vec::new();
    (0..8000).for_each(|_| packet::put_frame(&mut plain, join.0, &join.1));
    let bomb = vec![(frame::kind::COMPRESSED, compress(&plain).unwrap())];
    for frames in [vec![join.clone()], vec![join; 30], bomb] {
        let bytes = forged(LifeId(4711), LifeId::NONE, &frames);
        let before = world.traffic.datagram_bytes;
        world.inject(0, record.address, &bytes);
        let answer = world.traffic.datagram_bytes - before;
        assert!(answer <= bytes.len() as u64, "{answer} B for {} B", bytes.len());
    }
}

#[test]
fn unproven_record_does_not_change_address() {
    for (seed, elsewhere) in [(1, None), (2, Some(3)), (3, None)] {
        let mut world = at_rest(seed, Network::default(), 8);
        let home = world.nodes[1].address;
        // The forged address belongs to nobody, or to another member.
        let elsewhere =
            elsewhere.map_or(([10, 7, 7, 7], 7).into(), |n: usize| world.nodes[n].address);
        for status in [MemberStatus::Alive, MemberStatus::Suspect, MemberStatus::Dead] {
            let record = known_record(&world, 0, "m1");
            let record = Record {
                incarnation: 50,
                address: elsewhere,
                status,
                accuser: world.nodes[2].nonce,
                ..record
            };
            tell(&mut world, 2, 0, &record);
            for _ in 0..300 {
                world.run(10 * MS);
                for (n, node) in world.nodes[..8].iter().enumerate() {
                    let at = node.store.members.by_id("m1").map(|m| m.address);
                    assert_eq!(at, Some(home), "seed {seed}: at m{n}, {status:?}");
                }
            }
        }
        assert!(world.run_until(10 * SECOND, 100 * MS, |w| w.converged()
            && all_hold(w, "m1", MemberStatus::Alive)));
        // The member really moves, and all others must learn the new address soon.
        let address = ([10, 1, 1, 1], 5000).into();
        world.move_to(1, address);
        let followed = |w: &World| {
            (0..8)
                .all(|n| w.nodes[n].store.members.by_id("m1").is_some_and(|m| m.address == address))
        };
        assert!(world.run_until(SECOND, 10 * MS, followed), "seed {seed}");
        assert!(
            (0..8).all(|n| all_hold(&world, &format!("m{n}"), MemberStatus::Alive)),
            "seed {seed}"
        );
    }
}

#[test]
fn huge_incarnation_does_not_silence_member() {
    for incarnation in [1 << 40, (1 << 53) - 1, (1 << 63) - 1, u64::MAX] {
        for status in [MemberStatus::Alive, MemberStatus::Dead] {
            let mut world = at_rest(1, Network::default(), 5);
            let record = Record {
                incarnation,
                status,
                accuser: world.nodes[2].nonce,
                ..known_record(&world, 0, "m1")
            };
            for to in [0, 1] {
                let (dropped, doubted) =
                    (world.sum("dropped_malformed"), world.sum("claims_implausible"));
                tell(&mut world, 2, to, &record);
                assert!(
                    world.sum("dropped_malformed") + world.sum("claims_implausible")
                        > dropped + doubted
                );
            }
            world.run(2 * SECOND);
            assert!(all_hold(&world, "m1", MemberStatus::Alive), "{incarnation}, {status:?}");
            // Others must still accept the member's own records, and notice its end.
            let mut settings = (*world.nodes[1].settings).clone();
            settings.tags.insert("a".into(), "b".into());
            world.call(1, |engine, now| engine.reconfigure(now, settings.into()));
            let heard = |w: &World| {
                (0..5).all(|n| {
                    w.nodes[n].store.members.by_id("m1").is_some_and(|m| m.tags.len() == 1)
                })
            };
            assert!(world.run_until(5 * SECOND, 100 * MS, heard), "{incarnation}, {status:?}");
            world.kill(1);
            assert!(until_dead(&mut world, 1, "m1") < 3.0, "{incarnation}, {status:?}");
        }
    }
}

#[test]
fn huge_generation_does_not_lock_member_out() {
    let mut world = at_rest(1, Network::default(), 5);
    let record = Record {
        id: "late".into(),
        nonce: LifeId(4711),
        status: MemberStatus::Dead,
        ..known_record(&world, 0, "m1")
    };
    for generation in [(1 << 63) - 1, u64::MAX] {
        let dropped = world.sum("dropped_malformed");
        tell(&mut world, 2, 0, &Record { generation, ..record.clone() });
        assert_eq!(world.sum("dropped_malformed"), dropped + 2);
    }
    world.start("late", &[0], |_| ());
    assert!(world.run_until(10 * SECOND, 100 * MS, |w| w.converged()
        && all_hold(w, "late", MemberStatus::Alive)));
}
