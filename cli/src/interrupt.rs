//! SIGINT and SIGTERM, for the commands that have no signal handling of their own.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;

use crate::failure::{Failure, Outcome};

/// Interval at which a waiting command checks for a signal.
pub const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Cleared once the command has taken over the signals.
static EXITS_ON_SIGNAL: OnceLock<Arc<AtomicBool>> = OnceLock::new();

fn install_failed(error: std::io::Error) -> Failure {
    Failure::Other(format!("cannot install signal handlers: {error}"))
}

/// Lets the signals terminate PID 1, to which the kernel delivers only signals with a handler.
pub fn emulate_default_as_init() -> Outcome {
    if std::process::id() == 1 {
        let exits = EXITS_ON_SIGNAL.get_or_init(|| Arc::new(true.into()));
        for signal in [SIGINT, SIGTERM] {
            flag::register_conditional_shutdown(signal, 128 + signal, exits.clone())
                .map_err(install_failed)?;
        }
    }
    Ok(())
}

/// Records a signal instead of exiting, so that a member can finish its work and leave.
#[derive(Clone)]
pub struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// Takes over the signals for the rest of the process.
    pub fn catch() -> Outcome<Interrupt> {
        let received = Arc::<AtomicBool>::default();
        for signal in [SIGINT, SIGTERM] {
            flag::register(signal, received.clone()).map_err(install_failed)?;
        }
        if let Some(exits) = EXITS_ON_SIGNAL.get() {
            exits.store(false, Ordering::SeqCst);
        }
        Ok(Interrupt(received))
    }

    pub fn is_received(&self) -> bool {
        self.0.load(Ordering::SeqCst)
    }
}
