//! Checks that deployments lose no data. The guarantees are:
//!
//! | check | guarantee |
//! | --- | --- |
//! | `synced` | A node that reports synced has the cluster's state, unless it may bootstrap. |
//! | `flushed` | After a successful leave, another member has the node's last writes. |
//! | `operations` | A routine operation on a healthy cluster loses no shared value. |
//! | `permanent bans` | A member that has known a ban that nobody lifts keeps it while it runs. |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cluster_gossip::model::keys::journal_slot;
use cluster_gossip::model::{LifeId, NodeState};
use cluster_gossip::store::entries::entry::Entry;
use cluster_gossip::store::shared::index::carried_rank;
use cluster_gossip::time::Time;

use super::bans;
use super::journals::JOURNAL;
use crate::world::{SimNode, World, seconds};

/// Timestamp and writer of a shared value. Later versions compare greater.
pub type Version = (u64, LifeId);

/// A version for each shared key.
pub type Versions = BTreeMap<Box<str>, Version>;

/// Prefix of the banned ids that stay banned until all faults have ended.
pub const PERMANENT: &str = "intruder";

fn version(entry: &Entry) -> Version {
    (entry.seq(), entry.head().life.nonce)
}

/// The shared versions of a process, including deletions.
pub fn versions(node: &SimNode) -> Versions {
    let entries = node.store.shared_keys().into_iter();
    let entries = entries.filter_map(|key| Some((node.store.shared_version(&key)?, key)));
    entries.map(|(entry, key)| (key, version(&entry))).collect()
}

/// Lowers `floor` to the versions that `other` has reached too.
fn intersect(floor: &mut Versions, other: &Versions) {
    floor.retain(|key, own| other.get(key).map(|other| *own = (*own).min(*other)).is_some());
}

/// Raises `all` to the versions of `other`.
pub fn unite(all: &mut Versions, other: Versions) {
    for (key, version) in other {
        all.entry(key).and_modify(|own| *own = version.max(*own)).or_insert(version);
    }
}

/// The versions that all running, synced members have reached.
pub fn common_versions(world: &World) -> Versions {
    let is_synced = |n: &&SimNode| n.running() && !n.settings.observer && n.store.is_synced();
    let mut synced = world.nodes.iter().filter(is_synced).map(versions);
    let mut floor = synced.next().unwrap_or_default();
    synced.for_each(|other| intersect(&mut floor, &other));
    floor
}

/// The latest versions in the files of all members.
pub fn saved_versions(world: &World) -> Versions {
    let mut saved = Versions::new();
    let savers = world.nodes.iter().filter(|n| n.takes_part() && n.settings.saves_shared());
    savers.for_each(|node| unite(&mut saved, versions(node)));
    saved
}

/// Whether a process has `wanted` or a later version. A missing key is as good as a later deletion
/// or an expired value, because applications cannot tell them apart.
fn has_reached(world: &World, node: &SimNode, key: &str, wanted: Version) -> bool {
    let has_ended = |other: &SimNode| {
        let entry = other.store.shared_version(key);
        entry.is_some_and(|entry| version(&entry) >= wanted && !entry.is_visible(world.now))
    };
    match node.store.shared_version(key) {
        Some(entry) if version(&entry) >= wanted => true,
        Some(entry) if entry.is_visible(world.now) => false,
        _ => world.nodes.iter().any(has_ended),
    }
}

/// The running members that `node` lists as present.
fn peers<'a>(world: &'a World, node: &'a SimNode) -> impl Iterator<Item = &'a SimNode> {
    world.nodes.iter().filter(move |other| {
        let listed = || node.store.members.get(other.nonce);
        other.takes_part()
            && other.nonce != node.nonce
            && listed().is_some_and(|member| member.status.is_present())
    })
}

