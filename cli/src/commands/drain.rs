//! `drain` and `undrain`: take members out of service while they keep running, and put them back.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use clap::Args;
use cluster_gossip::{DRAIN_PREFIX, DrainState, EndpointState, Node, Order, ServiceEndpoint};
use serde_json::json;

use crate::commands::common::orders::{self, Pending, SILENT};
use crate::failure::{Failure, Outcome};
use crate::options::{Options, positive_duration};
use crate::output::directory::{Directory, is_random};
use crate::output::text::escape;
use crate::output::{Output, count_of, drains, note, time};
use crate::session::access::witness;
use crate::session::guest::{TRANSIENT_TAG, is_transient};

/// Time in which the other members get a withdrawal that this command has seen, and in which a
/// client that has already picked an endpoint connects.
const CONNECT_GRACE: Duration = Duration::from_millis(250);

/// Why a member that was dead from the start keeps a drain from completing.
const CUT_OFF: &str = "is dead, but may only be cut off and still running; check its host";

/// The options of `drain`.
#[derive(Args, Debug)]
pub struct NewDrain {
    /// Host name or IP address, for all members of a host. Or the name, id or short id of a member.
    target: String,
    /// Human-readable reason, visible to all members.
    #[arg(long, value_name = "TEXT", value_parser = orders::reason)]
    reason: Option<String>,
    /// End the drain after this duration, such as 90s or 1h.
    #[arg(long = "for", value_name = "TIME", value_parser = positive_duration)]
    time: Option<Duration>,
    /// Drain the last instance of a service, or a target that matches no known member.
    #[arg(long)]
    force: bool,
}

/// The members that a drain of `target` names, without commands that are about to exit.
fn members(node: &Node, target: &str) -> Outcome<Vec<(String, DrainState)>> {
    let (mut named, all) = (node.drain_members(target)?, node.members()?);
    named.retain(|(id, _)| !all.iter().any(|member| member.id() == id && is_transient(member)));
    Ok(named)
}

fn ids(node: &Node, target: &str) -> Outcome<BTreeSet<String>> {
    Ok(members(node, target)?.into_iter().map(|(id, _)| id).collect())
}

/// The dead members that a drain of `target` names, and that may still be running.
fn cut_off(node: &Node, target: &str) -> Outcome<Vec<String>> {
    let named = node.cut_off_drain_members(target)?.into_iter();
    Ok(named.filter(|it| !it.tags.contains_key(TRANSIENT_TAG)).map(|it| it.member).collect())
}

/// What to store for a text. A host stays a host, so that its drain covers later processes.
fn resolve(node: &Node, directory: &Directory, text: &str) -> Outcome<String> {
    let is_process = text.rsplit_once('/').is_some_and(|(_, pid)| pid.parse::<u32>().is_ok());
    let is_known = !node.drain_members(text)?.is_empty()
        || !directory.dead_on_host(text).is_empty()
        || node.drains()?.iter().any(|drain| drain.target == text);
    if is_known && !is_process {
        return Ok(text.to_owned());
    }
    match directory.resolve(text) {
        Ok(id) if directory.has(&id) => Ok(id),
        Ok(_) | Err(Failure::NotFound(_)) => Err(Failure::NotFound(format!(
            "no member has the host, name or id {text:?}: `members --all` lists them"
        ))),
        Err(other) => Err(other),
    }
}

/// Refuses to take the last healthy endpoint of a service, or the last that clients fail open to.
fn check_services(node: &Node, affected: &BTreeSet<String>) -> Outcome {
    let is_lost = |endpoints: &[ServiceEndpoint], is_usable: fn(EndpointState) -> bool| {
        let mut usable = endpoints.iter().filter(|it| is_usable(it.state)).peekable();
        usable.peek().is_some() && usable.all(|it| affected.contains(&it.member))
    };
    let mut lost = node.services()?;
    lost.retain(|_, endpoints| {
        is_lost(endpoints, |state| state == EndpointState::Healthy)
            || is_lost(endpoints, |state| state < EndpointState::Starting)
    });
    if lost.is_empty() {
        return Ok(());
    }
    let names = Vec::from_iter(lost.keys().map(|name| format!("{name:?}"))).join(", ");
    Err(Failure::Other(format!(
        "this would drain the last usable instance of {names}, so nothing was changed; start \
         another instance first, or add --force"
    )))
}

/// What the user may not expect of a drain.
fn caveats(node: &Node, target: &str, affected: &BTreeSet<String>) -> Outcome<Vec<String>> {
    let mut all = Vec::new();
    if is_random(target) {
        let text = "this member has a random id, so the drain does not survive a restart; drain \
                    its host instead, or give it an id";
        all.push(text.to_owned());
    }
    let drains = node.drains()?;
    let is_drained = |id: &str| drains.iter().flat_map(|it| &it.members).any(|it| it.0 == id);
    let (named, others): (Vec<_>, Vec<_>) =
        node.members()?.into_iter().partition(|member| affected.contains(member.id()));
    let is_host = named.iter().any(|member| member.name().starts_with(&format!("{target}/")));
    for other in others.iter().filter(|it| is_host && !is_drained(it.id()) && !is_transient(it)) {
        let ip = other.address().ip();
        if !ip.is_loopback() && named.iter().any(|member| member.address().ip() == ip) {
            let name = other.name();
            all.push(format!(
                "{name:?} has the same address, but is not drained; drain {ip} for it"
            ));
        }
    }
    let confirmed = drains::confirmed_members(&drains);
    for election in node.elections()? {
        let mut candidates = election.candidates.iter().map(|(member, _)| member.id());
        if candidates.clone().any(|id| affected.contains(id))
            && candidates.all(|id| confirmed.contains(id))
        {
            all.push(format!(
                "all candidates of {:?} are drained, so it runs nowhere",
                election.name
            ));
        }
    }
    Ok(all)
}

