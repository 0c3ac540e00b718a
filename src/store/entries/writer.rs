//! Writes this node's own entries.
//!
//! `set` and `delete` never wait for the engine. They take the next sequence number, store the
//! entry for readers, offer it to the subscriptions and note the key as dirty. The engine drains
//! dirty keys into its log when it is woken.

use std::time::Duration;

use crate::config::settings::Settings;
use crate::error::{Error, Result, Status, shown};
use crate::lock::MutexGuard;
use crate::model::keys::{
    JOURNAL_PREFIX, RESERVED_PREFIX, RESERVED_VALUE, SHARED_PREFIX, TYPE_URL_MAX, check_key,
    check_user_key, is_of_service, is_reserved, key,
};
use crate::model::{LifeId, LifeRef};
use crate::store::Store;
use crate::store::entries::dirty::{Cut, Dirty, Written};
use crate::store::entries::entry::{Entry, EntryHead, Origin};
use crate::time::Time;
use crate::wire::value::{self, Plain};

/// The writer's state. One lock, so that sequence numbers are taken and entries stored in the same
/// order.
pub(in crate::store) struct Writer {
    pub(in crate::store) life: LifeRef,
    seq: u64,
    /// Size in bytes of all writes so far.
    written: u64,
    usage: Usage,
    dirty: Dirty,
    cut: Cut,
    /// The engine was woken since the last cut.
    has_woken: bool,
    /// Status with which writes are refused; `None` allows them.
    refused: Option<Status>,
}

impl Writer {
    pub(in crate::store) fn new(life: LifeRef) -> Writer {
        let (usage, dirty, cut) = Default::default();
        Writer { life, seq: 0, written: 0, usage, dirty, cut, has_woken: false, refused: None }
    }
}

/// The host's share of the limits: its keys that are not deleted, and the bytes of their entries.
#[derive(Clone, Copy, Default)]
struct Usage {
    keys: usize,
    bytes: usize,
}

impl Usage {
    /// The usage after `old` was replaced by an entry of `new` bytes, or deleted.
    fn replace(self, old: Option<&Entry>, new: Option<usize>) -> Usage {
        Usage {
            keys: self.keys - usize::from(old.is_some()) + usize::from(new.is_some()),
            bytes: self.bytes - old.map_or(0, Entry::size) + new.unwrap_or(0),
        }
    }

    /// Checks the limits of the settings. A write that does not add to `before` is always allowed,
    /// so that a host over a lowered limit can shrink its state.
    fn check(&self, before: &Usage, key: &str, settings: &Settings) -> Result<()> {
        let (max_keys, max_bytes) =
            (settings.max_keys_per_member, settings.max_state_size_per_member);
        let message = if self.keys > before.keys && self.keys > max_keys {
            format!(
                "setting {} would give this node {} keys; max_keys_per_member is {max_keys}",
                shown(key),
                self.keys
            )
        } else if self.bytes > before.bytes && self.bytes > max_bytes {
            format!(
                "setting {} would grow this node's state to {} bytes; max_state_size_per_member is \
                 {max_bytes}",
                shown(key),
                self.bytes
            )
        } else {
            return Ok(());
        };
        Err(Error::new(Status::Limit, message))
    }
}

/// What [`Store::set`] puts under a key.
#[derive(Clone, Copy, Debug, Default)]
pub struct SetRequest<'a> {
    /// Type URL of `value`; empty for plain bytes.
    pub type_url: &'a str,
    /// The value, any bytes.
    pub value: &'a [u8],
    /// Time to live, from the call on.
    pub ttl: Option<Duration>,
    /// Write nothing if the key already has this type and value and neither has a time to live.
    pub if_changed: bool,
}

impl<'a> SetRequest<'a> {
    /// Plain bytes without a time to live, written in any case.
    pub fn bytes(value: &'a [u8]) -> SetRequest<'a> {
        SetRequest { value, ..SetRequest::default() }
    }

    /// A value of a type, written only if it differs from the present one.
    pub fn if_changed(type_url: &'a str, value: &'a [u8]) -> SetRequest<'a> {
        SetRequest { type_url, value, ttl: None, if_changed: true }
    }
}

impl SetRequest<'_> {
    /// The bytes that the entry counts against `max_state_size_per_member`.
    fn size(&self, key: &str) -> usize {
        key.len() + self.value.len() + self.type_url.len()
    }

    /// Whether the write would change nothing: same type and value, and no time to live before or
    /// after.
    pub(in crate::store) fn is_equal(&self, entry: &Entry) -> bool {
        let eternal = self.ttl.is_none() && entry.head().expires == Time::NEVER;
        eternal && entry.type_url() == self.type_url && entry.value() == self.value
    }
}

