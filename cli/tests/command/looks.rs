//! What the command shows of members and values, and how users name a member.

use super::*;

/// Reverses the text behind it, and begins a command of the terminal.
const UNSAFE: [char; 2] = ['\u{202e}', '\u{9b}'];

/// Opens members with random ids and these names. Returns them and the address of the first.
fn named<const N: usize>(cluster: &str, names: [&str; N]) -> ([Node; N], String) {
    let mut seeds = Vec::new();
    let nodes = names.map(|name| {
        let config = Config::new().cluster(cluster).bind("127.0.0.1:0").name(name);
        let (role, _) = name.split_once('-').unwrap_or((name, ""));
        let zone = if name.ends_with('2') { "us" } else { "eu" };
        let node = Node::open(&config.tag("role", role).tag("zone", zone).seeds(&seeds)).unwrap();
        seeds.push(node.address().unwrap().to_string());
        node.set("who", name).unwrap();
        node
    });
    until("all have all entries", || nodes.iter().all(|n| n.get("who").unwrap().len() == N));
    (nodes, seeds.remove(0))
}

fn column(rows: &Value, name: &str) -> Vec<Value> {
    rows.as_array().unwrap().iter().map(|row| row[name].clone()).collect()
}

#[test]
fn members_are_ordered_and_filtered() {
    let (nodes, seed) = named("cli-filter", ["web-10", "db-2", "web-2", "db-1"]);
    let names = |filter: &[&str]| {
        column(&json(&[&["-a", &seed, "--json", "members"], filter].concat()), "name")
    };
    assert_eq!(names(&[]), ["db-1", "db-2", "web-2", "web-10"]);
    assert_eq!(names(&["--tag", "role=web", "--tag", "zone"]), ["web-2", "web-10"]);
    assert_eq!(names(&["--zone", "us", "--name", "db*"]), ["db-2"]);
    assert_eq!(names(&["-m", &nodes[0].id()[..8], "--status", "alive,dead"]), ["web-10"]);
    assert_eq!(failure(&["-a", &seed, "members", "--status", "dead"]).0, 1);
    assert_eq!(failure(&["-a", &seed, "members", "--status", "daed"]).0, 2);
}

#[test]
fn name_and_short_id_select_entries() {
    let (nodes, seed) = named("cli-names", ["web", "twin", "twin"]);
    let short = |i: usize| &nodes[i].id()[..8];
    let owners = |text| column(&json(&["-a", &seed, "--json", "get", "-m", text]), "member");
    assert_eq!(owners("web"), [nodes[0].id()]);
    assert_eq!(owners(short(2)), [nodes[2].id()]);
    let label = format!("web ({})", short(0));
    for text in [&label, &seed] {
        assert_eq!(json(&["-a", &seed, "--json", "get", "-m", text])[0]["member"], nodes[0].id());
    }
    assert!(text(&["-a", &seed, "get"]).contains(&label));
    let output = text(&["-a", &seed, "watch", "who", "-m", "web", "--count", "1"]);
    let line = output.lines().find(|line| !crate::is_warning(line)).unwrap();
    let (time, rest) = line.split_once(' ').unwrap();
    assert!(humantime::parse_rfc3339(time).is_ok(), "{line}");
    assert_eq!(rest, format!("{label} set who web"));
    for verb in [&["get", "-m"][..], &["watch", "-m"], &["members", "-m"], &["ban"], &["unban"]] {
        let refusal = |text| failure(&[&["-a", &seed], verb, &[text]].concat());
        let (status, why) = refusal("twin");
        assert!(status == 2 && why.contains(short(1)) && why.contains(short(2)), "{why}");
        let (status, why) = refusal("wbe");
        assert!(status == 1 && why.contains("members --all"), "{why}");
    }
    assert!(nodes[0].bans().unwrap().is_empty());

    let (_child, address, signed_in) = serve(&seed, &[]);
    let get = |path: &str| http(&address, &signed_in, path);
    let rows = |path: &str| serde_json::from_str(&get(path).1).unwrap();
    assert_eq!(column(&rows("/api/entries?member=web"), "member"), [nodes[0].id()]);
    assert_eq!(column(&rows("/api/members?tag=role=web"), "short_id"), [short(0)]);
    let statuses = ["member=twin", "member=wbe", "member=wbe&exact_id=true"]
        .map(|query| get(&format!("/api/entries?{query}")).0);
    assert_eq!(statuses, [400, 404, 200]);
}

