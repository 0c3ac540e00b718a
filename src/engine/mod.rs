//! The protocol, sans-IO: time and bytes in, bytes and events out.
//!
//! The engine reads no clock, opens no socket, starts no thread and draws all randomness from one
//! seed. So the simulator drives the same code as the runtime, and a seed reproduces a run. The
//! driver calls a `handle_…` method for each event, then takes everything that
//! [`Engine::poll_transmit`] and [`Engine::poll_action`] return, then waits until
//! [`Engine::next_timeout`]. Late or extra calls are harmless. Hosts read results from the
//! [`Store`].
//!
//! The engine has one room for each concern. Rooms get the [`Context`] as an argument, with the
//! state that they share. A room calls only rooms below it in this table, and reports to those
//! above by [`effects`]. It asks to be called again by [`timers`].
//!
//! Each room owns its state, which is a field of the [`Engine`]. Many rooms call `membership` and
//! `address`, so the context carries the state of these two. Only they can change it. The table of
//! [`members`] also has what lower rooms read of higher ones: banned ids, observers, the server.
//!
//! | room | concern |
//! | --- | --- |
//! | [`input`] | packets, timers and commands, passed to their rooms |
//! | [`report`] | reports and published diagnostics |
//! | [`lifecycle`] | draining, leaving and flushing |
//! | [`messaging`] | direct messages and requests |
//! | [`coordination`] | bans, shared values, leader election, roster, acknowledged writes |
//! | [`discovery`] | seeds, joining, observers |
//! | [`detector`] | who is alive |
//! | [`rumor`] | speed: fresh entries and claims, down a tree |
//! | [`sync`] | certainty: comparison and transfer |
//! | [`membership`] | which claims about members are accepted |
//! | [`address`] | whether a process receives packets at its address |
//! | [`context`] | the state that the rooms above share; it holds those below |
//! | [`members`] | who is known |
//! | [`log`] | the entries of one owner |
//! | [`link`] | packets to send, keys, paths |
//! | [`pace`] | health, load, timeouts, budgets |
//! | [`telemetry`] | counters, limits on warnings |
//!
//! [`interface`] has the types that the engine shares with its driver, and [`drain`] is the loop
//! that carries out what the engine wants.

mod address;
mod context;
mod coordination;
mod detector;
mod discovery;
pub mod drain;
mod effects;
mod input;
mod interface;
mod lifecycle;
mod link;
mod log;
mod members;
mod membership;
mod messaging;
mod pace;
mod report;
mod rumor;
mod sync;
mod telemetry;
#[cfg(test)]
mod testing;
mod timers;
mod tuning;

use std::collections::VecDeque;
use std::sync::Arc;

use rand::SeedableRng;
use rand::rngs::SmallRng;

pub use crate::collections::hash::fix_seed;
use crate::config::settings::Settings;
use crate::error::Status;
use crate::model::event::kind;
use crate::model::{Claim, Contact, Family, JoinStage, LifeId, NodeState};
use crate::store::Store;
use crate::store::news::News;
use crate::time::Time;
use crate::wire::frame::Record;
use crate::wire::{packet, sealed};
use address::proofs;
use address::vouching::Vouching;
use context::Context;
use coordination::announcement::Announcement;
use coordination::bans::Bans;
use coordination::delivery::Deliveries;
pub use coordination::delivery::Outcome;
use coordination::heartbeat::Heartbeat;
use coordination::latest::Latest;
pub(crate) use coordination::leases::LEASES;
use coordination::leases::Leases;
use coordination::receipts::Receipts;
use coordination::registry::Registry;
use coordination::retired::Retired;
use coordination::roster::Roster;
use coordination::shared::Carrier;
use coordination::topology::Topology;
use detector::Detector;
use discovery::joining::copies::Copies;
use discovery::joining::join::Joining;
use discovery::joining::readiness::Readiness;
use discovery::nearby::beacons::Beacons;
use discovery::nearby::hints::Hints;
use discovery::nearby::remembering::Remembering;
use discovery::observer::observing::Observing;
use effects::{Effect, Effects, Proven};
use input::housekeeping;
use input::rejected::ForeignKey;
use input::replays::Replays;
use input::test_cut::{self, TestCut};
use input::{observer, rejected};
pub use interface::{Action, Identity, Path, Progress, Reached, Report, SendFailure, Transmit};
pub use interface::{Nearby, Remembered};
use lifecycle::state::Lifecycle;
use link::outbox::Outbox;
use link::paths::address_token::AddressTokens;
use link::sealing::Sealer;
pub use link::sealing::arrivals::Gate;
use members::Members;
use members::claim::{ClaimSource, shared_tags};
use members::role::Role;
use membership::isolation::Isolation;
use membership::key_proofs;
pub(crate) use membership::local::GENERATION_AHEAD_MAX;
use membership::merge::MergeOutcome;
use membership::renaming;
use membership::revival::Revival;
use membership::{deaths, local, merge, pieces, update};
use messaging::Messaging;
use pace::Pace;
use pace::budgets::work::WorkBudget;
use pace::health::PAUSE_MIN;
pub use report::accusations::Accusation;
use report::alerts::PublishedAlerts;
use report::path_faults::PathFaults;
use rumor::Rumors;
pub use sync::largest_read;
use sync::own_numbers::OwnNumbers;
use sync::{Sync, Touched};
pub use telemetry::metrics::{Counters, Times};
use telemetry::warnings::Warnings;

