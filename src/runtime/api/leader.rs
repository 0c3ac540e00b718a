//! Elections in the Rust API.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use crate::error::{Result, Status};
use crate::model::LeaderOptions;
use crate::runtime::api::loops::Caller;
use crate::runtime::api::member::Member;
use crate::runtime::api::node::{Node, next_subscription};
use crate::runtime::api::turn::in_turn;
use crate::runtime::api::watch::Watch;
use crate::runtime::host::clock;
use crate::store::goal::Goal;
use crate::store::leaders::{self, leader_of};

/// This node as a candidate in one election: a leader job whose terms you take one by one.
///
/// The work counts as running from [`Candidate::lead`] until its next call, or until the candidate
/// is dropped. Dropping it resigns at once, so stop the work first.
///
/// ```
/// # use cluster_gossip::{Config, LeaderOptions, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let candidate = node.candidate("cron", LeaderOptions::new())?;
/// let lead = candidate.lead(None)?;
/// if lead.is_held() {
///     println!("working in term {}", lead.term());
/// }
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Debug)]
#[must_use]
pub struct Candidate {
    pub(super) node: Node,
    pub(super) watch: Watch,
}

/// One term in which this node leads. It ends with the lease, or when its [`Candidate`] is dropped.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Lead<'a> {
    pub(super) candidate: &'a Candidate,
    pub(super) term: u64,
}

/// The candidates under one name, as a node saw them at one time.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Election {
    /// The name.
    pub name: String,
    /// The present candidate with the highest term, and that term.
    pub leader: Option<(Member, u64)>,
    /// The present candidates with their options, ordered by member id.
    pub candidates: Vec<(Member, LeaderOptions)>,
}

/// Leaders.
impl Node {
    /// Stands as a candidate under a name of 1 to 242 bytes. `docs/leader.md` has the guarantees.
    ///
    /// # Errors
    /// `InvalidArgument`: the name or the options, or this node stands under the name already.
    /// `BadSetting`: another candidate has other options. `Limit`: more than 64 names. `Observer`,
    /// `Left`, `Banned`, and those of [`Node::get`].
    pub fn candidate(&self, name: &str, options: LeaderOptions) -> Result<Candidate> {
        let watch = self.watch_leader(next_subscription(), name, options)?;
        Ok(Candidate { node: self.clone(), watch })
    }

    /// The present member with the highest term under a name. It is a hint: only the leader itself
    /// knows whether its lease still runs.
    ///
    /// # Errors
    /// `NotReady`: the node is not synced. `InvalidArgument`: the name. Those of [`Node::get`].
    pub fn leader(&self, name: &str) -> Result<Option<Member>> {
        let now = clock::now();
        Ok(self.current_store(false)?.leader(now, name)?.map(|view| Member::new(view, now)))
    }

    /// All names under which present members stand, in order.
    ///
    /// # Errors
    /// Those of [`Node::leader`].
    pub fn elections(&self) -> Result<Vec<Election>> {
        let now = clock::now();
        let member = |one: &leaders::Candidate| Member::new(one.member.clone(), now);
        let election = |(name, all): (String, Vec<leaders::Candidate>)| Election {
            name,
            leader: leader_of(&all).map(|leader| (member(leader), leader.term)),
            candidates: all.iter().map(|one| (member(one), one.options)).collect(),
        };
        Ok(self.current_store(false)?.elections(now)?.into_iter().map(election).collect())
    }
}

impl Candidate {
    /// Waits until this node leads. `timeout` `None` waits without limit. After a lease is lost the
    /// node stays a candidate, so call it again.
    ///
    /// # Errors
    /// `Timeout`: the message says who leads, or what is missing. `BadSetting`: the node has found
    /// a candidate with other options when it was synced. `Left`, `Banned`, `Failed`, `Closed`.
    pub fn lead(&self, timeout: Option<Duration>) -> Result<Lead<'_>> {
        let seat = self.watch.seat()?;
        self.node.note_holder(seat, Caller::thread());
        self.lead_of(self.node.next_term(seat, timeout, true)?)
    }

    /// [`Candidate::lead`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Candidate::lead`] but `Timeout`.
    pub async fn lead_async(&self) -> Result<Lead<'_>> {
        let seat = self.watch.seat()?;
        let holder = poll_fn(|context| Poll::Ready(Caller::task(context.waker()))).await;
        self.node.note_holder(seat, holder);
        self.lead_of(in_turn(self.node.next_term_async(seat)).await?)
    }

    fn lead_of(&self, term: Option<u64>) -> Result<Lead<'_>> {
        Ok(Lead { candidate: self, term: term.ok_or(Status::Left)? })
    }
}

impl Drop for Candidate {
    fn drop(&mut self) {
        self.node.end_watch(&self.watch);
    }
}

impl Lead<'_> {
    /// Grows from one leader to the next. Give it to your database, so that it can refuse the
    /// writes of a former leader.
    pub fn term(&self) -> u64 {
        self.term
    }

    /// Time for which this node surely leads; zero if the term has ended. Reads the clock, so it is
    /// right after a pause.
    pub fn left(&self) -> Duration {
        let held = self.candidate.node.leads(&self.candidate.watch).ok().flatten();
        held.filter(|(term, _)| *term == self.term).map_or(Duration::ZERO, |(_, left)| left)
    }

    /// Whether the term still runs.
    pub fn is_held(&self) -> bool {
        !self.left().is_zero()
    }

    /// Restarts the [watchdog](crate::JobOptions::watchdog()). Does nothing without a watchdog, or
    /// after the term.
    pub fn report_progress(&self) {
        if let (Ok(_), Ok(seat)) = (self.candidate.node.store(), self.candidate.watch.seat()) {
            seat.report_progress(clock::now(), self.term);
        }
    }

    /// Waits until the term has ended. Returns false if `timeout` has passed first.
    pub fn wait_end(&self, timeout: Option<Duration>) -> bool {
        let waited = self.candidate.node.wait_term_end(&self.candidate.watch, self.term, timeout);
        !waited.is_err_and(|error| error.status() == Status::Timeout)
    }

    /// Completes when the term has ended.
    pub async fn ended(&self) {
        // An error ends the term too.
        let _ = self.candidate.node.wait_async(Goal::TermEnd(self.term)).await;
    }

    /// Runs `work` while the term lasts. Returns `None`, and drops `work`, if the term ends first.
    pub async fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let (mut work, mut ended) = (pin!(work), pin!(self.ended()));
        poll_fn(|context| {
            if ended.as_mut().poll(context).is_ready() || !self.is_held() {
                return Poll::Ready(None);
            }
            work.as_mut().poll(context).map(Some)
        })
        .await
    }
}
