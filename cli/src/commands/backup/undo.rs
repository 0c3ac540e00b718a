//! The undo file: a backup of exactly the keys that a restore changes.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::format::Backup;
use super::plan::Change;
use super::save::file_time;
use crate::commands::common::files::{Mode, replace};
use crate::commands::common::input::is_standard_stream;
use crate::failure::{Failure, Outcome};

/// Saves what `changes` replace, and returns the absolute path of the file. `source` is the file
/// that is being restored, and `chosen` is the value of `--undo-file`.
pub fn save(
    cluster: String,
    changes: &[Change],
    source: &Path,
    chosen: Option<&Path>,
) -> Outcome<PathBuf> {
    let previous = |change: &Change| Some((change.key.clone(), change.previous.clone()?));
    let backup = Backup {
        cluster,
        created: SystemTime::now(),
        prefix: String::new(),
        keys: Some(changes.iter().map(|change| change.key.clone()).collect()),
        values: changes.iter().filter_map(previous).collect(),
    };
    let paths = match chosen {
        Some(path) => vec![path.to_owned()],
        None => default_paths(source, backup.created),
    };
    let (content, mut errors) = (backup.render(), Vec::new());
    for path in paths {
        match replace(&path, content.as_bytes(), Mode::Private) {
            Ok(()) => return Ok(std::path::absolute(&path).unwrap_or(path)),
            Err(error) => errors.push(format!("{}: {error}", path.display())),
        }
    }
    Err(Failure::Other(format!(
        "nothing was changed, because the current values cannot be saved: {}\nChoose a writable \
         path with --undo-file.",
        errors.join("; ")
    )))
}

/// The paths to try in order. A backup is often on a read-only volume.
fn default_paths(source: &Path, time: SystemTime) -> Vec<PathBuf> {
    let name = format!("restore-undo-{}.json", file_time(time));
    // The path /dev/stdin can lead to a regular file in another directory.
    let file = source.canonicalize().ok().filter(|it| it.is_file() && !is_standard_stream(source));
    let first = file.map_or_else(|| PathBuf::from(&name), |file| file.with_file_name(&name));
    vec![first, std::env::temp_dir().join(name)]
}
