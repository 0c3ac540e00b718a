//! Reads the errors that members have reported as they left.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use cluster_gossip::{Event, EventKinds, Filter, Node, Value};

use super::replica_set::Exit;
use crate::failure::Outcome;
use crate::health::history::Seconds;
use crate::output::age;

/// Its entry has the member's name, the error, a line for each service and schedule, and the
/// member's uptime.
const JOURNAL: &str = "cluster:exit";

/// Bounds the wait for journals that never arrive, such as those over the CLI's limits.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Waits for the journals of departed members, which arrive after an observer is synced.
pub(super) fn await_arrival(node: &Node) -> Outcome {
    let start = Instant::now();
    while node.metrics()?.get("journals_pending") > Some(0) && start.elapsed() < ARRIVAL_TIMEOUT {
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// The reports by their lines, such as `service web`.
pub(super) fn read(node: &Node, now: Seconds) -> Outcome<BTreeMap<String, Vec<Exit>>> {
    // Only a subscription lists the journals of members that the observer has never seen.
    let mut changes = node.changes(Filter::new(EventKinds::APPENDED).key(JOURNAL).initial())?;
    let mut exits = BTreeMap::<_, Vec<_>>::new();
    while let Some(Event::Appended(entry)) = changes.next_timeout(Duration::ZERO) {
        let Some(Value::Text(text)) = entry.value() else { continue };
        let mut lines = text.split('\n').map(str::to_owned);
        let Some((name, error)) = lines.next().zip(lines.next()) else { continue };
        let at = now - age(&entry).as_secs_f64();
        let uptime = text.rsplit_once("\nuptime ").and_then(|(_, ms)| ms.parse().ok());
        let started = at - Duration::from_millis(uptime.unwrap_or(0)).as_secs_f64();
        let exit = Exit { member: entry.member().to_owned(), name, error, started, at };
        lines.for_each(|line| exits.entry(line).or_default().push(exit.clone()));
    }
    Ok(exits)
}
