//! Consensus checks in the Rust API.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::error::{Result, Status};
use crate::model::event::kind;
use crate::model::keys::check_key;
use crate::runtime::api::change_stream::Changes;
use crate::runtime::api::entry::Entry;
use crate::runtime::api::node::{Node, next_subscription};
use crate::runtime::api::subscription::Subscription;
use crate::runtime::api::turn::in_turn;
use crate::runtime::api::watch::{self, Reached, Watch};
use crate::runtime::host::clock;
use crate::runtime::host::panics::caught;
use crate::store::consensus::{KeyPart, Part, Voters};
use crate::store::entries::entry::EntryView;
use crate::store::events::Event;

type Compute = Arc<dyn Fn(&Entry) -> Option<Vec<u8>> + Send + Sync>;

/// A key, and the part of its value that must agree.
#[derive(Clone)]
struct Term {
    key: String,
    /// Field numbers, if a field of the value must agree.
    field: Option<String>,
}

/// What all members must agree on, for [`Node::consensus`].
///
/// Alive and suspected members count, this node included; leaving and banned members do not. All
/// that count must have the entry.
///
/// ```
/// # use cluster_gossip::Agreement;
/// // The same value under "schema".
/// let whole = Agreement::on("schema");
/// // Field 1 of each member's own message is the hash of the members that all see.
/// let part = Agreement::on_field("ready", "1").and_field("cluster:topology", "1");
/// // All members with the tag role=web agree, and they are at least three.
/// let some = Agreement::on("schema").tag("role", "web").members_min(3);
/// ```
#[derive(Clone)]
#[must_use]
pub struct Agreement {
    /// Empty: the topology.
    terms: Vec<Term>,
    compute: Option<Compute>,
    voters: Voters,
}

impl Agreement {
    fn of(terms: Vec<Term>) -> Agreement {
        Agreement { terms, compute: None, voters: Voters::default() }
    }

    /// The value under `key`: type and bytes. JSON compares by value.
    pub fn on(key: impl Into<String>) -> Agreement {
        Agreement::of(vec![Term { key: key.into(), field: None }])
    }

    /// A field of the message under `key`, named by field numbers: `1.3` is field 3 of the message
    /// in field 1. Plain values except JSON have field 1. Fields agree only if they are equal under
    /// every schema; see `docs/agreement.md`.
    pub fn on_field(key: impl Into<String>, field: impl Into<String>) -> Agreement {
        Agreement::of(vec![Term { key: key.into(), field: Some(field.into()) }])
    }

    /// The result of `part` for the entry under `key`; `None` prevents agreement. `part` is called
    /// once for each new entry, on the thread for callbacks.
    pub fn computed(
        key: impl Into<String>,
        part: impl Fn(&Entry) -> Option<Vec<u8>> + Send + Sync + 'static,
    ) -> Agreement {
        Agreement { compute: Some(Arc::new(part)), ..Agreement::on(key) }
    }

    /// The present members: all see the same ones as this node. Needs the setting
    /// [`topology_members`](crate::Config::topology_members) in large clusters.
    pub fn topology() -> Agreement {
        Agreement::of(Vec::new())
    }

    /// The value under another key must be the same as well.
    pub fn and(mut self, key: impl Into<String>) -> Agreement {
        self.terms.push(Term { key: key.into(), field: None });
        self
    }

    /// A field under another key must be the same as well; see [`Agreement::on_field`].
    pub fn and_field(mut self, key: impl Into<String>, field: impl Into<String>) -> Agreement {
        self.terms.push(Term { key: key.into(), field: Some(field.into()) });
        self
    }

    /// There is no agreement between fewer members than this.
    pub fn members_min(mut self, members: usize) -> Agreement {
        self.voters.min = members;
        self
    }

    /// Only members with this tag count.
    pub fn tag(mut self, name: impl Into<String>, value: impl Into<String>) -> Agreement {
        self.voters.tag = Some((name.into(), value.into()));
        self
    }

    /// The keys, with the parts that must agree.
    fn keys(&self) -> Result<Vec<KeyPart>> {
        let mut keys = Vec::with_capacity(self.terms.len());
        for (at, term) in self.terms.iter().enumerate() {
            check_key(&term.key)?;
            let part = match &term.field {
                Some(field) => watch::field(field)?,
                None if at == 0 && self.compute.is_some() => Part::Host,
                None => Part::Whole,
            };
            keys.push(KeyPart { key: term.key.clone(), part });
        }
        Ok(keys)
    }
}

impl From<&str> for Agreement {
    fn from(key: &str) -> Agreement {
        Agreement::on(key)
    }
}

impl From<String> for Agreement {
    fn from(key: String) -> Agreement {
        Agreement::on(key)
    }
}

impl fmt::Debug for Agreement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys: Vec<&str> = self.terms.iter().map(|term| term.key.as_str()).collect();
        f.debug_struct("Agreement").field("keys", &keys).finish_non_exhaustive()
    }
}

