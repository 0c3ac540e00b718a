//! Commands that read. They use an observer, so no member notices them.

use std::io::{IsTerminal, stdout};
use std::path::Path;

use clap::Args;
use cluster_gossip::{Entry, Event, EventKinds, Filter, Node, Query, Value};
use serde_json::json;

use crate::commands::common::files::{Mode, replace};
use crate::commands::members::order;
use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::directory::{Directory, nobody};
use crate::output::events;
use crate::output::text::{escape_metrics, json_text};
use crate::output::versions::Versions;
use crate::output::{
    Output, accusation_json, age, ban_json, ban_text, entry_json, member_json, note, show,
    show_typed, time, type_word,
};
use crate::session::access::observer;

/// Which entries.
#[derive(Args, Clone, Debug)]
pub struct Selection {
    /// Key to select. Defaults to all keys.
    pub key: Option<String>,
    /// Select all keys that start with KEY.
    #[arg(long, requires = "key")]
    pub prefix: bool,
    /// Select only the entries of the member with this name, id or short id.
    #[arg(short, long)]
    pub member: Option<String>,
    /// Treat MEMBER as a full id, even if no current member has that id.
    #[arg(long, requires = "member")]
    pub exact_id: bool,
    /// Select shared values instead of entries. Each is shown with its last writer.
    #[arg(long, conflicts_with = "member")]
    pub shared: bool,
}

/// The arguments of `get`.
#[derive(Args, Debug)]
pub struct Get {
    #[command(flatten)]
    selection: Selection,
    /// Print only the values, one per line.
    ///
    /// A KEY with --shared or --member selects a single value, which is printed byte for byte,
    /// without a line feed.
    #[arg(long)]
    raw: bool,
    /// Add the columns TYPE and TTL. This is the default on a terminal.
    #[arg(long, conflicts_with = "raw")]
    detailed: bool,
}

/// The id of the member whose entries are selected.
fn owner(directory: &Directory, selection: &Selection) -> Outcome<Option<String>> {
    match &selection.member {
        Some(text) if !selection.exact_id => directory.resolve(text).map(Some),
        id => Ok(id.clone()),
    }
}

fn select(node: &Node, selection: &Selection, owner: Option<&str>) -> Outcome<Vec<Entry>> {
    let key = selection.key.as_deref().unwrap_or_default();
    let is_prefix = selection.prefix || selection.key.is_none();
    let query = if is_prefix { Query::prefix(key) } else { Query::key(key) };
    Ok(match owner {
        _ if selection.shared && is_prefix => node.get_shared_prefix(key)?,
        _ if selection.shared => Vec::from_iter(node.get_shared(key)?),
        Some(id) => node.get(query.member(id))?,
        None => node.get(query)?,
    })
}

/// Prints entries or shared values.
pub fn get(options: &Options, out: &mut Output, args: &Get) -> Outcome {
    out.check_raw(args.raw)?;
    let selection = &args.selection;
    let node = observer(&options.access)?;
    let directory = Directory::read(&node)?;
    let owner = match owner(&directory, selection) {
        // Scripts get a list whenever nothing is found.
        Err(failure @ Failure::NotFound(_)) if out.is_json() => {
            return out.json(&json!([])).and(Err(failure));
        }
        owner => owner?,
    };
    let mut entries = select(&node, selection, owner.as_deref())?;
    if out.is_json() {
        out.json(&entries.iter().map(|entry| entry_json(&directory, entry)).collect())?;
    } else if !entries.is_empty() {
        entries.sort_by_cached_key(|e| (order(e.key()), order(directory.name(e.member()))));
        print_entries(out, &directory, args, &entries)?;
    }
    match owner {
        _ if !entries.is_empty() => Ok(()),
        Some(id) if !directory.has(&id) => Err(Failure::NotFound(nobody(&id))),
        _ => Err(Failure::NotFound(nothing_found(&node, selection))),
    }
}

fn print_entries(
    out: &mut Output,
    directory: &Directory,
    args: &Get,
    entries: &[Entry],
) -> Outcome {
    let Selection { key, prefix, member, shared, .. } = &args.selection;
    if args.raw {
        let is_single = key.is_some() && !prefix && (*shared || member.is_some());
        let print = if is_single { Output::raw } else { Output::raw_line };
        return entries.iter().try_for_each(|entry| print(out, entry.value()));
    }
    let who = if *shared { "WRITER" } else { "MEMBER" };
    let basics = |e: &Entry| (directory.label(e.member()), e.key().to_owned(), time(age(e)));
    if args.detailed || out.is_terminal() {
        let row = |entry: &Entry| {
            let ((member, key, age), value) = (basics(entry), entry.value());
            let kind = value.as_ref().map_or("-", type_word).to_owned();
            [
                member,
                key,
                kind,
                age,
                entry.ttl().map_or("-".into(), time),
                show_typed(value.as_ref()),
            ]
        };
        let rows: Vec<_> = entries.iter().map(row).collect();
        return out.table([who, "KEY", "TYPE", "AGE", "TTL", "VALUE"], &rows);
    }
    // Scripts parse these columns, so they cannot change.
    let row = |entry: &Entry| {
        let (member, key, age) = basics(entry);
        [member, key, age, show(entry.value().as_ref())]
    };
    out.table([who, "KEY", "AGE", "VALUE"], &entries.iter().map(row).collect::<Vec<_>>())?;
    let looks_boolean = |value: Value| matches!(value.as_text(), Some("true" | "false"));
    if let Some(entry) = entries.iter().find(|entry| entry.value().is_some_and(looks_boolean)) {
        note(&format!("note: {:?} is text, not a bool; --detailed shows the types", entry.key()));
    }
    Ok(())
}

