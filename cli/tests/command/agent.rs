//! `agent`, with real signals, pipes and commands.

use std::sync::mpsc::{Receiver, channel};

use super::*;

/// An agent on the loopback interface that prints JSON.
struct Agent {
    process: Running,
    events: Receiver<Value>,
}

fn spawn(args: &[&str]) -> Running {
    let mut agent = command(&[&["agent", "--json", "-o", "bind=127.0.0.1:0"], args].concat());
    agent.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    Running(agent.spawn().unwrap())
}

fn signal(process: &Running, name: &str) {
    assert!(
        Command::new("kill").args([name, &process.0.id().to_string()]).status().unwrap().success()
    );
}

/// Exit status and standard error.
fn end(process: &mut Running) -> (i32, String) {
    until("the agent ends", || process.0.try_wait().unwrap().is_some());
    let errors = std::io::read_to_string(process.0.stderr.take().unwrap()).unwrap();
    (process.0.wait().unwrap().code().expect("no signal has killed it"), errors)
}

impl Agent {
    fn start(args: &[&str]) -> Agent {
        let mut process = spawn(args);
        let lines = BufReader::new(process.0.stdout.take().unwrap()).lines();
        let (sender, events) = channel();
        std::thread::spawn(move || {
            lines.map_while(Result::ok).try_for_each(|line| sender.send(line.parse().unwrap()))
        });
        Agent { process, events }
    }

    /// Skips events up to the next of this kind.
    fn next(&self, kind: &str) -> Value {
        loop {
            let event = self.events.recv_timeout(LONG).unwrap_or_else(|e| panic!("{kind}: {e}"));
            assert!(event["time"].is_string(), "{event}");
            if event["event"] == kind {
                return event;
            }
        }
    }

    fn text(&self, kind: &str) -> String {
        self.next(kind)["text"].as_str().unwrap().to_owned()
    }
}

/// A member, and its address.
fn peer(cluster: &str) -> (Node, String) {
    let node = Node::open(&Config::new().cluster(cluster).bind("127.0.0.1:0")).unwrap();
    let address = node.address().unwrap().to_string();
    (node, address)
}

fn until_status(witness: &Node, id: &str, status: MemberStatus) {
    until("the member has its status", || {
        witness.all_members().unwrap().iter().any(|m| m.id() == id && m.status() == status)
    });
}

#[test]
fn agent_keeps_shared_values_across_its_restart() {
    let folder = Folder::new("agent-shared");
    let file = folder.write("conf", &format!("shared_file={}", folder.path("shared")));
    for is_restart in [false, true] {
        let mut agent = Agent::start(&["--config", &file, "-c", "cli-agent-shared"]);
        let started = agent.next("started");
        let config = Config::new().cluster("cli-agent-shared").bind("127.0.0.1:0");
        let node =
            Node::open(&config.seeds([started["member"]["address"].as_str().unwrap()])).unwrap();
        node.wait_synced(Some(LONG)).unwrap();
        assert_eq!(node.get_shared("flag").unwrap().is_some(), is_restart);
        let seq = node.share("flag", true).unwrap();
        node.wait_held(seq, cluster_gossip::Holders::All, Some(LONG)).unwrap();
        node.leave(Some(LONG)).unwrap();
        signal(&agent.process, "-TERM");
        assert_eq!(end(&mut agent.process).0, 0);
    }
}

#[test]
fn agent_is_a_seed_and_leaves_on_each_signal() {
    for name in ["-TERM", "-INT"] {
        let mut agent = Agent::start(&["-o", "id=seed", "--set", "motto=a=b"]);
        let seed = agent.next("started")["member"]["address"].as_str().unwrap().to_owned();
        let node = Node::open(&Config::new().bind("127.0.0.1:0").seeds([seed])).unwrap();
        until("the entry arrives", || node.value("seed", "motto").unwrap() == Some("a=b".into()));
        signal(&agent.process, name);
        assert_eq!(end(&mut agent.process), (0, String::new()));
        until_status(&node, "seed", MemberStatus::Left);
        agent.next("stopping");
    }
}

#[test]
fn settings_before_and_after_the_subcommand_both_apply() {
    let args = "-o id=first -o name=first agent --json -o bind=127.0.0.1:0 -o name=second";
    let args: Vec<_> = args.split(' ').collect();
    let mut agent = Running(command(&args).stdout(Stdio::piped()).spawn().unwrap());
    let lines = BufReader::new(agent.0.stdout.take().unwrap()).lines();
    let mut events = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    let started = events.find(|event| event["event"] == "started").unwrap();
    assert_eq!(started["member"]["id"], "first");
    assert_eq!(started["member"]["name"], "second");
}

