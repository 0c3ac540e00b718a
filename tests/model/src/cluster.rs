//! A small cluster of the real state machines, whose inputs can occur in any order.
//!
//! Every message can be lost, which includes all partitions. Requests can be duplicated, and a
//! bounded number of messages can be held back and delivered at any later time.
//!
//! The guarantee's exceptions are assumptions of the model: only a process that has exited or is
//! fenced counts as terminated, and a node that wins without a voter majority knows all
//! participants. [`crate::seeds`] checks the host rule, which replaces that last assumption.
//!
//! Every node may also exit without delegating, miss a delegation, and never roll back.

use std::slice;
use std::time::Duration;

use stateright::{Model, Property};

use crate::granter::Request;
use crate::machine::{Machine, Quorum, Response, State, usable};
use crate::model::{Delegation, LifeId, Voters, VotersVersion};
use crate::quorum::{Evidence, is_sponsored};
use crate::registry::Listing;
use crate::time::Time;
use crate::wire::frame::LeaseVerdict;

/// How often each kind of action may still occur.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Budget {
    pub campaigns: u8,
    pub renewals: u8,
    pub changes: u8,
    pub rollbacks: u8,
    pub releases: u8,
    pub exits: u8,
    /// Exits with a delegation.
    pub leaves: u8,
    /// Removals from the registry.
    pub drops: u8,
    /// Removals during which the node suspects nobody at first.
    pub omissions: u8,
    pub delays: u8,
    pub ticks: u8,
}

