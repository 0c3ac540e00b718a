//! `listen`, `send`, `request` and `topics`.

use cluster_gossip::{Event, ListenOptions, To};
use serde_json::json;

use super::scripts::Shop;
use super::*;

/// Starts `listen jobs` as the member `id`. Returns its output once the cluster knows the listener.
fn listen(
    shop: &Shop,
    id: &str,
    options: &[&str],
) -> (Running, impl Iterator<Item = String> + use<>) {
    let mut listen = command(&["-a", &shop.seed, "--timeout", "60", "listen", "jobs"]);
    listen.args([format!("-oid={id}"), format!("-oname={id}")]).args(options);
    let mut child = Running(listen.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
    until("it listens", || shop.node.listeners(None).unwrap().iter().any(|l| l.member == id));
    let lines = BufReader::new(child.0.stdout.take().unwrap()).lines();
    (child, lines.map(Result::unwrap))
}

#[test]
fn send_reaches_all_listeners_any_listener_or_one_member() {
    let shop = Shop::open();
    for line in ["topics", "send jobs x", "send jobs x -m a", "request jobs x"] {
        assert!(shop.errors(line, 1).contains("listeners"), "{line}");
    }
    let (mut b, b_lines) = listen(&shop, "b", &["--raw", "--count", "3"]);
    let (_c, mut c_lines) = listen(&shop, "c", &["--json", "--reply", "ok"]);
    let topics: Value = shop.text("topics jo --json").parse().unwrap();
    assert_eq!(topics[0], json!({ "topic": "jobs", "member": "b", "name": "b", "replies": false }));
    assert_eq!(topics[1]["replies"], true);

    assert_eq!(shop.text("send jobs only -m b"), "sent to 1 member\n");
    assert_eq!(shop.text("send jobs 7 -t int -oid=sender"), "sent to 2 members\n");
    let line: Value = c_lines.next().unwrap().parse().unwrap();
    assert!(line["value"] == 7 && line["member"] == "sender", "{line}");
    let output = shop.pipe("send jobs --any --file - --lines", "any\nany\n");
    assert_eq!(output.stdout, b"sent 2 messages (2 deliveries)\n", "{output:?}");
    assert_eq!(b_lines.collect::<Vec<_>>(), ["only", "7", "any"]);
    assert!(b.0.wait().unwrap().success());
}

#[test]
fn stream_larger_than_the_buffer_arrives_in_order() {
    let shop = Shop::open();
    let mut messages = shop.node.listen("jobs", ListenOptions::new()).unwrap();
    let lines: Vec<_> = (0..200).map(|index| format!("{index:10000}")).collect();
    let output =
        shop.pipe("send jobs --file - --lines -o max_message_buffer=64KiB", lines.join("\n"));
    assert!(output.status.success(), "{output:?}");
    for line in lines {
        let Some(Event::Message(message)) = messages.next_timeout(LONG) else { panic!("{line}") };
        assert_eq!(message.value(), Some(line.into()));
    }
    assert_eq!(shop.pipe("send jobs --file -", vec![b'x'; 5 << 20]).status.code(), Some(2));
}

#[test]
fn request_reports_who_replied_failed_or_stayed_silent() {
    let shop = Shop::open();
    let _b = listen(&shop, "b", &["--exec", "echo $(cat) $MESSAGE_TYPE $MESSAGE_SENDER"]);
    assert_eq!(shop.text("request jobs 7 -t int --raw --deadline 60 -oid=me"), "7 int me");

    let _c = listen(&shop, "c", &["--exec", "exit 3"]);
    let _d = listen(&shop, "d", &["--reply", "-1", "-t", "int", "--count", "1"]);
    let output = shop.pipe("request jobs x --all --json --deadline 60", "");
    let replies: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!([0, 1, 2].map(|index| &replies[index]["status"]), ["ok", "failed", "ok"]);
    assert_eq!(replies[1]["reason"], "the command exited with status 3");
    assert_eq!((&replies[2]["value"], output.status.code()), (&json!(-1), Some(4)));

    let _never_answers = shop.node.listen("jobs", ListenOptions::new().replies()).unwrap();
    assert!(shop.errors("request jobs x -m a --raw --deadline 50ms", 4).contains("(a): silent"));
}

#[test]
fn faulty_command_fails_the_request_and_listen_leaves_on_sigterm() {
    let shop = Shop::open();
    for (id, options, cause) in [
        ("slow", &["--exec", "sleep 600", "--exec-timeout", "50ms"][..], "--exec-timeout"),
        ("endless", &["--exec", "yes"], "more than 4 MiB"),
        ("mistyped", &["--exec", "echo x", "-t", "int"], "not a whole number"),
    ] {
        let (mut child, _output) = listen(&shop, id, options);
        for _ in 0..2 {
            let error = shop.node.request(To::Member(id), "jobs", "x", LONG).unwrap_err();
            assert!(error.message().contains(cause), "{error}");
        }
        assert!(Command::new("kill").arg(child.0.id().to_string()).status().unwrap().success());
        assert!(child.0.wait().unwrap().success());
        let has_left =
            |m: &cluster_gossip::Member| m.id() == id && m.status() == MemberStatus::Left;
        until("it has left", || shop.node.all_members().unwrap().iter().any(has_left));
    }
}

#[test]
fn routing_key_skips_listeners_without_a_weight() {
    let shop = Shop::open();
    let _b = listen(&shop, "b", &["--reply", "b"]);
    assert!(shop.errors("send jobs x --routing-key k", 1).contains("weight above 0"));
    assert!(shop.errors("request jobs x --routing-key k --all", 2).contains("--all"));
    let _c = listen(&shop, "c", &["--reply", "c", "-oweight=1"]);
    until("c owns keys", || shop.node.send(To::key("k"), "jobs", "x") == Ok(1));
    assert_eq!(shop.text("send jobs x --routing-key k"), "sent to 1 member\n");
    assert_eq!(shop.text("request jobs x --routing-key k --raw --deadline 60"), "c");
}
