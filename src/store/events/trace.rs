//! Log lines as events of `tracing`.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::model::event::Level;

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

/// Writes a line. `member` is the id of the node, `part` the part of the library.
///
/// A panic of the host's subscriber ends here. It would otherwise end the node, because lines are
/// written in the midst of the protocol's work.
pub(super) fn write(level: Level, member: &str, part: &str, text: &str) {
    let result = catch_unwind(AssertUnwindSafe(|| {
        with_level!(level, LEVEL => {
            tracing::event!(target: "cluster_gossip", LEVEL, member, part, "{text}")
        });
    }));
    // Dropping a value of the host could panic again.
    result.unwrap_or_else(std::mem::forget);
}
