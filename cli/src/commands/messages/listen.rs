//! `listen`: prints the messages of a topic, and optionally answers its requests.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use clap::Args;
use cluster_gossip::{Changes, Config, ErrorKind, Event, ListenOptions, Message, Node, Value};
use serde_json::json;

use super::exec;
use crate::commands::common::input::ValueType;
use crate::failure::{Failure, Outcome};
use crate::options::{Options, duration};
use crate::output::directory::Directory;
use crate::output::events::now;
use crate::output::stderr;
use crate::output::text::escape;
use crate::output::{Output, count_of, note, show_typed, type_word, value_json, with_fields};
use crate::session::access::{member, set_leave_timeout};
use crate::session::interrupt::{Interrupt, POLL_INTERVAL};

/// Minimum time for handling the accepted messages after a signal, as for the agent's handler.
const STOP_GRACE: Duration = Duration::from_secs(2);

/// Time after the grace period for terminating the `--exec` command and failing the remaining
/// requests. After that, `listen` exits even if its output is blocked.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(3);

/// The arguments of `listen`.
#[derive(Args, Clone, Debug)]
pub struct Listen {
    /// Topic to listen on.
    topic: String,
    /// Answer every request with this value, parsed according to --type.
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    reply: Option<String>,
    /// Run a shell command for each message or request, with the value on standard input.
    ///
    /// The command's output is the reply, parsed according to --type. A non-zero exit status fails
    /// the request. MESSAGE_SENDER holds the sender's id, and MESSAGE_TYPE the value's type.
    #[arg(long, value_name = "COMMAND", conflicts_with = "reply")]
    exec: Option<String>,
    /// Kill the --exec command after this duration. 0 disables the timeout.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    #[arg(requires = "exec")]
    exec_timeout: Duration,
    #[command(flatten)]
    reply_type: ValueType,
    /// Exit after N messages or requests.
    #[arg(long, value_name = "N")]
    count: Option<u64>,
    /// Print only the values, one per line.
    #[arg(long)]
    raw: bool,
}

/// Listens until the output closes or `--count` is reached, or until a signal has arrived and the
/// accepted messages are handled.
pub fn listen(options: &Options, out: Output, args: &Listen) -> Outcome {
    out.check_raw(args.raw)?;
    let reply = args.reply.clone().map(|text| args.reply_type.parse(text.into_bytes()));
    let reply = reply.transpose().map_err(|why| Failure::Usage(format!("--reply: {why}")))?;
    let node = member(&options.access, "listen")?;
    let interrupt = Interrupt::catch()?;
    let mut kinds = ListenOptions::new();
    if reply.is_some() || args.exec.is_some() {
        kinds = kinds.replies();
    }
    let messages = node.listen(&args.topic, kinds)?;
    let listener = Listener {
        node: node.clone(),
        args: args.clone(),
        reply,
        out,
        directory: Directory::read(&node)?,
        deadline: Arc::default(),
    };
    let outcome = supervise(listener, messages, &interrupt, options.access.timeout);
    // Leaving flushes the last replies.
    if let Err(error) = node.leave(None) {
        note(&format!("warning: {}", error.message()));
    }
    outcome
}

/// Runs the listener on its own thread, because writing the output can block indefinitely.
fn supervise(
    listener: Listener,
    messages: Changes,
    interrupt: &Interrupt,
    timeout: Duration,
) -> Outcome {
    let node = listener.node.clone();
    let deadline = listener.deadline.clone();
    let runs_commands = listener.args.exec.is_some();
    let (sender, finished) = channel();
    std::thread::spawn(move || sender.send(listener.run(messages, timeout)));
    while !interrupt.is_received() {
        match finished.recv_timeout(POLL_INTERVAL) {
            Err(RecvTimeoutError::Timeout) => {}
            outcome => return outcome.expect("the listener sends its outcome"),
        }
    }
    // Standard error may be the same blocked pipe as the output.
    stderr::write_in_background();
    let leave_timeout = Config::parse_duration(&node.setting("leave_timeout")?);
    let grace = leave_timeout.unwrap_or_default().max(STOP_GRACE);
    deadline.get_or_init(|| Instant::now() + grace);
    if runs_commands {
        // The node must stay for as long as a command may still reply.
        set_leave_timeout(&node, grace + CLEANUP_TIMEOUT)?;
    }
    // Senders now turn to other listeners. The subscription ends after its last message.
    node.leave_nowait()?;
    finished.recv_timeout(grace + CLEANUP_TIMEOUT).unwrap_or_else(|_| {
        note("warning: `listen` did not finish in time, so some messages may not be printed");
        Ok(())
    })
}