/// Checks a node that has just reported synced. All synced members have had `floor` since it
/// started, so it can lack a version only by bootstrapping. That is wrong if it lists a synced
/// member, or if a seed is synced and `bootstrap_timeout` has not passed. The exception is a
/// node whose older synced peers are all banned, because a ban hides their values.
pub fn synced(world: &World, node: usize, floor: &Versions) -> Result<(), String> {
    let node = &world.nodes[node];
    // A node that has banned a value's holder receives the value, but must not show it.
    let is_withheld = |key: &str, wanted: Version| {
        node.store.shared_copies(key).iter().any(|copy| {
            carried_rank(copy, world.now).is_some_and(|rank| (rank.0, rank.1) >= wanted)
                && node.store.members.get(copy.head().life.nonce).is_some_and(|m| m.banned)
        })
    };
    let lacking = floor.iter().find(|(key, wanted)| {
        !has_reached(world, node, key, **wanted) && !is_withheld(key, **wanted)
    });
    let Some((key, _)) = lacking else { return Ok(()) };
    // A node does not list a banned member as present, so `peers` leaves it out.
    let is_banned = |other: &SimNode| node.store.members.is_banned(other.nonce);
    let is_synced = |other: &SimNode| other.takes_part() && other.store.is_synced();
    let has_banned_source =
        world.nodes.iter().any(|it| it.nonce != node.nonce && is_synced(it) && is_banned(it));
    // A peer that has started later may have synced a moment ago, unknown to this node.
    let mut older = peers(world, node).filter(|peer| peer.started <= node.started);
    if has_banned_source && !older.any(is_synced) {
        return Ok(());
    }
    let (age, timeout) = (world.now.since(node.started), node.settings.bootstrap_timeout);
    // A group of unsynced members bootstraps when the first of them times out.
    let waited = peers(world, node).map(|peer| world.now.since(peer.started)).fold(age, Ord::max);
    let seeds = node.settings.seeds.iter().filter_map(|seed| world.at(seed.parse().ok()?));
    let awaited = seeds.map(|seed| &world.nodes[seed]).filter(|seed| {
        seed.takes_part() && seed.nonce != node.nonce && (timeout.is_zero() || waited < timeout)
    });
    match peers(world, node).chain(awaited).find(|other| other.store.is_synced()) {
        Some(holder) => Err(format!(
            "synced: {} reports synced after {age:.3?} without the shared value {key:?} of its \
             peer or seed {}",
            node.id, holder.id
        )),
        None => Ok(()),
    }
}

/// Whether `holder` has the last entry that `writer` has appended to its journal.
fn has_last_append(holder: &SimNode, writer: &SimNode) -> bool {
    let slots = (0..).map(|slot| journal_slot(JOURNAL, slot));
    let written = slots.map_while(|slot| Some((writer.store.entry(&slot, writer.nonce)?, slot)));
    written.max_by_key(|(entry, _)| entry.seq()).is_none_or(|(last, slot)| {
        holder.store.entry(&slot, writer.nonce).is_some_and(|held| held.seq() >= last.seq())
    })
}

/// Checks a node whose leave has just succeeded, and returns the shared versions that it has handed
/// off. A lone node hands off nothing, and members accept nothing from a banned node. The receiver
/// may have crashed since it acknowledged.
pub fn flushed(world: &World, node: usize) -> Result<Versions, String> {
    let node = &world.nodes[node];
    let is_banned = node.was_banned_at_leave || bans::at(node).iter().any(|ban| ban.id == node.id);
    if peers(world, node).next().is_none() || is_banned || node.settings.leave_acks == 0 {
        return Ok(Versions::new());
    }
    let since = world.now.back(node.settings.leave_timeout);
    let others = || {
        let ran = world.nodes.iter().filter(|other| other.ended.unwrap_or(Time::NEVER) >= since);
        ran.filter(|other| other.nonce != node.nonce && !other.settings.observer)
    };
    let mut written = versions(node);
    written.retain(|_, (_, writer)| *writer == node.nonce);
    for (key, wanted) in &written {
        // The copy of a banned writer is stored, but does not count yet.
        let is_copy = |copy: &Entry| {
            carried_rank(copy, world.now).is_some_and(|rank| (rank.0, rank.1) >= *wanted)
        };
        let holds = |other: &SimNode| {
            has_reached(world, other, key, *wanted)
                || other.store.shared_copies(key).iter().any(is_copy)
        };
        if !others().any(holds) {
            let id = &node.id;
            return Err(format!("flushed: {id} has left, and no member has its write of {key:?}"));
        }
    }
    // Members remove a process's journal when they admit another process with its ID.
    let has_twin =
        others().any(|other| other.id == node.id && other.ended.is_none_or(|at| at > node.started));
    if !has_twin && !others().any(|other| has_last_append(other, node)) {
        return Err(format!("flushed: {} has left, and no member has its last append", node.id));
    }
    Ok(written)
}

/// The versions in the files of all processes when an operation begins, each with the clock offset
/// of its process. A process may overwrite a version after its successor has loaded it.
#[derive(Debug)]
pub struct Files(Vec<(u64, Entry)>);

