//! Beacons: how nodes with the seed `lan+PORT` find each other by multicast.
//!
//! A beacon is a `PROVE`. One member of each other part of the cluster answers it with a `PROOF`,
//! and its address is a [hint](super::hints) then. A part has one *speaker*, which sends and
//! answers beacons: a node is silent while it receives those of a member before it on the ring. So
//! members that lack the seed, or are on another network, never have that task.

use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;

use crate::engine::Action;
use crate::engine::context::Context;
use crate::engine::discovery::nearby::hints::{is_wanted, knock_back, note_neighbor};
use crate::engine::link::outbox::{Form, Target};
use crate::engine::timers::Timer;
use crate::error::Status;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{Frame, kind};
use crate::wire::packet::{self, Reject};

/// Time after the start in which beacons follow each other quickly, and a node without other seeds
/// is not synced. Multicast is lost more often than a knock, so it is longer than that of hints.
const SEARCH_TIME: Duration = Duration::from_millis(1500);

/// Interval of beacons: at the start, of a node that is alone, and of one with company. Each host
/// of the network gets each beacon, so they are frequent only while a program waits.
const INTERVAL_MIN: Duration = Duration::from_millis(100);
const INTERVAL_ALONE: Duration = Duration::from_secs(1);
const INTERVAL: Duration = Duration::from_secs(10);

/// Time for which a beacon of the speaker keeps this node silent. One of them may get lost.
const SILENCE: Duration = Duration::from_secs(25);

/// Time after which the host is warned if nobody was met. Nodes that start together are apart by
/// less, and so are the start of a node and that of its interface.
const WARNING_AFTER: Duration = Duration::from_secs(5);

/// Maximum number of answers to one beacon that get a knock. Many nodes may be alone at a start.
const ANSWERS_MAX: usize = 8;

/// The lowest bits of a beacon's token. The others are random.
const FOR_STAND_IN: u64 = 1;
const OF_OBSERVER: u64 = 2;
const FLAG_BITS: u32 = 2;

/// The remedy in each message about a search in vain.
const REMEDY: &str = "the network must support multicast; most clouds and overlay networks do not, \
                      so use other seeds there";

/// The beacons of a node.
#[derive(Debug, Default)]
pub(crate) struct Beacons {
    ports: Vec<u16>,
    /// Start of the search.
    since: Time,
    /// Tokens of the last two beacons, each with the number of answers that may still count.
    sent: [(u64, usize); 2],
    /// Whether the next beacon is for stand-ins.
    is_second: bool,
    /// The member that speaks for this node, and until when.
    speaker: (LifeId, Time),
    /// Why the runtime cannot send or receive beacons.
    fault: Option<String>,
    /// The last beacon that was of no use: its source, and why.
    refused: Option<(SocketAddr, Reject)>,
    had_company: bool,
    is_reported: bool,
}

impl Beacons {
    /// Starts with the ports in the seeds.
    pub(crate) fn new(cx: &mut Context) -> Beacons {
        let mut beacons = Beacons::default();
        beacons.on_settings(cx);
        beacons
    }

    /// Adopts the ports in the seeds.
    pub(crate) fn on_settings(&mut self, cx: &mut Context) {
        let ports = cx.settings.lan_ports();
        if ports == self.ports {
            return;
        }
        cx.actions.push_back(Action::Listen(ports.clone()));
        *self = Beacons { ports, since: cx.now, ..Beacons::default() };
        cx.timers.set(Timer::Beacon, if self.is_on() { cx.now } else { Time::NEVER });
    }

    /// End of the first search at the present ports.
    pub(crate) fn search_end(&self) -> Time {
        if self.is_on() { self.since + SEARCH_TIME } else { self.since }
    }

    /// Whether the seeds have `lan+PORT`.
    pub(crate) fn is_on(&self) -> bool {
        !self.ports.is_empty()
    }

    /// Notes that the networks of the host have changed, or why they carry no beacons.
    pub(crate) fn on_networks(&mut self, cx: &mut Context, fault: Option<String>) {
        if fault.is_none() && self.is_on() {
            (self.since, self.speaker) = (cx.now, Default::default());
            let next = cx.timers.get(Timer::Beacon).min(cx.now + INTERVAL_MIN);
            cx.timers.set(Timer::Beacon, next);
        }
        self.fault = fault;
    }

    /// Sends beacons more often if the last other member is gone.
    pub(crate) fn on_ring_changed(&mut self, cx: &mut Context) {
        self.had_company |= cx.members.has_company();
        if self.is_on() && !cx.members.has_company() {
            let next = cx.timers.get(Timer::Beacon).min(cx.now + INTERVAL_ALONE);
            cx.timers.set(Timer::Beacon, next);
        }
    }

