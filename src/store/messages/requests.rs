//! Open requests: those that this node has sent, and those that its handlers have yet to answer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::collections::allocation;
use crate::error::{Error, Result, Status, shown};
use crate::lock::Mutex;
use crate::model::event::kind;
use crate::model::{LifeId, LifeRef, ReplyStatus, To};
use crate::store::Store;
use crate::store::entries::entry::{Entry, EntryView};
use crate::store::events::queue::{Mailboxes, Note, OpenRequest};
use crate::time::Time;
use crate::wire::envelope::Kind;

/// Maximum timeout of a request. It bounds how long a receiver remembers the request.
pub(super) const TIMEOUT_MAX: Duration = Duration::from_secs(60);

/// The reason of the only refusal after which a keyed request is retried. Requesters compare it, so
/// it is part of the protocol and must never change.
pub(super) const NOT_LISTENING: &str = "it no longer listens on the topic";

/// The outcome of a request at one member.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// Whether the member has replied.
    pub status: ReplyStatus,
    /// Names the member and the topic. Has a value only if the status is `Ok`.
    pub view: EntryView,
    /// Why there is no value.
    pub reason: Arc<str>,
}

/// A reply's entry, or the reason why there is none.
pub(super) type Answer = std::result::Result<Entry, (ReplyStatus, Arc<str>)>;

#[derive(Debug, Default)]
struct Answers {
    by_member: BTreeMap<LifeId, (LifeRef, Option<Answer>)>,
    missing: usize,
}

/// What is needed to send a keyed request again.
#[derive(Debug)]
pub(super) struct Retry {
    pub key: Vec<u8>,
    pub excludes_self: bool,
    pub type_url: Box<str>,
    pub value: Vec<u8>,
    /// The members that have refused it. Their interest entries may not be withdrawn yet.
    pub refused: Mutex<Vec<LifeId>>,
}

/// How a new request waits for its replies.
#[derive(Clone, Copy, Debug)]
pub(super) struct RequestOptions {
    pub timeout: Duration,
    /// The watch that reports its end.
    pub watch: u64,
    pub waits_in_grace: bool,
}

/// A request that this node has sent.
#[derive(Debug)]
pub struct Request {
    pub(super) id: u64,
    watch: u64,
    pub(super) topic: Box<str>,
    /// Set for a keyed request.
    pub(super) retry: OnceLock<Retry>,
    timeout: Duration,
    deadline: Time,
    /// It stays open while its receiver is dead but within its grace.
    waits_in_grace: bool,
    answers: Mutex<Answers>,
    has_ended: AtomicBool,
    /// Held until the application has read the outcome, because it cannot once the node is closed.
    open: Mutex<Option<OpenRequest>>,
}

impl Request {
    /// Keeps a copy of the value if the request has a routing key.
    pub(super) fn keep_for_retry(&self, to: To<'_>, type_url: &str, value: &[u8]) -> Result<()> {
        let Some(key) = to.routing_key() else { return Ok(()) };
        let retry = Retry {
            key: allocation::concat(&[key])?,
            excludes_self: to.excludes_self(),
            type_url: type_url.into(),
            value: allocation::concat(&[value])?,
            refused: Mutex::default(),
        };
        self.retry.get_or_init(|| retry);
        Ok(())
    }

    /// The kind of its envelope, with the time that remains.
    pub(super) fn kind(&self, now: Time) -> Kind {
        Kind::Request(self.id, self.deadline.since(now).as_micros().div_ceil(1000) as u64)
    }

    /// Replaces the receiver `from` if its answer is still awaited and `send` succeeds. The new
    /// receiver's answer cannot be recorded in between.
    pub(super) fn redirect(&self, from: LifeId, to: LifeRef, send: impl FnOnce() -> bool) -> bool {
        let mut answers = self.answers.lock();
        let is_sent = matches!(answers.by_member.get(&from), Some((_, None))) && send();
        if is_sent {
            answers.by_member.remove(&from);
            answers.by_member.insert(to.nonce, (to, None));
        }
        is_sent
    }

    /// Makes a leaving node wait until this request's outcome was read, or the request is dropped.
    pub(super) fn delay_leaving(&self, mailboxes: &Arc<Mailboxes>) {
        *self.open.lock() = Some(OpenRequest::new(mailboxes));
    }

    /// Whether all receivers have answered or departed, or the deadline has passed.
    pub fn has_ended(&self) -> bool {
        self.has_ended.load(SeqCst)
    }

