//! Bundles: consecutive small messages of one sender, topic and type, queued as a single entry.
//!
//! An entry and a mark per message would take more memory and CPU time than the messages do. A
//! bundle's value is a sequence of length-prefixed values, which are split when they are read.

use crate::store::entries::entry::{Entry, EntryHead};

/// Maximum size in bytes of a bundled value. Larger values are not worth the extra copy.
const VALUE_MAX: usize = 1 << 10;

/// Maximum size in bytes of a bundle. A full receive buffer drops whole bundles.
const BUNDLE_MAX: usize = 8 << 10;

const PREFIX: usize = size_of::<u16>();

/// The unread part of a bundle. The default stands for an entry that is not a bundle.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::store) struct Cursor {
    offset: u16,
    left: u16,
}

/// A message, request or gap, or a bundle of messages.
pub(in crate::store) type Unread = (Entry, Cursor);

fn with_value(like: &Entry, value: &[u8]) -> Entry {
    let head = like.head();
    let (life, type_url) = (head.life.clone(), head.type_url.clone());
    Entry::new(EntryHead { life, type_url, ..*head }, like.key(), value)
}

impl Cursor {
    /// Number of unread messages.
    pub(in crate::store) fn count(self) -> usize {
        self.left.max(1).into()
    }

    /// Returns the next message of `entry`.
    pub(super) fn read(&mut self, entry: &Entry) -> Entry {
        if self.left == 0 {
            return entry.clone();
        }
        let rest = &entry.value()[self.offset.into()..];
        let size = u16::from_le_bytes([rest[0], rest[1]]);
        (self.offset, self.left) = (self.offset + PREFIX as u16 + size, self.left - 1);
        with_value(entry, &rest[PREFIX..][..size.into()])
    }
}

/// Collects consecutive messages of one sender and topic.
#[derive(Default)]
pub(in crate::store) struct Bundler {
    done: Vec<Unread>,
    /// The values that follow the last entry of `done`, and their number.
    values: Vec<u8>,
    count: u16,
}

impl Bundler {
    pub(in crate::store) fn has_topic(&self, topic: &str) -> bool {
        self.done.last().is_some_and(|(last, _)| last.key_bytes() == topic.as_bytes())
    }

    /// Adds a message. `entry` is called only if the message cannot be bundled.
    pub(in crate::store) fn push(
        &mut self,
        type_url: &str,
        value: &[u8],
        entry: impl FnOnce() -> Entry,
    ) {
        let has_type = |(last, _): &Unread| {
            last.head().type_url.with_nul().strip_suffix(&[0]) == Some(type_url.as_bytes())
        };
        if value.len() > VALUE_MAX || !self.done.last().is_some_and(has_type) {
            self.close_bundle();
            return self.done.push((entry(), Cursor::default()));
        }
        if self.values.len() + PREFIX + value.len() > BUNDLE_MAX {
            self.close_bundle();
        }
        self.values.extend_from_slice(&(value.len() as u16).to_le_bytes());
        self.values.extend_from_slice(value);
        self.count += 1;
    }

    fn close_bundle(&mut self) {
        if let Some((last, _)) = self.done.last().filter(|_| self.count > 0) {
            let cursor = Cursor { offset: 0, left: std::mem::take(&mut self.count) };
            self.done.push((with_value(last, &self.values), cursor));
            self.values.clear();
        }
    }

    /// Takes all messages, in order.
    pub(in crate::store) fn take(&mut self) -> Vec<Unread> {
        self.close_bundle();
        std::mem::take(&mut self.done)
    }
}
