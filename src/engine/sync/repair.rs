//! Repairs: the entries of an owner are fetched again from the owner.
//!
//! 1. A comparison finds that they differ here and at a peer. Either copy may be wrong, or the peer
//!    broken.
//! 2. This node sends its checksum to the owner, which answers with its own.
//! 3. If these differ too, this node fetches all entries again. Meanwhile only the owner may send
//!    them.
//!
//! Entries that were refused for lack of memory are fetched in the same way, once there is room.
//! Each log notes that it lacks some until all of its entries have arrived, so that no try is the
//! last.

use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::sync::hash_budget::HashBudget;
use crate::engine::sync::requests::request_from_owner;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::model::event::Level;
use crate::time::Time;
use crate::wire::frame::{ContentRow, ContentRows, Frame};

/// Interval of requests to an owner. Each may make both members hash its entries, so it is far
/// above a round trip. Repairs are rare, and need not be fast.
const REQUEST_INTERVAL: Duration = Duration::from_secs(1);

/// Time without progress after which a step is given up. It outlasts a pause or a queue of uploads
/// at the owner. The next comparison of contents begins the repair again.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum number of owners under repair. Each costs a request a second and a whole transfer, and
/// the list is scanned. The next comparison finds the others.
const REPAIRS_MAX: usize = 64;

/// Maximum number of owners under repair while another one is added for lack of memory. Leaves most
/// of the room to owners whose entries differ.
const REFETCHES_MAX: usize = REPAIRS_MAX / 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// The owner was asked for its checksum.
    Confirm,
    /// All entries must be fetched.
    Fetch,
    /// All entries are being fetched.
    Fetching,
}

#[derive(Debug)]
struct Repair {
    owner: LifeId,
    step: Step,
    /// Next action.
    at: Time,
    until: Time,
    /// Last number that has arrived again.
    pos: Option<u64>,
}

/// Owners under repair.
#[derive(Debug, Default)]
pub(super) struct Repairs {
    open: Vec<Repair>,
    /// Earliest time of the next repair of an owner. One costs the transfer of its whole state.
    after: HashMap<LifeId, Time>,
    /// Next search for logs that lack entries; `None` if there are none.
    search_at: Option<Time>,
}

impl Repairs {
    /// Opens a repair, unless there is one for the owner, or was one a short time ago.
    fn add(&mut self, cx: &mut Context, owner: LifeId, step: Step) {
        let is_open = self.open.iter().any(|repair| repair.owner == owner);
        let is_early = self.after.get(&owner).is_some_and(|after| *after > cx.now);
        if owner != cx.me() && !is_open && !is_early && self.open.len() < REPAIRS_MAX {
            let until = cx.now + STEP_TIMEOUT;
            self.open.push(Repair { owner, step, at: cx.now, until, pos: None });
            cx.timers.set(Timer::Repair, self.next_timeout());
        }
    }

    /// Asks an owner whether its entries are right here, because a peer has others.
    pub(super) fn confirm(&mut self, cx: &mut Context, owner: LifeId) {
        self.add(cx, owner, Step::Confirm);
    }

    /// Plans to fetch entries again that were refused for lack of memory.
    pub(super) fn await_memory(&mut self, cx: &mut Context) {
        if self.search_at.is_none() {
            self.search_at = Some(cx.now + cx.settings.content_interval);
            cx.timers.set(Timer::Repair, self.next_timeout());
        }
    }

    /// Starts to fetch the entries of logs that lack some, if there is room. Searches again until
    /// no log lacks any.
    fn search(&mut self, cx: &mut Context) {
        let lacking = cx.members.others().filter(|(_, member)| member.log.lacks_entries());
        let lacking: Vec<_> = lacking.map(|(owner, member)| (owner, member.is_present())).collect();
        self.search_at = (!lacking.is_empty()).then(|| cx.now + cx.settings.content_interval);
        if lacking.is_empty() || !cx.memory.has_room(&cx.members, cx.settings.state_size_max()) {
            return;
        }
        for (owner, _) in lacking.into_iter().filter(|(_, is_present)| *is_present) {
            if self.open.len() >= REFETCHES_MAX {
                self.search_at = Some(cx.now + REQUEST_INTERVAL);
                break;
            }
            self.add(cx, owner, Step::Fetch);
        }
    }

    /// Whether an owner was asked for its checksum.
    pub(super) fn is_confirming(&self, owner: LifeId) -> bool {
        self.open.iter().any(|repair| repair.owner == owner && repair.step == Step::Confirm)
    }

    /// Handles the checksum that an owner has sent of its own entries. `differs`: those that are
    /// here have another one.
    pub(super) fn on_owner_sum(&mut self, cx: &mut Context, owner: LifeId, differs: bool) {
        self.open.retain(|repair| repair.owner != owner || repair.step != Step::Confirm);
        if differs {
            self.add(cx, owner, Step::Fetch);
        }
        cx.timers.set(Timer::Repair, self.next_timeout());
    }

    /// When the next step is due.
    pub(super) fn next_timeout(&self) -> Time {
        self.open.iter().map(|repair| repair.at).chain(self.search_at).min().unwrap_or(Time::NEVER)
    }

    /// Does what is due. Ends repairs that are complete or take too long.
    pub(super) fn on_timeout(&mut self, cx: &mut Context, budget: &mut HashBudget) {
        if self.search_at.is_some_and(|at| at <= cx.now) {
            self.search(cx);
        }
        for mut repair in std::mem::take(&mut self.open) {
            if repair.at > cx.now || repair.until > cx.now && self.act(cx, budget, &mut repair) {
                self.open.push(repair);
            } else if repair.step == Step::Fetching
                && let Some(member) = cx.members.get_mut(repair.owner)
                && let Some(log) = member.log.get_mut()
            {
                log.end_repair();
            }
        }
        cx.timers.set(Timer::Repair, self.next_timeout());
    }

