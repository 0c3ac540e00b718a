//! Reports of a node about itself: a page for people, committed offsets, metrics.

use std::collections::BTreeMap;
use std::fmt::Write;

use crate::engine::Engine;
use crate::engine::link::sealing::forms::Has;
use crate::engine::members::member::Member;
use crate::engine::membership::follow;
use crate::engine::report::accusations::{self, Accusation};
use crate::engine::report::version;
use crate::engine::telemetry::metrics::DROPPED;
use crate::model::JoinStage;
use crate::model::keys::key;
use crate::model::metric::{Place, Reading};
use crate::model::{Ban, Claim, LifeId, Listing, Metric, SealMode};
use crate::time::Time;

/// Number of members on the page. People read it, and the engine is locked while it is written.
const MEMBER_LINES_MAX: usize = 100;

/// Watermarks by member id of the owner.
pub(in crate::engine) type Offsets = BTreeMap<String, u64>;

impl Engine {
    /// Number and size in bytes of the entries that the gauges count, but readers do not see yet.
    pub fn hidden_size(&self) -> (usize, usize) {
        let sizes = self.cx.members.iter().map(|(_, member)| member.log.hidden_size());
        sizes.fold((0, 0), |sum, size| (sum.0 + size.0, sum.1 + size.1))
    }

    /// The engine's part of the page for people: seeds, members, and dropped packets by reason.
    pub fn describe(&self, now: Time) -> String {
        let mut page = String::new();
        // Writing to a String cannot fail.
        let _ = self.write_page(&mut page, now);
        page
    }

    /// What each seed has answered, in words, for the message of a wait that has failed.
    pub fn seed_results(&self, now: Time) -> Vec<String> {
        let mut results = self.joining.seeds.results(now);
        results.extend(self.beacons.is_on().then(|| self.beacons.result()));
        results
    }

    /// What a leaving node is waiting for, in words.
    pub fn leave_progress(&self) -> String {
        if self.leases.is_retiring() {
            return "no other voter has taken over its vote in an election yet".to_owned();
        }
        self.lifecycle.describe(&self.cx, &self.messaging)
    }

    /// Names the members that have not acknowledged all messages.
    pub fn message_progress(&self) -> String {
        self.messaging.describe(&self.cx)
    }

    fn write_page(&self, page: &mut String, now: Time) -> std::fmt::Result {
        let cx = &self.cx;
        let (state, why) = cx.store.state_and_why();
        writeln!(page, "state: {}{}{why}", state.word(), if why.is_empty() { "" } else { ": " })?;
        if self.isolation.is_cut_off() {
            writeln!(page, "most of the members that were recently present are unreachable")?;
        }
        for address in &cx.settings.test_cut {
            writeln!(page, "test_cut: nothing is sent to {address}")?;
        }
        let local = cx.members.local();
        writeln!(
            page,
            "self: {} generation {} at {}",
            local.claim.label(),
            local.claim.life.generation,
            local.claim.address,
        )?;
        let fingerprints = cx.members.fingerprints();
        writeln!(
            page,
            "fingerprints: state {:016x}, members {:016x}",
            fingerprints.state, fingerprints.members
        )?;
        self.write_sealing(page)?;
        let mut seeds = self.joining.seeds.describe(now);
        seeds.extend(self.beacons.is_on().then(|| self.beacons.result()));
        writeln!(page, "seeds: {}", seeds.len())?;
        for seed in seeds {
            writeln!(page, "  {seed}")?;
        }
        self.hints.describe().map_or(Ok(()), |hints| writeln!(page, "{hints}"))?;
        self.registry.iter().try_for_each(|registry| registry.describe(cx, now, page))?;
        self.write_observers(page)?;
        self.write_members(page, now)?;
        self.write_accusations(page, now)?;
        self.write_drops(page)
    }

    fn write_accusations(&self, page: &mut String, now: Time) -> std::fmt::Result {
        let all = self.accusations(now);
        writeln!(page, "accused: {}", all.len())?;
        all.iter().take(MEMBER_LINES_MAX).try_for_each(|each| writeln!(page, "  {each}"))
    }

    fn write_observers(&self, page: &mut String) -> std::fmt::Result {
        let members = &self.cx.members;
        if !members.role().follows_server() {
            return writeln!(page, "observers served here: {}", members.observers.len());
        }
        match members.get(follow::server(&self.cx)) {
            Some(server) => writeln!(page, "observer, served by {}", server.claim.label()),
            None => writeln!(page, "observer, not served by any member"),
        }
    }

