//! The state that `top` displays, and how key presses change it.

use std::time::{Duration, Instant};

use cluster_gossip::{Election, Entry, Metrics, Node, NodeState, Query};
use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use super::panes::Panes;
use crate::commands::members::{Listed, list};
use crate::failure::Outcome;
use crate::health::activity::Activity;
use crate::health::{Monitor, Snapshot};
use crate::output::directory::Directory;
use crate::session::guest::TRANSIENT_TAG;

/// Interval at which the screen is drawn anew, unless a key is pressed.
pub const INTERVAL: Duration = Duration::from_secs(1);

/// Everything that the screen shows.
pub struct Screen {
    pub cluster: String,
    pub state: NodeState,
    pub members: Vec<Listed>,
    pub directory: Directory,
    /// Number of banned ids.
    pub bans: usize,
    pub elections: Vec<Election>,
    pub shared: Vec<Entry>,
    /// The busiest entries first, each with its changes per second.
    pub entries: Vec<(f64, Entry)>,
    pub activity: Activity,
    pub traffic: Traffic,
    monitor: Monitor,
    pub health: Snapshot,
    pub panes: Panes,
    /// Only rows whose key or member contains this text are shown.
    pub filter: String,
    /// Whether keys go to the filter.
    pub is_typing: bool,
    pub has_ended: bool,
    pub now: Instant,
}

impl Screen {
    pub fn new(node: &Node, monitor: Monitor) -> Outcome<Screen> {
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
            monitor,
            health: Snapshot::default(),
            panes: Panes::default(),
            filter: String::new(),
            is_typing: false,
            has_ended: false,
            now,
        };
        screen.read(node)?;
        Ok(screen)
    }

    pub fn read(&mut self, node: &Node) -> Outcome {
        self.now = Instant::now();
        self.state = node.state();
        self.members = list(node)?;
        self.members.retain(|member| !member.tags.contains_key(TRANSIENT_TAG));
        self.directory = Directory::read(node)?;
        self.bans = node.bans()?.chunk_by(|a, b| a.member == b.member).count();
        self.entries = self.activity.busiest(node.get(Query::prefix(""))?, usize::MAX, self.now);
        self.health = self.monitor.poll()?;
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
    pub fn is_stale(&self) -> bool {
        self.state != NodeState::Joined
    }

    pub fn press(&mut self, key: KeyEvent) {
        match key.code {
            KeyCode::Char(c) if key.modifiers.contains(KeyModifiers::CONTROL) => {
                self.has_ended = c == 'c';
            }
            KeyCode::Esc => {
                self.is_typing = false;
                self.panes.is_zoomed = false;
                self.filter.clear();
            }
            KeyCode::Enter if self.is_typing => self.is_typing = false,
            KeyCode::Enter => self.panes.is_zoomed ^= true,
            KeyCode::Backspace if self.is_typing => {
                self.filter.pop();
            }
            KeyCode::Char(c) if self.is_typing => self.filter.push(c),
            KeyCode::Char('/') => self.is_typing = true,
            KeyCode::Char('q') => self.has_ended = true,
            KeyCode::Tab | KeyCode::Right => self.panes.move_focus(1),
            KeyCode::BackTab | KeyCode::Left => self.panes.move_focus(-1),
            KeyCode::Down | KeyCode::Char('j') => self.panes.scroll(1),
            KeyCode::Up | KeyCode::Char('k') => self.panes.scroll(-1),
            KeyCode::PageDown | KeyCode::Char(' ') => self.panes.scroll_pages(1),
            KeyCode::PageUp => self.panes.scroll_pages(-1),
            KeyCode::Home | KeyCode::Char('g') => self.panes.scroll(isize::MIN),
            KeyCode::End | KeyCode::Char('G') => self.panes.scroll(isize::MAX),
            _ => {}
        }
    }
}

/// Bytes that this observer receives and sends.
pub struct Traffic {
    at: Instant,
    received: u64,
    sent: u64,
    pub received_per_second: f64,
    pub sent_per_second: f64,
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