/// Succeeds once the members have no endpoints, jobs or keys.
pub fn drain(options: &Options, out: &mut Output, new: &NewDrain) -> Outcome {
    let (access, witness) = (&options.access, witness(&options.access)?);
    let directory = Directory::read(&witness)?;
    let target = match resolve(&witness, &directory, &new.target) {
        Err(Failure::NotFound(_)) if new.force && !new.target.is_empty() => new.target.clone(),
        resolved => resolved?,
    };
    let mut affected = ids(&witness, &target)?;
    if !new.force {
        check_services(&witness, &affected)?;
    }
    affected.extend(cut_off(&witness, &target)?);
    let order = orders::new(Order::DRAIN, new.reason.as_deref());
    orders::store(access, &witness, (&[DRAIN_PREFIX, &target].concat(), &order), new.time)?;
    let stored_at = Instant::now();
    let pending = || {
        // A short drain may end before its confirmation.
        if new.time.is_some_and(|time| stored_at.elapsed() >= time) {
            return Ok(Pending::new());
        }
        let why = |(id, state)| match state {
            DrainState::Active => Some((id, SILENT)),
            DrainState::Draining => Some((id, "has withdrawn its endpoints, but still runs a job")),
            DrainState::Drained => None,
        };
        // Read first, so that a member that returns in between is not missed.
        let dead = cut_off(&witness, &target)?.into_iter().map(|id| (id, CUT_OFF));
        Ok(dead.chain(members(&witness, &target)?.into_iter().filter_map(why)).collect())
    };
    let label = directory.label(&target);
    if let Some(lines) = orders::await_members(&witness, access.timeout, affected.clone(), pending)?
    {
        return Err(Failure::Other(format!(
            "the drain of {label} is stored, but is not complete; repeat the command with a longer \
             --timeout, or `undrain`{lines}"
        )));
    }
    std::thread::sleep(CONNECT_GRACE);
    for caveat in caveats(&witness, &target, &affected)? {
        note(&format!("note: {caveat}"));
    }
    let limit = new.time.map(|limit| format!(" for {}", time(limit))).unwrap_or_default();
    let (count, short) = (count_of(affected.len() as u64, "member"), directory.short(&target));
    let text = format!("{label} is drained{limit} ({count}); `undrain {}` ends it", escape(short));
    let result = json!({
        "target": target, "drained": true, "by": order.by, "members": affected,
        "survives_restart": !is_random(&target),
    });
    out.result(&text, &result)
}

/// Succeeds once the members that no other drain names are back in service.
pub fn undrain(options: &Options, out: &mut Output, text: &str) -> Outcome {
    let (access, witness) = (&options.access, witness(&options.access)?);
    let (directory, mut others) = (Directory::read(&witness)?, witness.drains()?);
    let id = directory.resolve(text).ok();
    let find = |target: &str| others.iter().position(|drain| drain.target == target);
    let Some(at) = find(text).or_else(|| find(id.as_deref()?)) else {
        let lines = others.iter().map(|it| format!("\n{}", drains::text(&directory, it)));
        let lines: String = lines.collect();
        return Err(Failure::NotFound(format!("there is no drain of {text:?}{lines}")));
    };
    let target = others.remove(at).target;
    let named = ids(&witness, &target)?;
    others.retain(|drain| drain.members.iter().any(|(id, _)| named.contains(id)));
    let stays = |id: &String| others.iter().flat_map(|it| &it.members).any(|it| it.0 == *id);
    let affected = Vec::from_iter(named.iter().filter(|id| !stays(id)).cloned());
    orders::delete(access, &witness, &[DRAIN_PREFIX, &target].concat())?;
    let pending = || -> Outcome<Pending> {
        let mut members = members(&witness, &target)?;
        members.retain(|(id, state)| *state != DrainState::Active && !stays(id));
        Ok(members.into_iter().map(|(id, _)| (id, SILENT)).collect())
    };
    let label = directory.label(&target);
    if let Some(lines) = orders::await_members(&witness, access.timeout, affected.clone(), pending)?
    {
        return Err(Failure::Other(format!("the drain of {label} is deleted, but:{lines}")));
    }
    for other in &others {
        note(&format!("note: another drain still applies: {}", drains::text(&directory, other)));
    }
    let count = count_of(affected.len() as u64, "member");
    let result = json!({ "target": target, "drained": false, "members": affected });
    out.result(&format!("the drain of {label} has ended ({count})"), &result)
}
