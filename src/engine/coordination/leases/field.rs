//! The candidates under one name as this node sees them, and the order of their turns.

use std::cmp::Reverse;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::membership::local::GENERATION_AHEAD_MAX;
use crate::error::{Status, shown};
use crate::model::{Contact, LeaderOptions, LifeId, MemberStatus};
use crate::store::leaders::Candidate;
use crate::store::members::owners::score;

/// Time between the turns of two candidates. Longer than a round trip within a region, so that
/// mostly one of them asks; short enough for a silent one to cost little.
pub(super) const TURN: Duration = Duration::from_millis(50);

/// Whether a term of another member leaves room for later ones. A false one must not end all
/// elections, and the same bound as for generations allows any real clock.
pub(super) fn is_plausible(cx: &Context, term: u64) -> bool {
    term <= cx.clocks.wall_us / 1000 + GENERATION_AHEAD_MAX
}

/// The present candidates besides this node.
pub(super) struct Field<'a> {
    name: &'a str,
    pub others: Vec<Candidate>,
}

impl<'a> Field<'a> {
    pub(super) fn read(cx: &Context, name: &'a str) -> Field<'a> {
        let mut others = cx.store.candidates(cx.now, name);
        others.retain(|other| other.life() != cx.me() && is_plausible(cx, other.term));
        Field { name, others }
    }

    /// Whether a member comes before this node among the owners of the name. Those without weight
    /// come last.
    pub(super) fn precedes(&self, cx: &Context, other: &Contact) -> bool {
        let standing = |contact: &Contact| {
            let id = &contact.life.id;
            (score(self.name.as_bytes(), id.as_str(), contact.weight()), Reverse(id.clone()))
        };
        standing(other) > standing(&cx.members.local().claim.contact)
    }

    /// Time for which this node lets others try first. `last` has had its turn, and comes last.
    pub(super) fn delay(&self, cx: &Context, last: Option<LifeId>) -> Duration {
        let is_before = |other: &&Candidate| {
            other.member.status == MemberStatus::Alive
                && Some(other.life()) != last
                && (last == Some(cx.me()) || self.precedes(cx, &other.member))
        };
        TURN * self.others.iter().filter(is_before).count() as u32
    }

    /// Names a candidate with other options, in words.
    pub(super) fn conflict(&self, own: LeaderOptions) -> Option<String> {
        let other = self.others.iter().find(|other| other.options != own)?;
        let words =
            |of: LeaderOptions| format!("quorum {} and a lease of {:?}", of.quorum, of.lease);
        Some(format!(
            "member {} campaigns in {} with {}, but this node with {}; give all candidates the \
             same options, or use a new name",
            other.member.label(),
            shown(self.name),
            words(other.options),
            words(own)
        ))
    }

    /// Warns of candidates that break the conditions of a lease.
    pub(super) fn warn(&self, cx: &mut Context, own: LeaderOptions) {
        let is_alive = |other: &&Candidate| other.member.status == MemberStatus::Alive;
        let (count, quorum) = (1 + self.others.iter().filter(is_alive).count(), own.quorum);
        if let Some(conflict) = self.conflict(own) {
            cx.warn("candidates", Status::BadSetting, || {
                format!("no leader can be elected: {conflict}")
            });
        } else if quorum > 0 && count >= 2 * quorum {
            cx.warn("candidates", Status::BadSetting, || {
                format!(
                    "{count} candidates campaign in {} with quorum {quorum}, so a partition can \
                     produce two leaders; they need a quorum of {}",
                    shown(self.name),
                    count / 2 + 1
                )
            });
        }
    }
}
