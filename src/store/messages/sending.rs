//! Validates an outgoing message, chooses its receivers and queues it. Never waits for the engine.

use std::sync::Arc;
use std::time::Duration;

use crate::collections::allocation;
use crate::collections::hash::HashMap;
use crate::error::{Error, Result, Status, shown};
use crate::model::keys::{TOPIC_PREFIX, check_topic};
use crate::model::{LifeId, MemberStatus, To};
use crate::store::entries::entry::Entry;
use crate::store::entries::writer::{SetRequest, check_request};
use crate::store::events::listeners::Audience;
use crate::store::members::grace::Reach;
use crate::store::messages::interest::replies;
use crate::store::messages::requests::{Request, RequestOptions, TIMEOUT_MAX};
use crate::store::{Store, redaction};
use crate::time::Time;
use crate::wire::envelope::{Envelope, Kind, VALUE_MAX};

/// Maximum number of topics whose round-robin position is remembered.
const TURNS_MAX: usize = 4096;

/// Maximum size in bytes of a handler's error text.
const REASON_MAX: usize = 1 << 10;

/// A message or request to send.
#[derive(Clone, Copy, Debug)]
pub struct Outgoing<'a> {
    /// Which listeners receive it.
    pub to: To<'a>,
    /// The topic.
    pub topic: &'a str,
    /// Type URL of `value`; empty for plain bytes.
    pub type_url: &'a str,
    /// The encoded value.
    pub value: &'a [u8],
}

impl<'a> Outgoing<'a> {
    fn is_for_one(&self) -> bool {
        matches!(self.to, To::Any | To::AnyOther | To::Key(_) | To::OtherByKey(_))
    }

    pub(super) fn envelope(&self, kind: Kind) -> Envelope<'a> {
        Envelope { kind, topic: self.topic, type_url: self.type_url, value: self.value }
    }

    fn no_listener(&self, is_request: bool) -> Error {
        let (does, to_do) = if is_request {
            ("answers requests", "answer requests")
        } else {
            ("listens", "listen")
        };
        let who = match self.to {
            To::Member(id) | To::MemberWithGrace(id) => {
                format!("member {} is not present, or does not {to_do}", shown(id))
            }
            To::Others | To::OthersWithGrace | To::AnyOther => format!("no other member {does}"),
            To::All | To::AllWithGrace | To::Any => format!("no member {does}"),
            To::Key(_) => format!("no member with a weight above 0 {does}"),
            To::OtherByKey(_) => format!("no other member with a weight above 0 {does}"),
        };
        Error::new(Status::NotFound, format!("{who} on topic {}", shown(self.topic)))
    }
}

/// Round-robin positions, and buffers that are reused so that a send allocates nothing.
#[derive(Default)]
pub(super) struct Routing {
    key: String,
    receivers: Vec<LifeId>,
    /// Number of those receivers that are within their grace.
    kept: usize,
    /// The member that was chosen last, by topic.
    turns: HashMap<Box<str>, LifeId>,
}

fn check_value(name: &str, type_url: &str, value: &[u8]) -> Result<()> {
    let request = SetRequest { type_url, ..SetRequest::bytes(value) };
    check_request(name, &request, (VALUE_MAX, "the limit for a message"))?;
    allocation::check(2 * value.len())
}

impl Store {
    /// Sends a message, and returns the number of receiving members. A failure sends nothing.
    ///
    /// # Errors
    /// `InvalidKey`, `ValueTooLarge`, `NotReady`, `NotFound`, `Limit`, and those of a write.
    pub fn send(&self, now: Time, message: Outgoing<'_>) -> Result<usize> {
        let kind = if message.is_for_one() { Kind::MessageForOne } else { Kind::Message };
        let count = self.dispatch(now, message, false, |_| kind)?;
        self.messages.counters.direct_messages_sent.add(1);
        Ok(count)
    }

    /// Sends a request. Its end is reported as the event `HELD` of `watch`.
    ///
    /// # Errors
    /// Those of [`Store::send`]. `InvalidArgument`: the timeout is out of range.
    pub fn request(
        &self,
        now: Time,
        message: Outgoing<'_>,
        timeout: Duration,
        watch: u64,
    ) -> Result<Arc<Request>> {
        if timeout.is_zero() || timeout > TIMEOUT_MAX {
            let text = format!("a request's timeout must be from 1 ms to 60 s, got {timeout:?}");
            return Err(Error::new(Status::InvalidArgument, text));
        }
        let options =
            RequestOptions { timeout, watch, waits_in_grace: self.waits_in_grace(message.to) };
        let request = self.messages.requests.create(now, message.topic, options);
        request.keep_for_retry(message.to, message.type_url, message.value)?;
        request.delay_leaving(&self.messages.mailboxes);
        let sent = self.dispatch(now, message, true, |receivers| {
            self.open_request(&request, receivers);
            request.kind(now)
        });
        sent.inspect_err(|_| self.messages.requests.remove(&request))?;
        self.messages.counters.requests_sent.add(1);
        Ok(request)
    }

