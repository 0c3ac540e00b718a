//! The kinds of storage that a node can find for its state directory.

/// The storage behind a node's state directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateDisk {
    /// The node needs no directory: it is short-lived, or its settings say so.
    Unused,
    /// There is no home directory, or it is not writable.
    Missing,
    /// A tmpfs or a container's own layer, which outlasts only a restart of the process.
    Temporary,
    /// A disk or a volume.
    Lasting,
}
