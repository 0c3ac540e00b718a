//! Runs a node until a signal stops the process.

use std::error::Error;

use cluster_gossip::{ErrorKind, Node};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Joins, and calls `start`. After a signal, lets the handlers finish and closes the node.
///
/// `start` returns its subscriptions, because a subscription ends when it is dropped.
pub(crate) fn run<T>(start: impl FnOnce(&Node) -> cluster_gossip::Result<T>) -> Result<()> {
    let node = Node::join("default")?;
    let wait_for_signal = catch_signals()?;
    // On its own thread, so that a signal also interrupts a wait in `start`.
    let leaving = node.clone();
    let leaver = std::thread::spawn(move || {
        wait_for_signal();
        if let Err(error) = leaving.leave(None) {
            eprintln!("{error}");
        }
    });

    let _subscriptions = match start(&node) {
        Err(error) if error.kind() != ErrorKind::Left => return Err(error.into()),
        started => started,
    };
    leaver.join().map_err(|_| "the signal thread panicked")?;
    Ok(node.close()?)
}

#[cfg(unix)]
#[allow(unsafe_code, reason = "only libc can tell whether a signal is ignored")]
fn catch_signals() -> Result<impl FnOnce()> {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

    let mut signals = signal_hook::iterator::Signals::new([SIGINT, SIGTERM])?;
    // SAFETY: this installs no handler. Under nohup, SIGHUP is already ignored and stays ignored.
    if unsafe { libc::signal(SIGHUP, libc::SIG_IGN) } != libc::SIG_IGN {
        signals.add_signal(SIGHUP)?;
    }
    Ok(move || _ = signals.forever().next())
}

#[cfg(not(unix))]
fn catch_signals() -> Result<fn()> {
    Err("this example needs Unix signals; on Windows, use the ctrlc crate".into())
}
