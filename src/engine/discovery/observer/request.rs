//! The one step of joining at which an observer sends another frame than a member.

use crate::engine::context::Context;
use crate::engine::membership::follow;
use crate::wire::frame::{Frame, Join, Observe};

/// What this node sends to be let in: `JOIN`, or `OBSERVE` from an observer.
pub(in crate::engine::discovery) fn request(cx: &Context, token: u64) -> Frame<'static> {
    let record = cx.members.local().claim.to_record(cx.now);
    if cx.members.role().follows_server() {
        Frame::Observe(Observe { token, is_handed_on: follow::is_handed_on(cx), record })
    } else {
        Frame::Join(Join { token, record })
    }
}
