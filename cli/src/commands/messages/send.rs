//! `send` and `request`.

use std::time::Duration;

use clap::Args;
use cluster_gossip::{Error, ErrorKind, Node, Reply, ReplyStatus, To, Value};
use serde_json::json;

use crate::commands::common::input::{Input, MessageInput};
use crate::commands::members::order;
use crate::failure::{Failure, Outcome};
use crate::options::{Options, positive_duration};
use crate::output::directory::Directory;
use crate::output::{
    Output, count_of, note, raw_bytes, show_typed, type_word, value_json, with_fields,
};
use crate::session::access::transient_member;

/// The options that select one receiver.
#[derive(Args, Debug)]
struct Receiver {
    /// Send only to the member with this name, id or short id.
    #[arg(short, long)]
    member: Option<String>,
    /// Treat MEMBER as a full id.
    #[arg(long, requires = "member")]
    exact_id: bool,
    /// Send only to the listening member that owns this key.
    #[arg(long, value_name = "KEY", conflicts_with = "member")]
    routing_key: Option<String>,
}

/// The arguments of `send`.
#[derive(Args, Debug)]
pub struct NewMessage {
    /// Topic to send to.
    topic: String,
    #[command(flatten)]
    input: MessageInput,
    /// Send each message to one listener, instead of all.
    #[arg(long, conflicts_with_all = ["member", "routing_key"])]
    any: bool,
    #[command(flatten)]
    receiver: Receiver,
}

/// The arguments of `request`.
#[derive(Args, Debug)]
pub struct NewRequest {
    /// Topic to send to.
    topic: String,
    #[command(flatten)]
    input: Input,
    /// Ask every member that answers on the topic, instead of one.
    #[arg(long, conflicts_with_all = ["member", "routing_key"])]
    all: bool,
    #[command(flatten)]
    receiver: Receiver,
    /// Time to wait for replies, at most 60s.
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = positive_duration)]
    deadline: Duration,
    /// Print only the reply, byte for byte. With --all, print one reply per line.
    #[arg(long)]
    raw: bool,
}