pub use crate::model::Metric;
use timers::{Timer, Timers};
pub use tuning::Tuning;

/// The protocol of one node.
pub struct Engine {
    cluster: u32,
    cx: Context,
    sync: Sync,
    rumors: Rumors,
    vouching: Vouching,
    revival: Revival,
    detector: Detector,
    joining: Joining,
    readiness: Readiness,
    announcement: Announcement,
    hints: Hints,
    beacons: Beacons,
    remembering: Remembering,
    lifecycle: Lifecycle,
    observing: Observing,
    bans: Bans,
    heartbeat: Heartbeat,
    topology: Topology,
    roster: Option<Box<Roster>>,
    leases: Leases,
    registry: Option<Box<Registry>>,
    retired: Retired,
    receipts: Receipts,
    carrier: Carrier,
    path_faults: PathFaults,
    alerts: PublishedAlerts,
    deliveries: Deliveries,
    messaging: Messaging,
    latest: Latest,
    own_numbers: OwnNumbers,
    copies: Copies,
    /// Work that the current packet may still cause.
    work: WorkBudget,
    replays: Replays,
    foreign_key: ForeignKey,
    isolation: Isolation,
    test_cut: TestCut,
    /// The library version, until it is published.
    version: Option<&'static str>,
    /// Where pruning of members continues.
    pruned: usize,
}

impl Engine {
    /// An engine that drives `store`, which must have been made with [`Identity::life`].
    pub fn new(
        settings: Arc<Settings>,
        identity: Identity,
        store: Arc<Store>,
        now: Time,
    ) -> Engine {
        Engine::with_hints(settings, identity, store, now, &Nearby::default())
    }