impl Files {
    /// The files as they are now.
    pub fn of(world: &World) -> Files {
        let mut saved = Vec::new();
        for node in world.nodes.iter().filter(|node| node.settings.saves_shared()) {
            let keys = node.store.shared_keys().into_iter();
            let entries = keys.filter_map(|key| node.store.shared_version(&key));
            saved.extend(entries.map(|entry| (node.back_ms, entry)));
        }
        Files(saved)
    }

    /// Whether the TTL of `wanted` has ended by the wall clock of `loader`. A file stores that end
    /// as a wall-clock time. So if A saves a value with 3 s left, and restarts with a clock that is
    /// 4 s further ahead, the value has expired.
    fn has_expired(&self, now: Time, loader: &SimNode, key: &str, wanted: Version) -> bool {
        let has_expired = |(back_ms, saved): &(u64, Entry)| {
            let lead = Duration::from_millis(back_ms.saturating_sub(loader.back_ms));
            let is_wanted = saved.key() == key && version(saved) == wanted;
            is_wanted && !saved.head().deleted && !saved.is_visible(now + lead)
        };
        let is_visible = loader.store.shared_version(key).is_some_and(|it| it.is_visible(now));
        loader.settings.saves_shared() && !is_visible && self.0.iter().any(has_expired)
    }
}

/// Checks after an operation that each of the `promised` versions is at some running member.
pub fn survived(
    world: &World,
    promised: &Versions,
    files: &Files,
    operation: &str,
) -> Result<(), String> {
    let members = world.members();
    let lost = promised.iter().find(|(key, wanted)| {
        !members.iter().map(|n| &world.nodes[*n]).any(|node| {
            has_reached(world, node, key, **wanted)
                || files.has_expired(world.now, node, key, **wanted)
        })
    });
    lost.map_or(Ok(()), |(key, _)| {
        Err(format!("operations: {operation} has lost {key:?} (at {:.3} s)", world.seconds()))
    })
}

/// Runs [`synced`] and [`flushed`] in the step in which a node reports either.
#[derive(Debug, Default)]
pub struct Durability {
    /// Number of processes that have been registered.
    known: usize,
    /// For each member that is not synced yet, what all synced members have had since its start.
    floors: BTreeMap<usize, Versions>,
    /// For each leaving member, when its flush of entries ends at the latest.
    flush_deadlines: BTreeMap<usize, Time>,
    /// Results of [`flushed`] at that time. The flush of messages can outlast `departed_grace`,
    /// after which members have rightly removed the journal.
    flushes: BTreeMap<usize, Result<Versions, String>>,
    /// Versions that successful leaves have handed off. A later leave that reports a timeout
    /// cancels the promise, because that node may have been their only holder.
    pub handed_off: Versions,
}

impl Durability {
    fn check(&mut self, world: &World, number: usize) -> Result<(), String> {
        let node = &world.nodes[number];
        if node.settings.observer {
            return Ok(());
        }
        if number >= self.known {
            self.known = number + 1;
            self.floors.insert(number, common_versions(world));
        }
        if node.store.is_synced()
            && let Some(floor) = self.floors.remove(&number)
        {
            let own = versions(node);
            self.floors.values_mut().for_each(|floor| intersect(floor, &own));
            synced(world, number, &floor)?;
        }
        if node.store.state() == NodeState::Leaving {
            let deadline = world.now + node.settings.leave_timeout;
            if *self.flush_deadlines.entry(number).or_insert(deadline) <= world.now {
                self.flushes.entry(number).or_insert_with(|| flushed(world, number));
            }
        }
        match node.store.leave_result() {
            Some(true) => {
                let result = self.flushes.get(&number).cloned();
                unite(&mut self.handed_off, result.unwrap_or_else(|| flushed(world, number))?);
            }
            Some(false) => self.handed_off.clear(),
            None => {}
        }
        Ok(())
    }
}

/// Checks a node after a step of its engine, if the world has these checks enabled.
pub(crate) fn after_step(world: &mut World, number: usize) {
    let Some(mut durability) = world.durability.take() else { return };
    if let Err(why) = durability.check(world, number) {
        world.violations.push(format!("{why} (at {:.3} s)", seconds(world.now)));
    }
    world.durability = Some(durability);
}

/// The [`PERMANENT`] bans that each member has known.
#[derive(Debug, Default)]
pub struct PermanentBans(BTreeMap<usize, BTreeSet<String>>);

