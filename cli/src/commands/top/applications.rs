//! The rows of `top` for services and schedules.

use cluster_gossip::ScheduleStatus;
use ratatui::style::Stylize;
use ratatui::text::Span;

use super::screen::Screen;
use crate::health::applications::ServiceState;
use crate::health::finding::first_of;
use crate::output::schedules::{relative, upcoming};

pub const SERVICE_COLUMNS: [&str; 4] = ["SERVICE", "STATUS", "HEALTHY", "RUNS ON"];
pub const SCHEDULE_COLUMNS: [&str; 4] = ["SCHEDULE", "STATUS", "NEXT RUN", "LAST SUCCESS"];

pub type Row = [Span<'static>; 4];

pub fn services(screen: &Screen) -> Vec<Row> {
    let row = |(name, service): (&String, &ServiceState)| {
        let members = service.endpoints.iter().map(|it| screen.directory.display_name(&it.member));
        [
            name.clone().into(),
            status(screen, service.status()),
            format!("{} of {}", service.healthy(), service.expected()).into(),
            first_of(&Vec::from_iter(members)).into(),
        ]
    };
    let all = screen.health.running.services.iter();
    all.filter(|(name, _)| name.contains(&screen.filter)).map(row).collect()
}

pub fn schedules(screen: &Screen) -> Vec<Row> {
    let row = |schedule: &ScheduleStatus| {
        [
            schedule.name.clone().into(),
            status(screen, screen.health.running.schedule_status(schedule)),
            screen.health.running.next_run(schedule).map_or("-".into(), upcoming).into(),
            schedule.last_success.map_or("-".into(), relative).into(),
        ]
    };
    let all = screen.health.schedules.iter();
    all.filter(|schedule| schedule.name.contains(&screen.filter)).map(row).collect()
}

fn status(screen: &Screen, word: &'static str) -> Span<'static> {
    match word {
        _ if screen.is_stale() => "unknown".dark_gray(),
        "down" | "unhealthy" | "failing" | "overdue" => word.red(),
        "healthy" | "running" | "waiting" => word.green(),
        "stopped" | "unregistered" => word.dark_gray(),
        _ => word.yellow(),
    }
}
