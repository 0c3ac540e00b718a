//! The command with the settings of a running service, and its reasons for a timeout.

use super::*;

/// A member with all that belongs to a service, and the lines of its settings.
fn service(cluster: &str) -> (Node, String) {
    let text = format!("cluster={cluster}\nid=orders-1\nname=orders\ntags=role=web\nzone=eu\n");
    let text = text + "weight=5\n";
    let node = Node::open(&Config::from_text(&text).unwrap().bind("127.0.0.1:0")).unwrap();
    let address = node.address().unwrap();
    (node, format!("{text}bind={address}\nadvertise={address}\n"))
}

/// Runs `set`, and returns its member as the service sees it.
fn guest(service: &Node, command: &mut Command) -> cluster_gossip::Member {
    let key = format!("k{}", service.all_members().unwrap().len());
    let _child = Running(command.args(["set", &key, "v"]).stdout(Stdio::null()).spawn().unwrap());
    until("the entry is there", || !service.get(key.as_str()).unwrap().is_empty());
    let id = service.get(key.as_str()).unwrap()[0].member().to_owned();
    service.members().unwrap().into_iter().find(|member| member.id() == id).unwrap()
}

#[test]
fn identity_of_a_service_is_taken_from_options_only() {
    let (node, settings) = service("cli-guest");
    let folder = Folder::new("guest");
    let file = folder.write("conf", &settings);
    let lines = settings.lines().filter_map(|line| line.split_once('='));
    let variables = lines.map(|(name, v)| (format!("CLUSTER_GOSSIP_{}", name.to_uppercase()), v));
    let from_file = guest(&node, &mut command(&["--config", &file]));
    for member in [from_file, guest(&node, command(&[]).envs(variables))] {
        assert!(member.id() != node.id() && member.name() != "orders", "{member:?}");
        let tags = [("cluster.command", "set"), ("cluster.weight", "0")];
        assert_eq!(*member.tags(), tags.map(|(name, value)| (name.into(), value.into())).into());
        assert_ne!(member.address(), node.address().unwrap());
    }
    let chosen = guest(&node, &mut command(&["--config", &file, "-o", "id=me", "-o", "zone=us"]));
    assert_eq!((chosen.id(), chosen.tags()["zone"].as_str()), ("me", "us"));
    let tagged = guest(&node, &mut command(&["--config", &file, "-o", "tags=role=job"]));
    assert_eq!(Vec::from_iter(tagged.tags().keys()), ["cluster.weight", "role"]);
    node.set("still", "a member").unwrap();
}

#[test]
fn service_is_found_by_the_port_of_its_bind() {
    let (node, _) = service("cli-found");
    let (folder, port) = (Folder::new("found"), node.address().unwrap().port());
    let list = folder.write("seeds", "127.0.0.1\n");
    for settings in [
        format!("bind=:{port}"),
        format!("bind=127.0.0.0/8:{port}"),
        format!("bind=:{port}\nid=${{ONLY_THE_SERVICE_HAS_IT}}"),
        format!("bind=127.0.0.1:{port}\nseeds=file+{list}"),
        // The file of a service on another machine. A subnet is no seed, so nothing goes there.
        format!("bind=192.0.2.1/32:{port}\nseeds=127.0.0.1"),
    ] {
        let file = folder.write("conf", &format!("cluster=cli-found\n{settings}"));
        let members = json(&["--config", &file, "--timeout", "1m", "members", "--json"]);
        assert_eq!(members[0]["id"], "orders-1", "{settings}");
    }
}

#[test]
fn bind_is_tried_beside_the_seeds_and_its_silence_is_no_problem() {
    let ((node, _), folder) = (service("cli-spare"), Folder::new("spare"));
    let sockets = [(); 2].map(|()| std::net::UdpSocket::bind("127.0.0.1:0").unwrap());
    let [down, silent] = sockets.each_ref().map(|socket| socket.local_addr().unwrap());
    let up = node.address().unwrap();
    let file =
        |bind, seed| folder.write("conf", &format!("cluster=cli-spare\nbind={bind}\nseeds={seed}"));
    let members = json(&["--config", &file(up, down), "--timeout", "1m", "members", "--json"]);
    assert_eq!(members[0]["id"], "orders-1");
    let report = json(&["--config", &file(silent, up), "--timeout", "1m", "check", "--json"]);
    assert_eq!(report["problems"], serde_json::json!([]));
    let (status, why) = failure(&["--config", &file(silent, down), "--timeout", "0.3", "members"]);
    assert!(status == 3 && why.contains(&down.to_string()), "{why}");
    assert!(!why.contains(&silent.to_string()), "{why}");
}

#[test]
fn variable_that_is_no_setting_stops_only_the_agent() {
    let (node, _) = service("cli-variable");
    let seed = node.address().unwrap().to_string();
    for (args, status) in [(["members", "--all"], 0), (["agent", "--stdin"], 2)] {
        let mut command = command(&["-a", &seed, "-c", "cli-variable", "-o", "bind=127.0.0.1:0"]);
        let output = command.args(args).env("CLUSTER_GOSSIP_SEELS", "require").output().unwrap();
        assert_eq!(output.status.code(), Some(status), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("CLUSTER_GOSSIP_SEELS"));
    }
}

#[test]
fn timeout_has_one_cause_and_the_time_that_has_passed() {
    let closed = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let mut why = String::new();
    // A busy machine may not have tried a connection in time.
    until("the refusal is named", || {
        let start = Instant::now();
        why = failure(&["-a", &closed.to_string(), "--timeout", "1s", "members"]).1;
        let seconds = why.split(" after ").nth(1).and_then(|rest| rest.split(" s: ").next());
        let seconds: f64 = seconds.and_then(|text| text.parse().ok()).expect(&why);
        assert!((1.0..start.elapsed().as_secs_f64() + 0.1).contains(&seconds), "{why}");
        why.contains("no process listens")
    });
    assert!(!why.contains("encrypted") && why.lines().count() == 1, "{why}");
}
