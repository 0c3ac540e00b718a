//! Draws the screen of `top`.

use cluster_gossip::{Entry, MemberStatus};
use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Stylize};
use ratatui::text::{Line, Span};
use ratatui::widgets::Paragraph;

use super::screen::Screen;
use super::table::fitted;
use crate::elections::rules_text;
use crate::events;
use crate::members::Listed;
use crate::output::{age, show, time};
use crate::text::escape;

/// Height of the list of events, with its head.
const EVENT_LINES: u16 = 7;

/// Draws everything.
pub fn draw(frame: &mut Frame, screen: &Screen) {
    let members = u16::try_from(screen.members.len()).unwrap_or(u16::MAX).saturating_add(2);
    let shared: Vec<&Entry> =
        screen.shared.iter().filter(|entry| entry.key().contains(&screen.filter)).collect();
    // A table without rows gets no room. Another has a head, and an empty line after it.
    let room = |rows: usize| match u16::try_from(rows).unwrap_or(u16::MAX) {
        0 => Constraint::Length(0),
        rows => Constraint::Length(rows.min((frame.area().height / 8).max(1)) + 2),
    };
    let parts = Layout::vertical([
        Constraint::Length(2),
        Constraint::Max(members.min(frame.area().height / 2)),
        room(screen.elections.len()),
        room(shared.len()),
        Constraint::Fill(1),
        Constraint::Length(EVENT_LINES),
        Constraint::Length(1),
    ]);
    let [head, members, leaders, values, entries, events, foot] = parts.areas(frame.area());
    frame.render_widget(summary(screen), head);
    draw_members(frame, screen, members);
    draw_leaders(frame, screen, leaders);
    draw_shared(frame, screen, shared, values);
    draw_entries(frame, screen, entries);
    draw_events(frame, screen, events);
    frame.render_widget(help(screen), foot);
}

fn summary(screen: &Screen) -> Line<'_> {
    if screen.is_stale() {
        let text = "  no member responds: showing the last known state";
        return Line::from(vec![escape(&screen.cluster).bold(), text.red()]);
    }
    let state = screen.state.word().green();
    let count = |status| screen.members.iter().filter(|member| member.status == status).count();
    let mut parts = vec![escape(&screen.cluster).bold(), "  ".into(), state];
    for status in [MemberStatus::Alive, MemberStatus::Suspect, MemberStatus::Dead] {
        parts.push(format!("  {} {}", count(status), status.word()).fg(color(status)));
    }
    if screen.bans > 0 {
        parts.push(format!("  {} banned", screen.bans).red());
    }
    if !screen.shared.is_empty() {
        parts.push(format!("  {} shared", screen.shared.len()).into());
    }
    let traffic = &screen.traffic;
    let [received, sent] =
        [traffic.received_per_second, traffic.sent_per_second].map(|n| n / 1024.0);
    parts.push(format!("  this observer: {received:.1} KiB/s in, {sent:.1} KiB/s out").into());
    Line::from(parts)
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

/// Members with a problem come first, then those that change most.
fn draw_members(frame: &mut Frame, screen: &Screen, area: Rect) {
    let rates = screen.activity.member_rates(screen.now);
    let rate_of = |member: &Listed| rates.get(member.id.as_str()).copied().unwrap_or(0.0);
    let rank = |member: &Listed| match member.status {
        MemberStatus::Suspect => 0,
        MemberStatus::Dead => 1,
        MemberStatus::Banned => 2,
        MemberStatus::Alive => 3,
        _ => 4,
    };
    let mut members: Vec<&Listed> = screen.members.iter().collect();
    members.sort_by(|a, b| rank(a).cmp(&rank(b)).then(rate_of(b).total_cmp(&rate_of(a))));
    let rows = members.iter().take(area.height.into()).map(|member| {
        let rtt = member.rtt.map(|rtt| format!("{:.2} ms", rtt.as_secs_f64() * 1000.0));
        let (status, since, rtt) = if screen.is_stale() && member.status.is_present() {
            ("unknown".dark_gray(), String::new(), None)
        } else {
            let since = member.since.map(time).unwrap_or_default();
            (member.status.word().fg(color(member.status)), since, rtt)
        };
        [
            Span::from(member.name.as_str()),
            status,
            since.into(),
            rtt.unwrap_or_default().into(),
            rate(rate_of(member)).into(),
            member.address.as_str().into(),
            screen.directory.short(&member.id).into(),
        ]
    });
    let head = ["MEMBER", "STATUS", "SINCE", "RTT", "CHANGES/s", "ADDRESS", "ID"];
    let optional = ["RTT", "CHANGES/s", "SINCE", "ADDRESS"];
    frame.render_widget(fitted(head, rows, &optional, area.width), area);
}

