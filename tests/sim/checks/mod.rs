//! Rules that hold in every run, whatever the faults. Each check returns an error text that begins
//! with the name of the check.

pub mod aftermath;
pub mod agreement;
pub mod auto_quorum;
pub mod backwards;
pub mod bans;
pub mod consensus;
pub mod coverage;
pub mod durability;
pub mod events;
pub mod journals;
pub mod leases;
pub mod lineage;
pub mod membership;
pub mod merged;
pub mod messages;
pub mod observers;
pub mod observing;
mod oracle;
pub mod progress;
pub mod proofs;
pub mod roster;
pub mod schedules;
mod seals;
pub mod shared;
pub mod subscriber;
#[cfg(test)]
mod tests;
pub mod topology;
pub mod voters;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::OnceLock;
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::LifeId;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::keys::{
    SCHEDULE_PREFIX, SHARED_PREFIX, journal_slot, key, lead_key, topic_key, voter_key,
};
use cluster_gossip::store::entries::entry::EntryView;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::queue::TakeError;
use cluster_gossip::time::Time;
use cluster_gossip::wire::value::{self, Plain};

use crate::world::{self, START, SimNode, World};
pub use bans::takes_part;
use events::Viewer;
pub use oracle::Oracle;
pub use seals::Seals;
pub use subscriber::Subscriber;

/// Takes all events at every node and checks each: in order, no duplicates, no return of deleted
/// entries, and only what an owner wrote. A queue holds at most one event for each key of a life,
/// which limits its length.
pub fn order(world: &mut World) -> Result<(), String> {
    let now = world.now;
    for n in 0..world.nodes.len() {
        let node = &mut world.nodes[n];
        if !node.running() {
            continue;
        }
        node.subscriber.is_observer = node.settings.observer;
        let mut entries = 0;
        let mut keys = HashSet::new();
        loop {
            match node.queue.take(0, Some(Duration::ZERO), &|| now) {
                Ok(events) => {
                    events.iter().for_each(|event| trace(&node.id, event, now));
                    for event in &events {
                        if let Some(view) = &event.entry {
                            entries += 1;
                            keys.insert((
                                view.entry.head().life.nonce,
                                view.entry.key().to_owned(),
                            ));
                        }
                        let checked = node.subscriber.check(event, &world.oracle, now);
                        checked.map_err(|e| format!("{e} (at {})", node.id))?;
                    }
                }
                Err(TakeError::Timeout) => break,
                Err(e) => return Err(format!("queues: taking at {}: {e:?}", node.id)),
            }
        }
        node.subscriber.taken().map_err(|e| format!("{e} (at {})", node.id))?;
        bounded(entries, keys.len(), "events of entries", &node.id)?;
        if world.events & kind::ENTRY_CHANGED != 0 {
            let viewer =
                node.subscriber.viewer.get_or_insert_with(|| Viewer::new(&node.store, now));
            viewer.check(&node.store, now).map_err(|e| format!("{e} (at {})", node.id))?;
        }
        agreement::consensus(node, now)?;
    }
    match world.violations.first() {
        Some(first) => Err(first.clone()),
        None => Ok(()),
    }
}

/// With `SIM_EVENTS=a:b` in the environment, prints the events at member a about member b.
fn trace(at: &str, event: &Event, now: Time) {
    static WANTED: OnceLock<Option<(String, String)>> = OnceLock::new();
    let read = || {
        std::env::var("SIM_EVENTS").ok()?.split_once(':').map(|(a, b)| (a.to_owned(), b.to_owned()))
    };
    let Some((observer, subject)) = WANTED.get_or_init(read) else { return };
    let entry = event.entry.as_ref().map(|v| (&v.entry.head().life, v.entry.key(), v.entry.seq()));
    let life = event.member.as_ref().map(|m| &m.life).or(entry.map(|(life, ..)| life));
    if at == observer && life.is_some_and(|life| life.id.as_str() == subject) {
        let seconds = world::seconds(now);
        let status = event.member.as_ref().map(|m| m.status.word());
        println!(
            "{seconds:.3} s, at {at}: event {:#x} of {life:?} {status:?} {entry:?}",
            event.kind
        );
    }
}

/// Checks a count against its limit. The error names `what` was counted, at the member `id`.
pub fn bounded(waiting: usize, bound: usize, what: &str, id: &str) -> Result<(), String> {
    if waiting > bound {
        return Err(format!("queues: {waiting} {what} waited at {id}, where {bound} are the most"));
    }
    Ok(())
}

