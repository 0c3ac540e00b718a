//! Nodes that send, but cannot be reached at the address that they advertise.
//!
//! A seed sends its challenge to the advertised address of a newcomer, and each member its probes
//! to that of another. If no answer comes back although the other side goes on sending, the address
//! is wrong, or a firewall drops what is sent there. The node then warns its host, and notifies the
//! other side at the address from which that sends, so that both hosts learn the cause.

use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::recent::Recent;
use crate::engine::address::unproven::Pending;
use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::telemetry::warnings::WARNING_INTERVAL;
use crate::error::{Status, shown};
use crate::model::{Cause, Claim, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::{Accusation, Challenge, Frame, Record};

/// Time without an answer after which an address is reported as unreachable. Long enough for
/// several tries over a slow path that loses packets.
const UNREACHED_AFTER: Duration = Duration::from_secs(2);

/// Number of tries after which the new address of a member is reported as wrong. A try is one round
/// trip, so at 5 % loss all four fail by chance once in 10,000 moves.
const MOVE_TRIES: u32 = 4;

/// Maximum number of newcomers to remember, the latest ones. Each `JOIN` searches them, and a
/// forgotten newcomer only delays a warning.
const NEWCOMERS_MAX: usize = 32;

/// Maximum number of warnings about newcomers in [`WARNING_INTERVAL`]. A few show a wrong
/// deployment, and more would let strangers fill the log.
const WARNINGS_MAX: usize = 8;

/// The notice to a node that it cannot be reached. The token of a challenge is never 0, and that of
/// an acknowledged departure comes with generation 0.
pub(crate) const NOTICE: Challenge = Challenge { token: 0, generation: 1, padding: 0 };

/// A newcomer that has not answered its challenge yet.
#[derive(Debug)]
struct Newcomer {
    life: LifeId,
    first: Time,
    last: Time,
    warned: Option<Time>,
}

/// Newcomers that have not answered their challenges yet.
#[derive(Debug, Default)]
pub(crate) struct Unreached {
    newcomers: Recent<Newcomer, NEWCOMERS_MAX>,
    /// Times of the latest warnings.
    warnings: Vec<Time>,
}

impl Unreached {
    /// Notes that a newcomer is challenged. If its address cannot be right or has not answered for
    /// long, warns the host, and notifies the newcomer at the address from which it sends.
    pub(crate) fn on_challenged(&mut self, cx: &mut Context, newcomer: Target, record: &Record) {
        let (from, advertised) = (newcomer.address, record.address);
        let own = cx.members.local().claim.address;
        let is_unreached = self.note(cx.now, newcomer.nonce) || advertised == own;
        if !is_unreached {
            return;
        }
        if self.may_warn(cx.now, newcomer.nonce) {
            let (id, why) = (shown(&record.id), flaw(advertised, from, own));
            let text = format!(
                "a joining node at {from} advertises {advertised}, which does not respond: {why}. \
                 Correct the advertise setting of {id}, or allow UDP"
            );
            cx.warn_now("unreached", Status::Timeout, text);
        }
        if from != advertised {
            cx.answer(newcomer, &Frame::Challenge(NOTICE));
        }
    }

    /// Notes a challenge. Returns whether the newcomer has been without an answer for long.
    fn note(&mut self, now: Time, life: LifeId) -> bool {
        self.newcomers.retain(|n| n.last + WARNING_INTERVAL > now);
        if let Some(newcomer) = self.newcomers.iter_mut().find(|n| n.life == life) {
            newcomer.last = now;
            return now.since(newcomer.first) >= UNREACHED_AFTER;
        }
        self.newcomers.push(Newcomer { life, first: now, last: now, warned: None });
        false
    }

    /// Whether the host may be warned of a newcomer now; notes it.
    fn may_warn(&mut self, now: Time, life: LifeId) -> bool {
        self.warnings.retain(|at| *at + WARNING_INTERVAL > now);
        let is_due = |n: &Newcomer| n.warned.is_none_or(|at| at + WARNING_INTERVAL <= now);
        let newcomer = self.newcomers.iter_mut().find(|n| n.life == life && is_due(n));
        let Some(newcomer) = newcomer.filter(|_| self.warnings.len() < WARNINGS_MAX) else {
            return false;
        };
        newcomer.warned = Some(now);
        self.warnings.push(now);
        true
    }

    /// Notes that a newcomer has answered.
    pub(crate) fn on_answered(&mut self, life: LifeId) {
        self.newcomers.retain(|n| n.life != life);
    }
}

/// Reports a member that does not answer at its advertised address, but has answered at another one
/// since `probed`. Returns whether it is such a member: it is alive then.
pub(crate) fn check_member(cx: &mut Context, life: LifeId, probed: Time) -> bool {
    let Some(member) = cx.members.get(life) else { return false };
    let (advertised, id) = (member.claim.address, member.claim.life.id.clone());
    let recent = member.peer.recent();
    let Some(from) = recent.source else { return false };
    // A packet from there proves nothing, because anybody can forge it.
    if from == advertised || recent.source_proven <= probed {
        return false;
    }
    report(cx, id.as_str(), Target { address: from, nonce: life }, advertised);
    true
}

/// Notifies the first sender of a record that is dropped because its address has not answered.
pub(super) fn on_dropped(cx: &mut Context, dropped: &Pending) {
    let claim = &dropped.claim;
    if let Some(sender) = dropped.senders.first() {
        notify_sender(cx, *sender, claim);
    }
    if dropped.is_own && cx.members.contains(claim.nonce) {
        notify_failed_move(cx, claim);
    } else if dropped.is_own {
        notify_stranger(cx, claim);
    }
}

/// Sends a vote against a life to the sender of its record, so that the sender probes it. Its
/// predecessor on the ring may not know it, or may lack its IP version.
fn notify_sender(cx: &mut Context, sender: LifeId, claim: &Claim) {
    if let Some(to) = cx.members.target(sender)
        && claim.status == MemberStatus::Alive
        && cx.outbox.routes.family.reaches(claim.address)
    {
        let (target, incarnation) = (claim.nonce, claim.incarnation);
        cx.send(to, &Frame::SuspectVote(Accusation { target, incarnation, cause: Cause::Silent }));
    }
}

/// Notifies a life that has answered for a while, but never at the address that it states.
fn notify_stranger(cx: &mut Context, claim: &Claim) {
    if let Some(answer) = cx.addresses.answer(cx.now, claim.nonce)
        && answer.address != claim.address
        && answer.first + UNREACHED_AFTER <= cx.now
    {
        let to = Target { address: answer.address, nonce: claim.nonce };
        report(cx, claim.life.id.as_str(), to, claim.address);
    }
}

/// Notifies a member that has stated a new address for a while, but never answers there. It stays a
/// member at the former one, so no probe fails, and nothing else would show the fault.
fn notify_failed_move(cx: &mut Context, claim: &Claim) {
    let (life, advertised) = (claim.nonce, claim.address);
    let is_news = cx.members.claim(life).is_some_and(|known| known.rank() < claim.rank());
    let Some(to) = cx.members.target(life).filter(|to| to.address != advertised) else { return };
    if !is_news || !cx.outbox.routes.family.reaches(advertised) {
        return;
    }
    let failed = cx.addresses.note_failed_move(cx.now, (life, advertised));
    if failed.tries >= MOVE_TRIES && failed.first + UNREACHED_AFTER <= cx.now {
        report(cx, claim.life.id.as_str(), to, advertised);
    }
}

/// Warns the host of a member that has proven to be at `to`, but does not answer where it
/// advertises to be, and notifies the member.
fn report(cx: &mut Context, id: &str, to: Target, advertised: SocketAddr) {
    let from = to.address;
    let why = flaw(advertised, from, cx.members.local().claim.address);
    cx.warn("unreached", Status::Timeout, || {
        format!(
            "member {} at {from} advertises {advertised}, which does not respond: {why}. Correct \
             its advertise setting, or allow UDP",
            shown(id)
        )
    });
    cx.send(to, &Frame::Challenge(NOTICE));
}

/// The text for a node that `peer` cannot reach at the address that it advertises.
pub(crate) fn notice(cx: &Context, peer: SocketAddr) -> String {
    let own = cx.members.local().claim.address;
    let why = match own == peer {
        true => "that is the peer's own address",
        false => flaw(own, peer, peer),
    };
    format!(
        "{peer} receives this node's packets, but cannot reach it at its advertised address {own}: \
         {why}. Set advertise to an address that other hosts can reach, or allow UDP"
    )
}

/// The likely reason why a node that sends from `from` does not answer at `advertised`, as seen
/// from the node at `own`.
fn flaw(advertised: SocketAddr, from: SocketAddr, own: SocketAddr) -> &'static str {
    if advertised == own {
        "that is this node's own address"
    } else if advertised.ip().is_loopback() && !from.ip().is_loopback() {
        "processes on other hosts cannot reach a loopback address"
    } else if advertised.is_ipv4() != from.is_ipv4() {
        "its packets use a different IP version"
    } else if advertised == from {
        "a firewall drops packets to it"
    } else if advertised.ip() == from.ip() {
        "the port is wrong, or a firewall drops packets to it"
    } else {
        "the address is wrong, or a firewall drops packets to it"
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::wire::packet::{self, Head};

    /// Runs an engine for 5 s with a member that is silent at its advertised address. Packets in
    /// its name come from another one. Returns whether the member is still alive. `answers`:
    /// whether a `PROVE` to the other address is answered.
    fn is_alive_elsewhere(answers: bool) -> bool {
        let mut engine = engine(Settings::default());
        let (sender, from) = (LifeId(2), SocketAddr::from(([10, 9, 9, 9], 9)));
        engine.merge_for_test(START, sender, record(sender, 1, MemberStatus::Alive));
        let cluster = engine.cluster;
        for step in 1..500 {
            let now = START + Duration::from_millis(10) * step;
            engine.handle_timeout(now);
            let mut bytes = packet::begin(Head { cluster, sender, target: LifeId(1) });
            while let Some(sent) = engine.poll_transmit() {
                let (_, frames) = packet::open(&sent.bytes, cluster).expect("a packet");
                for (kind, body) in frames.map(|frame| frame.expect("a frame")) {
                    let Ok(Frame::Prove(token)) = Frame::decode(kind, body) else { continue };
                    if answers && sent.to == from {
                        let proof = Frame::Proof(token);
                        packet::put_frame(&mut bytes, proof.kind(), &proof.encode());
                    }
                }
            }
            packet::finish(&mut bytes);
            engine.handle_datagram(now, from, &bytes);
        }
        engine.cx.members.get(sender).is_some_and(|m| m.claim.status == MemberStatus::Alive)
    }

    #[test]
    fn only_answer_from_elsewhere_prevents_suspicion() {
        assert!(is_alive_elsewhere(true), "it answers there");
        assert!(!is_alive_elsewhere(false), "the packets may be forged");
    }

    #[test]
    fn newcomer_is_unreached_after_some_time_without_answer() {
        let mut unreached = Unreached::default();
        let (a, b) = (LifeId(1), LifeId(2));
        assert!(!unreached.note(START, a));
        assert!(!unreached.note(START + UNREACHED_AFTER / 2, a));
        assert!(unreached.note(START + UNREACHED_AFTER, a));
        assert!(!unreached.note(START + UNREACHED_AFTER, b), "each has its own time");
        unreached.on_answered(a);
        assert!(!unreached.note(START + UNREACHED_AFTER * 2, a));
        assert!(
            !unreached.note(START + UNREACHED_AFTER * 3 + WARNING_INTERVAL, a),
            "it had stopped"
        );
    }

    #[test]
    fn newcomers_and_warnings_are_bounded() {
        let mut unreached = Unreached::default();
        for life in 1..1000 {
            unreached.note(START, LifeId(life));
        }
        assert_eq!(unreached.newcomers.len(), NEWCOMERS_MAX);
        let mut warnings = |now| (1..1000).filter(|n| unreached.may_warn(now, LifeId(*n))).count();
        assert_eq!(warnings(START), WARNINGS_MAX);
        assert_eq!(warnings(START + UNREACHED_AFTER), 0);
        assert_eq!(warnings(START + WARNING_INTERVAL), WARNINGS_MAX);
    }

    #[test]
    fn flaw_names_the_likely_cause() {
        let why = |advertised: &str, from: &str| {
            flaw(advertised.parse().unwrap(), from.parse().unwrap(), "10.0.0.1:1".parse().unwrap())
        };
        for (advertised, from, part) in [
            ("10.0.0.1:1", "10.0.0.2:1", "own address"),
            ("127.0.0.1:1", "10.0.0.2:1", "loopback"),
            ("[fd00::2]:1", "10.0.0.2:1", "IP version"),
            ("10.0.0.2:1", "10.0.0.2:1", "a firewall"),
            ("10.0.0.2:2", "10.0.0.2:1", "the port is wrong"),
            ("10.0.0.9:1", "10.0.0.2:1", "the address is wrong"),
        ] {
            assert!(why(advertised, from).contains(part), "{advertised} from {from}");
        }
    }
}
