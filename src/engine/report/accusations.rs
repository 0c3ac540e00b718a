//! Reports which members are suspect or dead, who has accused them, and why.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::membership::deaths;
use crate::model::{Cause, Claim, MemberStatus};
use crate::time::Time;

/// A suspect or dead member, with its accuser and the cause. `Display` writes one line for people.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// for accusation in node.accusations()? {
///     println!("{}: {}", accusation.member, accusation.cause.text());
/// }
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Accusation {
    /// Id of the accused member.
    pub member: String,
    /// Name of the member for people; may be empty.
    pub name: String,
    /// Address that the member advertises.
    pub address: SocketAddr,
    /// Tags that the member publishes, name to value.
    pub tags: BTreeMap<String, String>,
    /// Suspect or dead.
    pub status: MemberStatus,
    /// Time for which the member has had this status.
    pub age: Duration,
    /// Id of the accuser; `None` if this node does not know the accuser.
    pub by: Option<String>,
    /// Result of the accuser's connection to the member.
    pub cause: Cause,
    /// Name and short id of the member, as in log lines.
    label: String,
    /// The same of the accuser.
    by_label: Option<String>,
}

impl fmt::Display for Accusation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (status, seconds) = (self.status.word(), self.age.as_secs());
        write!(f, "{} at {}: {status} for {seconds} s", self.label, self.address)?;
        if let Some(by) = &self.by_label {
            write!(f, ", accused by {by}")?;
        }
        write!(f, ": {}", self.cause.text())
    }
}

/// Suspect members, and members that have died within `departed_grace`, ordered by id.
pub(in crate::engine) fn list(cx: &Context, now: Time) -> Vec<Accusation> {
    // Members that died before this node came have no state here.
    let is_recent = |claim: &&Claim| now.since(claim.since) < cx.settings.departed_grace;
    let claims = cx.members.departed.claims().filter(is_recent).collect();
    select(cx, now, claims, |status| status.is_accused())
}

/// Members that have died or left within `departed_record`, ordered by ID.
pub(in crate::engine) fn departures(cx: &Context, now: Time) -> Vec<Accusation> {
    let claims = cx.members.departed.claims().chain(deaths::history(cx)).collect();
    select(cx, now, claims, |status| !status.is_present())
}

/// Reports the IDs in `claims` and in the member table whose latest status is wanted.
fn select<'a>(
    cx: &'a Context,
    now: Time,
    mut claims: Vec<&'a Claim>,
    is_wanted: fn(MemberStatus) -> bool,
) -> Vec<Accusation> {
    claims.sort_by_key(|claim| claim.life.rank());
    claims.extend(cx.members.iter().map(|(_, member)| &*member.claim));
    // The last life of each id stays, so that a restart ends the accusation.
    let mut latest = BTreeMap::new();
    for claim in claims {
        latest.insert(claim.life.id.as_str(), claim);
    }
    let report = |claim: &Claim| {
        let accuser = cx.members.claim(claim.accuser);
        Accusation {
            member: claim.life.id.as_str().to_owned(),
            name: claim.name.to_string(),
            address: claim.address,
            tags: (*claim.tags).clone(),
            status: claim.status,
            age: now.since(claim.since),
            by: accuser.map(|accuser| accuser.life.id.as_str().to_owned()),
            cause: claim.cause,
            label: claim.label(),
            by_label: accuser.map(|accuser| accuser.label()),
        }
    };
    latest.into_values().filter(|claim| is_wanted(claim.status)).map(report).collect()
}
