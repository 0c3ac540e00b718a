//! The seeds of a node: resolves their names, tries them with a growing pause, and warns the host
//! if none answers.

mod hosts;
mod responses;
mod retries;

use std::net::SocketAddr;
use std::time::Duration;

use rand::seq::IteratorRandom;

use crate::collections::hash::HashSet;
use crate::config::nearby::lan_port;
use crate::engine::Action;
use crate::engine::context::Context;
use crate::engine::discovery::joining::bootstrap::addresses::{AddressTable, State};
use crate::engine::discovery::joining::bootstrap::{Bootstrap, is_searching};
use crate::engine::discovery::joining::first_request::{
    ports, send_join, send_join_from_other_port,
};
use crate::engine::discovery::joining::pauses::{group_pause, jitter, look_up_pause, next_pause};
use crate::engine::discovery::joining::seed::{Seed, present};
use crate::engine::discovery::joining::sweep::{FEW, Sweep};
use crate::engine::discovery::joining::turns::Turns;
use crate::engine::membership::follow::server;
use crate::engine::timers::Timer;
use crate::error::Status;
use crate::model::event::Level;
use crate::model::{LifeId, NodeState};
use crate::time::Time;
use crate::wire::frame::Search;

/// Number of tries without an answer after which the host is warned. Fewer may be lost packets, or
/// a seed that starts a moment later.
const SILENT_TRIES: u32 = 5;

/// Number of further tries for which the warning waits for the result of a TCP connection, which
/// shows the cause.
const CONNECT_TRIES: u32 = 3;

/// Maximum number of seeds in one warning, so that it stays a line of a log.
const REPORTED_MAX: usize = 4;

/// Duration of a failed look-up from which on the host is warned at once, because several of them
/// would take long.
const SLOW_FAILURE: Duration = Duration::from_secs(1);

/// Number of absent addresses of a seed that each member tries, however many share the work. So a
/// usual list of seeds is tried whole.
const SHARE_MIN: usize = 32;

/// Time after the last new member for which a group counts as still growing. Gossip brings the
/// other members meanwhile, so further joins and connections would only slow down a cold start.
const GROWTH_TIME: Duration = Duration::from_millis(500);

/// Maximum number of seeds in an error message, so that it stays readable.
const RESULTS_MAX: usize = 3;

/// The seeds of the settings.
#[derive(Debug, Default)]
pub(crate) struct Seeds {
    /// In the order of the settings.
    list: Vec<Seed>,
    bootstrap: Bootstrap,
    /// The number of peers, and until when the group counts as still growing.
    growth: (usize, Time),
    /// Which of them may admit this node now.
    pub(in crate::engine::discovery) turns: Turns,
}

impl Seeds {
    /// Starts to try the seeds of the settings.
    pub(in crate::engine::discovery) fn new(cx: &mut Context, search_end: Time) -> Seeds {
        let mut seeds = Seeds { bootstrap: Bootstrap::new(cx.now, search_end), ..Seeds::default() };
        seeds.on_settings(cx);
        seeds
    }

    /// Founds no cluster before `end`, because hints or beacons may lead to members until then.
    pub(crate) fn await_search(&mut self, end: Time) {
        self.bootstrap.await_search(end);
    }

    /// The seeds that have an address.
    pub(in crate::engine::discovery) fn at(
        &self,
        address: SocketAddr,
    ) -> impl Iterator<Item = &Seed> {
        self.list.iter().filter(move |seed| seed.has(address))
    }

    /// Like [`Seeds::at`], for writing.
    pub(in crate::engine::discovery) fn at_mut(
        &mut self,
        address: SocketAddr,
    ) -> impl Iterator<Item = &mut Seed> {
        self.list.iter_mut().filter(move |seed| seed.has(address))
    }

    /// Whether there is no seed except this node itself.
    pub(crate) fn are_self(&self) -> bool {
        self.list.iter().all(Seed::is_self)
    }

