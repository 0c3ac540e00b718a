//! Services and schedules that lose their replicas, in `check`, the dashboard and the metrics.

use cluster_gossip::{Registration, ScheduleOptions, ServiceOptions};

use super::*;

/// A cluster with its dashboard.
struct Site {
    nodes: [Node; 2],
    name: &'static str,
    seed: String,
    server: (Running, String, String),
}

impl Site {
    fn open(name: &'static str) -> Site {
        let (nodes, seed) = cluster(&Config::new().cluster(name));
        Site { server: serve(&seed, &[]), nodes, name, seed }
    }

    fn join(&self, name: &str) -> Node {
        let config = Config::new().cluster(self.name).bind("127.0.0.1:0").seeds([&self.seed]);
        let node = Node::open(&config.name(name)).unwrap();
        node.wait_synced(Some(LONG)).unwrap();
        node
    }

    fn get(&self, path: &str) -> Value {
        serde_json::from_str(&http(&self.server.1, &self.server.2, path).1).unwrap()
    }

    fn until_web_is(&self, status: &str, healthy: usize, expected: usize) {
        until(&format!("web is {status} with {healthy} of {expected}"), || {
            let web = &self.get("/api/services")[0];
            web["status"] == status && web["healthy"] == healthy && web["expected"] == expected
        });
    }

    fn events(&self, kind: &str) -> Vec<String> {
        let rows = self.get("/ui/events")["rows"].as_array().unwrap().clone();
        let rows = rows.iter().filter(|row| row["kind"] == kind);
        rows.map(|row| row["text"].as_str().unwrap().to_owned()).collect()
    }

    /// The exit status of `check`, and its output.
    fn check(&self) -> (i32, String) {
        let output = run(&["-a", &self.seed, "check"]);
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    }
}

fn register(node: &Node) -> Registration {
    node.register_service("web", "http://:81", ServiceOptions::new().no_probe()).unwrap()
}

#[test]
fn service_that_ends_with_a_panic_is_down_until_it_runs_again() {
    let site = Site::open("cli-panic");
    let node = site.join("web-1");
    let registration = register(&node);
    site.until_web_is("healthy", 1, 1);
    fail(registration, node);
    site.until_web_is("down", 0, 1);
    assert_eq!(site.get("/api/health")["status"], "unhealthy");
    let series = "cluster_gossip_service_endpoints{service_name=\"web\",state=\"healthy\"} 0\n";
    assert!(scrape(&site.server.1).contains(series));
    // `check` starts after the member has left.
    until("check knows the error", || {
        let (status, output) = site.check();
        status == 5 && output.contains("service_down") && output.contains("web-1 exited with")
    });

    let _restarted = register(&site.nodes[1]);
    site.until_web_is("healthy", 1, 1);
    assert_eq!(site.events("cleared").len(), 1);
    assert_eq!(site.check().0, 0);
}

/// Ends a node, and what it runs, with a panic.
fn fail(running: impl Send + 'static, node: Node) {
    let unwind = std::thread::spawn(move || {
        let _owned = (running, node);
        panic!("expected by the test");
    });
    unwind.join().unwrap_err();
}

