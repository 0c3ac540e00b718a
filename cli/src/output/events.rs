//! Events as lines for people, or as JSON.

use std::io::{IsTerminal, stdout};
use std::time::{SystemTime, UNIX_EPOCH};

use cluster_gossip::{Entry, Event, MemberStatus};
use serde_json::{Value, json};

use crate::output::directory::Directory;
use crate::output::text::{escape, json_text};
use crate::output::{age, entry_json, member_json, show, show_typed};

/// `None` for events that say nothing to people.
fn word(event: &Event) -> Option<&'static str> {
    Some(match event {
        Event::EntryChanged(_) => "set",
        Event::EntryDeleted(_) => "deleted",
        Event::Appended(_) => "appended",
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
        Event::Warning(_) => "warning",
        _ => return None,
    })
}

/// The present time in UTC: `2030-01-31T12:00:00.000Z`.
pub fn now() -> String {
    timestamp(SystemTime::now())
}

pub fn timestamp(time: SystemTime) -> String {
    // The format has no earlier times.
    humantime::format_rfc3339_millis(time.max(UNIX_EPOCH)).to_string()
}

/// When an entry that has just been read was written, by this machine's clock.
pub fn written_at(entry: &Entry) -> SystemTime {
    SystemTime::now().checked_sub(age(entry)).unwrap_or(UNIX_EPOCH)
}

/// The argument for `journal --after`. A string, because jq 1.6 and JavaScript round positions.
pub fn cursor(member: &str, position: u64) -> String {
    format!("{member}={position}")
}

/// A journal is a history, so its messages show when they were written, not when they were read.
fn time_of(event: &Event) -> String {
    if let Event::Appended(entry) = event { timestamp(written_at(entry)) } else { now() }
}

/// An event that has just come, as one line with the time.
pub fn line(directory: &Directory, is_json: bool, event: &Event) -> Option<String> {
    if is_json {
        Some(json_text(&json(directory, event)?))
    } else {
        Some(format!("{} {}", time_of(event), text(directory, event)?))
    }
}

/// As [`line()`] for a shared value, whose deletion never follows from the status of a member.
pub fn shared_line(directory: &Directory, is_json: bool, event: &Event) -> Option<String> {
    if is_json {
        return Some(json_text(&shared_json(directory, event)?));
    }
    let Event::EntryDeleted(entry) = event else { return line(directory, is_json, event) };
    let (writer, key) = (directory.label(entry.member()), escape(entry.key()));
    Some(format!("{} {writer} {} {key}", now(), word(event)?))
}

/// As [`json()`] for a shared value.
pub fn shared_json(directory: &Directory, event: &Event) -> Option<Value> {
    let mut object = json(directory, event)?;
    object.as_object_mut()?.remove("member_status");
    object["shared"] = true.into();
    Some(object)
}

/// An event that has just come, as JSON.
pub fn json(directory: &Directory, event: &Event) -> Option<Value> {
    let mut object = json!({ "event": word(event)?, "time": time_of(event) });
    if let Some(entry) = event.entry() {
        object["entry"] = entry_json(directory, entry);
    }
    if let Some(member) = event.member() {
        object["member"] = member_json(member);
    }
    match event {
        // A view has the last value of a deleted entry, but scripts know a deletion by its lack.
        Event::EntryDeleted(entry) => {
            if !object["entry"]["type"].is_null() {
                object["last_value"] = object["entry"]["value"].take();
                object["last_type"] = object["entry"]["type"].take();
            }
            object["entry"].as_object_mut()?.remove("fields");
            object["entry"]["ttl"].take();
            object["member_status"] = entry.member_status().word().into();
        }
        Event::EntryRefused { key, reason, .. } => {
            object["key"] = (**key).into();
            object["text"] = (**reason).into();
        }
        Event::Appended(entry) => {
            object["gap"] = entry.gap().into();
            object["cursor"] = cursor(entry.member(), entry.seq()).into();
        }
        Event::Warning(error) => object["text"] = error.message().into(),
        _ => {}
    }
    Some(object)
}

/// The value of an event. Strings are quoted only on a terminal, because scripts parse the lines.
fn shown_value(entry: &Entry) -> String {
    let format = if stdout().is_terminal() { show_typed } else { show };
    format(entry.value().as_ref())
}

/// An event for people, without a time.
pub fn text(directory: &Directory, event: &Event) -> Option<String> {
    let word = word(event)?;
    let about = |entry: &Entry| {
        format!("{} {word} {}", directory.label(entry.member()), escape(entry.key()))
    };
    let owner = event.member().map(|member| directory.label_as(member.id(), member.name()));
    Some(match event {
        Event::Warning(error) => format!("{word}: {}", escape(error.message())),
        Event::EntryChanged(entry) => format!("{} {}", about(entry), shown_value(entry)),
        Event::Appended(entry) => {
            let gap = if entry.gap() { " (earlier messages were missed)" } else { "" };
            format!("{} {}{gap}", about(entry), show_typed(entry.value().as_ref()))
        }
        Event::EntryDeleted(entry) => match entry.member_status() {
            status if status.is_present() => about(entry),
            MemberStatus::Left => format!("{} (its writer has left)", about(entry)),
            status => format!("{} (its writer is {})", about(entry), status.word()),
        },
        Event::EntryRefused { key, reason, .. } => {
            format!("{} {word} {}: {}", owner?, escape(key), escape(reason))
        }
        _ => format!("member {} {word}", owner?),
    })
}
