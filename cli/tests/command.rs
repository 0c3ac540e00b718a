//! Runs the command against clusters on the loopback interface.

#[path = "command/agent.rs"]
mod agent;
#[path = "command/backup.rs"]
mod backup;
#[path = "command/defaults.rs"]
mod defaults;
#[path = "command/drain.rs"]
mod drain;
#[path = "command/encryption.rs"]
mod encryption;
#[path = "command/guests.rs"]
mod guests;
#[path = "command/handlers.rs"]
mod handlers;
#[cfg(target_os = "linux")]
#[path = "command/lead.rs"]
mod lead;
#[path = "command/leaders.rs"]
mod leaders;
#[path = "command/looks.rs"]
mod looks;
#[path = "command/messages.rs"]
mod messages;
#[path = "command/monitoring.rs"]
mod monitoring;
#[path = "command/neighbors.rs"]
mod neighbors;
#[path = "command/outages.rs"]
mod outages;
#[path = "command/owners.rs"]
mod owners;
#[path = "command/protobuf.rs"]
mod protobuf;
#[path = "command/schedules.rs"]
mod schedules;
#[path = "command/scripts.rs"]
mod scripts;
#[path = "command/services.rs"]
mod services;
#[path = "command/shared.rs"]
mod shared;
#[cfg(unix)]
#[path = "command/signals.rs"]
mod signals;
#[path = "command/versions.rs"]
mod versions;

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpStream, UdpSocket};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use cluster_gossip::{Config, MemberStatus, Node, Query, SealMode, new_key};
use serde_json::Value;

/// Timeout of every wait.
const LONG: Duration = Duration::from_secs(60);

/// Opens two members, `a` and `b`. Returns them and the address of the first.
fn cluster(config: &Config) -> ([Node; 2], String) {
    let config = config.clone().bind("127.0.0.1:0");
    let a = Node::open(&config.clone().id("a").tag("role", "web")).unwrap();
    let seed = a.address().unwrap().to_string();
    let b = Node::open(&config.id("b").seeds([&seed])).unwrap();
    for node in [&a, &b] {
        node.wait_for_members(2, Some(LONG)).unwrap();
    }
    ([a, b], seed)
}

fn command(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cluster-gossip"));
    command.args(args).stdin(Stdio::null());
    command
}

fn run(args: &[&str]) -> Output {
    command(args).output().unwrap()
}

