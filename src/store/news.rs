//! Tells the engine's services that their keys, or the members, have changed.
//!
//! Entries reach the store in many ways: by rumors, repairs, the end of a quarantine, and from
//! hosts. So the store notes them, and not each of these ways. A service that follows a key adds a
//! row to [`KEYS`].

use std::sync::atomic::{AtomicU8, Ordering};

use crate::model::keys::{LEAD_PREFIX, RESERVED_PREFIX, SHARED_PREFIX, VOTER_PREFIX, key};

/// Kinds of change, one bit each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct News(u8);

impl News {
    /// The entry of a candidate has changed.
    pub(crate) const CANDIDATES: News = News(1);
    /// The entry of a carrier has changed.
    pub(crate) const SHARED: News = News(2);
    /// A member has changed, or the state of this node, or whether it is synced.
    pub(crate) const VIEW: News = News(4);
    /// The ban list of a member has changed, or it has retired other members.
    pub(crate) const BANS: News = News(8);
    /// A vote on the roster has changed, or an entry that the roster lists.
    pub(crate) const ROSTER: News = News(16);
    /// A reader of a journal needs to know whether an instance of a member is the latest.
    pub(crate) const JOURNAL_QUESTIONS: News = News(32);
    /// A successor's mark has changed; see [`crate::store::shared::mark`].
    pub(crate) const MARKS: News = News(64);
    /// A member's request to save the shared values has changed.
    pub(crate) const SAVE_REQUESTS: News = News(128);

    pub(crate) fn has(self, kind: News) -> bool {
        self.0 & kind.0 != 0
    }
}

/// The keys of one row of [`KEYS`].
enum Keys {
    Exact(&'static str),
    Prefix(&'static str),
}

/// The reserved keys that services follow.
const KEYS: [(Keys, News); 9] = [
    (Keys::Prefix(SHARED_PREFIX), News::SHARED),
    (Keys::Exact(key::SHARES), News::MARKS),
    (Keys::Prefix(LEAD_PREFIX), News::CANDIDATES),
    (Keys::Prefix(VOTER_PREFIX), News::CANDIDATES),
    (Keys::Exact(key::BANNED), News::BANS),
    (Keys::Exact(key::RETIRED), News::BANS),
    (Keys::Exact(key::ROSTER), News::ROSTER),
    (Keys::Exact(key::VOTE), News::ROSTER),
    (Keys::Exact(key::SAVE), News::SAVE_REQUESTS),
];

/// The news that a change of `key` is. `roster_key` is the one followed key that a setting names.
pub(super) fn of_key(key: &[u8], roster_key: &str) -> Option<News> {
    if key == roster_key.as_bytes() {
        return Some(News::ROSTER);
    }
    if !key.starts_with(RESERVED_PREFIX.as_bytes()) {
        return None;
    }
    let matches = |keys: &Keys| match keys {
        Keys::Exact(exact) => key == exact.as_bytes(),
        Keys::Prefix(prefix) => key.starts_with(prefix.as_bytes()),
    };
    KEYS.iter().find(|(keys, _)| matches(keys)).map(|(_, news)| *news)
}

/// The news that the engine has not taken yet.
#[derive(Debug, Default)]
pub(crate) struct Inbox(AtomicU8);

impl Inbox {
    pub(super) fn add(&self, news: News) {
        self.0.fetch_or(news.0, Ordering::Release);
    }

    /// Takes all news. Costs one load if there are none.
    pub(crate) fn take(&self) -> Option<News> {
        (self.0.load(Ordering::Relaxed) != 0).then(|| News(self.0.swap(0, Ordering::Acquire)))
    }
}
