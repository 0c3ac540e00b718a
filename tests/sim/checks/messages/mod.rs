//! Applications that send messages and requests, and report all that they see to a [`Ledger`].

pub mod history;
pub mod ledger;
pub mod strangers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::Store;
use cluster_gossip::store::entries::entry::EntryView;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::{Queue, ReaderMode};
use cluster_gossip::store::messages::requests::Request;
use cluster_gossip::store::messages::sending::Outgoing;
use cluster_gossip::time::Time;
use cluster_gossip::{Error, ListenOptions, Listener, MemberStatus, ReplyStatus, Status, To};
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

use crate::run::SECOND;
use crate::world::{SimNode, World};
use history::History;
use ledger::{Ledger, Pair};
use strangers::Strangers;

/// The topic of messages whose receivers the sender knows.
pub const ORDERED: &str = "ordered";
/// The topic of requests, and of messages to any one listener.
pub const WORK: &str = "work";

/// A listener waits for at least this long before it skips a peer that lacks its topic.
const PROMPT: Duration = Duration::from_millis(100);

/// Subscription IDs that no other check uses.
const FIRST_SUBSCRIPTION: u64 = 1 << 30;

/// Handlers fail each request whose number is a multiple of this.
const FAILING: u64 = 5;

/// Incompressible bytes that start with their number, and follow from it.
fn payload(number: u64, size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size.max(8)];
    SmallRng::seed_from_u64(number).fill_bytes(&mut bytes);
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    bytes
}

fn number_of(view: &EntryView) -> Result<u64, String> {
    let value = view.entry.value();
    let number = value.first_chunk().map(|bytes| u64::from_le_bytes(*bytes));
    let intact = number.filter(|number| value == payload(*number, value.len()));
    intact.ok_or_else(|| format!("messages: a value from {} is corrupt", view.member()))
}

fn node_of(world: &World, life: LifeId) -> Option<usize> {
    world.nodes.iter().position(|node| node.nonce == life)
}

struct App {
    queue: Arc<Queue>,
    is_listening: bool,
    /// The nodes that it has ever known as listeners.
    audience: BTreeSet<usize>,
    /// Its open requests, each with its number and deadline.
    requests: Vec<(u64, Time, Arc<Request>)>,
}

/// The applications of all members.
#[derive(Default)]
pub struct Messengers {
    apps: BTreeMap<usize, App>,
    last_number: u64,
    /// When the first node saw the second one die, if that began a grace that has not ended.
    graces: BTreeMap<Pair, Time>,
    synced_since: BTreeMap<usize, Time>,
    pub ledger: Ledger,
    pub history: History,
    pub strangers: Strangers,
    /// Number of messages that listeners have read.
    pub received: usize,
    /// Number of request outcomes, by the name of their status.
    pub outcomes: BTreeMap<&'static str, usize>,
}

impl Messengers {
    /// Starts the application of a node, which follows the members from now on.
    pub fn start(&mut self, world: &World, node: usize) {
        self.app(world, node);
    }

    fn app(&mut self, world: &World, node: usize) -> &mut App {
        self.apps.entry(node).or_insert_with(|| {
            let (queue, store) = (Queue::new(0), &world.nodes[node].store);
            // Like the dispatchers of callbacks, so that a leaving node waits for its handlers.
            queue.set_reader_mode(ReaderMode::Serving);
            let filter = Filter { kinds: kind::MEMBERS, ..Filter::default() };
            store.subscribe(world.now, filter, &queue, FIRST_SUBSCRIPTION, 0).expect("it is open");
            App { queue, is_listening: false, audience: BTreeSet::new(), requests: Vec::new() }
        })
    }

    /// Lets a node listen on both topics, unless it does already or is banned.
    pub fn listen(&mut self, world: &mut World, node: usize) {
        let app = self.app(world, node);
        if !app.is_listening {
            app.is_listening = [(ORDERED, 1), (WORK, 2)].into_iter().all(|(topic, n)| {
                let filter = Filter::listener(topic, ListenOptions::new().replies());
                let ids = (FIRST_SUBSCRIPTION + n, 0);
                world.nodes[node].store.listen(world.now, filter, &app.queue, ids).is_ok()
            });
            world.after_set(node);
        }
    }

    /// Lets a node confirm that its peers know its listeners, as `wait_listening` does.
    pub fn await_listening(&self, world: &mut World, node: usize) {
        world.nodes[node].store.request_listening();
        world.after_set(node);
    }