/// Joins, calls `work` with the chosen receiver or else `default`, and leaves.
fn visit<T>(
    options: &Options,
    receiver: &Receiver,
    default: To<'_>,
    work: impl FnOnce(&Node, To<'_>) -> Outcome<T>,
) -> Outcome<T> {
    let node = transient_member(&options.access)?;
    let id = match &receiver.member {
        Some(text) if !receiver.exact_id => Directory::read(&node)?.resolve(text).map(Some),
        id => Ok(id.clone()),
    };
    let default = receiver.routing_key.as_ref().map_or(default, To::key);
    let outcome = id.and_then(|id| work(&node, id.as_deref().map_or(default, To::Member)));
    // The work is done even if the departure is not acknowledged.
    let _ = node.leave(None);
    outcome
}

fn no_listener(why: &str) -> Failure {
    Failure::NotFound(format!("{why}; `topics` lists the listeners"))
}

fn not_sent(error: Error) -> Failure {
    if error.kind() == ErrorKind::NotFound { no_listener(error.message()) } else { error.into() }
}

/// Sends messages, and waits until the receiving nodes have them.
pub fn send(options: &Options, out: &mut Output, args: &NewMessage) -> Outcome {
    let (messages, timeout) = (args.input.open()?, options.access.timeout);
    let (default, mut deliveries) = (if args.any { To::Any } else { To::All }, 0);
    let count = visit(options, &args.receiver, default, |node, to| {
        let count = messages.publish(|value| {
            deliveries += send_one(node, to, &args.topic, &value, timeout)? as u64;
            Ok(())
        });
        // The messages before an invalid line are still delivered.
        let delivered = confirm(node, timeout);
        count.and_then(|count| delivered.map(|()| count))
    })?;
    let text = match count {
        1 => format!("sent to {}", count_of(deliveries, "member")),
        _ => format!("sent {count} messages ({deliveries} deliveries)"),
    };
    out.result(&text, &json!({ "topic": args.topic, "sent": count, "deliveries": deliveries }))
}

/// Returns the number of receivers. A full buffer slows down the input instead of failing.
fn send_one(
    node: &Node,
    to: To<'_>,
    topic: &str,
    value: &Value,
    timeout: Duration,
) -> Outcome<usize> {
    loop {
        match node.send(to, topic, value.clone()) {
            Ok(0) if matches!(to, To::Key(_)) => {
                let why = format!("no member with a weight above 0 listens on {topic:?}");
                return Err(no_listener(&why));
            }
            Ok(0) => return Err(no_listener(&format!("no member listens on {topic:?}"))),
            Err(error) if error.kind() == ErrorKind::Limit => {
                node.wait_send_room(raw_bytes(Some(value.clone())).len(), Some(timeout))?;
            }
            result => return result.map_err(not_sent),
        }
    }
}

fn confirm(node: &Node, timeout: Duration) -> Outcome {
    let unconfirmed = |why: &str| Failure::Other(format!("delivery is not confirmed: {why}"));
    node.wait_sent(Some(timeout)).map_err(|error| unconfirmed(error.message()))?;
    // The wait also ends when the node gives up on a receiver, or keeps its messages for a grace.
    let metrics = node.metrics()?;
    let undelivered = ["direct_messages_dropped", "direct_message_send_buffer_bytes"];
    if undelivered.iter().any(|name| metrics.get(name) > Some(0)) {
        return Err(unconfirmed("a listener departed or stalled before it had all messages"));
    }
    Ok(())
}

/// Sends a request, and prints the outcome at each receiver.
pub fn request(options: &Options, out: &mut Output, args: &NewRequest) -> Outcome {
    out.check_raw(args.raw)?;
    let (value, default) = (args.input.read()?, if args.all { To::All } else { To::Any });
    let (mut replies, directory) = visit(options, &args.receiver, default, |node, to| {
        let replies = node.request_all(to, &args.topic, value, args.deadline).map_err(not_sent)?;
        Ok((replies, Directory::read(node)?))
    })?;
    replies.sort_by_cached_key(|reply| order(directory.name(reply.member())));
    print_replies(out, args, &directory, &replies)?;
    match replies.iter().filter(|reply| failure_of(reply).is_some()).count() {
        0 => Ok(()),
        failed => {
            let asked = count_of(replies.len() as u64, "member");
            Err(Failure::Other(format!("no successful reply from {failed} of {asked}")))
        }
    }
}

fn failure_of(reply: &Reply) -> Option<&str> {
    (reply.status() != ReplyStatus::Ok).then(|| reply.reason())
}

fn print_replies(
    out: &mut Output,
    args: &NewRequest,
    directory: &Directory,
    replies: &[Reply],
) -> Outcome {
    if out.is_json() {
        let row = |reply: &Reply| {
            let value = reply.value();
            let row = json!({
                "member": reply.member(),
                "name": directory.name(reply.member()),
                "status": reply.status().name(),
                "value": value_json(value.as_ref()),
                "type": value.as_ref().map(type_word),
                "reason": failure_of(reply),
            });
            with_fields(row, value.as_ref())
        };
        return out.json(&replies.iter().map(row).collect());
    }
    let row = |reply: &Reply| {
        let text = failure_of(reply).map_or_else(|| show_typed(reply.value().as_ref()), Into::into);
        [directory.label(reply.member()), reply.status().name().to_owned(), text]
    };
    if !args.raw {
        return out
            .table(["MEMBER", "STATUS", "REPLY"], &replies.iter().map(row).collect::<Vec<_>>());
    }
    for reply in replies {
        match failure_of(reply) {
            Some(_) => note(&row(reply).join(": ")),
            None if args.all => out.raw_line(reply.value())?,
            None => out.raw(reply.value())?,
        }
    }
    Ok(())
}
