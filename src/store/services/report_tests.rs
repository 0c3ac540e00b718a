//! The facts that a node publishes for the dashboard, on a clock that the tests control.

use std::sync::Arc;

use crate::config::settings::Settings;
use crate::model::{Life, LifeId, LifeRef, MemberId, ServiceAddress};
use crate::store::{Store, Waker};
use crate::time::Time;

struct Idle;

impl Waker for Idle {
    fn wake_engine(&self) {}
    fn progress(&self) {}
}

fn store() -> Store {
    let life = Life { id: MemberId::new("me").unwrap(), generation: 1, nonce: LifeId(1) };
    Store::new(1, LifeRef::new(life), Arc::new(Settings::default()), Arc::new(Idle))
}

fn at(seconds: u64) -> Time {
    Time::from_micros(seconds * 1_000_000)
}

#[test]
fn demand_ends_a_minute_after_the_last_lookup() {
    let store = store();
    let is_wanted = |now| {
        store.publish_demand(now);
        let is_published = store.get_own(now, "cluster:wanted/web").is_some();
        assert_eq!(store.wanted_services(now) == ["web"], is_published);
        is_published
    };
    store.note_demand(at(100), "web");
    store.note_demand(at(130), "web");
    assert_eq!([131, 189, 190].map(|seconds| is_wanted(at(seconds))), [true, true, false]);
}

#[test]
fn demand_for_arbitrary_names_is_bounded() {
    let store = store();
    (0..1000).for_each(|i| store.note_demand(at(100), &format!("tenant-{i}")));
    assert_eq!(store.wanted_services(at(100)).len(), 32);
}

#[test]
fn new_reason_keeps_the_age_of_the_state() {
    let store = store();
    // Until then, the reason is that the node is not synced.
    store.set_synced();
    let address = ServiceAddress::parse("http://:81").unwrap();
    let registration = store.register_service(at(100), ("web", address), false, true).unwrap();
    let entry = |now| store.get_own(now, "cluster:service/web").unwrap();
    store.report_probe(at(130), &registration, Some("refused"));
    assert!(entry(at(130)).text().unwrap().contains("refused"));
    assert_eq!(entry(at(130)).entry.head().written(), at(100));
    store.withdraw_service(at(140), &registration);
    assert_eq!(entry(at(140)).entry.head().written(), at(140));
}
