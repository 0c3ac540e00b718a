//! Leader jobs among real nodes.

use std::future::pending;
use std::sync::mpsc::channel;
use std::thread::scope;
use std::time::Duration;

use cluster_gossip::{Error, ErrorKind, JobOptions, Lead, LeaderJob, Node, NodeState};

use crate::node::{LONG, open, until};

const WAIT: Option<Duration> = Some(LONG);
const NOW: Option<Duration> = Some(Duration::ZERO);

fn cluster<const N: usize>() -> [Node; N] {
    let mut seed = String::new();
    let nodes = [(); N].map(|()| {
        let node = open(&[("cluster", "jobs"), ("profile", "local"), ("seeds", &seed)]);
        seed = node.address().unwrap().to_string();
        node
    });
    nodes.iter().for_each(|node| node.wait_for_members(N, WAIT).unwrap());
    nodes
}

/// Elects at once, and loses no lease on a slow machine.
fn unvoted() -> JobOptions {
    JobOptions::new().quorum(0).lease(Duration::from_secs(60))
}

fn term(job: &LeaderJob) -> Lead<'_> {
    job.next_term(WAIT).unwrap().unwrap()
}

fn until_leader_is(node: &Node, leader: &Node) {
    until("the leader is known", || {
        node.leader("job").ok().flatten().is_some_and(|member| member.id() == leader.id())
    });
}

/// The index of the first job that leads, and the time for which its lease is certain.
fn winner(jobs: &[LeaderJob]) -> (usize, Duration) {
    let mut found = None;
    until("a job leads", || {
        let leads = |(at, job): (_, &LeaderJob)| Some((at, job.next_term(NOW).ok()??.left()));
        found = jobs.iter().enumerate().find_map(leads);
        found.is_some()
    });
    found.unwrap()
}

#[test]
fn job_campaigns_again_until_its_work_fails_as_the_leader() {
    let ([node], mut terms) = (cluster(), Vec::new());
    let result = node.run_as_leader("job", unvoted().no_retry(), |lead| {
        terms.push(lead.term());
        if terms.len() < 3 { Ok(()) } else { Err(Box::<dyn std::error::Error>::from("broken")) }
    });
    assert_eq!(result.unwrap_err().to_string(), "broken");
    assert!(terms.len() == 3 && terms.is_sorted_by(|a, b| a < b), "{terms:?}");
    assert!(node.elections().unwrap().is_empty());
}

fn metric(node: &Node, name: &str) -> u64 {
    node.metrics().unwrap().get(name).unwrap()
}

fn until_published(node: &Node, text: &str) {
    until(text, || {
        let entries = node.get("cluster:warnings").unwrap();
        entries.iter().any(|entry| format!("{:?}", entry.value()).contains(text))
    });
}

#[test]
fn job_that_a_failure_has_ended_is_reported_until_it_starts_again() {
    let [node] = cluster();
    let fail = |_: Lead<'_>| Err(Box::<dyn std::error::Error>::from("database\nis down"));
    node.run_as_leader("job", unvoted().no_retry(), fail).unwrap_err();
    assert_eq!([metric(&node, "job_failures"), metric(&node, "jobs_ended")], [1, 1]);
    until_published(&node, "no longer runs the job: database is down");
    let _job = node.leader_job("job", unvoted()).unwrap();
    assert_eq!(metric(&node, "jobs_ended"), 0);
}

#[test]
fn retried_job_survives_a_panic_and_an_error_while_it_stops() {
    let [node] = cluster();
    let job = node.leader_job("job", unvoted()).unwrap();
    let mut runs = 0;
    let result = job.run(|_| {
        runs += 1;
        assert!(runs > 1, "on purpose");
        job.stop();
        Err(Box::<dyn std::error::Error>::from("query aborted"))
    });
    assert!(result.is_ok() && runs == 2);
    assert_eq!([metric(&node, "job_failures"), metric(&node, "jobs_ended")], [1, 0]);
    until_published(&node, "is retried in 1 s: panic: on purpose");
}

