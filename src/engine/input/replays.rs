//! Genuine packets that count as replays: warns of many, and helps a sender that was restored from
//! a snapshot and so repeats its numbers.

use std::net::SocketAddr;

use crate::engine::Path;
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::{Outbox, Target};
use crate::engine::link::sealing::Opened;
use crate::engine::pace::repeat_guard::RepeatKey;
use crate::engine::telemetry::warnings::WARNING_INTERVAL;
use crate::error::Status;
use crate::model::LifeId;
use crate::model::event::Level;
use crate::time::Time;
use crate::wire::frame::{Frame, Salt};

/// Number of replays within [`WARNING_INTERVAL`] that cause a warning. A network doubles a packet
/// now and then, and a restored member repeats a few before it has a new salt.
const MANY: u32 = 20;

/// Replays of the last seconds.
#[derive(Debug, Default)]
pub(in crate::engine) struct Replays {
    count: u32,
    until: Time,
}

impl Replays {
    /// Handles a genuine packet that has arrived before, or is too old to know.
    pub(in crate::engine) fn on_replayed(
        &mut self,
        cx: &mut Context,
        (from, path): (SocketAddr, Path),
        packet: &Opened,
    ) {
        cx.counters.dropped_replayed += 1;
        let life = packet.head.sender;
        // Whoever has recorded a packet gets no answer. But a copy may join from anywhere.
        let is_joining = packet.head.target == LifeId::NONE;
        let to = Target { address: from, nonce: life };
        if let Some(known) = cx.members.claim(life).map(|claim| claim.address)
            && (is_joining && path == Path::Datagram || cx.outbox.routes.towards(known) == from)
            && life != cx.me()
            && cx.is_active()
            && let Some(salt) = cx.sealer.latest_of(packet)
            && (!is_joining || cx.reply.spend(Outbox::size(Frame::Salt(salt).encode().len())))
            && cx.may_repeat(life, RepeatKey::Salt)
        {
            cx.send_as(to, packet.form, &Frame::Salt(salt));
        }
        // Suppose that A is paused, and B changes its salt several times because A is silent. When
        // A resumes, it may read B's last TCP message first. B's queued datagrams are then too old,
        // although nobody has repeated them.
        if !cx.pace.health.queued_time(cx.now).is_zero() {
            return;
        }
        if self.until <= cx.now {
            (self.count, self.until) = (0, cx.now + WARNING_INTERVAL);
        }
        self.count = self.count.saturating_add(1);
        if self.count == MANY && cx.warnings.allow(cx.now, "replayed") {
            let member = cx.members.claim(life).map(|claim| format!("member {}", claim.label()));
            let text = format!(
                "many encrypted packets were dropped as replays, most recently from {} at {from}: \
                 the network or an attacker is repeating them, or that process was cloned or \
                 restored from a snapshot. Restart it if it does not rejoin (counted in \
                 dropped_replayed)",
                member.as_deref().unwrap_or("an unknown node")
            );
            cx.warn_now("replayed", Status::InvalidArgument, text);
        }
    }
}

/// Handles `SALT`. After a mere replay it states nothing beyond what this process has sealed.
pub(in crate::engine) fn on_salt(cx: &mut Context, from: SocketAddr, salt: Salt) {
    if !cx.sealer.pass(salt) {
        return;
    }
    cx.effects.push(Effect::MayBeRestored);
    if cx.warnings.allow(cx.now, "restored") {
        cx.log(Level::Warn, || {
            format!(
                "the node at {from} received packets from this member that this process did not \
                 send: this process was restored from a snapshot, or another process is using its \
                 identity. It now encrypts with a newer salt"
            )
        });
    }
}