    /// Whether all other seeds were tried several times, and none has answered. A name without an
    /// address was not tried: that of a new service appears late.
    pub(in crate::engine::discovery) fn have_failed(&self) -> bool {
        let is_tried = |s: &Seed| s.missing.is_none() && s.tries > SILENT_TRIES;
        self.list.iter().all(|s| s.is_self() || s.is_silent() && is_tried(s))
    }

    /// Whether another node that a seed leads to is a present member.
    pub(in crate::engine::discovery) fn have_led_to_member(&self, cx: &Context) -> bool {
        // Idle nodes ask every second, so the usual case must not visit all members.
        if self.list.iter().any(|s| cx.members.get(s.answerer).is_some_and(|m| m.is_present())) {
            return true;
        }
        let present = present(cx);
        self.list.iter().any(|s| s.addresses.iter().any(|at| is_taken(cx, s, *at, &present)))
    }

    /// Adopts the seeds of the settings. Known seeds keep their state.
    pub(crate) fn on_settings(&mut self, cx: &mut Context) {
        let mut old = std::mem::take(&mut self.list);
        for name in cx.settings.seed_names().filter(|name| lan_port(name).is_none()) {
            self.list.push(match old.iter().position(|s| s.name == *name) {
                Some(i) => old.swap_remove(i),
                None => Seed::new(name, cx.now),
            });
        }
        self.on_timeout(cx);
    }

    /// Lines for people, one for each seed.
    pub(crate) fn describe(&self, now: Time) -> Vec<String> {
        self.list.iter().map(|seed| seed.describe(now, &self.bootstrap.table)).collect()
    }

    /// What each seed has answered, in words, for an error message. Silent seeds come first.
    pub(crate) fn results(&self, now: Time) -> Vec<String> {
        let mut seeds: Vec<&Seed> = self.list.iter().collect();
        seeds.sort_by_key(|seed| seed.answered.is_some() || seed.is_self());
        let more = seeds.len().saturating_sub(RESULTS_MAX);
        let table = &self.bootstrap.table;
        let mut results: Vec<String> =
            seeds.iter().take(RESULTS_MAX).map(|seed| seed.summary(now, table)).collect();
        if more > 0 {
            results.push(format!("and {more} more seeds"));
        }
        results
    }

    /// Why this node does not bootstrap, as the last clause of a message. Empty unless it searches.
    pub(super) fn outlook(&self, cx: &Context) -> String {
        self.bootstrap.explain(cx).map_or_else(String::new, |why| format!("; {why}"))
    }

    /// Founds a cluster if it is time for that, and sets the timer. Ends each change of the seeds.
    fn schedule(&mut self, cx: &mut Context) {
        let peers = cx.members.peer_count();
        if std::mem::replace(&mut self.growth.0, peers) < peers {
            self.growth.1 = cx.now + GROWTH_TIME;
        }
        let bootstrap = self.bootstrap.advance(cx, &self.list, self.growth.1);
        let next = self
            .list
            .iter()
            .map(Seed::next_timeout)
            .chain(self.turns.due)
            .fold(bootstrap, Time::min);
        // A timer in the past would look like a pause of this process.
        cx.timers.set(Timer::Seeds, next.max(cx.now));
    }

    /// The result so far of the search for a cluster. A lone node may bootstrap in this call.
    pub(in crate::engine::discovery) fn search(&mut self, cx: &mut Context) -> Search {
        if self.growth.1 <= cx.now && self.growth.0 == cx.members.peer_count() {
            let due = cx.now + group_pause(cx);
            self.list.iter_mut().for_each(|seed| seed.next = seed.next.min(due));
        }
        self.schedule(cx);
        self.bootstrap.vote()
    }

    /// Bootstraps, because the group's vote has passed with this result.
    pub(super) fn bootstrap_for_group(&mut self, cx: &mut Context, result: Search) {
        self.bootstrap.finish(cx, &self.list, result);
    }