/// The output of a command that succeeds.
fn text(args: &[&str]) -> String {
    let output = run(args);
    assert!(output.status.success(), "{args:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn json(args: &[&str]) -> Value {
    serde_json::from_str(&text(args)).unwrap()
}

/// Exit status and error message of a command that fails.
fn failure(args: &[&str]) -> (i32, String) {
    let output = run(args);
    (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
}

/// Standard error without the note that every write to a cluster without disks causes.
fn without_disk_note(errors: &str) -> String {
    errors.split_inclusive('\n').filter(|line| !line.contains("no member reports a disk")).collect()
}

fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < LONG, "did not come to pass: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Ends the process if the test fails.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A directory of one test, which goes with it.
pub struct Folder(String);

impl Folder {
    fn new(name: &str) -> Folder {
        let path = format!("{}/{name}-{}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
        std::fs::create_dir_all(&path).unwrap();
        Folder(path)
    }

    fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.0)
    }

    /// Returns the path of the file.
    fn write(&self, name: &str, text: &str) -> String {
        std::fs::write(self.path(name), text).unwrap();
        self.path(name)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[test]
fn file_of_seeds_gives_the_address_and_the_name_of_the_cluster() {
    let label = "topology.kubernetes.io/zone";
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-file").tag(label, "eu-1a"));
    let path = format!("{}/seeds-{}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    std::fs::write(&path, format!("# members\ndns+{seed}\n")).unwrap();
    let members = text(&["--seeds", &format!("file+{path}"), "members"]);
    assert_eq!(members.matches(&format!("{label}=eu-1a")).count(), 2, "{members}");
    std::fs::remove_file(path).unwrap();
    let (status, error) = failure(&["-a", &format!("tcp://{seed}"), "members"]);
    assert!(status == 2 && error.contains("without tcp://"), "{error}");
}

#[test]
fn address_alone_shows_members_and_entries() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-look"));
    a.set("load", 0.5).unwrap();
    b.set("load", 7).unwrap();
    b.set("text", "a\tb").unwrap();
    b.set("nested", cluster_gossip::Value::Json(r#"{"a":[1]}"#.into())).unwrap();
    until("both have all entries", || {
        a.get("nested").unwrap().len() == 1 && b.get("load").unwrap().len() == 2
    });

    let members = json(&["-a", &seed, "members", "--json"]);
    let ids: Vec<&str> =
        members.as_array().unwrap().iter().filter_map(|m| m["id"].as_str()).collect();
    assert_eq!(ids, ["a", "b"]);
    assert_eq!(members[0]["tags"]["role"], "web");
    let list = text(&["-a", &seed, "members"]);
    assert!(list.starts_with("NAME") && list.contains("role=web"), "{list}");

    let entries = json(&["-a", &seed, "get", "load", "--json"]);
    assert_eq!((&entries[0]["value"], &entries[1]["value"]), (&Value::from(0.5), &Value::from(7)));
    assert_eq!(json(&["-a", &seed, "get", "nested", "--json"])[0]["value"]["a"][0], 1);
    assert!(text(&["-a", &seed, "get", "nested"]).contains(r#"{"a":[1]}"#));
    assert!(text(&["-a", &seed, "get", "te", "--prefix", "-m", "b"]).contains(r"a\tb"));
    assert_eq!(failure(&["-a", &seed, "get", "nothing"]).0, 1);

    assert!(text(&["-a", &seed, "describe"]).contains("members: 2 present"));
    let figures = json(&["-a", &seed, "metrics", "--json"]);
    assert_eq!(figures["members_present"], 2);
    assert!(!run(&["-a", &seed, "snapshot"]).stdout.is_empty());
    assert_eq!(json(&["-a", &seed, "snapshot", "--json"])["entries"].as_array().unwrap().len(), 4);
    for node in [&a, &b] {
        assert_eq!(node.all_members().unwrap().len(), 2, "no member notices the command");
    }
}

/// Whether a line of `watch` is a warning. Any test can cause one: its members keep probing a dead
/// member's port, which the command may have got.
fn is_warning(line: &str) -> bool {
    line.contains("Z warning: ") || line.contains(r#""event":"warning""#)
}

/// The lines of a running `watch`, without warnings.
fn changes(child: &mut Running) -> impl Iterator<Item = String> + use<> {
    let lines = BufReader::new(child.0.stdout.take().unwrap()).lines();
    lines.map(Result::unwrap).filter(|line| !is_warning(line))
}

#[test]
fn watch_does_not_count_warnings() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-watch-warning"));
    // A second seed only shows the command's address.
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_read_timeout(Some(LONG)).unwrap();
    let seeds = format!("{},{seed}", socket.local_addr().unwrap());
    let args = ["-a", &seeds, "-c", "cli-watch-warning", "watch", "k", "--count", "1"];
    let mut child = Running(command(&args).stdout(Stdio::piped()).spawn().unwrap());
    let mut lines = BufReader::new(child.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    let (_, address) = socket.recv_from(&mut [0; 2048]).unwrap();
    let stranger = Config::new().cluster("cli-watch-other").bind("127.0.0.1:0");
    let _stranger = Node::open(&stranger.seeds([address.to_string()])).unwrap();
    assert!(is_warning(&lines.next().unwrap()));
    a.set("k", "value").unwrap();
    assert!(lines.find(|line| !is_warning(line)).unwrap().ends_with("(a) set k value"));
    assert!(child.0.wait().unwrap().success());
}

#[test]
fn watch_prints_changes_as_they_come() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-watch"));
    a.set("k", "first").unwrap();
    let child =
        command(&["-a", &seed, "watch", "k", "--count", "2"]).stdout(Stdio::piped()).spawn();
    let mut child = Running(child.unwrap());
    let mut lines = changes(&mut child);
    assert!(lines.next().unwrap().ends_with("(a) set k first"));
    a.set("k", "second").unwrap();
    assert!(lines.next().unwrap().ends_with("(a) set k second"));
    assert!(child.0.wait().unwrap().success());
}

#[test]
fn watch_deletes_an_entry_when_its_owner_goes() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-watch-owner"));
    b.set("k", "address").unwrap();
    until("the entry arrives", || !a.get(Query::key("k")).unwrap().is_empty());
    let watch = |format: &[&str]| {
        let args = [&["-a", &seed, "watch", "k"], format].concat();
        let mut child = Running(command(&args).stdout(Stdio::piped()).spawn().unwrap());
        let lines = changes(&mut child);
        (child, lines)
    };
    let ((_text, mut text), (_json, mut json)) = (watch(&[]), watch(&["--json"]));
    assert!(text.next().unwrap().ends_with("(b) set k address"));
    let line = json.next().unwrap();
    assert!(line.contains("address"), "{line}");
    drop(b);
    let line = text.next().unwrap();
    assert!(line.contains("(b) deleted k (its writer "), "{line}");
    let gone: Value = serde_json::from_str(&json.next().unwrap()).unwrap();
    assert_eq!(gone["event"], "deleted");
    assert_eq!((&gone["entry"]["member"], &gone["entry"]["value"]), (&"b".into(), &Value::Null));
}

#[test]
fn failure_says_why_there_is_no_access() {
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-name"));
    // On a busy machine, the member may not send its cluster name within the timeout.
    until("the error names the cluster", || {
        let (status, why) = failure(&["-a", &seed, "-c", "other", "--timeout", "1", "members"]);
        assert_eq!(status, 3);
        let is_named = why.contains(r#"is named "cli-name", not "other""#);
        assert!(is_named || why.contains("no answer"), "{why}");
        is_named
    });

    let closed = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let (status, why) = failure(&["-a", &closed.to_string(), "--timeout", "1", "members"]);
    assert_eq!(status, 3);
    assert!(why.contains("no answer"), "{why}");

    let (status, why) = failure(&["-o", "bind=127.0.0.1:0", "members"]);
    assert_eq!(status, 2);
    assert!(why.contains("--address"), "{why}");
}

#[test]
fn sealed_cluster_needs_keys_and_name() {
    let key = new_key().unwrap();
    let config = Config::new().cluster("cli-seal").keys(&key).unwrap().seal(SealMode::Require);
    let (_nodes, seed) = cluster(&config);
    let (status, why) = failure(&["-a", &seed, "--timeout", "1", "members"]);
    assert_eq!(status, 3);
    assert!(why.contains("encrypted") && why.contains("--keys-file"), "{why}");

    let args = ["-a", &seed, "-c", "cli-seal", "members", "--json"];
    let output = command(&args).env("CLUSTER_GOSSIP_KEYS", &key).output().unwrap();
    let members: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(members.as_array().unwrap().len(), 2);
}

#[test]
fn set_keeps_its_entry_while_it_runs() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-set"));
    let child =
        command(&["-a", &seed, "set", "limit", "5", "-t", "int"]).stdout(Stdio::null()).spawn();
    let mut child = Running(child.unwrap());
    until("the entry is there", || {
        a.get("limit").unwrap().iter().any(|e| e.value().and_then(|v| v.as_int()) == Some(5))
    });
    let signal = Command::new("kill").args(["-INT", &child.0.id().to_string()]).status().unwrap();
    assert!(signal.success());
    assert!(child.0.wait().unwrap().success());
    until("the entry has gone", || a.get("limit").unwrap().is_empty());
}

#[test]
fn ban_stays_after_the_command_has_left() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-ban"));
    let result = json(&["-a", &seed, "ban", "b", "--timeout", "60", "--json"]);
    assert_eq!(result, serde_json::json!({ "member": "b", "banned": true, "known": true }));
    until("it is banned", || a.bans().unwrap().iter().any(|ban| ban.member == "b"));
    text(&["-a", &seed, "unban", "b", "--timeout", "60"]);
    until("the ban is lifted", || a.bans().unwrap().is_empty() && b.set("k", 1).is_ok());
    assert!(
        text(&["-a", &seed, "ban", "x", "--timeout", "60"])
            .contains("no current member has this id")
    );
}

#[test]
fn retired_member_counts_as_left_and_its_id_can_join_again() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-retire"));
    let retire = ["-a", &seed, "--timeout", "60", "--json", "retire", "c"];
    let member = third_member(&a, &seed);
    assert!(failure(&retire).1.contains("it is not dead"));
    drop(member);
    until_dead(&a, "c");
    diagnosis(&seed, &["crashed"]);
    assert_eq!(json(&retire)["retired"], serde_json::json!([{ "member": "c", "known": true }]));
    assert!(a.accusations().unwrap().iter().all(|accused| accused.member != "c"));
    until("the cluster is healthy", || {
        command(&["-a", &seed, "check"]).output().unwrap().status.success()
    });
    let _repaired = third_member(&a, &seed);
    assert!(a.bans().unwrap().is_empty());
}

#[test]
fn retiring_a_host_retires_its_dead_members() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-retire-host"));
    for is_named in [true, false] {
        let member = third_member(&a, &seed);
        let name = a.members().unwrap().iter().find(|m| m.id() == "c").unwrap().name().to_owned();
        drop(member);
        until_dead(&a, "c");
        let host = if is_named { name.split_once('/').unwrap().0 } else { "127.0.0.1" };
        let result = json(&["-a", &seed, "--timeout", "60", "--json", "retire", host]);
        assert_eq!(result["retired"][0], serde_json::json!({ "member": "c", "known": true }));
        assert!(a.accusations().unwrap().iter().all(|accused| accused.member != "c"));
    }
}

#[test]
fn registry_is_a_seed_and_shows_in_the_description() {
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-registry"));
    let folder = Folder::new("registry");
    let registry = format!("file+{}", folder.write("members", &seed));
    let page = text(&["--registry", &registry, "--timeout", "60", "describe"]);
    assert!(page.contains(&format!("registry: {registry}")), "{page}");
}

#[test]
fn state_file_of_a_program_is_never_written() {
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-state"));
    let path = format!("{}/cli-state", env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(&path, "").unwrap();
    let folder = Folder::new("state");
    let file = folder.write("conf", &format!("state_file={path}"));
    // It opens an observer and a member.
    text(&["-a", &seed, "--config", &file, "ban", "x", "--timeout", "60"]);
    assert_eq!(std::fs::read_to_string(&path).unwrap(), "");
}

#[test]
fn ban_has_reason_and_duration() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-ban-for"));
    let ban = ["-a", &seed, "--timeout", "60", "ban", "--reason", "disk full", "--for"];
    text(&[&ban[..], &["7000", "x"]].concat());
    let found = diagnosis(&seed, &["banned"]);
    assert!(found["text"].as_str().unwrap().contains("(disk full) for another 1 h"), "{found}");
    assert_eq!(json(&["-a", &seed, "describe", "--json"])["bans"][0]["reason"], "disk full");
    text(&[&ban[..], &["0.001", "y"]].concat());
    until("the short ban has ended", || a.bans().unwrap().iter().all(|ban| ban.member == "x"));
    assert_eq!(failure(&[&ban[..], &["0", "z"]].concat()).0, 2);
}

/// Starts the member `c` in a process of its own, and waits until `witness` knows it.
fn third_member(witness: &Node, seed: &str) -> Running {
    let name = witness.setting("cluster").unwrap();
    let args = ["-a", seed, "-c", &name, "-o", "id=c", "-o", "bind=127.0.0.1:0", "set", "k", "v"];
    let child = Running(command(&args).stdout(Stdio::null()).spawn().unwrap());
    until("it has joined", || !witness.get("k").unwrap().is_empty());
    child
}

fn until_dead(witness: &Node, id: &str) {
    until("it is dead", || {
        let members = witness.all_members().unwrap();
        members.iter().any(|member| member.id() == id && member.status() == MemberStatus::Dead)
    });
}

/// Repeats `check` until it reports exactly these kinds of problem, and returns the first. A busy
/// machine may add a suspicion for a moment, or miss the short timeout.
fn diagnosis(addresses: &str, kinds: &[&str]) -> Value {
    let start = Instant::now();
    loop {
        let output = run(&["-a", addresses, "--timeout", "1", "check", "--json"]);
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let problems = report["problems"].as_array().into_iter().flatten();
        if problems.map(|problem| &problem["kind"]).eq(kinds) {
            assert_eq!(output.status.code(), Some(5));
            return report["problems"][0].clone();
        }
        assert!(start.elapsed() < LONG, "{kinds:?}: {output:?}");
    }
}

#[test]
fn check_finds_a_crash_before_its_start() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-crash"));
    let child = third_member(&a, &seed);
    until("all is well", || run(&["-a", &seed, "check"]).status.success());
    drop(child);
    until_dead(&a, "c");
    assert_eq!(diagnosis(&seed, &["crashed"])["subject"], "c");
    // The order follows the names, which have process ids.
    let all = json(&["-a", &seed, "members", "--all", "--json"]);
    let dead = all.as_array().unwrap().iter().find(|member| member["id"] == "c").unwrap();
    assert_eq!((&dead["id"], &dead["status"]), (&"c".into(), &"dead".into()));
    assert!(text(&["-a", &seed, "members", "--all"]).contains(" dead "));
    assert!(text(&["-a", &seed, "describe"]).contains(", accused by "));
}

#[test]
fn check_finds_a_stopped_process() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-stop"));
    let child = third_member(&a, &seed);
    let signal = Command::new("kill").args(["-STOP", &child.0.id().to_string()]).status().unwrap();
    assert!(signal.success());
    assert_eq!(diagnosis(&seed, &["stalled"])["subject"], "c");
}

/// Loopback has no partitions. Instead, the member that is dead for one seed runs as another seed.
#[test]
fn check_finds_a_dead_member_alive_on_another_side() {
    let config = Config::new().cluster("cli-sides");
    let ([a, _b], seed) = cluster(&config);
    let other = Node::open(&config.bind("127.0.0.1:0").id("c")).unwrap();
    drop(third_member(&a, &seed));
    until_dead(&a, "c");
    let both = format!("{seed},{}", other.address().unwrap());
    assert_eq!(diagnosis(&both, &["partition", "split"])["subject"], "c");
}

#[test]
fn check_finds_separate_seeds_and_bans() {
    let config = Config::new().cluster("cli-split");
    let ([a, _b], seed) = cluster(&config);
    let lonely = Node::open(&config.bind("127.0.0.1:0").name("lonely")).unwrap();
    let address = lonely.address().unwrap().to_string();
    let both = format!("{seed},{address}");
    assert!(diagnosis(&both, &["split"])["text"].as_str().unwrap().contains("lists lonely"));
    lonely.close().unwrap();
    assert_eq!(diagnosis(&both, &["seed"])["subject"], address);
    a.ban("b").unwrap();
    assert_eq!(diagnosis(&seed, &["banned"])["subject"], "b");
}

#[test]
fn check_finds_keys_that_protect_nothing() {
    let config = Config::new().cluster("cli-unsealed").keys(&new_key().unwrap()).unwrap();
    let ([a, b], seed) = cluster(&config);
    let remedy = || diagnosis(&seed, &["unsealed"])["remedy"].as_str().unwrap().to_owned();
    assert!(remedy().contains("seal=accept on all members"));
    for node in [&a, &b] {
        node.reconfigure("seal", "accept").unwrap();
    }
    until("only the last step is left", || remedy() == "Set seal=require on all members.");
}

/// Sends a request, and returns status and body of the answer.
fn http(address: &str, host: &str, path: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).unwrap();
    write!(stream, "GET {path} HTTP/1.0\r\nHost: {host}\r\n\r\n").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    (head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned())
}

