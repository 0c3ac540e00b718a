//! Passes the log lines of a node to the host's subscriber of `tracing`.
//!
//! Lines are written in the midst of the protocol's work, and a subscriber may block or panic. So
//! only a thread of this module calls it. The thread exists while there are lines for a subscriber.
#![allow(clippy::disallowed_methods, reason = "deadline of a waiting caller")]

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tracing::Dispatch;
use tracing::level_filters::LevelFilter;
use tracing::subscriber::NoSubscriber;

use crate::lock::{Condvar, Mutex};
use crate::model::event::Level;
use crate::runtime::host::blocking::Job;
use crate::runtime::host::panics::caught;
use crate::runtime::host::signals;
use crate::store::events::lines::{Line, LineSink};

/// Maximum number of lines that wait, about 1 MB. The oldest go first, because the last lines of a
/// node explain its end.
const WAITING_MAX: usize = 4096;

/// Time for which the thread waits for another line, so that a busy log does not start many.
const LINGER: Duration = Duration::from_secs(1);

/// Time with one line after which a subscriber counts as blocked, and nobody waits for it.
const BLOCKED_AFTER: Duration = Duration::from_secs(1);

/// Maximum wait for a subscriber that is slow, but not blocked.
const FLUSH_MAX: Duration = Duration::from_secs(5);

/// Evaluates an expression with a level as a constant, because the macros of `tracing` need one.
macro_rules! with_level {
    ($level:expr, $name:ident => $call:expr) => {
        with_level!(
            $level, $name => $call, Error ERROR, Warn WARN, Info INFO, Debug DEBUG, Trace TRACE
        )
    };
    ($level:expr, $name:ident => $call:expr, $($ours:ident $theirs:ident),*) => {
        match $level {
            $(Level::$ours => {
                const $name: tracing::Level = tracing::Level::$theirs;
                $call
            })*
        }
    };
}

/// The subscriber of this thread, or else that of the process. Runs no code of the host.
pub(crate) fn subscriber() -> Option<Dispatch> {
    tracing::dispatcher::get_default(|found| (!found.is::<NoSubscriber>()).then(|| found.clone()))
}

/// A line, and the subscriber of the thread that wrote it.
struct Waiting {
    subscriber: Dispatch,
    level: Level,
    part: &'static str,
    text: Arc<str>,
}

#[derive(Default)]
struct State {
    lines: VecDeque<Waiting>,
    has_thread: bool,
    /// Time at which the subscriber got the line that it has now.
    busy_since: Option<Instant>,
    /// The node has ended, so the thread does not linger.
    is_ending: bool,
    dropped: u64,
    /// Number of dropped lines that the log does not mention yet.
    unreported: u64,
}

impl State {
    fn has_work(&self) -> bool {
        self.has_thread && (self.busy_since.is_some() || !self.lines.is_empty())
    }
}

/// The lines of one node on their way to `tracing`.
pub(crate) struct Tracer {
    member: String,
    state: Mutex<State>,
    changed: Condvar,
}

impl Tracer {
    /// A tracer for the node with this member id. Starts no thread.
    pub(crate) fn new(member: &str) -> Arc<Tracer> {
        let (state, changed) = Default::default();
        Arc::new(Tracer { member: member.to_owned(), state, changed })
    }

    /// Number of lines for which the subscriber was too slow, or at which it has panicked.
    pub(crate) fn dropped(&self) -> u64 {
        self.state.lock().dropped
    }

    /// Waits until the subscriber has all lines, unless it is blocked or takes too long.
    pub(crate) fn flush(&self) {
        let end = Instant::now() + FLUSH_MAX;
        let mut state = self.state.lock();
        while state.has_work() {
            let end = state.busy_since.map_or(end, |since| end.min(since + BLOCKED_AFTER));
            let left = end.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return;
            }
            state = self.changed.wait_for(state, left).0;
        }
    }

    /// Lets the thread end after the last line. The job is a [`Tracer::flush`], if lines wait.
    pub(crate) fn end(self: &Arc<Self>) -> Option<Job<()>> {
        let mut state = self.state.lock();
        state.is_ending = true;
        self.changed.notify_all();
        let tracer = state.has_work().then(|| self.clone())?;
        drop(state);
        Some(Job::start(move || {
            tracer.flush();
            Ok(())
        }))
    }

    fn run(&self) {
        while let Some((line, missing)) = self.next() {
            // The line is dropped inside, because it may have the last handle of the subscriber.
            if caught(move || self.write(&line, missing)).is_err() {
                self.state.lock().dropped += 1;
            }
        }
    }

    /// The next line, and the number of lines that are missing before it. `None` ends the thread.
    fn next(&self) -> Option<(Waiting, u64)> {
        let mut state = self.state.lock();
        state.busy_since = None;
        self.changed.notify_all();
        if state.lines.is_empty() && !state.is_ending {
            state = self.changed.wait_for(state, LINGER).0;
        }
        let line = state.lines.pop_front();
        state.has_thread = line.is_some();
        state.busy_since = line.is_some().then(Instant::now);
        self.changed.notify_all();
        Some((line?, std::mem::take(&mut state.unreported)))
    }

    fn write(&self, line: &Waiting, missing: u64) {
        let member = self.member.as_str();
        let event = |level: Level, part: &str, text: &str| {
            with_level!(level, LEVEL => {
                tracing::event!(target: "cluster_gossip", LEVEL, member, part, "{text}")
            });
        };
        tracing::dispatcher::with_default(&line.subscriber, || {
            if missing > 0 {
                let why = "the tracing subscriber is too slow; lower log_level";
                event(Level::Warn, "runtime", &format!("{missing} log lines were dropped: {why}"));
            }
            event(line.level, line.part, &line.text);
        });
    }
}

impl LineSink for Arc<Tracer> {
    fn offer(&self, line: &Line) {
        let is_wanted =
            |level: &Level| with_level!(*level, LEVEL => LEVEL <= LevelFilter::current());
        let Some(level) = line.level.filter(is_wanted) else { return };
        let Some(subscriber) = subscriber() else { return };
        let mut state = self.state.lock();
        let oldest = if state.lines.len() >= WAITING_MAX { state.lines.pop_front() } else { None };
        state.dropped += u64::from(oldest.is_some());
        state.unreported += u64::from(oldest.is_some());
        let (part, text) = (line.target, line.text.clone());
        state.lines.push_back(Waiting { subscriber, level, part, text });
        if !state.has_thread {
            // If the system refuses the thread, the next line tries again.
            let (tracer, thread) = (self.clone(), std::thread::Builder::new());
            let start = || thread.name("gossip-tracing".into()).spawn(move || tracer.run());
            state.has_thread = signals::with_quiet_mask(start).is_ok();
        }
        drop(state);
        self.changed.notify_all();
    }
}