    /// Resolves and tries the seeds whose time has come.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        for i in 0..self.list.len() {
            let seed = &mut self.list[i];
            // The rare tries of all members are spread evenly over time, unlike their look-ups.
            if seed.is_periodic && seed.next_try() <= cx.now {
                seed.look_up.hasten(cx.now);
            }
            if seed.look_up.next <= cx.now {
                look_up(cx, seed);
            }
            if self.list[i].next_try() <= cx.now {
                self.try_seed(cx, i);
            } else if self.list[i].sweep.next_timeout() <= cx.now {
                self.send_wave(cx, i, &present(cx));
            }
        }
        self.schedule(cx);
    }

    /// Begins a try of a seed that has addresses.
    fn try_seed(&mut self, cx: &mut Context, i: usize) {
        let is_needed = cx.store.state() == NodeState::Starting
            || is_searching(cx)
            || self.is_missed_by_workers(cx, i);
        let (present, seed) = (present(cx), &mut self.list[i]);
        if seed.is_silent() && seed.tries >= SILENT_TRIES && seed.notice.is_none() {
            // Behind address translation, what this node sends to itself may not come back.
            seed.add_own_address(cx.members.local().claim.address);
        }
        seed.is_own_range = is_own_range(cx, seed);
        let is_present = seed.addresses.iter().any(|at| is_taken(cx, seed, *at, &present));
        let pause = next_pause(cx, seed, is_present).mul_f64(jitter(cx));
        seed.next = cx.now + pause;
        if is_needed && seed.is_silent() {
            // Connect over TCP before the warning, so that the warning can name the reason.
            let table = &mut self.bootstrap.table;
            let is_probing = seed.tries + 2 >= SILENT_TRIES && probe_one(cx, seed, table);
            let waits = if is_probing && seed.finding(table).is_none() { CONNECT_TRIES } else { 0 };
            let is_due = seed.tries >= SILENT_TRIES + waits && seed.notice.is_none();
            if is_due && is_missed(cx, seed, table) {
                self.warn_of_silent(cx, pause);
            }
        }
        let seed = &mut self.list[i];
        if is_present || server(cx) != LifeId::NONE {
            seed.answered = Some(cx.now);
        }
        (seed.tries, seed.expected_challenges, seed.send_error) = (seed.tries + 1, 0, None);
        seed.sweep = Sweep::new(&seed.addresses, cx.now, &mut cx.rng);
        self.send_wave(cx, i, &present);
    }

    /// Whether the workers of this host have met only each other, so that they still need a seed
    /// on another host.
    fn is_missed_by_workers(&self, cx: &Context, i: usize) -> bool {
        let (seed, own) = (&self.list[i], cx.members.local().claim.address.ip());
        let is_here = |address: &SocketAddr| address.ip() == own || address.ip().is_loopback();
        self.list.iter().all(|seed| seed.answered.is_none())
            && !seed.addresses.iter().any(is_here)
            && cx.settings.port_range().is_some()
            && cx.members.others().all(|(_, member)| is_here(&member.claim.address))
    }

    /// Sends requests to the next addresses of a seed. `present`: see [`present`].
    fn send_wave(&mut self, cx: &mut Context, i: usize, present: &HashSet<SocketAddr>) {
        let (seed, own) = (&mut self.list[i], cx.members.local().claim.address);
        // An address from which a packet came back may still belong to another node, because the
        // packet could have been sent back by anybody on the path.
        let is_own = |address: &SocketAddr| *address == own && seed.own_addresses.contains(address);
        let mut left = std::mem::take(&mut seed.sweep.left);
        left.retain(|address| !is_taken(cx, seed, *address, present) && !is_own(address));
        seed.sweep.left = left;
        if server(cx) != LifeId::NONE {
            seed.sweep.left.clear();
        } else if cx.members.has_company() {
            // All members together still try each address a few times.
            let share = FEW * seed.addresses.len() / (cx.members.peer_count() + 1);
            seed.sweep.left.truncate(share.max(SHARE_MIN));
        }
        let next = cx.now + cx.settings.join_retry;
        if seed.sweep.is_running() {
            seed.next = seed.next.max(next);
        }
        for address in seed.sweep.take_wave(next) {
            if self.turns.is_waiting(address) {
                continue;
            }
            let (from_own_port, from_other_port) = ports(cx, seed);
            if from_own_port {
                send_join(cx, address);
            }
            if from_other_port {
                send_join_from_other_port(cx, address);
            }
            seed.expected_challenges += 1;
        }
        if seed.sweep.left.is_empty() {
            seed.swept.get_or_insert(cx.now);
        }
    }

    /// Warns the host of all seeds that do not answer. `pause`: time until the next try.
    fn warn_of_silent(&mut self, cx: &mut Context, pause: Duration) {
        let now = cx.now;
        let outlook = self.outlook(cx);
        let table = &self.bootstrap.table;
        let is_fault = |s: &&mut Seed| {
            s.is_unresolved()
                || s.is_silent() && s.tries + 2 >= SILENT_TRIES && is_missed(cx, s, table)
        };
        let mut silent: Vec<&mut Seed> = self.list.iter_mut().filter(is_fault).collect();
        let reasons = silent.iter().take(REPORTED_MAX).map(|s| s.fault(now, table));
        let more = silent.len().saturating_sub(REPORTED_MAX);
        let is_reported = cx.warn("seeds", Status::Timeout, || {
            let reasons = reasons.collect::<Vec<_>>().join("; ");
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            format!("{reasons}{more}; next in {:.1} s{outlook}", pause.as_secs_f64())
        });
        silent.iter_mut().for_each(|s| s.is_reported |= is_reported);
    }

    /// Handles the result of resolving a seed's name. `missing`: why it lacks hosts of a list.
    pub(crate) fn on_resolved(
        &mut self,
        cx: &mut Context,
        name: &str,
        result: Result<Vec<SocketAddr>, String>,
        missing: Option<String>,
    ) {
        let is_asked = |seed: &Seed| seed.name == name && seed.look_up.since.is_some();
        let Some(i) = self.list.iter().position(is_asked) else { return };
        let seed = &mut self.list[i];
        if !seed.look_up.has_result() {
            self.bootstrap.restart_timeout();
        }
        let is_slow = seed.look_up.since.is_some_and(|since| since + SLOW_FAILURE <= cx.now);
        let (new, error) = match result {
            Ok(addresses) if addresses.is_empty() => {
                (Vec::new(), Some("the name has no address".to_owned()))
            }
            Ok(addresses) => {
                if seed.addresses.is_empty() {
                    seed.tries = 0; // they were look-ups
                }
                seed.missing = missing;
                (seed.set_addresses(addresses), None)
            }
            Err(error) => (Vec::new(), Some(error)),
        };
        match &error {
            Some(why) if seed.look_up.error != error => {
                cx.log(Level::Info, || format!("seed {name}: {why}"));
            }
            Some(_) => {}
            None => seed.is_reported = false,
        }
        seed.look_up.error = error;
        let pause = look_up_pause(cx, seed);
        seed.look_up.end(cx.now, pause, jitter(cx));
        if seed.addresses.is_empty() {
            seed.tries += 1;
            // A node that has joined needs no other seed. But a wrong name is worth one warning.
            let is_news = cx.store.state() == NodeState::Starting || !seed.is_reported;
            if is_news && (seed.tries > SILENT_TRIES || is_slow) {
                self.warn_of_silent(cx, pause);
            }
        } else if !new.is_empty() {
            let present = present(cx);
            if seed.tries == 0 || new.iter().any(|at| !is_taken(cx, seed, *at, &present)) {
                seed.swept = None;
                let planned = seed.is_periodic.then_some(seed.next);
                self.try_seed(cx, i);
                // All members see a new address at about the same time. Their later tries must
                // stay spread.
                let seed = &mut self.list[i];
                seed.next = planned.filter(|_| seed.is_periodic).unwrap_or(seed.next);
            }
        }
        self.bootstrap.on_seeds_changed(cx, &self.list);
        self.schedule(cx);
    }
}

