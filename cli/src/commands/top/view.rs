//! Draws the screen of `top`.

use std::cmp::Reverse;
use std::collections::HashMap;

use cluster_gossip::{DrainState, Election, Entry, MemberStatus};
use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Style, Stylize};
use ratatui::text::{Line, Span};
use ratatui::widgets::Table;

use super::applications::{self, Row, SCHEDULE_COLUMNS, SERVICE_COLUMNS};
use super::panes::{PANES, Pane, Panes};
use super::screen::Screen;
use super::table::fitted;
use crate::commands::members::Listed;
use crate::health::Severity;
use crate::output::elections::rules_text;
use crate::output::events;
use crate::output::text::escape;
use crate::output::{age, show_typed, time, wrap};

/// Draws everything, and adapts the scroll positions to the terminal's size.
pub fn draw(frame: &mut Frame, screen: &mut Screen) {
    let parts = [Constraint::Length(1), Constraint::Fill(1), Constraint::Length(1)];
    let [head, mut body, foot] = Layout::vertical(parts).areas(frame.area());
    let mut panes = std::mem::take(&mut screen.panes);
    let rows = Rows::new(screen, body.width);
    panes.arrange(rows.lengths(), body.height.into());
    let shown = Vec::from_iter(PANES.into_iter().filter(|pane| !panes.visible(*pane).is_empty()));
    let with_gaps: usize = shown.iter().map(|pane| panes.visible(*pane).len() + 2).sum();
    let gap = u16::from(with_gaps <= body.height.into());
    for pane in shown {
        let area = Rect { y: body.y + gap, height: panes.visible(pane).len() as u16 + 1, ..body };
        frame.render_widget(rows.table(&panes, pane, area.width), area);
        if pane == panes.focus {
            frame.buffer_mut().set_style(Rect { height: 1, ..area }, Style::new().cyan());
        }
        body.y = area.bottom();
    }
    frame.render_widget(summary(screen, head.width), head);
    frame.render_widget(help(screen), foot);
    screen.panes = panes;
}

/// The rows that pass the filter, in display order.
struct Rows<'a> {
    screen: &'a Screen,
    rates: HashMap<&'a str, f64>,
    findings: Vec<Span<'static>>,
    services: Vec<Row>,
    schedules: Vec<Row>,
    members: Vec<&'a Listed>,
    elections: Vec<&'a Election>,
    shared: Vec<&'a Entry>,
    entries: Vec<&'a (f64, Entry)>,
    events: Vec<[String; 2]>,
}