    fn write_sealing(&self, page: &mut String) -> std::fmt::Result {
        let settings = &self.cx.settings;
        if settings.keys.is_empty() {
            return Ok(());
        }
        writeln!(page, "seal: {}", settings.seal.word())?;
        for (key, received) in self.cx.sealer.received() {
            let has =
                |peer: &&Claim| self.cx.sealer.has(peer, key, &settings.keys) >= Has::Probably;
            let (observers, members): (Vec<&Claim>, Vec<&Claim>) = self
                .sealing_peers()
                .filter(has)
                .partition(|peer| !self.cx.members.role_of(peer.nonce).is_listed());
            let (id, have) = (key.id(), members.len());
            write!(
                page,
                "  key {id:02x}: {received} packets received, {have} other members have it"
            )?;
            match self.cx.members.observers.len() {
                0 => writeln!(page)?,
                all => writeln!(page, ", and {} of {all} observers", observers.len())?,
            }
        }
        for claim in self.unsealed().take(MEMBER_LINES_MAX) {
            let role =
                if !self.cx.members.role_of(claim.nonce).is_listed() { "observer " } else { "" };
            writeln!(page, "  {role}{} sends plaintext packets", claim.label())?;
        }
        Ok(())
    }

    fn write_members(&self, page: &mut String, now: Time) -> std::fmt::Result {
        let store = &self.cx.store;
        let all = self.cx.members.len() - usize::from(!self.cx.members.role().is_listed());
        let present = store.members.present();
        writeln!(
            page,
            "members: {present} present, {} departed or banned",
            all.saturating_sub(present)
        )?;
        let members =
            self.cx.members.iter().filter(|(life, _)| self.cx.members.role_of(*life).is_listed());
        let mut members: Vec<&Member> = members.map(|(_, member)| member).collect();
        members.sort_by(|a, b| a.claim.life.id.cmp(&b.claim.life.id));
        for member in members.iter().take(MEMBER_LINES_MAX) {
            let (claim, peer, held) = (&member.claim, &member.peer, member.log.held());
            let rtt = peer.srtt_us().map(|us| format!("rtt {:.2} ms", f64::from(us) / 1000.0));
            let (keys, bytes) = self.host_size(member);
            let status = store.members.status(claim.nonce);
            write!(
                page,
                "  {} {} for {:.1} s at {}, {}, {keys} keys, {bytes} bytes, held to {}",
                claim.label(),
                status.word(),
                now.since(claim.since).as_secs_f64(),
                claim.address,
                rtt.as_deref().unwrap_or("rtt unknown"),
                held.watermark,
            )?;
            if !held.above.is_empty() {
                write!(page, " and {:?}", held.above)?;
            }
            if peer.contact().unanswered > 0 {
                write!(page, ", {} requests unanswered", peer.contact().unanswered)?;
            }
            if let Some(version) = version::of(&self.cx, claim.nonce) {
                write!(page, ", version {}", version.escape_debug())?;
            }
            if !claim.tags.is_empty() {
                let tags = claim.tags.iter().map(|(name, value)| format!("{name}={value}"));
                write!(page, ", tags {}", tags.collect::<Vec<_>>().join(" "))?;
            }
            writeln!(page)?;
        }
        if members.len() > MEMBER_LINES_MAX {
            writeln!(page, "  and {} more", members.len() - MEMBER_LINES_MAX)?;
        }
        Ok(())
    }

    /// Number and size of the entries that the host of a member has set, without the library's own.
    fn host_size(&self, member: &Member) -> (usize, usize) {
        let (store, life) = (&self.cx.store, member.claim.nonce);
        if life == self.cx.me() {
            return store.own_size(); // the newest entries may not be in the log yet
        }
        let (all, reserved) = (member.log.size(), store.reserved_size(life));
        (all.0.saturating_sub(reserved.0), all.1.saturating_sub(reserved.1))
    }

    fn write_drops(&self, page: &mut String) -> std::fmt::Result {
        writeln!(page, "dropped:")?;
        let is_drop = |reading: &Reading| match reading.place {
            Place::In(family, _) => family.name == DROPPED.name,
            _ => reading.metric.name == "sends_failed",
        };
        let mut drops = self.cx.counters.readings();
        drops.retain(|reading| reading.metric.value > 0 && is_drop(reading));
        for Reading { metric, .. } in &drops {
            writeln!(page, "  {} {}", metric.value, metric.help)?;
        }
        if drops.is_empty() {
            writeln!(page, "  nothing")?;
        }
        Ok(())
    }

