//! Settings of an open node, and reports for people and monitoring.

use std::collections::BTreeMap;

use super::Node;
use crate::config;
use crate::engine::Accusation;
use crate::error::Result;
use crate::model::Listing;
use crate::runtime::api::entry::Entry;
use crate::runtime::api::report::{self, Metrics};
use crate::runtime::host::clock;
use crate::store::leaders::JobFailure;

/// Settings and reports.
impl Node {
    /// Changes a setting of the open node.
    ///
    /// # Errors
    /// `NotLive`, `UnknownSetting`, `BadSetting`; the setting is then as before.
    pub fn reconfigure(&self, name: &str, value: &str) -> Result<()> {
        let shared = self.open_shared()?;
        shared.reconfigure(|settings| config::apply_live(settings, name, value))
    }

    /// Changes several settings, in whichever order makes them valid. For example, raising
    /// `probe_timeout` may require raising `probe_interval` first.
    ///
    /// # Errors
    /// That of the first setting that [`Node::reconfigure`] refuses. The others still change.
    pub fn reconfigure_many<'a>(
        &self,
        settings: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<()> {
        let mut pending: Vec<_> = settings.into_iter().collect();
        // seal_force goes first, because it decides whether a key change is refused.
        pending.sort_by_key(|(name, _)| *name != "seal_force");
        loop {
            let (count, mut errors) = (pending.len(), Vec::new());
            pending.retain(|(name, value)| {
                self.reconfigure(name, value).map_err(|error| errors.push(error)).is_err()
            });
            if pending.len() == count {
                return errors.into_iter().next().map_or(Ok(()), Err);
            }
        }
    }

    /// Resets a setting of the open node to its default, which may depend on the node's profile.
    ///
    /// # Errors
    /// Those of [`Node::reconfigure`].
    pub fn reset_setting(&self, name: &str) -> Result<()> {
        self.open_shared()?.reconfigure(|settings| {
            let default = settings.default_of(config::find(name)?);
            config::apply_live(settings, name, &default)?;
            settings.is_leave_timeout_explicit &= name != "leave_timeout";
            Ok(())
        })
    }

    /// What each seed has answered so far, for people. The command explains a timeout with it.
    #[doc(hidden)]
    pub fn seed_results(&self) -> Result<Vec<String>> {
        self.open_shared()?.with_engine(|engine, now| engine.seed_results(now))
    }

    /// Why another user's process at a seed and this node stay apart. For the CLI.
    #[doc(hidden)]
    pub fn user_refusal(&self) -> Result<Option<String>> {
        let core = self.open_shared()?.core.lock();
        Ok(core.as_ref().and_then(|core| Some(core.net.users.refusal.borrow().clone()?.text)))
    }

    /// Value of a setting as text. For `id`, `name`, `bind`, `advertise` and `max_state_size` the
    /// value that the node has chosen.
    ///
    /// # Errors
    /// `UnknownSetting`.
    pub fn setting(&self, name: &str) -> Result<String> {
        let shared = self.open_shared()?;
        match name {
            "id" => Ok(shared.member.clone()),
            "bind" => Ok(shared.local.to_string()),
            "advertise" => Ok(self.address()?.to_string()),
            _ => config::value_of(&shared.store.settings(), name),
        }
    }

    /// A page of text for people: state, seeds, members, settings, dropped packets.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn describe(&self) -> Result<String> {
        report::describe(self.open_shared()?)
    }

    /// Suspect members, and members that have died within `departed_grace`, ordered by id. An
    /// observer also knows the last deaths before its start.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn accusations(&self) -> Result<Vec<Accusation>> {
        self.open_shared()?.with_engine(|engine, now| engine.accusations(now))
    }

    /// Members that have died or left within `departed_record`, ordered by ID. For the dashboard.
    #[doc(hidden)]
    pub fn departures(&self) -> Result<Vec<Accusation>> {
        self.open_shared()?.with_engine(|engine, now| engine.departures(now))
    }

    /// The registry's last complete answer, and the error if a later lookup has failed. `None`
    /// without a registry. For the dashboard.
    #[doc(hidden)]
    pub fn registry_listing(&self) -> Result<Option<(Listing, Option<String>)>> {
        self.open_shared()?.with_engine(|engine, _| engine.registry_listing())
    }

    /// All shared values and their retained deletions, ordered by key. For the dashboard.
    #[doc(hidden)]
    pub fn shared_versions(&self) -> Result<Vec<Entry>> {
        let versions = self.current_store(false)?.shared_versions(clock::now())?;
        Ok(versions.into_iter().map(Entry::new).collect())
    }

    /// The last failure of each leader job on each present member, within a day. For the dashboard.
    #[doc(hidden)]
    pub fn job_failures(&self) -> Result<Vec<JobFailure>> {
        Ok(self.current_store(false)?.last_job_failures(clock::now()))
    }

    /// Ids of the members in the order of the hash ring, banned ones included. Each member probes
    /// the next one, and the last member probes the first.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn ring(&self) -> Result<Vec<String>> {
        self.open_shared()?.with_engine(|engine, _| engine.ring())
    }

    /// Counters and gauges.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn metrics(&self) -> Result<Metrics> {
        Metrics::read(self.open_shared()?)
    }

    /// Committed offsets: for each member, by the id of the owner, the sequence number up to which
    /// the member is proven to hold the owner's entries.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn offsets(&self) -> Result<BTreeMap<String, BTreeMap<String, u64>>> {
        self.open_shared()?.with_engine(|engine, _| engine.offsets())
    }

    /// Entries of all present members as an encoded `cluster.gossip.GossipState`, the message of
    /// Proto.Actor.
    ///
    /// # Errors
    /// As [`Node::get`]; `NoResources` if there is no memory for it.
    pub fn snapshot(&self) -> Result<Vec<u8>> {
        self.current_store(false)?.snapshot_protobuf(clock::now(), clock::wall_ms())
    }
}
