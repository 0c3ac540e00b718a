//! A program written against the Rust crate of the release. Never edit.
#![allow(deprecated)]

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_gossip::*;

const WAIT: Option<Duration> = Some(Duration::from_secs(15));

#[test]
fn program_runs() -> Result<()> {
    let config = Config::from_text("bind=127.0.0.1:0")?
        .cluster("shop")
        .keys(&new_key()?)?
        .seal(SealMode::Require);
    let mut first = config.clone().id("a").name("first").tag("role", "db");
    first.set("leave_timeout", "5s")?;
    assert!(
        first.get("leave_timeout")? == "5s"
            && Config::names().all(|name| Config::describe(name).is_ok())
    );
    let a = Node::open(&first)?;
    let b = Node::open(&config.id("b").bind("127.0.0.1:0").seeds([a.address()?]))?;
    a.wait_for_members(2, WAIT)?;
    b.wait_synced(WAIT)?;
    b.reconfigure("leave_acks", "1")?;
    assert_eq!(
        (b.setting("leave_acks")?, b.state(), a.name()?),
        ("1".into(), NodeState::Joined, "first".into())
    );

    let mut changes = b.changes(Filter::entries().member("a").prefix("te").no_self())?;
    let (sender, called) = std::sync::mpsc::channel();
    let subscription = b
        .on_change(Filter::new(EventKinds::ENTRY_CHANGED).key("int"), move |e| {
            _ = sender.send(e)
        })?;
    b.on_fold("int", |all: &[Entry]| all.len(), |_: &usize| {})?.detach();
    let message = Value::Message { type_url: "t/x.Y".into(), bytes: vec![8, 1] };
    let values: [(&str, Value); 7] = [
        ("text", "hello".into()),
        ("bool", true.into()),
        ("int", (-7).into()),
        ("double", 0.5.into()),
        ("bytes", b"xy".into()),
        ("json", Value::Json("[1]".into())),
        ("message", message),
    ];
    for (key, value) in values {
        let seq: u64 = a.set_with(
            key,
            value.clone(),
            SetOptions::new().ttl(Duration::from_secs(60)).if_changed(),
        )?;
        a.wait_held(seq, Holders::Majority, WAIT)?;
        assert_eq!(b.value("a", key)?, Some(value));
    }
    let Some(Event::EntryChanged(e)) = changes.next() else { panic!("no entry") };
    assert_eq!(
        (e.member(), e.key(), e.changes(), e.gap(), e.member_status()),
        ("a", "text", 1, false, MemberStatus::Alive)
    );
    let _: (u64, u64, Duration, Duration, &str) =
        (e.seq(), e.generation(), e.age(), e.delay(), e.type_url());
    assert_eq!(e.value().unwrap().as_text(), Some("hello"));
    let number = called.recv().unwrap().entry().unwrap().value().unwrap();
    assert_eq!(
        (number.as_int(), number.as_double(), i8::try_from(&number)?),
        (Some(-7), Some(-7.0), -7)
    );
    assert!(
        number.as_bool().is_none() && number.as_bytes().is_none() && number.as_json().is_none()
    );
    subscription.end()?;
    assert_eq!(b.get(Query::prefix("").member("a"))?.len(), 7);
    assert!(b.entry("a", "int")?.is_some() && b.get_own("int")?.is_none());
    let _: u64 = a.delete("bool")?;
    let error = a.delete("bool").unwrap_err();
    assert!(
        error.kind() == ErrorKind::NotFound && !error.can_retry() && !error.message().is_empty()
    );

    let position = a.append("log", "one", 10)?;
    a.append("log", "two", 0)?;
    assert!(
        b.changes(Filter::journal("log").after("a", position))?
            .any(|e| matches!(e, Event::Appended(_)))
    );
    assert_eq!(b.read_journal("a", "log", 0, 10)?.len(), 2);
    a.delete_journal("log")?;
    b.set("int", 10)?;
    assert_eq!(b.merged("int", Merge::Sum)?, Some(Value::Int(3)));
    assert!(matches!(
        b.changes(Filter::merged("int", Merge::Max))?.next_timeout(WAIT.unwrap()),
        Some(Event::Merged(_))
    ));
    let same = b.consensus(Agreement::on("v").members_min(2))?;
    a.set_and_wait("v", 1, Holders::All, WAIT)?;
    b.set("v", 1)?;
    assert_eq!(same.wait(WAIT)?.value(), Some(1.into()));

    let m = b.members()?.remove(0);
    assert_eq!(
        (m.id(), m.name(), m.address(), m.tags()["role"].as_str()),
        ("a", "first", a.address()?, "db")
    );
    let _: (u64, Duration, Option<Duration>, bool, bool) =
        (m.generation(), m.status_age(), m.rtt(), m.is_self(), m.status().is_present());
    a.set_statistic("actors", Some(4))?;
    let _: BTreeMap<String, BTreeMap<String, i64>> = b.heartbeats()?;
    b.ban("y")?;
    b.ban_with("x", BanOptions::new().reason("why").duration(Duration::from_secs(60)))?;
    let Ban { member, by, reason, left, .. } = b.bans()?.remove(0);
    assert!(member == "x" && by == "b" && reason == "why" && left > WAIT);
    b.unban("x")?;
    let metrics = b.metrics()?;
    assert!(
        metrics.iter().all(|each: &Metric| metrics.get(each.name) == Some(each.value))
            && metrics.to_string().contains("# TYPE")
    );
    let _: (Vec<u8>, String, Vec<String>) = (b.snapshot()?, b.describe()?, b.ring()?);
    let _: BTreeMap<String, BTreeMap<String, u64>> = b.offsets()?;
    let t = b.topology()?;
    assert!(
        t.members().len() == 2
            && t.joined().len() + t.left().len() + t.banned().len() == 0
            && t.member("a").is_some()
    );
    let _: (u64, u64, Vec<Member>, Member) =
        (t.version(), t.hash(), t.tagged("role", "db"), b.me()?);
    a.leave(WAIT)?;
    b.wait_topology(&t, WAIT)?;
    assert_eq!(
        (b.get("text")?.len(), b.get(Query::key("text").departed())?.len(), b.all_members()?.len()),
        (0, 1, 2)
    );
    b.forget("a")?;
    a.close()?;
    b.close()
}