/// Elections without a leader come first.
fn draw_leaders(frame: &mut Frame, screen: &Screen, area: Rect) {
    let mut elections = Vec::from_iter(&screen.elections);
    elections.sort_by_key(|election| election.leader.is_some());
    let rows = elections.iter().take(area.height.saturating_sub(2).into()).map(|election| {
        let (leader, term) = match &election.leader {
            _ if screen.is_stale() => ("unknown".dark_gray(), String::new()),
            Some((member, term)) => (screen.directory.label(member.id()).into(), term.to_string()),
            None => ("nobody".red(), String::new()),
        };
        let (name, count) = (election.name.as_str(), election.candidates.len().to_string());
        [name.into(), leader, term.into(), count.into(), rules_text(election).into()]
    });
    let head = ["ELECTION", "LEADER", "TERM", "CANDIDATES", "OPTIONS"];
    frame.render_widget(fitted(head, rows, &["TERM"], area.width), area);
}

/// The shared values that were written last come first.
fn draw_shared(frame: &mut Frame, screen: &Screen, mut shared: Vec<&Entry>, area: Rect) {
    shared.sort_by_key(|entry| std::cmp::Reverse(entry.seq()));
    let rows = shared.iter().take(area.height.saturating_sub(2).into()).map(|entry| {
        let (writer, value) = (screen.directory.label(entry.member()), entry.value());
        let cells = [entry.key().to_owned(), writer, time(age(entry)), show(value.as_ref())];
        cells.map(|cell| if screen.is_stale() { cell.dark_gray() } else { cell.into() })
    });
    let head = ["SHARED", "WRITER", "AGE", "VALUE"];
    frame.render_widget(fitted(head, rows, &["AGE", "WRITER"], area.width), area);
}

/// The entries that change most come first.
fn draw_entries(frame: &mut Frame, screen: &Screen, area: Rect) {
    let is_shown = |entry: &&Entry| {
        let texts = [entry.key(), screen.directory.name(entry.member())];
        texts.iter().any(|text| text.contains(&screen.filter))
            || screen.directory.short(entry.member()).starts_with(&screen.filter)
            || entry.member() == screen.filter
    };
    let entries = screen.entries.iter().filter(is_shown).cloned().collect();
    let entries = screen.activity.busiest(entries, area.height.into(), screen.now);
    let rows = entries.iter().map(|(per_second, entry)| {
        let cells = [
            entry.key().to_owned(),
            screen.directory.label(entry.member()),
            rate(*per_second),
            time(age(entry)),
            show(entry.value().as_ref()),
        ];
        cells.map(|cell| if screen.is_stale() { cell.dark_gray() } else { cell.into() })
    });
    let head = ["KEY", "MEMBER", "CHANGES/s", "AGE", "VALUE"];
    frame.render_widget(fitted(head, rows, &["CHANGES/s", "AGE"], area.width), area);
}

/// Events about members, and warnings.
fn draw_events(frame: &mut Frame, screen: &Screen, area: Rect) {
    let rows = screen.activity.events().take(area.height.into()).filter_map(|(at, event)| {
        let ago = time(screen.now.saturating_duration_since(*at));
        Some([ago.into(), events::text(&screen.directory, event)?.into()])
    });
    frame.render_widget(fitted(["AGO", "EVENT"], rows, &[], area.width), area);
}

fn help(screen: &Screen) -> Paragraph<'_> {
    let filter = match (screen.is_typing, screen.filter.is_empty()) {
        (true, _) => format!("filter: {}_   Enter: done", escape(&screen.filter)),
        (false, false) => format!("filter: {}", escape(&screen.filter)),
        (false, true) => "/: filter entries".to_owned(),
    };
    Paragraph::new(format!("q: quit   {filter}   Esc: clear filter").dim())
}