    pub fn listens(&self, node: usize) -> bool {
        self.apps.get(&node).is_some_and(|app| app.is_listening)
    }

    /// The number of the last message or request.
    pub fn last_number(&self) -> u64 {
        self.last_number
    }

    /// Calls `send` as the runtime does: if the send buffer is full, the engine may drop the
    /// backlogs of stalled receivers before a second attempt.
    fn with_send_room<R>(
        &mut self,
        world: &mut World,
        node: usize,
        send: impl Fn(&Store, Time) -> Result<R, Error>,
    ) -> Result<R, Error> {
        match send(&world.nodes[node].store, world.now) {
            Err(error) if error.status() == Status::Limit => {
                self.ledger.on_overflow(node);
                world.call(node, |engine, now| engine.handle_dirty(now));
                send(&world.nodes[node].store, world.now)
            }
            result => result,
        }
    }

    /// Notes whether two members are still separated when one sends to the other.
    fn note_separation(&mut self, world: &World, pair: Pair, is_addressed: bool) {
        let listener = &world.nodes[pair.1].store.members;
        let is_heard = listener.status(world.nodes[pair.0].nonce).is_present();
        if !(is_addressed && is_heard) && self.ledger.were_separated(pair) {
            self.history.on_separated(pair, self.last_number);
        }
    }

    /// Notes the listeners whose topic a sender lacks. With a grace, it may send them a gap.
    fn note_overlooked(&mut self, world: &World, node: usize) {
        let sender = &world.nodes[node];
        if sender.settings.message_grace.is_zero() {
            return;
        }
        let key = format!("cluster:@{ORDERED}");
        for (other, app) in &self.apps {
            let interest = sender.store.entry(&key, world.nodes[*other].nonce);
            if app.is_listening && interest.is_none_or(|entry| entry.head().deleted) {
                self.ledger.overlook((node, *other));
            }
        }
    }

    /// Notes the listeners of the last broadcast that its sender has never known.
    fn note_strangers(&mut self, world: &World, node: usize, known: &[usize]) {
        let has_grace = |node: usize| !world.nodes[node].settings.message_grace.is_zero();
        for other in (0..world.nodes.len()).filter(|it| *it != node && !known.contains(it)) {
            let has_grace = has_grace(node) && has_grace(other);
            self.strangers.on_send(world.now, (node, other), self.last_number, has_grace);
        }
    }

    /// Notes the listeners that are synced, and the synced members that do not know each other.
    fn note_sides(&mut self, world: &World) {
        let is_synced = |n: &usize| world.nodes[*n].running() && world.nodes[*n].store.is_synced();
        let synced: Vec<usize> = (0..world.nodes.len()).filter(is_synced).collect();
        for &node in &synced {
            if self.listens(node) {
                self.strangers.on_serving(world.now, node);
            }
            if !self.synced_since.contains_key(&node) {
                // After a pause, a sender cannot tell how long a newcomer has been listening.
                let woken = (0..world.nodes.len()).filter(|other| world.has_just_woken(*other));
                woken.for_each(|other| self.ledger.overlook((other, node)));
            }
            let since = *self.synced_since.entry(node).or_insert(world.now);
            if self.listens(node) && since + PROMPT <= world.now {
                let key = format!("cluster:@{ORDERED}");
                // The listener also waits for a peer that has exited without its knowledge.
                let lacks_topic = |other: &SimNode| {
                    let status = world.nodes[node].store.members.status(other.nonce);
                    (other.running() || status.is_present())
                        && other.store.entry(&key, world.nodes[node].nonce).is_none()
                };
                let late = world.nodes.iter().enumerate().filter(|(_, other)| lacks_topic(other));
                late.for_each(|(other, _)| self.ledger.note_late((other, node)));
            }
            let is_stranger = |other: &&usize| {
                let knows = world.nodes[**other].store.members.get(world.nodes[node].nonce);
                since + SECOND <= world.now && knows.is_none()
            };
            synced.iter().filter(is_stranger).for_each(|it| self.ledger.meet_late((node, *it)));
        }
    }

