//! Tells the engine that elections or shared values may need a look.
//!
//! Entries reach the store in many ways: by rumors, repairs, the end of a quarantine, and from
//! hosts. So the store notes them, and not each of these ways.

use std::sync::atomic::{AtomicU8, Ordering};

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

    pub(crate) fn has(self, kind: News) -> bool {
        self.0 & kind.0 != 0
    }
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
