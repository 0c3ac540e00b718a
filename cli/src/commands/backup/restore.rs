//! `restore`: writes the values of a backup to the cluster.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use cluster_gossip::Node;
use serde_json::{Value, json};

use super::format::{Backup, Record};
use super::plan::{Change, plan};
use super::save::synced_observer;
use super::undo;
use crate::commands::common::input::{invalid, read_all};
use crate::commands::common::undo::restore_advice;
use crate::commands::share::Saving;
use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::text::escape;
use crate::output::{Output, count_of, note};
use crate::session::access::flush_and_leave;
use crate::session::handoff::{Handoff, confirm};
use crate::session::interrupt::Interrupt;

/// The arguments of `restore`.
#[derive(Args, Debug)]
pub struct Restore {
    /// File written by `backup`, or `-` for standard input.
    file: PathBuf,
    /// Restore only the keys that start with PREFIX.
    #[arg(long)]
    prefix: Option<String>,
    /// Also delete the keys that are not in the backup, within its prefix and --prefix.
    #[arg(long)]
    prune: bool,
    /// Give values the TTL that they had left in the backup, instead of their original expiry time.
    #[arg(long)]
    resume_ttl: bool,
    /// Save the replaced values to this file, instead of a new file beside the backup.
    #[arg(long, value_name = "FILE")]
    undo_file: Option<PathBuf>,
    /// Validate the file and list the changes, without making them.
    #[arg(long, conflicts_with = "wait_saved")]
    dry_run: bool,
    #[command(flatten)]
    saving: Saving,
}

/// The part of a backup that is to be restored.
struct Selection {
    values: BTreeMap<String, Record>,
    expired: Vec<String>,
}

impl Selection {
    fn new(backup: Backup, prefix: &str, resume_ttl: bool) -> Selection {
        let elapsed = backup.created.elapsed().ok().filter(|_| !resume_ttl).unwrap_or_default();
        let mut selection = Selection { values: BTreeMap::new(), expired: Vec::new() };
        for (key, record) in backup.values.into_iter().filter(|(key, _)| key.starts_with(prefix)) {
            match record.ttl.map(|ttl| ttl.saturating_sub(elapsed)) {
                Some(Duration::ZERO) => selection.expired.push(key),
                ttl => drop(selection.values.insert(key, Record { ttl, ..record })),
            }
        }
        selection
    }
}

/// Restores a backup.
pub fn restore(options: &Options, out: &mut Output, args: &Restore) -> Outcome {
    let backup = Backup::parse(&read_all(&args.file)?)
        .map_err(|why| invalid(&args.file, format!("{why}; nothing was changed")))?;
    let prefix = common_scope(&backup.prefix, args.prefix.as_deref().unwrap_or_default())?;
    let witness = synced_observer(&options.access)?;
    let cluster = witness.setting("cluster")?;
    if cluster != backup.cluster {
        note(&format!("note: the backup is of cluster {:?}, not {cluster:?}", backup.cluster));
    }
    let node = if args.dry_run { witness.clone() } else { args.saving.join(&options.access)? };
    let keys = backup.keys.clone();
    let is_pruned = |key: &str| {
        args.prune && key.starts_with(&prefix) && keys.as_ref().is_none_or(|all| all.contains(key))
    };
    let selection = Selection::new(backup.without_schedules(), &prefix, args.resume_ttl);
    let changes =
        plan(&node, &selection.values, is_pruned).inspect_err(|_| drop(node.leave(None)))?;
    if keys.is_none() {
        warn_if_all_pruned(&selection, &changes, &prefix);
    }
    let mut json = json!({ "dry_run": args.dry_run });
    if !args.dry_run && !changes.is_empty() {
        let file = undo::save(cluster, &changes, &args.file, args.undo_file.as_deref())
            .inspect_err(|_| drop(node.leave(None)))?;
        // Printed first, because a restore that fails halfway needs the undo too.
        let advice = restore_advice(&options.access, &file);
        note(&format!("restoring {}. {advice}", count_of(changes.len() as u64, "key")));
        json["undo_file"] = file.display().to_string().into();
    }
    if !args.dry_run {
        let saved = apply(&node, &witness, &changes, args.saving, options.access.timeout)?;
        json["saved"] = saved.into();
    }
    report(out, &selection, &changes, json)
}

