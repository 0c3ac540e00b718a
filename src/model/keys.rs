//! Limits of keys and type URLs, and the reserved keys that the library writes itself.

use crate::error::{Error, Result, Status, shown};

/// The prefix of reserved keys.
pub const RESERVED_PREFIX: &str = "cluster:";

/// The reserved keys. Those that Proto.Actor has keep its names.
pub mod key {
    /// Hash of the present members, as `cluster.ClusterTopology`.
    pub const TOPOLOGY: &str = "cluster:topology";
    /// The host's statistics, as `cluster.MemberHeartbeat`.
    pub const HEARTBEAT: &str = "cluster:heartbeat";
    /// Present once the member has announced that it leaves.
    pub const LEFT: &str = "cluster:left";
    /// The bans that the member has set, as `cluster_gossip.Bans`.
    pub const BANNED: &str = "cluster:banned";
    /// The members to which the member has no complete path, as text.
    pub const PATHS: &str = "cluster:paths";
    /// The setting `cluster` of a member that has `cluster_alias` too, as text.
    pub const NAME: &str = "cluster:name";
    /// The setting `roster_key` of a member that votes on a roster, as text.
    pub const ROSTER: &str = "cluster:roster";
    /// What the member states about that roster, as `cluster_gossip.RosterVote`.
    pub const VOTE: &str = "cluster:vote";
    /// Present once the member is synced and has held a shared value, so that it may inherit them.
    pub const SHARES: &str = "cluster:shares";
    /// Present if the member has a `message_grace`.
    pub const GRACE: &str = "cluster:grace";
    /// The version of the library that the member runs, as text.
    pub const VERSION: &str = "cluster:version";
    /// The member's current warnings, as text.
    pub const WARNINGS: &str = "cluster:warnings";
    /// Present if the member adopts its encryption mode from the other members.
    pub const SEAL: &str = "cluster:seal";
    /// The member's registry, and the voters that it has listed, as text.
    pub const REGISTRY: &str = "cluster:registry";
    /// The IDs of the dead members that an operator has just retired, separated by NUL bytes.
    pub const RETIRED: &str = "cluster:retired";

    /// A request that some members save the shared values that this member has written.
    pub const SAVE: &str = "cluster:save";
    /// Present if the member saves shared values. It has the results of the current requests.
    pub const SAVED: &str = "cluster:saved";
    /// All reserved keys.
    pub const ALL: [&str; 17] = [
        TOPOLOGY, HEARTBEAT, LEFT, BANNED, PATHS, NAME, ROSTER, VOTE, SHARES, VERSION, WARNINGS,
        SEAL, GRACE, REGISTRY, RETIRED, SAVE, SAVED,
    ];
}

/// Maximum size in bytes of a value under a reserved key. Fits a message whatever `max_value_size`
/// is.
pub const RESERVED_VALUE: usize = 512 << 10;

/// The prefix of the keys that hold the entries of journals.
pub const JOURNAL_PREFIX: &str = "cluster:+";

/// Maximum number of entries that a journal keeps.
pub const JOURNAL_MAX: usize = 65_536;

/// Maximum length in bytes of a journal's key. Leaves room for the prefix and the slot.
pub const JOURNAL_KEY_MAX: usize = KEY_MAX - JOURNAL_PREFIX.len() - "/65535".len();

/// The key that holds one entry of a journal.
pub fn journal_slot(journal: &str, slot: usize) -> String {
    format!("{JOURNAL_PREFIX}{journal}/{slot}")
}

/// The journal to which the entry under `key` belongs, if it belongs to one.
pub fn journal_of(key: &str) -> Option<&str> {
    key.strip_prefix(JOURNAL_PREFIX)?.rsplit_once('/').map(|(journal, _)| journal)
}

/// Checks the key of a journal: 1 to [`JOURNAL_KEY_MAX`] bytes, and no reserved prefix.
pub fn check_journal(key: &str) -> Result<()> {
    check_user_key(key)?;
    if key.len() > JOURNAL_KEY_MAX {
        let message = format!(
            "the key is {} bytes long; a journal key can be at most {JOURNAL_KEY_MAX}",
            key.len()
        );
        return Err(Error::new(Status::InvalidKey, message));
    }
    Ok(())
}

/// The prefix of the keys that carry shared values.
pub const SHARED_PREFIX: &str = "cluster:=";

/// The prefix of the keys that state on which topics a member listens.
pub const TOPIC_PREFIX: &str = "cluster:@";

/// Maximum length in bytes of a topic.
pub const TOPIC_MAX: usize = KEY_MAX - TOPIC_PREFIX.len();

/// The key that the listeners of a topic have.
pub fn topic_key(topic: &str) -> String {
    [TOPIC_PREFIX, topic].concat()
}

/// Checks the length of a topic.
pub fn check_topic(topic: &str) -> Result<()> {
    if !(1..=TOPIC_MAX).contains(&topic.len()) {
        let message =
            format!("the topic is {} bytes long; it must be 1 to {TOPIC_MAX}", topic.len());
        return Err(Error::new(Status::InvalidKey, message));
    }
    Ok(())
}

/// The prefix of the keys of candidates.
pub const LEAD_PREFIX: &str = "cluster:lead/";

/// The prefix of the keys of members that hold a voter configuration. It is as long as
/// [`LEAD_PREFIX`], so that every election name fits.
pub const VOTER_PREFIX: &str = "cluster:poll/";

/// The key of the members that hold the voter configuration of an election.
pub fn voter_key(name: &str) -> String {
    [VOTER_PREFIX, name].concat()
}

/// The key of the entry that carries a shared value.
pub fn shared_key(key: &str) -> String {
    [SHARED_PREFIX, key].concat()
}

