//! The Rust peer: one command a line on its standard input, one answer a line (../README.md).

use std::collections::HashMap;
use std::error::Error;
use std::io::BufRead;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use cluster_gossip::{
    Agreement, Ban, BanOptions, Candidate, Changes, Config, Consensus, Entry, ErrorKind, Event,
    EventKinds, Filter, Holders, LeaderOptions, Merge, Node, OwnerOptions, Query, SetOptions,
    Subscription, Value, ViewChange,
};
use prost::Message;

type Answer = Result<String, Box<dyn Error>>;

/// `cluster.MemberHeartbeat`.
#[derive(Message)]
struct Heartbeat {
    #[prost(message, optional, tag = "1")]
    actor_statistics: Option<Statistics>,
}

/// `cluster.ActorStatistics`.
#[derive(Message)]
struct Statistics {
    #[prost(map = "string, int64", tag = "1")]
    actor_count: HashMap<String, i64>,
}

fn from_hex(digits: &str) -> Result<Vec<u8>, Box<dyn Error>> {
    let pairs = digits.as_bytes().chunks(2);
    pairs.map(|pair| Ok(u8::from_str_radix(std::str::from_utf8(pair)?, 16)?)).collect()
}

fn to_hex(bytes: &[u8]) -> String {
    or(bytes.iter().map(|byte| format!("{byte:02x}")).collect(), "-")
}

fn or(word: String, other: &str) -> String {
    if word.is_empty() { other.into() } else { word }
}

fn decode(word: &str) -> Answer {
    if word == "-" {
        return Ok(String::new());
    }
    let mut parts = word.split('%');
    let mut bytes = parts.next().unwrap_or("").as_bytes().to_vec();
    for part in parts {
        let (code, rest) = part.split_at_checked(2).ok_or("two digits must follow a %")?;
        bytes.extend(from_hex(code)?);
        bytes.extend(rest.as_bytes());
    }
    Ok(String::from_utf8(bytes)?)
}

