//! Rules for membership: running members are present, ended ones are not, views agree, and no
//! status flaps. The rules are plain functions, so that tests can call them without a world.
//! [`check`] and [`agreement`] apply them to a world.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::{LifeId, MemberStatus};

use super::subscriber::Change;
use super::{spreads_within, takes_part};
use crate::world::{START, SimNode, World};

/// Time limits that apply once no fault touches the two members any more.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Until a running, connected member is present.
    pub back: Duration,
    /// Until an ended member is no longer present.
    pub gone: Duration,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds::from_settings(&Settings::default())
    }
}

impl Bounds {
    /// Bounds of a cluster whose members all have these settings.
    pub fn from_settings(s: &Settings) -> Bounds {
        Bounds {
            // Two contacts with seeds, the worst case after a split.
            back: 2 * s.seed_interval,
            // A stopped process whose ring predecessors fail too, with time for lost probes.
            gone: s.suspicion_stalled + 10 * s.probe_interval + s.probe_random_interval,
        }
    }

    /// Bounds of a world whose processes may have different settings. The slowest settings count,
    /// and the defaults are the minimum.
    pub fn of(world: &World) -> Bounds {
        world.nodes.iter().fold(Bounds::default(), |longest, node| {
            let own = Bounds::from_settings(&node.settings);
            Bounds { back: longest.back.max(own.back), gone: longest.gone.max(own.gone) }
        })
    }
}

/// What one member knows of another, and for how long no fault has touched the two.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    pub observer: &'a str,
    pub subject: &'a str,
    /// Whether the subject's process runs and takes part.
    pub lives: bool,
    /// Whether the subject is present at the observer, or banned.
    pub present: bool,
    /// Time since a fault touched either of them, or either of them started.
    pub calm: Duration,
}

/// Checks that a running, connected member is present and an ended one is not, within the bounds. A
/// banned member counts as present, because it takes part and must be back when the ban is lifted.
pub fn held_rightly(view: View<'_>, bounds: Bounds) -> Result<(), String> {
    let View { observer, subject, lives, present, calm } = view;
    if lives && !present && calm > bounds.back {
        return Err(format!(
            "left out: {subject} lives, is reached, and is not present at {observer}, after \
             {calm:.1?}"
        ));
    }
    if !lives && present && calm > bounds.gone {
        return Err(format!(
            "stays: {subject} has ended, and is present at {observer}, after {calm:.1?}"
        ));
    }
    Ok(())
}

/// Checks that the same lives are present at all members. Each view is an observer and the (id,
/// nonce) of each life that it sees.
pub fn agree(views: &[(String, BTreeSet<(String, LifeId)>)]) -> Result<(), String> {
    let Some((first, seen)) = views.first() else { return Ok(()) };
    for (other, theirs) in &views[1..] {
        if let Some((id, _)) = seen.symmetric_difference(theirs).next() {
            return Err(format!("agreement: {first} and {other} do not hold the same of {id}"));
        }
    }
    Ok(())
}

/// Number of status changes to allow without a fault of the observer or the subject. A third member
/// that is stopped, slow or cut off may suspect the subject wrongly, which then refutes.
pub const ALARMS: u32 = 4;

/// Counts changes of status, by observer and subject.
#[derive(Default)]
pub struct Flaps {
    counts: HashMap<(usize, LifeId), u32>,
}

impl Flaps {
    /// Counts the changes that subscribers of the node `observer` received. `faults` returns how
    /// many faults have touched the observer or the life so far.
    pub fn note(
        &mut self,
        observer: usize,
        changes: impl IntoIterator<Item = Change>,
        faults: impl Fn(LifeId) -> u32,
    ) -> Result<(), String> {
        const STATUS: u32 =
            kind::MEMBER_SUSPECTED | kind::MEMBER_ALIVE | kind::MEMBER_DEAD | kind::MEMBER_LEFT;
        for change in changes {
            if change.kind & STATUS == 0 {
                continue;
            }
            let count = self.counts.entry((observer, change.nonce)).or_default();
            *count += 1;
            let faults = faults(change.nonce);
            if *count > ALARMS + 2 * faults {
                return Err(format!(
                    "flaps: the status of {} changed {count} times for {faults} faults",
                    change.id
                ));
            }
        }
        Ok(())
    }
}

/// Compares every member's view with the processes that really run. Skips observers that are
/// stopped or slow, and running subjects that are stopped, slow or out of reach.
pub fn check(world: &World, bounds: Bounds) -> Result<(), String> {
    let members = world.members();
    let reachable = |a: usize, b: usize| {
        let blocked = |n: usize| world.nodes[n].udp_blocked || world.nodes[n].tcp_blocked;
        world.cuts.passes(a, b)
            && world.cuts.passes(b, a)
            && !blocked(a)
            && !blocked(b)
            && world.nodes[a].shares_version(&world.nodes[b])
    };
    let awake = |n: usize| !world.is_paused(n) && world.nodes[n].work.is_zero();
    for &o in members.iter().filter(|n| awake(**n)) {
        let observer = &world.nodes[o];
        let is_peer = |n: &usize| {
            let other = &world.nodes[*n];
            *n != o
                && observer.shares_version(other)
                && observer.store.members.get(other.nonce).is_some()
        };
        let hears_others = world.cuts.is_empty() && members.iter().any(is_peer);
        for (s, subject) in world.nodes.iter().enumerate() {
            let lives = subject.takes_part();
            // Every observer must notice an ended process, unless only others can probe it and it
            // may hear none of them. A process that runs but does not take part is not judged.
            let notices = || observer.source(subject.address).is_some() || hears_others;
            let judged = s != o
                && if lives {
                    awake(s) && reachable(o, s)
                } else {
                    subject.ended.is_some() && notices()
                };
            if !judged {
                continue;
            }
            let since = observer
                .disturbed
                .max(subject.disturbed)
                .max(subject.reintroduced)
                .max(subject.started)
                .max(observer.started);
            let calm = world.now.since(since);
            if calm <= bounds.back.min(bounds.gone) {
                continue;
            }
            let status = observer.store.members.get(subject.nonce).map(|m| m.status);
            let present = status.is_some_and(takes_part);
            held_rightly(
                View { observer: &observer.id, subject: &subject.id, lives, present, calm },
                bounds,
            )?;
        }
    }
    Ok(())
}

