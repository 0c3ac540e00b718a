//! `backup`: writes the cluster's shared values to a file.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::Args;
use cluster_gossip::{Entry, Node};
use serde_json::json;

use super::format::{Backup, Record};
use crate::commands::common::files::{Mode, replace};
use crate::commands::common::input::is_standard_stream;
use crate::failure::{Failure, Outcome};
use crate::options::{Access, Options};
use crate::output::{Output, count_of, note};
use crate::session::access::{transient_member, witness};

/// The arguments of `backup`.
#[derive(Args, Debug)]
pub struct Save {
    /// Output file, which is replaced atomically. Defaults to standard output.
    file: Option<PathBuf>,
    /// Save only the keys that start with PREFIX.
    #[arg(long)]
    prefix: Option<String>,
    /// Read as an observer instead of joining. This can miss values just after a member stops.
    #[arg(long)]
    stale: bool,
}

/// Saves the shared values.
pub fn save(options: &Options, out: &mut Output, args: &Save) -> Outcome {
    let observer = synced_observer(&options.access)?;
    let cluster = observer.setting("cluster")?;
    // Only a member waits for the values that are being handed off before it counts as synced.
    let node = if args.stale { observer } else { transient_member(&options.access)? };
    let prefix = args.prefix.clone().unwrap_or_default();
    let (created, values) = (SystemTime::now().max(UNIX_EPOCH), read_values(&node, &prefix));
    // The backup is valid even if the departure is not acknowledged.
    let _ = node.leave(None);
    let backup =
        Backup { cluster, created, prefix, keys: None, values: values? }.without_schedules();
    let Some(path) = args.file.as_deref().filter(|path| !is_standard_stream(path)) else {
        return out.bytes(backup.render().as_bytes());
    };
    let (name, count) = (path.display().to_string(), backup.values.len() as u64);
    let previous = read_previous(path);
    let had_values = previous.as_ref().is_some_and(|old| written_values(old).next().is_some());
    if had_values && written_values(&backup).next().is_none() {
        return Err(Failure::Other(format!(
            "{name} was not replaced, because it has shared values and the cluster has none except \
             defaults\nIf the cluster has lost them, restore this file. Otherwise delete it, or \
             choose another name."
        )));
    }
    let kept = match previous {
        Some(old) => keep_if_mostly_lost(path, &old, &backup)?,
        None => None,
    };
    replace(path, backup.render().as_bytes(), Mode::Keep)
        .map_err(|e| Failure::Other(format!("cannot write {name}: {e}")))?;
    let text = format!("saved {} to {name}", count_of(count, "shared value"));
    let mut json = json!({ "file": name, "values": count });
    if let Some(kept) = kept {
        json["kept"] = kept.display().to_string().into();
    }
    out.result(&text, &json)
}

/// Copies the previous backup if the new backup lacks most of its values, and returns the copy.
///
/// It compares keys instead of sizes, because new keys must not hide a loss. The copy's name has
/// the backup's time, so that a second loss does not overwrite it.
fn keep_if_mostly_lost(path: &Path, old: &Backup, new: &Backup) -> Outcome<Option<PathBuf>> {
    let is_lost = |key: &&String| new.values.get(*key).is_none_or(|record| record.is_default);
    let total = written_values(old).count();
    let lost = written_values(old).filter(is_lost).count();
    if lost * 2 <= total {
        return Ok(None);
    }
    let mut copy = path.to_owned();
    copy.as_mut_os_string().push(format!(".{}", file_time(old.created)));
    let loss = format!("the new backup lacks {lost} of the {total} values in {}", path.display());
    let name = copy.display();
    fs::read(path).and_then(|content| replace(&copy, &content, Mode::Private)).map_err(
        |error| {
            Failure::Other(format!("{loss}, which was not replaced: cannot write {name}: {error}"))
        },
    )?;
    note(&format!(
        "warning: {loss}, so the previous backup is kept as {name}\nIf the cluster has lost these \
         values, restore that file. Otherwise delete it."
    ));
    Ok(Some(copy))
}

/// A time for a file name, such as `20300131T120000.000Z`.
pub fn file_time(time: SystemTime) -> String {
    humantime::format_rfc3339_millis(time).to_string().replace(['-', ':'], "")
}

/// The keys for which a restore would write a value other than a default.
///
/// Defaults do not count, because applications write them again after the cluster has lost its
/// values. A scheduled backup must not then overwrite the only remaining copy.
fn written_values(backup: &Backup) -> impl Iterator<Item = &String> {
    let elapsed = backup.created.elapsed().unwrap_or_default();
    let is_written =
        move |record: &Record| !record.is_default && record.ttl.is_none_or(|ttl| ttl > elapsed);
    backup.values.keys().filter(move |key| is_written(&backup.values[*key]))
}

/// The backup at `path`, if there is one. Reading a pipe or a device could block.
fn read_previous(path: &Path) -> Option<Backup> {
    let content = fs::read(Some(path).filter(|path| path.is_file())?).ok()?;
    Backup::parse(&content).ok().map(Backup::without_schedules)
}

/// Connects without joining, because a join could let unsynced members bootstrap an empty cluster.
pub fn synced_observer(access: &Access) -> Outcome<Node> {
    let node = witness(access)?;
    node.wait_synced(Some(Duration::ZERO))?;
    Ok(node)
}

/// Reads the values under a prefix. Fails if this node's limits may have hidden some.
pub fn read_values(node: &Node, prefix: &str) -> Outcome<BTreeMap<String, Record>> {
    let (entries, metrics) = (node.get_shared_prefix(prefix)?, node.metrics()?);
    if ["entries_refused", "shared_dropped"].iter().any(|name| metrics.get(name) > Some(0)) {
        let text = "the cluster's state exceeds this command's limits, so values may be missing\n\
                    Pass the members' settings with --config, or their max_* limits with --setting.";
        return Err(Failure::Other(text.into()));
    }
    let pair = |entry: &Entry| Some((entry.key().to_owned(), Record::of(entry)?));
    Ok(entries.iter().filter_map(pair).collect())
}