#[test]
fn signal_ends_a_start_that_hangs() {
    let folder = Folder::new("start");
    let pipe = folder.path("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let mut agent = spawn(&["--config", &pipe]);
    // Returns when the agent has opened the other end.
    let _writer = std::fs::File::create(&pipe).unwrap();
    signal(&agent, "-HUP");
    signal(&agent, "-TERM");
    assert_eq!(end(&mut agent).0, 0);
}

#[test]
fn sighup_reloads_all_or_nothing() {
    let ((node, seed), folder) = (peer("cli-reload"), Folder::new("reload"));
    let file = folder.write("conf", "id=x\ntags=role=web\nzone=eu");
    let agent = Agent::start(&["--config", &file, "-a", &seed, "-c", "cli-reload"]);
    agent.next("synced");
    let reload = |text: &str| {
        folder.write("conf", text);
        signal(&agent.process, "-HUP");
    };
    reload("id=x\ntags=role=bad\ngossip_fanout=many");
    let why = agent.text("reload_failed");
    assert!(why.contains(&file) && why.contains("gossip_fanout"), "{why}");

    reload("# The template has failed.\n");
    let why = agent.text("reload_failed");
    assert!(why.contains(&file) && why.contains("has no settings"), "{why}");

    let key = new_key().unwrap();
    let keys = folder.write("keys", &key);
    reload(&format!("id=x\nkeys_file={keys}\nseal=accept"));
    assert!(agent.text("reload_failed").contains("keys_file requires a restart"));

    reload(&format!("id=y\ntags=role=db\nkeys={key}"));
    let event = agent.next("reloaded");
    assert_eq!(event["changed"], serde_json::json!(["tags", "keys", "zone"]));
    assert_eq!(event["not_live"], serde_json::json!(["id"]));
    assert!(!event.to_string().contains(&key[..8]));
    until("the tags arrive", || {
        let members = node.members().unwrap();
        members.iter().any(|m| m.id() == "x" && m.tags().values().eq(["0", "db"]))
    });
}

#[test]
fn file_that_never_had_settings_is_reloaded() {
    let folder = Folder::new("empty");
    let agent = Agent::start(&["--config", &folder.write("conf", "")]);
    agent.next("started");
    // Without seeds, the node is synced before the log begins.
    agent.next("synced");
    signal(&agent.process, "-HUP");
    agent.next("reloaded");
}

#[test]
fn agent_fails_with_the_reason_when_its_node_ends() {
    let (node, seed) = peer("cli-ends");
    let start = |id| {
        let agent = Agent::start(&["-a", &seed, "-c", "cli-ends", "-o", id]);
        agent.next("synced");
        agent
    };
    let mut banned = start("id=banned");
    node.ban_with("banned", cluster_gossip::BanOptions::new().reason("disk full")).unwrap();
    let (status, why) = end(&mut banned.process);
    assert!(status == 4 && why.contains("banned") && why.contains("disk full"), "{why}");

    let (mut first, _second) = (start("id=twin"), start("id=twin"));
    let (status, why) = end(&mut first.process);
    assert!(status == 4 && why.contains("twin"), "{why}");
}

#[test]
fn lines_of_the_input_are_published_until_it_ends() {
    let (node, seed) = peer("cli-input");
    let mut agent = Agent::start(&["-a", &seed, "-c", "cli-input", "-o", "id=x", "--stdin"]);
    let mut input = agent.process.0.stdin.take().unwrap();
    input.write_all(b"{\"key\":\"a\",\"value\":7}\r\n\n\xff\n{\"key\":\"a\"}\n").unwrap();
    assert!(agent.text("warning").starts_with("skipped line 3 "));
    assert!(agent.text("warning").contains("missing field `value`"));
    until("it is set", || node.value("x", "a").unwrap() == Some(7.into()));
    writeln!(input, r#"{{"key":"a","value":null}}"#).unwrap();
    until("it is deleted", || node.get("a").unwrap().is_empty());
    drop(input);
    assert_eq!(end(&mut agent.process).0, 0);
    until_status(&node, "x", MemberStatus::Left);
}

#[test]
fn output_that_is_closed_or_stalls_does_not_prevent_leaving() {
    let (node, seed) = peer("cli-output");
    let start = |id| spawn(&["-a", &seed, "-c", "cli-output", "-o", &format!("id={id}")]);
    let (mut stalled, mut closed) = (start("stalled"), start("closed"));
    node.wait_for_members(3, Some(LONG)).unwrap();
    drop(closed.0.stdout.take());
    node.set("large", "~".repeat(300_000)).unwrap();
    let (status, why) = end(&mut closed);
    assert!(status == 0 && why.contains("output is closed"), "{why}");
    // The rest of this line does not fit the pipe.
    let mut output = BufReader::new(stalled.0.stdout.take().unwrap());
    output.skip_until(b'~').unwrap();
    signal(&stalled, "-TERM");
    assert_eq!(end(&mut stalled).0, 0);
    for id in ["closed", "stalled"] {
        until_status(&node, id, MemberStatus::Left);
    }
}

#[test]
fn command_gets_selected_changes_as_json_and_skips_values_if_it_is_slow() {
    let ((node, seed), folder) = (peer("cli-command"), Folder::new("command"));
    let (seen, gate, trap) = (folder.path("seen"), folder.path("gate"), folder.path("trap"));
    let hostile = format!("'; touch {trap}; $(touch {trap})\n");
    node.set("other", 1).unwrap();
    node.set("s:text", hostile.as_str()).unwrap();
    let line = format!("cat >> '{seen}'; echo noise; until [ -e '{gate}' ]; do sleep 0.02; done");
    let options = ["--prefix", "s:", "--on-change", &line, "--on-change-timeout", "0"];
    let agent = Agent::start(&[&["-a", &seed, "-c", "cli-command"], &options[..]].concat());
    let changes = |count: usize| -> Vec<Value> {
        let read = || std::fs::read_to_string(&seen).unwrap_or_default();
        until("the command has run", || read().matches('\n').count() >= count);
        read().lines().take(count).map(|line| line.parse().unwrap()).collect()
    };
    assert_eq!(changes(1)[0]["entry"]["value"], hostile);
    agent.next("set");
    for value in 0..3 {
        node.set("s:bytes", vec![255, value]).unwrap();
        agent.next("set");
    }
    folder.write("gate", "");
    assert_eq!(changes(2)[1]["entry"]["value"]["base64"], "/wI=");
    node.leave(None).unwrap();
    for gone in &changes(4)[2..] {
        assert_eq!((&gone["event"], &gone["member_status"]), (&"deleted".into(), &"left".into()));
    }
    assert!(!std::path::Path::new(&trap).exists());
}

#[test]
fn failed_command_is_logged_and_the_next_change_comes() {
    let large = format!("k={}", "x".repeat(100_000));
    for (line, why) in [("exit 3", "status 3"), ("/no/such", "not found"), ("kill $$", "signal")] {
        let agent = Agent::start(&["--set", &large, "--on-change", line]);
        // One run is for the member, and one for the entry.
        let texts = [(); 2].map(|()| agent.text("command_failed"));
        assert!(texts.iter().all(|text| text.contains(why)), "{texts:?}");
    }
}

#[test]
fn hanging_command_is_ended_with_its_children() {
    let large = format!("k={}", "x".repeat(100_000));
    let line = "sleep 600 & wait";
    let mut agent =
        Agent::start(&["--set", &large, "--on-change", line, "--on-change-timeout", "100ms"]);
    for _ in 0..2 {
        assert!(agent.text("command_failed").contains("--on-change-timeout"));
    }
    signal(&agent.process, "-TERM");
    // The standard error ends only when each `sleep` has ended too.
    assert_eq!(end(&mut agent.process).0, 0);
}

#[test]
#[ignore = "slow: waits for the patience of the agent"]
fn command_that_ignores_sigterm_does_not_outlive_the_agent() {
    let folder = Folder::new("stubborn");
    let line = format!("trap '' TERM; touch '{}'; sleep 600", folder.path("runs"));
    let mut agent = Agent::start(&["--on-change", &line, "--on-change-timeout", "0"]);
    until("it runs", || std::path::Path::new(&folder.path("runs")).exists());
    signal(&agent.process, "-TERM");
    assert_eq!(end(&mut agent.process).0, 0);
    assert!(agent.text("command_failed").contains("because the agent is stopping"));
}