#[test]
fn commands_without_history_count_every_lost_replica() {
    let site = Site::open("cli-lost");
    let with = |more: &[&'static str]| [&["-a", &site.seed, "--timeout", "60"], more].concat();
    let [first, second, third] = ["web1/1", "web2/1", "web3/1"].map(|name| site.join(name));
    let [one, two, three] = [&first, &second, &third].map(register);
    let job = third.schedule("report", "1h", ScheduleOptions::new(), |_| Err("ran")).unwrap();
    site.until_web_is("healthy", 3, 3);
    until("it has a record", || third.get_shared("schedule:report").unwrap().is_some());
    let until_check_says = |part: &str| until(part, || site.check().1.contains(part));
    fail(one, first);
    until_check_says("has 2 of 3 replicas");
    text(&with(&["drain", "web2"]));
    text(&with(&["undrain", "web2"]));
    until_check_says("has 2 of 3 replicas");

    fail(two, second);
    fail((three, job), third);
    until("all are listed", || {
        let output = run(&with(&["services"]));
        let listed = String::from_utf8(output.stdout).unwrap();
        output.status.success() && listed.matches("exited with an error").count() == 3
    });
    until("the schedule is down", || json(&with(&["schedules", "--json"]))[0]["status"] == "down");
    let restarted = site.join("web1/2");
    let _registration = register(&restarted);
    until_check_says("has 1 of 3 replicas");
}

#[test]
fn crashes_keep_the_total_and_clean_stops_lower_it() {
    let site = Site::open("cli-total");
    let nodes = ["web-1", "web-2", "web-3"].map(|name| site.join(name));
    let _registered = nodes.each_ref().map(register);
    site.until_web_is("healthy", 3, 3);
    nodes[0].close().unwrap();
    site.until_web_is("degraded", 2, 3);
    nodes[1].leave(None).unwrap();
    site.until_web_is("degraded", 1, 2);
    nodes[2].close().unwrap();
    site.until_web_is("down", 0, 2);
}

#[test]
fn stopped_service_is_a_problem_only_while_clients_ask_for_it() {
    let site = Site::open("cli-demand");
    let [a, b] = &site.nodes;
    let registration = register(a);
    site.until_web_is("healthy", 1, 1);
    let has_series = || b.metrics().unwrap().to_string().contains("service_name=\"web\"");
    until("the client finds it", || b.service("web").pick().is_ok());
    until("the client reports it", has_series);
    registration.withdraw();
    until("the series of a retired service end", || !has_series());
    site.until_web_is("stopped", 0, 0);
    assert_eq!(site.events("stopped"), ["the service \"web\" has stopped"]);
    assert_eq!(site.get("/api/health")["status"], "healthy");

    until("the demand is a problem", || {
        b.service("web").pick().unwrap_err();
        site.check().1.contains("service_down: \"web\" has no endpoint to call: clients on")
    });
    site.until_web_is("down", 0, 0);
    assert!(has_series());
}

#[test]
fn failing_schedule_that_is_removed_is_not_logged_as_cleared() {
    let site = Site::open("cli-removed");
    let schedule = |node: &Node| {
        node.schedule("report", "1s", ScheduleOptions::new(), |_| Err("no db")).unwrap()
    };
    let jobs = site.nodes.each_ref().map(schedule);
    until("it fails", || site.events("problem").iter().any(|text| text.contains("is failing")));
    drop(jobs);
    until("the end is logged", || site.events("ended").iter().any(|text| text.contains("no db")));
    assert!(!site.events("cleared").iter().any(|text| text.contains("no db")));
    text(&["-a", &site.seed, "unshare", "schedule:report"]);
    until("the schedule is gone", || site.get("/ui/schedules")["total"] == 0);
    assert_eq!(site.get("/api/health")["findings"], serde_json::json!([]));
}

#[test]
fn each_failing_service_of_a_member_has_its_own_event() {
    let site = Site::open("cli-events");
    let [a, b] = &site.nodes;
    let register = |node: &Node, name: &str, result: Result<(), &'static str>| {
        let options = ServiceOptions::new().no_probe().check(move || result);
        node.register_service(name, "http://:81", options).unwrap()
    };
    let _healthy = ["api", "web"].map(|name| register(a, name, Ok(())));
    until("both are healthy", || {
        let all = site.get("/api/services");
        all[0]["healthy"] == 1 && all[1]["healthy"] == 1
    });
    let _failing = ["api", "web"].map(|name| register(b, name, Err("no db")));
    until("both are logged", || site.events("problem").len() == 2);
}

#[test]
fn command_is_no_member_and_its_value_keeps_the_author() {
    let site = Site::open("cli-author");
    let mut share = command(&["-a", &site.seed, "share", "banner", "sale"]);
    let output = share.env("SUDO_USER", "alice").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let value = &json(&["-a", &site.seed, "get", "--shared", "banner", "--json"])[0];
    let author = value["name"].as_str().unwrap();
    assert!(author.strip_prefix("alice@").is_some_and(|host| !host.is_empty()), "{value}");
    assert!(text(&["-a", &site.seed, "get", "--shared"]).contains(author));
    until("the page has it", || site.get("/ui/changes")["rows"][0]["name"] == author);

    // Events arrive in order, so those of the command would precede this one.
    let _last = site.join("last");
    until("the join is logged", || !site.events("joined").is_empty());
    assert_eq!((site.events("joined").len(), site.events("left").len()), (1, 0));
    assert_eq!(site.get("/ui/members")["total"], 3);
}