/// The metrics at an address, without the label that every series of a node has.
fn scrape(address: &str) -> String {
    let text = http(address, "localhost", "/metrics").1;
    let port = text.split("worker=\"").nth(1).and_then(|rest| rest.split('"').next());
    let label = format!("worker=\"{}\"", port.unwrap_or_default());
    text.replace(&format!(",{label}"), "").replace(&format!("{{{label}}}"), "")
}

/// Starts `serve`. Returns its address, and a host for [`http`] that is followed by the token.
fn serve(seed: &str, options: &[&str]) -> (Running, String, String) {
    let args = [&["-a", seed, "serve", "--listen", "127.0.0.1:0"], options].concat();
    let mut child = Running(command(&args).stdout(Stdio::piped()).spawn().unwrap());
    let mut line = String::new();
    BufReader::new(child.0.stdout.take().unwrap()).read_line(&mut line).unwrap();
    let (address, token) =
        line.trim().strip_prefix("http://").unwrap().split_once("/?token=").unwrap();
    (child, address.to_owned(), format!("localhost\r\nAuthorization: Bearer {token}"))
}

#[test]
fn serve_answers_health_metrics_and_json() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-serve"));
    a.set("load", 0.5).unwrap();
    b.set("text", "b").unwrap();
    let (mut child, address, signed_in) = serve(&seed, &[]);
    let get = |path: &str| http(&address, &signed_in, path);
    let json = |path: &str| -> Value { serde_json::from_str(&get(path).1).unwrap() };

    assert_eq!(get("/healthz"), (200, "joined\n".to_owned()));
    assert!(scrape(&address).contains("cluster_gossip_members{status=\"alive\"} 2"));
    assert_eq!(json("/api/members")[0]["id"], "a");
    until("the entry is served", || json("/api/entries?prefix=lo")[0]["value"] == 0.5);
    assert_eq!(json("/api/entries?key=load&member=b"), Value::Array(Vec::new()));
    assert_eq!(json("/api/entries?limit=1").as_array().unwrap().len(), 1);
    a.set("load", 0.7).unwrap();
    until("the change counts", || {
        json("/api/entries?key=load")[0]["changes_per_second"].as_f64() > Some(0.0)
    });
    b.leave(None).unwrap();
    until("the event is served", || {
        let events = json("/api/cluster")["events"].clone();
        events[0]["text"].as_str().is_some_and(|text| text.ends_with("left"))
    });

    let (status, why) = http(&address, "example.com", "/api/entries");
    assert_eq!(status, 403);
    assert!(why.contains("--listen"), "{why}");

    a.close().unwrap();
    until("the health check fails without a cluster", || get("/healthz").0 == 503);
    let signal = Command::new("kill").arg(child.0.id().to_string()).status().unwrap();
    assert!(signal.success());
    assert!(child.0.wait().unwrap().success());
}

