//! `services`: lists the endpoints that the applications have registered, and their health.

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::directory::Directory;
use crate::output::{Output, services, time};
use crate::session::access::observer;

/// Lists the endpoints of all services, or of the service `only`.
pub fn services(options: &Options, out: &mut Output, only: Option<&str>) -> Outcome {
    let node = observer(&options.access)?;
    let (mut all, directory) = (node.services()?, Directory::read(&node)?);
    all.retain(|name, _| only.is_none_or(|only| only == name));
    if out.is_json() {
        out.json(&all.iter().map(|(name, each)| services::json(&directory, name, each)).collect())?;
    } else if !all.is_empty() {
        let mut rows = Vec::new();
        for (name, endpoints) in &all {
            rows.extend(endpoints.iter().map(|each| {
                [
                    name.clone(),
                    each.endpoint.clone(),
                    directory.label(&each.member),
                    each.state.word().to_owned(),
                    time(each.age),
                    each.reason.clone(),
                ]
            }));
        }
        rows.sort();
        out.table(["SERVICE", "ENDPOINT", "MEMBER", "STATE", "SINCE", "REASON"], &rows)?;
    }
    if all.is_empty() { Err(not_found("service", only)) } else { Ok(()) }
}

pub(super) fn not_found(noun: &str, name: Option<&str>) -> Failure {
    Failure::NotFound(match name {
        Some(name) => format!("there is no {noun} {name:?}"),
        None => format!("no {noun}s found"),
    })
}