    /// Like [`Engine::new`], for a node that knows where members may be.
    pub fn with_hints(
        settings: Arc<Settings>,
        identity: Identity,
        store: Arc<Store>,
        now: Time,
        nearby: &Nearby,
    ) -> Engine {
        let cluster = packet::cluster_tag(&settings.cluster);
        let rng = SmallRng::seed_from_u64(identity.rng_seed);
        let mut cx = Context {
            now,
            began: now,
            clocks: Default::default(),
            members: Members::new(identity.nonce, cluster, store.contacts.clone()),
            membership: Default::default(),
            addresses: Default::default(),
            outbox: Outbox::new(cluster, identity.nonce, settings.max_packet),
            sealer: Sealer::new(&settings, cluster, identity.nonce),
            silence: Default::default(),
            pushes: Default::default(),
            actions: VecDeque::new(),
            counters: Counters::default(),
            times: Times::default(),
            generation_max: identity.generation.saturating_add(local::GENERATION_AHEAD_MAX),
            tokens: AddressTokens::new(identity.nonce, identity.token_key),
            rng,
            timers: Timers::default(),
            effects: Effects::default(),
            pace: Pace::new(now),
            reply: Default::default(),
            memory: Default::default(),
            repeats: Default::default(),
            last_exchange: now.back(settings.gossip_interval),
            is_only_member: nearby.is_alone,
            has_no_predecessor: nearby.has_no_predecessor,
            warnings: Warnings::new(now),
            store,
            settings,
            tuning: Tuning::default(),
        };
        cx.outbox.seals = cx.sealer.is_on();
        if cx.settings.observer {
            cx.members.role = Role::Observer;
            cx.outbox.routes.is_of_observer = true;
            cx.store.refuse_writes(Some(Status::Observer));
        }
        let claim = first_claim(&cx, &identity);
        update::insert_local(&mut cx, claim);
        cx.timers.set(Timer::Housekeeping, now + housekeeping::INTERVAL);
        let (sync, detector) = (Sync::new(&mut cx), Detector::new(&mut cx));
        let (hints, beacons) = (Hints::new(&mut cx, nearby), Beacons::new(&mut cx));
        let search_end = hints.search_end(&cx).max(beacons.search_end());
        let mut engine = Engine {
            cluster,
            sync,
            rumors: Rumors::new(now),
            vouching: Vouching::default(),
            revival: Revival::new(now),
            detector,
            remembering: Remembering::new(&mut cx, nearby),
            joining: Joining::new(&mut cx, search_end),
            hints,
            beacons,
            readiness: Readiness::default(),
            announcement: Announcement::default(),
            lifecycle: Lifecycle::Running,
            observing: Observing::default(),
            bans: Bans::default(),
            heartbeat: Heartbeat::new(&mut cx),
            topology: Topology::default(),
            roster: Roster::new(&mut cx),
            leases: Leases::default(),
            registry: Registry::new(&mut cx),
            retired: Retired::default(),
            receipts: Receipts::default(),
            carrier: Carrier::default(),
            path_faults: PathFaults::default(),
            alerts: PublishedAlerts::default(),
            deliveries: Deliveries::default(),
            messaging: Messaging::default(),
            latest: Latest::default(),
            own_numbers: OwnNumbers::default(),
            copies: Copies::new(now),
            work: WorkBudget::default(),
            replays: Replays::default(),
            foreign_key: ForeignKey::default(),
            isolation: Isolation::new(now),
            test_cut: TestCut::default(),
            version: identity.version,
            pruned: 0,
            cx,
        };
        rejected::warn_of_unused_keys(&mut engine.cx);
        test_cut::on_changed(&mut engine.cx);
        renaming::publish(&mut engine.cx);
        local::drain(&mut engine.cx);
        engine.finish();
        engine
    }

    /// Sets the IP versions of this node's sockets; both if this is not called.
    pub fn set_family(&mut self, family: Family) {
        self.cx.outbox.routes.family = family;
    }

    /// Replaces the thresholds, before the first input. Only the simulator does so.
    pub fn set_tuning(&mut self, tuning: Tuning) {
        (self.cx.tuning, self.cx.members.shared_from) = (tuning, tuning.shared_claims_members);
    }

    /// Starts a call at `now`. Late timers show that this process was paused. Note the pause before
    /// reading packets that waited in the sockets: otherwise suspicions seem overdue, and old
    /// claims fresh.
    fn begin(&mut self, now: Time) {
        let due = self.cx.timers.next().max(self.cx.pace.health.woke());
        (self.cx.now, self.cx.began) = (now, now);
        let late = now.since(due);
        self.cx.pace.note_delay(now, late.min(PAUSE_MIN));
        if late >= PAUSE_MIN {
            self.on_pause(late);
        }
    }

    /// Ends a call: settles effects, then completes the packets.
    fn finish(&mut self) {
        self.settle();
        self.advance_lifecycle();
        self.announce_stage();
        self.announcement.start_if_requested(&mut self.cx);
        self.rumors.schedule(&mut self.cx);
        let expiry = self.cx.members.expiries.first().map_or(Time::NEVER, |(at, _)| *at);
        self.cx.timers.set(Timer::Expiry, expiry);
        self.cx.outbox.flush(&mut self.cx.counters);
        self.cx.sealer.end_packet();
    }

