//! Remembers when pings were sent, also after their probe has failed. Late responses show
//! [congestion](crate::engine::pace::congestion).

use std::time::Duration;

use crate::collections::recent::Recent;
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::pace::congestion::Change;
use crate::engine::pace::timeouts::Wait;
use crate::error::Status;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{Frame, Ping};

/// Maximum number of remembered pings: two full sweeps. Each response scans them.
const PINGS_MAX: usize = 128;

/// Standing delay that causes a warning. Even a satellite link has a shorter RTT.
const WARNING_DELAY: Duration = Duration::from_secs(1);

/// The size of a ping's datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PingSize {
    Small,
    /// Padded to the limit of the path, to test its MTU.
    Full,
}

fn transmit(cx: &mut Context, to: Target, ping: Ping, size: PingSize) {
    match size {
        PingSize::Small => cx.send(to, &Frame::Ping(ping)),
        PingSize::Full => cx.send_padded(to, &Frame::Ping(ping)),
    }
}

#[derive(Clone, Copy, Debug)]
struct Sent {
    target: LifeId,
    seq: u32,
    /// When the first and the last copy were sent.
    first: Time,
    last: Time,
    unanswered: u32,
}

/// The latest pings with unanswered copies.
#[derive(Debug)]
pub(super) struct Pings {
    sent: Recent<Sent, PINGS_MAX>,
    last_seq: u32,
    last_sent: Time,
}

impl Pings {
    pub(super) fn new(last_seq: u32) -> Pings {
        Pings { sent: Recent::default(), last_seq, last_sent: Time::default() }
    }

    /// Sends a new ping, and returns its sequence number.
    pub(super) fn send(
        &mut self,
        cx: &mut Context,
        to: Target,
        digest: u64,
        size: PingSize,
    ) -> u32 {
        (self.last_seq, self.last_sent) = (self.last_seq.wrapping_add(1), cx.now);
        let seq = self.last_seq;
        self.sent.push(Sent { target: to.nonce, seq, first: cx.now, last: cx.now, unanswered: 1 });
        transmit(cx, to, Ping { seq, digest }, size);
        seq
    }

    pub(super) fn retransmit(&mut self, cx: &mut Context, to: Target, ping: Ping, size: PingSize) {
        if let Some(sent) = self.sent.iter_mut().find(|sent| sent.seq == ping.seq) {
            (sent.last, sent.unanswered) = (cx.now, sent.unanswered + 1);
        }
        transmit(cx, to, ping, size);
    }

    /// Forgets all pings, because their responses would not measure the network.
    pub(super) fn clear(&mut self) {
        self.sent = Recent::default();
    }

    /// Passes the RTT of a response to the congestion estimate.
    pub(super) fn on_ack(&mut self, cx: &mut Context, sender: LifeId, seq: u32) {
        let Some(sent) = self.sent.take(|sent| (sent.target, sent.seq) == (sender, seq)) else {
            return;
        };
        if sent.unanswered > 1 {
            self.sent.push(Sent { unanswered: sent.unanswered - 1, ..sent });
        }
        let (shortest, longest) = (cx.now.since(sent.last), cx.now.since(sent.first));
        let timeout = cx.timeout(sender, Wait::DirectProbe);
        let interval = cx.settings.probe_interval * (cx.pace.health.score() + 1);
        match cx.pace.congestion.add_sample(cx.now, shortest..=longest, timeout, interval) {
            Some(Change::Began) => self.confirm(cx, sender),
            Some(Change::Ended) => cx.effects.push(Effect::CongestionEnded),
            None => {}
        }
        if cx.pace.congestion.delay(cx.now) >= WARNING_DELAY {
            cx.warn("congestion", Status::Timeout, || {
                format!(
                    "probe responses take {longest:.1?}, so updates and failure detection are \
                     delayed: the network is slow or congested, or the hosts are overloaded. Check \
                     the link's latency and load"
                )
            });
        }
    }

    /// Sends a ping during congestion if no probe has started for an interval, because all are
    /// still open or local health is poor. Nothing else would show that the congestion has ended.
    pub(super) fn keep_sampling(&mut self, cx: &mut Context) {
        if !cx.pace.congestion.delay(cx.now).is_zero()
            && cx.now.since(self.last_sent) > cx.settings.probe_interval
        {
            let peer = cx.members.pick_peers(&mut cx.rng, 1, |m| !m.claim.status.is_accused());
            if let Some(to) = peer.first().and_then(|peer| cx.members.target(*peer)) {
                self.send(cx, to, Ping::short(cx.members.digest()), PingSize::Small);
            }
        }
    }

    /// Pings a late member and one other. A prompt response shows that the member was only paused,
    /// or that only its own link is slow.
    fn confirm(&mut self, cx: &mut Context, sender: LifeId) {
        let other = cx.members.pick_peers(&mut cx.rng, 1, |member| {
            member.claim.nonce != sender && !member.claim.status.is_accused()
        });
        for peer in other.into_iter().filter(|peer| *peer != sender).chain([sender]) {
            if let Some(to) = cx.members.target(peer) {
                self.send(cx, to, Ping::short(cx.members.digest()), PingSize::Small);
            }
        }
    }
}
