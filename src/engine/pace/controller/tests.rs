use proptest::prelude::*;

use super::*;
use crate::engine::testing::START;

const MS: Duration = Duration::from_millis(1);
const TIMEOUT: Duration = Duration::from_millis(100);
const PEERS: [LifeId; 4] = [LifeId(1), LifeId(2), LifeId(3), LifeId(4)];

fn send(controller: &mut Controller, now: Time, to: u64, rtt: Duration) {
    let rumor = SentRumor { to, rtt: Some(rtt), round_trips: 1, timeout: TIMEOUT + 4 * rtt };
    controller.on_sent(now, rumor, &PEERS);
}

fn ack(controller: &mut Controller, now: Time, peers: &[LifeId], to: u64) {
    peers.iter().for_each(|peer| _ = controller.clock.on_ack(now, *peer, to));
}

/// Writes once per millisecond. `delay` gives the acknowledgement time of a rumor by its send time.
/// Returns the times at which rumors were sent, in ms.
fn steady_writer(millis: u32, rtt: Duration, mut delay: impl FnMut(u32) -> Duration) -> Vec<u32> {
    let (mut controller, mut acks, mut sends) = (Controller::default(), Vec::new(), Vec::new());
    for step in 1..=millis {
        let now = START + MS * step;
        for (_, to) in acks.extract_if(.., |(at, _)| *at <= now) {
            ack(&mut controller, now, &PEERS, to);
        }
        controller.on_written(now, 1);
        if !matches!(controller.permit(now), Permit::Wait(_)) {
            send(&mut controller, now, step.into(), rtt);
            acks.push((now + delay(step), step.into()));
            sends.push(step);
        }
    }
    sends
}

#[test]
fn entries_wait_until_three_quarters_acknowledge_an_overdue_rumor() {
    let mut controller = Controller::default();
    send(&mut controller, START, 1, MS);
    assert_eq!(controller.permit(START + MS), Permit::All);
    let (now, timeout) = (START + 2 * MS, START + TIMEOUT + 4 * MS);
    ack(&mut controller, now, &[PEERS[0], PEERS[0], PEERS[1], LifeId(9)], 1);
    assert_eq!(controller.permit(now), Permit::Wait(timeout));
    assert_eq!(controller.permit(timeout), Permit::Probe);
    ack(&mut controller, now, &PEERS[2..3], 1);
    assert_eq!(controller.permit(now), Permit::All);
}

#[test]
fn silent_members_leave_the_quorum_but_one_must_acknowledge() {
    let (mut controller, now) = (Controller::default(), START + 2 * MS);
    send(&mut controller, START, 1, MS);
    PEERS.iter().for_each(|peer| controller.clock.on_silent(*peer));
    assert_ne!(controller.permit(now), Permit::All);
    ack(&mut controller, now, &PEERS[..1], 1);
    assert_eq!(controller.permit(now), Permit::All);
}

#[test]
fn near_receiver_does_not_set_the_rtt_while_the_distant_ones_are_silent() {
    let mut controller = Controller::default();
    send(&mut controller, START, 1, 40 * MS);
    PEERS[1..].iter().for_each(|peer| controller.clock.on_silent(*peer));
    ack(&mut controller, START + MS, &PEERS[..1], 1);
    send(&mut controller, START + MS, 2, 40 * MS);
    assert_eq!(controller.permit(START + 40 * MS), Permit::All);
}

#[test]
fn rumor_on_a_stream_is_overdue_only_after_its_round_trips() {
    let mut controller = Controller::default();
    let rumor = SentRumor { to: 1, rtt: Some(4 * MS), round_trips: 5, timeout: TIMEOUT };
    controller.on_sent(START, rumor, &PEERS);
    assert_eq!(controller.permit(START + 25 * MS), Permit::All);
    assert_ne!(controller.permit(START + 26 * MS), Permit::All);
}

