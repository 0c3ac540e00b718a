//! Drains as text and as JSON.

use std::collections::BTreeSet;

use cluster_gossip::{DrainState, DrainStatus};
use serde_json::{Value, json};

use crate::output::directory::Directory;
use crate::output::events::timestamp;
use crate::output::schedules::relative;
use crate::output::text::escape;
use crate::output::time;

/// One escaped line: `web3 was drained 5 min ago by ann@ops, for another 55 min: disk swap`.
pub fn text(directory: &Directory, drain: &DrainStatus) -> String {
    let (label, when) = (directory.label(&drain.target), relative(drain.at));
    let mut text = format!("{label} was drained {when} by {}", escape(&drain.by));
    if let Some(left) = drain.left {
        text += &format!(", for another {}", time(left));
    }
    if !drain.reason.is_empty() {
        text += &format!(": {}", escape(&drain.reason));
    }
    text
}

/// The IDs of the members that follow a drain. The others that it names may still start jobs.
pub fn confirmed_members(drains: &[DrainStatus]) -> BTreeSet<String> {
    let named = drains.iter().flat_map(|drain| &drain.members);
    named.filter(|(_, state)| *state != DrainState::Active).map(|(id, _)| id.clone()).collect()
}

/// The order, without its members.
pub fn json(drain: &DrainStatus) -> Value {
    json!({
        "target": drain.target,
        "by": drain.by,
        "reason": (!drain.reason.is_empty()).then_some(&drain.reason),
        "at": timestamp(drain.at),
        "left": drain.left.map(|left| left.as_secs_f64()),
    })
}
