//! Tests a node whose task dies, which no call from outside can cause.

use std::time::Duration;

use crate::error::ErrorKind;
use crate::model::NodeState;
use crate::runtime::api::event::Event;
use crate::runtime::api::filter::EventKinds;
use crate::runtime::api::node::*;

const LONG: Duration = Duration::from_secs(60);

#[test]
fn dead_task_is_reported_by_event_and_calls() {
    let config = Config::new().bind("127.0.0.1:0");
    let node = Node::open(&config).unwrap();
    let mut changes = node.changes(EventKinds::NODE_STATE).unwrap();
    let (tx, rx) = std::sync::mpsc::channel();
    node.on_change(EventKinds::NODE_STATE, move |event| tx.send(event).unwrap()).unwrap().detach();
    let address = node.address().unwrap();
    let waiting = {
        let node = node.clone();
        std::thread::spawn(move || node.wait_for_members(2, None))
    };
    let tasks = node.shared().core.lock().as_ref().unwrap().net.tasks.clone();
    tasks.spawn(async { panic!("on purpose") });
    // The node notices the panic at its next wake-up.
    let reason = loop {
        let event = changes.next_timeout(LONG).expect("the last event is Closed");
        if let Event::NodeState { state: NodeState::Failed, reason } = event {
            break reason;
        }
    };
    assert!(reason.contains("died"));
    assert_eq!(waiting.join().unwrap().unwrap_err().kind(), ErrorKind::Failed);
    assert_eq!(node.state(), NodeState::Failed);
    assert_eq!(node.set("k", 1).unwrap_err().kind(), ErrorKind::Failed);
    assert_eq!(node.describe().unwrap_err().kind(), ErrorKind::Failed);
    assert_eq!(node.leave(None).unwrap_err().kind(), ErrorKind::Failed);
    // The sockets are closed. The subscriptions end only when the node is closed.
    node.shared()
        .signals
        .wait(Some(LONG), || node.shared().core.lock().is_none().then_some(()))
        .unwrap();
    Node::open(&config.bind(address)).unwrap().close().unwrap();
    node.close().unwrap();
    assert!(matches!(rx.iter().last(), Some(Event::Closed(_))));
    assert!(changes.any(|event| matches!(event, Event::Closed(_))));
    assert_eq!(node.set("k", 1).unwrap_err().kind(), ErrorKind::Closed);
}

/// An exit handler of the host may run after that of the library.
#[test]
fn leave_after_the_exit_notice_shows_the_departure() {
    let node = crate::Node::open(&crate::Config::new().bind("127.0.0.1:0")).unwrap();
    node.shared().depart();
    node.set("hidden", 1).unwrap();
    node.leave(None).unwrap();
    assert_eq!(node.shared().store.state(), crate::NodeState::Left);
}