impl<'a> Rows<'a> {
    fn new(screen: &'a Screen, width: u16) -> Rows<'a> {
        let Screen { filter, directory, .. } = screen;
        let has_member = |id: &str| directory.name(id).contains(filter) || id.starts_with(filter);
        let has_entry = |entry: &Entry| entry.key().contains(filter) || has_member(entry.member());
        let events = screen.activity.events().filter_map(|(at, event)| {
            let text = events::text(directory, event).filter(|text| text.contains(filter))?;
            Some([time(screen.now.saturating_duration_since(*at)), text])
        });
        let mut rows = Rows {
            screen,
            rates: screen.activity.member_rates(screen.now),
            findings: finding_lines(screen, width),
            services: applications::services(screen),
            schedules: applications::schedules(screen),
            members: screen.members.iter().filter(|member| has_member(&member.id)).collect(),
            elections: screen.elections.iter().filter(|each| each.name.contains(filter)).collect(),
            shared: screen.shared.iter().filter(|entry| entry.key().contains(filter)).collect(),
            entries: screen.entries.iter().filter(|(_, entry)| has_entry(entry)).collect(),
            events: events.collect(),
        };
        let rate = |member: &Listed| rows.rates.get(&*member.id).copied().unwrap_or(0.0);
        let rank = |member: &Listed| match member.status {
            MemberStatus::Suspect => 0,
            MemberStatus::Dead => 1,
            MemberStatus::Banned => 2,
            MemberStatus::Alive => 3,
            _ => 4,
        };
        rows.members.sort_by(|a, b| rank(a).cmp(&rank(b)).then(rate(b).total_cmp(&rate(a))));
        rows.elections.sort_by_key(|election| election.leader.is_some());
        rows.shared.sort_by_key(|entry| Reverse(entry.seq()));
        rows
    }

    fn lengths(&self) -> [usize; PANES.len()] {
        PANES.map(|pane| match pane {
            Pane::Findings => self.findings.len(),
            Pane::Services => self.services.len(),
            Pane::Schedules => self.schedules.len(),
            Pane::Members => self.members.len(),
            Pane::Elections => self.elections.len(),
            Pane::Shared => self.shared.len(),
            Pane::Entries => self.entries.len(),
            Pane::Events => self.events.len(),
        })
    }

    fn table(&self, panes: &Panes, pane: Pane, width: u16) -> Table<'static> {
        let (range, total) = (panes.visible(pane), panes.len(pane));
        let mark = if pane == panes.focus { "> " } else { "" };
        let part = format!(" {}-{} of {total}", range.start + 1, range.end);
        let part = if range.len() < total { part.as_str() } else { "" };
        let title = |name: &str| format!("{mark}{name}{part}");
        let plain = |[first, b, c, d]: [&str; 4], rows: &[Row]| {
            fitted([&title(first), b, c, d], rows.iter().cloned(), &[], width)
        };
        match pane {
            Pane::Services => plain(SERVICE_COLUMNS, &self.services[range]),
            Pane::Schedules => plain(SCHEDULE_COLUMNS, &self.schedules[range]),
            Pane::Findings => {
                let rows = self.findings[range].iter().map(|line| [line.clone()]);
                fitted([&title("HEALTH")], rows, &[], width)
            }
            Pane::Members => fitted(
                [&title("MEMBER"), "STATUS", "SINCE", "RTT", "CHANGES/s", "ADDRESS", "ID"],
                self.members[range].iter().map(|member| self.member(member)),
                &["RTT", "CHANGES/s", "SINCE", "ADDRESS"],
                width,
            ),
            Pane::Elections => fitted(
                [&title("ELECTION"), "LEADER", "TERM", "CANDIDATES", "OPTIONS"],
                self.elections[range].iter().map(|election| self.election(election)),
                &["TERM", "CANDIDATES"],
                width,
            ),
            Pane::Shared => {
                let rows = self.shared[range].iter().map(|entry| {
                    let [key, writer, _, age, value] = self.entry(entry, 0.0);
                    [key, writer, age, value]
                });
                fitted(
                    [&title("SHARED"), "WRITER", "AGE", "VALUE"],
                    rows,
                    &["WRITER", "AGE"],
                    width,
                )
            }
            Pane::Entries => fitted(
                [&title("KEY"), "MEMBER", "CHANGES/s", "AGE", "VALUE"],
                self.entries[range].iter().map(|(rate, entry)| self.entry(entry, *rate)),
                &["CHANGES/s", "AGE"],
                width,
            ),
            Pane::Events => {
                let rows = self.events[range].iter().map(|row| row.clone().map(Span::from));
                fitted(["AGO", &title("EVENT")], rows, &[], width)
            }
        }
    }

    fn member(&self, member: &'a Listed) -> [Span<'a>; 7] {
        let rtt = member.rtt.map(|rtt| format!("{:.2} ms", rtt.as_secs_f64() * 1000.0));
        let (status, since, rtt) = if self.screen.is_stale() && member.status.is_present() {
            ("unknown".dark_gray(), String::new(), None)
        } else {
            let since = member.since.map(time).unwrap_or_default();
            let status = match (member.status, member.drain) {
                (MemberStatus::Alive, Some(state)) if state != DrainState::Active => {
                    state.word().yellow()
                }
                (status, _) => status.word().fg(color(status)),
            };
            (status, since, rtt)
        };
        [
            Span::from(member.name.as_str()),
            status,
            since.into(),
            rtt.unwrap_or_default().into(),
            rate(self.rates.get(&*member.id).copied().unwrap_or(0.0)).into(),
            member.address.as_str().into(),
            self.screen.directory.short(&member.id).into(),
        ]
    }

