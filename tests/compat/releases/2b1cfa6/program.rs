//! A program written against what this release has added to the Rust crate. Never edit.
#![allow(deprecated)]

use std::time::{Duration, Instant};

use cluster_gossip::*;

const LONG: Duration = Duration::from_secs(60);
const WAIT: Option<Duration> = Some(LONG);

fn settings_and_values(a: &Node) -> Result<()> {
    a.reconfigure_many([("weight", "3"), ("name", "first")])?;
    a.wait_announced(WAIT)?;
    assert_eq!(a.setting("weight")?, "3");
    a.reset_setting("weight")?;
    assert_eq!(a.setting("weight")?, "1");
    a.share_default("rate", 10)?;
    a.share_default("rate", 20)?;
    assert_eq!(a.shared_value("rate", 1_i64)?, 10);
    assert!(a.shared_value("missing", true)?);
    Ok(())
}

fn messages(a: &Node, b: &Node) -> Result<()> {
    let mut news = b.listen("news", ListenOptions::new())?;
    let _handler = b.on_request("double", |request| match request.value() {
        Some(Value::Int(number)) => Ok(number * 2),
        _ => Err("not a number"),
    })?;
    b.wait_listening(WAIT)?;
    let start = Instant::now();
    while a.listeners(None)?.len() < 2 {
        assert!(start.elapsed() < LONG, "the listeners are not known");
        std::thread::sleep(Duration::from_millis(10));
    }

    a.wait_send_room(100, WAIT)?;
    assert_eq!(a.send(To::Member("b"), "news", "hello")?, 1);
    a.wait_sent(WAIT)?;
    let Some(Event::Message(message)) = news.next_timeout(LONG) else { panic!("no message") };
    assert_eq!([message.sender(), message.topic()], ["a", "news"]);
    assert!(message.value() == Some("hello".into()) && !message.is_request());

    assert_eq!(a.request(To::Any, "double", 21, LONG)?.value(), Some(Value::Int(42)));
    let replies = a.request_all(To::All, "double", "x", LONG)?;
    assert!(replies[0].status() == ReplyStatus::Failed && replies[0].reason() == "not a number");
    Ok(())
}

fn leader_jobs(a: &Node) -> Result<()> {
    let options = JobOptions::new().lease(Duration::from_secs(1));
    let term = a.run_if_elected("once", options, WAIT, |lead| lead.term())?;
    assert!(term > Some(0));

    let job = a.leader_job("stuck", options.quorum(0).watchdog(Duration::from_millis(100)))?;
    job.run(|lead| {
        lead.report_progress();
        assert!(lead.wait_end(WAIT), "the watchdog ends a term without progress");
        job.stop();
        Ok(())
    })
}

#[test]
fn program_runs() -> Result<()> {
    let config = Config::new().bind("127.0.0.1:0");
    let a = Node::open(&config.clone().id("a"))?;
    let b = Node::open(&config.id("b").seeds([a.address()?]))?;
    b.wait_synced(WAIT)?;
    a.wait_for_members(2, WAIT)?;
    settings_and_values(&a)?;
    messages(&a, &b)?;
    leader_jobs(&a)
}
