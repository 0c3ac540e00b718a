//! An index of a node's listeners by topic, so that opening, closing or choosing a listener does
//! not visit the others.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use crate::collections::hash::HashMap;
use crate::model::ListenOptions;

/// Selects the listeners of a topic that may get a message. The default selects all.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::store) struct Audience {
    /// This node is the sender.
    pub is_local: bool,
    pub is_request: bool,
}

impl Audience {
    const ALL: [Audience; 4] = [
        Audience { is_local: false, is_request: false },
        Audience { is_local: false, is_request: true },
        Audience { is_local: true, is_request: false },
        Audience { is_local: true, is_request: true },
    ];

    fn index(self) -> usize {
        2 * usize::from(self.is_local) + usize::from(self.is_request)
    }

    fn includes(self, options: ListenOptions) -> bool {
        !(self.is_local && options.no_self) && (options.replies || !self.is_request)
    }
}

/// The listeners of one topic and audience, as serial numbers of their subscriptions.
#[derive(Default)]
struct Group {
    serials: BTreeSet<u64>,
    last_chosen: AtomicU64,
}

/// The listeners that have not ended.
#[derive(Default)]
pub(super) struct Topics(HashMap<Box<str>, [Group; Audience::ALL.len()]>);

impl Topics {
    pub(super) fn add(&mut self, topic: &str, options: ListenOptions, serial: u64) {
        let groups = self.0.entry(topic.into()).or_default();
        for audience in Audience::ALL.into_iter().filter(|audience| audience.includes(options)) {
            groups[audience.index()].serials.insert(serial);
        }
    }

    /// Does nothing if the subscription is not a listener of the topic.
    pub(super) fn remove(&mut self, topic: &str, serial: u64) {
        let Some(groups) = self.0.get_mut(topic) else { return };
        for group in groups.iter_mut() {
            group.serials.remove(&serial);
        }
        if groups.iter().all(|group| group.serials.is_empty()) {
            self.0.remove(topic);
        }
    }

    /// The topics that have a listener, in any order.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(|topic| &**topic)
    }

    /// The listeners, oldest first.
    pub(super) fn listeners(&self, topic: &str, audience: Audience) -> impl Iterator<Item = u64> {
        self.group(topic, audience).into_iter().flat_map(|group| group.serials.iter().copied())
    }

    /// Chooses a listener, round robin.
    pub(super) fn choose(&self, topic: &str, audience: Audience) -> Option<u64> {
        let Group { serials, last_chosen } = self.group(topic, audience)?;
        let chosen = *serials.range(last_chosen.load(Relaxed) + 1..).next().or(serials.first())?;
        last_chosen.store(chosen, Relaxed);
        Some(chosen)
    }

    fn group(&self, topic: &str, audience: Audience) -> Option<&Group> {
        Some(&self.0.get(topic)?[audience.index()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_audience_takes_turns_among_its_own_listeners() {
        let mut topics = Topics::default();
        topics.add("t", ListenOptions::new(), 1);
        topics.add("t", ListenOptions::new().replies().no_self(), 2);
        topics.add("t", ListenOptions::new().replies(), 3);
        let turn = || Audience::ALL.map(|audience| topics.choose("t", audience).unwrap());
        assert_eq!([turn(), turn(), turn()], [[1, 2, 1, 3], [2, 3, 3, 3], [3, 2, 1, 3]]);
        (1..=3).for_each(|serial| topics.remove("t", serial));
        assert_eq!(topics.names().count(), 0);
    }
}