    fn election(&self, election: &'a Election) -> [Span<'a>; 5] {
        let screen = self.screen;
        let (leader, term) = match &election.leader {
            _ if screen.is_stale() => ("unknown".dark_gray(), String::new()),
            Some((member, term)) => (screen.directory.label(member.id()).into(), term.to_string()),
            None => ("nobody".red(), String::new()),
        };
        let (name, count) = (election.name.as_str(), election.candidates.len().to_string());
        [name.into(), leader, term.into(), count.into(), rules_text(election).into()]
    }

    fn entry(&self, entry: &Entry, per_second: f64) -> [Span<'a>; 5] {
        let cells = [
            entry.key().to_owned(),
            self.screen.directory.label(entry.member()),
            rate(per_second),
            time(age(entry)),
            show_typed(entry.value().as_ref()),
        ];
        cells.map(|cell| if self.screen.is_stale() { cell.dark_gray() } else { cell.into() })
    }
}

/// Findings are wrapped instead of truncated, because the remedy comes last.
fn finding_lines(screen: &Screen, width: u16) -> Vec<Span<'static>> {
    let mut lines = Vec::new();
    for finding in &screen.health.findings {
        let color = match finding.severity {
            Severity::Problem => Color::Red,
            Severity::Warning => Color::Yellow,
            Severity::Notice => Color::Reset,
        };
        let text = escape(&format!("{}: {}. {}", finding.title, finding.text, finding.remedy));
        let text = wrap(&text, usize::from(width).saturating_sub(2), "  ");
        lines.extend(text.lines().map(|line| line.to_owned().fg(color)));
    }
    lines
}

fn summary(screen: &Screen, width: u16) -> Line<'_> {
    if screen.is_stale() {
        let text = "  no member responds: showing the last known state";
        return Line::from(vec![escape(&screen.cluster).bold(), text.red()]);
    }
    let health = match screen.health.findings.first().map(|finding| finding.severity) {
        Some(Severity::Problem) => "unhealthy".red(),
        Some(Severity::Warning) => "degraded".yellow(),
        _ => "healthy".green(),
    };
    let count = |status| screen.members.iter().filter(|member| member.status == status).count();
    let mut line = Line::from(vec![escape(&screen.cluster).bold(), "  ".into(), health.bold()]);
    for status in [MemberStatus::Alive, MemberStatus::Suspect, MemberStatus::Dead] {
        let color = if count(status) == 0 { Color::Reset } else { color(status) };
        line.push_span(format!("  {} {}", count(status), status.word()).fg(color));
    }
    if screen.bans > 0 {
        line.push_span(format!("  {} banned", screen.bans).red());
    }
    let traffic = &screen.traffic;
    let [received, sent] =
        [traffic.received_per_second, traffic.sent_per_second].map(|n| n / 1024.0);
    for optional in [
        format!("  {} entries  {} shared", screen.entries.len(), screen.shared.len()),
        format!("  this observer: {received:.1} KiB/s in, {sent:.1} KiB/s out"),
    ] {
        if line.width() + optional.len() <= width.into() {
            line.push_span(optional);
        }
    }
    line
}

fn color(status: MemberStatus) -> Color {
    match status {
        MemberStatus::Alive => Color::Green,
        MemberStatus::Suspect => Color::Yellow,
        MemberStatus::Dead | MemberStatus::Banned => Color::Red,
        _ => Color::DarkGray,
    }
}

/// Changes per second. Empty if there are none.
fn rate(per_second: f64) -> String {
    if per_second < 0.05 { String::new() } else { format!("{per_second:.1}") }
}

fn help(screen: &Screen) -> Span<'_> {
    let (keys, filter) = ("q: quit  Tab: next table  ↑↓: scroll", escape(&screen.filter));
    match (screen.is_typing, filter.is_empty()) {
        (true, _) => format!("filter: {filter}_   Enter: done  Esc: clear"),
        (false, false) => format!("{keys}  Esc: clear filter \"{filter}\""),
        (false, true) => format!("{keys}  Enter: zoom in or out  /: filter"),
    }
    .dim()
}
