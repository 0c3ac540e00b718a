//! `services`: lists the endpoints that the applications have registered, and their health.

use std::time::Duration;

use crate::failure::{Failure, Outcome};
use crate::health::applications::Applications;
use crate::options::Options;
use crate::output::directory::Directory;
use crate::output::{Output, services, time};
use crate::session::access::observer;

/// Lists the endpoints of all services, or of the service `only`.
pub fn services(options: &Options, out: &mut Output, only: Option<&str>) -> Outcome {
    let node = observer(&options.access)?;
    let mut all = Applications::read(&node)?.running().services.clone();
    let directory = Directory::read(&node)?;
    all.retain(|name, _| only.is_none_or(|only| only == name));
    if out.is_json() {
        out.json(&all.iter().map(|(name, each)| services::json(&directory, name, each)).collect())?;
    } else if !all.is_empty() {
        let mut rows = Vec::new();
        for (name, service) in &all {
            rows.extend(service.endpoints.iter().map(|each| {
                [
                    name.clone(),
                    each.endpoint.clone(),
                    directory.label(&each.member),
                    each.state.word().to_owned(),
                    time(each.age),
                    each.reason.clone(),
                ]
            }));
            rows.extend(service.lost.iter().map(|lost| {
                let member = directory.label_as(&lost.member, &lost.name);
                let since = time(Duration::from_secs_f64(lost.age));
                [name.clone(), "-".into(), member, lost.state().into(), since, lost.reason()]
            }));
            if service.expected() == 0 && service.is_down() {
                let (none, reason) = (|| "-".to_owned(), service.problem().unwrap_or_default());
                rows.push([name.clone(), none(), none(), "down".into(), none(), reason]);
            }
        }
        rows.sort();
        out.table(["SERVICE", "ENDPOINT", "MEMBER", "STATE", "SINCE", "REASON"], &rows)?;
    }
    let is_found =
        all.values().any(|it| !it.endpoints.is_empty() || !it.lost.is_empty() || it.is_down());
    if is_found { Ok(()) } else { Err(not_found("service", only)) }
}

pub(super) fn not_found(noun: &str, name: Option<&str>) -> Failure {
    Failure::NotFound(match name {
        Some(name) => format!("there is no {noun} {name:?}"),
        None => format!("no {noun}s found"),
    })
}
