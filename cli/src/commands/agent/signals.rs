//! The signals of the agent. Each has a handler, because process 1 ignores those that have none.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;

use crate::failure::{Failure, Outcome};

/// Interval at which threads look for signals, notes and the end.
pub const LOOK_INTERVAL: Duration = Duration::from_millis(100);

pub struct Signals {
    /// SIGTERM or SIGINT has come.
    pub stop: Arc<AtomicBool>,
    /// SIGHUP has come.
    pub reload: Arc<AtomicBool>,
    /// SIGTERM and SIGINT end the process at once, because it has no cluster to leave.
    pub ends_at_once: Arc<AtomicBool>,
    #[cfg(unix)]
    pub hangup: crate::output::terminal::Hangup,
}

impl Signals {
    pub fn catch() -> Outcome<Signals> {
        let [stop, reload, ends_at_once] = [false, false, true].map(|is_on| Arc::new(is_on.into()));
        let signals = Signals {
            stop,
            reload,
            ends_at_once,
            #[cfg(unix)]
            hangup: crate::output::terminal::Hangup::watch(),
        };
        signals
            .register()
            .map_err(|e| Failure::Other(format!("cannot install signal handlers: {e}")))?;
        Ok(signals)
    }

    fn register(&self) -> io::Result<()> {
        for signal in [
            SIGTERM,
            SIGINT,
            #[cfg(windows)]
            signal_hook::consts::SIGBREAK,
        ] {
            flag::register_conditional_shutdown(signal, 0, self.ends_at_once.clone())?;
            flag::register(signal, self.stop.clone())?;
        }
        #[cfg(unix)]
        flag::register(signal_hook::consts::SIGHUP, self.reload.clone())?;
        Ok(())
    }
}
