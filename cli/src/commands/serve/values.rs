//! The dashboard's tables of entries, shared values and journals.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use cluster_gossip::{Entry, Event, EventKinds, Filter, Query, Value as Stored};
use serde_json::{Value, json};

use super::changes::Change;
use super::internal;
use super::paging::{Params, Rank};
use super::response::Answer;
use super::site::Site;
use crate::output::directory::Directory;
use crate::output::events::timestamp;
use crate::output::text::clip;
use crate::output::{age, author, protobuf, show, type_word};

/// Maximum number of characters of a value in a table, in a search, and on its own page.
const PREVIEW_MAX: usize = 160;
const SEARCHED_MAX: usize = 4096;
const DETAIL_MAX: usize = 256 << 10;

pub fn entries(site: &Site, params: &Params) -> Answer<Value> {
    let query = params.key.as_deref().map_or(Query::prefix(""), Query::key);
    // The page of a dead member shows what it published last.
    let query = params.member.as_ref().map_or(query, |id| query.member(id).departed());
    let mut entries = site.node.get(query)?;
    entries.retain(|entry| params.key.is_some() || !internal::is_endpoint(entry));
    page(site, params, entries, params.key.is_some() && params.member.is_some())
}

pub fn shared(site: &Site, params: &Params) -> Answer<Value> {
    let mut values = match &params.key {
        Some(key) => Vec::from_iter(site.node.get_shared(key)?),
        None => site.node.get_shared_prefix("")?,
    };
    values.retain(|value| params.key.is_some() || !internal::is_record(value));
    page(site, params, values, params.key.is_some())
}

/// The recent changes of one shared value, or the last change of each.
pub fn changes(site: &Site, params: &Params) -> Answer<Value> {
    let directory = Directory::read(&site.node)?;
    let changes = site.shared_changes();
    let row = |change: &Change| {
        let writer = change.writer.as_deref();
        json!({
            "id": change.id,
            "key": change.key,
            "action": change.action,
            "text": change.text,
            "type": change.kind,
            "time": timestamp(change.time),
            "age": change.time.elapsed().unwrap_or_default().as_secs_f64(),
            "member": writer,
            "name": writer.map(|id| changes.writer_name(id).unwrap_or(directory.display_name(id))),
            "known": writer.is_some_and(|id| directory.has(id)),
            "command": writer.and_then(author::split).is_some(),
        })
    };
    let rows = changes.list(params.key.as_deref()).into_iter().map(row).collect();
    Ok(params.page_of_json(rows, "key"))
}

pub fn messages(site: &Site, params: &Params) -> Answer<Value> {
    let mut messages = read_journals(site, params)?;
    messages.retain(|entry| params.seq.is_none_or(|seq| entry.seq() == seq));
    // Messages of the same millisecond must also appear newest first.
    messages.reverse();
    page(site, params, messages, params.seq.is_some())
}

/// One row for each journal and publisher.
pub fn journals(site: &Site, params: &Params) -> Answer<Value> {
    let (messages, directory) = (read_journals(site, params)?, Directory::read(&site.node)?);
    let mut journals = BTreeMap::new();
    for entry in &messages {
        let (count, last) = journals.entry((entry.key(), entry.member())).or_insert((0, entry));
        (*count, *last) = (*count + 1, entry);
    }
    let rows = journals.into_values().map(|(count, last)| {
        let mut row = row(&directory, last, PREVIEW_MAX);
        row["count"] = json!(count);
        row
    });
    Ok(params.page_of_json(rows.collect(), "key"))
}

/// Uses a subscription, because only that lists all journals, including those of departed members.
fn read_journals(site: &Site, params: &Params) -> Answer<Vec<Entry>> {
    let mut filter = Filter::new(EventKinds::APPENDED).initial();
    filter = params.key.iter().fold(filter, Filter::key);
    filter = params.member.iter().fold(filter, Filter::member);
    let mut changes = site.node.changes(filter)?;
    let events = std::iter::from_fn(|| changes.next_timeout(Duration::ZERO));
    let initial = events.take_while(|event| matches!(event, Event::Appended(_)));
    Ok(initial.filter_map(|event| event.entry().cloned()).collect())
}

