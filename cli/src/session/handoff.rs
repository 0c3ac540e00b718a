//! Checks that changes to shared values outlive the command that has made them.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use cluster_gossip::{Holders, Node};

use crate::failure::{Failure, Outcome};

/// The entry by which a member shows that it can inherit shared values.
const HEIR_KEY: &str = "cluster:shares";

/// The prefix of the entries that carry shared values.
const COPY_PREFIX: &str = "cluster:=";

/// Interval at which the entries of others are looked at.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

/// Time for one heir to confirm, before the next one is tried.
const HEIR_TIMEOUT: Duration = Duration::from_secs(1);

/// Follows, through an observer, how other members republish the changes of a departed writer.
pub struct Handoff<'a> {
    witness: &'a Node,
    writer: &'a Node,
    pending: Vec<Pending<'a>>,
}

struct Pending<'a> {
    key: &'a str,
    /// The copies from before the change.
    former: BTreeSet<(String, u64)>,
    expires: Option<Instant>,
}

impl<'a> Handoff<'a> {
    pub fn new(witness: &'a Node, writer: &'a Node) -> Handoff<'a> {
        Handoff { witness, writer, pending: Vec::new() }
    }

    /// Calls `write`, which returns a sequence number if it has changed `key`.
    pub fn track(
        &mut self,
        key: &'a str,
        ttl: Option<Duration>,
        write: impl FnOnce() -> cluster_gossip::Result<Option<u64>>,
    ) -> cluster_gossip::Result<Option<u64>> {
        let former = copies(self.witness, key)?;
        let expires = ttl.and_then(|ttl| Instant::now().checked_add(ttl));
        Ok(write()?.inspect(|_| self.pending.push(Pending { key, former, expires })))
    }

    /// Waits for the handoff. Returns the keys that are left after `timeout` without progress.
    pub fn wait(mut self, timeout: Duration) -> Outcome<Vec<&'a str>> {
        let mut last_progress = Instant::now();
        while !self.pending.is_empty() && last_progress.elapsed() < timeout {
            std::thread::sleep(LOOK_INTERVAL);
            for change in std::mem::take(&mut self.pending) {
                let copies = copies(self.witness, change.key)?;
                if copies.difference(&change.former).any(|(id, _)| id != self.writer.id())
                    || change.expires.is_some_and(|at| at <= Instant::now())
                {
                    last_progress = Instant::now();
                } else {
                    self.pending.push(change);
                }
            }
        }
        Ok(self.pending.iter().map(|change| change.key).collect())
    }
}

/// The members that carry a version of a key, with the sequence numbers of their copies.
fn copies(node: &Node, key: &str) -> cluster_gossip::Result<BTreeSet<(String, u64)>> {
    let entries = node.get(format!("{COPY_PREFIX}{key}").as_str())?;
    Ok(entries.iter().map(|entry| (entry.member().to_owned(), entry.seq())).collect())
}

/// Waits until a majority holds the change, and a member that can inherit it.
pub fn confirm(node: &Node, seq: u64, timeout: Duration) -> Outcome {
    let unsure = |why: &str| {
        Failure::Other(format!("the change is not confirmed, but may still take effect: {why}"))
    };
    node.wait_held(seq, Holders::Majority, Some(timeout)).map_err(|e| unsure(e.message()))?;
    let (start, mut turn, mut last_error) = (Instant::now(), 0, None);
    loop {
        let mut heirs = node.get(HEIR_KEY)?;
        heirs.retain(|entry| entry.member() != node.id());
        if !heirs.is_empty() {
            let heir = Holders::Members(vec![heirs[turn % heirs.len()].member().to_owned()]);
            match node.wait_held(seq, heir, Some(HEIR_TIMEOUT)) {
                Ok(()) => return Ok(()),
                Err(error) => (turn, last_error) = (turn + 1, Some(error)),
            }
        }
        if start.elapsed() >= timeout {
            break;
        }
        std::thread::sleep(LOOK_INTERVAL);
    }
    let text = "no other member can keep the change, so it is lost when this command \
                exits\nStart a member that stays, such as `cluster-gossip agent`.";
    Err(last_error.map_or_else(|| Failure::Other(text.into()), |error| unsure(error.message())))
}
