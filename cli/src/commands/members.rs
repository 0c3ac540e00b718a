//! `members`: the list of members, its order and its filters.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clap::Args;
use clap::builder::PossibleValuesParser;
use cluster_gossip::{Accusation, DrainState, Member, MemberStatus, Node};
use serde_json::json;

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::directory::{Directory, nobody};
use crate::output::text::fits;
use crate::output::versions::{self, Versions};
use crate::output::{Output, accusation_json, drains, member_json, time};
use crate::session::access::observer;

/// The statuses that a member can have.
pub const STATUSES: [&str; 5] = ["alive", "suspect", "dead", "left", "banned"];

/// Which members. A member must pass all filters.
#[derive(Args, Debug, Default)]
pub struct MemberFilter {
    /// Include banned and recently dead members.
    #[arg(long)]
    pub all: bool,
    /// Filter by status. Can be repeated.
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(STATUSES))]
    pub status: Vec<String>,
    /// Filter by tag. Repeat the option to require several tags.
    #[arg(long, value_name = "NAME[=VALUE]")]
    pub tag: Vec<String>,
    /// Filter by name, with * as a wildcard.
    #[arg(long, value_name = "PATTERN")]
    pub name: Option<String>,
    /// Filter by zone.
    #[arg(long)]
    pub zone: Option<String>,
    /// Show only the member with this name, id or short id, regardless of its status.
    #[arg(short, long)]
    pub member: Option<String>,
}

impl MemberFilter {
    /// The rows that pass.
    pub fn apply(&self, directory: &Directory, mut rows: Vec<Listed>) -> Outcome<Vec<Listed>> {
        if self.status.iter().any(|word| word == MemberStatus::Banned.word()) {
            // A ban outlasts its member.
            let mut absent: BTreeSet<&str> = directory.banned().collect();
            for row in rows.iter_mut().filter(|row| absent.remove(row.id.as_str())) {
                row.mark_banned();
            }
            rows.extend(absent.into_iter().map(Listed::of_banned_id));
        }
        if let Some(text) = &self.member {
            let id = directory.resolve(text).map_err(|failure| match failure {
                Failure::NotFound(_) => Failure::NotFound(nobody(text)),
                other => other,
            })?;
            rows.retain(|row| row.id == id);
        }
        rows.retain(|row| self.passes(row));
        Ok(rows)
    }

    fn passes(&self, row: &Listed) -> bool {
        let has_status = match self.status.as_slice() {
            [] => self.all || self.member.is_some() || row.status.is_present(),
            wanted => wanted.iter().any(|word| word == row.status.word()),
        };
        let has_tag = |tag: &String| match tag.split_once('=') {
            Some((name, value)) => row.tags.get(name).is_some_and(|has| has == value),
            None => row.tags.contains_key(tag),
        };
        let zone = row.tags.get("zone").map_or("", String::as_str);
        has_status
            && self.tag.iter().all(has_tag)
            && self.name.as_ref().is_none_or(|pattern| fits(pattern, &row.name))
            && self.zone.as_ref().is_none_or(|wanted| wanted == zone)
    }

    fn narrows(&self) -> bool {
        let texts = [&self.name, &self.zone, &self.member];
        !self.status.is_empty() || !self.tag.is_empty() || texts.iter().any(|text| text.is_some())
    }
}

/// A row of the list.
pub struct Listed {
    pub id: String,
    pub name: String,
    pub status: MemberStatus,
    /// Time with this status, if it is known.
    pub since: Option<Duration>,
    pub address: String,
    pub tags: BTreeMap<String, String>,
    pub rtt: Option<Duration>,
    /// The library version, if the member has published it.
    pub version: Option<String>,
    /// How far it has followed a drain that names it.
    pub drain: Option<DrainState>,
    pub json: serde_json::Value,
}

impl Listed {
    fn of_banned_id(id: &str) -> Listed {
        let status = MemberStatus::Banned;
        Listed {
            id: id.to_owned(),
            name: String::new(),
            status,
            since: None,
            address: String::new(),
            tags: BTreeMap::new(),
            rtt: None,
            version: None,
            drain: None,
            json: json!({
                "id": id, "name": "", "status": status.word(), "since": null, "address": "",
                "tags": {}, "version": null, "drain": null,
            }),
        }
    }

