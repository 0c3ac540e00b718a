//! Observers see what members see, and no member notices them.

use cluster_gossip::error::Status;
use cluster_gossip::model::{Cause, SealMode};
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::store::SetRequest;
use cluster_gossip::wire::frame::{Accusation, Frame, kind};
use cluster_gossip::wire::packet;
use gossip_sim::checks::{self, observers};
use gossip_sim::faults::forge::{Forger, raw};
use gossip_sim::faults::swarm::KEYS;
use gossip_sim::run::{MS, SECOND, at_rest, converge, must, seeds};
use gossip_sim::world::{Network, Start, World};

/// Starts observers that know only member 0.
fn observe(world: &mut World, count: usize) -> Vec<usize> {
    (0..count).map(|i| world.start(&format!("o{i}"), &[0], |s| s.observer = true)).collect()
}

/// Runs until all observers see what the members see.
fn catch_up(world: &mut World, seed: u64, seconds: u32) {
    // Until then, members may count one that has just crashed.
    let settled = |world: &World| observers::converged(world) && observers::no_trace(world).is_ok();
    let done = world.run_until(SECOND * seconds, 50 * MS, settled);
    let members = world.members();
    let different = observers::running(world)
        .into_iter()
        .find_map(|n| observers::difference(world, n, members[0]));
    if !done {
        world.describe();
        must(seed, observers::no_trace(world));
    }
    let why = different.unwrap_or_else(|| "observers: the members differ".to_owned());
    must(seed, if done { Ok(()) } else { Err(format!("{why} (after {seconds} s)")) });
    must(seed, checks::order(world));
}

/// An observer answers no probe, so its server would hold it to be dead.
#[test]
fn vote_against_an_observer_is_ignored() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 2);
        let observer = observe(&mut world, 1)[0];
        catch_up(&mut world, seed, 20);
        // No vote starts a probe of a life that has just sent a packet.
        world.pause(observer, 10 * SECOND);
        let target = world.nodes[observer].nonce;
        let vote = Frame::SuspectVote(Accusation { target, incarnation: 1, cause: Cause::Silent });
        for _ in 0..100 {
            for (from, to) in [(0, 1), (1, 0)] {
                Forger::member(&world, from).send(&mut world, to, &[raw(&vote)]);
            }
            world.run(100 * MS);
        }
        assert_eq!(world.sum("probes_failed"), 0, "seed {seed}");
    }
}

#[test]
fn observers_see_all_changes_and_leave_no_trace() {
    for seed in seeds(6) {
        let net = Network { loss: 0.05, ..Network::default() };
        let mut world = at_rest(seed, net, 12);
        world.set(3, "first", &[7; 500], None);
        let all = observe(&mut world, 20);
        catch_up(&mut world, seed, 20);
        for round in 0..40u8 {
            world.set(usize::from(round) % 12, &format!("k{}", round % 7), &[round; 300], None);
            world.delete(usize::from(round + 5) % 12, &format!("k{}", round % 5));
            world.run(30 * MS);
        }
        world.set(5, "large", &vec![1; 300_000], None);
        catch_up(&mut world, seed, 20);
        world.kill(1);
        world.leave(2);
        all[..10].iter().for_each(|observer| world.kill(*observer));
        let late = world.start("m12", &[0], |_| ());
        converge(&mut world, seed, 60 * SECOND);
        world.set(late, "late", b"v", None);
        catch_up(&mut world, seed, 20);
        world.run(10 * SECOND);
        let served =
            world.members().iter().map(|n| world.nodes[*n].metric("observers")).sum::<u64>();
        assert_eq!(served, 10, "seed {seed}: each observer is served by one member");
        must(seed, checks::quiet(&mut world));
    }
}

#[test]
fn change_reaches_observers_soon() {
    let mut world = at_rest(1, Network::default(), 5);
    let all = observe(&mut world, 3);
    catch_up(&mut world, 1, 20);
    world.run(5 * SECOND);
    world.set(4, "k", b"new", None);
    let sees =
        |w: &World| all.iter().all(|n| w.nodes[*n].store.get_of(w.now, "m4", "k", false).is_some());
    assert!(world.run_until(100 * MS, MS, sees), "it took more than 100 ms");
}

#[test]
fn observers_of_one_seed_spread_over_all_members() {
    let mut world = at_rest(1, Network::default(), 10);
    observe(&mut world, 300);
    catch_up(&mut world, 1, 60);
    let served = |n: &usize| world.nodes[*n].metric("observers");
    let most = world.members().iter().map(served).max().unwrap_or(0);
    assert!(most <= 60, "one member serves {most} of 300");
}

