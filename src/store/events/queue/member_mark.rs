//! Merges a change of a member into the marks that wait for it.
//!
//! A host that adds and removes members as events come must have the right ones at any speed of
//! reading. So an arrival never swallows a departure, or the reverse.
//! Each member id has up to four marks, in this order: `JOINED`, `RESTARTED`, the last status
//! (`SUSPECTED` to `UNBANNED`, and `UPDATED`), `REMOVED`. `JOINED` must come before the entries of
//! a life, and the event that ends or replaces the life after them.
//!
//! A change is merged into the last mark of its member:
//!
//! | last mark | offered | becomes | where |
//! | --- | --- | --- | --- |
//! | `JOINED` | `REMOVED`, or a status that is not `ALIVE` | both | new mark |
//! | `JOINED` | `RESTARTED`, or `JOINED` of another life | `JOINED`, then `RESTARTED` | new mark |
//! | `JOINED` | any other | `JOINED` | in place |
//! | `RESTARTED` | `REMOVED` | `REMOVED` | to the end |
//! | `RESTARTED` | `RESTARTED` or `JOINED` of another life | `RESTARTED` | to the end |
//! | `RESTARTED` | a status that is not `ALIVE` | `RESTARTED`, then the one offered | new mark |
//! | `RESTARTED` | any other | `RESTARTED` | in place |
//! | `REMOVED` | `JOINED`, `RESTARTED` | `RESTARTED` | in place |
//! | `REMOVED` | `REMOVED` of another life | `REMOVED` | to the end |
//! | `REMOVED` | any other of another life | the one offered | in place |
//! | `REMOVED` | any other | `REMOVED` | in place |
//! | `DEAD`, `LEFT` | `REMOVED` of the same life | both | new mark |
//! | any other | `REMOVED` | `REMOVED` | to the end |
//! | any other | `RESTARTED`, or `JOINED` of another life | `RESTARTED` | to the end |
//! | any other | `UPDATED` | as it was | in place |
//! | any other | any other, `JOINED` of the same life | the one offered | in place |
//!
//! The last mark has the newest view, and counts add up. A mark that becomes an earlier one of the
//! order, such as `RESTARTED` after `DEAD`, takes the place of those between. A change of a former
//! life never alters a mark of a later one.
//!
//! A life that was removed and is back has not restarted. Its mark is `RESTARTED` only while it
//! waits, and is taken as `REMOVED` and `JOINED`.
//!
//! Where `RESTARTED` is not wanted, `JOINED` stands for it. After an unread `DEAD` or `LEFT`
//! nothing does, because the host still takes the member for present. A kind that is not wanted
//! changes no mark's kind: it only updates the view, if it is of the same life.

use crate::model::event::kind;
use crate::model::{LifeId, MemberStatus};
use crate::store::events::queue::mark::{MarkKind, MemberMarks, MemberNews};
use crate::store::events::queue::subscription::{Lists, Pending};
use crate::store::members::MemberView;

/// What a change does to the last mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The kind stays, in place.
    Keep,
    /// This kind, in place.
    Become(u32),
    /// This kind, at the end.
    End(u32),
    /// The mark stays as it is; another one of this kind comes at the end.
    Another(u32),
}

/// The table above. `same_life`: the change is of the life of the waiting mark.
pub(super) fn step(waiting: u32, offered: u32, same_life: bool) -> Step {
    use kind::{MEMBER_JOINED as JOINED, MEMBER_REMOVED as REMOVED, MEMBER_RESTARTED as RESTARTED};
    /// Statuses that the host of a member that has just come must be notified of.
    const TROUBLE: u32 =
        kind::MEMBER_SUSPECTED | kind::MEMBER_DEAD | kind::MEMBER_LEFT | kind::MEMBER_BANNED;
    const DEPARTED: u32 = kind::MEMBER_DEAD | kind::MEMBER_LEFT;
    let another = !same_life && offered & (JOINED | RESTARTED) != 0;
    match (waiting, offered) {
        (JOINED, REMOVED) => Step::Another(REMOVED),
        (JOINED, RESTARTED) => Step::Another(RESTARTED),
        (JOINED, _) if another => Step::Another(RESTARTED),
        (RESTARTED, REMOVED) => Step::End(REMOVED),
        (RESTARTED, _) if another => Step::End(RESTARTED),
        (JOINED | RESTARTED, _) if offered & TROUBLE != 0 => Step::Another(offered),
        (JOINED | RESTARTED, _) => Step::Keep,
        (REMOVED, JOINED | RESTARTED) => Step::Become(RESTARTED),
        (REMOVED, REMOVED) if !same_life => Step::End(REMOVED),
        (REMOVED, offered) if !same_life => Step::Become(offered),
        (REMOVED, _) => Step::Keep,
        (_, REMOVED) if same_life && waiting & DEPARTED != 0 => Step::Another(REMOVED),
        (_, REMOVED) => Step::End(REMOVED),
        (_, RESTARTED) => Step::End(RESTARTED),
        (_, JOINED) if another => Step::End(RESTARTED),
        (_, kind::MEMBER_UPDATED) => Step::Keep,
        (_, offered) => Step::Become(offered),
    }
}

/// What [`Pending::merge_member`] needs of the mark that waits.
struct Waiting {
    at: u32,
    kind: u32,
    same_life: bool,
    /// The nonce of the life, if it had come back while the mark waited.
    returned: Option<LifeId>,
}