/// Maximum number of packets that one wake-up may send.
const MOST_PACKETS: usize = 16_384;

/// Checks that no full queue dropped packets, no wake-up sent too many, and no node keeps too many
/// records of departed members.
pub fn queues(world: &World) -> Result<(), String> {
    for node in &world.nodes {
        bounded(
            node.metric("dropped_queue_full") as usize,
            0,
            "packets without room in the queue",
            &node.id,
        )?;
        bounded(node.largest_burst, MOST_PACKETS, "packets of one wake-up", &node.id)?;
    }
    let departed = |n: &SimNode| {
        n.metrics().iter().find(|m| m.name == "departed_records").map_or(0, |m| m.value)
    };
    for node in world.nodes.iter().filter(|n| n.running()) {
        let most = 2 * node.store.members.list(true).len() + 1024;
        bounded(departed(node) as usize, most, "records of departed members", &node.id)?;
    }
    Ok(())
}

/// Checks that the events of a node add up to the content of its store. Skips stopped nodes. Call
/// [`order`] first.
pub fn mirrors(world: &World, nodes: &[usize]) -> Result<(), String> {
    for &n in nodes {
        let node = &world.nodes[n];
        if node.running() && !world.is_paused(n) {
            let banned = bans::at(node).into_iter().map(|ban| ban.id).collect();
            node.subscriber
                .mirror(&node.store, world.now, &banned)
                .map_err(|e| format!("{e} (at {})", node.id))?;
        }
    }
    Ok(())
}

/// Describes a difference between a running member and another member's view of it.
pub fn difference(world: &World) -> Option<String> {
    let members = world.members();
    let mut truth: Vec<EntryView> = Vec::new();
    for &n in &members {
        let node = &world.nodes[n];
        truth.extend(node.store.get_prefix(world.now, Some(&node.id), "", true));
    }
    truth.sort_by(|a, b| {
        (&a.entry.head().life.id, a.entry.key()).cmp(&(&b.entry.head().life.id, b.entry.key()))
    });
    let alive: HashMap<&str, LifeId> =
        members.iter().map(|n| (world.nodes[*n].id.as_str(), world.nodes[*n].nonce)).collect();
    members.iter().find_map(|reader| reader_differs(world, &world.nodes[*reader], &truth, &alive))
}

fn reader_differs(
    world: &World,
    at: &SimNode,
    truth: &[EntryView],
    alive: &HashMap<&str, LifeId>,
) -> Option<String> {
    let mut known = 0;
    for view in at.store.members.list(true).iter().filter(|m| bans::takes_part(m.status)) {
        match alive.get(view.life.id.as_str()) {
            Some(nonce) if *nonce == view.life.nonce => known += 1,
            Some(_) => {
                return Some(format!(
                    "convergence: {} knows a former life of {}",
                    at.id,
                    view.life.id.as_str()
                ));
            }
            None => {}
        }
    }
    if known < alive.len() {
        let missing = alive
            .keys()
            .filter(|id| at.store.members.by_id(id).is_none_or(|m| !bans::takes_part(m.status)))
            .min();
        let status = missing
            .and_then(|id| at.store.members.by_id(id))
            .map_or("unknown", |m| m.status.word());
        return Some(format!(
            "convergence: {} holds {} to be {status}",
            at.id,
            missing.unwrap_or(&"one")
        ));
    }
    let seen = at.store.get_prefix(world.now, None, "", true);
    let mut seen =
        seen.iter().filter(|view| alive.contains_key(view.entry.head().life.id.as_str()));
    let mut truth = truth.iter();
    loop {
        let (a, b) = match (truth.next(), seen.next()) {
            (None, None) => return None,
            (a, b) => (a.map(|v| &v.entry), b.map(|v| &v.entry)),
        };
        let same = a.zip(b).is_some_and(|(a, b)| {
            a.version() == b.version() && a.key() == b.key() && a.value() == b.value()
        });
        if !same {
            let show = |entry: Option<&cluster_gossip::store::entries::entry::Entry>| match entry {
                Some(e) => {
                    format!("{:?} of {} {:?}", e.key(), e.head().life.id.as_str(), e.version())
                }
                None => "nothing more".into(),
            };
            return Some(format!(
                "convergence: {} sees {}, where the owners have {}",
                at.id,
                show(b),
                show(a)
            ));
        }
    }
}

