//! Registered services, schedules and failed jobs in the CLI and the dashboard.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use cluster_gossip::{JobOptions, Registration, ScheduleOptions, ServiceOptions, Value as Stored};

use super::*;

fn get(address: &str, host: &str, path: &str) -> Value {
    serde_json::from_str(&http(address, host, path).1).unwrap()
}

fn findings(address: &str, host: &str) -> Vec<Value> {
    get(address, host, "/api/health")["findings"].as_array().unwrap().clone()
}

/// Waits until the dashboard has only one finding, which is of this kind.
fn only_finding(address: &str, host: &str, kind: &str) -> Value {
    let mut all = Vec::new();
    until(kind, || {
        all = findings(address, host);
        all.len() == 1 && all[0]["kind"] == kind
    });
    all.remove(0)
}

fn has(value: &Value, part: &str) -> bool {
    value.as_str().is_some_and(|text| text.contains(part))
}

fn register(node: &Node, port: u16, is_up: &Arc<AtomicBool>) -> Registration {
    let is_up = is_up.clone();
    let check = move || if is_up.load(Relaxed) { Ok(()) } else { Err("no <db>") };
    let options = ServiceOptions::new().check(check).no_probe();
    node.register_service("web", &format!("http://:{port}"), options).unwrap()
}

/// A record as the leader of a schedule writes it.
fn record(next_ms: u64) -> Stored {
    Stored::Json(format!(r#"{{"schedule":"1h","timezone":"UTC","done_ms":1,"next_ms":{next_ms}}}"#))
}

#[test]
fn failing_endpoints_are_one_finding_until_an_endpoint_is_healthy() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-services"));
    assert_eq!(failure(&["-a", &seed, "services"]).0, 1);
    let is_up = [(); 2].map(|()| Arc::new(AtomicBool::new(false)));
    let _registered = [register(&a, 81, &is_up[0]), register(&b, 82, &is_up[1])];
    let (_server, address, signed_in) = serve(&seed, &[]);
    let down = only_finding(&address, &signed_in, "service_down");
    assert!(
        has(&down["text"], "nothing to call") && has(&down["remedy"], "shared dependency"),
        "{down}"
    );
    assert_eq!((&down["culprit"], &down["member"]), (&"web".into(), &Value::Null));
    assert_eq!(get(&address, &signed_in, "/api/services")[0]["fails_open"], false);

    is_up[0].store(true, Relaxed);
    let one = only_finding(&address, &signed_in, "endpoint_failing");
    assert!(one["member"] == "b" && one["service"] == "web" && has(&one["text"], "no <db>"));
    let (_, public) = http(&address, "localhost", "/api/health");
    assert!(public.contains("endpoint_failing") && !public.contains("<db>"), "{public}");
    let series = "cluster_gossip_service_endpoints{service_name=\"web\",state=\"failing\"} 1\n";
    assert!(scrape(&address).contains(series));
    assert_eq!(failure(&["-a", &seed, "check"]).0, 5);
    assert!(text(&["-a", &seed, "services"]).contains("its check fails: no <db>"));
    let web = &json(&["-a", &seed, "services", "web", "--json"])[0];
    assert_eq!(web["status"], "degraded");
    assert_eq!(web["endpoints"][1]["endpoint"], "http://127.0.0.1:82");

    // One endpoint is stopping, and nothing listens at the other yet.
    b.withdraw().unwrap();
    let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let endpoint = socket.local_addr().unwrap().to_string();
    let _starting = a.register_service("api", &endpoint, ServiceOptions::new()).unwrap();
    until("the rollout is visible", || {
        get(&address, &signed_in, "/api/services")[0]["name"] == "api"
    });
    until("a rollout is no finding", || findings(&address, &signed_in).is_empty());
    text(&["-a", &seed, "check"]);
}

#[test]
fn schedule_is_a_finding_only_while_it_is_registered_and_failing() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-schedules"));
    let (_server, address, signed_in) = serve(&seed, &[]);
    let job = a.schedule("report", "1s", ScheduleOptions::new(), |_| Err("no db")).unwrap();
    let failing = only_finding(&address, &signed_in, "schedule_failing");
    assert!(failing["schedule"] == "report" && has(&failing["text"], "no db"), "{failing}");
    let series = "cluster_gossip_schedule_failing{schedule=\"report\"} 1\n";
    assert!(scrape(&address).contains(series));
    let report = &json(&["-a", &seed, "schedules", "--json"])[0];
    assert!(report["status"] == "failing" && has(&report["error"], "no db"), "{report}");
    assert!(report["last_success"].is_null() && report["next_run"].is_string(), "{report}");
    assert_eq!(get(&address, &signed_in, "/ui/changes")["total"], 0);

    drop(job);
    until("it is unregistered", || {
        get(&address, &signed_in, "/api/schedules")[0]["status"] == "unregistered"
    });
    until("nothing is reported", || findings(&address, &signed_in).is_empty());
    assert!(text(&["-a", &seed, "schedules", "report"]).contains("no db"));
    assert_eq!(failure(&["-a", &seed, "schedules", "other"]).0, 1);
}

