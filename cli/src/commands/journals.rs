//! `append`, `journal` and `journals`: write, read and list journals.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use clap::Args;
use cluster_gossip::{Changes, Entry, Event, EventKinds, Filter, Holders, Node};
use serde_json::json;

use crate::commands::common::input::MessageInput;
use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::directory::Directory;
use crate::output::events;
use crate::output::text::escape;
use crate::output::{Output, age, count_of, note, time};
use crate::session::access::{flush_and_leave, observer, transient_member};

/// Interval at which the transfer of journals is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The arguments of `append`.
#[derive(Args, Debug)]
pub struct Append {
    /// Key of the journal.
    key: String,
    #[command(flatten)]
    input: MessageInput,
    /// Number of this command's messages that members retain.
    #[arg(long, value_name = "N", default_value = "1000")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=65_536))]
    keep: u32,
}

/// The arguments of `journal`.
#[derive(Args, Debug)]
pub struct ReadJournal {
    /// Key of the journal.
    key: String,
    /// Read all journals whose key starts with KEY.
    #[arg(long)]
    prefix: bool,
    /// Keep running, and print new messages as they arrive.
    #[arg(short, long)]
    follow: bool,
    /// Start with only the newest N retained messages.
    #[arg(long, value_name = "N")]
    tail: Option<usize>,
    /// Resume after this position of a publisher: `cursor` in the JSON. Can be repeated.
    #[arg(long, value_name = "ID=POSITION", value_parser = position, conflicts_with = "prefix")]
    after: Vec<(String, u64)>,
    /// Exit after printing N messages.
    #[arg(long, value_name = "N")]
    count: Option<usize>,
    /// Print only the values, one per line.
    #[arg(long)]
    raw: bool,
}

fn position(text: &str) -> Result<(String, u64), &'static str> {
    let pair = text.rsplit_once('=').and_then(|(id, at)| Some((id.to_owned(), at.parse().ok()?)));
    pair.ok_or("expected a member id and a position, such as web-1=42")
}

/// Appends messages, and waits until the cluster has them.
pub fn append(options: &Options, out: &mut Output, args: &Append) -> Outcome {
    let messages = args.input.open()?;
    let (node, timeout) = (transient_member(&options.access)?, options.access.timeout);
    let mut last = None;
    let count = messages.publish(|value| {
        last = Some(node.append(&args.key, value, args.keep as usize)?);
        Ok(())
    });
    let held = last.map_or(Ok(()), |seq| node.wait_held(seq, Holders::Majority, Some(timeout)));
    let is_alone = node.members()?.len() < 2;
    let left = flush_and_leave(&node, timeout);
    let count = count?;
    let unconfirmed = |why: &str| Failure::Other(format!("the messages are not confirmed: {why}"));
    held.and(left).map_err(|e| unconfirmed(e.message()))?;
    if is_alone {
        return Err(unconfirmed("no other member is reachable"));
    }
    let text = format!("appended {} to {}", count_of(count, "message"), escape(&args.key));
    let json = json!({
        "key": args.key,
        "member": node.id(),
        "appended": count,
        "seq": last,
        "cursor": last.map(|position| events::cursor(node.id(), position)),
    });
    out.result(&text, &json)
}

/// Waits for the journals of departed publishers, such as `append`, which can arrive after the node
/// is synced. Fails after `timeout` without progress.
fn wait_for_departed(node: &Node, timeout: Duration) -> Outcome {
    let mut changes = node.changes(Filter::new(EventKinds::APPENDED).initial())?;
    let mut last_arrival = Instant::now();
    while node.metrics()?.get("journals_pending") > Some(0) {
        if last_arrival.elapsed() >= timeout {
            let text = "messages may be missing, because the journals of stopped publishers have \
                        not all arrived\nRaise --timeout, or pass the members' settings with \
                        --config if they have higher limits or a longer departed_grace.";
            return Err(Failure::Other(text.into()));
        }
        let next_poll = Instant::now() + POLL_INTERVAL;
        while let Some(left) = next_poll.checked_duration_since(Instant::now())
            && let Some(event) = changes.next_timeout(left)
        {
            if event.entry().is_some_and(|entry| !entry.member_status().is_present()) {
                last_arrival = Instant::now();
            }
        }
    }
    Ok(())
}

