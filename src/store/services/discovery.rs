//! The client's side of a service: which endpoints it may call. Everything is read from memory.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::cache::Registrant;
use super::offer::{InstanceState, Offer, Pick};
use super::published::Published;
use crate::error::{Error, Result, Status, shown};
use crate::model::keys::check_name;
use crate::model::{EndpointState, MemberStatus, is_loopback_endpoint};
use crate::store::Store;
use crate::store::drains::drain_text;
use crate::time::Time;

/// One member's endpoint of a service.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ServiceEndpoint {
    /// The ID of the member.
    pub member: String,
    /// The text that clients get.
    pub endpoint: String,
    /// Whether clients get it.
    pub state: EndpointState,
    /// Why it is withdrawn; empty if it is healthy.
    pub reason: String,
    /// How long it has been in this state.
    pub age: Duration,
    /// Whether it has ever been healthy. Clients never fail open to it otherwise.
    pub was_healthy: bool,
}

impl Store {
    /// The instances that a client should call.
    ///
    /// # Errors
    /// `InvalidArgument`: the name.
    pub(crate) fn instances(&self, now: Time, name: &str) -> Result<Arc<Offer>> {
        check_name("service", name)?;
        let used = self.use_offer(now, name, 0);
        // A name that this node has never found may be an ordinary host that a client is testing.
        if used.as_ref().is_some_and(|(offer, _)| !offer.is_healthy()) {
            self.note_demand(now, name);
        }
        Ok(used.unwrap_or_default().0)
    }

    /// The endpoint of one of the [`Store::instances`].
    ///
    /// # Errors
    /// `NotFound`: no instance meets the conditions. `NotReady` instead if the node is not synced.
    pub(crate) fn pick_endpoint(&self, now: Time, name: &str, pick: &Pick<'_>) -> Result<String> {
        check_name("service", name)?;
        let picks = Offer::takes_turn(pick).into();
        let (offer, turn) = self.use_offer(now, name, picks).unwrap_or_default();
        if !offer.is_healthy() {
            self.note_demand(now, name);
        }
        if let Some(url) = offer.pick(pick, turn) {
            return Ok(url.to_owned());
        }
        self.check_synced()?;
        let text = match offer.state() {
            Some(_) => format!("has no endpoint {}", conditions(pick)),
            None => format!("has no endpoint: {}", self.explain_empty_offer(now, name)),
        };
        Err(Error::new(Status::NotFound, format!("the service {} {text}", shown(name))))
    }

    fn explain_empty_offer(&self, now: Time, name: &str) -> String {
        let Some(one) = self.service_endpoints(now, name).into_iter().next() else {
            return "no present member has registered it".to_owned();
        };
        let endpoint = shown(&one.endpoint);
        if one.state == EndpointState::Healthy && is_loopback_endpoint(&one.endpoint) {
            let remedy = "register it without a host, as in \"http://:8080\"";
            return format!("{endpoint} is a loopback address on another host; {remedy}");
        }
        // Its member may not have applied the drain.
        let all = self.registrants(now, name);
        let registrant = all.iter().find(|it| it.member.life.id.as_str() == one.member);
        let reason = match registrant.and_then(|it| self.drain_of(now, &it.member)) {
            Some(drain) => format!("it is {}", drain_text(&drain)),
            None => one.reason,
        };
        format!("{endpoint} is withdrawn, because {reason}")
    }

    /// Whether a client should stop waiting for a reply from `url`, and ask another instance.
    ///
    /// A withdrawn endpoint is not lost, because its server still finishes its requests. Neither is
    /// a last known endpoint, because no better instance exists.
    pub(crate) fn is_endpoint_lost(&self, now: Time, name: &str, url: &str) -> Result<bool> {
        check_name("service", name)?;
        let offer = self.offer(now, name);
        let has_live_instance = offer.state().is_some_and(|it| it != InstanceState::Unreachable);
        if !has_live_instance || offer.urls().any(|offered| offered == url) {
            return Ok(false);
        }
        let mut servers = self.registrants(now, name);
        servers.retain(|it| Published::read(&it.view).is_some_and(|it| it.endpoint == url));
        let statuses = || servers.iter().map(|it| it.member.status);
        Ok(statuses().any(|it| it == MemberStatus::Dead)
            && !statuses().any(MemberStatus::is_present))
    }

    /// The endpoint of each present member that has registered a service, ordered by member ID.
    pub fn service_endpoints(&self, now: Time, name: &str) -> Vec<ServiceEndpoint> {
        let describe = |it: &Registrant| {
            let (published, head) = (Published::read(&it.view)?, it.view.entry.head());
            Some(ServiceEndpoint {
                member: head.life.id.as_str().to_owned(),
                endpoint: published.endpoint.to_owned(),
                state: published.state,
                reason: published.reason.to_owned(),
                age: now.since(head.written()),
                was_healthy: published.was_healthy,
            })
        };
        let all = self.registrants(now, name);
        all.iter().filter(|it| it.member.status.is_present()).filter_map(describe).collect()
    }

    /// The names of the services that this node has registered or used.
    pub(crate) fn own_service_names(&self) -> BTreeSet<String> {
        let mut names = self.used_service_names();
        names.extend(self.services.registrations.lock().iter().map(|it| it.name.clone()));
        names
    }
}

/// The conditions of a pick that has found nothing, for its error.
fn conditions(pick: &Pick<'_>) -> String {
    let tags: Vec<_> = pick.tags.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let tags = format!("with the tags {}", shown(&tags.join(",")));
    let excluded = format!("other than {}", shown(&pick.exclude.join(", ")));
    match (pick.tags, pick.exclude) {
        (_, []) => tags,
        ([], _) => excluded,
        _ => format!("{tags} {excluded}"),
    }
}