#[test]
#[ignore = "slow"]
fn thousands_of_observers_follow_fifty_members() {
    let mut world = at_rest(2, Network::default(), 50);
    world.events = 0;
    let all = observe(&mut world, 2000);
    let sees = |world: &World, key| {
        all.iter().all(|n| world.nodes[*n].store.get_of(world.now, "m7", key, false).is_some())
    };
    for (key, seconds) in [("first", 60), ("second", 2)] {
        world.set(7, key, b"1", None);
        assert!(world.run_until(SECOND * seconds, 100 * MS, |w| sees(w, key)), "{key}");
    }
    assert!((0..50).all(|n| world.nodes[n].store.members.present() == 50));
    assert!(world.violations.is_empty(), "{:?}", world.violations);
}

#[test]
fn full_member_sends_observers_to_others() {
    let mut world = World::new(1, Network::default());
    for i in 0..4 {
        let seeds: &[usize] = if i == 0 { &[] } else { &[0] };
        world.start(&format!("m{i}"), seeds, |s| s.max_observers = if i == 0 { 0 } else { 3 });
    }
    converge(&mut world, 1, 20 * SECOND);
    observe(&mut world, 9);
    catch_up(&mut world, 1, 120);
    for (n, node) in world.nodes[..4].iter().enumerate() {
        assert_eq!(node.metric("observers"), if n == 0 { 0 } else { 3 });
    }
}

/// The server crashes, leaves, or is cut off from the observer. Each time another member takes
/// over.
#[test]
fn observer_finds_another_server() {
    for seed in seeds(9) {
        let mut world = at_rest(seed, Network::default(), 6);
        let observer = observe(&mut world, 1)[0];
        catch_up(&mut world, seed, 20);
        let serves = |w: &World, n: usize| w.nodes[n].metric("observers") == 1;
        let server = (0..6).find(|n| serves(&world, *n)).expect("a server");
        match seed % 3 {
            0 => world.kill(server),
            1 => world.leave(server),
            _ => world.lose_host(server),
        }
        let other = (server + 1) % 6;
        world.set(other, "after", b"v", None);
        let sees = |w: &World| {
            let id = w.nodes[other].id.clone();
            w.nodes[observer].store.get_of(w.now, &id, "after", false).is_some()
        };
        assert!(world.run_until(5 * SECOND, 10 * MS, sees), "seed {seed}: nobody took over");
        converge(&mut world, seed, 60 * SECOND);
        catch_up(&mut world, seed, 20);
    }
}

/// The observer is on one side of a partition, then loses its server there, and must adopt what the
/// other side knows.
#[test]
fn observer_follows_its_server_after_partition() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 6);
        observe(&mut world, 4);
        catch_up(&mut world, seed, 20);
        world.partition(&[0, 1]);
        world.run(40 * SECOND);
        world.set(0, "a", b"v", None);
        world.set(4, "b", b"v", None);
        world.heal();
        converge(&mut world, seed, 120 * SECOND);
        catch_up(&mut world, seed, 60);
    }
}

#[test]
fn observer_stays_current_when_its_busy_server_changes_its_address() {
    for seed in seeds(3) {
        let mut world = at_rest(seed, Network::default(), 3);
        let observer = observe(&mut world, 1)[0];
        catch_up(&mut world, seed, 20);
        world.move_to(0, ([10, 0, 0, 99], 4000).into());
        for n in 0..20 {
            world.set(1, &format!("key{n}"), b"v", None);
            world.run(200 * MS);
        }
        let last = world.nodes[observer].store.entry("key19", world.nodes[1].nonce);
        assert!(last.is_some(), "seed {seed}");
    }
}

/// An operator looks at the cluster a minute after three failures and one orderly departure.
#[test]
fn late_observer_knows_who_has_died_and_why() {
    let mut world = at_rest(1, Network::default(), 8);
    world.leave(1);
    world.run(5 * SECOND);
    world.kill(2);
    world.lose_host(3);
    world.kill(4);
    world.run(60 * SECOND);
    let observer = observe(&mut world, 1)[0];
    catch_up(&mut world, 1, 20);
    let accused = |world: &World| world.nodes[observer].engine.accusations(world.now);
    let all = accused(&world);
    let causes: Vec<_> = all.iter().map(|each| (each.member.as_str(), each.cause)).collect();
    assert_eq!(causes, [("m2", Cause::Refused), ("m3", Cause::Silent), ("m4", Cause::Refused)]);
    assert!(all.iter().all(|each| each.by.is_some() && each.age > 30 * SECOND), "{all:?}");
    assert_eq!(world.nodes[observer].engine.ring(), world.nodes[0].engine.ring());

    world.start("m2", &[0], |_| ());
    world.run(10 * SECOND);
    assert_eq!(accused(&world).len(), 2, "a restart ends the accusation");
    world.run(world.base.departed_grace);
    assert_eq!(accused(&world), []);
}