    /// Answers a request with a value.
    ///
    /// # Errors
    /// `Timeout`: the request has expired or was answered. After `ValueTooLarge` or `Limit` it is
    /// still open.
    pub fn reply(&self, now: Time, request: u64, type_url: &str, value: &[u8]) -> Result<()> {
        check_value("reply", type_url, value)?;
        self.check_send_headroom()?;
        self.answer(now, request, |id| Envelope {
            kind: Kind::Reply(id),
            topic: "",
            type_url,
            value,
        })
    }

    /// Answers a request with an error, in which credentials are masked.
    ///
    /// # Errors
    /// Those of [`Store::reply`].
    pub fn reply_error(&self, now: Time, request: u64, reason: &str) -> Result<()> {
        let reason = redaction::masked(reason);
        let end = (0..=REASON_MAX).rfind(|end| reason.is_char_boundary(*end)).unwrap_or(0);
        let (topic, type_url, value) = ("", "", &reason.as_bytes()[..end]);
        self.answer(now, request, |id| Envelope { kind: Kind::Failure(id), topic, type_url, value })
    }

    fn check_send_headroom(&self) -> Result<()> {
        let used = self.messages.buffer.used();
        self.messages.send_headroom.check(used).map_err(|error| {
            let text = format!(
                "out of memory: the send buffer cannot grow beyond {used} bytes; give the process \
                 more memory, or lower max_message_buffer"
            );
            Error::new(error.status(), text)
        })
    }

    /// Tells the requester that no handler has seen its request.
    pub(super) fn refuse(&self, now: Time, request: u64, reason: &str) {
        let (topic, type_url, value) = ("", "", reason.as_bytes());
        let refusal = |id| Envelope { kind: Kind::Refusal(id), topic, type_url, value };
        if self.answer(now, request, refusal).is_err() {
            // The requester sees this node as silent.
            self.messages.requests.release_incoming(request, true);
        }
    }

