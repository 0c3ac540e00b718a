//! The agent's standard output: events of the node, and notes of the agent itself.
//!
//! While the reader is slow, events wait in the node's queue, which has one for each entry at most.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cluster_gossip::{Event, Node};
use serde_json::{Value, json};

use super::feed::{Feed, Update};
use super::signals::LOOK_INTERVAL;
use crate::failure::{Failure, Outcome};
use crate::output::directory::Directory;
use crate::output::events::{self, now};
use crate::output::text::{clip, escape, json_text};
use crate::output::{Output, member_json, note};

/// Maximum number of notes that wait for a slow reader, as the library keeps warnings.
const NOTES_MAX: usize = 1024;

/// Maximum number of characters of a note, and of a line of text about an entry.
const TEXT_MAX: usize = 1000;

/// Time that a slow reader gets for the last lines.
const FINISH_TIMEOUT: Duration = Duration::from_secs(1);

/// Takes lines for the log from any thread, and never blocks.
#[derive(Clone)]
pub struct Notes {
    sender: SyncSender<Value>,
    lost: Arc<AtomicU64>,
}

/// An event that `watch` lacks. Only JSON shows the further `fields`.
fn own_event(word: &str, text: &str, mut fields: Value) -> Value {
    fields["event"] = word.into();
    fields["text"] = clip(text, TEXT_MAX).into();
    fields
}

impl Notes {
    pub fn add(&self, word: &str, text: &str, fields: Value) {
        if self.sender.try_send(own_event(word, text, fields)).is_err() {
            self.lost.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub fn warn(&self, text: &str) {
        self.add("warning", text, json!({}));
    }
}

pub struct Log {
    pub notes: Notes,
    thread: JoinHandle<()>,
}

impl Log {
    /// Prints who this member is, and then all events until the node is closed.
    pub fn start(node: &Node, feed: Feed, is_json: bool) -> Outcome<Log> {
        let (sender, waiting) = sync_channel(NOTES_MAX);
        let notes = Notes { sender, lost: Arc::default() };
        // The event is not repeated for a subscription that comes after it.
        let was_synced = node.wait_synced(Some(Duration::ZERO)).is_ok();
        let directory = Directory::read(node)?;
        let (me, cluster, bind) = (node.me()?, node.setting("cluster")?, node.setting("bind")?);
        let (label, address) = (directory.label_as(me.id(), me.name()), me.address());
        let text = format!("{label} in cluster {cluster:?} at {address}, bound to {bind}");
        let fields = json!({ "member": member_json(&me), "cluster": cluster, "bind": bind });
        notes.add("started", &text, fields);
        let (out, lost) = (Output::new(is_json), notes.lost.clone());
        let printer = Printer { out, directory, waiting, lost, was_synced, has_failed: false };
        let thread = std::thread::spawn(move || {
            if printer.run(feed).is_err() {
                note("standard output is closed, so the agent is leaving");
            }
        });
        Ok(Log { notes, thread })
    }

    /// Whether the reader of the output has ended.
    pub fn is_closed(&self) -> bool {
        self.thread.is_finished()
    }

    /// Waits for the last lines of a node that is closed.
    pub fn finish(self) {
        let start = Instant::now();
        while !self.is_closed() && start.elapsed() < FINISH_TIMEOUT {
            std::thread::sleep(LOOK_INTERVAL / 10);
        }
    }
}

struct Printer {
    out: Output,
    directory: Directory,
    waiting: Receiver<Value>,
    lost: Arc<AtomicU64>,
    /// The node was synced when the log began, and no line has said so yet.
    was_synced: bool,
    /// The last line could not be written.
    has_failed: bool,
}

impl Printer {
    /// Fails only if the reader has ended.
    fn run(mut self, mut feed: Feed) -> Outcome {
        self.print_notes()?;
        while !feed.has_ended() {
            let event = feed.next_timeout(LOOK_INTERVAL);
            self.print_notes()?;
            if let Some(event) = event {
                self.print_event(&event)?;
            }
        }
        Ok(())
    }

    fn print_notes(&mut self) -> Outcome {
        while let Ok(event) = self.waiting.try_recv() {
            self.print_own(event)?;
        }
        match self.lost.swap(0, Ordering::Relaxed) {
            0 => Ok(()),
            lost => {
                let text = format!(
                    "dropped {lost} lines because the output is not being read fast enough"
                );
                self.print_own(own_event("warning", &text, json!({})))
            }
        }
    }

    fn print_event(&mut self, Update { event, is_shared }: &Update) -> Outcome {
        self.directory.follow(event);
        let is_json = self.out.is_json();
        let own = match event {
            Event::Synced | Event::InitialDone
                if self.was_synced || matches!(event, Event::Synced) =>
            {
                self.was_synced = false;
                own_event("synced", "this member has received the cluster's state", json!({}))
            }
            Event::NodeState { state, reason, .. } => {
                let text = format!("{state}{}{reason}", if reason.is_empty() { "" } else { ", " });
                own_event("state", &text, json!({ "state": state.word() }))
            }
            Event::Log { level, text, .. } => {
                own_event("log", text, json!({ "level": level.to_string() }))
            }
            _ => {
                let format = if *is_shared { events::shared_line } else { events::line };
                let mark = if *is_shared { " (shared)" } else { "" };
                return match format(&self.directory, is_json, event) {
                    Some(line) if is_json || event.entry().is_none() => self.print(&line),
                    Some(line) => self.print(&(clip(&line, TEXT_MAX) + mark)),
                    None => Ok(()),
                };
            }
        };
        self.print_own(own)
    }

    fn print_own(&mut self, mut event: Value) -> Outcome {
        if self.out.is_json() {
            event["time"] = now().into();
            return self.print(&json_text(&event));
        }
        let word = event["level"].as_str().or(event["event"].as_str()).unwrap_or_default();
        let text = escape(event["text"].as_str().unwrap_or_default());
        self.print(&format!("{} {word}: {text}", now()))
    }

    /// A full disk must not take a member out of its cluster, so such a line is dropped.
    fn print(&mut self, line: &str) -> Outcome {
        let result = self.out.line(line);
        match &result {
            Err(Failure::Closed) => return result,
            Err(failure) if !self.has_failed => note(failure.text().unwrap_or_default()),
            _ => {}
        }
        self.has_failed = result.is_err();
        Ok(())
    }
}
