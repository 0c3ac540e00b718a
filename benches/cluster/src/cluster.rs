//! The functions that each library must provide for the stages.

use std::time::Duration;

/// Members in this process, all on 127.0.0.1 with ports that the system chooses. The first member
/// is the seed of the others.
pub trait Cluster: Sized {
    /// Name of the library on the command line.
    const NAME: &'static str;
    /// Interval between two checks while a stage waits. Short compared with the measured time, but
    /// long enough to cost little.
    const LOOK: Duration;
    /// Time after an update in which all traffic that it causes is sent.
    const SETTLE: Duration;

    /// Creates a cluster with this name and without members. `seed` is the address of a member in
    /// another process.
    fn new(name: &str, seed: Option<&str>) -> Self;
    /// Opens a member and returns its number.
    fn add(&mut self) -> usize;
    /// Address of the first member.
    fn address(&self) -> String;
    /// Number of members that `at` holds alive, itself included.
    fn alive(&self, at: usize) -> usize;
    /// Whether `at` no longer lists `other` as alive.
    fn misses(&self, at: usize, other: usize) -> bool;
    /// Sets an entry of `at`.
    fn set(&mut self, at: usize, key: &str, value: &str);
    /// A copy of `owner`'s entry as `at` reads it.
    fn get(&self, at: usize, owner: usize, key: &str) -> Option<String>;
    /// Whether `at` reads `value` as `owner`'s entry.
    fn reads(&self, at: usize, owner: usize, key: &str, value: &str) -> bool;
    /// Number of entries that `at` holds, its own included. Must not build a list of them, because
    /// this would change the measured memory.
    fn keys(&self, at: usize) -> usize;
    /// Payload bytes that all members have sent so far.
    fn sent(&self) -> u64;
    /// Number of datagrams and messages that all members have sent so far.
    fn packets(&self) -> u64;
    /// Bytes or frames sent by kind, idle traffic included. Empty if the library does not count
    /// them.
    fn sent_by_kind(&self) -> Vec<(String, u64)> {
        Vec::new()
    }
    /// Ends a member without a notice to the others. Closes its sockets.
    fn crash(&mut self, at: usize);
    /// Closes all members.
    fn close(self);
}
