//! The one step of joining at which an observer sends another frame than a member.

use crate::engine::context::Context;
use crate::engine::members::following::Following;
use crate::wire::frame::{Frame, Join, Observe};

/// What this node sends to be let in: `JOIN`, or `OBSERVE` from an observer.
pub(in crate::engine::services) fn request(cx: &Context, token: u64) -> Frame<'static> {
    let record = cx.members.local().claim.to_record(cx.now);
    match &cx.members.following {
        None => Frame::Join(Join { token, record }),
        Some(Following { is_handed_on, .. }) => {
            Frame::Observe(Observe { token, is_handed_on: *is_handed_on, record })
        }
    }
}