#[test]
fn ban_takes_a_name_and_the_id_of_an_absent_member() {
    let ([a, b], seed) = named("cli-ban-name", ["web", "db"]);
    let change =
        |args: &[&str]| json(&[&["-a", &seed, "--timeout", "60", "--json"], args].concat());
    assert_eq!(change(&["ban", "db"])["member"], b.id());
    until("it is banned", || a.bans().unwrap().iter().any(|ban| ban.member == b.id()));
    assert_eq!(change(&["unban", "db"])["member"], b.id());
    until("the ban is lifted", || a.bans().unwrap().is_empty());
    let absent = "0123456789abcdef".repeat(2);
    assert_eq!(change(&["ban", &absent])["banned"], true);
    assert_eq!(column(&change(&["members", "--status", "banned"]), "id"), [absent.as_str()]);
    let (status, why) = failure(&["-a", &seed, "unban", "its-former-name"]);
    assert!(status == 1 && why.contains(&absent[..8]), "{why}");
    assert_eq!(change(&["unban", &absent[..8]])["member"], absent);
    assert_eq!(change(&["ban", "db", "--exact-id"])["member"], "db");
}

#[test]
fn age_counts_from_the_write() {
    let start = Instant::now();
    let ([a], seed) = named("cli-age", ["a"]);
    until("the entry is old", || a.get("who").unwrap()[0].age() > Duration::from_millis(1100));
    let age = json(&["-a", &seed, "get", "--json"])[0]["age"].as_f64().unwrap();
    assert!(age > 1.0 && age < start.elapsed().as_secs_f64() + 1.0, "{age}");
    assert!(!text(&["-a", &seed, "get"]).contains(" 0 s "));
}

#[test]
fn huge_texts_and_odd_numbers_survive() {
    let (nodes, seed) = named("cli-odd", ["a"]);
    let huge = "x".repeat(70_000);
    nodes[0].set("huge", huge.as_str()).unwrap();
    assert!(text(&["-a", &seed, "get"]).contains(&huge));
    nodes[0].set("n1", i64::MAX).unwrap();
    for (key, number) in [("n2", f64::NAN), ("n3", f64::INFINITY), ("n4", f64::NEG_INFINITY)] {
        nodes[0].set(key, number).unwrap();
    }
    let rows = json(&["-a", &seed, "get", "n", "--prefix", "--json"]);
    let values = serde_json::json!([i64::MAX, "NaN", "Infinity", "-Infinity"]);
    assert_eq!(Value::from(column(&rows, "value")), values);
    assert_eq!(column(&rows, "type"), ["int", "double", "double", "double"]);
}

#[test]
fn no_output_has_unsafe_characters() {
    let (nodes, seed) = named("cli-unsafe", ["a\u{202e}b"]);
    nodes[0].set("k\u{202e}", "v\u{9b}").unwrap();
    nodes[0].ban_with("x\u{202e}", cluster_gossip::BanOptions::new().reason("r\u{202e}")).unwrap();
    let calls = ["members", "get", "watch --count 3", "check", "describe", "snapshot"];
    let mistakes = ["no\u{202e}", "get -m \u{202e}", "--config \u{202e} get"];
    for call in calls.into_iter().chain(mistakes) {
        for format in [None, Some("--json")] {
            if (call, format) == ("snapshot", None) {
                continue; // protobuf
            }
            let args: Vec<_> = format.into_iter().chain(["-a", &seed]).collect();
            let output = command(&args).args(call.split(' ')).output().unwrap();
            let all = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            assert!(all.contains("202e") && !all.contains(UNSAFE), "{call}: {all:?}");
        }
    }
    let (_child, address, signed_in) = serve(&seed, &[]);
    for path in ["/api/cluster", "/api/members", "/api/entries"] {
        let (_, body) = http(&address, &signed_in, path);
        assert!(body.contains("202e") && !body.contains(UNSAFE), "{path}: {body:?}");
    }
}

