//! `share` and `unshare`: change a value that stays when the command has left.

use std::time::Duration;

use clap::Args;
use cluster_gossip::{Entry, ErrorKind, Node, SetOptions, Value};
use serde_json::json;

use crate::commands::common::input::Input;
use crate::commands::common::undo;
use crate::failure::{Failure, Outcome};
use crate::options::{Access, Options, positive_duration};
use crate::output::text::escape;
use crate::output::{Output, note};
use crate::session::access::{saving_member, transient_member, witness};
use crate::session::handoff::{Handoff, confirm};
use crate::session::saving::wait_for_any_disk;

/// The options of `share`.
#[derive(Args, Debug)]
pub struct NewValue {
    /// Key of the shared value. Shared values and entries have separate key spaces.
    key: String,
    #[command(flatten)]
    input: Input,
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

/// The option that chooses whose disk a change waits for.
#[derive(Args, Clone, Copy, Debug)]
pub struct Saving {
    /// Wait until the change is in the shared_file of the settings, instead of on a member's disk.
    #[arg(long)]
    pub wait_saved: bool,
}

impl Saving {
    /// Opens the member that makes the change.
    pub fn join(self, access: &Access) -> Outcome<Node> {
        if self.wait_saved { saving_member(access) } else { transient_member(access) }
    }

    /// Waits until the change is on a disk. Returns false, after a note, if no member has one.
    pub fn wait(self, node: &Node, timeout: Duration) -> Outcome<bool> {
        if self.wait_saved {
            let unsaved =
                |e| Failure::Other(format!("the change is in effect, but not saved: {e}"));
            return node.wait_saved(Some(timeout)).map(|()| true).map_err(unsaved);
        }
        let is_saved = wait_for_any_disk(node, timeout)?;
        if !is_saved {
            note(
                "note: the change is in effect, but no member reports a disk for shared values, so \
                 a restart of all members may undo it",
            );
        }
        Ok(is_saved)
    }
}

/// Writes a shared value.
pub fn share(options: &Options, out: &mut Output, new: &NewValue) -> Outcome {
    let access = &options.access;
    let keeps_type = !new.input.has_type() && !new.default;
    // Invalid input fails before the command connects, unless its type depends on the cluster.
    let value = (!keeps_type).then(|| new.input.read_first()).transpose()?;
    let witness = witness(access)?;
    let previous = witness.get_shared(&new.key).ok().flatten();
    let value = match (value, previous.as_ref().and_then(Entry::value)) {
        (Some(value), _) => value,
        (None, None) => new.input.read_first()?,
        (None, Some(Value::Text(_))) => new.input.read()?,
        (None, Some(current)) => new.input.read_like(&current)?,
    };
    let warning = previous.and_then(|previous| warning(access, new, &previous));
    let how = new.time.map_or_else(SetOptions::new, |time| SetOptions::new().ttl(time));
    let saved =
        publish(access, &witness, &new.key, (new.time, new.saving), |node| match new.default {
            true => node.share_default(&new.key, value),
            false => node.share_with(&new.key, value, how).map(Some),
        })?;
    let is_written = saved.is_some();
    if let Some(warning) = warning.filter(|_| is_written) {
        note(&warning);
    }
    let outcome = if is_written { "is shared" } else { "has a value or was deleted; unchanged" };
    let text = format!("{} {outcome}", escape(&new.key));
    out.result(&text, &json!({ "key": new.key, "shared": is_written, "saved": saved }))
}

/// The warning about a write that loses more of `previous` than the user probably intends.
fn warning(access: &Access, new: &NewValue, previous: &Entry) -> Option<String> {
    // Renewing a temporary value loses nothing.
    new.time.filter(|time| previous.ttl().is_none_or(|left| left > *time))?;
    Some(format!(
        "warning: the previous value of {} does not return when the new value expires.\n{}",
        escape(&new.key),
        undo::advice(access, previous, &previous.value()?)
    ))
}

/// Deletes a shared value.
pub fn unshare(options: &Options, out: &mut Output, key: &str, saving: Saving) -> Outcome {
    let access = &options.access;
    let saved = publish(access, &witness(access)?, key, (None, saving), |node| {
        node.unshare(key).map(Some)
    })?;
    let text = format!("{} is no longer shared", escape(key));
    out.result(&text, &json!({ "key": key, "shared": false, "saved": saved }))
}

/// Makes a change as a member, and leaves when the others will keep it. Returns whether the
/// change is on a disk, or `None` if `write` has changed nothing.
pub(super) fn publish(
    access: &Access,
    witness: &Node,
    key: &str,
    (ttl, saving): (Option<Duration>, Saving),
    write: impl FnOnce(&Node) -> cluster_gossip::Result<Option<u64>>,
) -> Outcome<Option<bool>> {
    let (node, timeout) = (saving.join(access)?, access.timeout);
    let mut handoff = Handoff::new(witness, &node);
    let outcome = match handoff.track(key, ttl, || write(&node)) {
        Ok(Some(seq)) => confirm(&node, seq, timeout).map(|()| true),
        Ok(None) => Ok(false),
        Err(e) if e.kind() == ErrorKind::NotFound => Err(Failure::NotFound(e.message().into())),
        Err(error) => Err(error.into()),
    };
    let must_save = matches!(outcome, Ok(true)) || saving.wait_saved;
    let saved = must_save.then(|| saving.wait(&node, timeout));
    let left = node.leave(None);
    let is_written = outcome?;
    // A newcomer gets the change only from a member that carries it, and the next command of a
    // script is one. The change is safe already, so a late heir is no failure.
    let handed_off = left.map_err(Failure::from).and_then(|()| handoff.wait(timeout));
    let saved = saved.transpose()?;
    handed_off?;
    Ok(saved.filter(|_| is_written))
}