/// Whether a member has this address of a seed. `present`: see [`present`].
fn is_taken(cx: &Context, seed: &Seed, at: SocketAddr, present: &HashSet<SocketAddr>) -> bool {
    seed.is_taken(at, cx.members.local().claim.address.ip(), present)
}

/// See [`Seed::is_own_range`].
fn is_own_range(cx: &Context, seed: &Seed) -> bool {
    let own = cx.members.local().claim.address.ip();
    let is_here = |at: &SocketAddr| seed.advertised(*at, own).ip() == own;
    cx.members.role().joins()
        && !seed.own_addresses.is_empty()
        && cx.settings.port_range().is_some_and(|ports| {
            seed.addresses.iter().all(|at| is_here(at) && ports.contains(&at.port()))
        })
}

/// Whether the silence of a seed is worth a warning. Free ports of this node's range are no fault,
/// unless they keep it from starting.
fn is_missed(cx: &Context, seed: &Seed, table: &AddressTable) -> bool {
    let has_process = matches!(seed.finding(table), Some((State::Paused | State::TcpOnly, _)));
    !seed.is_own_range || has_process || cx.settings.bootstrap_timeout.is_zero()
}

/// Starts the look-up of a seed, or warns that the last one does not end.
fn look_up(cx: &mut Context, seed: &mut Seed) {
    let now = cx.now;
    if seed.look_up.begin(now) {
        cx.actions.push_back(Action::Resolve(seed.name.clone()));
    } else if (!cx.members.has_company() || !seed.is_reported)
        && let Some(why) = seed.look_up.fault(&seed.name, now)
    {
        let text = || format!("seed {}: {why}. Check that this host reaches it", seed.name);
        seed.is_reported |= cx.warn("seeds", Status::Timeout, text);
    }
}