#[test]
fn observer_of_sealed_cluster_needs_its_key() {
    let mut world = World::new(1, Network::default());
    world.base.keys = KeyRing::parse(KEYS[0]).expect("a key");
    world.base.seal = SealMode::Require;
    gossip_sim::run::cluster(&mut world, 4);
    converge(&mut world, 1, 20 * SECOND);
    observe(&mut world, 5);
    world.set(1, "secret", b"v", None);
    catch_up(&mut world, 1, 20);
    let stranger = world.start("stranger", &[0], |s| {
        (s.observer, s.seal, s.keys) = (true, SealMode::Off, KeyRing::default());
    });
    world.run(10 * SECOND);
    assert!(world.nodes[stranger].store.members.list(true).is_empty());
}

/// Somebody repeats the request of an observer that is gone. The state must not go there each time.
#[test]
fn repeated_request_of_observer_gets_no_state_again() {
    let mut world = World::new(1, Network::default());
    world.events = 0;
    gossip_sim::run::cluster(&mut world, 50);
    converge(&mut world, 1, 60 * SECOND);
    world.record = true;
    let observer = observe(&mut world, 1)[0];
    catch_up(&mut world, 1, 20);
    world.record = false;
    let (life, address) = (world.nodes[observer].nonce, world.nodes[observer].address);
    let cluster = packet::cluster_tag(&world.base.cluster);
    let returns_token = |bytes: &&Vec<u8>| {
        let Ok((head, frames)) = packet::open(bytes, cluster) else { return false };
        let token = |body: &[u8]| body[..8] != [0; 8];
        head.sender == life && frames.flatten().any(|(k, body)| k == kind::OBSERVE && token(body))
    };
    let request = world.recorded.iter().rfind(returns_token).expect("it was served").clone();
    world.kill(observer);
    let served = (0..50).find(|n| world.nodes[*n].metric("observers") == 1).expect("a server");
    world.recorded.clear();
    world.record = true;
    for _ in 0..100 {
        world.inject(served, address, &request);
        world.run(MS);
    }
    let goes_there = |bytes: &&Vec<u8>| packet::head_of(bytes).is_some_and(|h| h.target == life);
    let sent: usize = world.recorded.iter().filter(goes_there).map(Vec::len).sum();
    let received = 100 * request.len();
    assert!(sent < 2 * received, "{sent} bytes for {received}");
}

#[test]
fn observer_cannot_write() {
    let mut world = at_rest(1, Network::default(), 2);
    let observer = observe(&mut world, 1)[0];
    catch_up(&mut world, 1, 20);
    let now = world.now;
    let refused = world.nodes[observer].store.set(now, "k", SetRequest::bytes(b"v"));
    assert_eq!(refused.unwrap_err().status(), Status::Observer);
    let refused = world.nodes[observer].store.set_statistic("requests", Some(1));
    assert_eq!(refused.unwrap_err().status(), Status::Observer);
    let refused = world.call(observer, |engine, now| engine.ban(now, "m1"));
    assert_eq!(refused.unwrap_err().status(), Status::Observer);
    world.leave(observer);
    assert!(!world.nodes[observer].running(), "it leaves at once");
    must(1, observers::no_trace(&world));
}

#[test]
fn observer_whose_address_is_taken_is_not_accused() {
    let mut world = at_rest(1, Network::default(), 4);
    let observer = observe(&mut world, 1)[0];
    catch_up(&mut world, 1, 20);
    world.kill(observer);
    let address = Some(world.nodes[observer].address);
    let other = world.spawn(Start { id: "other".into(), address, ..Start::default() }, |_| ());
    world.set(0, "k", b"v", None);
    world.run(2 * SECOND);
    assert!(world.nodes[other].metric("frames_sent_wrong_target") > 0);
    assert_eq!(world.sum("suspicions"), 0);
}
