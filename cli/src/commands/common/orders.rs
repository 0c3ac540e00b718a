//! What `drain` and `schedules` share: an order with its author, and the wait for confirmations.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant, SystemTime};

use cluster_gossip::{MemberStatus, Node, ORDER_TEXT_MAX, Order, SetOptions, Value};

use crate::commands::share::{Saving, publish};
use crate::failure::Outcome;
use crate::options::Access;
use crate::output::author;
use crate::output::directory::Directory;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Maximum number of members that an error names.
const NAMED_MAX: usize = 20;

/// Why a member that has the order does not confirm it.
pub const SILENT: &str = "has not confirmed; it is stalled or cut off, or runs an older release";

/// Checks the value of `--reason`.
pub fn reason(text: &str) -> Result<String, String> {
    if text.chars().count() > ORDER_TEXT_MAX || text.contains(char::is_control) {
        return Err(format!("expected one line of at most {ORDER_TEXT_MAX} characters"));
    }
    Ok(text.to_owned())
}

/// An order that this user gives now.
pub fn new(action: &str, reason: Option<&str>) -> Order {
    let at = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64;
    let reason = reason.unwrap_or_default().to_owned();
    Order { action: action.to_owned(), by: author::current(), reason, at }
}

/// Stores an order as `share` stores a value.
pub fn store(
    access: &Access,
    witness: &Node,
    (key, order): (&str, &Order),
    ttl: Option<Duration>,
) -> Outcome {
    let how = ttl.map_or_else(SetOptions::new, |ttl| SetOptions::new().ttl(ttl));
    let value = Value::Json(order.clone().encode());
    let write = |node: &Node| node.share_with(key, value, how).map(Some);
    publish(access, witness, key, (ttl, Saving { wait_saved: false }), write).map(drop)
}

/// Deletes an order as `unshare` deletes a value.
pub fn delete(access: &Access, witness: &Node, key: &str) -> Outcome {
    let write = |node: &Node| node.unshare(key).map(Some);
    publish(access, witness, key, (None, Saving { wait_saved: false }), write).map(drop)
}

/// The members that have yet to confirm an order, each with the reason.
pub type Pending = BTreeMap<String, &'static str>;

/// Waits until `pending` is empty. After `timeout`, returns a line for each missing member.
///
/// A member of `affected` that is declared dead first still counts, because it may be running
/// behind a partition.
pub fn await_members(
    witness: &Node,
    timeout: Duration,
    affected: impl IntoIterator<Item = String>,
    mut pending: impl FnMut() -> Outcome<Pending>,
) -> Outcome<Option<String>> {
    let (start, mut unconfirmed) = (Instant::now(), BTreeSet::from_iter(affected));
    loop {
        let mut missing = pending()?;
        for member in witness.all_members()? {
            if member.status() == MemberStatus::Dead && unconfirmed.contains(member.id()) {
                let why = "was declared dead before it confirmed";
                missing.entry(member.id().to_owned()).or_insert(why);
            }
        }
        if missing.is_empty() {
            return Ok(None);
        }
        if start.elapsed() >= timeout {
            return Ok(Some(lines(&Directory::read(witness)?, &missing)));
        }
        unconfirmed = missing.into_keys().collect();
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn lines(directory: &Directory, missing: &Pending) -> String {
    let line = |(id, why): (&String, &&str)| format!("\n{} {why}", directory.label(id));
    let mut text: String = missing.iter().take(NAMED_MAX).map(line).collect();
    if missing.len() > NAMED_MAX {
        text += &format!("\nand {} more", missing.len() - NAMED_MAX);
    }
    text
}