#[test]
fn amount_follows_the_permit_and_the_waiting_bytes() {
    for (permit, waiting, expected) in [
        (Permit::All, DATAGRAM_BURST_MAX, Amount::Datagrams),
        (Permit::All, BACKLOG_BYTES, Amount::Stream),
        (Permit::Probe, 1000, Amount::Datagrams),
        (Permit::Probe, 1001, Amount::Announcement),
        (Permit::Wait(START), BACKLOG_BYTES - 1, Amount::Nothing),
        (Permit::Wait(START), BACKLOG_BYTES, Amount::Announcement),
    ] {
        assert_eq!(permit.amount(waiting, 1000), expected, "{permit:?}, {waiting} B");
    }
}

#[test]
fn dense_writes_share_a_rumor() {
    let mut controller = Controller::default();
    send(&mut controller, START, 1, MS);
    controller.on_written(START, IMMEDIATE_WRITES.into());
    assert_eq!(controller.permit(START), Permit::All);
    controller.on_written(START, 1);
    assert_eq!(controller.permit(START), Permit::Wait(START + COALESCE_TIME));
}

#[test]
fn tree_is_narrow_for_a_while_after_a_write_had_to_wait() {
    let (mut controller, now) = (Controller::default(), START + 2 * MS);
    let fanout = |controller: &Controller, at| controller.fanout(at, 19, 100, MS, 256);
    send(&mut controller, START, 1, MS);
    assert_eq!(fanout(&controller, now), 19);
    controller.on_written(now, 1);
    assert_eq!(fanout(&controller, now), TREE_FANOUT);
    assert_eq!(fanout(&controller, now + BUSY_TIME), 19);
}

#[test]
fn sender_returns_to_its_full_rate_after_the_path_gets_longer() {
    let sends = steady_writer(15_000, 20 * MS, |at| if at < 1000 { 20 * MS } else { 80 * MS });
    let count = |from| sends.iter().filter(|at| (from..from + 1000).contains(*at)).count();
    assert!(count(2000) < 500, "the longer path looks like a queue at first");
    assert_eq!(count(14_000), 1000);
}

#[test]
#[cfg(debug_assertions)]
#[should_panic(expected = "only charged bytes are released")]
fn releasing_more_than_was_charged_is_a_bug() {
    let mut uplink = Uplink::default();
    uplink.charge(1);
    uplink.release(2);
}

#[derive(Clone, Debug)]
enum Step {
    Wait(u32),
    Write(u64),
    Ack(usize, u64),
    Silent(usize),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        (0..200_000u32).prop_map(Step::Wait),
        (0..2000u32).prop_map(Step::Wait),
        (1..9u64).prop_map(Step::Write),
        (0..PEERS.len(), 0..20u64).prop_map(|(peer, behind)| Step::Ack(peer, behind)),
        (0..PEERS.len()).prop_map(Step::Silent),
    ];
    proptest::collection::vec(step, 0..200)
}

