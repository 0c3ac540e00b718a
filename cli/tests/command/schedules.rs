//! `schedules run`, `pause` and `resume`.

use std::sync::mpsc::channel;
use std::time::SystemTime;

use cluster_gossip::{Error, ScheduleOptions};

use super::*;

#[test]
fn paused_schedule_runs_only_by_hand_and_makes_up_nothing() {
    let (nodes, seed) = cluster(&Config::new().cluster("cli-pause"));
    let (ran, runs) = channel();
    let _jobs = nodes.each_ref().map(|node| {
        let ran = ran.clone();
        node.schedule("report", "1s", ScheduleOptions::new(), move |run| ran.send(run.slot))
    });
    runs.recv_timeout(LONG).unwrap();
    let status = || json(&["-a", &seed, "schedules", "report", "--json"])[0].take();
    assert!(text(&["-a", &seed, "schedules", "resume", "report"]).contains("is not paused"));
    assert_eq!(failure(&["-a", &seed, "schedules", "pause", "other"]).0, 1);

    let pause = ["-a", &seed, "schedules", "pause", "report", "--reason", "audit", "--json"];
    let author = json(&pause)["by"].take();
    until("no run is in progress", || status()["running_since"].is_null());
    runs.try_iter().for_each(drop);
    let paused = status();
    assert!(paused["status"] == "paused" && paused["next_run"].is_null(), "{paused}");
    assert!(paused["paused"]["by"] == author && paused["paused"]["reason"] == "audit", "{paused}");
    let (metrics, series) =
        (text(&["-a", &seed, "metrics"]), "cluster_gossip_schedule_paused{schedule=\"report\"");
    assert!(metrics.lines().any(|it| it.starts_with(series) && it.ends_with(" 1")), "{metrics}");
    let folder = Folder::new("pause");
    assert_eq!(json(&["-a", &seed, "backup", &folder.path("b.json"), "--json"])["values"], 0);

    let requested = json(&["-a", &seed, "schedules", "run", "report", "--json"]);
    let slot = runs.recv_timeout(LONG).unwrap();
    until("the run has ended", || status()["runs"][0]["outcome"] == "succeeded");
    let latest = status()["runs"][0].take();
    assert!(latest["slot"] == requested["slot"] && latest["requested_by"] == author, "{latest}");
    until("slots were missed", || slot.elapsed().is_ok_and(|age| age > Duration::from_secs(2)));
    assert!(runs.try_recv().is_err());

    let resumed = SystemTime::now();
    text(&["-a", &seed, "schedules", "resume", "report"]);
    assert!(runs.recv_timeout(LONG).unwrap() > resumed);
    assert_eq!(status()["resumed"]["by"], author);
}

#[test]
fn request_that_no_member_can_run_fails_and_is_withdrawn() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-no-leader"));
    text(&["-a", &seed, "drain", "a"]);
    let _job = a.schedule("report", "1s", ScheduleOptions::new(), |_| Err("ran")).unwrap();
    until("it is registered", || run(&["-a", &seed, "schedules"]).status.success());
    let (status, error) = failure(&["-a", &seed, "schedules", "run", "report", "--timeout", "5"]);
    assert!(status == 4 && error.contains("withdrawn") && error.contains("(a)"), "{error}");
    until("no request is left", || a.schedules().unwrap()[0].requests.is_empty());
    assert!(a.schedules().unwrap()[0].runs.is_empty());
    let row = &json(&["-a", &seed, "schedules", "--json"])[0];
    assert!(row["status"] == "drained" && row["next_run"].is_null(), "{row}");
    assert!(text(&["-a", &seed, "schedules"]).contains("all its members are drained"));
}

#[test]
fn pause_that_has_outlived_its_schedule_can_be_ended() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-stale-pause"));
    let with = |more: &[&'static str]| [&["-a", &seed, "--timeout", "60"], more].concat();
    let job = a.schedule("report", "1s", ScheduleOptions::new(), |_| Ok::<(), Error>(())).unwrap();
    until("it has a record", || a.get_shared("schedule:report").unwrap().is_some());
    text(&with(&["schedules", "pause", "report"]));
    drop(job);
    until("the schedule is gone", || {
        a.unshare("schedule:report").unwrap();
        !run(&with(&["schedules"])).status.success()
    });
    text(&with(&["schedules", "resume", "report"]));
    until("the pause is gone", || a.get_shared("schedule-pause:report").unwrap().is_none());
    assert_eq!(failure(&with(&["schedules", "resume", "other"])).0, 1);
}

#[test]
fn members_that_disagree_on_the_slots_are_listed() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-variants"));
    let schedule = |node: &Node, name, expression| {
        node.schedule(name, expression, ScheduleOptions::new(), |_| Ok::<(), Error>(())).unwrap()
    };
    let _same = [schedule(&a, "same", "1h"), schedule(&b, "same", "3600000ms")];
    let _other = [schedule(&a, "other", "0 3 * * *"), schedule(&b, "other", "0 5 * * *")];
    let mut listed = String::new();
    until("all are registered", || {
        listed = String::from_utf8(run(&["-a", &seed, "schedules"]).stdout).unwrap();
        listed.contains("other is registered as 0 5 * * * (UTC) on ")
    });
    assert!(!listed.contains("same is registered"), "{listed}");
}
