//! Derives the search's seeds from the sources, so that a rerun repeats and each change explores.

use std::path::{Path, PathBuf};
use std::{fs, io};

use xxhash_rust::xxh3::{Xxh3, xxh3_64, xxh3_64_with_seed};

/// The directory whose Rust files choose the seeds. The simulator's own files do not, so that a
/// corrected checker runs on the seeds that have failed.
const SOURCES: &str = "src";

/// The parts of the library that the simulator does not run.
const NOT_SIMULATED: [&str; 2] = ["src/ffi", "src/runtime"];

/// First seeds are below this number, which keeps replay commands short.
const FIRST_SEED_LIMIT: u64 = 1_000_000_000_000;

/// Hashes the salt, and the names and contents of the simulated sources in the repository `root`.
pub fn hash_sources(root: &Path, salt: &str) -> io::Result<u64> {
    let mut files = Vec::new();
    list(root, Path::new(SOURCES), &mut files)?;
    files.sort();
    let mut hasher = Xxh3::new();
    let mut add = |bytes: &[u8]| {
        hasher.update(&(bytes.len() as u64).to_le_bytes());
        hasher.update(bytes);
    };
    add(salt.as_bytes());
    for file in files {
        add(file.to_string_lossy().as_bytes());
        add(&fs::read(root.join(file))?);
    }
    Ok(hasher.digest())
}

fn list(root: &Path, directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(root.join(directory))? {
        let entry = entry?;
        let path = directory.join(entry.file_name());
        if NOT_SIMULATED.iter().any(|skipped| path == Path::new(skipped)) {
            continue;
        }
        if entry.file_type()?.is_dir() {
            list(root, &path, files)?;
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    Ok(())
}

/// Hashes the contents of one file.
pub fn hash_file(file: &Path) -> io::Result<u64> {
    fs::read(file).map(|bytes| xxh3_64(&bytes))
}

/// The seed at which a configuration starts to count up.
pub(super) fn first_seed(hash: u64, configuration: &str) -> u64 {
    xxh3_64_with_seed(configuration.as_bytes(), hash) % FIRST_SEED_LIMIT
}