impl PermanentBans {
    /// Checks that no running member has lost one since the last call.
    pub fn check(&mut self, world: &World) -> Result<(), String> {
        for number in world.members() {
            let node = &world.nodes[number];
            let ids = bans::at(node).into_iter().map(|ban| ban.id);
            let ids: BTreeSet<String> = ids.filter(|id| id.starts_with(PERMANENT)).collect();
            let known = self.0.entry(number).or_default();
            if let Some(lost) = known.difference(&ids).next() {
                let (id, at) = (&node.id, world.seconds());
                return Err(format!("permanent bans: {id} has lost that of {lost} (at {at:.3} s)"));
            }
            *known = ids;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::shared::write;
    use crate::run::{SECOND, at_rest};
    use crate::world::{Disk, Network, Start};

    fn cluster_with_value() -> World {
        let mut world = at_rest(0, Network::default(), 2);
        write(&mut world, 0, "k", Some((b"v", None))).unwrap();
        world.run(SECOND);
        world
    }

    #[test]
    fn node_that_claims_synced_without_the_state_is_found() {
        let mut world = cluster_with_value();
        world.durability = Some(Durability::default());
        world.start("honest", &[0], |_| ());
        world.run(SECOND);
        world.start("bootstraps", &[], |_| ());
        world.run(SECOND);
        assert_eq!(world.violations, [""; 0]);

        let mut world = cluster_with_value();
        world.durability = Some(Durability::default());
        let hasty = world.start("hasty", &[0], |_| ());
        world.nodes[hasty].store.set_synced();
        world.after(hasty);
        assert!(world.violations[0].starts_with("synced: hasty"), "{:?}", world.violations);
    }

    #[test]
    fn write_that_only_the_leaver_has_is_found() {
        let mut world = cluster_with_value();
        assert_eq!(flushed(&world, 0).unwrap().len(), 1);
        world.append(0, 4, 8).unwrap();
        assert!(flushed(&world, 0).unwrap_err().ends_with("its last append"));
        write(&mut world, 0, "k", Some((b"new", None))).unwrap();
        assert!(flushed(&world, 0).unwrap_err().ends_with("its write of \"k\""));
        world.run(SECOND);
        assert!(flushed(&world, 0).is_ok());
    }

    #[test]
    fn value_lost_in_an_operation_is_found() {
        let mut world = cluster_with_value();
        let promised = common_versions(&world);
        world.kill(0);
        assert!(survived(&world, &promised, &Files::of(&world), "Rollout").is_ok());
        world.kill(1);
        world.start("next", &[], |_| ());
        assert!(
            survived(&world, &promised, &Files::of(&world), "Rollout")
                .unwrap_err()
                .starts_with("operations")
        );
    }

    #[test]
    fn only_a_ttl_that_the_clock_has_passed_excuses_a_missing_value() {
        let survives = |ttl: Option<u32>, has_file_content: bool| {
            let mut world = World::new(0, Network::default());
            let start = |back_ms| Start { id: "a".into(), back_ms, ..Start::default() };
            let old = world.spawn_from_disk(start(4000), Disk::new(), |_| ());
            world.run(SECOND);
            write(&mut world, old, "k", Some((b"v", ttl.map(|ttl| ttl * SECOND)))).unwrap();
            let (promised, files) = (saved_versions(&world), Files::of(&world));
            let disk = if has_file_content { world.disk(old) } else { Disk::new() };
            // As in a reload, the old process writes after the new one has read the file.
            write(&mut world, old, "k", Some((b"later", None))).unwrap();
            world.kill(old);
            world.spawn_from_disk(start(0), disk, |_| ());
            survived(&world, &promised, &files, "Reload").is_ok()
        };
        assert!(survives(Some(3), true));
        assert!(!survives(Some(5), false));
        assert!(!survives(None, false));
    }

    #[test]
    fn deleted_value_that_returns_from_a_file_is_found() {
        let mut world = World::new(0, Network::default());
        let start = || Start { id: "a".into(), ..Start::default() };
        let old = world.spawn_from_disk(start(), Disk::new(), |_| ());
        world.run(SECOND);
        write(&mut world, old, "k", Some((b"v", None))).unwrap();
        let outdated = world.disk(old);
        write(&mut world, old, "k", None).unwrap();
        let promised = saved_versions(&world);
        world.kill(old);
        world.spawn_from_disk(start(), outdated, |_| ());
        assert!(survived(&world, &promised, &Files::of(&world), "FullRestart").is_err());
    }

    #[test]
    fn permanent_ban_that_ends_is_found() {
        let (mut world, mut known) = (cluster_with_value(), PermanentBans::default());
        bans::ban(&mut world, 0, PERMANENT);
        assert!(known.check(&world).is_ok());
        bans::unban(&mut world, 0, PERMANENT);
        assert!(known.check(&world).unwrap_err().starts_with("permanent bans"));
    }
}