/// The key of the candidates under a name.
pub fn lead_key(name: &str) -> String {
    [LEAD_PREFIX, name].concat()
}

/// Checks the key of a shared value: it leaves room for the prefix, and is not reserved.
pub fn check_shared(key: &str) -> Result<()> {
    let (length, max) = (key.len(), KEY_MAX - SHARED_PREFIX.len());
    if !(1..=max).contains(&length) {
        let message =
            format!("the key is {length} bytes long; a shared value's key must be 1 to {max}");
        return Err(Error::new(Status::InvalidKey, message));
    }
    check_user_key(key)
}

/// Checks the name of an election: it leaves room for the prefix.
pub fn check_election(name: &str) -> Result<()> {
    let (length, max) = (name.len(), KEY_MAX - LEAD_PREFIX.len());
    if !(1..=max).contains(&length) {
        let message =
            format!("the name is {length} bytes long; an election name must be 1 to {max}");
        return Err(Error::new(Status::InvalidArgument, message));
    }
    Ok(())
}

/// The prefix of the ordinary entries that hold the healthy endpoints of services.
pub const SERVICE_PREFIX: &str = "service:";

/// The prefix of the keys that explain why an endpoint is withdrawn.
pub const SERVICE_STATE_PREFIX: &str = "cluster:service/";

/// The prefix of the keys that name a service for which a member's clients ask in vain.
pub const WANTED_PREFIX: &str = "cluster:wanted/";

/// The journal in which a member reports the error that has ended its application.
pub const EXIT_JOURNAL: &str = "cluster:exit";

/// The prefix of the keys by which members register a schedule.
pub const SCHEDULE_PREFIX: &str = "cluster:schedule/";

/// The prefix of the shared values that record the runs of schedules. It must not be reserved,
/// because a shared-values file that has a reserved key is invalid.
pub const SCHEDULE_RECORD_PREFIX: &str = "schedule:";

/// The prefix of the keys by which members confirm the pause of a schedule, and its requests.
pub const SCHEDULE_ORDERS_PREFIX: &str = "cluster:orders/";

/// The common prefix of the shared values that pause schedules and request runs.
pub const SCHEDULE_ORDER_PREFIX: &str = "schedule-";

/// The key of the shared value that pauses or resumes a schedule.
pub fn schedule_pause_key(name: &str) -> String {
    format!("{SCHEDULE_ORDER_PREFIX}pause:{name}")
}

/// The prefix of the shared values that request runs of a schedule. The slot follows it.
pub fn schedule_run_prefix(name: &str) -> String {
    format!("{SCHEDULE_ORDER_PREFIX}run:{name}/")
}

/// The prefix of the shared values that drain members. The target follows it.
pub const DRAIN_PREFIX: &str = "drain:";

/// The key by which a member confirms that it is drained.
pub const DRAIN_STATE_KEY: &str = "cluster:drain";

/// The prefix of the keys that hold the last failure of a leader job. It is as long as
/// [`LEAD_PREFIX`], so that every election name fits.
pub const FAILURE_PREFIX: &str = "cluster:fail/";

/// The key of the shared value that records the runs of a schedule.
pub fn schedule_record_key(name: &str) -> String {
    [SCHEDULE_RECORD_PREFIX, name].concat()
}

/// Checks the name of a service or a schedule: it leaves room for each of their prefixes.
pub fn check_name(what: &str, name: &str) -> Result<()> {
    const NAME_MAX: usize = 200;

    if !(1..=NAME_MAX).contains(&name.len()) {
        let length = name.len();
        let message = format!("the {what} name is {length} bytes long; it must be 1 to {NAME_MAX}");
        return Err(Error::new(Status::InvalidArgument, message));
    }
    Ok(())
}

/// Whether this key carries a shared value or a candidacy. These have limits of their own.
pub fn is_of_service(key: &str) -> bool {
    key.starts_with(SHARED_PREFIX) || key.starts_with(LEAD_PREFIX) || key.starts_with(VOTER_PREFIX)
}

/// Whether the library writes this key. Such keys do not count against the host's limits.
pub fn is_reserved(key: &str) -> bool {
    key.starts_with(RESERVED_PREFIX) && key::ALL.contains(&key)
}

/// Whether a query for the key or prefix `query` shows `key`: a reserved key only if the query
/// begins like one.
pub fn is_visible_to(key: &[u8], query: Option<&[u8]>) -> bool {
    let reserved = RESERVED_PREFIX.as_bytes();
    !key.starts_with(reserved) || query.is_some_and(|query| query.starts_with(reserved))
}

/// Maximum length of a key in bytes.
pub const KEY_MAX: usize = 255;

/// Maximum length of a type URL in bytes.
pub const TYPE_URL_MAX: usize = 255;

/// Checks the length of a key: 1 to 255 bytes.
pub fn check_key(key: &str) -> Result<()> {
    match key.len() {
        1..=KEY_MAX => Ok(()),
        0 => Err(Error::new(
            Status::InvalidKey,
            "the key is empty; a key is 1 to 255 bytes of UTF-8",
        )),
        n => Err(Error::new(
            Status::InvalidKey,
            format!("the key is {n} bytes long; a key is 1 to 255 bytes of UTF-8"),
        )),
    }
}

/// Checks a key that a host writes: like [`check_key`], and no reserved prefix.
pub fn check_user_key(key: &str) -> Result<()> {
    check_key(key)?;
    if key.starts_with(RESERVED_PREFIX) {
        return Err(Error::new(
            Status::ReservedKey,
            format!(
                "{} begins with {RESERVED_PREFIX:?}, which is reserved for the library; choose \
                 another key",
                shown(key)
            ),
        ));
    }
    Ok(())
}