pub struct Scenario {
    pub nodes: usize,
    /// The first nodes campaign; the others only vote.
    pub candidates: usize,
    /// The first nodes are the initial voters. With 0, the election must be bootstrapped.
    pub voters: usize,
    /// The voter sets that a leader can change to, if it is their first member.
    pub targets: &'static [&'static [u64]],
    /// The nodes that can leave with a delegation, or be dropped.
    pub leavers: &'static [usize],
    /// Each node's lease, in seconds.
    pub leases: [u64; 4],
    /// Seconds by which the clock advances.
    pub tick: u64,
    /// Terms follow the clock, so that no campaign is spent on learning the highest term.
    pub has_wall_clock: bool,
    /// Whether terms must increase. After the exit of most voters, only a wall clock ensures that.
    pub checks_terms: bool,
    /// The actions that lead to the initial state. They count against the budget.
    pub prelude: &'static [Action],
    pub budget: Budget,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    Request(Request, Voters),
    Answer { round: u64, verdict: LeaseVerdict, highest: u64 },
    Voters(Voters),
    Release(u64, Voters),
    Delegation(Delegation, Voters),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Node {
    pub machine: Machine,
    /// Its delegation, which can reach any node at any time after its exit.
    pub farewell: Option<Message>,
    pub listing: Listing,
    /// The last round that it has released.
    released: Option<u64>,
    /// If it has exited: until when the others wait for its lease, because its work may go on.
    pub exited: Option<Time>,
    /// Until when its application relies on a lease.
    works_until: Time,
    has_had_voters: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Cluster {
    pub now: Time,
    pub nodes: Vec<Node>,
    /// Delayed messages, with their senders and receivers.
    delayed: Vec<(usize, usize, Message)>,
    last_leader: Option<usize>,
    has_failed_over: bool,
    last_term: u64,
    /// A new leader had no higher term than the last leader.
    has_reused_term: bool,
    budget: Budget,
}

/// What happens to a message and its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Delivered,
    AnswerLost,
    AnswerDelayed,
    Delayed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Campaign(usize),
    Renew(usize),
    Reconfigure(usize, &'static [u64]),
    RollBack(usize),
    Release(usize),
    Exit(usize),
    /// The node exits, and delegates to the second node, or to the third in sets without it.
    Leave(usize, usize, Option<usize>),
    /// The first node's delegation reaches the second.
    Inform(usize, usize),
    Drop(usize),
    Omit(usize),
    /// The node is listed again, and reaches only the second node, or else all nodes.
    Relist(usize, Option<usize>),
    /// The first node sends the second its open request, or else its last release.
    Send(usize, usize, Fate),
    DeliverDelayed(usize),
    Tick,
}

pub fn life(node: usize) -> LifeId {
    LifeId(node as u64)
}

fn spend(budget: &mut u8) -> Option<()> {
    budget.checked_sub(1).map(|left| *budget = left)
}

impl Node {
    fn is_active(&self, now: Time) -> bool {
        self.exited.is_none() && !self.listing.is_fenced(now)
    }

    /// Stops requesting and renewing, as `voter.rs` does.
    fn withdraw(&mut self, now: Time) {
        match self.machine.state() {
            State::Requesting(_) => _ = self.machine.release(now),
            _ => self.machine.step_down(),
        }
    }

    /// Forgets what nobody can observe any more, which merges many states.
    fn exit(&mut self, now: Time, lease: Duration) {
        // A process that exits as a follower retires, and nobody waits for it.
        let is_follower = *self.machine.state() == State::Follower;
        self.exited = Some(if is_follower { Time::default() } else { now + lease });
        self.machine = Machine::new(LifeId::default(), 0);
        self.released = None;
    }

    pub fn outgoing(&self) -> Option<Message> {
        let voters = self.machine.voters().clone();
        match self.machine.round().filter(|round| !self.machine.is_stale(&round.request)) {
            Some(round) => Some(Message::Request(round.request, voters)),
            // A leader's round is stale only after a rollback, which the leader announces.
            None if matches!(self.machine.state(), State::Leading { round: Some(_), .. }) => {
                Some(Message::Voters(voters))
            }
            None => self.released.map(|round| Message::Release(round, voters)),
        }
    }

    /// Handles a message as `voter.rs` does, and returns the answer.
    fn receive(&mut self, now: Time, from: usize, message: Message) -> Option<Message> {
        let machine = self.is_active(now).then_some(&mut self.machine)?;
        match message {
            Message::Request(request, voters) => {
                machine.adopt(&voters);
                let response = machine.on_request(now, request);
                // Answering a queued request later is the same as receiving a delayed one.
                if machine.granter.holder() != Some(request.from) {
                    machine.granter.on_release(now, request.from, request.round);
                }
                return Some(match response? {
                    Response::StaleVoters => Message::Voters(machine.voters().clone()),
                    Response::Verdict(verdict) => {
                        let highest = machine.granter.highest();
                        Message::Answer { round: request.round, verdict, highest }
                    }
                });
            }
            Message::Answer { round, verdict, highest } => {
                machine.on_answer(life(from), round, verdict, highest);
            }
            Message::Delegation(delegation, voters) => {
                machine.on_delegation(now, &delegation, &voters)
            }
            Message::Voters(voters) => _ = machine.adopt(&voters),
            Message::Release(round, voters) => {
                machine.adopt(&voters);
                machine.granter.on_release(now, life(from), round);
            }
        }
        None
    }
}

impl Cluster {
    /// The nodes that run and are not fenced.
    pub fn active(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|n| self.nodes[*n].is_active(self.now)).collect()
    }

    fn leave(&mut self, n: usize, lease: Duration, delegates: Vec<LifeId>) -> Option<()> {
        let node = &mut self.nodes[n];
        node.withdraw(self.now);
        let delegation = node.machine.delegate(self.now, delegates);
        node.farewell = Some(Message::Delegation(delegation, node.machine.voters().clone()));
        node.exit(self.now, lease);
        spend(&mut self.budget.leaves)
    }

    /// Any running node can be the delegate, because the leaver's configuration may be outdated.
    fn leaves_of(&self, n: usize) -> Vec<Action> {
        let voters = self.nodes[n].machine.voters();
        let mut actions = Vec::new();
        if self.budget.leaves == 0 || !voters.contains(life(n)) {
            return actions;
        }
        let others: Vec<usize> = self.active().into_iter().filter(|other| *other != n).collect();
        for first in &others {
            actions.push(Action::Leave(n, *first, None));
            let seconds =
                others.iter().filter(|second| *second != first && !voters.next.is_empty());
            actions.extend(seconds.map(|second| Action::Leave(n, *first, Some(*second))));
        }
        actions
    }

    pub fn send(&mut self, from: usize, to: usize, message: Message, fate: Fate) -> Option<()> {
        if fate == Fate::Delayed {
            self.delayed.push((from, to, message));
            return spend(&mut self.budget.delays);
        }
        match (self.nodes[to].receive(self.now, from, message), fate) {
            (Some(answer), Fate::Delivered) => self.send(to, from, answer, fate),
            (Some(answer), Fate::AnswerDelayed) => self.send(to, from, answer, Fate::Delayed),
            _ => Some(()),
        }
    }
}

impl Scenario {
    pub fn lease(&self, node: usize) -> Duration {
        Duration::from_secs(self.leases[node])
    }

    /// The weakest evidence that the assumptions allow.
    pub fn evidence(&self, cluster: &Cluster, at: usize) -> Evidence {
        let node = &cluster.nodes[at];
        // A node that has had voters gets no exception for bootstrapping while it is isolated.
        let is_isolated = node.has_had_voters && node.machine.voters().is_empty();
        let permit = node.listing.permit(cluster.now);
        let mut evidence =
            Evidence { may_bootstrap: true, lease: self.lease(at), permit, ..Evidence::default() };
        for (n, other) in cluster.nodes.iter().enumerate() {
            if other.listing.is_terminated(cluster.now) && permit.has_reached_all(self.lease(n)) {
                evidence.terminated.insert(life(n));
                continue;
            }
            let may_hold_lease = other.exited.is_none_or(|lease_end| cluster.now < lease_end);
            evidence.terminated.extend(other.exited.map(|_| life(n)));
            evidence.participants.extend((may_hold_lease && !is_isolated).then_some(life(n)));
        }
        evidence
    }

