//! Schedules on real nodes. The simulator covers the faults of a cluster.

use std::sync::mpsc::channel;
use std::time::{Duration, UNIX_EPOCH};

use cluster_gossip::{Error, ScheduleOptions};

use crate::node::{LONG, open, until};

#[test]
fn bad_expression_or_time_zone_fails_at_the_call() {
    let node = open(&[]);
    let error = |expression, zone| {
        let options = ScheduleOptions::new().timezone(zone);
        node.schedule("job", expression, options, |_| Ok::<(), Error>(())).unwrap_err().to_string()
    };
    assert!(error("0 25 * * *", "").contains("hour field"));
    assert!(error("0 3 * * *", "Europe/Atlantis").contains("time zone \"Europe/Atlantis\""));
    assert!(error("1h", "Europe/Berlin").contains("has no time zone"));
}

#[test]
fn failed_run_is_retried_and_a_running_slot_outlasts_the_shutdown() {
    let node = open(&[]);
    let ((started, starts), (finish, results)) = (channel(), channel());
    let job = node.schedule("job", "1s", ScheduleOptions::new(), move |run| {
        started.send(run.slot).unwrap();
        let result: Result<(), &str> = results.recv().unwrap();
        assert!(run.lead.is_held(), "the shutdown does not cancel the run");
        result
    });
    let (job, status) = (job.unwrap(), || node.schedules().unwrap().remove(0));

    let first = starts.recv_timeout(LONG).unwrap();
    assert_eq!(first.duration_since(UNIX_EPOCH).unwrap().subsec_nanos(), 0);
    finish.send(Err("no database")).unwrap();
    assert!(starts.recv_timeout(LONG).unwrap() >= first);
    assert!(status().is_failing && status().running_since.is_some());
    assert!(status().last_failure.unwrap().1.contains("no database"));

    node.withdraw().unwrap();
    finish.send(Ok(())).unwrap();
    drop(job);
    until("the schedule has ended", || status().members.is_empty());
    assert!(status().last_success.is_some());
    assert!(starts.recv().is_err(), "no run starts after the withdrawal");
}

#[test]
fn run_that_exceeds_its_timeout_is_told_to_stop_and_counts_as_failed() {
    let node = open(&[]);
    let options = ScheduleOptions::new().timeout(Duration::from_millis(50));
    let _job = node.schedule("job", "1s", options, |run| {
        run.lead.wait_end(None);
        Ok::<(), Error>(())
    });
    until("the failure is recorded", || node.schedules().unwrap().iter().any(|it| it.is_failing));
    let status = node.schedules().unwrap().remove(0);
    assert!(status.last_success.is_none() && status.last_failure.unwrap().1.contains("timeout"));
    let metrics = node.metrics().unwrap();
    assert_eq!(metrics.get("schedules_failing"), Some(1));
    assert!(
        crate::node::series(&node).contains("cluster_gossip_schedule_failing{schedule=\"job\"} 1")
    );
}

#[tokio::test]
async fn async_schedule_ends_when_its_node_withdraws() {
    let (node, mut slots) = (open(&[]), Vec::new());
    let work = async |run: cluster_gossip::Run<'_>| {
        slots.push(run.slot);
        if slots.len() == 2 { node.withdraw() } else { Ok(()) }
    };
    node.schedule_async("job", "1s", ScheduleOptions::new(), work).await.unwrap();
    assert!(slots.len() == 2 && slots[0] < slots[1], "{slots:?}");
}

#[test]
fn published_errors_of_runs_and_jobs_have_no_credentials() {
    const ERROR: &str = "cannot reach postgres://app:hunter2@db/shop";
    const MASKED: &str = "cannot reach postgres://***@db/shop";
    let node = open(&[]);
    let _runs = node.schedule("run", "1s", ScheduleOptions::new(), |_| Err(ERROR)).unwrap();
    let failure = || node.schedules().unwrap().pop().and_then(|status| status.last_failure);
    until("a run has failed", || failure().is_some());
    assert!(failure().unwrap().1.starts_with(MASKED));

    let job = node.leader_job("job", cluster_gossip::JobOptions::new().quorum(0)).unwrap();
    assert!(job.report_failure(job.next_term(Some(LONG)).unwrap().unwrap(), ERROR));
    assert_eq!(node.job_failures().unwrap()[0].error, MASKED);
}
