//! Leaders and shared values as `leader`, `check`, `top` and `serve` show them.

use cluster_gossip::LeaderOptions;

use super::*;

/// No quorum, and a lease that a busy machine does not lose.
pub fn steady() -> LeaderOptions {
    LeaderOptions::new().quorum(0).lease(LONG)
}

#[test]
fn leader_and_shared_values_are_shown_everywhere() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-leader"));
    let (name, shown) = ("cron\u{202e}", r"cron\u{202e}");
    let nobody = run(&["-a", &seed, "--json", "leader", name]);
    assert_eq!((nobody.status.code(), nobody.stdout.as_slice()), (Some(1), &b"null\n"[..]));
    assert_eq!(failure(&["-a", &seed, "leader", ""]).0, 2);

    let candidate = a.candidate(name, steady()).unwrap();
    let term = candidate.lead(Some(LONG)).unwrap().term();
    a.share("flag\n", "dark-mode").unwrap();
    let leader = json(&["-a", &seed, "--json", "leader", name]);
    assert_eq!((&leader["id"], &leader["term"]), (&"a".into(), &term.into()));
    let line = format!("(a) leads \"{shown}\" in term {term}; candidates: 1, no quorum");
    assert!(text(&["-a", &seed, "leader", name]).contains(&line));

    let report = String::from_utf8(run(&["-a", &seed, "check"]).stdout).unwrap();
    assert!(report.contains(&line) && report.contains(r"shared values: flag\n"), "{report}");
    let report: Value =
        serde_json::from_slice(&run(&["-a", &seed, "--json", "check"]).stdout).unwrap();
    assert_eq!(report["leaders"][0]["leader"]["id"], "a");
    assert_eq!(report["shared"][0], "flag\n");

    let (_server, address, signed_in) = serve(&seed, &[]);
    let get = |path| http(&address, &signed_in, path).1.parse::<Value>().unwrap();
    assert_eq!(get("/api/leaders")[0]["candidates"][0]["lease"], 60.0);
    assert_eq!(get("/api/shared?prefix=fl")[0]["text"], "dark-mode");
    assert_eq!(get("/api/shared?key=fl"), serde_json::json!([]));

    let mut top = in_terminal(&format!("-a {seed} top"));
    let parts = BufReader::new(top.0.stdout.take().unwrap()).split(0x1b).map(Result::unwrap);
    let mut parts = parts.map(|part| String::from_utf8_lossy(&part).into_owned());
    // The first screen ends with its line of help.
    let screen: String = parts.by_ref().take_while(|part| !part.contains("quit")).collect();
    for text in [shown, &term.to_string(), r"flag\n", "dark-mode"] {
        assert!(screen.contains(text), "{text} is missing: {screen}");
    }
}

#[test]
fn check_finds_too_few_and_too_many_candidates() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-candidates"));
    let stand = |node: &Node, name, quorum| node.candidate(name, steady().quorum(quorum)).unwrap();
    let _sound = [stand(&a, "pair", 2), stand(&b, "pair", 2), stand(&a, "single", 1)];
    let _without_vote = [stand(&a, "any", 0), stand(&b, "any", 0)];
    let lonely = stand(&a, "few", 2);
    assert_eq!(diagnosis(&seed, &["quorum"])["subject"], "few");
    let (status, why) = failure(&["-a", &seed, "leader", "few"]);
    assert!(status == 1 && why.contains("candidates: 1, quorum 2"), "{why}");
    drop(lonely);
    let _second = stand(&b, "single", 1);
    assert_eq!(diagnosis(&seed, &["surplus"])["subject"], "single");
}

#[test]
fn check_finds_candidates_with_different_options() {
    // They stand before they meet, because a newcomer with other options is refused.
    let config = Config::new().cluster("cli-options").bind("127.0.0.1:0");
    let [a, b] = [(); 2].map(|()| Node::open(&config).unwrap());
    let candidates = [(&a, LONG), (&b, LONG / 2)]
        .map(|(node, lease)| node.candidate("cron", steady().lease(lease)).unwrap());
    assert!(candidates.iter().all(|candidate| candidate.lead(Some(LONG)).is_ok()));
    let seed = a.address().unwrap().to_string();
    b.reconfigure("seeds", &seed).unwrap();
    let text = diagnosis(&seed, &["options"])["text"].to_string();
    assert!(text.contains("lease 60s at") && text.contains("lease 30s at"), "{text}");
}

#[test]
fn auto_quorum_is_shown_and_allows_mixed_leases() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-auto"));
    let _candidates = [(&a, 500), (&b, 600)].map(|(node, lease)| {
        node.candidate("cron", steady().auto_quorum().lease(Duration::from_millis(lease))).unwrap()
    });
    let mut report = Value::Null;
    until("check sees both candidates and no problem", || {
        let output = run(&["-a", &seed, "--json", "check"]);
        report = serde_json::from_slice(&output.stdout).unwrap();
        output.status.success() && report["leaders"][0]["candidates"][1].is_object()
    });
    let first = &report["leaders"][0]["candidates"][0];
    assert_eq!((&first["quorum"], &first["auto_quorum"]), (&u32::MAX.into(), &true.into()));
    let report = String::from_utf8(run(&["-a", &seed, "check"]).stdout).unwrap();
    assert!(report.contains("quorum auto, lease 500ms to 600ms"), "{report}");
}