/// Warns if no existing key is in the backup, which suggests an empty or unrelated file.
fn warn_if_all_pruned(selection: &Selection, changes: &[Change], prefix: &str) {
    let deleted = changes.iter().filter(|change| change.record.is_none()).count();
    let created = changes.iter().filter(|change| change.previous.is_none()).count();
    if deleted > 0 && created == selection.values.len() {
        let scope = if prefix.is_empty() { String::new() } else { format!(" under {prefix:?}") };
        note(&format!(
            "warning: --prune deletes every existing shared value{scope} ({deleted} in all), \
             because the backup has none of their keys. Check that this is the right file"
        ));
    }
}

/// The prefix of the keys that both the backup and the option select.
fn common_scope(saved: &str, chosen: &str) -> Outcome<String> {
    match (saved.starts_with(chosen), chosen.starts_with(saved)) {
        (true, _) => Ok(saved.to_owned()),
        (_, true) => Ok(chosen.to_owned()),
        _ => Err(Failure::Usage(format!(
            "--prefix {chosen:?} selects nothing, because the backup covers only {saved:?}"
        ))),
    }
}

/// Makes the changes, and leaves once other members have taken all of them over. Returns whether
/// they are on a disk, or `None` if there was nothing to change.
fn apply(
    node: &Node,
    witness: &Node,
    changes: &[Change],
    saving: Saving,
    timeout: Duration,
) -> Outcome<Option<bool>> {
    // Ctrl-C must not leave half a restore behind. Every wait below has a timeout.
    Interrupt::catch()?;
    let mut handoff = Handoff::new(witness, node);
    let mut write_all = || {
        let mut last = None;
        for change in changes {
            let ttl = change.record.as_ref().and_then(|record| record.ttl);
            last = handoff.track(&change.key, ttl, || change.apply(node))?.or(last);
        }
        last.map_or(Ok(()), |seq| confirm(node, seq, timeout))
    };
    let written = write_all();
    let must_save = written.is_ok() && (!changes.is_empty() || saving.wait_saved);
    let saved = must_save.then(|| saving.wait(node, timeout));
    // The handoff below is the stronger proof, so an unacknowledged departure is no failure.
    let _ = flush_and_leave(node, timeout);
    let why = match written.and_then(|()| handoff.wait(timeout)).as_deref() {
        Ok([]) => return saved.transpose(),
        Ok(keys @ [first, ..]) => format!(
            "no member has taken over {}, such as {first:?}",
            count_of(keys.len() as u64, "key")
        ),
        Err(failure) => failure.text().unwrap_or_default().to_owned(),
    };
    Err(Failure::Other(format!(
        "the restore may be incomplete: {why}\nCheck the members' health and limits, and repeat it."
    )))
}

fn report(out: &mut Output, selection: &Selection, changes: &[Change], mut json: Value) -> Outcome {
    let [mut created, mut updated, mut deleted] = [const { Vec::new() }; 3];
    for change in changes {
        match (&change.record, change.previous.is_some()) {
            (None, _) => deleted.push(&change.key),
            (Some(_), true) => updated.push(&change.key),
            (Some(_), false) => created.push(&change.key),
        }
    }
    updated.sort();
    let unchanged = selection.values.len() - created.len() - updated.len();
    let expired = selection.expired.iter().collect();
    let groups =
        [("created", created), ("updated", updated), ("deleted", deleted), ("expired", expired)];
    json["unchanged"] = unchanged.into();
    let dry_run = json["dry_run"] == true;
    let (mut list, mut counts) = (String::new(), String::new());
    for (word, keys) in groups {
        list.extend(keys.iter().map(|key| format!("{word}  {}\n", escape(key))));
        counts += &format!("{} {word}, ", keys.len());
        json[word] = json!(keys);
    }
    let heading = if dry_run { list + "dry run, nothing was changed" } else { "restored".into() };
    out.result(&format!("{heading}: {counts}{unchanged} unchanged"), &json)
}
