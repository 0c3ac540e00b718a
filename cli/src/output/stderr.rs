//! Standard error, optionally behind a queue so that a stalled reader cannot block the caller.

use std::io::{Write, stderr};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::SyncSender;
use std::time::{Duration, Instant};

/// How long a slow reader can delay the exit of the process.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

static QUEUE: OnceLock<SyncSender<String>> = OnceLock::new();
static UNWRITTEN: AtomicUsize = AtomicUsize::new(0);

/// Makes all later writes non-blocking. Lines are dropped while the queue is full.
pub fn write_in_background() {
    /// Bounds the memory that a stalled reader can cost.
    const LINES_MAX: usize = 1024;

    QUEUE.get_or_init(|| {
        let (sender, lines) = std::sync::mpsc::sync_channel::<String>(LINES_MAX);
        std::thread::spawn(move || {
            for line in lines {
                #[cfg(unix)]
                crate::output::terminal::without_sigttou(|| write_now(&line));
                #[cfg(windows)]
                write_now(&line);
                UNWRITTEN.fetch_sub(1, Ordering::SeqCst);
            }
        });
        sender
    });
}

/// Writes a line in one system call, because child processes share the stream.
pub fn write_line(text: &str) {
    let line = format!("{text}\n");
    let Some(queue) = QUEUE.get() else { return write_now(&line) };
    UNWRITTEN.fetch_add(1, Ordering::SeqCst);
    if queue.try_send(line).is_err() {
        UNWRITTEN.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Waits briefly for queued lines to be written.
pub fn flush() {
    let start = Instant::now();
    while UNWRITTEN.load(Ordering::SeqCst) > 0 && start.elapsed() < FLUSH_TIMEOUT {
        std::thread::sleep(Duration::from_millis(1));
    }
}

fn write_now(line: &str) {
    // A closed pipe or a full disk must not end the process.
    let _ = stderr().write_all(line.as_bytes());
}