    /// Does the next action of a repair. Returns whether it goes on.
    fn act(&mut self, cx: &mut Context, budget: &mut HashBudget, repair: &mut Repair) -> bool {
        let (now, owner) = (cx.now, repair.owner);
        let Some(member) = cx.members.get_mut(owner).filter(|m| m.is_present()) else {
            return false;
        };
        repair.at = now + REQUEST_INTERVAL;
        match repair.step {
            Step::Confirm => {
                // Each pause is as long as all before it.
                let so_far = STEP_TIMEOUT.saturating_sub(repair.until.since(now));
                repair.at = now + so_far.max(REQUEST_INTERVAL);
                let to = member.claim.target();
                // The entries are hashed now, and again when the owner answers.
                if budget.spend(cx, &[owner, owner]) {
                    send_sums(cx, to, false, &[owner]);
                }
                return true;
            }
            Step::Fetch => {
                if !member.log.get_or_alloc().begin_repair() {
                    return false; // A reset is under way. A later comparison or search tries again.
                }
                if !member.log.lacks_entries() {
                    report(cx, owner);
                }
                self.after.retain(|_, after| *after > now);
                self.after.insert(owner, now + cx.settings.content_interval);
                repair.step = Step::Fetching;
            }
            Step::Fetching if !member.log.is_repairing() => return false,
            Step::Fetching => {
                let pos = member.log.reset_pos();
                if pos != repair.pos {
                    (repair.pos, repair.until) = (pos, now + STEP_TIMEOUT);
                }
            }
        }
        request_from_owner(cx, owner);
        true
    }
}

fn report(cx: &mut Context, owner: LifeId) {
    cx.counters.content_differences += 1;
    cx.log(Level::Error, || {
        let label = cx.members.claim(owner).map(|claim| claim.label()).unwrap_or_default();
        format!(
            "the local copy of the entries of member {label} differs from the original despite \
             equal sequence numbers; fetching them again (counted in content_differences)"
        )
    });
}

/// Sends the checksums of single owners' entries.
pub(super) fn send_sums(cx: &mut Context, to: Target, is_answer: bool, owners: &[LifeId]) {
    for owners in owners.chunks((cx.outbox.room() / ContentRow::SIZE_MAX).saturating_sub(1).max(1))
    {
        let row = |owner: &LifeId| {
            let log = &cx.members.get(*owner)?.log;
            Some(ContentRow {
                owner: *owner,
                watermark: log.held().watermark,
                sum: log.checksum(*owner)?,
            })
        };
        let rows = owners.iter().filter_map(row).collect();
        cx.send(to, &Frame::ContentRows(ContentRows { is_answer, rows }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::Engine;
    use crate::engine::sync::apply::apply;
    use crate::engine::sync::requests::Requests;
    use crate::engine::testing::{START, engine, record};
    use crate::model::MemberStatus;
    use crate::wire::segment::{Segment, SegmentBuilder};

    const OWNER: LifeId = LifeId(2);

    fn engine_with_owner() -> Engine {
        let mut engine = engine(Settings::default());
        engine.merge_for_test(START, LifeId(3), record(OWNER, 1, MemberStatus::Alive));
        engine
    }

    /// Receives a segment without entries from the owner.
    fn receive(cx: &mut Context, from: u64, to: u64, is_reset: bool) {
        let mut segment = SegmentBuilder::new(OWNER, 0, from, is_reset);
        segment.set_end(to);
        let body = segment.finish(to);
        apply(cx, &mut Requests::default(), OWNER, &Segment::decode(&body).expect("a segment"), 0);
    }

    #[test]
    fn slow_repair_continues_while_entries_arrive() {
        let mut engine = engine_with_owner();
        let (cx, mut repairs) = (&mut engine.cx, Repairs::default());
        let mut budget = HashBudget::new(START);
        receive(cx, 0, 10, false);
        repairs.add(cx, OWNER, Step::Fetch);
        repairs.on_timeout(cx, &mut budget);
        for seq in 0..9 {
            cx.now += STEP_TIMEOUT.mul_f64(0.9);
            receive(cx, seq, seq + 1, true);
            repairs.on_timeout(cx, &mut budget);
        }
        assert_eq!(cx.members.get(OWNER).and_then(|owner| owner.log.reset_pos()), Some(9));
        cx.now += STEP_TIMEOUT;
        repairs.on_timeout(cx, &mut budget);
        assert!(repairs.open.is_empty(), "nothing has arrived for a while");
    }

    /// Number of requests for its checksum that an owner receives while it does not answer.
    fn requests(mut budget: HashBudget) -> u64 {
        let mut engine = engine_with_owner();
        let (cx, mut repairs) = (&mut engine.cx, Repairs::default());
        let sent = |cx: &Context| cx.counters.frames_sent.iter().sum::<u64>();
        let before = sent(cx);
        repairs.confirm(cx, OWNER);
        while repairs.next_timeout() != Time::NEVER {
            cx.now = repairs.next_timeout();
            repairs.on_timeout(cx, &mut budget);
        }
        assert!(cx.now >= START + STEP_TIMEOUT);
        sent(cx) - before
    }

    #[test]
    fn owner_without_answer_receives_few_requests() {
        assert_eq!(requests(HashBudget::new(START)), 7);
    }

    #[test]
    fn owner_receives_no_request_beyond_hash_budget() {
        assert_eq!(requests(HashBudget::empty()), 0);
    }
}