fn page(site: &Site, params: &Params, entries: Vec<Entry>, is_detail: bool) -> Answer<Value> {
    let (directory, now) = (Directory::read(&site.node)?, Instant::now());
    let searchable = |entry: &Entry| {
        let (key, member) = (entry.key(), directory.display_name(entry.member()));
        let value = entry.value();
        let kind = value.as_ref().map_or("", type_word);
        format!("{key} {member} {kind} {}", text(value.as_ref(), SEARCHED_MAX).0)
    };
    let rank = |entry: &Entry| match params.sort.as_str() {
        "name" => Rank::text(directory.display_name(entry.member())),
        "type" => Rank::text(entry.value().as_ref().map_or("", type_word)),
        "age" => Rank::number(age(entry).as_secs_f64()),
        "ttl" => entry.ttl().map_or(Rank::Missing, |ttl| Rank::number(ttl.as_secs_f64())),
        "rate" => Rank::number(site.activity().rate(entry, now)),
        "seq" => Rank::text(&entry.seq().to_string()),
        "text" => match entry.value() {
            Some(Stored::Int(number)) => Rank::number(number as f64),
            Some(Stored::Double(number)) => Rank::number(number),
            other => Rank::text(&text(other.as_ref(), PREVIEW_MAX).0),
        },
        _ => Rank::text(entry.key()),
    };
    Ok(params.page(entries, searchable, rank, |entry| {
        let mut row = row(&directory, entry, if is_detail { DETAIL_MAX } else { PREVIEW_MAX });
        row["rate"] = site.activity().rate(entry, now).into();
        if !directory.has(entry.member())
            && let Some(name) = site.shared_changes().writer_name(entry.member())
        {
            row["name"] = name.into();
        }
        row
    }))
}

/// Values and positions are strings, because JavaScript would round large integers.
fn row(directory: &Directory, entry: &Entry, length_max: usize) -> Value {
    let value = entry.value();
    let (text, is_truncated) = text(value.as_ref(), length_max);
    json!({
        "key": entry.key(),
        "member": entry.member(),
        "name": directory.display_name(entry.member()),
        "known": directory.has(entry.member()),
        "command": author::split(entry.member()).is_some(),
        "type": value.as_ref().map(type_word),
        "type_url": matches!(value, Some(Stored::Message { .. })).then(|| entry.type_url()),
        "text": text,
        "truncated": is_truncated,
        "size": entry.bytes().len(),
        "age": age(entry).as_secs_f64(),
        "ttl": entry.ttl().map(|ttl| ttl.as_secs_f64()),
        "seq": entry.seq().to_string(),
    })
}

/// The start of a value, and whether there is more. Binary data is in hexadecimal.
fn text(value: Option<&Stored>, max: usize) -> (String, bool) {
    let start = |text: &str| (clip(text, max), text.chars().nth(max).is_some());
    let hex = |bytes: &[u8]| {
        let pairs: Vec<_> = bytes.iter().take(max / 2).map(|byte| format!("{byte:02x}")).collect();
        start(&pairs.join(" "))
    };
    let is_readable = |text: &&str| !text.contains(|c: char| c.is_control() && !c.is_whitespace());
    match value {
        Some(Stored::Text(text) | Stored::Json(text)) => start(text),
        Some(Stored::Bytes(bytes)) => {
            std::str::from_utf8(bytes).ok().filter(is_readable).map_or_else(|| hex(bytes), start)
        }
        Some(Stored::Message { type_url, bytes }) => {
            protobuf::fields(type_url, bytes).map_or_else(|| hex(bytes), |fields| start(&fields))
        }
        other => (show(other), false),
    }
}
