//! Commands that read. They use an observer, so no member notices them.

use std::collections::BTreeMap;
use std::path::Path;

use cluster_gossip::{Accusation, Entry, Event, EventKinds, Filter, Member, Query};
use serde_json::json;

use crate::access::observer;
use crate::failure::{Failure, Outcome};
use crate::options::{Options, Selection};
use crate::output::{
    Output, accusation_json, ban_json, ban_text, entry_json, escape, member_json, show, time,
};

/// Lists the members.
pub fn members(options: &Options, out: &mut Output, all: bool) -> Outcome {
    let node = observer(&options.access)?;
    let members = if all { node.all_members()? } else { node.members()? };
    // Members that died before the command started are in no list of members.
    let mut dead = if all { node.accusations()? } else { Vec::new() };
    dead.retain(|dead| members.iter().all(|member| member.id() != dead.member));
    if out.is_json() {
        let dead = dead.iter().map(accusation_json);
        return out.json(&members.iter().map(member_json).chain(dead).collect());
    }
    let row = |member: &Member| {
        [
            escape(member.name()),
            member.status().word().to_owned(),
            time(member.status_age()),
            member.address().to_string(),
            escape(member.id()),
            tags(member.tags()),
        ]
    };
    let dead_row = |dead: &Accusation| {
        let (status, address) = (dead.status.word().to_owned(), dead.address.to_string());
        [
            escape(&dead.name),
            status,
            time(dead.age),
            address,
            escape(&dead.member),
            tags(&dead.tags),
        ]
    };
    let rows: Vec<_> = members.iter().map(row).chain(dead.iter().map(dead_row)).collect();
    out.table(["NAME", "STATUS", "SINCE", "ADDRESS", "ID", "TAGS"], &rows)
}

fn tags(tags: &BTreeMap<String, String>) -> String {
    let tags: Vec<_> = tags.iter().map(|(name, value)| format!("{name}={value}")).collect();
    escape(&tags.join(" "))
}

/// Prints entries.
pub fn get(options: &Options, out: &mut Output, selection: &Selection) -> Outcome {
    let node = observer(&options.access)?;
    let mut query = match &selection.key {
        Some(key) if !selection.prefix => Query::key(key),
        prefix => Query::prefix(prefix.as_deref().unwrap_or("")),
    };
    if let Some(member) = &selection.member {
        query = query.member(member);
    }
    let entries = node.get(query)?;
    if out.is_json() {
        out.json(&entries.iter().map(entry_json).collect())?;
    } else if !entries.is_empty() {
        let row = |entry: &Entry| {
            let value = show(entry.value().as_ref());
            [escape(entry.member()), escape(entry.key()), time(entry.age()), value]
        };
        let rows: Vec<_> = entries.iter().map(row).collect();
        out.table(["MEMBER", "KEY", "AGE", "VALUE"], &rows)?;
    }
    if entries.is_empty() { Err(Failure::NotFound("no such entry".into())) } else { Ok(()) }
}

/// Prints entries and then each change. An entry goes and returns with its owner.
pub fn watch(
    options: &Options,
    out: &mut Output,
    selection: &Selection,
    count: Option<usize>,
) -> Outcome {
    let node = observer(&options.access)?;
    // Who watches one key is not interested in members.
    let kinds = match &selection.key {
        None => EventKinds::ENTRIES | EventKinds::MEMBERS | EventKinds::WARNING,
        Some(_) => EventKinds::ENTRIES | EventKinds::WARNING,
    };
    let mut filter = Filter::new(kinds).view();
    filter = match &selection.key {
        Some(key) if selection.prefix => filter.prefix(key),
        Some(key) => filter.key(key),
        None => filter,
    };
    if let Some(member) = &selection.member {
        filter = filter.member(member);
    }
    let is_json = out.is_json();
    let lines = node.changes(filter)?.filter_map(|event| line(is_json, &event));
    for line in lines.take(count.unwrap_or(usize::MAX)) {
        out.line(&line)?;
    }
    Ok(())
}