    /// Sends a beacon unless another member speaks for this node.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        if !cx.is_staying() {
            return;
        }
        let (age, has_company) = (cx.now.since(self.since), cx.members.has_company());
        self.had_company |= has_company;
        let joins = cx.members.role().joins();
        let is_due = if joins { self.is_speaker(cx) } else { !has_company };
        if is_due {
            self.send(cx);
        }
        if age >= WARNING_AFTER && !self.is_reported && (self.fault.is_some() || !self.had_company)
        {
            self.is_reported = true;
            cx.warn_now("lan", Status::Timeout, self.result());
        }
        let pause = match age < SEARCH_TIME {
            true => (age / 2).max(INTERVAL_MIN),
            // An observer may lose its server at any time.
            false if has_company && joins => INTERVAL,
            false => INTERVAL_ALONE,
        };
        let pause = pause.mul_f64(cx.rng.random_range(0.9..1.1));
        cx.timers.set(Timer::Beacon, cx.now + pause);
    }

    fn is_speaker(&self, cx: &Context) -> bool {
        let (speaker, until) = self.speaker;
        until <= cx.now || !cx.members.get(speaker).is_some_and(|m| m.is_responsive())
    }

    fn send(&mut self, cx: &mut Context) {
        let mut token = cx.rng.random_range(1..u64::MAX >> FLAG_BITS) << FLAG_BITS;
        token |= if self.is_second { FOR_STAND_IN } else { 0 };
        token |= if cx.members.role().joins() { 0 } else { OF_OBSERVER };
        self.is_second = !self.is_second;
        self.sent = [(token, ANSWERS_MAX), self.sent[0]];
        let anybody = Target { address: ([0, 0, 0, 0], 0).into(), nonce: LifeId::NONE };
        for form in cx.sealer.forms(anybody, None) {
            let mut bytes = cx.outbox.greeting(anybody, form);
            let body = Frame::Prove(token).encode();
            cx.trace_sent(anybody, kind::PROVE, &body);
            packet::put_frame(&mut bytes, kind::PROVE, &body);
            if form == Form::Plain {
                packet::finish(&mut bytes);
            }
            cx.counters.datagrams_sent += 1;
            cx.counters.datagram_bytes_sent += (bytes.len() + form.tag()) as u64;
            cx.actions.push_back(Action::Beacon(bytes));
        }
    }

    /// Handles a beacon of this cluster.
    pub(crate) fn on_beacon(&mut self, cx: &mut Context, from: Target, token: u64) {
        if !cx.is_staying() {
            return;
        }
        let ring = &cx.members.ring;
        if !is_wanted(cx, from.nonce) {
            if ring.contains(from.nonce) && ring.place(from.nonce) < ring.place(cx.me()) {
                self.speaker = (from.nonce, cx.now + SILENCE);
            }
            return;
        }
        // The speaker may have crashed a moment ago. So every second beacon is for a stand-in: the
        // member whose rank the token names.
        let is_asked = match token & FOR_STAND_IN {
            0 => self.is_speaker(cx),
            _ => {
                ring.at(((token >> FLAG_BITS) % ring.len().max(1) as u64) as usize) == Some(cx.me())
            }
        };
        if !is_asked {
            return;
        }
        // An observer may be on a network that members do not use.
        if token & OF_OBSERVER == 0 {
            note_neighbor(cx, from.address);
        }
        cx.answer(from, &Frame::Proof(token));
    }

    /// Notes a beacon that this node cannot use. One with the name of this cluster says more.
    pub(crate) fn on_refused(&mut self, from: SocketAddr, why: Reject) {
        match why {
            Reject::Sealed | Reject::Key(_) | Reject::Forged | Reject::Plain => {
                self.refused = Some((from, why));
            }
            Reject::Cluster => self.refused = self.refused.or(Some((from, why))),
            _ => {}
        }
    }

    /// Handles `PROOF`. Returns whether it answers a beacon.
    pub(crate) fn on_proof(&mut self, cx: &mut Context, from: Target, token: u64) -> bool {
        let sent = self.sent.iter_mut().find(|(sent, left)| *sent == token && *left > 0);
        let Some((_, left)) = sent else { return false };
        // All hosts of the network know the token, so it proves no address.
        if is_wanted(cx, from.nonce) {
            *left -= 1;
            knock_back(cx, from);
        }
        true
    }

    /// The seed and what its beacons have shown, in words.
    pub(crate) fn result(&self) -> String {
        let seeds: Vec<String> = self.ports.iter().map(|port| format!("lan+{port}")).collect();
        let result = match (&self.fault, self.refused) {
            (Some(fault), _) => fault.clone(),
            _ if self.had_company => "members were found".to_owned(),
            (_, Some((from, Reject::Cluster))) => format!(
                "no member was found; beacons come from {from}, but its `cluster` setting differs. \
                 This is expected if no other member of this cluster is running. Otherwise correct \
                 the name, or note that {REMEDY}"
            ),
            (_, Some((from, _))) => format!(
                "no member was found; beacons for this cluster come from {from}, but its `keys` or \
                 `seal` differ from this node's. Use the same values on all members"
            ),
            _ => format!(
                "no member was found. This is expected if no other member is running. Otherwise \
                 allow UDP to this port and the `bind` port, and note that {REMEDY}"
            ),
        };
        format!("seed {}: {result}", seeds.join(","))
    }
}