    /// Names the members that have not answered yet.
    pub(crate) fn explain(&self) -> String {
        let answers = self.answers.lock();
        let silent = answers.by_member.values().filter(|(_, answer)| answer.is_none());
        let names: Vec<String> = silent.take(4).map(|(life, _)| shown(life.id.as_str())).collect();
        let (missing, all) = (answers.missing, answers.by_member.len());
        format!("{missing} of {all} members have not replied yet, such as {}", names.join(", "))
    }
}

/// A request that this node has received.
#[derive(Clone, Copy, Debug)]
pub(super) struct Incoming {
    pub sender: LifeId,
    /// The sender's ID of the request.
    pub id: u64,
    pub deadline: Time,
    /// A thread is answering it.
    pub is_claimed: bool,
}

#[derive(Default)]
struct Sent {
    by_id: BTreeMap<u64, Arc<Request>>,
    deadlines: BTreeSet<(Time, u64)>,
}

/// The open requests of a node.
#[derive(Default)]
pub(crate) struct Requests {
    last_id: AtomicU64,
    sent: Mutex<Sent>,
    /// By the ID that the application sees.
    incoming: Mutex<BTreeMap<u64, Incoming>>,
}

impl Requests {
    fn next_id(&self) -> u64 {
        self.last_id.fetch_add(1, SeqCst) + 1
    }

    pub(super) fn create(&self, now: Time, topic: &str, options: RequestOptions) -> Arc<Request> {
        Arc::new(Request {
            id: self.next_id(),
            watch: options.watch,
            topic: topic.into(),
            retry: OnceLock::new(),
            timeout: options.timeout,
            deadline: now + options.timeout,
            waits_in_grace: options.waits_in_grace,
            answers: Mutex::default(),
            has_ended: AtomicBool::new(false),
            open: Mutex::default(),
        })
    }

    /// A sent request that has neither ended nor reached its deadline.
    pub(super) fn find_open(&self, now: Time, id: u64) -> Option<Arc<Request>> {
        self.sent.lock().by_id.get(&id).filter(|request| now < request.deadline).cloned()
    }

    pub(super) fn remove(&self, request: &Request) {
        let mut sent = self.sent.lock();
        sent.by_id.remove(&request.id);
        sent.deadlines.remove(&(request.deadline, request.id));
    }

    /// The earliest deadline of a sent request.
    pub(crate) fn next_deadline(&self) -> Time {
        if self.last_id.load(SeqCst) == 0 {
            return Time::NEVER;
        }
        self.sent.lock().deadlines.first().map_or(Time::NEVER, |(deadline, _)| *deadline)
    }

    fn first_expired(&self, now: Time) -> Option<Arc<Request>> {
        let sent = self.sent.lock();
        let (_, id) = sent.deadlines.first().filter(|(deadline, _)| *deadline <= now)?;
        sent.by_id.get(id).cloned()
    }

    /// Returns the request's local ID, and the number of open incoming requests.
    pub(super) fn add_incoming(&self, request: Incoming) -> (u64, usize) {
        let (id, mut incoming) = (self.next_id(), self.incoming.lock());
        incoming.insert(id, request);
        (id, incoming.len())
    }

    /// Reserves an open request for one answer. [`Requests::release_incoming`] must follow.
    pub(super) fn claim_incoming(&self, now: Time, id: u64) -> Option<Incoming> {
        let mut incoming = self.incoming.lock();
        let request = incoming.get_mut(&id).filter(|one| !one.is_claimed && now < one.deadline)?;
        request.is_claimed = true;
        Some(*request)
    }

    pub(super) fn release_incoming(&self, id: u64, is_done: bool) {
        let mut incoming = self.incoming.lock();
        if is_done {
            incoming.remove(&id);
        } else if let Some(request) = incoming.get_mut(&id) {
            request.is_claimed = false;
        }
    }

    /// Whether a requester still waits for one of this node's handlers.
    pub(crate) fn has_incoming(&self, now: Time) -> bool {
        self.incoming.lock().values().any(|request| now < request.deadline)
    }

    pub(super) fn count_sent(&self) -> usize {
        self.sent.lock().by_id.len()
    }

    pub(super) fn count_incoming(&self, now: Time) -> usize {
        self.incoming.lock().values().filter(|request| now < request.deadline).count()
    }

    pub(crate) fn prune_incoming(&self, now: Time) {
        self.incoming.lock().retain(|_, request| now < request.deadline);
    }
}

impl Store {
    pub(super) fn open_request(&self, request: &Arc<Request>, receivers: &[LifeId]) {
        let slot = |life: &LifeId| Some((*life, (self.members.get(*life)?.life.clone(), None)));
        let by_member: BTreeMap<_, _> = receivers.iter().filter_map(slot).collect();
        *request.answers.lock() = Answers { missing: by_member.len(), by_member };
        let mut sent = self.messages.requests.sent.lock();
        sent.by_id.insert(request.id, request.clone());
        sent.deadlines.insert((request.deadline, request.id));
    }