#[test]
fn serve_reports_how_long_a_change_was_held_up() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-spread"));
    let (child, address, signed_in) = serve(&seed, &[]);
    let get =
        |path| -> Value { serde_json::from_str(&http(&address, &signed_in, path).1).unwrap() };
    let pid = child.0.id().to_string();
    let signal =
        |name: &str| assert!(Command::new("kill").args([name, &pid]).status().unwrap().success());
    let entry = || a.get("late").unwrap().remove(0);
    let start = Instant::now();
    // Repeats, because a request that is under way gets the entry at once.
    until("a change is late", || {
        signal("-STOP");
        a.set("late", 1).unwrap();
        until("the entry is old", || entry().age() > Duration::from_millis(400));
        signal("-CONT");
        until("it has arrived", || get("/api/entries?key=late")[0]["seq"] == entry().seq());
        get("/api/spread")["max"].as_f64() > Some(0.3)
    });
    assert!(get("/api/spread")["max"].as_f64() < Some(start.elapsed().as_secs_f64()));
    assert_eq!(entry().delay(), Duration::ZERO);
}

/// Runs the command in a terminal of its own.
fn in_terminal(args: &str) -> Running {
    let program = env!("CARGO_BIN_EXE_cluster-gossip");
    shell_in_terminal(&format!("exec {program} {args}"))
}

