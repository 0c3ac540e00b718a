//! Appends a report to a file every second, on only one replica. See README.md.
#![allow(clippy::disallowed_methods, reason = "an application may read the clock")]

use std::error::Error;
use std::fs::File;
use std::io::Write;
use std::time::{Duration, UNIX_EPOCH};

use cluster_gossip::{Config, Event, EventKinds, JobOptions, Lead, Node};

const INTERVAL_MS: u64 = 1000;

/// Follows the wall clock, so that a new leader keeps the schedule.
fn until_next_run() -> Duration {
    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
    Duration::from_millis(INTERVAL_MS - now % INTERVAL_MS)
}

fn schedule(node: &Node, lead: Lead<'_>, path: &str) -> Result<(), Box<dyn Error>> {
    while !lead.wait_end(Some(until_next_run())) {
        if !node.shared_value("reports/paused", false)? {
            let mut file = File::options().append(true).create(true).open(path)?;
            file.write_all(format!("report in term {}\n", lead.term()).as_bytes())?;
        }
    }
    Ok(())
}

/// Leaving ends the term, and waits for a running report.
#[cfg(unix)]
#[allow(unsafe_code, reason = "only libc can tell whether a signal is ignored")]
fn leave_on_signals(node: Node) -> std::io::Result<()> {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

    let mut signals = signal_hook::iterator::Signals::new([SIGINT, SIGTERM])?;
    // SAFETY: this installs no handler. Under nohup, SIGHUP is already ignored and stays ignored.
    if unsafe { libc::signal(SIGHUP, libc::SIG_IGN) } != libc::SIG_IGN {
        signals.add_signal(SIGHUP)?;
    }
    std::thread::spawn(move || signals.forever().next().map(|_| node.leave(None)));
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let path = std::env::args().nth(1).ok_or("usage: cron FILE")?;
    let node = Node::open(&Config::from_env()?)?;
    let _warnings = node.on_change(EventKinds::WARNING, |event| {
        if let Event::Warning(warning) = event {
            eprintln!("{}", warning.message());
        }
    })?;
    #[cfg(unix)]
    leave_on_signals(node.clone())?;

    node.run_as_leader("reports", JobOptions::new().retry(), |lead| schedule(&node, lead, &path))?;
    node.leave(None)?;
    Ok(())
}
