//! Checks that events add up to what `get` returns: those of a view whenever they were taken, and
//! the initial ones of any subscription.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::model::event::{kind, view_change};
use cluster_gossip::store::Store;
use cluster_gossip::store::entries::entry::Entry;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::time::Time;

/// Ids of the subscriptions; no other part of the simulator uses them.
const VIEW: u64 = u64::MAX;
const INITIAL: u64 = u64::MAX - 1;

/// The entries that events have described, by member id and key.
#[derive(Default)]
pub struct Table(BTreeMap<(String, String), Entry>);

fn write_of(entry: &Entry) -> (LifeId, u64) {
    (entry.head().life.nonce, entry.seq())
}

fn name_of(entry: &Entry) -> (String, String) {
    (entry.head().life.id.as_str().to_owned(), entry.key().to_owned())
}

impl Table {
    /// Adds an event. Fails if its code does not fit what the table has.
    pub fn add(&mut self, event: &Event) -> Result<(), String> {
        let Some(entry) = event.entry.as_ref().map(|view| &view.entry) else { return Ok(()) };
        let old = match event.kind {
            kind::ENTRY_CHANGED => self.0.insert(name_of(entry), entry.clone()),
            _ => self.0.remove(&name_of(entry)),
        };
        let (old, new) = (old.as_ref().map(write_of), write_of(entry));
        let fits = match event.code {
            view_change::CHANGED => old.is_some_and(|old| old != new),
            view_change::REMOVED => old == Some(new),
            _ => old.is_none(),
        };
        let (name, code) = (name_of(entry), event.code);
        fits.then_some(()).ok_or(format!("events: {name:?} {new:?} has code {code} after {old:?}"))
    }

    /// Compares the table with what `get` returns. The event of an expiry may still be to come.
    pub fn equals(&self, store: &Store, now: Time) -> Result<(), String> {
        let got = store.get_prefix(now, None, "", false);
        let mut got = got.iter().map(|view| &view.entry).peekable();
        let mut entries = self.0.values();
        loop {
            // The store's copy may expire later than the table's. For example, A removes B and then
            // fetches B's entry again, with a longer transit time. A view that was not read in
            // between rightly reports nothing, so the table keeps the first copy.
            let next = got.peek().copied().map(write_of);
            let told = entries.find(|entry| entry.is_visible(now) || Some(write_of(entry)) == next);
            let got = got.next();
            if told.map(write_of) != got.map(write_of) {
                let [told, got] = [told, got].map(|e| e.map(|e| (name_of(e), e.seq())));
                return Err(format!("events: they add up to {told:?} where get has {got:?}"));
            }
            if told.is_none() {
                return Ok(());
            }
        }
    }

    /// Adds all waiting events. Returns whether the subscription goes on.
    fn take(&mut self, queue: &Queue, now: Time) -> Result<bool, String> {
        let mut goes_on = true;
        while let Ok(events) = queue.take(0, Some(Duration::ZERO), &|| now) {
            events.iter().try_for_each(|event| self.add(event))?;
            goes_on &= events.iter().all(|event| event.kind != kind::CLOSED);
        }
        Ok(goes_on)
    }
}

/// A host with a view of all entries.
pub struct Viewer {
    queue: Arc<Queue>,
    table: Table,
    goes_on: bool,
    /// Version of the members at the last check of initial events.
    members: Option<u64>,
}

impl Viewer {
    /// Subscribes, in place of the store's former viewer.
    pub fn new(store: &Store, now: Time) -> Viewer {
        let queue = Queue::new(0);
        store.hub.unsubscribe(VIEW);
        let filter = Filter { view: true, ..Filter::default() };
        let goes_on = store.subscribe(now, filter, &queue, VIEW, 0).is_ok();
        Viewer { queue, table: Table::default(), goes_on, members: None }
    }

    /// Takes the view's events and checks them. If the members have changed, also checks a new
    /// subscription.
    pub fn check(&mut self, store: &Store, now: Time) -> Result<(), String> {
        self.goes_on &= self.table.take(&self.queue, now)?;
        if !self.goes_on {
            return Ok(());
        }
        let members = Some(store.members.version());
        if std::mem::replace(&mut self.members, members) != members {
            initial(store, now)?;
        }
        self.table.equals(store, now)
    }
}

/// Checks the initial events of a subscription that is no view.
fn initial(store: &Store, now: Time) -> Result<(), String> {
    let (queue, mut table) = (Queue::new(0), Table::default());
    let filter = Filter { kinds: kind::ENTRY_CHANGED, initial: true, ..Filter::default() };
    store.subscribe(now, filter, &queue, INITIAL, 0).map_err(|e| format!("events: {e:?}"))?;
    table.take(&queue, now)?;
    queue.close();
    table.equals(store, now)
}