/// A write to one key.
#[derive(Clone, Copy)]
pub(in crate::store) enum Write<'a> {
    Set(SetRequest<'a>),
    Delete,
}

/// Whether a leaving node may still make this write, to hand off shared values or bans. Calls of
/// hosts check [`Store::check_writable`] first.
fn is_handoff(key: &str, write: Write<'_>) -> bool {
    matches!(write, Write::Set(_)) && (key.starts_with(SHARED_PREFIX) || key == key::BANNED)
}

/// The parts of a new version that depend on the request.
struct Version<'a> {
    type_url: &'a str,
    expires: Time,
    deleted: bool,
}

/// Checks the parts of a request that need no lock. `max` is the largest value, `limit` its name.
pub(in crate::store) fn check_request(
    key: &str,
    request: &SetRequest<'_>,
    (max, limit): (usize, &str),
) -> Result<()> {
    let (value, type_url) = (request.value, request.type_url);
    if value.len() > max {
        let message =
            format!("the value of {} is {} bytes long; {limit} is {max}", shown(key), value.len());
        return Err(Error::new(Status::ValueTooLarge, message));
    }
    if type_url.len() > TYPE_URL_MAX || type_url.contains('\0') {
        let message = format!(
            "the type URL of {} ({} bytes) must be at most {TYPE_URL_MAX} bytes, without a NUL",
            shown(key),
            type_url.len()
        );
        return Err(Error::new(Status::InvalidArgument, message));
    }
    if request.ttl == Some(Duration::ZERO) {
        let message = format!("the time to live of {} must be greater than zero", shown(key));
        return Err(Error::new(Status::InvalidArgument, message));
    }
    Ok(())
}

impl Store {
    /// Sets an own entry and returns its sequence number. Never waits for the engine or the
    /// network.
    ///
    /// If `request.if_changed` prevents the write, returns the present sequence number.
    pub fn set(&self, now: Time, key: &str, request: SetRequest<'_>) -> Result<u64> {
        check_user_key(key)?;
        match self.write(now, key, Write::Set(request)) {
            Err(error) if error.status() == Status::Limit => {
                self.set_evicting(now, key, request, &mut self.appends.lock())
            }
            result => result,
        }
    }

    /// The number of keys and bytes that must be freed before a write passes [`Usage::check`].
    pub(super) fn excess(&self, key: &str, request: &SetRequest<'_>) -> (usize, usize) {
        let (settings, writer) = (self.settings(), self.writer.lock());
        let old = self.shards.get(key, writer.life.nonce).filter(|old| !old.head().deleted);
        let after = writer.usage.replace(old.as_ref(), Some(request.size(key)));
        (
            after.keys.saturating_sub(settings.max_keys_per_member.max(writer.usage.keys)),
            after.bytes.saturating_sub(settings.max_state_size_per_member.max(writer.usage.bytes)),
        )
    }

    /// Sets an entry under a reserved key.
    pub fn set_reserved(&self, now: Time, key: &str, request: SetRequest<'_>) -> Result<u64> {
        check_key(key)?;
        self.write(now, key, Write::Set(request))
    }

    /// Sets a text under a reserved key if it differs, or deletes the entry.
    pub(crate) fn set_reserved_text(&self, now: Time, key: &str, text: Option<&str>) -> Result<()> {
        let Some(text) = text else { return self.delete_reserved(now, key) };
        let (type_url, value) = value::encode(Plain::Text(text));
        self.set_reserved(now, key, SetRequest::if_changed(type_url, &value)).map(drop)
    }