    /// Sends a message of `size` bytes, and returns the number of receivers.
    pub fn send(
        &mut self,
        world: &mut World,
        node: usize,
        to: To<'_>,
        size: usize,
    ) -> Result<usize, Error> {
        self.last_number += 1;
        let number = self.last_number;
        let topic = if matches!(to, To::Any | To::AnyOther) { WORK } else { ORDERED };
        let message = Outgoing { to, topic, type_url: "", value: &payload(number, size) };
        if matches!(to, To::All | To::Others) {
            self.note_overlooked(world, node);
        }
        let count = self.with_send_room(world, node, |store, now| store.send(now, message))?;
        let store = &world.nodes[node].store;
        let find = |id: &str| node_of(world, store.members.find(id)?.0);
        let nodes = |known: Vec<Listener>| -> Vec<usize> {
            known.iter().filter_map(|listener| find(&listener.member)).collect()
        };
        let addressed = nodes(store.listeners(world.now, Some(topic)));
        let audience = &mut self.app(world, node).audience;
        audience.extend(nodes(store.listeners_with_grace(world.now, ORDERED)));
        // A listener that the sender skips, because it seems dead, is owed at least a gap.
        let receivers: Vec<usize> = match to {
            To::All => audience.iter().copied().collect(),
            To::Others => audience.iter().copied().filter(|other| *other != node).collect(),
            To::Member(id) | To::MemberWithGrace(id) => find(id).into_iter().collect(),
            _ => Vec::new(),
        };
        if matches!(to, To::All | To::Others) {
            self.note_strangers(world, node, &receivers);
        }
        for receiver in receivers {
            self.ledger.owe((node, receiver), number);
            self.history.on_accepted((number, Some(receiver)), node, vec![receiver]);
            self.note_separation(world, (node, receiver), addressed.contains(&receiver));
        }
        if topic == WORK && count > 0 {
            addressed.iter().for_each(|other| self.note_separation(world, (node, *other), true));
            self.history.on_accepted((number, None), node, addressed);
        }
        world.after_set(node);
        Ok(count)
    }

    /// Sends a request of `size` bytes, which handlers echo or fail.
    pub fn request(
        &mut self,
        world: &mut World,
        node: usize,
        to: To<'_>,
        (size, timeout): (usize, Duration),
    ) -> Result<(), Error> {
        self.last_number += 1;
        let number = self.last_number;
        let message = Outgoing { to, topic: WORK, type_url: "", value: &payload(number, size) };
        let send = |store: &Store, now| store.request(now, message, timeout, 0);
        let request = self.with_send_room(world, node, send)?;
        self.app(world, node).requests.push((number, world.now + timeout, request));
        world.after_set(node);
        Ok(())
    }

    /// Lets all applications that are not paused read their events and answer requests.
    pub fn poll(&mut self, world: &mut World) -> Result<(), String> {
        self.note_sides(world);
        let nodes = self.apps.keys().copied().filter(|node| !world.is_paused(*node));
        for node in nodes.collect::<Vec<_>>() {
            let (queue, now) = (self.apps[&node].queue.clone(), world.now);
            while let Ok(events) = queue.take(0, Some(Duration::ZERO), &|| now) {
                for event in &events {
                    let message = event.entry.as_ref().filter(|_| event.kind == kind::MESSAGE);
                    if message.is_none_or(|view| queue.begin(view.seq(), &|| now)) {
                        self.on_event(world, node, event)?;
                    }
                }
            }
            self.check_requests(world, node)?;
            if world.nodes[node].leaving && world.nodes[node].running() {
                // The end of the application's work wakes a leaving engine.
                world.after_set(node);
            }
        }
        Ok(())
    }

    /// Notes whether a member's absence may lose messages. It may not if it begins with a grace,
    /// and ends within `message_grace`.
    fn follow_grace(&mut self, world: &World, node: usize, event: &Event) {
        let Some(member) = &event.member else { return };
        let at = &world.nodes[node];
        for other in (0..world.nodes.len()).filter(|n| world.nodes[*n].id == member.id()) {
            let pair = (node, other);
            if matches!(event.kind, kind::MEMBER_JOINED | kind::MEMBER_RETURNED) {
                self.ledger.on_joined(pair);
            }
            let began = self.graces.remove(&pair).unwrap_or(world.now);
            // The application sees a death a little later than the engine.
            let has_expired = world.now.since(began) + SECOND > at.settings.message_grace;
            let life = world.nodes[other].nonce;
            if has_expired || event.conflated > 1 || life != member.life.nonce {
                self.ledger.give_up(pair);
            } else if at.store.members.is_in_grace(life) {
                self.graces.insert(pair, began);
            } else if !member.status.is_present() {
                self.ledger.give_up(pair);
            }
        }
    }

