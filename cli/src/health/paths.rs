//! Finds paths that do not carry UDP or TCP, although the members at both ends are alive.
//!
//! Members publish what they have noticed. They use TCP only for large transfers, so the command
//! also connects to each of them itself.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::net::TcpStream;
use std::time::Duration;

use cluster_gossip::{Accusation, Cause, Member, MemberStatus, Node, Value};

use super::finding::{Finding, VISITS_MAX, label, names};
use crate::failure::Outcome;
use crate::session::access::Visitor;

/// The key under which members publish the faults of their paths.
const KEY: &str = "cluster:paths";

/// Timeout of a connection. Long enough for one lost packet, which TCP repeats after a second.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Number of connections at a time, well below the usual limit of open files.
const CONNECTS_MAX: usize = 128;

/// All faults of paths, one for each member that is hard to reach. `blocked` is the result of
/// [`without_tcp`].
pub(super) fn examine(
    node: &Node,
    members: &[Member],
    blocked: &BTreeSet<String>,
) -> Outcome<Vec<Finding>> {
    let alive: Vec<&Member> =
        members.iter().filter(|member| member.status() == MemberStatus::Alive).collect();
    let by_address: BTreeMap<String, &Member> =
        alive.iter().map(|member| (member.address().to_string(), *member)).collect();
    let mut sources: BTreeMap<(String, String), Vec<Member>> = BTreeMap::new();
    for member in &alive {
        let Some(Value::Text(text)) = node.value(member.id(), KEY)? else { continue };
        for (kind, address) in text.lines().filter_map(|line| line.split_once(' ')) {
            sources.entry((kind.into(), address.into())).or_default().push((*member).clone());
        }
    }
    let mut findings = Vec::new();
    for ((kind, address), from) in &sources {
        let Some(to) = by_address.get(address) else { continue };
        match kind.as_str() {
            "udp" => findings.push(of_cut(to, &names(from))),
            "tcp" => findings.push(of_tcp(to, &names(from))),
            _ => {} // of a later release
        }
    }
    let is_new = |to: &&Member| !sources.contains_key(&("tcp".into(), to.address().to_string()));
    let unreported = alive.into_iter().filter(|to| blocked.contains(to.id())).filter(is_new);
    findings.extend(unreported.map(|to| of_tcp(to, "this host")));
    Ok(findings)
}

/// The members that answer this host over UDP only. One that does not answer at all may have just
/// ended, or be in a network that this host does not reach.
pub(super) fn without_tcp(visitor: &Visitor, members: &[Member]) -> BTreeSet<String> {
    let members = Vec::from_iter(members.iter().filter(|m| m.status() == MemberStatus::Alive));
    let mut closed = Vec::new();
    for some in members.chunks(CONNECTS_MAX) {
        closed.extend(select(some, is_closed));
        if closed.len() >= VISITS_MAX {
            break;
        }
    }
    closed.truncate(VISITS_MAX);
    // The second connection excuses a member that has restarted meanwhile.
    let blocked = select(&closed, |member| {
        visitor.members_at(&member.address().to_string()).is_ok() && is_closed(member)
    });
    blocked.into_iter().map(|member| member.id().to_owned()).collect()
}

/// Other errors, such as a lack of descriptors, say nothing about the member.
fn is_closed(member: &Member) -> bool {
    use ErrorKind::{ConnectionRefused, HostUnreachable, PermissionDenied, TimedOut};
    TcpStream::connect_timeout(&member.address(), CONNECT_TIMEOUT).is_err_and(|e| {
        matches!(e.kind(), ConnectionRefused | HostUnreachable | PermissionDenied | TimedOut)
    })
}

/// The result of a TCP connection to a dead member's address.
#[derive(Clone, Copy, PartialEq)]
pub enum Port {
    Open,
    /// The connection timed out.
    Silent,
    Closed,
}

/// Whether the process of a dead member may still exist. If not, an open port is another program's.
pub(super) fn may_be_running(dead: &Accusation) -> bool {
    !matches!(dead.cause, Cause::Refused | Cause::Replaced)
}

/// Connects to the dead members that may still be running.
pub(super) fn ports(dead: &[Accusation]) -> BTreeMap<String, Port> {
    let connect = |dead: &&Accusation| {
        let port = match TcpStream::connect_timeout(&dead.address, CONNECT_TIMEOUT) {
            Ok(_) => Port::Open,
            Err(error) if error.kind() == ErrorKind::TimedOut => Port::Silent,
            Err(_) => Port::Closed,
        };
        (dead.member.clone(), port)
    };
    let dead: Vec<&Accusation> = dead.iter().filter(|each| may_be_running(each)).collect();
    dead.chunks(CONNECTS_MAX).flat_map(|some| in_parallel(some, connect)).collect()
}

/// The members for which `holds` is true.
fn select<'a>(members: &[&'a Member], holds: impl Fn(&Member) -> bool + Sync) -> Vec<&'a Member> {
    in_parallel(members, |&member| holds(member).then_some(member)).into_iter().flatten().collect()
}

/// Tests all items at once, because each test may wait.
fn in_parallel<T: Sync, R: Send>(items: &[T], test: impl Fn(&T) -> R + Sync) -> Vec<R> {
    std::thread::scope(|scope| {
        let test = &test;
        let tests: Vec<_> = items.iter().map(|item| scope.spawn(move || test(item))).collect();
        tests.into_iter().map(|test| test.join().expect("a test does not panic")).collect()
    })
}

fn of_cut(to: &Member, from: &str) -> Finding {
    let text = format!("{} responds to other members, but not to {from}", label(to));
    let remedy = "Allow UDP and TCP between them, in both directions.";
    Finding::new("cut", "Blocked path between members", to.id(), text, remedy)
}

fn of_tcp(to: &Member, from: &str) -> Finding {
    let port = to.address().port();
    let text = format!("{} responds over UDP, but TCP from {from} does not reach it", label(to));
    let remedy = format!("Open port {port} for TCP too, and exclude it from proxies and sidecars.");
    Finding::new("tcp", "TCP is blocked", to.id(), text, remedy)
}