/// An event as a line; `None` for events that say nothing to people.
pub fn line(is_json: bool, event: &Event) -> Option<String> {
    let word = match event {
        Event::EntryChanged(_) => "set",
        Event::EntryDeleted(_) => "deleted",
        Event::EntryRefused { .. } => "refused",
        Event::MemberJoined(_) => "joined",
        Event::MemberSuspected(_) => "suspect",
        Event::MemberAlive(_) => "alive",
        Event::MemberDead(_) => "dead",
        Event::MemberLeft(_) => "left",
        Event::MemberRestarted(_) => "restarted",
        Event::MemberUpdated(_) => "updated",
        Event::MemberBanned(_) => "banned",
        Event::MemberUnbanned(_) => "unbanned",
        Event::MemberRemoved(_) => "removed",
        Event::Warning(error) if is_json => {
            return Some(json!({ "event": "warning", "text": error.message() }).to_string());
        }
        Event::Warning(error) => return Some(format!("warning: {}", error.message())),
        _ => return None,
    };
    if let Some(entry) = event.entry() {
        // A view has the last value of a deleted entry, but scripts know a deletion by its lack.
        let is_deleted = matches!(event, Event::EntryDeleted(_));
        return Some(if is_json {
            let mut entry = entry_json(entry);
            if is_deleted {
                entry["value"].take();
            }
            json!({ "event": word, "entry": entry }).to_string()
        } else {
            let value = entry.value().filter(|_| !is_deleted);
            let value = value.map_or_else(String::new, |value| show(Some(&value)));
            let (member, key) = (escape(entry.member()), escape(entry.key()));
            format!("{member} {word} {key} {value}").trim_end().to_owned()
        });
    }
    let member = event.member()?;
    Some(if is_json {
        json!({ "event": word, "member": member_json(member) }).to_string()
    } else {
        format!("member {} ({}) {word}", escape(member.id()), escape(member.name()))
    })
}

/// Prints the page about the cluster.
pub fn describe(options: &Options, out: &mut Output) -> Outcome {
    let node = observer(&options.access)?;
    let (page, bans) = (node.describe()?, node.bans()?);
    if out.is_json() {
        let bans: Vec<_> = bans.iter().map(ban_json).collect();
        let members: Vec<_> = node.all_members()?.iter().map(member_json).collect();
        let accused: Vec<_> = node.accusations()?.iter().map(accusation_json).collect();
        let all = json!({ "members": members, "accused": accused, "bans": bans, "text": page });
        return out.json(&all);
    }
    page.lines().try_for_each(|line| out.line(&escape(line)))?;
    for ban in bans {
        out.line(&format!("ban of {}", escape(&ban_text(&ban))))?;
    }
    Ok(())
}

/// Prints the metrics.
pub fn metrics(options: &Options, out: &mut Output) -> Outcome {
    let metrics = observer(&options.access)?.metrics()?;
    if !out.is_json() {
        return out.line(&metrics.to_string());
    }
    let all = metrics.iter().map(|metric| (metric.name.to_owned(), json!(metric.value)));
    out.json(&serde_json::Value::Object(all.collect()))
}

/// Writes the whole state.
pub fn snapshot(options: &Options, out: &mut Output, file: Option<&Path>) -> Outcome {
    let node = observer(&options.access)?;
    let state = if out.is_json() {
        let members: Vec<_> = node.members()?.iter().map(member_json).collect();
        let entries: Vec<_> = node.get(Query::prefix(""))?.iter().map(entry_json).collect();
        format!("{}\n", json!({ "members": members, "entries": entries })).into_bytes()
    } else {
        node.snapshot()?
    };
    match file {
        None => out.bytes(&state),
        Some(path) => std::fs::write(path, state)
            .map_err(|e| Failure::Other(format!("{}: {e}", path.display()))),
    }
}