fn shell_in_terminal(script: &str) -> Running {
    let shell = format!("stty rows 40 cols 160; {script}");
    let mut child = Command::new("script");
    child.args(["--quiet", "--return", "--command", &shell, "/dev/null"]);
    let child = child.stdin(Stdio::piped()).stdout(Stdio::piped()).env("TERM", "xterm").spawn();
    Running(child.unwrap())
}

#[test]
fn long_wait_shows_a_bar_in_a_terminal_only() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let seed = silent.local_addr().unwrap().to_string();
    let mut child = in_terminal(&format!("-a {seed} -c cli-bar --timeout 60 members"));
    let (status, why) = failure(&["-a", &seed, "-c", "cli-bar", "--timeout", "3", "members"]);
    assert!(status == 3 && !why.contains('\r'), "{why:?}");
    let lines = BufReader::new(child.0.stdout.take().unwrap()).split(b'\r');
    let mut lines = lines.map(|line| String::from_utf8(line.unwrap()).unwrap());
    assert!(lines.any(|line| line.contains("[#") && line.contains("-] waiting up to")));
}

#[test]
fn top_shows_the_cluster_in_a_terminal() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-top"));
    let mut beat = 0;
    a.set("load", beat).unwrap();
    let mut child = in_terminal(&format!("-a {seed} top"));
    let (mut keys, mut screen) = (child.0.stdin.take().unwrap(), child.0.stdout.take().unwrap());
    let (mut seen, mut part) = (String::new(), [0; 4096]);
    let mut read_until = |text: &str| {
        let start = Instant::now();
        let end = loop {
            if let Some(start) = seen.find(text) {
                break start + text.len();
            }
            let length = screen.read(&mut part).unwrap();
            assert!(length > 0 && start.elapsed() < LONG, "{text} is missing: {seen}");
            seen.push_str(&String::from_utf8_lossy(&part[..length]));
            beat += 1;
            a.set("load", beat).unwrap();
        };
        seen.drain(..end);
    };
    read_until("cli-top");
    read_until("load");
    keys.write_all(b"/lo").unwrap();
    // Only what has changed is drawn.
    read_until("o_");
    keys.write_all(b"\rq").unwrap();
    // Leaves the alternate screen.
    read_until("\u{1b}[?1049l");
    assert!(child.0.wait().unwrap().success());
}