    /// Number of present members, and of departed ones whose state is kept.
    fn member_counts(&self) -> (usize, usize) {
        let own = usize::from(self.cx.members.role().is_listed());
        let all = self.cx.members.len() - 1 + own;
        let present = self.cx.members.peer_count() + own;
        (present, all.saturating_sub(present))
    }

    /// Committed offsets by member id: numbers up to which each present member is proven to hold
    /// each owner's entries.
    ///
    /// A member that was proven equal holds everything that this node holds of owners that have not
    /// changed since. For other owners its own statements count. They are forgotten after some
    /// seconds, except those about this node's entries.
    pub fn offsets(&self) -> BTreeMap<String, Offsets> {
        let members = &self.cx.members;
        let present = members.others().filter(|(_, m)| m.is_present());
        present
            .map(|(life, member)| {
                let offset = |(owner_life, owner): (LifeId, &Member)| {
                    // Fingerprints cover present members only, and prove nothing about entries of
                    // departed ones.
                    let is_proven =
                        owner.is_present() && owner.position() <= member.peer.contact().proven;
                    let offset = if owner_life == life || is_proven {
                        owner.log.held().watermark
                    } else {
                        member.peer.offset(owner_life, members.me)?
                    };
                    Some((owner.claim.life.id.as_str().to_owned(), offset))
                };
                (
                    member.claim.life.id.as_str().to_owned(),
                    members.iter().filter_map(offset).collect(),
                )
            })
            .collect()
    }

    /// Numbers up to which this node holds each member's entries.
    pub fn held(&self) -> Offsets {
        let held = |(_, m): (LifeId, &Member)| {
            (m.claim.life.id.as_str().to_owned(), m.log.held().watermark)
        };
        self.cx.members.iter().map(held).collect()
    }

    /// Suspect members, and members that have died lately, ordered by id.
    pub fn accusations(&self, now: Time) -> Vec<Accusation> {
        accusations::list(&self.cx, now)
    }

    /// Members that have died or left within `departed_record`, ordered by ID.
    pub fn departures(&self, now: Time) -> Vec<Accusation> {
        accusations::departures(&self.cx, now)
    }

    /// The registry's last complete answer, and the error if a later lookup has failed.
    pub fn registry_listing(&self) -> Option<(Listing, Option<String>)> {
        self.registry.as_ref().map(|registry| registry.last_answer())
    }

    /// Ids of the present members in the order of the hash ring.
    pub fn ring(&self) -> Vec<String> {
        let members = &self.cx.members;
        let claims = members.ring.iter().filter_map(|life| members.claim(*life));
        claims.map(|claim| claim.life.id.as_str().to_owned()).collect()
    }

    /// Bans in force.
    pub fn bans(&self) -> Vec<Ban> {
        self.bans.list(&self.cx)
    }

    /// [`Engine::offsets`] as JSON.
    #[cfg(feature = "internals")]
    pub fn offsets_json(&self) -> String {
        serde_json::json!(self.offsets()).to_string()
    }

    /// [`Engine::held`] as JSON.
    #[cfg(feature = "internals")]
    pub fn held_json(&self) -> String {
        serde_json::json!(self.held()).to_string()
    }

    /// [`Engine::bans`] as JSON: a list of objects with both ids.
    #[cfg(feature = "internals")]
    pub fn bans_json(&self) -> String {
        let bans = self
            .bans()
            .into_iter()
            .map(|ban| serde_json::json!({ "id": ban.member, "by": ban.by }));
        serde_json::Value::Array(bans.collect()).to_string()
    }

    /// All metrics, by their flat names.
    pub fn metrics(&self) -> Vec<Metric> {
        self.readings().iter().map(|reading| reading.metric).collect()
    }

    /// All metrics, with their places among the families.
    pub(crate) fn readings(&self) -> Vec<Reading> {
        let mut all = self.cx.counters.readings();
        all.extend(self.cx.counters.frame_readings());
        all.extend(self.gauges());
        all.push(Reading::gauge(
            "journals_pending",
            "1 while this observer may lack journals of departed members",
            self.sync.awaits_journals(&self.cx).into(),
        ));
        all.extend(self.cx.store.message_readings());
        all.extend(self.cx.store.job_failures.readings());
        all.push(self.cx.store.rejected_values_reading());
        all.extend(self.cx.store.shared_readings());
        all
    }