struct Listener {
    node: Node,
    args: Listen,
    reply: Option<Value>,
    out: Output,
    directory: Directory,
    /// The end of the grace period, once a signal has arrived.
    deadline: Arc<OnceLock<Instant>>,
}

impl Listener {
    fn is_stopping(&self) -> bool {
        self.deadline.get().is_some()
    }

    fn is_overdue(&self) -> bool {
        self.deadline.get().is_some_and(|deadline| *deadline <= Instant::now())
    }

    fn run(mut self, mut messages: Changes, timeout: Duration) -> Outcome {
        match self.node.wait_listening(Some(timeout)) {
            Ok(()) => {
                let me = self.directory.label(self.node.id());
                note(&format!("listening on {:?} as {me}", self.args.topic));
            }
            // Some senders may already know this listener.
            Err(_) if self.is_stopping() => {}
            Err(error) => return Err(error.into()),
        }
        let mut count = 0;
        let mut skipped = 0;
        while self.args.count != Some(count) {
            match messages.next_timeout(POLL_INTERVAL) {
                Some(Event::Message(message)) if message.is_gap() => self.print(&message)?,
                Some(Event::Message(message)) => {
                    self.print(&message)?;
                    count += 1;
                    if self.args.exec.is_some() && self.is_overdue() {
                        skipped += 1;
                        // This fails if nobody is waiting for an answer.
                        let _ = self.node.reply_error(&message, "`listen` is stopping");
                    } else {
                        self.handle(&message);
                    }
                }
                Some(Event::Closed(_)) if self.is_stopping() => break,
                Some(Event::Closed(error)) => return Err(error.into()),
                None if self.is_overdue() => break,
                _ => {}
            }
        }
        if skipped > 0 {
            note(&format!(
                "warning: the command was not run for {}, because `listen` is stopping; allow \
                 more time with -o leave_timeout=TIME",
                count_of(skipped, "message")
            ));
        }
        Ok(())
    }

    fn print(&mut self, message: &Message) -> Outcome {
        let (id, value) = (message.sender(), message.value());
        if !self.directory.has(id) {
            self.directory = Directory::read(&self.node)?;
        }
        let event = match message {
            _ if message.is_gap() => "gap",
            _ if message.is_request() => "request",
            _ => "message",
        };
        if self.out.is_json() {
            let line = json!({
                "event": event,
                "time": now(),
                "topic": message.topic(),
                "member": id,
                "name": self.directory.name(id),
                "value": value_json(value.as_ref()),
                "type": value.as_ref().map(type_word),
            });
            return self.out.json(&with_fields(line, value.as_ref()));
        }
        if message.is_gap() {
            note(&format!("warning: messages from {} may be missing", self.directory.label(id)));
            return Ok(());
        }
        if self.args.raw {
            return self.out.raw_line(value);
        }
        let (sender, topic) = (self.directory.label(id), escape(message.topic()));
        self.out.line(&format!("{} {sender} {event} {topic} {}", now(), show_typed(value.as_ref())))
    }

    /// A failure concerns one message, so it is reported and the listener continues.
    fn handle(&self, message: &Message) {
        let Err(why) = self.answer(message) else { return };
        note(&format!("warning: {why} (sender: {})", self.directory.label(message.sender())));
        // This fails if nobody is waiting for an answer.
        let _ = self.node.reply_error(message, &why);
    }

    fn answer(&self, message: &Message) -> Result<(), String> {
        let run = |line| exec::run(line, message, self.args.exec_timeout, || self.is_overdue());
        let output = self.args.exec.as_deref().map(run).transpose();
        let output = output.map_err(|why| format!("the command {why}"))?;
        let value = match &self.reply {
            _ if !message.is_request() => return Ok(()),
            Some(value) => value.clone(),
            None => match self.args.reply_type.parse(output.unwrap_or_default()) {
                // As in a shell's command substitution.
                Ok(Value::Text(text)) => text.trim_end_matches(['\r', '\n']).into(),
                parsed => {
                    parsed.map_err(|why| format!("the command's output is invalid: {why}"))?
                }
            },
        };
        self.node.reply(message, value).map_err(|error| match error.kind() {
            ErrorKind::Timeout => "the reply missed the request's deadline".to_owned(),
            _ => format!("cannot reply: {}", error.message()),
        })
    }
}
