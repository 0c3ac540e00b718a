//! A member of the clusters in network namespaces (README.md). It reads commands from its standard
//! input, one a line. It prints events and answers as JSON, one object a line.

use std::error::Error;
use std::hash::{BuildHasher, DefaultHasher, Hash, Hasher, RandomState};
use std::io::{BufRead, Write};
use std::time::{Duration, Instant};

use cluster_gossip::{Config, Event, EventKinds, Filter, Member, Node, Query, Value};
use serde_json::{Value as Json, json};

/// Prints a line. Locks standard output, so that lines of several threads do not mix.
fn say(line: Json) {
    let mut out = std::io::stdout().lock();
    // An error means that the driver has ended. Then this process ends soon too.
    let _ = writeln!(out, "{line}").and_then(|()| out.flush());
}

fn member(member: &Member) -> Json {
    json!({
        "id": member.id(),
        "generation": member.generation(),
        "address": member.address().to_string(),
        "status": member.status().word(),
        "self": member.is_self(),
    })
}

fn event(event: &Event) -> Json {
    let (word, text) = match event {
        Event::MemberJoined(_) => ("joined", None),
        Event::MemberSuspected(_) => ("suspected", None),
        Event::MemberAlive(_) => ("alive", None),
        Event::MemberDead(_) => ("dead", None),
        Event::MemberLeft(_) => ("left", None),
        Event::MemberRestarted(_) => ("restarted", None),
        Event::MemberUpdated(_) => ("updated", None),
        Event::MemberRemoved(_) => ("removed", None),
        Event::NodeState { reason, .. } => ("state", Some(&**reason)),
        Event::Synced => ("synced", None),
        Event::Warning(warning) => ("warning", Some(warning.message())),
        Event::Log { text, .. } => ("log", Some(&**text)),
        _ => ("other", None),
    };
    json!({ "event": word, "member": event.member().map(member), "text": text })
}

/// Resident memory of this process in KiB, and its numbers of descriptors and threads.
fn usage() -> Result<Json, Box<dyn Error>> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let figure = |name: &str| -> Option<u64> {
        status
            .lines()
            .find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok())
    };
    let fds = std::fs::read_dir("/proc/self/fd")?.count();
    Ok(json!({"rss_kib": figure("VmRSS:"), "threads": figure("Threads:"), "fds": fds}))
}

/// Sets a key `hertz` times a second. Returns the last value.
fn hot(node: &Node, key: &str, hertz: f64, seconds: f64) -> Result<String, Box<dyn Error>> {
    let start = Instant::now();
    for i in 0..(hertz * seconds) as u32 {
        node.set(key, i.to_string())?;
        let due = start + Duration::from_secs_f64(f64::from(i + 1) / hertz);
        std::thread::sleep(due.saturating_duration_since(Instant::now()));
    }
    Ok(node.value(node.id(), key)?.map(|value| format!("{value:?}")).unwrap_or_default())
}

/// Number of a member's entries at this node, and a hash of them to compare nodes.
fn holds(node: &Node, member: &str) -> Result<Json, Box<dyn Error>> {
    let mut entries: Vec<_> = node
        .get(Query::prefix("").member(member))?
        .iter()
        .map(|entry| (entry.key().to_owned(), entry.bytes().to_vec()))
        .collect();
    entries.sort_unstable();
    let mut hasher = DefaultHasher::new();
    entries.hash(&mut hasher);
    Ok(json!([entries.len(), hasher.finish().to_string()]))
}

fn answer(node: &Node, command: &str) -> Result<Json, Box<dyn Error>> {
    let words: Vec<&str> = command.split(' ').collect();
    Ok(match *words {
        ["set", key, text] => json!(node.set(key, text)?),
        ["set_large", key, size] => json!(node.set(key, vec![b'x'; size.parse()?])?),
        ["delete", key] => json!(node.delete(key)?),
        ["fill", prefix, count, size] => {
            let value = vec![b'x'; size.parse()?];
            for i in 0..count.parse::<u32>()? {
                node.set(&format!("{prefix}{i}"), value.clone())?;
            }
            json!("ok")
        }
        // As `fill`, with values that do not compress.
        ["noise", prefix, count, size] => {
            let mut hasher = RandomState::new().build_hasher();
            for i in 0..count.parse::<u32>()? {
                let byte = |_| {
                    hasher.write_u8(0);
                    hasher.finish() as u8
                };
                let value: Vec<u8> = (0..size.parse::<u32>()?).map(byte).collect();
                node.set(&format!("{prefix}{i}"), value)?;
            }
            json!("ok")
        }
        ["clear", prefix] => {
            let keys = node.get(Query::prefix(prefix).member(node.id()))?;
            for entry in &keys {
                node.delete(entry.key())?;
            }
            json!(keys.len())
        }
        ["hot", key, hertz, seconds] => json!(hot(node, key, hertz.parse()?, seconds.parse()?)?),
        ["holds", member] => holds(node, member)?,
        ["get", member, key] => match node.value(member, key)? {
            Some(Value::Text(text)) => json!(text),
            Some(Value::Bytes(bytes)) => json!(bytes.len()),
            _ => Json::Null,
        },
        ["members"] => node.members()?.iter().map(member).collect(),
        ["departed"] => node.all_members()?.iter().map(member).collect(),
        ["state"] => json!(node.state().word()),
        ["describe"] => json!(node.describe()?),
        ["metrics"] => node
            .metrics()?
            .iter()
            .map(|metric| (metric.name.to_owned(), json!(metric.value)))
            .collect(),
        ["change", name, value] => {
            node.reconfigure(name, value)?;
            json!("ok")
        }
        ["synced"] => json!(node.wait_synced(Some(Duration::ZERO)).is_ok()),
        ["usage"] => usage()?,
        ["reconfigure", name, value] => {
            node.reconfigure(name, value)?;
            json!("ok")
        }
        ["leave"] => {
            node.leave(None)?;
            json!("ok")
        }
        _ => return Err(format!("not understood: {command}").into()),
    })
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut config = Config::new();
    for argument in std::env::args().skip(1) {
        let (name, value) =
            argument.split_once('=').ok_or("arguments are settings, as NAME=VALUE")?;
        config.set(name, value)?;
    }
    let node = Node::open(&config)?;
    let kinds = EventKinds::MEMBERS
        | EventKinds::NODE_STATE
        | EventKinds::SYNCED
        | EventKinds::WARNING
        | EventKinds::LOG;
    let changes = node.changes(Filter::new(kinds).initial())?;
    say(json!({"ready": node.id()}));
    let events = std::thread::spawn(move || {
        for change in changes {
            say(event(&change));
        }
    });
    for line in std::io::stdin().lock().lines() {
        match answer(&node, &line?) {
            Ok(answer) => say(json!({"answer": answer})),
            Err(error) => say(json!({"error": error.to_string()})),
        }
    }
    // The driver has closed the input. Close without leaving: the command `leave` does that.
    node.close()?;
    let _ = events.join();
    Ok(())
}
