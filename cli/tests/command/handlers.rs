//! `agent --on-change` with batches, snapshots, shared values and journals.

use serde_json::json;

use super::scripts::Shop;
use super::*;

/// An agent whose handler records each run, and then waits while the file `hold` exists.
struct Handler {
    agent: Running,
    folder: Folder,
    seen: usize,
}

impl Handler {
    fn start(shop: &Shop, name: &str, options: &str) -> Handler {
        let script = "test ! -e fail; status=$?; { cat; echo; } >>runs; \
                      while test -e hold; do sleep 0.05; done; exit $status";
        let folder = Folder::new(name);
        let mut agent = command(&["agent", "-a", &shop.seed, "-c", "shop", "-obind=127.0.0.1:0"]);
        agent.args(["--on-change", script]).args(options.split(' ')).current_dir(&folder.0);
        let agent = Running(agent.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap());
        Handler { agent, folder, seen: 0 }
    }

    /// The input lines of the next run.
    fn next(&mut self) -> Vec<Value> {
        let read = || std::fs::read_to_string(self.folder.path("runs")).unwrap_or_default();
        until("the handler runs", || read().matches("\n\n").count() > self.seen);
        let runs = read();
        self.seen += 1;
        runs.split("\n\n").nth(self.seen - 1).unwrap().lines().map(|l| l.parse().unwrap()).collect()
    }

    /// All input lines up to the run with this event.
    fn through(&mut self, event: &str) -> Vec<Value> {
        let mut lines: Vec<Value> = Vec::new();
        while lines.iter().all(|line| line["event"] != event) {
            lines.extend(self.next());
        }
        lines
    }
}

#[test]
fn batch_has_the_initial_state_and_then_all_pending_changes() {
    let shop = Shop::open();
    let keys: Vec<_> = (0..100).map(|index| format!("k{index}")).collect();
    for key in &keys {
        shop.node.set(key, "old").unwrap();
    }
    shop.node.share("k", true).unwrap();
    shop.node.share("other", true).unwrap();
    let mut handler = Handler::start(&shop, "batch", "--batch --shared --prefix k");
    let first = handler.next();
    assert_eq!((first.len(), &first[101]["event"]), (102, &json!("initial_done")));
    assert_eq!(first.iter().filter(|line| line["shared"] == true).count(), 1);

    shop.node.unshare("k").unwrap();
    let deleted = handler.next().remove(0);
    assert!(deleted["shared"] == true && deleted["last_value"] == true, "{deleted}");

    // Whichever run blocks, the changes behind it take a single further run.
    let hold = handler.folder.write("hold", "");
    for seq in keys.iter().map(|key| shop.node.delete(key).unwrap()).collect::<Vec<_>>() {
        shop.node.wait_held(seq, cluster_gossip::Holders::All, Some(LONG)).unwrap();
    }
    std::fs::remove_file(hold).unwrap();
    let mut lines = handler.next();
    if lines.len() < 100 {
        lines.extend(handler.next());
    }
    assert_eq!(lines.len(), 100);
    assert!(lines.iter().all(|l| l["last_value"] == "old" && l["entry"]["value"].is_null()));
}

#[test]
fn new_events_and_filters_need_their_options() {
    let shop = Shop::open();
    let mut plain = Handler::start(&shop, "plain", "-oid=plain");
    let mut new = Handler::start(&shop, "new", "--mark-initial --ignore-cli --shared --journals");
    new.through("initial_done");
    shop.node.wait_for_members(3, Some(LONG)).unwrap();
    shop.text("share flag on --type bool -oid=guest");
    assert_eq!(new.through("set").iter().filter(|l| l["member"]["id"] == "guest").count(), 0);
    shop.node.append("log", 1, 0).unwrap();
    assert_eq!(new.through("appended").iter().filter(|l| l["member"]["id"] == "guest").count(), 0);

    shop.node.set("end", 1).unwrap();
    let mut lines = plain.through("set");
    assert_eq!(lines.pop().unwrap()["entry"]["key"], "end");
    assert!(lines.iter().all(|line| line["member"].is_object()), "{lines:?}");
    assert!(lines.iter().any(|line| line["member"]["id"] == "guest"), "{lines:?}");
}

#[test]
fn snapshot_skips_equal_states_and_retries_failures() {
    let shop = Shop::open();
    shop.node.share("k", 1).unwrap();
    let options = "--snapshot --shared --key k --batch-wait 0";
    let mut handler = Handler::start(&shop, "snapshot", options);
    let state =
        |n| [json!({ "entries": [], "shared": [{ "key": "k", "type": "int", "value": n }] })];
    assert_eq!(handler.next(), state(1));
    shop.text("share k 1 -t int --ttl 1h");
    handler.folder.write("fail", "");
    shop.node.share("k", 2).unwrap();
    assert_eq!([handler.next(), handler.next()], [state(2), state(2)]);
}

#[test]
fn input_lines_write_shared_values_and_journals() {
    let shop = Shop::open();
    let handler = Handler::start(&shop, "input", "--stdin");
    let write = |line: Value| writeln!(handler.agent.0.stdin.as_ref().unwrap(), "{line}").unwrap();
    let mut journal = shop.node.changes(cluster_gossip::EventKinds::APPENDED).unwrap();
    write(json!({ "key": "k", "value": 1, "shared": true }));
    until("it is shared", || shop.shared("k") == Some(1.into()));
    write(json!({ "key": "k", "value": null, "shared": true }));
    until("it is deleted", || shop.shared("k").is_none());
    write(json!({ "key": "k", "value": 2, "journal": true }));
    assert_eq!(journal.next_timeout(LONG).unwrap().entry().unwrap().value(), Some(2.into()));
}