#[tokio::test]
async fn retried_async_job_survives_a_panic() {
    let [node] = cluster();
    let mut runs = 0;
    let work = async |_: Lead<'_>| {
        runs += 1;
        assert!(runs > 1, "on purpose");
        node.leave_nowait()
    };
    node.run_as_leader_async("job", unvoted(), work).await.unwrap();
    assert_eq!(runs, 2);
}

#[test]
fn node_that_backs_off_hands_the_job_over() {
    let [a, b] = cluster();
    let first = a.leader_job("job", unvoted()).unwrap();
    let lead = term(&first);
    until_leader_is(&b, &a);
    let second = b.leader_job("job", unvoted()).unwrap();
    // Reaches the longest backoff, so that it cannot end during the test.
    assert!((0..6).all(|_| first.report_failure(lead, "broken")));
    assert_eq!(first.next_term(NOW).unwrap_err().kind(), ErrorKind::Timeout);
    assert!(term(&second).term() > lead.term());
    drop(second);
    until("the node explains the vacancy", || {
        first.next_term(NOW).unwrap_err().message().contains("waiting to be retried")
    });
}

#[test]
fn work_that_keeps_returning_immediately_causes_a_warning() {
    let [node] = cluster();
    let job = node.leader_job("job", unvoted()).unwrap();
    for _ in 0..10 {
        assert!(term(&job).is_held());
    }
    until_published(&node, "job_returned");
}

#[test]
fn failure_after_a_lost_term_does_not_end_the_job() {
    let ([node], mut runs) = (cluster(), 0);
    let job =
        node.leader_job("job", unvoted().no_retry().watchdog(Duration::from_millis(50))).unwrap();
    let result = job.run(|lead| {
        runs += 1;
        assert!(lead.wait_end(WAIT));
        if runs == 1 {
            return Err(Box::<dyn std::error::Error>::from("query aborted"));
        }
        job.stop();
        Ok(())
    });
    assert!(result.is_ok() && runs == 2);
}

#[test]
fn stopped_job_keeps_the_lease_until_its_work_returns() {
    let [a, b] = cluster();
    let first = a.leader_job("job", unvoted()).unwrap();
    let lead = term(&first);
    until_leader_is(&b, &a);
    let second = b.leader_job("job", unvoted()).unwrap();
    first.stop();
    assert!(lead.wait_end(NOW) && !lead.is_held());
    let error = second.next_term(Some(Duration::from_millis(300))).unwrap_err();
    assert!(error.message().contains("is the leader"), "{error}");
    assert!(first.next_term(WAIT).unwrap().is_none());
    assert!(term(&second).term() > lead.term());
}

#[test]
fn leave_waits_for_the_work() {
    let ([node], (started, start)) = (cluster(), channel());
    node.reconfigure("leave_timeout", "30s").unwrap();
    scope(|threads| {
        threads.spawn(|| {
            let work = |lead: Lead<'_>| {
                started.send(()).unwrap();
                assert!(lead.wait_end(WAIT));
                // Fails with `Left` if the node does not wait.
                let waited = node.wait_for_members(2, Some(Duration::from_millis(100)));
                assert_eq!(waited.unwrap_err().kind(), ErrorKind::Timeout);
                Ok::<(), Error>(())
            };
            node.run_as_leader("job", unvoted(), work).unwrap();
        });
        start.recv_timeout(LONG).unwrap();
        node.leave(WAIT).unwrap();
    });
}

#[test]
#[allow(clippy::disallowed_methods, reason = "compares a lease with the real time")]
fn lease_of_running_work_runs_out_before_the_successor_starts() {
    let check = |end: fn(&Node, LeaderJob)| {
        let nodes: [Node; 3] = cluster();
        let options = JobOptions::new().quorum(2).lease(Duration::from_secs(1));
        let mut jobs: Vec<_> =
            nodes.iter().map(|n| n.leader_job("job", options).unwrap()).collect();
        let (at, left) = winner(&jobs);
        // Half of it, because this thread may be paused between the two readings.
        let promised = std::time::Instant::now() + left / 2;
        end(&nodes[at], jobs.remove(at));
        winner(&jobs);
        assert!(std::time::Instant::now() >= promised);
    };
    scope(|threads| {
        threads.spawn(|| check(|_, job| job.abandon()));
        check(|node, _job| node.leave_nowait().unwrap());
    });
}