#[test]
fn top_ends_with_its_terminal_although_hang_ups_are_ignored() {
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-top-gone"));
    let (program, folder) = (env!("CARGO_BIN_EXE_cluster-gossip"), Folder::new("top-gone"));
    let status = format!("{}/status", folder.0);
    // `timeout` ends the command if this test fails.
    let mut child = shell_in_terminal(&format!(
        "trap '' HUP; timeout --foreground -s KILL 120 env --ignore-signal=HUP {program} -a {seed} \
         top; echo $? >{status}"
    ));
    let mut parts = BufReader::new(child.0.stdout.take().unwrap()).split(0x1b).map(Result::unwrap);
    assert!(parts.any(|part| String::from_utf8_lossy(&part).contains("cli-top-gone")));
    drop(child);
    let read = || std::fs::read_to_string(&status).unwrap_or_default();
    until("top ends", || !read().is_empty());
    assert_eq!(read(), "1\n");
}

#[test]
fn commands_without_a_cluster() {
    assert!(text(&["settings"]).contains("gossip_interval=300ms"));
    let (status, why) = failure(&["settings", "gossip_intervall"]);
    assert_eq!(status, 2);
    assert!(why.contains("did you mean gossip_interval"), "{why}");
    assert_eq!(text(&["keygen"]).trim().len(), 44);
    assert_eq!(json(&["keygen", "--json"])["key"].as_str().unwrap().len(), 44);
    assert!(text(&["completions", "bash"]).contains("cluster-gossip"));
    assert!(text(&["man"]).contains("cluster\\-gossip"));
}