/// Runs until no member lists a process that has ended, and fails if that exceeds [`Bounds::gone`].
///
/// A cluster is not idle before then, even if its running members agree on all entries. Suppose
/// that A returns from a long pause, and still suspects C, which B has never met. Until A declares
/// C dead, each comparison finds that difference, and B tries to validate C's address.
pub fn await_detection(world: &mut World) -> Result<(), String> {
    let is_detected = |world: &World| {
        let ended = || world.nodes.iter().filter(|node| node.ended.is_some());
        let lists = |at: usize, subject: &SimNode| {
            world.nodes[at].store.members.status(subject.nonce).is_present()
        };
        world.members().into_iter().all(|at| !ended().any(|subject| lists(at, subject)))
    };
    let bounds = Bounds::of(world);
    world.run_until(bounds.gone, Duration::from_millis(500), is_detected);
    check(world, bounds)
}

/// Checks what an observer holds of a member whose departure was acknowledged: that it has left, or
/// nothing.
pub fn held_left(
    observer: &str,
    subject: &str,
    status: Option<MemberStatus>,
) -> Result<(), String> {
    match status {
        Some(MemberStatus::Dead) => Err(format!(
            "departures: {observer} holds {subject} dead, which has left and was acknowledged"
        )),
        _ => Ok(()),
    }
}

/// Time within which all members know of a departure while no fault lasts.
pub fn departure_known_within(world: &World) -> Duration {
    spreads_within(world).max(Duration::from_secs(5))
}

/// Checks that no member holds another one dead that has left successfully. Judges only departures
/// since all members found each other again after the last fault of another process, because one
/// that is still alone does not learn of them. Call it while no fault lasts.
pub fn departures(world: &World) -> Result<(), String> {
    let touched = world.nodes.iter().filter(|n| !n.leaving && n.disturbed > n.started);
    let back = Bounds::of(world).back;
    let last_fault = touched.map(|n| n.disturbed + back).max().unwrap_or(START);
    let known_since = world.now.back(departure_known_within(world));
    // In a reload, a new worker may learn of a node that never learns of that worker. Nobody can
    // pass the departure on if all members that the node knew have stopped too.
    let has_only_ended_peers = |node: &SimNode| {
        let is_peer =
            |n: &&SimNode| n.nonce != node.nonce && node.store.members.get(n.nonce).is_some();
        let mut peers = world.nodes.iter().filter(is_peer).peekable();
        peers.peek().is_some() && peers.all(|peer| !peer.takes_part())
    };
    let is_judged = |n: &&SimNode| {
        n.settings.leave_acks > 0
            && n.store.leave_result() == Some(true)
            && n.ended.is_some_and(|at| at > last_fault && at < known_since)
            && !has_only_ended_peers(n)
    };
    for subject in world.nodes.iter().filter(is_judged) {
        for observer in world.members().into_iter().filter(|n| !world.is_paused(*n)) {
            let observer = &world.nodes[observer];
            let status = observer.store.members.get(subject.nonce).map(|m| m.status);
            held_left(&observer.id, &subject.id, status)?;
        }
    }
    Ok(())
}

/// Checks that the same members are present at all members.
pub fn agreement(world: &World) -> Result<(), String> {
    let views: Vec<_> = world
        .members()
        .iter()
        .map(|n| {
            let node = &world.nodes[*n];
            let seen = node.store.members.list(false).into_iter();
            (node.id.clone(), seen.map(|m| (m.life.id.as_str().to_owned(), m.life.nonce)).collect())
        })
        .collect();
    agree(&views)
}

/// Counts status changes since the last call. Call [`super::order`] first.
pub fn flaps(world: &mut World, flaps: &mut Flaps) -> Result<(), String> {
    // Without indirect probes, every probe across a cut link raises a suspicion.
    let probes_only_directly = |node: &SimNode| node.settings.indirect_probes == 0;
    let is_excused = !world.cuts.is_empty() && world.nodes.iter().any(probes_only_directly);
    for o in 0..world.nodes.len() {
        let changes = std::mem::take(&mut world.nodes[o].subscriber.changes);
        if is_excused {
            continue;
        }
        let faults = |nonce: LifeId| {
            let subject = world.oracle.node(nonce).map_or(0, |n| world.nodes[n].faults);
            subject + world.nodes[o].faults
        };
        flaps.note(o, changes, faults).map_err(|e| format!("{e} (at {})", world.nodes[o].id))?;
    }
    Ok(())
}