    /// Settles effects, and then the news of the store, until neither is left.
    fn settle(&mut self) {
        self.settle_effects();
        while let Some(news) = self.cx.store.news.take() {
            self.review_drain();
            let cx = &mut self.cx;
            self.bans.on_news(cx, news);
            if news.has(News::BANS) {
                let ids = self.retired.apply(cx);
                self.leases.on_members_retired(cx, &ids);
                self.registry.iter_mut().for_each(|it| it.on_members_retired(cx, &ids));
                self.update_hosts(|hosts, cx| hosts.on_retired(cx, &ids));
            }
            if news.has(News::VIEW) || news.has(News::BANS) {
                self.review_hosts(false);
            }
            let cx = &mut self.cx;
            self.leases.on_news(cx, news);
            if self.leases.is_active() && (news.has(News::CANDIDATES) || news.has(News::VIEW)) {
                cx.store.review_seats(cx.now, cx.clocks.steady);
            }
            self.receipts.on_news(cx, news);
            self.carrier.on_news(cx, news);
            self.readiness.on_news(cx, news);
            self.roster.iter().for_each(|roster| roster.on_news(cx, news));
            if news.has(News::JOURNAL_QUESTIONS) {
                self.latest.on_questions(cx, &mut self.sync);
            }
            self.settle_effects();
        }
    }

    /// Hands each effect to the rooms that it concerns, in the order of arrival.
    fn settle_effects(&mut self) {
        while let Some(effect) = self.cx.effects.pop() {
            let cx = &mut self.cx;
            if !observer::needs_effect(cx.members.role(), &effect) {
                continue;
            }
            match effect {
                Effect::StatusChanged(life) => self.on_status_changed(life),
                Effect::DepartureReported(life) => {
                    deaths::report_leave(cx, life);
                    self.messaging.on_departure_reported(cx, life);
                }
                Effect::DeathLearned(life) => self.messaging.on_departure_reported(cx, life),
                Effect::Added { life, was_dead } => self.messaging.on_added(cx, life, was_dead),
                Effect::DeclaredDead(incarnation) => self.messaging.on_own_death(cx, incarnation),
                Effect::Displaced(life) => self.messaging.on_displaced(life),
                Effect::BanChanged(life) => self.messaging.on_member_changed(cx, life),
                Effect::VoterTerminated => {
                    self.joining.seeds.retry_within(cx, std::time::Duration::ZERO)
                }
                Effect::NeedsProbe(life) => self.detector.sweep(cx, vec![life]),
                Effect::Returned => self.detector.on_returned(cx),
                Effect::Unreachable(life) => self.on_unreachable_member(life),
                Effect::RingChanged => {
                    self.topology.on_ring_changed(cx);
                    self.beacons.on_ring_changed(cx);
                    self.remembering.on_changed(cx);
                    self.deliveries.on_members_changed(cx);
                    if let Some(since) = self.isolation.long_absence(cx) {
                        self.carrier.on_absence(cx, since, cx.now.back(cx.settings.record_time()));
                    }
                    if self.isolation.ends(cx) {
                        self.bans.forget_own(cx);
                    }
                    self.carrier.on_ring_changed(cx);
                }
                Effect::Announce(life) => self.rumors.announce(cx, life),
                Effect::AnnounceStage => self.rumors.announce_stage(cx),
                Effect::StartedOutdated(since) => self.carrier.on_absence(cx, since, cx.now),
                Effect::Synced => self.on_synced(),
                Effect::FirstPeer => self.on_first_peer(),
                Effect::Equal(equality) => {
                    self.readiness.on_equal(cx, &mut self.joining, &mut self.sync, equality)
                }
                Effect::Admitted { life, is_newcomer } => {
                    local::drain_for_newcomer(cx);
                    self.sync.request(cx, life);
                    if is_newcomer {
                        self.sync.send_all_rows(cx, life);
                        deaths::send_to_newcomer(cx, life);
                    }
                }
                Effect::NeedsProof(record) => self.detector.verify(cx, record),
                Effect::NeedsConfirmation(record, sender, source) => {
                    self.joining.challenge(cx, &record, sender, source)
                }
                Effect::Proven(proven) => self.on_proven(*proven),
                Effect::Unanswered(life, since) => self.messaging.on_unanswered(cx, life, since),
                Effect::Removed(id) => self.bans.on_removed(&id),
                Effect::GenerationSeen(generation) => local::raise_generation(cx, generation),
                Effect::GenerationRaised(former) => self.on_generation_raised(former),
                Effect::WrongNumber(peer, number) => self.own_numbers.on_wrong(cx, peer, number),
                Effect::MayBeRestored => self.sync.check_own_content(),
                Effect::SeenAt(address) => self.copies.on_seen_at(cx, address),
                Effect::LocalEntries => self.rumors.on_local_entries(cx),
                Effect::EntriesArrived(owner) => {
                    self.rumors.on_entries_arrived(cx, &mut self.sync, owner)
                }
                Effect::Stated(peer) => self.deliveries.on_stated(cx, peer),
                Effect::Answered { peer, sent, is_equal } => {
                    self.latest.on_answered(cx, peer, sent, is_equal)
                }
                Effect::RecordSeen(peer, seen) => self.announcement.on_record_seen(cx, peer, seen),
                Effect::LeaveAcknowledged(peer) => self.on_leave_acknowledged(peer),
                Effect::DatagramsLost(peer) => self.detector.on_datagrams_lost(cx, peer),
                Effect::StreamsDropped(peer) => Detector::on_streams_dropped(cx, peer),
                Effect::PathChanged(peer) => self.sync.on_path_changed(cx, peer),
                Effect::CongestionEnded => {
                    self.sync.on_congestion_ended(cx);
                    self.rumors.on_congestion_ended(cx);
                    cx.pace.controller.clock.reset();
                }
            }
        }
    }