impl Pending {
    /// Merges a change of a member into the marks that wait.
    pub(super) fn merge_member(&mut self, lists: &mut Lists<'_>, news: &MemberNews<'_>) {
        let marks = self.member_marks(lists.slab, news.hash, &news.view.life.id);
        let Some(at) = marks.last() else {
            if self.wants(news.kind) && !news.known {
                self.push_member(lists, news.kind, news);
            }
            return;
        };
        let MarkKind::Member(mark) = &lists.slab.get(at).what else { return };
        let same_life = mark.view.life.nonce == news.view.life.nonce;
        let returned = mark.again.then_some(mark.view.life.nonce);
        let waiting = Waiting { at, kind: mark.kind, same_life, returned };
        // A former life that joins after the later one was removed is the present one, because
        // members remember a removed life for long, but not for ever.
        let comes = news.kind & (kind::MEMBER_JOINED | kind::MEMBER_RESTARTED) != 0;
        let after = waiting.kind == kind::MEMBER_REMOVED && comes;
        if !same_life && !after && mark.view.life.rank() > news.view.life.rank() {
            return;
        }
        let step = self.wanted_step(step(waiting.kind, news.kind, same_life));
        let unwanted = match step {
            Step::Keep => !self.wants(news.kind),
            Step::Become(kind) | Step::End(kind) | Step::Another(kind) => !self.wants(kind),
        };
        if !unwanted && !news.known {
            self.apply_step(lists, step, &waiting, marks, news);
        } else if same_life {
            self.change_member(lists, at, None, news.view, false);
        }
    }

    /// Takes the removal out of the mark of a life that is back, and leaves its arrival there.
    /// `None` if the mark is to be taken as a whole.
    pub(super) fn take_removal(&self, lists: &mut Lists<'_>, at: u32) -> Option<MemberView> {
        let mark = lists.slab.get_mut(at);
        let MarkKind::Member(member) = &mut mark.what else { return None };
        let is_back = member.again && member.kind == kind::MEMBER_RESTARTED;
        if !is_back || !self.wants(kind::MEMBER_REMOVED) {
            return None;
        }
        let removed = MemberView { status: MemberStatus::Dead, ..member.view.clone() };
        if !self.wants(kind::MEMBER_JOINED) {
            (member.kind, member.view) = (kind::MEMBER_REMOVED, removed);
            return None;
        }
        (member.kind, mark.count) = (kind::MEMBER_JOINED, mark.count.saturating_sub(1));
        Some(removed)
    }

    fn wants(&self, kind: u32) -> bool {
        self.subscriber.kinds & kind != 0
    }

    /// The step with `JOINED` in the place of `RESTARTED` where the subscription does not want the
    /// latter.
    fn wanted_step(&self, step: Step) -> Step {
        match step {
            step if self.wants(kind::MEMBER_RESTARTED) => step,
            Step::Become(kind::MEMBER_RESTARTED) => Step::Become(kind::MEMBER_JOINED),
            Step::End(kind::MEMBER_RESTARTED) => Step::End(kind::MEMBER_JOINED),
            Step::Another(kind::MEMBER_RESTARTED) => Step::Keep,
            step => step,
        }
    }

    fn apply_step(
        &mut self,
        lists: &mut Lists<'_>,
        step: Step,
        waiting: &Waiting,
        marks: MemberMarks,
        news: &MemberNews<'_>,
    ) {
        let (kind, moves) = match step {
            Step::Keep => {
                return self.change_member(lists, waiting.at, Some(waiting.kind), news.view, false);
            }
            Step::Another(kind) => return self.push_member(lists, kind, news),
            Step::Become(kind) => (kind, false),
            Step::End(kind) => (kind, true),
        };
        // If another mark already reports the member as joined, the host need not know that it was
        // gone.
        let first = marks.joined().filter(|_| kind == kind::MEMBER_JOINED);
        let has_departed = waiting.kind & (kind::MEMBER_DEAD | kind::MEMBER_LEFT) != 0;
        if kind == kind::MEMBER_JOINED && first.is_none() && has_departed && !waiting.same_life {
            self.remove_members(lists, marks.all());
            self.after_remove();
            return;
        }
        let at = first.unwrap_or(waiting.at);
        let count =
            self.remove_members(lists, marks.at_or_behind(kind).filter(|other| *other != at));
        lists.slab.get_mut(at).count += count;
        if first.is_some() {
            return self.change_member(lists, at, Some(kind), news.view, false);
        }
        if moves && let Some(nonce) = waiting.returned {
            // The mark moves to the end, but the entries of a life that had come back must not be
            // delivered before it.
            self.forget_entries(lists, nonce);
        }
        self.change_member(lists, at, Some(kind), news.view, moves);
        let comes_again = waiting.kind == kind::MEMBER_REMOVED || waiting.returned.is_some();
        let again = news.again || !moves && waiting.same_life && comes_again;
        self.note_again(lists, at, again);
    }

    /// Removes marks of a member, with the entries of a life that had come back. Returns the number
    /// of changes that they stood for.
    fn remove_members(&mut self, lists: &mut Lists<'_>, marks: impl Iterator<Item = u32>) -> u64 {
        let mut changes = 0;
        for at in marks {
            let (what, count) = self.remove(lists, at);
            changes += count;
            if let MarkKind::Member(mark) = what
                && mark.again
            {
                self.forget_entries(lists, mark.view.life.nonce);
            }
        }
        changes
    }

    fn note_again(&mut self, lists: &mut Lists<'_>, at: u32, again: bool) {
        if let MarkKind::Member(mark) = &mut lists.slab.get_mut(at).what {
            mark.again = again;
        }
    }
}