    fn answer<'a>(
        &self,
        now: Time,
        request: u64,
        envelope: impl FnOnce(u64) -> Envelope<'a>,
    ) -> Result<()> {
        if request == 0 {
            let text = "this message is not a request, so it cannot be answered";
            return Err(Error::new(Status::InvalidArgument, text));
        }
        let requests = &self.messages.requests;
        let Some(incoming) = requests.claim_incoming(now, request) else {
            let text = "the request has passed its deadline, or was already answered";
            return Err(Error::new(Status::Timeout, text));
        };
        let envelope = envelope(incoming.id);
        let result = if incoming.sender == self.own {
            self.deliver_locally(now, envelope);
            Ok(false)
        } else {
            self.messages.buffer.push(&[incoming.sender], &envelope)
        };
        // Only after the push, so that a leaving node always sees the request or its reply.
        requests.release_incoming(request, result.is_ok());
        if result? || self.is_leaving() {
            self.wake_engine();
        }
        Ok(())
    }

    /// Passes a message to its receivers. `prepare` sees them before any of them can answer.
    fn dispatch(
        &self,
        now: Time,
        message: Outgoing<'_>,
        is_request: bool,
        prepare: impl FnOnce(&[LifeId]) -> Kind,
    ) -> Result<usize> {
        check_topic(message.topic)?;
        check_value(message.topic, message.type_url, message.value)?;
        self.check_send_headroom()?;
        self.check_messaging(now)?;
        if !self.is_synced() {
            let text = "this node is not synced yet, so it may not know the topic's listeners; \
                        wait until it is synced";
            return Err(Error::new(Status::NotReady, text));
        }
        if self.is_frozen() {
            // Threads of an exiting process get no error, but must not prolong its flush.
            return Ok(0);
        }
        self.check_peer()?;
        if !is_request && message.to.is_broadcast() {
            self.messages.broadcasts.note_send(now, message.topic);
        }
        let mut routing = self.messages.routing.lock();
        self.find_receivers(&mut routing, &message, is_request, &[]);
        let count = routing.receivers.len();
        let present = count - routing.kept;
        if count == 0 && (is_request || message.to.member().is_some()) {
            drop(routing);
            self.warn_if_rejected(now);
            return Err(message.no_listener(is_request));
        }
        let envelope = message.envelope(prepare(&routing.receivers));
        routing.receivers.retain(|life| *life != self.own);
        let remote = routing.receivers.len();
        let must_wake = remote > 0 && self.messages.buffer.push(&routing.receivers, &envelope)?;
        drop(routing);
        if count == 0 {
            self.warn_if_rejected(now);
        }
        // The engine keeps a request's deadline, even if this node is the only receiver.
        if must_wake || is_request {
            self.wake_engine();
        }
        if remote < count {
            self.deliver_locally(now, envelope);
        }
        Ok(present)
    }

    /// The receiver of a keyed request that the members in `refused` have turned down.
    pub(super) fn next_owner(&self, message: &Outgoing<'_>, refused: &[LifeId]) -> Option<LifeId> {
        let mut routing = self.messages.routing.lock();
        self.find_receivers(&mut routing, message, true, refused);
        routing.receivers.pop().filter(|life| !refused.contains(life))
    }

    /// Whether an open request rides out an outage of its receiver. A request to all members does
    /// not, because one lost host would delay the replies of the others.
    fn waits_in_grace(&self, to: To<'_>) -> bool {
        let settings = self.settings();
        // An adapter keeps a client's call open meanwhile, and has a fallback for a dead worker.
        let fails_fast = settings.backplane && !settings.is_message_grace_explicit;
        to.is_with_grace() || !fails_fast && !to.is_broadcast()
    }

    fn is_kept_during_grace(&self, message: &Outgoing<'_>) -> bool {
        match message.to {
            // A backplane has a grace by default, so the caller may not know of it, and may rely
            // on `NotFound` to try another member.
            To::Member(_) => !self.settings().backplane,
            _ => !message.is_for_one(),
        }
    }

    fn find_receivers(
        &self,
        routing: &mut Routing,
        message: &Outgoing<'_>,
        is_request: bool,
        refused: &[LifeId],
    ) {
        let Routing { key, receivers, kept, .. } = routing;
        key.clear();
        key.extend([TOPIC_PREFIX, message.topic]);
        receivers.clear();
        let add = |interest: &Entry| {
            if !interest.head().deleted && (!is_request || replies(interest)) {
                receivers.push(interest.head().life.nonce);
            }
        };
        if let Some(id) = message.to.member() {
            let interest = self.members.find(id).and_then(|(life, _)| self.shards.get(key, life));
            interest.iter().for_each(add);
        } else {
            self.shards.each_of_key(key, add);
        }
        let includes_self = || {
            !message.to.excludes_self()
                && self.hub.has_listener(message.topic, Audience { is_local: true, is_request })
        };
        receivers.retain(|life| *life != self.own || includes_self());
        let can_wait =
            message.to.is_with_grace() || !is_request && self.is_kept_during_grace(message);
        *kept = 0;
        self.members.with_reach(|reach| {
            receivers.retain(|life| match reach(*life) {
                Reach::InGrace if can_wait => {
                    *kept += 1;
                    true
                }
                reach => reach == Reach::Present,
            });
        });
        if message.to.is_broadcast() && !is_request {
            *kept += self.members.add_unmet(receivers);
        }
        if let Some(routing_key) = message.to.routing_key() {
            receivers.retain(|life| !refused.contains(life));
            receivers.sort_unstable();
            let owner = self.members.owner_among(routing_key, receivers);
            receivers.retain(|life| Some(*life) == owner);
        }
        // A leaving node has withdrawn its topics, but its handlers may still need each other.
        if self.is_leaving() && !receivers.contains(&self.own) && includes_self() {
            let is_addressed = match message.to.member() {
                Some(id) => id == self.own_life().id.as_str(),
                None => !message.is_for_one() || receivers.is_empty(),
            };
            receivers.extend(is_addressed.then_some(self.own));
        }
        if message.is_for_one() && receivers.len() > 1 {
            self.choose_one(routing, message.topic);
        }
    }

    /// Keeps the next healthy receiver in the order of instance IDs. Each sender starts at its own
    /// ID, so that short-lived senders do not all pick the same member.
    fn choose_one(&self, routing: &mut Routing, topic: &str) {
        let Routing { receivers, turns, .. } = routing;
        let last = turns.get(topic).copied().unwrap_or(self.own);
        let chosen = self.members.with_status(|status| {
            self.messages.buffer.with_slow(|slow| {
                receivers.iter().copied().min_by_key(|life| {
                    let is_suspected = status(*life) != Some(MemberStatus::Alive);
                    (is_suspected, slow.contains(life), *life <= last, *life)
                })
            })
        });
        receivers.retain(|life| Some(*life) == chosen);
        if let Some(turn) = turns.get_mut(topic) {
            *turn = receivers[0];
            return;
        }
        if turns.len() >= TURNS_MAX {
            turns.clear();
        }
        turns.insert(topic.into(), receivers[0]);
    }
}