    /// Deletes the entry under a reserved key; does nothing if there is none.
    pub fn delete_reserved(&self, now: Time, key: &str) -> Result<()> {
        check_key(key)?;
        match self.write(now, key, Write::Delete) {
            Err(error) if error.status() != Status::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Deletes an own entry: leaves a tombstone, and returns its sequence number.
    pub fn delete(&self, now: Time, key: &str) -> Result<u64> {
        check_user_key(key)?;
        self.write(now, key, Write::Delete)
    }

    /// Writes an own entry, after its key was checked.
    pub(in crate::store) fn write(&self, now: Time, key: &str, write: Write<'_>) -> Result<u64> {
        let settings = self.settings();
        let is_of_service = is_of_service(key);
        let reserved = is_of_service || is_reserved(key);
        if let Write::Set(request) = write {
            let limit = match (is_of_service, reserved) {
                (true, _) => (usize::MAX, "the limit of its service"),
                (false, true) => (RESERVED_VALUE, "the limit for a reserved key"),
                (false, false) => (settings.max_value_size, "max_value_size"),
            };
            check_request(key, &request, limit)
                .inspect_err(|error| self.alerts.raise_if_too_large(error))?;
        }

        let mut writer = self.writer.lock();
        if let Some(status) = writer.refused
            // A banned node still writes its reserved keys. Otherwise two members that ban each
            // other could never agree, and a ban for a missing heartbeat would never end.
            && !(status == Status::Banned && reserved)
            && !(status == Status::Left && is_handoff(key, write))
        {
            return Err(status.into());
        }
        let old = self.shards.get(key, writer.life.nonce);
        let live = old.as_ref().filter(|e| !e.head().deleted);
        let (request, deleted) = match write {
            Write::Set(request) => match live {
                Some(e) if request.if_changed && request.is_equal(e) => return Ok(e.seq()),
                _ => (request, false),
            },
            Write::Delete if live.is_some_and(|e| e.is_visible(now)) => {
                (SetRequest::default(), true)
            }
            Write::Delete => {
                return Err(Error::new(
                    Status::NotFound,
                    format!("this node has no entry {} to delete", shown(key)),
                ));
            }
        };
        let mut usage = writer.usage;
        if !reserved {
            usage = writer.usage.replace(live, (!deleted).then_some(request.size(key)));
            if !deleted {
                usage.check(&writer.usage, key, &settings)?;
            }
        }
        let version = Version {
            type_url: request.type_url,
            expires: request.ttl.map_or(Time::NEVER, |ttl| now + ttl),
            deleted,
        };
        // The last step that can fail, so it precedes every change.
        let head = self.next_head(&writer, now, key, &version, old.as_ref());
        let entry = Entry::try_new(head, key, request.value)?;
        writer.usage = usage;
        Ok(self.commit(writer, now, key, entry, old.as_ref()))
    }

    /// The head of the version that follows `old`.
    fn next_head(
        &self,
        writer: &Writer,
        now: Time,
        key: &str,
        version: &Version<'_>,
        old: Option<&Entry>,
    ) -> EntryHead {
        EntryHead {
            life: writer.life.clone(),
            type_url: self.types.intern(version.type_url),
            seq: writer.seq + 1,
            received: now,
            expires: version.expires,
            key_len: key.len() as u8,
            deleted: version.deleted,
            origin: Origin::own(writer.dirty.place_after(old)),
        }
    }

    /// Puts a new version in the place of `old` and offers it to the subscriptions. Returns its
    /// sequence number.
    fn commit(
        &self,
        mut writer: MutexGuard<'_, Writer>,
        now: Time,
        key: &str,
        entry: Entry,
        old: Option<&Entry>,
    ) -> u64 {
        let (seq, place, deleted) = (entry.seq(), entry.head().place(), entry.head().deleted);
        writer.seq = seq;
        self.place(&entry);
        self.notify_written(&entry, old, now);
        if key.starts_with(JOURNAL_PREFIX) {
            self.show_journals(&writer.life, u64::MAX);
        }
        writer.written += entry.size() as u64;
        if deleted && writer.dirty.is_unsent(place) && !key.starts_with(RESERVED_PREFIX) {
            // No member has the key, so none needs a tombstone. Dropped here, because the engine
            // may be slower than the host.
            writer.dirty.remove(place);
            self.forget(&entry);
        } else {
            writer.dirty.put(entry, old);
        }
        let has_woken = std::mem::replace(&mut writer.has_woken, true);
        drop(writer);
        if !has_woken {
            // `expire_own` needs this too: the engine may call it while it handles a packet, and
            // then not drain next.
            self.waker.wake_engine();
        }
        seq
    }

    /// Deletes an own entry whose time to live is over, if `expired` is still its newest version.
    pub fn expire_own(&self, now: Time, expired: &Entry) {
        let mut writer = self.writer.lock();
        let key = expired.key();
        let is_newest = self.shards.get(key, writer.life.nonce).is_some_and(|e| e.same(expired));
        if is_newest && !self.is_frozen() {
            if !is_of_service(key) && !is_reserved(key) {
                writer.usage = writer.usage.replace(Some(expired), None);
            }
            let tombstone = Version { type_url: "", expires: Time::NEVER, deleted: true };
            let head = self.next_head(&writer, now, key, &tombstone, Some(expired));
            self.commit(writer, now, key, Entry::new(head, key, &[]), Some(expired));
        }
    }

    /// Hands up to `max` keys to the engine: the rest of the last cut, or else those of a new one.
    /// Returns the sequence number up to which the engine has everything: the latest version at the
    /// cut of every own key last written at or below it.
    pub fn drain_own(&self, max: usize, mut take: impl FnMut(Written)) -> u64 {
        let (mut cut, life) = {
            let mut writer = self.writer.lock();
            let (mut cut, end) = (std::mem::take(&mut writer.cut), writer.seq);
            if cut.is_empty() {
                writer.dirty.cut(&mut cut, end);
                writer.has_woken = false;
            }
            (cut, writer.life.clone())
        };
        // Without the lock, so that no `set` waits. Only the engine uses the cut.
        let complete = cut.hand_over(max, |mut key| {
            if key.entry.head().life.generation != life.generation {
                let raised = key.entry.of_life(&life);
                self.replace_equal(&key.entry, &raised);
                key.entry = raised;
            }
            take(key);
        });
        self.writer.lock().cut = cut;
        complete
    }

    /// The last sequence number that this node has taken.
    pub fn last_seq(&self) -> u64 {
        self.writer.lock().seq
    }

    /// Continues above `number`, and leaves out one more. The engine can publish that one at once.
    pub fn skip_numbers(&self, number: u64) {
        let mut writer = self.writer.lock();
        writer.seq = writer.seq.max(number) + 1;
    }

    /// Whether own entries wait for the engine.
    pub fn is_dirty(&self) -> bool {
        let writer = self.writer.lock();
        !writer.cut.is_empty() || writer.seq > writer.cut.end
    }

    /// Whether the engine has drained a part of a cut.
    pub fn is_draining(&self) -> bool {
        !self.writer.lock().cut.is_empty()
    }

    /// Size in bytes of all writes so far.
    pub fn written_bytes(&self) -> u64 {
        self.writer.lock().written
    }

    /// Number of the host's keys that are not deleted, and the bytes of their entries.
    pub fn own_size(&self) -> (usize, usize) {
        let usage = self.writer.lock().usage;
        (usage.keys, usage.bytes)
    }

    /// Number of reserved keys that a life has, and the bytes of their entries.
    pub fn reserved_size(&self, nonce: LifeId) -> (usize, usize) {
        let found = key::ALL
            .iter()
            .filter_map(|key| self.shards.get(key, nonce))
            .filter(|e| !e.head().deleted);
        found.fold((0, 0), |(keys, bytes), entry| (keys + 1, bytes + entry.size()))
    }

    /// This node's life.
    pub(in crate::store) fn own_life(&self) -> LifeRef {
        self.writer.lock().life.clone()
    }

    /// Fails if the writes of hosts are refused.
    pub(crate) fn check_writable(&self) -> Result<()> {
        self.writer.lock().refused.map_or(Ok(()), |status| Err(status.into()))
    }

    /// Refuses writes with `status` from now on; `None` allows them again.
    pub fn refuse_writes(&self, status: Option<Status>) {
        if !self.is_frozen() {
            self.writer.lock().refused = status;
        }
    }

    /// Adopts `life`, this node's life with a higher generation, for new entries. Drained entries
    /// get it by [`Store::replace_equal`], the others when they are drained.
    pub fn raise_generation(&self, life: &LifeRef) {
        self.writer.lock().life = life.clone();
    }

    /// Replaces `old`, if it is still stored, by another copy of the same write. Notifies nobody,
    /// because nothing changed.
    pub fn replace_equal(&self, old: &Entry, entry: &Entry) {
        // A host may set the key at the same time, if the entry is this node's own.
        let _writer = self.writer.lock();
        if self.entry(old.key(), old.head().life.nonce).is_some_and(|there| there.same(old)) {
            self.place(entry);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::model::{Life, MemberId};
    use crate::store::Waker;

    #[derive(Default)]
    struct Wakes(AtomicUsize);

    impl Waker for Wakes {
        fn wake_engine(&self) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
        fn progress(&self) {}
    }

    #[test]
    fn expire_own_wakes_engine_once() {
        let wakes = Arc::new(Wakes::default());
        let life = LifeRef::new(Life {
            id: MemberId::new("me").unwrap(),
            generation: 1,
            nonce: LifeId(1),
        });
        let store = Store::new(1, life, Arc::new(Settings::default()), wakes.clone());
        let start = Time::from_micros(1 << 40);
        let ttl = Duration::from_secs(1);
        store.set(start, "k", SetRequest { ttl: Some(ttl), ..SetRequest::bytes(b"v") }).unwrap();
        let mut drained = Vec::new();
        assert_eq!(store.drain_own(10, |key| drained.push(key.entry)), 1);
        let before = wakes.0.load(Ordering::Relaxed);
        store.expire_own(start + ttl, &drained[0]);
        assert!(store.is_dirty());
        assert_eq!(wakes.0.load(Ordering::Relaxed), before + 1);
        // The entry is gone, so there is nothing to drain.
        store.expire_own(start + ttl, &drained[0]);
        assert_eq!(wakes.0.load(Ordering::Relaxed), before + 1);
    }
}