    fn on_event(&mut self, world: &mut World, node: usize, event: &Event) -> Result<(), String> {
        self.follow_grace(world, node, event);
        // Conflated events may hide a short absence.
        if let Some(member) = &event.member
            && (!member.status.is_present()
                || event.conflated > 1
                || event.kind == kind::MEMBER_RESTARTED)
        {
            let instances = (0..world.nodes.len()).filter(|n| world.nodes[*n].id == member.id());
            let has_left = member.status == MemberStatus::Left && event.conflated == 1;
            for other in instances {
                let is_this_instance = world.nodes[other].nonce == member.life.nonce;
                if has_left || member.status == MemberStatus::Left && is_this_instance {
                    self.ledger.on_left((node, other), is_this_instance);
                }
                if !has_left {
                    self.ledger.separate((node, other));
                    self.history.on_separated((node, other), self.last_number);
                }
            }
        }
        let Some(view) = &event.entry else { return Ok(()) };
        let sender =
            node_of(world, view.entry.head().life.nonce).ok_or("messages: no such sender")?;
        if view.gap {
            self.history.on_gap((sender, node), self.last_number, view.key() == WORK);
            if view.key() == ORDERED {
                self.ledger.on_gap((sender, node));
                self.strangers.on_gap(node);
            }
            return Ok(());
        }
        let number = number_of(view)?;
        if view.seq() == 0 {
            self.received += 1;
            if self.strangers.on_message(node, number) {
                return Ok(());
            }
            self.history.on_message((sender, node), number, view.key() == WORK);
            return match view.key() {
                ORDERED => self.ledger.on_message((sender, node), number),
                _ => self.ledger.on_message_for_one(number),
            };
        }
        let store = &world.nodes[node].store;
        let answered = match number % FAILING {
            0 => store.reply_error(world.now, view.seq(), &number.to_string()),
            _ => store.reply(world.now, view.seq(), "", view.entry.value()),
        };
        answered.map_err(|error| format!("messages: cannot answer request {number}: {error}"))?;
        world.after_set(node);
        self.ledger.on_request(number, node)
    }

    fn check_requests(&mut self, world: &World, node: usize) -> Result<(), String> {
        let (at, open) = (&world.nodes[node], &mut self.app(world, node).requests);
        let ended: Vec<_> = open.extract_if(.., |(.., request)| request.has_ended()).collect();
        if !at.takes_part() {
            open.clear();
            return Ok(());
        }
        let is_idle = at.engine.next_timeout() > world.now && at.work.is_zero();
        if let Some((number, ..)) = open.iter().find(|open| is_idle && open.1 < world.now) {
            return Err(format!("messages: request {number} is open after its deadline"));
        }
        for (number, deadline, request) in ended {
            for outcome in at.store.outcomes(world.now, &request) {
                let is_right = match outcome.status {
                    ReplyStatus::Ok => number_of(&outcome.view)? == number,
                    ReplyStatus::Failed => *outcome.reason == number.to_string(),
                    ReplyStatus::Silent => deadline <= world.now,
                    _ => true,
                };
                let receiver =
                    node_of(world, outcome.view.entry.head().life.nonce).filter(|_| is_right);
                let wrong = || format!("messages: request {number} got {outcome:?}");
                let receiver = receiver.ok_or_else(wrong)?;
                self.ledger.on_outcome((node, receiver), number, outcome.status)?;
                self.history.outcomes.insert((number, receiver), outcome.status);
                *self.outcomes.entry(outcome.status.name()).or_default() += 1;
            }
        }
        Ok(())
    }

    /// Checks that nothing is missing, and that all buffers are empty.
    pub fn at_rest(&self, world: &World) -> Result<(), String> {
        let leave_result = |node: usize| world.nodes[node].store.leave_result();
        self.ledger.at_rest(|node| world.nodes[node].takes_part(), leave_result)?;
        let survivors = world.members();
        self.strangers.at_rest(|(sender, listener)| {
            let is_witness = |n: &usize| *n == sender || self.ledger.has_seen_exit(*n, sender);
            survivors.contains(&listener) && survivors.iter().any(is_witness)
        })?;
        for node in world.members() {
            for name in ["direct_message_send_buffer_bytes", "direct_message_receive_buffer_bytes"]
            {
                if let bytes @ 1.. = world.nodes[node].metric(name) {
                    return Err(format!("messages: {name} stays at {bytes} on node {node}"));
                }
            }
        }
        Ok(())
    }
}