fn encode(text: &str) -> String {
    let one = |byte: u8| match byte {
        b'%' | b'-' => format!("%{byte:02X}"),
        b'!'..=b'~' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    or(text.bytes().map(one).collect(), "-")
}

fn parse(kind: &str, word: &str) -> Result<Value, Box<dyn Error>> {
    Ok(match kind {
        "bytes" => Value::Bytes(from_hex(word)?),
        "text" => Value::Text(word.into()),
        "json" => Value::Json(word.into()),
        "bool" => Value::Bool(word.parse()?),
        "int" => Value::Int(word.parse()?),
        "double" => Value::Double(word.parse()?),
        _ => {
            let type_url = kind.strip_prefix("message:").ok_or("a kind of value")?.into();
            Value::Message { type_url, bytes: from_hex(word)? }
        }
    })
}

fn show(value: Option<Value>) -> String {
    match value {
        None => "none".into(),
        Some(Value::Bytes(bytes)) => format!("bytes {}", to_hex(&bytes)),
        Some(Value::Text(text)) => format!("text {}", encode(&text)),
        Some(Value::Json(text)) => format!("json {}", encode(&text)),
        Some(Value::Bool(value)) => format!("bool {value}"),
        Some(Value::Int(value)) => format!("int {value}"),
        Some(Value::Double(value)) => format!("double {value:?}"),
        Some(Value::Message { type_url, bytes }) => {
            format!("message:{type_url} {}", to_hex(&bytes))
        }
        Some(other) => format!("other {other:?}"),
    }
}

fn show_event(event: &Event) -> String {
    let name = match event {
        Event::EntryChanged(_) => "entry_changed",
        Event::EntryDeleted(_) => "entry_deleted",
        Event::Appended(_) => "appended",
        Event::MemberJoined(_) => "member_joined",
        Event::MemberDead(_) => "member_dead",
        Event::MemberLeft(_) => "member_left",
        Event::MemberUpdated(_) => "member_updated",
        Event::MemberBanned(_) => "member_banned",
        Event::MemberUnbanned(_) => "member_unbanned",
        Event::InitialDone => "initial_done",
        Event::Merged(entry) => {
            return format!("merged {} {}", encode(entry.key()), show(entry.value()));
        }
        Event::Topology { members, hash, .. } => return format!("topology {members} {hash:016x}"),
        _ => "other",
    };
    let mut words = vec![name.to_owned()];
    if let Some(entry) = event.entry() {
        words.extend([encode(entry.member()), encode(entry.key())]);
        words.extend(entry.value().map(|value| show(Some(value))));
    }
    words.extend(event.member().map(|member| encode(member.id())));
    words.join(" ")
}

fn open(settings: &[&str]) -> cluster_gossip::Result<Node> {
    let mut config = Config::new();
    for setting in settings {
        let (name, value) = setting.split_once('=').unwrap_or((setting, ""));
        config.set(name, value)?;
    }
    Node::open(&config)
}

fn filter(kinds: &str, member: &str, key: &str, flags: &str) -> Filter {
    let mut filter = Filter::new(match kinds {
        "entries" => EventKinds::ENTRIES,
        "members" => EventKinds::MEMBERS,
        "node" => EventKinds::NODE,
        _ => EventKinds::ENTRIES | EventKinds::MEMBERS | EventKinds::NODE,
    });
    if !member.is_empty() {
        filter = filter.member(member);
    }
    if !key.is_empty() {
        filter = filter.key(key);
    }
    for flag in flags.split(',') {
        filter = match flag {
            "prefix" => filter.prefix(key),
            "initial" => filter.initial(),
            "no_self" => filter.no_self(),
            _ => filter,
        };
    }
    filter
}

fn journal(node: &Node, member: &str, key: &str) -> Answer {
    let entries = node.read_journal(member, key, 0, 100)?;
    let word =
        |entry: &Entry| format!("{}{}", if entry.gap() { "gap " } else { "" }, show(entry.value()));
    Ok(or(entries.iter().map(word).collect::<Vec<_>>().join(" "), "none"))
}

fn follow(node: &Node, key: &str, member: &str, skip: usize) -> cluster_gossip::Result<Changes> {
    let read = node.read_journal(member, key, 0, skip)?;
    let filter = Filter::journal(key);
    node.changes(match read.last() {
        Some(last) => filter.after(member, last.seq()),
        None => filter,
    })
}

fn set_same(node: &Node, key: &str, value: Value) -> Answer {
    let before = node.get_own(key)?.ok_or("set_same needs an entry")?.seq();
    let seq = node.set_with(key, value, SetOptions::new().if_changed())?;
    Ok(if seq == before { "" } else { "error SEQUENCE_CHANGED" }.into())
}

fn get(node: &Node, member: &str, key: &str) -> Answer {
    let entry = if member == "own" { node.get_own(key)? } else { node.entry(member, key)? };
    Ok(show(entry.and_then(|entry| entry.value())))
}

fn entries(node: &Node, what: &str, prefix: &str) -> Answer {
    let found = match what {
        "shared" => node.get_shared_prefix(prefix)?,
        _ => node.get(Query::prefix(prefix))?,
    };
    let name = |entry: &Entry| format!("{}/{}", encode(entry.member()), encode(entry.key()));
    Ok(or(found.iter().map(name).collect::<Vec<_>>().join(" "), "none"))
}

fn rank(node: &Node, key: &str, count: usize, tag: &str, spread: &str) -> Answer {
    let mut options = OwnerOptions::new().count(count);
    if let Some((name, value)) = tag.split_once('=') {
        options = options.tag(name, value);
    }
    if spread == "zones" {
        options = options.zones();
    }
    let ids: Vec<_> = node.owners_with(key, &options)?.iter().map(|it| encode(it.id())).collect();
    let place = node.owner_place(key, &options)?;
    Ok(format!("{} {} {}", ids.join(" "), place.unwrap_or(0), place.is_some()))
}

/// The commands for owners, the name of a leader, and shared values.
fn coordinate(node: &Node, verb: &str, words: &[&str]) -> Answer {
    Ok(match (verb, words) {
        ("owners", [key, count]) => {
            let owners = node.owners(key, count.parse()?)?;
            owners.iter().map(|owner| encode(owner.id())).collect::<Vec<_>>().join(" ")
        }
        ("rank", [key, count, tag, spread]) => rank(node, key, count.parse()?, tag, spread)?,
        ("owns", [key]) => node.owns(key)?.to_string(),
        ("leader", [name]) => node.leader(name)?.map_or("none".into(), |one| encode(one.id())),
        ("share", [key, kind, word]) => {
            node.share(key, parse(kind, word)?).map(|_| String::new())?
        }
        ("unshare", [key]) => node.unshare(key).map(|_| String::new())?,
        ("get_shared", [key]) => show(node.get_shared(key)?.and_then(|entry| entry.value())),
        _ => return Err(format!("not a command: {verb} {words:?}").into()),
    })
}

fn merge(how: &str) -> Result<Merge, &'static str> {
    let is_named = |merge: &Merge| merge.to_string() == how;
    Merge::ALL.into_iter().chain(Merge::REAL).find(is_named).ok_or("a way to merge")
}

