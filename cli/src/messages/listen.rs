//! `listen`: prints the messages of a topic, and optionally answers its requests.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use clap::Args;
use cluster_gossip::{Changes, ErrorKind, Event, ListenOptions, Message, Node, Value};
use serde_json::json;

use super::exec;
use crate::access::member;
use crate::directory::Directory;
use crate::events::now;
use crate::failure::{Failure, Outcome};
use crate::input::ValueType;
use crate::interrupt::{Interrupt, POLL_INTERVAL};
use crate::options::{Options, duration};
use crate::output::{Output, note, show_typed, type_word, value_json};
use crate::text::escape;

/// Time for a running `--exec` command to finish after a signal, as for the agent's handler.
const STOP_GRACE: Duration = Duration::from_secs(2);

/// Time after a signal at which `listen` leaves even if its output is blocked. It covers the grace
/// period, and terminating the command.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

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

/// Listens until a signal arrives, the output closes, or `--count` is reached.
pub fn listen(options: &Options, out: Output, args: &Listen) -> Outcome {
    out.check_raw(args.raw)?;
    let reply = args.reply.clone().map(|text| args.reply_type.parse(text.into_bytes()));
    let reply = reply.transpose().map_err(|why| Failure::Usage(format!("--reply: {why}")))?;
    let node = member(&options.access, "listen")?;
    let listener = Listener {
        node: node.clone(),
        args: args.clone(),
        reply,
        out,
        directory: Directory::read(&node)?,
        stopped: Arc::default(),
    };
    let outcome = supervise(listener, options.access.timeout);
    // Leaving flushes the last replies.
    if let Err(error) = node.leave(None) {
        note(&format!("warning: {}", error.message()));
    }
    outcome
}

/// Runs the listener on its own thread, because writing the output can block indefinitely.
fn supervise(listener: Listener, timeout: Duration) -> Outcome {
    let (interrupt, stopped) = (Interrupt::catch()?, listener.stopped.clone());
    let (sender, finished) = channel();
    std::thread::spawn(move || sender.send(listener.run(timeout)));
    while !interrupt.is_received() || stopped.get_or_init(Instant::now).elapsed() < STOP_TIMEOUT {
        match finished.recv_timeout(POLL_INTERVAL) {
            Err(RecvTimeoutError::Timeout) => {}
            outcome => return outcome.expect("the listener sends its outcome"),
        }
    }
    Ok(())
}

struct Listener {
    node: Node,
    args: Listen,
    reply: Option<Value>,
    out: Output,
    directory: Directory,
    /// When the signal to stop arrived.
    stopped: Arc<OnceLock<Instant>>,
}

impl Listener {
    fn subscribe(&self, timeout: Duration) -> Outcome<Changes> {
        let mut options = ListenOptions::new();
        if self.reply.is_some() || self.args.exec.is_some() {
            options = options.replies();
        }
        let messages = self.node.listen(&self.args.topic, options)?;
        self.node.wait_listening(Some(timeout))?;
        let me = self.directory.label(self.node.id());
        note(&format!("listening on {:?} as {me}", self.args.topic));
        Ok(messages)
    }

    fn run(mut self, timeout: Duration) -> Outcome {
        let (mut messages, mut count) = (self.subscribe(timeout)?, 0);
        while self.stopped.get().is_none() && self.args.count != Some(count) {
            match messages.next_timeout(POLL_INTERVAL) {
                Some(Event::Message(message)) => {
                    self.print(&message)?;
                    if !message.is_gap() {
                        self.handle(&message);
                        count += 1;
                    }
                }
                Some(Event::Closed(error)) => return Err(error.into()),
                _ => {}
            }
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
            return self.out.json(&json!({
                "event": event,
                "time": now(),
                "topic": message.topic(),
                "member": id,
                "name": self.directory.name(id),
                "value": value_json(value.as_ref()),
                "type": value.as_ref().map(type_word),
            }));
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
        let is_stopping = || self.stopped.get().is_some_and(|at| at.elapsed() >= STOP_GRACE);
        let run = |line| exec::run(line, message, self.args.exec_timeout, is_stopping);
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