    /// Does what the engine does after each input: counts the round, and lets leases run out.
    fn settle(&self, cluster: &mut Cluster, at: usize) {
        let now = cluster.now;
        if cluster.nodes[at].machine.round().is_some() {
            let evidence = self.evidence(cluster, at);
            let machine = &mut cluster.nodes[at].machine;
            while let Some(round) = machine.count(now, Quorum::Auto(&evidence)) {
                if self.checks_terms && !round.request.is_renewal {
                    cluster.has_reused_term |= round.request.term <= cluster.last_term;
                    cluster.last_term = round.request.term;
                }
            }
        }
        let node = &mut cluster.nodes[at];
        node.machine.expire(now);
        node.has_had_voters |= !node.machine.voters().is_empty();
        match *node.machine.state() {
            State::Leading { won, since, .. } => {
                node.works_until = since + usable(won.lease);
                cluster.has_failed_over |= cluster.last_leader.replace(at).is_some_and(|n| n != at);
            }
            State::Deposed { until } if until <= now => _ = node.machine.release(now),
            State::Requesting(ref round) if round.sent + round.request.lease <= now => {
                node.machine.release(now);
            }
            _ => {}
        }
    }

    /// Lists a dropped node again, if the replies of the nodes that it reaches let it resume.
    /// Without `only`, it reaches all of them.
    pub fn relist(&self, cluster: &mut Cluster, n: usize, only: Option<&[usize]>) -> Option<()> {
        let Cluster { now, nodes, .. } = cluster;
        let mut reached = only.map_or_else(|| (0..self.nodes).collect(), <[usize]>::to_vec);
        reached.retain(|other| nodes[*other].exited.is_none());
        let known: Vec<_> = reached.iter().map(|at| nodes[*at].machine.voters().clone()).collect();
        reached.retain(|other| nodes[*other].listing.is_sponsor(*now, &nodes[*other].machine));
        let sponsors = reached.into_iter().map(life).collect();
        let lease = (0..self.nodes).map(|node| self.lease(node)).max()?;
        let listing = Listing::relisted(*now, lease, &mut nodes[n].machine, &known);
        let may_resume = only.is_none() || is_sponsored(nodes[n].machine.voters(), &sponsors);
        may_resume.then(|| nodes[n].listing = listing)
    }

    fn apply(&self, cluster: &mut Cluster, action: Action) -> Option<()> {
        let Cluster { now, nodes, budget, .. } = cluster;
        match action {
            Action::Campaign(n) => {
                let machine = &mut nodes[n].machine;
                let clock = if self.has_wall_clock { now.as_micros() } else { 0 };
                machine.campaign(
                    *now,
                    clock.max(machine.granter.highest() + 1),
                    self.lease(n),
                    true,
                );
                machine.round().and(spend(&mut budget.campaigns))
            }
            Action::Renew(n) => {
                nodes[n].machine.renew(*now);
                spend(&mut budget.renewals)
            }
            Action::Reconfigure(n, set) => {
                nodes[n].machine.reconfigure(*now, set.iter().copied().map(LifeId).collect());
                spend(&mut budget.changes)
            }
            Action::RollBack(n) => {
                nodes[n].machine.roll_back().then_some(())?;
                spend(&mut budget.rollbacks)
            }
            Action::Release(n) => {
                nodes[n].works_until = Time::default();
                nodes[n].released = Some(nodes[n].machine.release(*now)?);
                spend(&mut budget.releases)
            }
            Action::Exit(n) => {
                nodes[n].exit(*now, self.lease(n));
                spend(&mut budget.exits)
            }
            Action::Leave(n, first, second) => cluster.leave(
                n,
                self.lease(n),
                [first].into_iter().chain(second).map(life).collect(),
            ),
            Action::Inform(from, to) => {
                let message = nodes[from].farewell.clone()?;
                cluster.send(from, to, message, Fate::Delivered)
            }
            Action::Drop(n) => {
                nodes[n].withdraw(*now);
                nodes[n].listing = Listing::dropped(*now, self.lease(n));
                spend(&mut budget.drops)
            }
            Action::Omit(n) => {
                (nodes[n].listing == Listing::Listed).then_some(())?;
                nodes[n].listing = Listing::omitted(*now, self.lease(n));
                spend(&mut budget.omissions)
            }
            Action::Relist(n, only) => self.relist(cluster, n, only.as_ref().map(slice::from_ref)),
            Action::Send(from, to, fate) => {
                let message = nodes[from].outgoing()?;
                cluster.send(from, to, message, fate)
            }
            Action::DeliverDelayed(index) => {
                let (from, to, message) = cluster.delayed.remove(index);
                cluster.send(from, to, message, Fate::Delivered)
            }
            Action::Tick => {
                *now += Duration::from_secs(self.tick);
                spend(&mut budget.ticks)
            }
        }
    }
}

