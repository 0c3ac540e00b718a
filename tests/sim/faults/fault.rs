//! The kinds of fault that the adversarial scenario draws from.

/// Declares the enum and the list of its variants together.
macro_rules! faults {
    ($($(#[$about:meta])* $fault:ident,)*) => {
        /// A kind of fault, in members or in the network.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Fault {
            $($(#[$about])* $fault,)*
        }

        pub const FAULTS: &[Fault] = &[$(Fault::$fault,)*];
    };
}

faults! {
    Kill,
    LoseHost,
    Restart,
    RestartClockBack,
    OtherAtAddress,
    Twin,
    Leave,
    /// A newcomer leaves within a few round trips after its start.
    LeaveWhileJoining,
    Join,
    Pause,
    Slow,
    Partition,
    Isolate,
    OneWayCut,
    BlockUdp,
    BlockTcp,
    /// The network drops packets above the minimum MTU of IPv6 without notice.
    BlackHole,
    Move,
    Loss,
    Delay,
    Duplicates,
    Reordering,
    FlippedBits,
    NarrowStreams,
    NamesChange,
    NamesDown,
    HotKey,
    ManyKeys,
    DeleteAll,
    /// A member bans the id of another.
    Ban,
    /// Somebody records sealed packets, and sends them again unchanged, changed, or to others.
    Attacker,
    /// All members take the next step towards sealed packets or another key.
    Reseal,
    /// An observer starts, is stopped for a while, or ends.
    Observe,
    /// A host replaces a small value by a large one at once.
    Overwrite,
    /// All members but one set the same value, and that one restarts under its id.
    RestartDissenter,
    /// All members end at once, and others start.
    ReplaceAll,
    /// A newcomer has IPv4 only, or IPv6 only. In runs with this fault all others have both. Drawn
    /// only by name.
    OneVersion,
    /// A broken member states wrong sequence numbers of another one. Drawn only by name.
    Lie,
    /// All members write so fast that entries travel in batches, while another fault begins. Drawn
    /// only by name, by swarm runs, and with small thresholds.
    ManyWriters,
    /// Several members start at once, while another fault begins. Drawn only by name, and with
    /// small thresholds, like the next two.
    ManyJoin,
    /// Up to half of the members end at once.
    ManyEnd,
    /// Two halves are apart until they hold each other dead, or have removed each other. Another
    /// fault begins as they meet.
    Split,
}

/// Kinds that a run draws from if its options name none.
pub const USUAL_FAULTS: &[Fault] = FAULTS.split_at(FAULTS.len() - 6).0;

/// Kinds that start the mechanisms for many members. Runs with small thresholds draw them too.
pub const MASS_FAULTS: &[Fault] = FAULTS.split_at(FAULTS.len() - 4).1;

impl Fault {
    /// Reads the name that `{:?}` writes, in upper or lower case.
    pub fn parse(name: &str) -> Result<Fault, String> {
        let found = FAULTS.iter().find(|f| format!("{f:?}").eq_ignore_ascii_case(name)).copied();
        found.ok_or_else(|| format!("{name:?} is no fault; there are: {FAULTS:?}"))
    }
}