#[test]
fn hung_leader_is_replaced_and_still_votes() {
    let nodes: [Node; 2] = cluster();
    let half = Duration::from_millis(500);
    let options = JobOptions::new().quorum(2).lease(half).watchdog(half);
    let jobs = nodes.each_ref().map(|node| node.leader_job("job", options).unwrap());
    let healthy = &jobs[1 - winner(&jobs).0];
    assert!(term(healthy).term() < term(healthy).term());
}

#[test]
fn job_leads_again_after_a_ban_and_may_start_during_one() {
    let [a, b] = cluster();
    // A node waits for a third of its lease after a ban.
    let options = unvoted().lease(Duration::from_secs(4));
    let job = a.leader_job("job", options).unwrap();
    let lead = term(&job);
    b.ban(a.id()).unwrap();
    assert!(lead.wait_end(WAIT));
    until("it is banned", || a.state() == NodeState::Banned);
    assert_eq!(job.next_term(NOW).unwrap_err().kind(), ErrorKind::Timeout);
    let late = a.leader_job("late", options).unwrap();
    assert_eq!(a.leader_job("once", unvoted().once()).unwrap_err().kind(), ErrorKind::Banned);
    b.unban(a.id()).unwrap();
    assert!(term(&job).term() > lead.term() && term(&late).is_held());
}

#[test]
fn try_acquire_wins_alone_and_skips_beside_a_leader() {
    let [a, b] = cluster();
    let result = a.run_if_elected("job", unvoted(), WAIT, |_| {
        until_leader_is(&b, &a);
        b.run_if_elected("job", unvoted(), NOW, |_| ()).unwrap()
    });
    assert_eq!(result.unwrap(), Some(None));
}

#[test]
fn simultaneous_try_acquires_have_one_winner() {
    let nodes: [Node; 3] = cluster();
    let options = JobOptions::new().quorum(2).lease(Duration::from_secs(1)).once();
    let jobs = nodes.each_ref().map(|node| node.leader_job("job", options).unwrap());
    let won = scope(|threads| {
        let tries = jobs.each_ref().map(|job| threads.spawn(|| job.next_term(WAIT).unwrap()));
        tries.into_iter().filter_map(|thread| thread.join().unwrap()).count()
    });
    assert_eq!(won, 1);
}

#[tokio::test]
async fn async_job_can_be_spawned_and_ends_when_the_node_leaves() {
    let ([node], (started, mut start)) = (cluster(), tokio::sync::mpsc::unbounded_channel());
    let own = node.clone();
    let job = tokio::spawn(async move {
        own.run_as_leader_async("job", unvoted(), async move |lead| {
            started.send(lead.term()).unwrap();
            pending::<Result<(), Error>>().await
        })
        .await
    });
    start.recv().await.unwrap();
    node.leave_async().await.unwrap();
    job.await.unwrap().unwrap();
}

#[test]
#[ignore = "slow"]
fn async_job_is_reported_only_if_it_blocks_its_executor() {
    let ([idle], [blocked]) = (cluster(), cluster());
    let run = |node: &Node, work: &dyn Fn()| {
        let job = node.run_as_leader_async("job", unvoted(), async |_| {
            work();
            pending::<Result<(), Error>>().await
        });
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(job).unwrap();
    };
    scope(|threads| {
        threads.spawn(|| run(&idle, &|| ()));
        until_leader_is(&idle, &idle);
        run(&blocked, &|| {
            until_published(&blocked, "job_blocked");
            blocked.leave_nowait().unwrap();
        });
        let entries = idle.get("cluster:warnings").unwrap();
        let warnings = format!("{:?}", entries.first().map(|entry| entry.value()));
        idle.leave_nowait().unwrap();
        assert!(!warnings.contains("job_blocked"), "{warnings}");
    });
}
