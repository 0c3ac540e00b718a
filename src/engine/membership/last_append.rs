//! Tells whether this node has all journal messages of a departed publisher.
//!
//! Example: A appends a message while B is cut off, and restarts with the same ID. The restart
//! drops the old journal everywhere, so B can never get the message, and must report a gap. A
//! publisher that may not have reached every member therefore states its last append in a tag.

use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::model::{MemberStatus, Tags, with_tag};

/// Its value is the sequence number of the last journal message, in hexadecimal.
const TAG: &str = "cluster.appended";

/// Adds the tag to those with which this node leaves, unless all members have its journals.
pub(in crate::engine) fn add_tag(cx: &Context, tags: Tags) -> Tags {
    let last = cx.store.hub.journals().last_append(cx.me());
    let is_skipped = |member: &Member| member.claim.status.is_accused();
    let is_flushed = cx.store.flush.failure().is_none()
        && !cx.members.others().any(|(_, member)| is_skipped(member));
    if last == 0 || is_flushed {
        return tags;
    }
    with_tag(&tags, TAG, &format!("{last:x}")).unwrap_or(tags)
}

/// Whether a member has left, and this node has everything that it appended.
pub(super) fn is_held(member: &Member) -> bool {
    let last = member.claim.tags.get(TAG).and_then(|last| u64::from_str_radix(last, 16).ok());
    member.claim.status == MemberStatus::Left && last.unwrap_or(0) <= member.log.held().watermark
}
