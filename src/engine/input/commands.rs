//! What a host requests of the engine: new settings and bans.

use std::sync::Arc;

use crate::config::settings::Settings;
use crate::engine::Engine;
use crate::engine::coordination::retired;
use crate::engine::discovery::observer::observing;
use crate::engine::input::seal_following;
use crate::engine::input::test_cut;
use crate::engine::members::claim::shared_tags;
use crate::engine::membership::expiry;
use crate::engine::membership::local;
use crate::engine::membership::removal;
use crate::error::{Result, Status};
use crate::model::event::Level;
use crate::model::{BanOptions, Tags, WEIGHT_TAG, with_tag};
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
            let tags = self.tags_to_publish();
            self.update_contact(|contact| {
                contact.sealing = settings.sealing();
                contact.tags = shared_tags(&tags);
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

    /// The tags of the settings. A drained or leaving node does not take its keys back, and the
    /// tags of a departure are final.
    pub(super) fn tags_to_publish(&self) -> Tags {
        let tags = self.cx.settings.published_tags();
        if self.lifecycle.is_running() && !self.cx.store.is_drained() {
            return tags;
        }
        let without_keys = with_tag(&tags, WEIGHT_TAG, "0").filter(|_| self.cx.is_staying());
        without_keys.unwrap_or_else(|| (*self.cx.members.local().claim.tags).clone())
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

    /// Makes all members count these dead members as having left. Returns the sequence number of
    /// the request.
    ///
    /// # Errors
    /// `InvalidArgument`: not a member ID, or the member is present. All errors of `set`.
    pub fn retire(&mut self, now: Time, ids: &[String]) -> Result<u64> {
        self.require_member()?;
        self.begin(now);
        let result = retired::request(&mut self.cx, ids);
        self.finish();
        result
    }

    fn require_member(&self) -> Result<()> {
        if self.observes() { Err(Status::Observer.into()) } else { Ok(()) }
    }
}
