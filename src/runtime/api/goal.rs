//! Texts that name what a wait for a goal still lacks.

use std::time::Duration;

use crate::error::Result;
use crate::runtime::task::node_core::Shared;
use crate::store::goal::Goal;

/// Explains a wait that has ended after `waited` without its goal: what is missing, and what the
/// seeds answer.
pub(super) fn missing(shared: &Shared, goal: Goal, waited: Option<Duration>) -> Result<String> {
    let after = waited.map_or_else(String::new, |waited| format!(" after {}", seconds(waited)));
    Ok(match goal {
        Goal::Left => {
            let progress = shared.with_engine(|engine, _| engine.leave_progress())?;
            format!("this node is still leaving{after}: {progress}")
        }
        Goal::Members(count) => {
            let present = shared.store.members.arrived();
            format!("{present} of {count} members are present{after}; {}", seeds(shared)?)
        }
        Goal::Topology(_) => {
            let present = shared.store.members.present();
            format!("the member list has not changed{after}: {present} are present")
        }
        Goal::Roster(0) => {
            format!("this node has not been admitted to the roster{after}; {}", seeds(shared)?)
        }
        Goal::Roster(_) => format!("the roster has not changed{after}"),
        Goal::TermEnd(term) => format!("this node still leads in term {term}{after}"),
        Goal::Saved => {
            let path = shared.shared_file.as_ref().map_or("".as_ref(), |file| file.path());
            format!("the shared values are still being saved to {path:?}{after}")
        }
        Goal::Announced => {
            let progress = shared.with_engine(|engine, _| engine.announcement_progress())?;
            format!("not all members have this node's weight and tags{after}: {progress}")
        }
        Goal::Synced => not_synced(shared, &after)?,
        Goal::Listening | Goal::SendRoom(_) if !shared.store.is_synced() => {
            not_synced(shared, &after)?
        }
        Goal::Sent(_)
        | Goal::Delivered
        | Goal::Ordered
        | Goal::Received { .. }
        | Goal::SendRoom(_) => {
            if matches!(goal, Goal::SendRoom(_))
                && let Err(error) = shared.store.check_peer()
            {
                return Ok(format!("cannot send{after}: {}", error.message()));
            }
            let members = shared.with_engine(|engine, _| engine.message_progress())?;
            let bytes = shared.store.messages.buffer.used();
            format!("{bytes} bytes of messages are not acknowledged by {members}{after}")
        }
        Goal::Listening => format!("not all members know this node's listeners{after}"),
    })
}

fn not_synced(shared: &Shared, after: &str) -> Result<String> {
    let present = shared.store.members.present();
    let why = shared.with_engine(|engine, _| engine.sync_progress())?;
    Ok(format!(
        "this node is not synced with another member{after}: {why}; members present: {present}; {}",
        seeds(shared)?
    ))
}

fn seeds(shared: &Shared) -> Result<String> {
    let seeds = shared.with_engine(|engine, now| engine.seed_results(now))?;
    Ok(if seeds.is_empty() { "this node has no seeds".to_owned() } else { seeds.join("; ") })
}

/// A duration for people: `250 ms`, `1.5 s`, `10 s`.
fn seconds(time: Duration) -> String {
    if time < Duration::from_secs(1) {
        format!("{} ms", time.as_millis())
    } else {
        format!("{} s", (time.as_secs_f64() * 10.0).round() / 10.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_are_short() {
        let shown = |ms| seconds(Duration::from_millis(ms));
        assert_eq!(
            [0, 250, 1000, 1549, 10_000].map(shown),
            ["0 ms", "250 ms", "1 s", "1.5 s", "10 s"]
        );
    }
}
