//! `methods.ts`: the node's methods that map directly to a C function or to a wait.

use super::calls::Marshalling;
use super::{jsdoc, notice};
use crate::api::Api;
use crate::calls;

/// How a method presents the result of its C function.
#[derive(Clone, Copy)]
enum As {
    Is,
    /// The only item of a list, or `undefined`.
    First,
    /// The item of a list that always has exactly one.
    Only,
    Flag,
    Json,
    State,
    Text,
}

/// The method, the C function, the result, and the docs.
///
/// The function's inputs become parameters, unless words after its name say otherwise. Each word is
/// the input's own name, `parameter=default`, or a fixed expression.
const METHODS: &[(&str, &str, As, &str)] = &[
    ("get me", "self", As::Only, "This node's member record, with its address and tags."),
    ("get state", "state", As::State, "The node's lifecycle state."),
    ("get isSynced", "is_synced", As::Flag, "Whether the node has received the cluster's state."),
    ("getOwn", "get_own", As::First, "Reads one of this node's entries."),
    ("delete", "delete_seq", As::Is, "Deletes one of this node's entries, or throws `NOT_FOUND`."),
    (
        "getShared",
        "get undefined key k.GET_SHARED",
        As::First,
        "Reads a shared value. Throws `NOT_READY` until the node is synced.",
    ),
    (
        "sharedEntries",
        "get undefined prefix='' k.GET_SHARED|k.GET_PREFIX",
        As::Is,
        "Reads all shared values whose key starts with a prefix.",
    ),
    ("unshare", "unshare", As::Is, "Deletes a shared value, or throws `NOT_FOUND`."),
    ("deleteJournal", "journal_delete_seq", As::Is, "Deletes one of this node's journals."),
    ("topology", "topology_get", As::Is, "Returns the current members as one versioned set."),
    ("leader", "leader", As::First, "Looks up an election's leader. The result is advisory."),
    ("unban", "unban", As::Is, "Lifts all bans of a member ID."),
    ("forget", "forget", As::Is, "Removes a departed member from this node's member list."),
    ("setStatistic", "statistic_set", As::Is, "Publishes an integer in this node's heartbeat."),
    ("deleteStatistic", "statistic_delete", As::Is, "Removes a statistic from the heartbeat."),
    ("describe", "describe", As::Text, "Returns a human-readable diagnostic report."),
    ("metricsText", "metrics k.FORMAT_PROMETHEUS", As::Text, "Exports metrics for Prometheus."),
    ("snapshot", "snapshot k.FORMAT_PROTOBUF", As::Is, "Exports the whole state as protobuf."),
    ("snapshotJson", "snapshot k.FORMAT_JSON", As::Json, "Exports the whole state as parsed JSON."),
    ("offsets", "offsets", As::Json, "Exports each member's replication offsets."),
];

/// The method, its `GOSSIP_WAIT_*`, its parameter if any, and what it waits for.
const WAITS: &[(&str, &str, &str, &str)] = &[
    ("waitSynced", "SYNCED", "", "the node has received the cluster's state"),
    (
        "waitForMembers",
        "MEMBERS",
        "count: number, ",
        "`count` members are alive, this one included",
    ),
    ("waitTopology", "TOPOLOGY", "version: bigint, ", "the topology no longer has this version"),
    ("waitAnnounced", "ANNOUNCED", "", "all members have this node's weight and tags"),
    ("waitListening", "LISTENING", "", "the node is synced and its peers know its listeners"),
    ("waitSent", "SENT", "", "all messages sent so far are acknowledged or dropped"),
    ("waitDelivered", "DELIVERED", "", "responsive receivers have queued all messages sent so far"),
    (
        "waitSendRoom",
        "SEND_ROOM",
        "size: number, ",
        "the node is synced and can buffer `size` bytes",
    ),
    ("waitSaved", "SAVED", "", "the current shared values are saved in `sharedFile`"),
];

/// The text of the file.
pub fn class(api: &Api) -> String {
    let mut out = notice("node/methods.rs")
        + "import { waitFor, type WaitOptions } from \"../wait\";
import * as c from \"./calls\";
import * as k from \"./constants\";

export class Methods {
  /** @internal */
  constructor(handle: number) {
    this.handle = handle;
  }

  /** Identifies the node within this process, for `Node.attach`. */
  readonly handle: number;
";
    let calls = calls::all(api);
    for &(name, target, result, doc) in METHODS {
        let mut words = target.split(' ');
        let function = format!("gossip_{}", words.next().expect("a function"));
        let call = calls.iter().find(|call| call.function.name == function).expect(&function);
        let (mut typed, mut passed) = (Vec::new(), String::new());
        for (input, ty) in &Marshalling::of(call).inputs[1..] {
            let word = words.next().unwrap_or(input);
            if word == input {
                typed.push(format!("{input}: {ty}"));
            } else if word.contains('=') {
                typed.push(word.replace('=', " = "));
            }
            passed += &format!(", {}", word.split_once('=').map_or(word, |(name, _)| name));
        }
        let value = result.applied_to(format!("c.{function}(this.handle{passed})"));
        out += &method(doc, &format!("{name}({})", typed.join(", ")), &value);
    }
    for (name, goal, parameter, condition) in WAITS {
        let number = parameter.split_once(':').map_or("0", |(name, _)| name);
        out += &method(
            &format!("Waits until {condition}."),
            &format!("{name}({parameter}options?: WaitOptions)"),
            &format!("waitFor(this.handle, k.WAIT_{goal}, {number}, options)"),
        );
    }
    out + "}\n"
}

fn method(doc: &str, head: &str, value: &str) -> String {
    format!("\n{}  {head} {{\n    return {value};\n  }}\n", jsdoc(doc, "  "))
}

impl As {
    fn applied_to(self, value: String) -> String {
        match self {
            As::Is => value,
            As::First => format!("{value}[0]"),
            As::Only => format!("{value}[0]!"),
            As::Flag => format!("{value} !== 0"),
            As::Json => format!("JSON.parse({value}.toString()) as unknown"),
            As::State => format!("k.NodeStateNames.get({value})!"),
            As::Text => format!("{value}.toString()"),
        }
    }
}
