//! The kinds of fault that the adversarial scenario draws from.

/// Declares the enum, the list of all variants, and a list for each group.
macro_rules! faults {
    ($($(#[$group_doc:meta])* $group:ident { $($(#[$about:meta])* $fault:ident,)* })*) => {
        /// A kind of fault, in members or in the network, or a routine operation.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Fault {
            $($($(#[$about])* $fault,)*)*
        }

        pub const FAULTS: &[Fault] = &[$($(Fault::$fault,)*)*];

        $($(#[$group_doc])* pub const $group: &[Fault] = &[$(Fault::$fault,)*];)*
    };
}

faults! {
    /// Kinds that a run draws from if its options name none.
    USUAL_FAULTS {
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
    }

    /// Kinds that a run draws only if its options name them.
    NAMED_FAULTS {
        /// A newcomer has IPv4 only, or IPv6 only. In runs with this fault all others have both.
        OneVersion,
        /// A broken member states wrong sequence numbers of another one.
        Lie,
        /// A member and some observers are partitioned for a long time. The member restarts there
        /// as a seed, and so bootstraps a second cluster.
        StrandSeed,
    }

    /// Kinds that start the mechanisms for many members. Runs with small thresholds draw them too.
    MASS_FAULTS {
        /// All members write so fast that entries travel in batches, while another fault begins.
        /// Swarm runs draw it too.
        ManyWriters,
        /// Several members start at once, while another fault begins.
        ManyJoin,
        /// Up to half of the members end at once.
        ManyEnd,
        /// Two halves are apart until they hold each other dead, or have removed each other.
        /// Another fault begins as they meet.
        Split,
    }

    /// Kinds aimed at quorums and handoffs. Runs with workloads draw them too.
    WORKLOAD_FAULTS {
        /// A candidate resigns and campaigns again.
        Resign,
        /// The network splits while a leader changes its voter set.
        SplitVoters,
        /// Two members cannot reach each other, but reach all others.
        CutLink,
        /// One side of the cluster hears the other, but is not heard by it.
        OneWaySplit,
        /// A process is paused until the others have removed it.
        LongPause,
        /// All but one or two members crash at once.
        Outage,
        /// All packets of each host, or of all hosts, share a slow link with a short queue.
        SlowUplink,
    }

    /// Routine operations. Runs with workloads draw them too.
    OPERATIONS {
        /// New members start, and each old one stops as soon as its successor reports synced.
        Rollout,
        /// All workers are replaced at once, without waiting for the new ones.
        Reload,
        ScaleUp,
        ScaleDown,
        /// A process leaves right after a write.
        CleanExit,
        /// All members stop, and then start again.
        FullRestart,
        /// All links have high latency and little bandwidth for a while.
        SlowLink,
    }
}

impl Fault {
    /// Reads the name that `{:?}` writes, in upper or lower case.
    pub fn parse(name: &str) -> Result<Fault, String> {
        let found = FAULTS.iter().find(|f| format!("{f:?}").eq_ignore_ascii_case(name)).copied();
        found.ok_or_else(|| format!("{name:?} is no fault; there are: {FAULTS:?}"))
    }
}