proptest! {
    #[test]
    fn every_wait_ends_by_its_timeout_or_by_acknowledgements(steps in steps()) {
        let (mut controller, mut now, mut written) = (Controller::default(), START, 0);
        for step in steps {
            match step {
                Step::Wait(micros) => now += Duration::from_micros(micros.into()),
                Step::Write(count) => {
                    written += count;
                    controller.on_written(now, count);
                    if !matches!(controller.permit(now), Permit::Wait(_)) {
                        send(&mut controller, now, written, MS);
                    }
                }
                Step::Ack(peer, behind) => {
                    ack(&mut controller, now, &[PEERS[peer]], written.saturating_sub(behind));
                }
                Step::Silent(peer) => controller.clock.on_silent(PEERS[peer]),
            }
            if let Permit::Wait(until) = controller.permit(now) {
                prop_assert!(now < until && until <= now + TIMEOUT + 4 * MS);
            }
        }
        ack(&mut controller, now, &PEERS, written);
        prop_assert_eq!(controller.clock.open(), 0);
        prop_assert_eq!(controller.permit(now + COALESCE_TIME), Permit::All);
    }

    #[test]
    fn idle_path_of_any_length_delays_no_write(rtt in 1..300u32) {
        prop_assert_eq!(steady_writer(1000, MS * rtt, |_| MS * rtt).len(), 1000);
    }

    #[test]
    fn jitter_does_not_stop_the_sender_for_half_an_rtt(
        jitter in proptest::collection::vec(0..40u32, 1000),
    ) {
        let sends = steady_writer(1000, 80 * MS, |at| MS * (80 + jitter[at as usize - 1]));
        let pause = sends.windows(2).map(|pair| pair[1] - pair[0]).max();
        prop_assert!(pause.is_some_and(|pause| pause < 40), "{pause:?}");
    }

    #[test]
    fn slow_receivers_get_at_most_two_rumors_at_a_time(delay in 3..90u32) {
        // The first acknowledgement shows that the path itself is short.
        let sends = steady_writer(1000, MS, |at| if at == 1 { MS } else { MS * delay });
        let settled = &sends[sends.len() / 2..];
        let rumors = settled.len() as u32 - 1;
        prop_assert!(settled[settled.len() - 1] - settled[0] >= (rumors - 1) * (delay + 1) / 2);
    }

    #[test]
    fn silent_members_get_one_probe_per_timeout_and_memory_is_bounded(rtt in 1..50u32) {
        let (mut controller, mut probes) = (Controller::default(), Vec::new());
        for step in 1..5000u32 {
            let now = START + MS * step;
            match controller.permit(now) {
                Permit::Wait(_) => continue,
                Permit::Probe => probes.push(now),
                Permit::All => prop_assert!(probes.is_empty()),
            }
            send(&mut controller, now, step.into(), MS * rtt);
        }
        prop_assert!(probes.len() > 9 && probes.windows(2).all(|at| at[1] >= at[0] + TIMEOUT));
        prop_assert!(controller.clock.open() <= 2);
    }

    #[test]
    fn window_stays_within_its_bounds_and_is_free_after_all_acknowledgements(
        pushes in proptest::collection::vec((1..300_000usize, 0..2000u32), 1..200),
    ) {
        let mut uplink = Uplink::default();
        let initial = uplink.available();
        pushes.iter().for_each(|(bytes, _)| uplink.charge(*bytes));
        for (bytes, delay) in pushes {
            uplink.on_ack(START, uplink.in_flight(), MS * delay);
            uplink.release(bytes);
        }
        prop_assert_eq!(uplink.in_flight(), 0);
        prop_assert!((1..=initial).contains(&uplink.available()));
    }

    #[test]
    fn window_converges_to_what_the_link_delivers_in_time(kb_per_second in 1000..20_000usize) {
        let (mut uplink, rate) = (Uplink::default(), kb_per_second as f64 * 1000.0);
        for _ in 0..200 {
            let queued = uplink.available();
            uplink.add_sample(queued, Duration::from_secs_f64(queued as f64 / rate));
        }
        let expected = rate * QUEUE_DELAY_MAX.as_secs_f64();
        prop_assert!((0.99..1.01).contains(&(uplink.available() as f64 / expected)));
    }

    #[test]
    fn wide_tree_fits_the_window_and_the_sockets(
        members in 0..2000usize,
        bytes in 0..1_000_000usize,
        in_flight in 0..10_000_000usize,
        copies_max in 0..300usize,
        rtt in 0..300u32,
    ) {
        let mut controller = Controller::default();
        controller.uplink.charge(in_flight);
        let fanout = controller.fanout(START, members, bytes, MS * rtt, copies_max);
        let fits = fanout <= copies_max && fanout * bytes <= controller.uplink.available();
        prop_assert!(fanout == TREE_FANOUT || fanout > TREE_FANOUT && fits);
    }
}