    fn on_synced(&mut self) {
        // Peers that sync from this node must first learn of values that it has to publish.
        self.carrier.on_ring_changed(&mut self.cx);
        self.messaging.on_synced(&mut self.cx);
    }

    fn on_status_changed(&mut self, life: LifeId) {
        self.follow_seal_of(life);
        let cx = &mut self.cx;
        self.detector.on_status_changed(cx, life);
        key_proofs::on_changed(cx, life);
        deaths::report_leave(cx, life);
        self.readiness.on_member_changed(cx, life);
        self.messaging.on_member_changed(cx, life);
    }

    fn on_generation_raised(&mut self, former: u64) {
        self.messaging.on_generation_raised(&self.cx);
        self.bans.on_generation_raised(&mut self.cx, former);
        // Members that admitted another process with this node's ID have removed its entries.
        self.deliveries.forget_proofs(&mut self.cx);
    }

    fn on_unreachable_member(&mut self, life: LifeId) {
        if let Some(roster) = &self.roster {
            self.detector.sweep(&mut self.cx, roster.members_to_probe(life));
        }
    }

    fn on_first_peer(&mut self) {
        let cx = &mut self.cx;
        cx.is_only_member = false;
        if matches!(cx.store.state(), NodeState::Starting | NodeState::Alone) {
            cx.set_state(NodeState::Joined, "another member is known");
            self.sync.bootstrap(cx);
            // Members may know this life already, if it is a snapshot from before it joined.
            self.sync.check_own_content();
        }
    }

    /// Merges a record whose address is proven now, and passes it on in the way in which it came.
    fn on_proven(&mut self, proven: Proven) {
        let (cx, life) = (&mut self.cx, proven.record.nonce);
        let outcome = merge::merge(cx, life, proven.record, proven.proof);
        let Some(rank) = cx.members.claim(life).map(Claim::rank) else { return };
        match proven.source {
            _ if outcome != MergeOutcome::Applied => {}
            ClaimSource::Tree(range) => self.rumors.pass_on_claim(cx, range, life),
            // Groups go on whether their claims are new or not.
            _ if proven.proof == ClaimSource::Vouched && cx.pace.expects_groups(cx.now) => {}
            _ => self.rumors.note_learned(cx.now, life, rank),
        }
        if cx.pace.expects_groups(cx.now) && !matches!(proven.source, ClaimSource::Tree(_)) {
            return; // no sender waits, and a packet for each record would be too many
        }
        for sender in proven.senders {
            let touched = Touched { lives: vec![life], ..Touched::default() };
            self.sync.acknowledge(cx, sender, touched);
        }
    }

    fn on_leave_acknowledged(&mut self, peer: LifeId) {
        if let Some(departure) = self.lifecycle.departure() {
            departure.on_acknowledged(peer);
        }
    }

    /// Changes the record of this node, and announces it.
    fn update_contact(&mut self, edit: impl FnOnce(&mut Contact)) {
        let cx = &mut self.cx;
        cx.members.edit_claim(cx.me(), |claim| {
            edit(claim.contact_mut());
            claim.incarnation += 1;
        });
        update::report(cx, cx.me(), kind::MEMBER_UPDATED);
        cx.effects.push(Effect::Announce(cx.me()));
    }

    /// The gate for messages on streams. It works without the engine.
    pub fn gate(&self) -> Gate {
        Gate(self.cx.sealer.arrivals.clone())
    }