/// The callback of a fold or a view, and the answers that it has produced.
type Mailbox = (Subscription, Receiver<String>);

fn view(node: &Node, what: &str, key: &str) -> cluster_gossip::Result<Mailbox> {
    let view = match what {
        "key" => node.view(key),
        "prefix" => node.view_prefix(key),
        _ => node.view_shared(key),
    };
    let (sender, steps) = channel();
    let subscription = view.on_change(move |change| {
        let (step, entry) = match change {
            ViewChange::Added(entry) => ("added", entry),
            ViewChange::Changed(entry) => ("changed", entry),
            ViewChange::Removed(entry) => ("removed", entry),
        };
        let (member, key) = (encode(entry.member()), encode(entry.key()));
        _ = sender.send(format!("{step} {member} {key} {}", show(entry.value())));
    })?;
    Ok((subscription, steps))
}

fn fold(node: &Node, key: &str) -> cluster_gossip::Result<Mailbox> {
    let factor =
        |entry: &Entry| if let Some(Value::Int(value)) = entry.value() { value } else { 1 };
    let (sender, products) = channel();
    let subscription = node.on_fold(
        key,
        move |entries| entries.iter().map(factor).product(),
        move |product: &i64| _ = sender.send(format!("int {product}")),
    )?;
    Ok((subscription, products))
}

fn agreement(words: &[&str]) -> Result<Agreement, &'static str> {
    match *words {
        [key] => Ok(Agreement::on(key)),
        [key, field] => Ok(Agreement::on_field(key, field)),
        [ref first @ .., key, field] => Ok(agreement(first)?.and_field(key, field)),
        [] => Err("a consensus needs a key"),
    }
}

fn next_agreed(watch: &Consensus, timeout_ms: u64) -> Answer {
    match watch.wait_next(Some(Duration::from_millis(timeout_ms))) {
        Err(error) if error.kind() == ErrorKind::Timeout => Ok(show(None)),
        entry => Ok(show(entry?.value())),
    }
}

fn bans(node: &Node) -> Answer {
    let word = |ban: &Ban| {
        format!("{}:{}:{}", ban.member, ban.by, ban.reason).trim_end_matches(':').to_owned()
    };
    let words: Vec<String> = node.bans()?.iter().map(word).collect();
    Ok(or(words.join(" "), "none"))
}

