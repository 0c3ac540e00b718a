//! The log to which a node appends its changes.
//!
//! Each node has its own log, so an append takes no lock that a paused process could hold, and only
//! the end of a log can be torn. The log is opened for each append, so the node holds no descriptor
//! that a `fork` could inherit or the application could close.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use crate::runtime::task::shared_file::disk::Disk;
use crate::wire::shared_file::Record;
use crate::wire::shared_log;

/// Number of attempts of an append. Each further attempt needs another compaction to hit it.
const ATTEMPTS: u32 = 4;

#[derive(Debug)]
pub(super) struct Log {
    /// Distinguishes this node's logs from those of other workers.
    unique: u64,
    /// Number of logs so far. A name is never used twice, because readers remember their offsets.
    count: u64,
    path: Option<PathBuf>,
}

impl Log {
    pub(super) fn new(unique: u64) -> Log {
        Log { unique, count: 0, path: None }
    }

    /// Appends records without `fsync`. After a failure, the next append starts a new log.
    ///
    /// A compaction renames a log before it reads it. So if the log still has its name after the
    /// write, every compaction that deletes it will have read the records.
    pub(super) fn append(&mut self, disk: &Disk, name: &str, records: &[Record]) -> io::Result<()> {
        let frames = shared_log::encode(records);
        for _ in 0..ATTEMPTS {
            let path = match self.path.take() {
                None => {
                    self.start(disk, &[&shared_log::header(name), frames.as_slice()].concat())?
                }
                Some(path) => match File::options().append(true).open(&path) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                    file => file?.write_all(&frames).map(|()| path)?,
                },
            };
            if path.try_exists()? {
                self.path = Some(path);
                return Ok(());
            }
        }
        Err(io::Error::new(io::ErrorKind::NotFound, "its log was deleted during the save"))
    }

    fn start(&mut self, disk: &Disk, bytes: &[u8]) -> io::Result<PathBuf> {
        self.count += 1;
        let (path, mut file) = disk.create_log(self.unique, self.count)?;
        // On a full disk, each write would otherwise leave an empty file.
        file.write_all(bytes).inspect_err(|_| _ = fs::remove_file(&path))?;
        Ok(path)
    }
}
