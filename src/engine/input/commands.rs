//! What a host requests of the engine: new settings, leaving, bans.

use std::sync::Arc;

use crate::config::settings::Settings;
use crate::engine::Engine;
use crate::engine::discovery::observer::{observing, serving};
use crate::engine::input::seal_following;
use crate::engine::input::test_cut;
use crate::engine::lifecycle::departure::{self, Leaving};
use crate::engine::lifecycle::handoff::Flush;
use crate::engine::members::claim::shared_tags;
use crate::engine::membership::expiry;
use crate::engine::membership::local;
use crate::engine::membership::removal;
use crate::error::{Result, Status};
use crate::model::BanOptions;
use crate::model::event::Level;
use crate::time::Time;

impl Engine {
    /// Adopts new settings. Only live ones may differ.
    pub fn reconfigure(&mut self, now: Time, settings: Arc<Settings>) {
        self.begin(now);
        self.adopt_settings(seal_following::keep_adopted(&self.cx.settings, settings));
        self.finish();
    }

    /// Puts settings into force, within a call that has begun.
    pub(in crate::engine) fn adopt_settings(&mut self, settings: Arc<Settings>) {
        let old = std::mem::replace(&mut self.cx.settings, settings.clone());
        self.cx.store.set_settings(settings.clone());
        self.cx.sealer.configure(&settings);
        self.cx.outbox.seals = self.cx.sealer.is_on();
        let published = |s: &Settings| (s.published_tags(), s.name.clone(), s.sealing());
        // Another key may have the id of a former one. The incarnation shows the change then.
        let has_resealed = (old.seal, &old.keys) != (settings.seal, &settings.keys);
        if published(&old) != published(&settings) || has_resealed {
            self.update_contact(|contact| {
                contact.sealing = settings.sealing();
                contact.tags = shared_tags(&settings.published_tags());
                contact.name = settings.name.as_str().into();
            });
        }
        let cx = &mut self.cx;
        if has_resealed {
            observing::report_record(cx);
            let (mode, keys) = (settings.seal.word(), settings.sealing().keys);
            cx.log(Level::Info, || {
                format!("encryption settings changed: seal={mode}, key ids {keys:?}")
            });
        }
        if old.test_cut != settings.test_cut {
            test_cut::on_changed(cx);
        }
        if old.seeds != settings.seeds {
            self.beacons.on_settings(cx);
            self.joining.seeds.await_search(self.beacons.search_end());
            self.joining.seeds.on_settings(cx);
        }
        let heartbeat = |s: &Settings| (s.heartbeat_interval, s.heartbeat_expiration);
        if heartbeat(&old) != heartbeat(&settings) && cx.members.role().writes() {
            self.heartbeat.on_settings(cx);
            local::drain(cx);
        }
        if old.topology_members != settings.topology_members {
            self.topology.on_changed(cx);
        }
        if old.content_interval != settings.content_interval {
            self.sync.reschedule_contents(cx);
        }
    }

    /// Starts to leave. `Store::leave_result` and the node's state show the result. Further calls
    /// do nothing.
    pub fn leave(&mut self, now: Time) {
        self.begin(now);
        if self.observes() {
            self.leave_as_observer();
        } else if self.cx.is_staying() {
            // Leadership ends with the call, and does not wait for the drain.
            self.leases.on_leave(&mut self.cx);
            // Without messages in flight, the drain ends within this call.
            self.messaging.stop(&self.cx, true);
        }
        self.finish();
    }

    /// Leaves the cluster, after messages and requests have drained.
    pub(in crate::engine) fn announce_departure(&mut self) {
        if self.cx.is_staying() {
            expiry::expire(&mut self.cx);
            self.remembering.write(&mut self.cx);
            self.bans.on_leave(&mut self.cx);
            self.carrier.on_leave(&mut self.cx);
            self.rumors.on_leave(&mut self.cx);
            departure::publish(&mut self.cx);
            local::drain_written(&mut self.cx);
            self.settle();
            let seeds = self.joining.unknown_admissions(&self.cx);
            self.leaving = Some(Leaving::start(&mut self.cx, seeds));
            serving::dismiss(&mut self.cx);
            self.settle();
            // The process may end after this call, so the rumor waits for no further claims.
            self.rumors.flush_claims(&mut self.cx);
            self.flush = Flush::start(&mut self.cx);
            self.advance_leaving();
        }
    }

    /// Bans a member id in all of its lives, until a member lifts the ban.
    ///
    /// # Errors
    /// `InvalidArgument`: not a member id, or this node's own. `Limit`: this node publishes the
    /// maximum number of bans. All errors of `set`.
    pub fn ban(&mut self, now: Time, id: &str) -> Result<()> {
        self.ban_with(now, id, BanOptions::new())
    }

    /// Bans a member id with a reason or a duration.
    ///
    /// # Errors
    /// Those of [`Engine::ban`]. `InvalidArgument`: an option is out of range.
    pub fn ban_with(&mut self, now: Time, id: &str, options: BanOptions) -> Result<()> {
        self.require_member()?;
        self.begin(now);
        expiry::expire(&mut self.cx);
        let result = self.bans.ban(&mut self.cx, id, options);
        self.finish();
        result
    }

    /// Lifts every ban of a member id, also those of other members. Does nothing if it is not
    /// banned.
    ///
    /// # Errors
    /// `InvalidArgument`: not a member id. All errors of `set`.
    pub fn unban(&mut self, now: Time, id: &str) -> Result<()> {
        self.require_member()?;
        self.begin(now);
        expiry::expire(&mut self.cx);
        let result = self.bans.unban(&mut self.cx, id);
        self.finish();
        result
    }

    /// Removes a departed member at this node before its `departed_grace` is over.
    ///
    /// # Errors
    /// `InvalidArgument`: the member is present. `Observer`.
    pub fn forget(&mut self, now: Time, id: &str) -> Result<()> {
        self.require_member()?;
        self.begin(now);
        let result = removal::end_grace_of(&mut self.cx, id);
        self.finish();
        result
    }

    fn require_member(&self) -> Result<()> {
        if self.observes() { Err(Status::Observer.into()) } else { Ok(()) }
    }
}
