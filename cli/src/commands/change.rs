//! Commands that change the state. Only members can do that, so they join as one, and leave again.

use std::time::{Duration, Instant};

use clap::Args;
use cluster_gossip::{BanOptions, EventKinds, Node};
use serde_json::json;

use crate::commands::common::input::Input;
use crate::failure::{Failure, Outcome};
use crate::options::{Options, duration, positive_duration};
use crate::output::directory::Directory;
use crate::output::text::escape;
use crate::output::{Output, ban_text};
use crate::session::access::{member, transient_member, witness};
use crate::session::interrupt::Interrupt;

/// Interval at which `set` looks for a signal.
const LOOK_INTERVAL: Duration = Duration::from_millis(100);

/// The member of `ban` and `unban`.
#[derive(Args, Debug)]
pub struct Target {
    /// Name, id or short id of the member.
    pub member: String,
    /// Treat MEMBER as a full id, even if no current member has that id.
    #[arg(long)]
    pub exact_id: bool,
}

/// The entry of `set`.
#[derive(Args, Debug)]
pub struct NewEntry {
    /// Key of the entry.
    pub key: String,
    #[command(flatten)]
    pub input: Input,
    /// Exit after this duration, such as 90s or 1h.
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    pub time: Option<Duration>,
}

/// The ban of `ban`.
#[derive(Args, Debug)]
pub struct NewBan {
    #[command(flatten)]
    pub target: Target,
    /// Human-readable reason, visible to all members.
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
    /// Lift the ban after this duration, such as 90s or 1h.
    #[arg(long = "for", value_name = "TIME", value_parser = positive_duration)]
    pub time: Option<Duration>,
}

/// Sets an entry and keeps it until the time is over or a signal arrives.
pub fn set(options: &Options, out: &mut Output, entry: &NewEntry) -> Outcome {
    let value = entry.input.read()?;
    let node = member(&options.access, "set")?;
    let interrupt = Interrupt::catch()?;
    node.set(&entry.key, value)?;
    let key = escape(&entry.key);
    let text = format!("{key} is set by member {} until this command exits", node.id());
    out.result(&text, &json!({ "member": node.id(), "key": entry.key }))?;
    let start = Instant::now();
    while !interrupt.is_received() && entry.time.is_none_or(|time| start.elapsed() < time) {
        std::thread::sleep(LOOK_INTERVAL);
    }
    Ok(node.leave(None)?)
}

/// Bans a member, or lifts its bans if `ban` is `None`.
pub fn ban(options: &Options, out: &mut Output, target: &Target, ban: Option<&NewBan>) -> Outcome {
    let witness = witness(&options.access)?;
    let directory = Directory::read(&witness)?;
    let meant = match ban {
        _ if target.exact_id => target.member.clone(),
        Some(_) => directory.resolve(&target.member)?,
        None => match directory.resolve_banned(&target.member) {
            Err(Failure::NotFound(why)) => {
                return Err(Failure::NotFound(why + &other_bans(&witness, &directory)?));
            }
            meant => meant?,
        },
    };
    let id = meant.as_str();
    // An id may be banned before it joins.
    let is_known = witness.all_members()?.iter().any(|member| member.id() == id);
    publish_ban(options, &witness, id, ban)?;
    let has_ended = ban.is_some_and(|ban| ban.time.is_some())
        && witness.bans()?.iter().all(|ban| ban.member != id);
    let is_banned = ban.is_some() && !has_ended;
    let state = match (is_banned, has_ended) {
        (true, _) => "banned",
        (false, true) => "not banned: the ban has already expired",
        (false, false) => "not banned",
    };
    let mut note = String::new();
    if !is_known && (ban.is_some() || !directory.has(id)) {
        note += "; no current member has this id: see `members --all`";
    }
    if is_banned {
        note += &format!("; `unban {}` lifts the ban", escape(directory.short(id)));
    } else if ban.is_none() && !directory.has(id) {
        note += &other_bans(&witness, &directory)?;
    }
    let result = json!({ "member": id, "banned": is_banned, "known": is_known });
    out.result(&format!("{} is {state}{note}", directory.label(id)), &result)
}

/// Lines with the bans in force, for a user whose `unban` has named none of them.
fn other_bans(node: &Node, directory: &Directory) -> Outcome<String> {
    let lines: Vec<_> = node.bans()?.iter().map(|ban| ban_text(directory, ban)).collect();
    if lines.is_empty() {
        return Ok(String::new());
    }
    let head = "Once a banned member is gone, only its id is known. These are banned:";
    Ok(format!("\n{head}\n  {}", lines.join("\n  ")))
}

fn ban_options(ban: &NewBan) -> BanOptions {
    let options = BanOptions::new().reason(ban.reason.as_deref().unwrap_or_default());
    match ban.time {
        Some(time) => options.duration(time),
        None => options,
    }
}

/// Changes a ban as a member. `witness` confirms that the cluster has kept the change after this
/// member has left.
fn publish_ban(options: &Options, witness: &Node, id: &str, ban: Option<&NewBan>) -> Outcome {
    let node = transient_member(&options.access)?;
    let start = Instant::now();
    match ban {
        Some(ban) => node.ban_with(id, ban_options(ban))?,
        None => node.unban(id)?,
    }
    let own_id = node.id().to_owned();
    // Other members take over the bans of a member that leaves.
    let holds = |node: &Node| -> Outcome<bool> {
        let mut bans = node.bans()?.into_iter().filter(|ban| ban.member == id);
        Ok(match ban {
            // A short ban may end before its confirmation.
            Some(ban) if ban.time.is_some_and(|time| start.elapsed() >= time) => true,
            Some(_) => bans.any(|ban| ban.by == own_id),
            None => bans.next().is_none(),
        })
    };
    let mut changes = witness.changes(EventKinds::MEMBERS)?;
    let mut has_left = false;
    while start.elapsed() < options.access.timeout {
        if holds(witness)? {
            let is_gone = witness.members()?.iter().all(|member| member.id() != own_id);
            if has_left && is_gone {
                return Ok(());
            }
            if !has_left {
                node.leave(None)?;
                has_left = true;
            }
        }
        changes.next_timeout(LOOK_INTERVAL);
    }
    Err(Failure::Other(format!("no other member has confirmed the change for {id:?}")))
}