/// Checks that every running member has exactly what its host wrote last.
pub fn owners(world: &World) -> Result<(), String> {
    for n in world.members() {
        let node = &world.nodes[n];
        let views = node.store.get_prefix(world.now, Some(&node.id), "", true);
        let has: Vec<(&str, u64)> = views.iter().map(|v| (v.entry.key(), v.entry.seq())).collect();
        same_keys(&node.id, &world.oracle.now(node.nonce, world.now), &has)?;
    }
    Ok(())
}

/// Compares what the host of a member wrote with what the member has.
pub fn same_keys(id: &str, wrote: &[(&str, u64)], has: &[(&str, u64)]) -> Result<(), String> {
    if let Some(lost) = wrote.iter().find(|w| !has.contains(w)) {
        return Err(format!("lost: {id} wrote {lost:?}, and does not have it"));
    }
    if let Some(more) = has.iter().find(|h| !wrote.contains(h)) {
        return Err(format!(
            "resurrection: {id} has {more:?} of its own, which it did not write, or deleted"
        ));
    }
    Ok(())
}

/// Checks that the sizes that count against the limits match the content: the host's own keys in
/// the store, the keys of all members in the engine.
pub fn sizes(world: &World) -> Result<(), String> {
    for n in world.members() {
        let node = &world.nodes[n];
        // Includes expired entries, which readers no longer see. They stay until their owner's
        // delete arrives.
        let hosts = |nonce: LifeId| {
            let entries = world.oracle.keys(nonce).filter_map(|key| node.store.entry(key, nonce));
            let slot = |slot| node.store.entry(&journal_slot(journals::JOURNAL, slot), nonce);
            // The journal of a member that has departed may have gaps.

            let candidacy = |name| node.store.entry(&lead_key(name), nonce);
            let interest = |topic| node.store.entry(&topic_key(topic), nonce);
            let jobs = [leases::JOB, schedules::NAME];
            entries
                .chain(leases::ELECTIONS.into_iter().chain(jobs).filter_map(candidacy))
                .chain([messages::ORDERED, messages::WORK].into_iter().filter_map(interest))
                .chain(node.store.entry(&[SCHEDULE_PREFIX, schedules::NAME].concat(), nonce))
                .chain((0..journals::KEEP).filter_map(slot))
                .chain((journals::KEEP..).map_while(slot))
                .filter(|e| !e.head().deleted)
                .fold((0, 0), |(keys, bytes), e| (keys + 1, bytes + e.size()))
        };
        same_size(&node.id, "of its own", hosts(node.nonce), node.store.own_size())?;
        // The copies of a member that died while it was banned have no winning version.
        let carried = node.store.get_prefix(START, None, SHARED_PREFIX, true);
        let carried = carried.iter().map(|view| view.key()[SHARED_PREFIX.len()..].into());
        let keys: BTreeSet<Box<str>> = carried.chain(node.store.shared_keys()).collect();
        // Copies of removed members that are kept for their journals do not count.
        let listed = node.store.members.list(true);
        let is_listed = |life: LifeId| listed.iter().any(|member| member.life.nonce == life);
        let copies = keys.iter().flat_map(|key| node.store.shared_copies(key));
        let copies = copies.filter(|copy| is_listed(copy.head().life.nonce));
        let voter_keys = [leases::AUTO, leases::JOB, schedules::NAME].map(voter_key);
        let voter = |life| voter_keys.iter().filter_map(move |key| node.store.entry(key, life));
        let voters = listed.iter().flat_map(|member| voter(member.life.nonce));
        let copies = copies.chain(voters.filter(|entry| !entry.head().deleted));
        let shared = copies.fold((0, 0), |(keys, bytes), copy| (keys + 1, bytes + copy.size()));
        // A member that returns and departs again may leave entries that readers never see.
        let hidden = node.engine.hidden_size();
        let unread = (shared.0 + hidden.0, shared.1 + hidden.1);
        let all = listed.iter().fold(unread, |sum: (usize, usize), m| {
            let (hosts, library) = (hosts(m.life.nonce), node.store.reserved_size(m.life.nonce));
            // The metrics leave out the entries that every member has.
            let own = [key::VERSION, key::GRACE].map(|key| node.store.entry(key, m.life.nonce));
            let own =
                own.iter().flatten().fold((0, 0), |it, entry| (it.0 + 1, it.1 + entry.size()));
            (sum.0 + hosts.0 + library.0 - own.0, sum.1 + hosts.1 + library.1 - own.1)
        });
        let counted = (node.metric("keys") as usize, node.metric("state_bytes") as usize);
        same_size(&node.id, "of all members", all, counted)?;
    }
    Ok(())
}

