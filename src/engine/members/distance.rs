//! How far away members are: their zones and round-trip times.

use std::time::Duration;

use crate::engine::members::Members;
use crate::engine::members::ring::Ring;
use crate::engine::members::zones::ZoneId;
use crate::engine::pace::health::PAUSE_MIN;
use crate::model::LifeId;

/// Assumed round-trip time in µs to another zone until one is measured. Timeouts are three times
/// as long or more, which is enough between continents.
const REMOTE_RTT_US: u32 = 100_000;

/// The RTT that pushes assume until the first measurement. Taking a short path for a long one costs
/// microseconds, and the opposite error costs whole hops.
pub(crate) const RTT_UNMEASURED: Duration = Duration::from_micros(REMOTE_RTT_US as u64);

impl Members {
    /// The zone of a member; the same for all members unless zones apply.
    pub(crate) fn zone(&self, life: LifeId) -> ZoneId {
        let member = self.zones.apply().then(|| self.table.get(&life)).flatten();
        member.map_or_else(ZoneId::default, |m| ZoneId::of(&m.claim.contact))
    }

    /// Whether a life is a member of another zone than this node.
    pub(crate) fn is_remote(&self, life: LifeId) -> bool {
        self.zone(life) != self.zone(self.me)
            && self.role().is_listed()
            && self.role_of(life).is_listed()
    }

    /// Whether a member is on another host, judging by its IP address.
    pub(crate) fn is_off_host(&self, life: LifeId) -> bool {
        let own = self.local().claim.address.ip();
        self.table.get(&life).is_some_and(|member| member.claim.address.ip() != own)
    }

    /// The present members of a zone; all members unless zones apply.
    pub(crate) fn ring_of(&self, zone: ZoneId) -> Option<&Ring> {
        if self.zones.apply() { self.zones.ring(zone) } else { Some(&self.ring) }
    }

    /// The present members of this node's zone.
    pub(crate) fn local_ring(&self) -> Option<&Ring> {
        self.ring_of(self.zone(self.me))
    }

    /// Whether present members advertise addresses of both IP versions.
    pub(crate) fn mixes_ip_versions(&self) -> bool {
        let is_ipv4 = self.local().claim.address.is_ipv4();
        self.ip_versions == [true; 2]
            && self.table.values().any(|m| m.is_present() && m.claim.address.is_ipv4() != is_ipv4)
    }

    /// Adds a measured round trip to a member. Returns its new average in µs.
    pub(crate) fn add_rtt(&mut self, life: LifeId, rtt: Duration) -> Option<u32> {
        if let Some(observer) = self.observers.get_mut(&life) {
            // Observers may be far away. Members are not.
            observer.peer.add_rtt(rtt, None);
            return None;
        }
        // A pause in the first round trip would delay the repeats of many rumors. A shorter one
        // counts, because the member may be far away, and the next sample may take an hour.
        let expected = self.usual_rtt_us(life).filter(|_| rtt >= PAUSE_MIN);
        let member = self.table.get_mut(&life)?;
        member.peer.add_rtt(rtt, expected);
        let average = member.peer.srtt_us()?;
        // An average remembers a pause for long, and must not add it to the usual one each time.
        let rtt = average.min(u32::try_from(rtt.as_micros()).unwrap_or(u32::MAX));
        let usual = match self.is_remote(life) {
            true => self.zones.rtt_us_mut(self.zone(life)),
            false => Some(&mut self.local_rtt_us),
        };
        if let Some(usual) = usual {
            // Limit the effect of one round trip, because a single process may have been paused.
            let smooth = |old: u32| old - old / 8 + rtt.min(old.saturating_mul(2)).div_ceil(8);
            *usual = Some(usual.map_or(rtt, smooth));
        }
        Some(average)
    }

    /// Smoothed round-trip time in µs over all members in the zone of a member.
    pub(crate) fn usual_rtt_us(&self, life: LifeId) -> Option<u32> {
        if self.is_remote(life) {
            return self.zones.rtt_us(self.zone(life)).or(Some(REMOTE_RTT_US));
        }
        self.local_rtt_us
    }

    /// Like [`Members::usual_rtt_us`].
    pub(crate) fn usual_rtt(&self, life: LifeId) -> Option<Duration> {
        self.usual_rtt_us(life).map(|us| Duration::from_micros(us.into()))
    }

    /// Smoothed round-trip time to a member, or the usual one.
    pub(crate) fn rtt(&self, life: LifeId) -> Option<Duration> {
        let own = self.get(life).and_then(|m| m.peer.srtt_us());
        own.or_else(|| self.usual_rtt_us(life)).map(|us| Duration::from_micros(us.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::Engine;
    use crate::engine::testing::{START, engine, record};
    use crate::model::MemberStatus;

    const MS: Duration = Duration::from_millis(1);
    const MEASURED: LifeId = LifeId(2);
    const OTHER: LifeId = LifeId(3);

    fn engine_with_usual_rtt_of_1_ms() -> Engine {
        let mut engine = engine(Settings::default());
        for life in [MEASURED, OTHER] {
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
        }
        engine.cx.add_rtt(MEASURED, MS);
        engine
    }

    #[test]
    fn pause_of_a_peer_delays_no_other() {
        let members = &mut engine_with_usual_rtt_of_1_ms().cx.members;
        assert_eq!(members.add_rtt(OTHER, MS * 400), None);
        assert_eq!(members.add_rtt(OTHER, MS * 400), Some(400_000));
        let usual = members.usual_rtt_us(MEASURED);
        (0..4).for_each(|_| _ = members.add_rtt(OTHER, MS));
        assert!(members.usual_rtt_us(MEASURED) < usual);
    }

    #[test]
    fn far_member_needs_one_round_trip() {
        let members = &mut engine_with_usual_rtt_of_1_ms().cx.members;
        assert_eq!(members.add_rtt(OTHER, MS * 80), Some(80_000));
    }

    #[test]
    fn pause_of_this_process_is_no_round_trip() {
        let cx = &mut engine_with_usual_rtt_of_1_ms().cx;
        cx.pace.health.note_pause(START, MS * 500);
        cx.now = START + MS * 2;
        (0..2).for_each(|_| cx.add_rtt(MEASURED, MS * 502));
        assert_eq!(cx.members.rtt(MEASURED), Some(MS));
        cx.add_rtt(OTHER, MS * 2);
        assert_eq!(cx.members.rtt(OTHER), Some(MS * 2));
    }
}