    fn mark_banned(&mut self) {
        if self.status != MemberStatus::Banned {
            (self.status, self.since) = (MemberStatus::Banned, None);
            self.json["status"] = self.status.word().into();
            self.json["since"].take();
        }
    }
}

impl From<&Member> for Listed {
    fn from(member: &Member) -> Listed {
        Listed {
            id: member.id().to_owned(),
            name: member.name().to_owned(),
            status: member.status(),
            // Members do not pass on when a ban began.
            since: (member.status() != MemberStatus::Banned).then(|| member.status_age()),
            address: member.address().to_string(),
            tags: member.tags().clone(),
            rtt: member.rtt(),
            version: None,
            drain: None,
            json: member_json(member),
        }
    }
}

impl From<Accusation> for Listed {
    fn from(accused: Accusation) -> Listed {
        Listed {
            json: accusation_json(&accused),
            id: accused.member,
            name: accused.name,
            status: accused.status,
            since: Some(accused.age),
            address: accused.address.to_string(),
            tags: accused.tags,
            rtt: None,
            version: None,
            drain: None,
        }
    }
}

/// Members of any status, by name and then by id.
pub fn list(node: &Node) -> cluster_gossip::Result<Vec<Listed>> {
    let members = node.all_members()?;
    let ids: BTreeSet<&str> = members.iter().map(Member::id).collect();
    // Members that died before the command started are in no list of members.
    let dead = node.accusations()?.into_iter().filter(|dead| !ids.contains(dead.member.as_str()));
    let mut rows: Vec<_> = members.iter().map(Listed::from).chain(dead.map(Listed::from)).collect();
    let mut versions = Versions::read(node)?;
    let all_drains = node.drains()?;
    let drained =
        all_drains.iter().flat_map(|it| it.members.iter().map(move |of| (&of.0, (it, of.1))));
    let drained = BTreeMap::from_iter(drained);
    for row in &mut rows {
        row.json["drain"] = serde_json::Value::Null;
        if let Some((drain, state)) = drained.get(&row.id) {
            (row.drain, row.json["drain"]) = (Some(*state), drains::json(drain));
            row.json["drain"]["state"] = state.word().into();
        }
        row.version = versions.take(&row.id);
        row.json["version"] = json!(row.version);
    }
    rows.sort_by_cached_key(|row| (order(&row.name), order(&row.id), row.id.clone()));
    Ok(rows)
}

/// A key that sorts `web-2` before `web-10`: each number begins with its length.
pub fn order(text: &str) -> Vec<u8> {
    let mut key = Vec::new();
    for part in text.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()) {
        if part[0].is_ascii_digit() {
            key.extend([b'0', u8::try_from(part.len()).unwrap_or(u8::MAX)]);
        }
        key.extend(part);
    }
    key
}

/// Lists the members.
pub fn members(options: &Options, out: &mut Output, filter: &MemberFilter) -> Outcome {
    let node = observer(&options.access)?;
    versions::await_newcomers(&node)?;
    let directory = Directory::read(&node)?;
    let rows = filter.apply(&directory, list(&node)?)?;
    let is_missing = rows.is_empty() && filter.narrows();
    if out.is_json() {
        out.json(&rows.into_iter().map(|row| row.json).collect())?;
    } else if !is_missing {
        let cells = |row: Listed| {
            let tags: Vec<_> = row.tags.iter().map(|(tag, text)| format!("{tag}={text}")).collect();
            let status = match row.drain.filter(|state| *state != DrainState::Active) {
                Some(state) => format!("{},{}", row.status.word(), state.word()),
                None => row.status.word().to_owned(),
            };
            let since = row.since.map(time).unwrap_or_default();
            let version = row.version.unwrap_or_else(|| "-".to_owned());
            [row.name, status, since, row.address, row.id, version, tags.join(" ")]
        };
        let rows: Vec<_> = rows.into_iter().map(cells).collect();
        out.table(["NAME", "STATUS", "SINCE", "ADDRESS", "ID", "VERSION", "TAGS"], &rows)?;
        // Also those of hosts that are down, which have no row.
        let lines = Vec::from_iter(node.drains()?.iter().map(|it| drains::text(&directory, it)));
        if !lines.is_empty() && !filter.narrows() {
            out.line(&format!("\n{}", lines.join("\n")))?;
        }
    }
    if is_missing {
        let text = "no member matches the filters; `members --all` lists all members";
        return Err(Failure::NotFound(text.into()));
    }
    Ok(())
}
