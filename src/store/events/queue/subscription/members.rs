//! Waiting changes of members, and the lives that were removed meanwhile.
//!
//! A change merges into the marks of its member by the table in `member_mark.rs`.

use crate::model::MemberId;
use crate::model::event::kind;
use crate::store::events::queue::delivered::{News, widen};
use crate::store::events::queue::mark::{MarkKind, MemberMark, MemberMarks, MemberNews, Slab};
use crate::store::events::queue::subscription::{GONE_LIVES, Lists, Pending};
use crate::store::members::MemberView;

impl Pending {
    /// Offers a change of a member, which the table of members has already.
    pub(in crate::store::events::queue) fn member(
        &mut self,
        lists: &mut Lists<'_>,
        event: u32,
        view: &MemberView,
        hash: u32,
    ) {
        if self.merged.is_some() {
            return self.merge_status(lists, event, view);
        }
        // A member comes before its entries, and is removed after them.
        if event == kind::MEMBER_REMOVED {
            self.view_member(lists, &view.life.id);
        }
        self.mark_member(lists, event, view, hash);
        self.view_member(lists, &view.life.id);
        self.release(lists, event, view);
    }

    fn mark_member(&mut self, lists: &mut Lists<'_>, event: u32, view: &MemberView, hash: u32) {
        if self.ended.is_some() && !self.is_initializing() {
            return;
        }
        let has_returned = event == kind::MEMBER_RETURNED;
        let event = if has_returned { kind::MEMBER_RESTARTED } else { event };
        let news = self.delivered.news(event, &view.life);
        if news == News::Over {
            return;
        }
        let again = self.note_lives(lists, event, view);
        let wants_joined = self.subscriber.kinds & kind::MEMBER_JOINED != 0;
        if let Some(initial) = &mut self.initial
            && self.aside.is_some()
            && wants_joined
        {
            // The set-up will read the change from the table of members, or from `news` if it is
            // reading the table now.
            if initial.listing {
                let removed = event == kind::MEMBER_REMOVED;
                initial.news.insert(view.life.nonce, (!removed).then(|| view.clone()));
            }
            return;
        }
        if self.ended.is_some() {
            return;
        }
        let known = news == News::Known;
        let wants_restarted = self.subscriber.kinds & kind::MEMBER_RESTARTED != 0;
        let kind = if has_returned && !wants_restarted { kind::MEMBER_JOINED } else { event };
        self.merge_member(lists, &MemberNews { kind, view, hash, known, again });
        if self.departures > GONE_LIVES {
            self.forget_gone(lists);
        }
    }

    /// The marks of a member.
    pub(in crate::store::events::queue) fn member_marks(
        &self,
        slab: &Slab,
        hash: u32,
        id: &MemberId,
    ) -> MemberMarks {
        let mut marks = MemberMarks::default();
        for place in self.index.iter_hash(widen(hash)).filter(|place| place.hash == hash) {
            if let MarkKind::Member(mark) = &slab.get(place.at).what
                && mark.view.life.id == *id
            {
                marks.put(mark.kind, place.at);
            }
        }
        marks
    }

    /// Appends a mark that will become an event of `kind`.
    pub(in crate::store::events::queue) fn push_member(
        &mut self,
        lists: &mut Lists<'_>,
        kind: u32,
        news: &MemberNews<'_>,
    ) {
        let mark = MemberMark { kind, view: news.view.clone(), again: news.again };
        self.push_indexed(lists, news.hash, 1, MarkKind::Member(Box::new(mark)));
    }

    /// Gives a member's mark the newest view and perhaps another kind; moves it to the end with
    /// `end`.
    pub(in crate::store::events::queue) fn change_member(
        &mut self,
        lists: &mut Lists<'_>,
        at: u32,
        event: Option<u32>,
        view: &MemberView,
        end: bool,
    ) {
        let mark = lists.slab.get_mut(at);
        if let MarkKind::Member(member) = &mut mark.what {
            member.view = view.clone();
            if let Some(event) = event {
                member.kind = event;
                mark.count += 1;
            }
        }
        if end {
            self.move_to_end(lists, at);
        }
    }

    /// Tracks removed lives, also if the subscription wants no events of members. Returns whether a
    /// removed life came back.
    fn note_lives(&mut self, lists: &mut Lists<'_>, event: u32, view: &MemberView) -> bool {
        let removed = event == kind::MEMBER_REMOVED;
        if !removed && event & (kind::MEMBER_JOINED | kind::MEMBER_RESTARTED) == 0 {
            return false;
        }
        let life = &view.life;
        let gone = match &self.initial {
            Some(initial) if self.aside.is_some() => &initial.gone,
            _ => &self.gone,
        };
        let returns = !removed && gone.knows(&life.id);
        let again = !removed && gone.has(life);
        if returns && self.subscriber.kinds & (kind::MEMBER_REMOVED | kind::MEMBER_RESTARTED) != 0 {
            self.forget_entries(lists, life.nonce);
        }
        if self.is_initializing() {
            if let Some(initial) = &mut self.initial {
                initial.gone.note(life, removed);
            }
        } else if self.live > 0 && (removed || event == kind::MEMBER_RESTARTED || returns) {
            self.gone.note(life, removed);
            self.departures += 1;
        }
        again
    }

    /// Removes the marks of removed lives.
    fn forget_gone(&mut self, lists: &mut Lists<'_>) {
        let gone = std::mem::take(&mut self.gone);
        self.departures = 0;
        let is_gone = |at: u32| match &lists.slab.get(at).what {
            MarkKind::Entry(entry, _) => gone.has(&entry.head().life),
            MarkKind::Member(member) => gone.has(&member.view.life),
            _ => false,
        };
        let knows_members = self.subscriber.kinds & kind::MEMBER_JOINED != 0;
        let over = |at: &u32| {
            let mark = lists.slab.get(*at);
            let MarkKind::Member(member) = &mark.what else { return is_gone(*at) };
            let marks = self.member_marks(lists.slab, mark.hash, &member.view.life.id);
            // A host that knows the member must be notified of its end.
            let is_known = knows_members && marks.joined().is_none();
            !is_known && marks.all().all(is_gone)
        };
        let over: Vec<u32> = self.index.iter().map(|p| p.at).filter(over).collect();
        for at in over {
            self.remove(lists, at);
        }
    }
}
