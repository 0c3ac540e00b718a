//! `bans`: lists the bans that are in force.

use cluster_gossip::Ban;

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::directory::Directory;
use crate::output::{Output, ban_json, time};
use crate::session::access::observer;

pub fn list(options: &Options, out: &mut Output) -> Outcome {
    let node = observer(&options.access)?;
    let bans = node.bans()?;
    if out.is_json() {
        out.json(&bans.iter().map(ban_json).collect())?;
    } else if !bans.is_empty() {
        let directory = Directory::read(&node)?;
        let row = |ban: &Ban| {
            let ends = ban.left.map_or("when lifted".into(), |left| format!("in {}", time(left)));
            [directory.label(&ban.member), directory.label(&ban.by), ends, ban.reason.clone()]
        };
        let rows: Vec<_> = bans.iter().map(row).collect();
        out.table(["MEMBER", "BANNED BY", "ENDS", "REASON"], &rows)?;
    }
    if bans.is_empty() { Err(Failure::NotFound("no bans found".into())) } else { Ok(()) }
}
