//! `state`: lists the state directories on this host, or deletes one.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::{Output, note};
use crate::session::sources;

/// The arguments of `state`.
#[derive(Args, Debug)]
pub struct State {
    /// Delete a directory, given by its name in the list, or by a cluster name that has only one.
    #[arg(long, value_name = "NAME")]
    clear: Option<String>,
}

pub fn run(options: &Options, out: &mut Output, args: &State) -> Outcome {
    let mut config = sources::read_leniently(&options.access, &[])?;
    sources::apply_options(&mut config, &options.access)?;
    let found = config
        .state_directories()
        .map_err(|error| Failure::Other(format!("cannot read the state directory: {error}")))?;
    let Some((root, directories)) = found else {
        let text = "there is no state directory: state_dir is off, or this user has no home";
        return Err(Failure::NotFound(text.into()));
    };
    if let Some(name) = &args.clear {
        return clear(out, &directories, name);
    }
    if out.is_json() {
        let describe = |path: &PathBuf| json!({ "name": name_of(path), "bytes": size(path), "path": path.to_string_lossy() });
        let directories: Vec<_> = directories.iter().map(describe).collect();
        return out.json(&json!({ "path": root.to_string_lossy(), "directories": directories }));
    }
    if directories.is_empty() {
        return out.line(&format!("no cluster has saved values in {}", root.display()));
    }
    let row = |path: &PathBuf| [name_of(path), size(path).to_string(), path.display().to_string()];
    out.table(["NAME", "BYTES", "PATH"], &directories.iter().map(row).collect::<Vec<_>>())
}

fn name_of(directory: &Path) -> String {
    directory.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn size(directory: &Path) -> u64 {
    // A running node renames and deletes files at any time.
    let files = fs::read_dir(directory).into_iter().flatten().flatten();
    files.flat_map(|file| file.metadata()).filter(|it| it.is_file()).map(|it| it.len()).sum()
}

fn clear(out: &mut Output, directories: &[PathBuf], name: &str) -> Outcome {
    let is_meant = |path: &&PathBuf| {
        let own = name_of(path);
        own == name || own.split('.').next() == Some(name)
    };
    let path = match directories.iter().filter(is_meant).collect::<Vec<_>>()[..] {
        [path] => path,
        [] => {
            let text = format!("there is no state directory {name:?}; run `cluster-gossip state`");
            return Err(Failure::NotFound(text));
        }
        ref several => {
            let names: Vec<String> = several.iter().map(|path| name_of(path)).collect();
            let text =
                format!("{name:?} has several directories; pass one of {}", names.join(", "));
            return Err(Failure::Usage(text));
        }
    };
    fs::remove_dir_all(path)
        .map_err(|error| Failure::Other(format!("cannot delete {}: {error}", path.display())))?;
    note("note: running members, and the disks of other hosts, still have the values");
    out.result(
        &format!("deleted {}", path.display()),
        &json!({ "deleted": path.to_string_lossy() }),
    )
}