#[test]
fn schedule_without_a_leader_is_overdue() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-overdue"));
    a.share("schedule:report", record(3_600_000)).unwrap();
    assert_eq!(json(&["-a", &seed, "schedules", "--json"])[0]["overdue"], false);
    // A leader job of the same name keeps the lease from the schedule.
    let holder = b.leader_job("report", JobOptions::new()).unwrap();
    let _term = holder.next_term(Some(LONG)).unwrap();
    let _job = a.schedule("report", "1h", ScheduleOptions::new(), |_| Err("ran")).unwrap();
    let (_server, address, signed_in) = serve(&seed, &[]);
    assert!(has(
        &only_finding(&address, &signed_in, "schedule_overdue")["text"],
        "no run has started"
    ));
}

#[test]
fn failing_job_names_its_error_and_does_not_blame_the_network() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-backoff"));
    let (_server, address, signed_in) = serve(&seed, &[]);
    let job = Arc::new(a.leader_job("sync", JobOptions::new().retry()).unwrap());
    let running = job.clone();
    let thread = std::thread::spawn(move || {
        let _ = running.run(|_| Err(Box::<dyn std::error::Error>::from("no db")));
    });
    let mut all = Vec::new();
    until("the backoff outlasts a failover", || {
        all = findings(&address, &signed_in);
        all.iter().any(|found| found["kind"] == "leaderless")
    });
    let [leaderless, failed] = &all[..] else { panic!("{all:?}") };
    assert!(has(&leaderless["remedy"], "job has failed"), "{leaderless}");
    assert!(failed["election"] == "sync" && has(&failed["text"], "ago: no db"), "{failed}");
    job.stop();
    thread.join().unwrap();
}

#[test]
fn backup_and_restore_leave_schedule_records_alone() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-records"));
    let folder = Folder::new("records");
    let file = folder.path("backup.json");
    a.share("schedule:own", Stored::Json(r#"{"schedule":"daily"}"#.into())).unwrap();
    a.share("schedule:report", "not a record yet").unwrap();
    text(&["-a", &seed, "backup", &file]);
    for key in ["schedule:report", "schedule:new"] {
        a.share(key, record(2)).unwrap();
    }
    a.unshare("schedule:own").unwrap();
    // Stored backups may contain records too.
    let row = r#"{"key":"schedule:old","type":"json","value":RECORD},"#
        .replace("RECORD", r#"{"schedule":"1h","done_ms":0,"next_ms":1}"#);
    let saved = std::fs::read_to_string(&file).unwrap();
    folder.write("backup.json", &saved.replace("\"values\": [", &format!("\"values\": [{row}")));
    let restored = json(&["-a", &seed, "restore", &file, "--prune", "--json"]);
    assert_eq!(restored["created"], serde_json::json!(["schedule:own"]));
    assert!(restored["updated"][0].is_null() && restored["deleted"][0].is_null(), "{restored}");
    let saved = json(&["-a", &seed, "backup", &file, "--json"]);
    assert!(saved["values"] == 1 && saved["kept"].is_null(), "{saved}");
}