#[test]
fn wrong_arguments_show_no_key() {
    let key = new_key().unwrap();
    for call in [
        "--setting keys=KEY KEY members",
        "--setting keys KEY",
        "members keys=KEY,KEY",
        "members --timeout=KEY",
        "members --KEY",
    ] {
        let (status, why) = failure(&call.replace("KEY", &key).split(' ').collect::<Vec<_>>());
        assert!(status == 2 && why.contains("not shown") && !why.contains(&key[..20]), "{why}");
    }
}

#[test]
fn closed_pipes_keep_the_exit_status() {
    let (_nodes, seed) = named("cli-pipe", ["a"]);
    for (call, status) in [("get", 0), ("watch", 0), ("man", 0), ("get nothing", 1), ("no", 2)] {
        let (_, closed) = std::io::pipe().unwrap();
        let mut command = command(&["-a", &seed]);
        command.args(call.split(' ')).stdout(closed.try_clone().unwrap()).stderr(closed);
        assert_eq!(command.status().unwrap().code(), Some(status), "{call}");
    }
}

#[test]
#[ignore = "slow: waits until the observer has lost its server"]
fn top_shows_whole_names_and_admits_a_lost_cluster() {
    let name = "payments-eu-central-1.example/12345";
    let ([a], seed) = named("cli-top-lost", [name]);
    let mut child = in_terminal(&format!("-a {seed} top"));
    let parts = BufReader::new(child.0.stdout.take().unwrap()).split(0x1b);
    let start = Instant::now();
    let mut parts = parts.map(Result::unwrap).take_while(|_| start.elapsed() < LONG);
    let mut shows = |text| parts.any(|part| String::from_utf8_lossy(&part).contains(text));
    assert!(shows(name));
    // A member that is killed announces nothing.
    let mut last = third_member(&a, &seed);
    assert!(shows("(c)"));
    a.close().unwrap();
    last.0.kill().unwrap();
    assert!(shows("unknown"));
}

#[test]
fn top_at_80x24_shows_every_table_and_scrolls() {
    let (nodes, seed) = named("cli-top-small", ["a-1", "a-2", "a-3", "b-1", "b-2", "b-3"]);
    let first = &nodes[0];
    for i in 0..40 {
        first.set(&format!("queue/{i}"), i).unwrap();
    }
    first.set("zzzzzz", 1).unwrap();
    for flag in ["flag-1", "flag-2", "flag-3"] {
        first.share(flag, true).unwrap();
    }
    let candidate = first.candidate("cron", leaders::steady()).unwrap();
    let _lead = candidate.lead(Some(LONG)).unwrap();
    let program = env!("CARGO_BIN_EXE_cluster-gossip");
    let mut top = shell_in_terminal(&format!("stty rows 24 cols 80; exec {program} -a {seed} top"));
    let start = Instant::now();
    let parts = BufReader::new(top.0.stdout.take().unwrap()).split(0x1b).map(Result::unwrap);
    let parts = parts.map(|part| String::from_utf8_lossy(&part).into_owned());
    let mut parts = parts.take_while(|_| start.elapsed() < LONG);
    let screen: String = parts.by_ref().take_while(|part| !part.contains("quit")).collect();
    for text in ["b-3", "cron", "flag-1", "flag-3", "queue/0", " of 47"] {
        assert!(screen.contains(text), "{text} is missing: {screen}");
    }
    assert!(!screen.contains("zzzzzz"));
    top.0.stdin.as_mut().unwrap().write_all(b"\t\t\tG").unwrap();
    assert!(parts.any(|part| part.contains("zzzzzz")));
}