/// Watches whether all members agree; made by [`Node::consensus`]. Dropping it ends the watch;
/// until then it keeps the node open.
///
/// The result is what this node sees at one moment. Another member may see another result at the
/// same time, and any member may change its value right after. It is no lock and no vote.
///
/// It costs nothing while nothing changes, and ends at once when this node sets another value.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let schema = node.consensus("schema")?;
/// node.set("schema", 2)?;
/// assert_eq!(schema.wait(None)?.value(), Some(2.into()));
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[must_use = "dropping it ends the watch"]
pub struct Consensus {
    node: Node,
    watch: Watch,
    /// Calls the function that computes parts of entries.
    computing: Option<Subscription>,
}

impl Consensus {
    /// The present agreement: an entry with the agreed value, of this node if it counts. `None` if
    /// the members do not agree.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn entry(&self) -> Result<Option<Entry>> {
        let agreement = self.present()?;
        Ok(agreement.map(|(round, view)| {
            self.watch.note_read(round);
            Entry::new(view)
        }))
    }

    /// Waits until all members agree. `timeout` `None` waits without limit.
    ///
    /// # Errors
    /// `Timeout`: the message names the members that disagree or lack the key. `Limit`: the cluster
    /// is too large for its topology. `Left`, `Banned`, `Failed`, `Closed`. `WouldDeadlock` inside
    /// a callback of the node, for [`Agreement::computed`].
    pub fn wait(&self, timeout: Option<Duration>) -> Result<Entry> {
        self.received(self.node.wait_watch_explained(&self.watch, false, timeout)?)
    }

    /// Waits for the next agreement, on another value, or again on the same after it was lost: one
    /// that no call of this object has returned yet.
    ///
    /// # Errors
    /// Those of [`Consensus::wait`].
    pub fn wait_next(&self, timeout: Option<Duration>) -> Result<Entry> {
        self.received(self.node.wait_watch_explained(&self.watch, true, timeout)?)
    }

    /// [`Consensus::wait`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Consensus::wait`] but `Timeout`.
    pub async fn wait_async(&self) -> Result<Entry> {
        self.received(in_turn(self.node.wait_watch_async(&self.watch, false)).await?)
    }

    /// [`Consensus::wait_next`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Consensus::wait`] but `Timeout`.
    pub async fn wait_next_async(&self) -> Result<Entry> {
        self.received(in_turn(self.node.wait_watch_async(&self.watch, true)).await?)
    }

    fn present(&self) -> Result<Option<(u64, EntryView)>> {
        Ok(self.watch.check()?.agreement(self.node.current_store(false)?, clock::now(), 0))
    }

    fn received(&self, (round, view): Reached) -> Result<Entry> {
        self.watch.note_read(round);
        // A check always gives an entry.
        view.map(Entry::new).ok_or_else(|| Status::NotFound.into())
    }

    /// Events when agreement is reached, changes its value and is lost:
    /// [`Event::ConsensusReached`](crate::Event::ConsensusReached) and the two after it. A slow
    /// reader gets the latest. They end when this object is dropped.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn changes(&self) -> Result<Changes> {
        self.node.changes_raw(watch::events(self.watch.id, kind::CONSENSUS))
    }
}

impl Drop for Consensus {
    fn drop(&mut self) {
        self.node.end_watch(&self.watch);
    }
}

impl fmt::Debug for Consensus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Consensus")
            .field("entry", &self.present().map(|found| found.map(|(_, view)| Entry::new(view))))
            .field("is_computed", &self.computing.is_some())
            .finish_non_exhaustive()
    }
}

/// Consensus.
impl Node {
    /// Watches whether all members agree on a value, or on a part of it; see [`Agreement`].
    ///
    /// ```
    /// # use cluster_gossip::{Config, Node};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// let consensus = node.consensus("schema")?;
    /// assert!(consensus.entry()?.is_none());
    /// node.set("schema", 2)?;
    /// assert_eq!(consensus.wait(None)?.value(), Some(2.into()));
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// `InvalidKey`; `InvalidArgument` (no path of field numbers); as [`Node::get`].
    pub fn consensus(&self, on: impl Into<Agreement>) -> Result<Consensus> {
        let agreement = on.into();
        let mut keys = agreement.keys()?.into_iter();
        let id = next_subscription();
        let watch = self.watch_consensus(id, agreement.voters, keys.next())?;
        let mut consensus = Consensus { node: self.clone(), watch, computing: None };
        let check = consensus.watch.check()?.clone();
        for key in keys {
            check.add_key(self.store()?, clock::now(), key);
        }
        if let Some(compute) = agreement.compute {
            let subscription = next_subscription();
            let (store, of) = (self.shared().store.clone(), check.clone());
            let answer = Box::new(move |_: &Event| {
                let mut panic = None;
                for view in of.asked(clock::now()) {
                    // One entry must not keep the others from being computed.
                    let part = caught(|| compute(&Entry::new(view.clone())));
                    let part = part.unwrap_or_else(|text| {
                        panic = Some(text);
                        None
                    });
                    of.answer(&store, &view.entry, part.as_deref());
                }
                if let Some(text) = panic {
                    panic!("the function that computes parts panicked: {text}");
                }
            });
            self.subscribe_raw_callback(watch::events(id, kind::ASKED), subscription, answer)
                .map_err(|(error, _)| error)?;
            consensus.computing = Some(Subscription::new(self.shared().clone(), subscription));
            check.ask_again(self.store()?);
        }
        Ok(consensus)
    }
}
