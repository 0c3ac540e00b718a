//! `top`: a live view of the cluster in the terminal.

mod table;
mod view;

use std::io::{IsTerminal, stdout};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use cluster_gossip::{Election, Entry, Metrics, Node, NodeState, Query};
use ratatui::crossterm::event::{self, Event as Input, KeyCode, KeyEvent, KeyModifiers};
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::access::observer;
use crate::activity::Activity;
use crate::directory::Directory;
use crate::failure::{Failure, Outcome};
use crate::members::{Listed, list};
use crate::options::Options;

/// Interval at which the screen is drawn anew, unless a key is pressed.
const INTERVAL: Duration = Duration::from_secs(1);

/// Shows the cluster until `q` or an interruption.
pub fn top(options: &Options) -> Outcome {
    if !stdout().is_terminal() || options.json {
        let text = "top needs a terminal, and prints no JSON. Use watch instead.";
        return Err(Failure::Usage(text.into()));
    }
    let node = observer(&options.access)?;
    let mut changes = node.changes(Activity::filter())?;
    // The terminal must get its former mode back before the process ends.
    let is_over = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, is_over.clone()).map_err(failed)?;
    }
    ratatui::run(|terminal| {
        let (mut screen, inputs) = (Screen::new(&node)?, read_inputs());
        while !is_over.load(Ordering::Relaxed) && !screen.has_ended {
            terminal.draw(|frame| view::draw(frame, &screen)).map_err(failed)?;
            if let Ok(input) = inputs.recv_timeout(INTERVAL)
                && let Input::Key(key) = input.map_err(failed)?
                && key.is_press()
            {
                screen.press(key);
            }
            while let Some(event) = changes.next_timeout(Duration::ZERO) {
                screen.activity.add(event, Instant::now());
            }
            screen.read(&node)?;
        }
        Ok(())
    })
}

/// Reads the terminal in a thread, because crossterm reads for ever once the terminal is gone.
fn read_inputs() -> Receiver<std::io::Result<Input>> {
    let (sender, inputs) = mpsc::sync_channel(0);
    std::thread::spawn(move || while sender.send(event::read()).is_ok() {});
    inputs
}

fn failed(error: std::io::Error) -> Failure {
    if !stdout().is_terminal() {
        // Nothing is left to restore, and ratatui panics if it cannot report that.
        std::process::exit(1);
    }
    Failure::Other(format!("the terminal cannot be used: {error}"))
}

/// Everything that the screen shows.
struct Screen {
    cluster: String,
    state: NodeState,
    members: Vec<Listed>,
    directory: Directory,
    /// Number of banned ids.
    bans: usize,
    elections: Vec<Election>,
    shared: Vec<Entry>,
    entries: Vec<Entry>,
    activity: Activity,
    traffic: Traffic,
    /// Only entries whose key or member contains this text are shown.
    filter: String,
    /// Whether keys go to the filter.
    is_typing: bool,
    has_ended: bool,
    now: Instant,
}

impl Screen {
    fn new(node: &Node) -> Outcome<Screen> {
        let now = Instant::now();
        let mut screen = Screen {
            cluster: node.setting("cluster")?,
            state: node.state(),
            members: Vec::new(),
            directory: Directory::default(),
            bans: 0,
            elections: Vec::new(),
            shared: Vec::new(),
            entries: Vec::new(),
            activity: Activity::new(now),
            traffic: Traffic::new(&node.metrics()?, now),
            filter: String::new(),
            is_typing: false,
            has_ended: false,
            now,
        };
        screen.read(node)?;
        Ok(screen)
    }

    fn read(&mut self, node: &Node) -> Outcome {
        self.now = Instant::now();
        self.state = node.state();
        self.members = list(node)?;
        self.directory = Directory::read(node)?;
        self.bans = node.bans()?.chunk_by(|a, b| a.member == b.member).count();
        self.entries = node.get(Query::prefix(""))?;
        // These fail while the observer is not synced. What was known last then stays.
        if let (Ok(elections), Ok(shared)) = (node.elections(), node.get_shared_prefix("")) {
            (self.elections, self.shared) = (elections, shared);
        }
        if self.now - self.traffic.at >= INTERVAL {
            self.traffic = self.traffic.next(&node.metrics()?, self.now);
        }
        Ok(())
    }

    /// Whether no member answers, so that the rows are only what was known last.
    fn is_stale(&self) -> bool {
        self.state != NodeState::Joined
    }

    fn press(&mut self, key: KeyEvent) {
        match key.code {
            KeyCode::Char(c) if key.modifiers.contains(KeyModifiers::CONTROL) => {
                self.has_ended = c == 'c';
            }
            KeyCode::Esc => {
                self.is_typing = false;
                self.filter.clear();
            }
            KeyCode::Enter => self.is_typing = false,
            KeyCode::Backspace if self.is_typing => {
                self.filter.pop();
            }
            KeyCode::Char(c) if self.is_typing => self.filter.push(c),
            KeyCode::Char('/') => self.is_typing = true,
            KeyCode::Char('q') => self.has_ended = true,
            _ => {}
        }
    }
}

/// Bytes that this observer receives and sends.
struct Traffic {
    at: Instant,
    received: u64,
    sent: u64,
    received_per_second: f64,
    sent_per_second: f64,
}

impl Traffic {
    fn new(metrics: &Metrics, at: Instant) -> Traffic {
        let bytes = |direction| {
            let parts =
                ["datagram_bytes_", "message_bytes_"].map(|name| format!("{name}{direction}"));
            parts.iter().filter_map(|name| metrics.get(name)).sum()
        };
        Traffic {
            at,
            received: bytes("received"),
            sent: bytes("sent"),
            received_per_second: 0.0,
            sent_per_second: 0.0,
        }
    }

    fn next(&self, metrics: &Metrics, at: Instant) -> Traffic {
        let mut next = Traffic::new(metrics, at);
        let seconds = (at - self.at).as_secs_f64();
        next.received_per_second = next.received.saturating_sub(self.received) as f64 / seconds;
        next.sent_per_second = next.sent.saturating_sub(self.sent) as f64 / seconds;
        next
    }
}
