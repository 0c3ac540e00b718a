//! A program written against what this release has added to the Rust crate. Never edit.
#![allow(deprecated)]

use std::time::{Duration, Instant};

use cluster_gossip::*;

const LONG: Duration = Duration::from_secs(60);
const WAIT: Option<Duration> = Some(LONG);

fn messages(a: &Node, b: &Node) -> Result<()> {
    let _echo = b.on_request("echo", |request| request.value().ok_or("no value"))?;
    let mut news = b.listen("news", ListenOptions::new())?;
    b.wait_listening(WAIT)?;
    let start = Instant::now();
    while a.send(To::key("user-7"), "news", "keyed")? == 0 {
        assert!(start.elapsed() < LONG, "the key has no owner");
        std::thread::sleep(Duration::from_millis(10));
    }
    assert_eq!(a.listeners_with_grace("news")?.len(), 1);
    assert_eq!(b.send(To::OtherByKey(b"user-7"), "news", "own")?, 0);
    assert_eq!(a.send(To::MemberWithGrace("b"), "news", "named")?, 1);
    a.wait_delivered(WAIT)?;
    for text in ["keyed", "named"] {
        let Some(Event::Message(message)) = news.next_timeout(LONG) else { panic!("no message") };
        assert_eq!(message.value(), Some(text.into()));
    }

    assert_eq!(a.request(To::Key(b"user-7"), "echo", 21, LONG)?.value(), Some(Value::Int(21)));
    assert_eq!(a.request_all(To::AllWithGrace, "echo", 1, LONG)?.len(), 1);
    assert_eq!(b.send(To::OthersWithGrace, "news", 1)?, 0);
    Ok(())
}

fn retried_job(a: &Node) -> Result<()> {
    let job = a.leader_job("cron", JobOptions::new().quorum(0).retry())?;
    let mut terms = Vec::new();
    job.run(|lead| {
        terms.push(lead.term());
        if terms.len() == 1 {
            // Fails, because the key is empty.
            a.set("", 1)?;
        }
        job.stop();
        Ok::<(), Error>(())
    })?;
    assert!(terms[0] < terms[1]);
    Ok(())
}

#[test]
fn program_runs() -> Result<()> {
    let config = Config::new().bind("127.0.0.1:0").secret("0123456789abcdef0123456789abcdef")?;
    let a = Node::open(&config.clone().id("a").message_grace(Duration::from_secs(90)))?;
    let b = Node::open(&config.id("b").seeds([a.address()?]))?;
    b.wait_synced(WAIT)?;
    a.wait_for_members(2, WAIT)?;
    assert_eq!(a.setting("seal")?, "require");
    messages(&a, &b)?;
    retried_job(&a)
}
