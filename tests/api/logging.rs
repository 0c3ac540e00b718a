//! Subscribers of `tracing` that are slow, block, panic or call the node.

use std::sync::{Arc, Mutex, OnceLock, RwLock};
use std::time::Duration;

use cluster_gossip::{Holders, Node, new_key};
use tracing::field::Field;
use tracing::subscriber::{set_global_default, with_default};
use tracing::{Metadata, span};

use crate::alone::alone;
use crate::node::{LONG, open, until};

/// Calls a function with the text of each line.
struct Calls<F>(F);

impl<F: Fn(String) + Send + Sync + 'static> tracing::Subscriber for Calls<F> {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn event(&self, event: &tracing::Event<'_>) {
        event.record(&mut |field: &Field, value: &dyn std::fmt::Debug| {
            if field.name() == "message" {
                self.0(format!("{value:?}"));
            }
        });
    }
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

const CLOSE: &str = "close: the node is shutting down";

/// Makes the engine write a line in this thread, while it is locked.
fn log_line(node: &Node) {
    node.reconfigure("keys", &new_key().unwrap()).unwrap();
}

fn dropped(node: &Node) -> u64 {
    node.metrics().unwrap().get("log_lines_dropped").unwrap()
}

#[test]
fn blocked_subscriber_stops_no_node_and_learns_what_it_missed() {
    static GATE: RwLock<()> = RwLock::new(());
    static LINES: Mutex<Vec<String>> = Mutex::new(Vec::new());
    alone(|| {
        let keep = |line| {
            drop(GATE.read());
            LINES.lock().unwrap().push(line);
        };
        set_global_default(Calls(keep)).unwrap();
        let a = open(&[("log_level", "trace"), ("seal_force", "on")]);
        let blocked = GATE.write().unwrap();
        let b = open(&[("log_level", "off"), ("seeds", &a.address().unwrap().to_string())]);
        a.wait_for_members(2, Some(LONG)).unwrap();
        a.set_and_wait("k", 1, Holders::All, Some(LONG)).unwrap();
        until("lines are dropped", || {
            (0..500).for_each(|_| log_line(&a));
            dropped(&a) > 0
        });
        a.set_and_wait("k", 2, Holders::All, Some(LONG)).unwrap();
        b.close().unwrap();
        a.close().unwrap();
        drop(blocked);
        until("the last line arrives", || LINES.lock().unwrap().iter().any(|line| line == CLOSE));
        let lines = LINES.lock().unwrap();
        assert_eq!(lines.iter().filter(|line| line.contains("lines were dropped")).count(), 1);
    });
}

#[test]
fn slow_subscriber_gets_the_last_line_before_the_process_ends() {
    for ending in 0..3 {
        let name = "ENDING_OF_THE_NODE";
        let errors = crate::alone::alone_with(&[(name, &ending.to_string())], || {
            let print = |line| {
                std::thread::sleep(Duration::from_millis(20));
                eprintln!("{line}");
            };
            set_global_default(Calls(print)).unwrap();
            let node = open(&[("log_level", "info"), ("leave_timeout", "5s")]);
            let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
            match &*std::env::var(name).unwrap() {
                "0" => node.close().unwrap(),
                "1" => runtime.block_on(node.close_async()).unwrap(),
                _ => return,
            }
            eprintln!("closed");
        });
        let Some(errors) = errors else { return };
        let before_return = errors.split("closed\n").next().unwrap();
        assert!(before_return.contains(CLOSE), "{ending}: {errors}");
    }
}

#[test]
fn lines_of_a_panicking_subscriber_are_counted() {
    let node = with_default(Calls(|_| panic!("on purpose")), || open(&[("log_level", "info")]));
    until("the line is counted", || dropped(&node) > 0);
}

#[test]
fn subscriber_may_call_the_node() {
    let shared = Arc::new(OnceLock::<Node>::new());
    let of_subscriber = shared.clone();
    let call = move |_| {
        if let Some(node) = of_subscriber.get() {
            node.set("described", node.describe().is_ok()).unwrap();
        }
    };
    with_default(Calls(call), || {
        let node = shared.get_or_init(|| open(&[("log_level", "debug")]));
        log_line(node);
        until("the subscriber has written", || node.get_own("described").unwrap().is_some());
    });
}

#[test]
#[cfg(target_os = "linux")]
fn host_without_a_subscriber_pays_no_thread() {
    alone(|| {
        let _node = open(&[("log_level", "trace")]);
        until("the workers and the keeper have started", || crate::process::threads() >= 3);
        assert_eq!(crate::process::threads(), 3);
        assert!(!tracing::dispatcher::has_been_set(), "tracing would not forward to log any more");
    });
}
