//! Runs the command of `listen --exec` for one message.

use std::io::{self, Read};
use std::time::{Duration, Instant};

use cluster_gossip::Message;

use crate::commands::common::shell::{self, Shell};
use crate::output::{raw_bytes, type_word};

/// The library's limit for a reply, in bytes. It bounds the output that is kept in memory.
const OUTPUT_MAX: usize = 4 << 20;

/// Interval at which the end of the output is checked after the shell has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Returns the command's output for a request. For a plain message, the output goes to standard
/// error. An error completes a sentence that starts with "the command".
pub fn run(
    line: &str,
    message: &Message,
    timeout: Duration,
    is_stopping: impl Fn() -> bool,
) -> Result<Vec<u8>, String> {
    let failed = |error: io::Error| format!("could not be run: {error}");
    let (value, (reader, writer)) = (message.value(), io::pipe().map_err(failed)?);
    let mut command = shell::command(line);
    command.env("MESSAGE_SENDER", message.sender());
    command.env("MESSAGE_TYPE", value.as_ref().map_or("", type_word)).stdout(writer);
    if !message.is_request() {
        command.stdout(io::stderr());
    }
    let mut shell = Shell::start(&mut command, raw_bytes(value)).map_err(failed)?;
    // It holds a write end of the pipe, so the output would never end.
    drop(command);
    let output = std::thread::spawn(move || {
        let mut bytes = Vec::new();
        reader.take(OUTPUT_MAX as u64 + 1).read_to_end(&mut bytes).map(|_| bytes)
    });
    let start = Instant::now();
    let gives_up = || is_stopping() || (!timeout.is_zero() && start.elapsed() >= timeout);
    let status = shell.wait_unless(gives_up).map_err(failed)?;
    // A background process of the command can keep the pipe open.
    while !output.is_finished() && !gives_up() {
        std::thread::sleep(POLL_INTERVAL);
    }
    let Some(status) = status.filter(|_| output.is_finished()) else {
        let cause = if is_stopping() { "before `listen` stopped" } else { "within --exec-timeout" };
        return Err(format!("did not finish {cause}"));
    };
    let bytes = output.join().expect("reading does not panic").map_err(failed)?;
    if bytes.len() > OUTPUT_MAX {
        return Err(format!("printed more than {} MiB", OUTPUT_MAX >> 20));
    }
    shell::check(status).map(|()| bytes)
}