impl Model for Scenario {
    type State = Cluster;
    type Action = Action;

    fn init_states(&self) -> Vec<Cluster> {
        let voters = Voters {
            version: VotersVersion { term: 1, ..VotersVersion::default() },
            current: (0..self.voters).map(life).collect(),
            next: Vec::new(),
        };
        let node = |n| {
            let mut machine = Machine::new(life(n), 0);
            let has_had_voters = n < self.voters && machine.adopt(&voters);
            let works_until = Time::default();
            Node {
                machine,
                farewell: None,
                listing: Listing::Listed,
                released: None,
                exited: None,
                works_until,
                has_had_voters,
            }
        };
        let start = Cluster {
            now: Time::default(),
            nodes: (0..self.nodes).map(node).collect(),
            delayed: Vec::new(),
            last_leader: None,
            has_failed_over: false,
            last_term: 0,
            has_reused_term: false,
            budget: self.budget,
        };
        let apply = |cluster, action: &Action| self.next_state(&cluster, *action);
        vec![self.prelude.iter().try_fold(start, apply).expect("the prelude is possible")]
    }

    fn actions(&self, cluster: &Cluster, actions: &mut Vec<Action>) {
        let budget = cluster.budget;
        let fates = [Fate::Delivered, Fate::AnswerLost, Fate::AnswerDelayed, Fate::Delayed];
        let fates = if budget.delays > 0 { &fates[..] } else { &fates[..2] };
        let mut offer = |left: u8, action| actions.extend((left > 0).then_some(action));
        offer(budget.ticks, Action::Tick);
        (0..cluster.delayed.len()).for_each(|index| offer(1, Action::DeliverDelayed(index)));
        for (n, node) in cluster.nodes.iter().enumerate() {
            if node.farewell.is_some() {
                (0..self.candidates).for_each(|to| offer(1, Action::Inform(n, to)));
            }
            if matches!(node.listing, Listing::Dropped { .. }) {
                let others = (0..self.nodes).filter(|other| *other != n).map(Some);
                others.chain([None]).for_each(|only| offer(1, Action::Relist(n, only)));
            }
            if !node.is_active(cluster.now) {
                continue;
            }
            if self.leavers.contains(&n) {
                cluster.leaves_of(n).into_iter().for_each(|action| offer(1, action));
                offer(budget.drops, Action::Drop(n));
                offer(budget.omissions, Action::Omit(n));
            }
            offer(budget.exits, Action::Exit(n));
            offer(budget.rollbacks, Action::RollBack(n));
            offer(budget.releases, Action::Release(n));
            if matches!(node.machine.state(), State::Leading { .. }) {
                offer(budget.renewals, Action::Renew(n));
                let own = self.targets.iter().filter(|set| set[0] == n as u64);
                own.for_each(|set| offer(budget.changes, Action::Reconfigure(n, set)));
            } else if n < self.candidates {
                offer(budget.campaigns, Action::Campaign(n));
            }
            let sends = node.machine.round().is_some() || node.released.is_some();
            for to in (0..self.nodes).filter(|to| sends && *to != n) {
                fates.iter().for_each(|fate| offer(1, Action::Send(n, to, *fate)));
            }
        }
    }

    fn next_state(&self, last: &Cluster, action: Action) -> Option<Cluster> {
        let mut cluster = last.clone();
        self.apply(&mut cluster, action)?;
        // An input that the machine ignores would only waste budget.
        if (cluster.now, &cluster.nodes, &cluster.delayed) == (last.now, &last.nodes, &last.delayed)
        {
            return None;
        }
        for n in 0..self.nodes {
            if cluster.nodes[n].exited.is_none() {
                self.settle(&mut cluster, n);
            }
        }
        Some(cluster)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("at most one leader", |_, cluster: &Cluster| {
                cluster.nodes.iter().filter(|node| cluster.now < node.works_until).count() <= 1
            }),
            Property::always("terms increase", |_, cluster: &Cluster| !cluster.has_reused_term),
            Property::always("a promised leader can be elected", crate::progress::holds),
            Property::sometimes("the leader changes", |_, cluster: &Cluster| {
                cluster.has_failed_over
            }),
        ]
    }
}
