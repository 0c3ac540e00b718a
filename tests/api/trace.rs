//! `log_level=trace` logs each frame, without its contents.

use std::time::Duration;

use cluster_gossip::{Changes, Event, EventKinds, Filter, Holders, Level};

use crate::node::{LONG, open};

fn traced(log: &mut Changes) -> Vec<String> {
    let events = std::iter::from_fn(|| log.next_timeout(Duration::ZERO));
    let text = |event| match event {
        Event::Log { level: Level::Trace, text, .. } => Some(text.to_string()),
        _ => None,
    };
    events.filter_map(text).collect()
}

#[test]
fn trace_has_one_line_per_frame_and_no_contents() {
    let a = open(&[("cluster", "trace"), ("log_level", "trace")]);
    let mut log = a.changes(Filter::new(EventKinds::LOG)).unwrap();
    let seed = a.address().unwrap().to_string();
    let b = open(&[("cluster", "trace"), ("log_level", "debug"), ("seeds", &seed)]);
    let mut quiet = b.changes(Filter::new(EventKinds::LOG)).unwrap();
    for node in [&a, &b] {
        node.wait_for_members(2, Some(LONG)).unwrap();
        node.set_and_wait("secret-key", "secret-value", Holders::All, Some(LONG)).unwrap();
    }

    let total = |prefix: &str| -> u64 {
        let metrics = a.metrics().unwrap();
        metrics.iter().filter(|metric| metric.name.starts_with(prefix)).map(|m| m.value).sum()
    };
    let totals = || [total("frames_sent_"), total("frames_received_")];
    let (before, lines, after) = (totals(), traced(&mut log), totals());
    for (at, verb) in ["sent frame ", "received frame "].into_iter().enumerate() {
        let count = lines.iter().filter(|line| line.starts_with(verb)).count() as u64;
        assert!((before[at]..=after[at]).contains(&count), "{before:?} {after:?} {lines:#?}");
    }
    let peer = format!(" bytes, from {} [", b.address().unwrap());
    let is_join = |line: &String| line.starts_with("received frame join (1), ");
    assert!(lines.iter().any(|line| is_join(line) && line.contains(&peer)), "{lines:#?}");
    assert!(!lines.concat().contains("secret"), "{lines:#?}");
    assert_eq!(traced(&mut quiet), [""; 0]);
}