/// Probes an address of a silent seed. Returns false if all of them lead to this node.
fn probe_one(cx: &mut Context, seed: &Seed, table: &mut AddressTable) -> bool {
    let own = cx.members.local().claim.address;
    let others = seed.addresses.iter().copied().filter(|at| *at != own && !seed.leads_back(*at));
    // The warning names a process that was found, so that finding must stay current.
    let process =
        seed.finding(table).filter(|(state, _)| *state >= State::Paused).map(|(_, at)| at);
    // Members take the lowest free port of a range, so a random port would usually be unused.
    let is_open =
        |at: &SocketAddr| table.finding(*at) == State::Unknown && !table.is_udp_closed(*at);
    let lowest = others.clone().filter(is_open).map(|at| at.port()).min();
    let others = others.filter(|at| lowest.is_none_or(|port| at.port() == port));
    let Some(address) = process.or_else(|| others.choose(&mut cx.rng)) else { return false };
    table.probe(cx, address);
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::model::MemberStatus;

    /// A host that wakes up resumes all its members at once.
    #[test]
    fn first_pause_after_retry_all_is_spread() {
        let mut engine =
            engine(Settings { seeds: vec!["127.0.0.1:1".into()], ..Settings::default() });
        engine.merge_for_test(START, LifeId(2), record(LifeId(2), 1, MemberStatus::Alive));
        let (cx, seeds) = (&mut engine.cx, &mut engine.joining.seeds);
        seeds.list[0].answered = Some(START);
        let short = cx.settings.seed_interval / 2;
        let is_short = |_: &u32| {
            seeds.retry_all(cx);
            next_pause(cx, &mut seeds.list[0], true) < short
        };
        assert!((30..70).contains(&(0..100).filter(is_short).count()));
    }

    #[test]
    fn loopback_address_of_a_seed_is_taken_by_the_worker_with_its_port() {
        let at = |text: &str| text.parse::<SocketAddr>().unwrap();
        let mut engine = engine(Settings { seeds: vec!["db1".into()], ..Settings::default() });
        engine.handle_address(START, at("10.0.0.1:4711"));
        let mut worker = record(LifeId(2), 1, MemberStatus::Alive);
        worker.address = at("10.0.0.1:4712");
        engine.merge_for_test(START, LifeId(2), worker);
        let (cx, seeds) = (&mut engine.cx, &mut engine.joining.seeds);
        seeds.on_resolved(cx, "db1", Ok(vec![at("127.0.1.1:4712"), at("127.0.1.1:4713")]), None);
        let seed = &seeds.list[0];
        assert_eq!((seed.answered, seed.expected_challenges), (Some(START), 1));
        let other = at("127.0.0.3:4712");
        assert_eq!(seed.advertised(other, [127, 0, 0, 2].into()), other);
    }
}