/// Compares the actual keys and bytes with the counted ones.
pub fn same_size(
    id: &str,
    whose: &str,
    there: (usize, usize),
    counted: (usize, usize),
) -> Result<(), String> {
    if there != counted {
        return Err(format!(
            "sizes: {id} has {there:?} keys and bytes {whose}, and counts {counted:?}"
        ));
    }
    Ok(())
}

/// Time within which a value reaches all members while all is quiet.
///
/// A rumor takes a few hops. If a member sends no rumors, or has no IP version in common with
/// another one, the rest take rounds of gossip: random pushes reach n members in log2(n) + ln(n)
/// rounds (Pittel 1987), and a few more with the given probability of a test that must not fail.
pub fn spreads_within(world: &World) -> Duration {
    let members = world.members();
    let settings = || members.iter().map(|n| &world.nodes[*n].settings);
    let have =
        |is_v4| members.iter().all(|n| world.nodes[*n].addresses().any(|a| a.is_ipv4() == is_v4));
    let is_whole = have(true) || have(false);
    if is_whole && settings().all(|s| s.rumors) {
        return Duration::from_millis(100);
    }
    let n = members.len().max(2) as f64;
    let rounds = (n.log2() + n.ln()).ceil() as u32 + 5;
    // Two members that are equal may both have no way to a third. The next probe between that one
    // and a fourth finds the difference.
    let probe = |s: &Settings| if is_whole { Duration::ZERO } else { s.probe_interval * 2 };
    let within = |s: &Settings| s.gossip_settle + s.gossip_interval * rounds + probe(s);
    settings().map(|s| within(s)).max().unwrap_or_default()
}

/// Checks that a value reaches all members in time, if it is set while no fault lasts.
pub fn at_once(world: &mut World, node: usize) -> Result<(), String> {
    let within = spreads_within(world);
    let Some(seq) = world.set(node, "fresh", b"f", None) else { return Ok(()) };
    let (id, nonce) = (world.nodes[node].id.clone(), world.nodes[node].nonce);
    let has = |world: &World, n: usize| {
        world.nodes[n].store.entry("fresh", nonce).is_some_and(|e| e.seq() >= seq)
    };
    let all = |world: &World| world.members().into_iter().all(|n| has(world, n));
    if world.run_until(within, Duration::from_millis(5), all) {
        return Ok(());
    }
    let without =
        world.members().into_iter().find(|n| !has(world, *n)).map_or("", |n| &world.nodes[n].id);
    Err(format!(
        "slow: what {id} set has not reached {without} within {within:?}, though all was quiet"
    ))
}

/// Checks that every node has reported the end of every time to live. Entries that ended in the
/// last 2 s are left out.
pub fn ends(world: &World) -> Result<(), String> {
    for n in world.members() {
        let node = &world.nodes[n];
        node.subscriber
            .ends(world.now.back(Duration::from_secs(2)))
            .map_err(|e| format!("{e} (at {})", node.id))?;
    }
    Ok(())
}

/// Committed offsets: target → owner → sequence number.
pub type Offsets = HashMap<String, HashMap<String, u64>>;

fn parse_offsets(json: &str) -> Offsets {
    serde_json::from_str::<HashMap<String, HashMap<String, u64>>>(json)
        .expect("the engine writes JSON")
}

/// Checks that no committed offset is higher than what the target holds. Looks at `observers` only.
/// While faults last (`strict` is false), skips pairs whose target has dropped the owner. Always
/// skips pairs whose lives differ between the two members.
pub fn offsets(world: &World, observers: &[usize], strict: bool) -> Result<(), String> {
    let members = world.members();
    let held: HashMap<String, HashMap<String, u64>> = members
        .iter()
        .map(|n| {
            let node = &world.nodes[*n];
            let held =
                serde_json::from_str(&node.engine.held_json()).expect("the engine writes JSON");
            (node.id.clone(), held)
        })
        .collect();
    let by_id: HashMap<&str, usize> =
        members.iter().map(|n| (world.nodes[*n].id.as_str(), *n)).collect();
    for &n in observers.iter().filter(|n| world.nodes[**n].takes_part()) {
        let node = &world.nodes[n];
        let passed_over = |target: &str, owner: &str| {
            let Some(at_target) = by_id.get(target).map(|n| &world.nodes[*n]) else { return true };
            let life = |at: &SimNode, id: &str| at.store.members.by_id(id).map(|m| m.life.nonce);
            let here = life(node, owner);
            let was_dropped =
                |life| at_target.subscriber.has_removed(life) || at_target.orphans.contains(&life);
            here != life(at_target, owner)
                || life(node, target) != Some(at_target.nonce)
                || !strict && here.is_some_and(was_dropped)
        };
        let counted = parse_offsets(&node.engine.offsets_json());
        compare_offsets(&node.id, &counted, &held, passed_over)?;
    }
    Ok(())
}