fn statistic(node: &Node, member: &str, name: &str) -> Answer {
    let Some(Value::Message { bytes, .. }) = node.value(member, "cluster:heartbeat")? else {
        return Ok("no_heartbeat".into());
    };
    let statistics = Heartbeat::decode(&*bytes)?.actor_statistics.unwrap_or_default();
    Ok(statistics.actor_count.get(name).map_or("none".into(), i64::to_string))
}

/// A node has left even if too few members acknowledged it in time: one of them may be dead.
fn leave(node: &Node) -> cluster_gossip::Result<()> {
    node.leave(None)
        .or_else(|error| if error.kind() == ErrorKind::Timeout { Ok(()) } else { Err(error) })
}

/// Ids of the present members.
fn topology(node: &Node) -> Answer {
    let members = node.topology()?.members();
    Ok(members.iter().map(|member| encode(member.id())).collect::<Vec<_>>().join(" "))
}

/// The nodes, subscriptions, folds, views and watches by name.
#[derive(Default)]
struct Peer {
    nodes: HashMap<String, Node>,
    feeds: HashMap<String, Changes>,
    mailboxes: HashMap<String, Mailbox>,
    watches: HashMap<String, Consensus>,
    /// By node and name, with the term.
    leads: HashMap<(String, String), (Candidate, u64)>,
}

impl Peer {
    /// Executes a command. An empty answer means "ok".
    fn run(&mut self, command: &[&str]) -> Answer {
        match *command {
            ["open", name, ref settings @ ..] => {
                self.nodes.insert(name.into(), open(settings)?).map_or((), drop)
            }
            ["event", name] => {
                let event = self.feeds.get_mut(name).ok_or("no such subscription")?.next();
                return Ok(event.as_ref().map_or("closed".into(), show_event));
            }
            ["unsubscribe", name] => drop(self.feeds.remove(name)),
            ["subscribe", node, name, kinds, member, key, flags] => {
                let changes = self.nodes[node].changes(filter(kinds, member, key, flags))?;
                self.feeds.insert(name.into(), changes);
            }
            ["follow", node, name, key, member, skip] => {
                let changes = follow(&self.nodes[node], key, member, skip.parse()?)?;
                self.feeds.insert(name.into(), changes);
            }
            ["subscribe_merged", node, name, key, how] => {
                let changes = self.nodes[node].changes(Filter::merged(key, merge(how)?))?;
                self.feeds.insert(name.into(), changes);
            }
            ["fold", node, name, key] => {
                self.mailboxes.insert(name.into(), fold(&self.nodes[node], key)?);
            }
            ["view", node, name, what, key] => {
                self.mailboxes.insert(name.into(), view(&self.nodes[node], what, key)?);
            }
            ["folded" | "viewed", name] => return Ok(self.mailboxes[name].1.recv()?),
            ["consensus", node, name, ref on @ ..] => {
                self.watches.insert(name.into(), self.nodes[node].consensus(agreement(on)?)?);
            }
            ["agreed", name] => {
                return Ok(show(self.watches[name].entry()?.and_then(|entry| entry.value())));
            }
            ["wait_agreed", name] => return Ok(show(self.watches[name].wait(None)?.value())),
            ["next_agreed", name, ms] => return next_agreed(&self.watches[name], ms.parse()?),
            [verb @ ("lead" | "leads" | "resign"), node, name, ref words @ ..] => {
                return self.elect(verb, (node.into(), name.into()), words);
            }
            [
                verb @ ("owners" | "rank" | "owns" | "leader" | "share" | "unshare" | "get_shared"),
                name,
                ref words @ ..,
            ] => {
                return coordinate(&self.nodes[name], verb, words);
            }
            [verb, name, ref words @ ..] => return Self::ask(&self.nodes[name], verb, words),
            _ => return Err("a command has two words at least".into()),
        }
        Ok(String::new())
    }