/// The message for an empty result, with the option or command that would find something.
fn nothing_found(node: &Node, selection: &Selection) -> String {
    let finds = |shared, prefix| {
        let other = Selection { shared, prefix, ..selection.clone() };
        select(node, &other, None).is_ok_and(|entries| !entries.is_empty())
    };
    let is_journal = |key: &String| {
        let first = node.changes(Filter::journal(key)).ok().and_then(|mut changes| changes.next());
        matches!(first, Some(Event::Appended(_)))
    };
    let &Selection { shared, prefix, .. } = selection;
    let hint = match shared {
        false if finds(true, prefix) => "\nA shared value matches: add --shared.",
        true if finds(false, prefix) => "\nAn entry matches: omit --shared.",
        _ if finds(shared, prefix) => "\nAnother member's entry matches: omit --member.",
        _ if selection.key.as_ref().is_some_and(is_journal) => {
            "\nA journal has this key: use the `journal` command."
        }
        _ if finds(shared, true) => "\nLonger keys match: add --prefix.",
        false if finds(true, true) => "\nLonger shared keys match: add --shared --prefix.",
        _ => "",
    };
    format!("no such {}{hint}", if shared { "shared value" } else { "entry" })
}

/// Prints entries and then each change. An entry goes and returns with its owner.
pub fn watch(
    options: &Options,
    out: &mut Output,
    selection: &Selection,
    count: Option<usize>,
) -> Outcome {
    let node = observer(&options.access)?;
    let mut directory = Directory::read(&node)?;
    let kinds = EventKinds::ENTRIES | EventKinds::MEMBERS | EventKinds::WARNING;
    let mut filter =
        if selection.shared { Filter::shared().initial() } else { Filter::new(kinds).view() };
    filter = match &selection.key {
        Some(key) if selection.prefix => filter.prefix(key),
        Some(key) => filter.key(key),
        None => filter,
    };
    if let Some(id) = owner(&directory, selection)? {
        if !directory.has(&id) {
            note(&format!("no current member has the id {id:?}; waiting for it to join"));
        }
        filter = filter.member(id);
    }
    let is_json = out.is_json();
    let mut lines = node.changes(filter)?.filter_map(|event| {
        if selection.shared {
            // This subscription has no events of members.
            if !directory.has(event.entry()?.member()) {
                directory = Directory::read(&node).unwrap_or_default();
            }
            return Some((events::shared_line(&directory, is_json, &event)?, true));
        }
        directory.follow(&event);
        // Who watches one key needs the events of members only for their names.
        let is_of_member = event.member().is_some() && !matches!(event, Event::EntryRefused { .. });
        if is_of_member && selection.key.is_some() {
            return None;
        }
        // A script that waits for a value must not end at a warning.
        let counts = !matches!(event, Event::Warning(_));
        Some((events::line(&directory, is_json, &event)?, counts))
    });
    let mut remaining = count.unwrap_or(usize::MAX);
    while remaining > 0
        && let Some((line, counts)) = lines.next()
    {
        out.line(&line)?;
        remaining -= usize::from(counts);
    }
    Ok(())
}

/// Prints the page about the cluster.
pub fn describe(options: &Options, out: &mut Output) -> Outcome {
    let node = observer(&options.access)?;
    let (page, bans) = (node.describe()?, node.bans()?);
    if out.is_json() {
        let bans: Vec<_> = bans.iter().map(ban_json).collect();
        let mut versions = Versions::read(&node)?;
        let mut members: Vec<_> = Vec::new();
        for member in node.all_members()? {
            let mut json = member_json(&member);
            json["version"] = json!(versions.take(member.id()));
            members.push(json);
        }
        let accused: Vec<_> = node.accusations()?.iter().map(accusation_json).collect();
        let all = json!({ "members": members, "accused": accused, "bans": bans, "text": page });
        return out.json(&all);
    }
    out.line(&page)?;
    let directory = Directory::read(&node)?;
    for ban in bans {
        out.line(&format!("ban of {}", ban_text(&directory, &ban)))?;
    }
    Ok(())
}

/// Prints the metrics.
pub fn metrics(options: &Options, out: &mut Output) -> Outcome {
    let node = observer(&options.access)?;
    let metrics = node.metrics()?.with_services(node.services()?);
    if !out.is_json() {
        return out.line(&escape_metrics(&metrics.to_string()));
    }
    let all = metrics.iter().map(|metric| (metric.name.to_owned(), json!(metric.value)));
    out.json(&serde_json::Value::Object(all.collect()))
}

/// Exports the members' entries.
pub fn snapshot(options: &Options, out: &mut Output, file: Option<&Path>) -> Outcome {
    let node = observer(&options.access)?;
    let state = if out.is_json() {
        let members: Vec<_> = node.members()?.iter().map(member_json).collect();
        let (directory, entries) = (Directory::read(&node)?, node.get(Query::prefix(""))?);
        let entries: Vec<_> = entries.iter().map(|entry| entry_json(&directory, entry)).collect();
        format!("{}\n", json_text(&json!({ "members": members, "entries": entries }))).into_bytes()
    } else {
        node.snapshot()?
    };
    if node.get_shared_prefix("").is_ok_and(|values| !values.is_empty()) && file.is_some() {
        note("note: a snapshot does not include shared values; use `backup` to save them");
    }
    match file {
        None if !out.is_json() && stdout().is_terminal() => {
            note("escaping binary output for the terminal; pass a FILE, or use --json");
            out.line(&state.escape_ascii().to_string())
        }
        None => out.bytes(&state),
        Some(path) => replace(path, &state, Mode::Private)
            .map_err(|e| Failure::Other(format!("{}: {e}", path.display()))),
    }
}
