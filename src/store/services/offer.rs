//! The instances that a client may call, and the choice of one endpoint among them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::model::{Contact, Tags, ZONE_TAG};
use crate::store::members::owners::{score_shifted, shifted};

/// Why clients may call an instance. Any state but `Healthy` means that they are failing open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum InstanceState {
    /// The application has confirmed its health recently.
    Healthy,
    /// The application responds, but its check fails.
    Failing,
    /// The application, or its check, hangs.
    Unresponsive,
    /// The member was declared dead, but it may only be cut off from the gossip traffic.
    Unreachable,
}

impl InstanceState {
    /// The name in lowercase, as in the other languages.
    pub fn word(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Failing => "failing",
            Self::Unresponsive => "unresponsive",
            Self::Unreachable => "unreachable",
        }
    }
}

/// One member's endpoint of a service, as it was when it was read. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instance {
    url: Arc<str>,
    member: Arc<str>,
    name: Arc<str>,
    tags: Arc<Tags>,
    state: InstanceState,
}

impl Instance {
    pub(super) fn new(url: &str, member: &Contact, state: InstanceState) -> Instance {
        let (name, tags) = (member.name.clone(), member.tags.clone());
        Instance { url: url.into(), member: member.life.id.as_str().into(), name, tags, state }
    }

    /// The endpoint. Workers that share a port have the same endpoint.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The member's ID, under which its entries are stored.
    pub fn member(&self) -> &str {
        &self.member
    }

    /// The member's display name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The member's zone, or an empty string.
    pub fn zone(&self) -> &str {
        self.tags.get(ZONE_TAG).map_or("", String::as_str)
    }

    /// The member's tags, including `zone`.
    pub fn tags(&self) -> &BTreeMap<String, String> {
        &self.tags
    }

    /// Whether the instance is healthy, or why it is offered anyway.
    pub fn state(&self) -> InstanceState {
        self.state
    }
}

/// The conditions of a pick.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pick<'a> {
    /// Selects by rendezvous hashing instead of round robin.
    pub key: Option<&'a [u8]>,
    /// The names and values of the tags that the member must have.
    pub tags: &'a [(&'a str, &'a str)],
    pub exclude: &'a [&'a str],
}

/// A distinct endpoint.
#[derive(Debug)]
struct Endpoint {
    url: Arc<str>,
    /// Keys follow the URL and not the member, so they stay in place when a process restarts.
    hash: u64,
    instances: Range<usize>,
    /// The value of [`Offer::filtered_picks`] when a filtered pick last returned the endpoint.
    picked_at: AtomicU64,
}

/// The instances of a service at one moment, prepared so that a pick does not sort or allocate.
#[derive(Debug, Default)]
pub(crate) struct Offer {
    instances: Vec<Instance>,
    endpoints: Vec<Endpoint>,
    filtered_picks: AtomicU64,
}

impl Offer {
    pub(super) fn new(mut instances: Vec<Instance>) -> Offer {
        instances.sort_unstable_by(|a, b| (&a.url, &a.member).cmp(&(&b.url, &b.member)));
        let mut endpoints: Vec<Endpoint> = Vec::new();
        for workers in instances.chunk_by(|a, b| a.url == b.url) {
            let start = endpoints.last().map_or(0, |last| last.instances.end);
            endpoints.push(Endpoint {
                url: workers[0].url.clone(),
                hash: shifted(workers[0].url.as_bytes()),
                instances: start..start + workers.len(),
                picked_at: AtomicU64::new(0),
            });
        }
        Offer { instances, endpoints, filtered_picks: AtomicU64::new(0) }
    }

    /// Ordered by URL and member ID.
    pub(crate) fn instances(&self) -> &[Instance] {
        &self.instances
    }

    /// The distinct URLs, in order.
    pub(crate) fn urls(&self) -> impl Iterator<Item = &str> {
        self.endpoints.iter().map(|endpoint| &*endpoint.url)
    }

    /// The state that all instances have. `None` if there is no instance.
    pub(crate) fn state(&self) -> Option<InstanceState> {
        self.instances.first().map(Instance::state)
    }

    pub(crate) fn is_healthy(&self) -> bool {
        self.state() == Some(InstanceState::Healthy)
    }

