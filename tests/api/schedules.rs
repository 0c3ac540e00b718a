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

#[test]
fn time_zone_can_precede_the_expression() {
    let node = open(&[]);
    let schedule = |name, expression, zone| {
        node.schedule(name, expression, ScheduleOptions::new().timezone(zone), |_| {
            Ok::<_, Error>(())
        })
    };
    let _jobs = [("a", "CRON_TZ=Asia/Tokyo 0 3 * * *"), ("b", "TZ=Asia/Tokyo 0 3 * * *")]
        .map(|(name, expression)| schedule(name, expression, "").unwrap());
    until("both are registered", || node.schedules().unwrap().len() == 2);
    for status in node.schedules().unwrap() {
        assert_eq!((&*status.expression, &*status.timezone), ("0 3 * * *", "Asia/Tokyo"));
    }
    let error = schedule("c", "TZ=Asia/Tokyo 0 3 * * *", "Europe/Berlin").unwrap_err();
    assert!(error.message().contains("give only one"), "{error}");
}

#[test]
fn run_after_failures_covers_the_time_since_the_last_success() {
    let node = open(&[]);
    let (started, starts) = channel();
    let mut results = [Ok(()), Err("no database"), Err("no database")].into_iter();
    let _job = node.schedule("job", "1s", ScheduleOptions::new(), move |run| {
        let _ = started.send((run.since, run.slot));
        results.next().unwrap_or(Ok(()))
    });
    let runs = [(); 5].map(|()| starts.recv_timeout(LONG).unwrap());
    assert!(runs[0].0 < runs[0].1, "{runs:?}");
    assert!(runs[1..4].iter().all(|run| run.0 == runs[0].1), "{runs:?}");
    assert!(runs[3].1 > runs[1].1 && runs[4].0 == runs[3].1, "{runs:?}");
    let status = node.schedules().unwrap().remove(0);
    let failed = status.runs.iter().filter(|run| run.outcome == "failed");
    assert_eq!(Vec::from_iter(failed.map(|run| &*run.error)), ["no database"; 2]);
}

#[test]
fn requested_run_gets_one_attempt_and_leaves_the_schedule_as_it_was() {
    let (node, (started, starts)) = (open(&[]), channel());
    let job = node.schedule("job", "@yearly", ScheduleOptions::new(), move |run| {
        started.send(run.slot).unwrap();
        Err("no database")
    });
    let (job, status) = (job.unwrap(), || node.schedules().unwrap().remove(0));
    until("it has a record", || node.schedules().unwrap().iter().any(|it| it.next_run.is_some()));
    let next_run = status().next_run;
    let slots = [(); 2].map(|()| job.run_now().unwrap());
    assert_eq!([(); 2].map(|()| starts.recv_timeout(LONG).unwrap()), slots);
    until("no request is left", || node.get_shared_prefix("schedule-").unwrap().is_empty());
    let status = status();
    let author = Some(node.me().unwrap().name().to_owned());
    assert_eq!(status.runs.len(), 2);
    assert!(status.runs.iter().all(|run| run.outcome == "failed" && run.requested_by == author));
    assert!(status.next_run == next_run && !status.is_failing && status.attempts == 0);
}

#[test]
fn requests_for_runs_are_bounded() {
    let (node, (_finish, finished)) = (open(&[]), channel::<()>());
    let job = node.schedule("job", "@yearly", ScheduleOptions::new(), move |_| finished.recv());
    let job = job.unwrap();
    let errors = Vec::from_iter((0..17).filter_map(|_| job.run_now().err()));
    drop(_finish);
    assert!(errors.len() == 1 && errors[0].message().contains("16 requested"), "{errors:?}");
}

#[test]
fn schedule_that_replaces_itself_in_a_run_starts_after_that_run() {
    let (node, (ran, runs), (give, handle)) = (open(&[]), channel(), channel());
    let (inner, (keep, kept)) = (node.clone(), channel());
    let job = node.schedule("job", "1s", ScheduleOptions::new(), move |_| {
        drop(handle.recv());
        let second = ran.clone();
        let new = inner.schedule("job", "2s", ScheduleOptions::new(), move |_| second.send("new"));
        keep.send(new).unwrap();
        ran.send("old")
    });
    give.send(job.unwrap()).unwrap();
    let _new = kept.recv_timeout(LONG).unwrap().unwrap();
    assert_eq!([(); 2].map(|()| runs.recv_timeout(LONG).unwrap()), ["old", "new"]);
}

#[test]
fn run_that_ends_without_an_outcome_counts_as_failed() {
    let node = open(&[]);
    let (started, mut starts) = tokio::sync::mpsc::unbounded_channel();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(async {
        let work = async |_: cluster_gossip::Run<'_>| {
            started.send(()).unwrap();
            std::future::pending::<Result<(), Error>>().await
        };
        tokio::select! {
            _ = node.schedule_async("job", "1s", ScheduleOptions::new(), work) => unreachable!(),
            _ = starts.recv() => {}
        }
    });
    let _successor = node.schedule("job", "1s", ScheduleOptions::new(), |run| {
        run.lead.wait_end(Some(Duration::from_secs(2)));
        Ok::<(), Error>(())
    });
    let status = || node.schedules().unwrap().remove(0);
    until("the failure is recorded", || status().last_failure.is_some());
    assert!(status().last_failure.unwrap().1.contains("interrupted"));
    assert_eq!(status().runs.last().unwrap().outcome, "interrupted");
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