    fn elect(&mut self, verb: &str, seat: (String, String), words: &[&str]) -> Answer {
        match (verb, words) {
            ("lead", [quorum]) => {
                let options =
                    LeaderOptions::new().quorum(quorum.parse()?).lease(Duration::from_millis(500));
                let candidate = self.nodes[&seat.0].candidate(&seat.1, options)?;
                let term = candidate.lead(None)?.term();
                self.leads.insert(seat, (candidate, term));
            }
            ("leads", []) => {
                let runs = |(candidate, term): &(Candidate, u64)| {
                    candidate.lead(Some(Duration::ZERO)).is_ok_and(|lead| lead.term() == *term)
                };
                return Ok(self.leads.get(&seat).is_some_and(runs).to_string());
            }
            _ => drop(self.leads.remove(&seat)),
        }
        Ok(String::new())
    }

    fn ask(node: &Node, verb: &str, words: &[&str]) -> Answer {
        match (verb, words) {
            ("address", []) => return Ok(node.address()?.to_string()),
            ("wait_members", [count]) => node.wait_for_members(count.parse()?, None)?,
            ("wait_synced", []) => node.wait_synced(None)?,
            ("state", []) => return Ok(node.state().word().into()),
            ("member", [id]) => {
                let members = node.all_members()?;
                let member = members.iter().find(|member| member.id() == *id);
                return Ok(member.map_or("none", |member| member.status().word()).into());
            }
            ("set", [key, kind, word]) => drop(node.set(key, parse(kind, word)?)?),
            ("append", [key, kind, word, keep]) => {
                node.append(key, parse(kind, word)?, keep.parse()?)?;
            }
            ("journal", [member, key]) => return journal(node, member, key),
            ("journal_delete", [key]) => node.delete_journal(key)?,
            ("set_ttl", [key, kind, word, ms]) => {
                let ttl = SetOptions::new().ttl(Duration::from_millis(ms.parse()?));
                node.set_with(key, parse(kind, word)?, ttl)?;
            }
            ("set_same", [key, kind, word]) => return set_same(node, key, parse(kind, word)?),
            ("delete", [key]) => drop(node.delete(key)?),
            ("get", [member, key]) => return get(node, member, key),
            ("count", [key]) => return Ok(node.get(key)?.len().to_string()),
            ("entries", [what, prefix]) => return entries(node, what, prefix),
            ("reconfigure", [name, value]) => node.reconfigure(name, value)?,
            ("ban", [id]) => node.ban(id)?,
            ("ban_for", [id, reason, ms]) => {
                let duration = Duration::from_millis(ms.parse()?);
                node.ban_with(id, BanOptions::new().reason(*reason).duration(duration))?;
            }
            ("forget", [id]) => node.forget(id)?,
            ("merged", [key, how]) => return Ok(show(node.merged(key, merge(how)?)?)),
            ("unban", [id]) => node.unban(id)?,
            ("bans", []) => return bans(node),
            ("set_statistic", [name, ""]) => node.set_statistic(name, None)?,
            ("set_statistic", [name, value]) => node.set_statistic(name, Some(value.parse()?))?,
            ("statistic", [member, name]) => return statistic(node, member, name),
            ("set_held", [key, kind, word]) => {
                let _ = node.set_and_wait(key, parse(kind, word)?, Holders::All, None)?;
            }
            ("topology", []) => return topology(node),
            ("leave", []) => leave(node)?,
            ("kill", []) => node.close()?,
            ("close", []) => {
                leave(node)?;
                node.close()?;
            }
            _ => return Err(format!("not a command: {verb} {words:?}").into()),
        }
        Ok(String::new())
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut peer = Peer::default();
    for line in std::io::stdin().lock().lines() {
        let words = line?.split(' ').map(decode).collect::<Result<Vec<_>, _>>()?;
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let answer = match peer.run(&words) {
            Ok(answer) => or(answer, "ok"),
            // Any other error is a malformed command, which ends the peer.
            Err(error) => {
                format!("error {}", error.downcast::<cluster_gossip::Error>()?.status().name())
            }
        };
        println!("{answer}");
    }
    Ok(())
}
