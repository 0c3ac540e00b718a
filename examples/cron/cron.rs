//! Appends a report to a file every second, on only one replica. See README.md.

use std::error::Error;
use std::fs::File;
use std::io::Write;
use std::time::UNIX_EPOCH;

use cluster_gossip::{Node, Run, ScheduleOptions};

fn report(path: &str, run: Run<'_>) -> Result<(), Box<dyn Error>> {
    let since = run.since.duration_since(UNIX_EPOCH)?.as_secs();
    let slot = run.slot.duration_since(UNIX_EPOCH)?.as_secs();
    let line = format!("report from {since} to {slot} in term {}\n", run.lead.term());
    File::options().append(true).create(true).open(path)?.write_all(line.as_bytes())?;
    Ok(())
}

#[cfg(unix)]
#[allow(unsafe_code, reason = "only libc can tell whether a signal is ignored")]
fn stop_signals() -> std::io::Result<signal_hook::iterator::Signals> {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

    // SAFETY: this installs no handler. Under nohup, SIGHUP is already ignored and stays ignored.
    let is_ignored = unsafe { libc::signal(SIGHUP, libc::SIG_IGN) } == libc::SIG_IGN;
    let hangup = (!is_ignored).then_some(SIGHUP);
    signal_hook::iterator::Signals::new([SIGINT, SIGTERM].into_iter().chain(hangup))
}

fn main() -> Result<(), Box<dyn Error>> {
    let path = std::env::args().nth(1).ok_or("usage: cron FILE")?;
    let node = Node::join("default")?;
    #[cfg(unix)]
    let mut signals = stop_signals()?;

    let _job =
        node.schedule("reports", "1s", ScheduleOptions::new(), move |run| report(&path, run))?;

    #[cfg(unix)]
    signals.forever().next();
    #[cfg(not(unix))]
    std::io::stdin().read_line(&mut String::new())?;
    node.leave(None)?; // waits for a running report
    Ok(())
}