/// Compares `counted`, the committed offsets at `id` by target and owner, with `held`, what each
/// target holds of each owner.
pub fn compare_offsets(
    id: &str,
    counted: &Offsets,
    held: &Offsets,
    passed_over: impl Fn(&str, &str) -> bool,
) -> Result<(), String> {
    let mut targets: Vec<_> = counted.iter().collect();
    targets.sort_by_key(|(target, _)| *target);
    for (target, owners) in targets {
        let Some(at_target) = held.get(target) else { continue };
        for (owner, offset) in owners {
            let holds = at_target.get(owner).copied().unwrap_or(0);
            if *offset > holds && !passed_over(target, owner) {
                return Err(format!(
                    "offsets: {id} counts {offset} of {owner} as committed at {target}, which \
                     holds {holds}"
                ));
            }
        }
    }
    Ok(())
}

/// Maximum number of datagrams between two members in a second in which nothing happens: probes,
/// and a few comparisons.
const QUIET_MAX: u64 = 50;

/// Datagrams that bring one write to an observer: notice, request, entry and acknowledgement.
const DATAGRAMS_PER_WRITE: u64 = 4;

/// Checks that no two members keep each other busy, over a second in which no application writes
/// and no fault lasts.
///
/// A member still writes when it withdraws an expired warning. For example, if 20 members saw the
/// same fault, an observer fetches 20 writes from its server a minute later.
pub fn quiet(world: &mut World) -> Result<(), String> {
    let warnings: Vec<_> =
        world.members().into_iter().map(|node| (node, published_warnings(world, node))).collect();
    world.begin_second();
    // The count ends with the second.
    world.run(Duration::from_millis(999));
    let writers = warnings.iter().filter(|(node, count)| published_warnings(world, *node) < *count);
    quiet_pair(world, writers.count() as u64)
}

/// Counts the warnings that a member publishes, one per line.
fn published_warnings(world: &World, node: usize) -> usize {
    let Some(view) = world.nodes[node].store.get_own(world.now, key::WARNINGS) else { return 0 };
    match value::read(view.entry.type_url(), view.entry.value(), false) {
        Plain::Text(text) => text.lines().count(),
        _ => 0,
    }
}

/// Checks the datagrams of the current second, in which `withdrawals` members withdrew a warning.
pub fn quiet_pair(world: &World, withdrawals: u64) -> Result<(), String> {
    // Only an observer needs the allowance, because it fetches every write from a single server.
    let limits = [
        (world.busiest_pair_among(|node| !world.nodes[node].settings.observer), QUIET_MAX),
        (world.busiest_pair(), QUIET_MAX + withdrawals * DATAGRAMS_PER_WRITE),
    ];
    for (((a, b), sent), limit) in limits {
        if sent > limit {
            return Err(format!(
                "quiet: {sent} datagrams between {a} and {b} in a second without any news, where \
                 {limit} are the most"
            ));
        }
    }
    Ok(())
}

/// All checks for a cluster that had time to agree after the last fault.
pub fn at_rest(world: &mut World, observers: &[usize]) -> Result<(), String> {
    order(world)?;
    if let Some(difference) = difference(world) {
        return Err(difference);
    }
    owners(world)?;
    offsets(world, observers, true)?;
    mirrors(world, &world.members())?;
    bans::check(world, Some(&[]))?;
    ends(world)?;
    sizes(world)?;
    queues(world)
}

/// Number of frames sent by kind, over all nodes.
pub fn kinds(world: &World) -> String {
    let mut sums: std::collections::BTreeMap<&str, u64> = Default::default();
    for metric in world.nodes.iter().flat_map(SimNode::metrics) {
        if let Some(kind) = metric.name.strip_prefix("frames_sent_") {
            *sums.entry(kind).or_default() += metric.value;
        }
    }
    let shown: Vec<String> =
        sums.iter().filter(|(_, n)| **n > 0).map(|(kind, n)| format!("{kind} {n}")).collect();
    shown.join(", ")
}
