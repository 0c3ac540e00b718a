//! `share` and `unshare`: change a value that stays when the command has left.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use clap::Args;
use cluster_gossip::{ErrorKind, Holders, Node, SetOptions};
use serde_json::json;

use crate::access::{member, saving_member, witness};
use crate::change::value;
use crate::failure::{Failure, Outcome};
use crate::options::{Kind, Options, positive_duration};
use crate::output::Output;
use crate::text::escape;

/// The entry by which a member shows that it can inherit shared values.
const HEIR_KEY: &str = "cluster:shares";

/// The prefix of the entries that carry shared values.
const COPY_PREFIX: &str = "cluster:=";

/// Interval at which the entries of others are looked at.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

/// Time for one heir to confirm, before the next one is tried.
const HEIR_TIMEOUT: Duration = Duration::from_secs(1);

/// The options of `share`.
#[derive(Args, Debug)]
pub struct NewValue {
    /// Key of the shared value. Shared values and entries have separate key spaces.
    key: String,
    /// Value to write, parsed according to --type.
    #[arg(allow_hyphen_values = true)]
    value: String,
    /// Type of the value, as applications will read it.
    #[arg(short = 't', long = "type", value_enum, default_value = "text")]
    kind: Kind,
    /// Time to live (TTL) of the value, such as 90s or 1h.
    #[arg(long = "for", visible_alias = "ttl", value_name = "TIME")]
    #[arg(value_parser = positive_duration)]
    time: Option<Duration>,
    /// Write a default, which changes nothing if the key has a value or was deleted.
    #[arg(long, conflicts_with = "time")]
    default: bool,
    #[command(flatten)]
    saving: Saving,
}

/// The option of `share` and `unshare` that makes a change durable.
#[derive(Args, Clone, Copy, Debug)]
pub struct Saving {
    /// Also save the change to the shared_file of the settings, and wait until it is on disk.
    #[arg(long)]
    wait_saved: bool,
}

/// Writes a shared value.
pub fn share(options: &Options, out: &mut Output, new: &NewValue) -> Outcome {
    let value = value(new.kind, &new.value)?;
    let how = new.time.map_or_else(SetOptions::new, |time| SetOptions::new().ttl(time));
    let is_written =
        publish(options, &new.key, (new.time, new.saving), |node| match new.default {
            true => node.share_default(&new.key, value),
            false => node.share_with(&new.key, value, how).map(Some),
        })?;
    let outcome = if is_written { "is shared" } else { "has a value or was deleted; unchanged" };
    let text = format!("{} {outcome}", escape(&new.key));
    out.result(&text, &json!({ "key": new.key, "shared": is_written }))
}

/// Deletes a shared value.
pub fn unshare(options: &Options, out: &mut Output, key: &str, saving: Saving) -> Outcome {
    publish(options, key, (None, saving), |node| node.unshare(key).map(Some))?;
    let text = format!("{} is no longer shared", escape(key));
    out.result(&text, &json!({ "key": key, "shared": false }))
}

/// Makes a change as a member, and leaves when the others will keep it. Returns whether
/// `write` has changed something.
fn publish(
    options: &Options,
    key: &str,
    (ttl, saving): (Option<Duration>, Saving),
    write: impl FnOnce(&Node) -> cluster_gossip::Result<Option<u64>>,
) -> Outcome<bool> {
    let (witness, timeout) = (witness(&options.access)?, options.access.timeout);
    let node = if saving.wait_saved { saving_member } else { member }(&options.access)?;
    let (own_id, former) = (node.id().to_owned(), copies(&witness, key)?);
    let written = Instant::now();
    let outcome = match write(&node) {
        Ok(Some(seq)) => confirm(&node, seq, timeout).map(|()| true),
        Ok(None) => Ok(false),
        Err(e) if e.kind() == ErrorKind::NotFound => Err(Failure::NotFound(e.message().into())),
        Err(error) => Err(error.into()),
    };
    let saved = if saving.wait_saved { node.wait_saved(Some(timeout)) } else { Ok(()) };
    let left = node.leave(None);
    let is_written = outcome?;
    saved.map_err(|e| Failure::Other(format!("the change is shared, but not saved: {e}")))?;
    left?;
    // A newcomer gets the change only from a member that carries it, and the next command of a
    // script is one. The change is safe already, so a late heir is no failure.
    let start = Instant::now();
    while is_written && start.elapsed() < timeout && ttl.is_none_or(|ttl| written.elapsed() < ttl) {
        if copies(&witness, key)?.difference(&former).any(|(id, _)| *id != own_id) {
            break;
        }
        std::thread::sleep(LOOK_INTERVAL);
    }
    Ok(is_written)
}

/// The members that carry a version of a key, with the sequence numbers of their copies.
fn copies(node: &Node, key: &str) -> Outcome<BTreeSet<(String, u64)>> {
    let entries = node.get(format!("{COPY_PREFIX}{key}").as_str())?;
    Ok(entries.iter().map(|entry| (entry.member().to_owned(), entry.seq())).collect())
}

/// Waits until a majority holds the change, and a member that can inherit it.
fn confirm(node: &Node, seq: u64, timeout: Duration) -> Outcome {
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
                exits\nMembers running a release without shared values cannot keep it. Upgrade one \
                of them, or run `cluster-gossip agent`.";
    Err(last_error.map_or_else(|| Failure::Other(text.into()), |error| unsure(error.message())))
}