/// Takes the retained messages, oldest first.
fn retained(changes: &mut Changes) -> Vec<Entry> {
    // Ages are approximate, so they must not reorder the messages of one publisher.
    let mut latest = HashMap::new();
    let mut messages = Vec::new();
    for event in changes.take_while(|event| !matches!(event, Event::InitialDone)) {
        let Event::Appended(entry) = event else { continue };
        let journal = (entry.member().to_owned(), entry.key().to_owned());
        let written = events::written_at(&entry);
        let latest = latest.entry(journal).or_insert(written);
        *latest = written.max(*latest);
        messages.push((*latest, entry));
    }
    messages.sort_by_key(|(written, _)| *written);
    messages.into_iter().map(|(_, entry)| entry).collect()
}

/// Prints the messages of a journal.
pub fn read(options: &Options, out: &mut Output, args: &ReadJournal) -> Outcome {
    out.check_raw(args.raw)?;
    let node = observer(&options.access)?;
    let mut complete = wait_for_departed(&node, options.access.timeout);
    if args.follow
        && let Err(failure) = std::mem::replace(&mut complete, Ok(()))
    {
        note(&format!("warning: {}", failure.text().unwrap_or_default()));
    }
    let mut filter = Filter::journal(&args.key);
    if args.prefix {
        filter = filter.prefix(&args.key);
    }
    for (id, position) in &args.after {
        filter = filter.after(id, *position);
    }
    let mut changes = node.changes(filter)?;
    let old = retained(&mut changes);
    if old.is_empty() && !args.follow {
        let text = format!("no messages in the journal {:?}; `journals` lists them all", args.key);
        return complete.and(Err(Failure::NotFound(text)));
    }
    let skipped = args.tail.map_or(0, |tail| old.len().saturating_sub(tail));
    let new = args.follow.then_some(changes).into_iter().flatten();
    let all = old.into_iter().skip(skipped).chain(new.filter_map(|event| event.entry().cloned()));
    let mut directory = Directory::read(&node)?;
    for entry in all.take(args.count.unwrap_or(usize::MAX)) {
        if entry.member_status().is_present() && !directory.has(entry.member()) {
            directory = Directory::read(&node)?;
        }
        if args.raw {
            if entry.gap() {
                note(&format!("warning: missed messages from {}", directory.label(entry.member())));
            }
            out.raw_line(entry.value())?;
        } else if let Some(line) = events::line(&directory, out.is_json(), &Event::Appended(entry))
        {
            out.line(&line)?;
        }
    }
    complete
}

/// Lists the journals that have messages.
pub fn list(options: &Options, out: &mut Output) -> Outcome {
    let node = observer(&options.access)?;
    let complete = wait_for_departed(&node, options.access.timeout);
    let messages = retained(&mut node.changes(Filter::new(EventKinds::APPENDED).initial())?);
    let mut journals = BTreeMap::<_, Vec<_>>::new();
    for entry in &messages {
        journals.entry(entry.key()).or_default().push(entry);
    }
    let (mut rows, mut objects) = (Vec::new(), Vec::new());
    for (key, entries) in journals {
        let publishers: BTreeSet<_> = entries.iter().map(|entry| entry.member()).collect();
        let (count, newest) =
            (entries.len(), entries.into_iter().map(age).min().unwrap_or_default());
        rows.push([key.to_owned(), publishers.len().to_string(), count.to_string(), time(newest)]);
        let age = newest.as_secs_f64();
        objects
            .push(json!({ "key": key, "publishers": publishers, "messages": count, "age": age }));
    }
    if out.is_json() {
        out.json(&objects.into())?;
    } else if !rows.is_empty() {
        out.table(["KEY", "PUBLISHERS", "MESSAGES", "NEWEST"], &rows)?;
    }
    complete?;
    if rows.is_empty() { Err(Failure::NotFound("no journal has messages".into())) } else { Ok(()) }
}