    /// Whether the driver must call [`Engine::set_salt`] before packets can leave.
    pub fn needs_salt(&self) -> bool {
        self.cx.sealer.needs_salt()
    }

    /// Sets the salt of the packets that follow: seconds since 1970 in the high half, random bits
    /// of the operating system in the low one.
    pub fn set_salt(&mut self, salt: u64) {
        self.cx.sealer.set_salt(salt);
    }

    /// The next packet to send.
    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        loop {
            if self.cx.sealer.needs_salt() {
                return None;
            }
            let mut transmit = self.cx.outbox.pop()?;
            if !sealed::is_sealed(&transmit.bytes)
                || self.cx.sealer.seal(transmit.path, &mut transmit.bytes)
            {
                return Some(transmit);
            }
            // Its key was removed a moment ago.
            self.cx.counters.sends_failed += 1;
        }
    }

    /// The next action for the driver.
    pub fn poll_action(&mut self) -> Option<Action> {
        if self.cx.sealer.needs_salt() {
            return None;
        }
        let mut action = self.cx.actions.pop_front()?;
        if let Action::Beacon(bytes) = &mut action
            && sealed::is_sealed(bytes)
            && !self.cx.sealer.seal(Path::Datagram, bytes)
        {
            // Its key was removed a moment ago.
            return self.poll_action();
        }
        if let Action::Connect { to, greeting, .. } = &mut action {
            *to = self.cx.outbox.routes.towards(*to);
            if sealed::is_sealed(greeting) {
                self.cx.sealer.seal(Path::Stream, greeting);
            }
        }
        Some(action)
    }

    /// Whether packets or actions wait for the driver, and can leave.
    pub fn has_output(&self) -> bool {
        let is_empty = self.cx.outbox.is_empty() && self.cx.actions.is_empty();
        !is_empty && !self.needs_salt()
    }

    /// When to call [`Engine::handle_timeout`] at the latest.
    pub fn next_timeout(&self) -> Time {
        self.cx.timers.next()
    }

    /// Equal digests prove that two nodes know the same members and hold the same of their entries.
    pub fn digest(&self) -> u64 {
        self.cx.members.digest()
    }

    /// The counters.
    pub fn counters(&self) -> &Counters {
        &self.cx.counters
    }

    /// The measured times.
    pub fn times(&self) -> &Times {
        &self.cx.times
    }

    /// Adds members as if their addresses were proven. For the simulator, because thousands of
    /// joins one after the other would take too long.
    pub fn acquaint(&mut self, now: Time, records: &[Record]) {
        self.begin(now);
        for record in records {
            merge::merge(&mut self.cx, record.nonce, record.clone(), ClaimSource::Direct);
            self.settle();
        }
        self.finish();
    }

    /// Checks every index against its table and every timer against its queue. For the simulator,
    /// after each step.
    ///
    /// # Errors
    /// A text that names the inconsistency.
    pub fn check_invariants(&self) -> Result<(), String> {
        let cx = &self.cx;
        cx.members.check_invariants()?;
        cx.pushes.check_invariants(&cx.pace.controller.uplink)?;
        pieces::check_invariants(cx)?;
        proofs::check_invariants(cx)?;
        self.sync.check_invariants(cx)?;
        self.leases.check_invariants(cx)?;
        self.roster.iter().try_for_each(|roster| roster.check_invariants(cx))?;
        self.bans.check_invariants(cx)?;
        self.carrier.check_invariants(cx)?;
        self.messaging.check_invariants()?;
        if self.observes() {
            return Ok(()); // the other rooms are not in use
        }
        self.rumors.check_invariants()?;
        self.deliveries.check_invariants(cx)?;
        self.detector.check_invariants(cx)
    }
}

/// The claim of a new node about itself.
fn first_claim(cx: &Context, identity: &Identity) -> Claim {
    let contact = cx.store.contacts.keep(Contact {
        life: identity.life(),
        address: identity.address,
        versions: (packet::VERSION, packet::VERSION_FRAGMENTS),
        tags: shared_tags(&cx.settings.published_tags()),
        name: cx.settings.name.as_str().into(),
        sealing: cx.settings.sealing(),
        stage: if cx.members.role().joins() { JoinStage::Joining } else { JoinStage::Synced },
    });
    Claim::first(contact, cx.now)
}