    /// Records a receiver's first answer to an open request. `answer` gets the request's topic.
    pub(super) fn record_answer(&self, id: u64, from: LifeId, answer: impl FnOnce(&str) -> Answer) {
        let request = self.messages.requests.sent.lock().by_id.get(&id).cloned();
        let Some(request) = request else { return };
        let answer = answer(&request.topic);
        let mut answers = request.answers.lock();
        let Some((_, slot @ None)) = answers.by_member.get_mut(&from) else { return };
        if matches!(answer, Err((ReplyStatus::Refused | ReplyStatus::Departed, _))) {
            self.messages.counters.requests_unanswered.add(1);
        }
        *slot = Some(answer);
        answers.missing -= 1;
        if answers.missing == 0 {
            drop(answers);
            self.end_request(&request);
        }
    }

    /// Stops waiting for the replies of a member that has departed, unless it may still answer.
    pub(crate) fn abandon_requests_to(&self, life: LifeId) {
        let may_return = self.members.is_in_grace(life);
        let is_over = |request: &&Arc<Request>| !(may_return && request.waits_in_grace);
        let sent = self.messages.requests.sent.lock();
        let open: Vec<u64> = sent.by_id.values().filter(is_over).map(|it| it.id).collect();
        drop(sent);
        for id in open {
            let reason = "it left, died or was banned before it replied";
            self.record_answer(id, life, |_| Err((ReplyStatus::Departed, reason.into())));
        }
    }

    /// Ends the requests whose deadline has passed.
    pub(crate) fn expire_requests(&self, now: Time) {
        while let Some(request) = self.messages.requests.first_expired(now) {
            self.messages.counters.requests_unanswered.add(request.answers.lock().missing);
            self.end_request(&request);
        }
    }

    /// Ends a request and wakes its caller. Later replies are ignored.
    pub(crate) fn end_request(&self, request: &Request) {
        self.messages.requests.remove(request);
        // An error in a thread of an exiting process could change its exit status.
        if !self.is_frozen() && !request.has_ended.swap(true, SeqCst) {
            let note = Note { kind: kind::HELD, code: Status::Ok.code(), ..Note::default() };
            self.hub.watch(request.watch, &note);
            self.waker.wake_request(request.watch);
        }
    }

    /// The outcome at each receiver so far, sorted by member ID.
    pub fn outcomes(&self, now: Time, request: &Request) -> Vec<Outcome> {
        let mut answers: Vec<_> = request.answers.lock().by_member.values().cloned().collect();
        answers.sort_by(|a, b| a.0.id.cmp(&b.0.id));
        let silent =
            || (ReplyStatus::Silent, format!("no reply within {:?}", request.timeout).into());
        let outcome = |(life, answer): (LifeRef, Option<Answer>)| {
            let (entry, (status, reason)) = match answer.unwrap_or_else(|| Err(silent())) {
                Ok(entry) => (entry, (ReplyStatus::Ok, Arc::default())),
                Err(why) => (self.valueless_entry(now, &life, &request.topic), why),
            };
            let view = EntryView {
                entry,
                status: self.members.status(life.nonce),
                read_at: now,
                gap: false,
            };
            Outcome { status, view, reason }
        };
        let outcomes = answers.into_iter().map(outcome).collect();
        let open = request.open.lock().take_if(|_| request.has_ended());
        drop(open);
        outcomes
    }

    /// The reply to a request with one receiver, or the error that stands for its outcome.
    pub(crate) fn only_reply(&self, now: Time, request: &Request) -> Result<EntryView> {
        let mut outcomes = self.outcomes(now, request);
        if outcomes.len() > 1 {
            let text = format!("the request has {} receivers; read all replies", outcomes.len());
            return Err(Error::new(Status::InvalidArgument, text));
        }
        let Outcome { status, view, reason } = outcomes.pop().ok_or(Status::Timeout)?;
        let text = |what: &str| {
            let (member, topic) = (shown(view.member()), shown(&request.topic));
            format!("member {member} {what} the request on topic {topic}: {reason}")
        };
        match status {
            ReplyStatus::Ok => Ok(view),
            ReplyStatus::Failed => Err(Error::new(Status::RequestFailed, text("failed"))),
            ReplyStatus::Refused => Err(Error::new(Status::NotFound, text("refused"))),
            ReplyStatus::Departed | ReplyStatus::Silent => {
                Err(Error::new(Status::Timeout, text("did not answer")))
            }
        }
    }
}
