//! `owners`: the members that own a key.

use clap::Args;
use cluster_gossip::{ErrorKind, Member, OwnerOptions};
use serde_json::json;

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::{Output, member_json};
use crate::session::access::observer;

/// The options of `owners`.
#[derive(Args, Debug)]
pub struct Question {
    /// Any string, such as a job name. It does not have to be the key of an entry.
    key: String,
    /// Number of owners to list, if the cluster has that many members.
    #[arg(long, value_name = "N", default_value = "1", allow_negative_numbers = true)]
    #[arg(value_parser = count)]
    count: usize,
    /// Consider only members with this tag.
    #[arg(long, value_name = "NAME=VALUE", value_parser = tag)]
    tag: Option<(String, String)>,
    /// Spread the owners evenly across zones.
    #[arg(long)]
    zones: bool,
}

fn count(text: &str) -> Result<usize, &'static str> {
    text.parse().ok().filter(|count| *count > 0).ok_or("expected a whole number, at least 1")
}

fn tag(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, such as role=cache")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Lists the owners, the first one first.
pub fn owners(options: &Options, out: &mut Output, question: &Question) -> Outcome {
    let mut wanted = OwnerOptions::new().count(question.count);
    if let Some((name, value)) = &question.tag {
        wanted = wanted.tag(name, value);
    }
    if question.zones {
        wanted = wanted.zones();
    }
    let owners = match observer(&options.access)?.owners_with(&question.key, &wanted) {
        Ok(owners) if !owners.is_empty() => owners,
        Ok(_) => return none(out, "no member is eligible to own the key"),
        // The observer is synced, so members are missing.
        Err(error) if error.kind() == ErrorKind::NotReady => return none(out, error.message()),
        Err(error) => return Err(error.into()),
    };
    if out.is_json() {
        return out.json(&owners.iter().map(member_json).collect());
    }
    let row = |member: &Member| {
        let zone = member.tags().get("zone").map_or("", String::as_str);
        let address = member.address().to_string();
        [member.name(), member.status().word(), &address, member.id(), zone].map(str::to_owned)
    };
    let rows: Vec<_> = owners.iter().map(row).collect();
    out.table(["NAME", "STATUS", "ADDRESS", "ID", "ZONE"], &rows)
}

fn none(out: &mut Output, why: &str) -> Outcome {
    if out.is_json() {
        out.json(&json!([]))?;
    }
    let hint = "An agent owns keys only if its settings give it a weight.";
    Err(Failure::NotFound(format!("{why}\n{hint}")))
}