    /// Whether a pick is plain round robin, and so advances the turn.
    ///
    /// Other picks must not advance it. Suppose that A is down, and B is the only other endpoint.
    /// If each retry on B took B's turn, every first attempt would go to A.
    pub(super) fn takes_turn(pick: &Pick<'_>) -> bool {
        pick.key.is_none() && pick.tags.is_empty() && pick.exclude.is_empty()
    }

    /// `None` if no endpoint meets the conditions.
    pub(super) fn pick(&self, pick: &Pick<'_>, turn: u64) -> Option<&str> {
        let first = turn.checked_rem(self.endpoints.len() as u64)? as usize;
        if Offer::takes_turn(pick) {
            return Some(&self.endpoints[first].url);
        }
        let (before, from) = self.endpoints.split_at(first);
        let candidates = from.iter().chain(before).filter(|it| self.matches(it, pick));
        if let Some(key) = pick.key.map(shifted) {
            return candidates.max_by_key(|it| score_shifted(key, it.hash)).map(|it| &*it.url);
        }
        // The least recently picked candidate. One counter would starve endpoints when callers
        // alternate between different conditions.
        let chosen = candidates.min_by_key(|it| it.picked_at.load(Ordering::Relaxed))?;
        let count = self.filtered_picks.fetch_add(1, Ordering::Relaxed) + 1;
        chosen.picked_at.store(count, Ordering::Relaxed);
        Some(&chosen.url)
    }

    fn matches(&self, endpoint: &Endpoint, pick: &Pick<'_>) -> bool {
        let has_tags = |instance: &Instance| {
            let has = |(name, value): &(&str, &str)| {
                instance.tags.get(*name).is_some_and(|actual| actual == value)
            };
            pick.tags.iter().all(has)
        };
        !pick.exclude.contains(&&*endpoint.url)
            && self.instances[endpoint.instances.clone()].iter().any(has_tags)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Instance `n` has the URL `http://10.0.0.n`, and is in zone `a` if `n` is even.
    fn offer(numbers: impl IntoIterator<Item = usize>) -> Offer {
        let instance = |n: usize| Instance {
            url: format!("http://10.0.0.{n}").into(),
            member: n.to_string().into(),
            name: Arc::default(),
            tags: Arc::new([(ZONE_TAG.to_owned(), ["a", "b"][n % 2].to_owned())].into()),
            state: InstanceState::Healthy,
        };
        Offer::new(numbers.into_iter().map(instance).collect())
    }

    #[test]
    fn keys_spread_evenly_and_only_those_of_a_departed_endpoint_move() {
        let (ten, nine, departed) = (offer(0..10), offer(0..9), "http://10.0.0.9");
        let mut counts = BTreeMap::<&str, usize>::new();
        for turn in 0..10_000 {
            let key = format!("user{turn}");
            let pick = Pick { key: Some(key.as_bytes()), ..Pick::default() };
            let (before, after) = (ten.pick(&pick, turn).unwrap(), nine.pick(&pick, 0).unwrap());
            assert_eq!(before != after, before == departed, "{key}");
            // A retry goes to the endpoint that will inherit the key.
            assert_eq!(ten.pick(&Pick { exclude: &[departed], ..pick }, 0), Some(after));
            *counts.entry(before).or_default() += 1;
        }
        assert_eq!(counts.len(), 10);
        assert!(counts.values().all(|count| (850..1150).contains(count)), "{counts:?}");
    }

    #[test]
    fn alternating_conditions_each_rotate_through_their_endpoints() {
        let (offer, mut counts) = (offer(0..4), BTreeMap::<String, usize>::new());
        for zone in ["a", "b"].repeat(10) {
            let pick = Pick { tags: &[("zone", zone)], ..Pick::default() };
            *counts.entry(offer.pick(&pick, 7).unwrap().to_owned()).or_default() += 1;
        }
        assert_eq!(counts.into_values().collect::<Vec<_>>(), [5; 4]);
    }

    #[test]
    fn workers_that_share_a_port_count_as_one_endpoint() {
        let offer = offer([1, 1, 1, 2]);
        assert_eq!((offer.instances().len(), offer.urls().count()), (4, 2));
        assert_ne!(offer.pick(&Pick::default(), 0), offer.pick(&Pick::default(), 1));
    }
}
