//! The metrics of a node in the crate `metrics`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use cluster_gossip::{Config, Metric, Node};
use metrics::{
    Counter, CounterFn, Gauge, GaugeFn, Histogram, Key, KeyName, Metadata, Recorder, SharedString,
    Unit,
};

/// Keeps the values that the crate `metrics` records.
#[derive(Default)]
struct Recorded(Arc<Mutex<BTreeMap<String, u64>>>);

struct Cell(Arc<Mutex<BTreeMap<String, u64>>>, String);

impl Cell {
    fn put(&self, value: u64) {
        self.0.lock().unwrap().insert(self.1.clone(), value);
    }
}

impl CounterFn for Cell {
    fn increment(&self, _: u64) {
        panic!("{} is set, not counted", self.1);
    }
    fn absolute(&self, value: u64) {
        self.put(value);
    }
}

impl GaugeFn for Cell {
    fn increment(&self, _: f64) {
        panic!("{} is set, not counted", self.1);
    }
    fn decrement(&self, _: f64) {
        panic!("{} is set, not counted", self.1);
    }
    fn set(&self, value: f64) {
        self.put(value as u64);
    }
}

impl Recorder for Recorded {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        Counter::from_arc(Arc::new(Cell(self.0.clone(), key.name().to_owned())))
    }
    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::from_arc(Arc::new(Cell(self.0.clone(), key.name().to_owned())))
    }
    fn register_histogram(&self, _: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::noop()
    }
}

#[test]
fn metrics_go_to_the_recorder_of_the_program() {
    let node = Node::open(&Config::new().bind("127.0.0.1:0")).unwrap();
    let recorded = Recorded::default();
    let all = node.metrics().unwrap();
    metrics::with_local_recorder(&recorded, || all.record());
    let recorded = recorded.0.lock().unwrap();
    assert_eq!(recorded["cluster_gossip_members_present"], 1);
    let named = |metric: &Metric| (format!("cluster_gossip_{}", metric.name), metric.value);
    assert_eq!(*recorded, all.iter().map(named).collect());
}

#[test]
fn blocked_recorder_stops_no_node() {
    let node = crate::node::open(&[]);
    let recorded = Recorded::default();
    std::thread::scope(|scope| {
        let _blocked = recorded.0.lock().unwrap();
        scope
            .spawn(|| metrics::with_local_recorder(&recorded, || node.metrics().unwrap().record()));
        crate::node::until("the recorder is called", || Arc::strong_count(&recorded.0) > 1);
        let other = crate::node::open(&[("seeds", &node.address().unwrap().to_string())]);
        other.wait_for_members(2, Some(crate::node::LONG)).unwrap();
    });
}