    fn gauges(&self) -> Vec<Reading> {
        let gauge = |name, help, value: usize| Reading::gauge(name, help, value as u64);
        let cx = &self.cx;
        let (present, departed) = self.member_counts();
        // Every member has these entries, which would add the cluster size to the key count.
        let sizes = cx.members.iter().map(|(life, member)| {
            let own = [key::VERSION, key::GRACE].map(|key| cx.store.entry(key, life));
            own.iter().flatten().fold(member.log.size(), |(keys, bytes), entry| {
                (keys.saturating_sub(1), bytes.saturating_sub(entry.size()))
            })
        });
        let is_unsynced = cx.members.local().claim.stage != JoinStage::Synced;
        let unsynced =
            cx.members.peer_count() - cx.members.synced_peers() + usize::from(is_unsynced);
        let (keys, bytes) = sizes.fold((0, 0), |a, b| (a.0 + b.0, a.1 + b.1));
        vec![
            gauge("members_present", "Present members, this node included", present)
                .placed(Place::FlatOnly),
            gauge("members_unsynced", "Present members that are not synced yet", unsynced),
            gauge(
                "isolated",
                "1 if most of the members that were recently present are unreachable",
                usize::from(self.isolation.is_cut_off()),
            ),
            gauge(
                "partitioned",
                "1 while this node is cut off from most members, even after departed_grace",
                usize::from(self.isolation.is_partitioned(cx)),
            ),
            gauge("observers", "Observers that this node serves", cx.members.observers.len()),
            gauge("members_departed", "Departed members whose state is kept", departed)
                .placed(Place::FlatOnly),
            gauge(
                "departed_records",
                "Departed members whose state was dropped, but whose record is kept",
                cx.members.departed.len(),
            ),
            gauge(
                "health",
                "Local health score of this node; 0 is healthy",
                cx.pace.health.score() as usize,
            ),
            gauge(
                "load_lag_microseconds",
                "Propagation time of this node's entries while many members are writing; otherwise \
                 0",
                usize::try_from(cx.pace.spread_time(cx.now).as_micros()).unwrap_or(usize::MAX),
            )
            .placed(Place::InSeconds("load_lag_seconds")),
            gauge(
                "writes_behind",
                "Writes by present members that this node is missing, although it has later writes",
                usize::try_from(self.writes_behind()).unwrap_or(usize::MAX),
            ),
            gauge("keys", "Entries of all members, excluding deleted entries", keys),
            gauge(
                "state_bytes",
                "Total size of the keys, values and type URLs of all entries, in bytes",
                bytes,
            ),
            gauge(
                "entry_memory",
                "Memory used by all entries in bytes, including deleted entries; limited by \
                 max_state_size",
                cx.members.iter().map(|(_, m)| m.log.memory()).sum(),
            ),
            gauge(
                "members_unsealed",
                "Other present members and served observers that send plaintext packets, which \
                 seal=require would cut off",
                self.unsealed().count(),
            ),
            gauge(
                "keys_unenforced",
                "1 if this node has keys but accepts plaintext packets, because seal is not \
                 require",
                usize::from(!cx.settings.keys.is_empty() && cx.settings.seal != SealMode::Require),
            ),
            gauge(
                "path_faults",
                "Paths to live members on which UDP or TCP is blocked",
                self.path_faults.count(cx.now),
            ),
            gauge("elections_led", "Elections that this node leads", self.leases.count_led()),
            gauge(
                "elections_without_leader",
                "Elections in which this node campaigns and knows no leader",
                self.leases.count_vacant(cx),
            ),
            gauge("datagram_limit", "Maximum size of a datagram in bytes", cx.outbox.limit()),
            gauge(
                "paths_narrow",
                "Peers whose path MTU limits datagrams to less than max_packet",
                cx.outbox.paths.narrowed(),
            ),
            gauge(
                "paths_without_streams",
                "Peers that are unreachable over TCP, and receive everything in datagrams",
                cx.outbox.paths.without_streams().count(),
            ),
        ]
    }

    fn writes_behind(&self) -> u64 {
        let present = self.cx.members.others().filter(|(_, m)| m.is_present());
        present.map(|(_, m)| m.log.held().missing()).fold(0, u64::saturating_add)
    }
}
