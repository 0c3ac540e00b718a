//! The tables of `top`: how they share the terminal's height, and how they scroll.

use std::ops::Range;

/// A table. They are drawn in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Pane {
    Findings,
    Services,
    Schedules,
    #[default]
    Members,
    Elections,
    Shared,
    Entries,
    Events,
}

pub const PANES: [Pane; 8] = [
    Pane::Findings,
    Pane::Services,
    Pane::Schedules,
    Pane::Members,
    Pane::Elections,
    Pane::Shared,
    Pane::Entries,
    Pane::Events,
];

type PerPane = [usize; PANES.len()];

/// Focus and scroll positions.
#[derive(Default)]
pub struct Panes {
    pub focus: Pane,
    /// Whether the focused table has the whole screen.
    pub is_zoomed: bool,
    lengths: PerPane,
    heights: PerPane,
    offsets: PerPane,
}

impl Panes {
    /// Divides `lines` among tables with these numbers of rows. Each gets a heading and an equal
    /// share, and a short table leaves the rest of its share to the others.
    pub fn arrange(&mut self, lengths: PerPane, mut lines: usize) {
        (self.lengths, self.heights) = (lengths, PerPane::default());
        if self.len(self.focus) == 0 {
            self.move_focus(1);
        }
        let focus = self.focus as usize;
        let mut order: Vec<usize> = (0..PANES.len()).collect();
        order.retain(|i| !self.is_zoomed || *i == focus);
        // A terminal that is too small for all tables must still show the focused one.
        if lines < 2 * PANES.len() {
            order.sort_by_key(|i| *i != focus);
        }
        let rounds = lines;
        for _ in 0..rounds {
            for &i in &order {
                let cost = if self.heights[i] == 0 { 2 } else { 1 };
                if self.heights[i] < lengths[i] && cost <= lines {
                    self.heights[i] += 1;
                    lines -= cost;
                }
            }
        }
        for (i, offset) in self.offsets.iter_mut().enumerate() {
            *offset = (*offset).min(lengths[i] - self.heights[i]);
        }
    }

    pub fn len(&self, pane: Pane) -> usize {
        self.lengths[pane as usize]
    }

    /// The rows of a table that are on the screen.
    pub fn visible(&self, pane: Pane) -> Range<usize> {
        let offset = self.offsets[pane as usize];
        offset..offset + self.heights[pane as usize]
    }

    /// Focuses the next (1) or previous (-1) table that has rows.
    pub fn move_focus(&mut self, step: isize) {
        let count = PANES.len() as isize;
        let pane = |i: isize| PANES[(self.focus as isize + i * step).rem_euclid(count) as usize];
        self.focus = (1..count).map(pane).find(|pane| self.len(*pane) > 0).unwrap_or(self.focus);
    }

    pub fn scroll(&mut self, rows: isize) {
        let i = self.focus as usize;
        let last = self.lengths[i] - self.heights[i];
        self.offsets[i] = self.offsets[i].saturating_add_signed(rows).min(last);
    }

    pub fn scroll_pages(&mut self, pages: isize) {
        self.scroll(pages * self.heights[self.focus as usize] as isize);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_tables_leave_their_share_to_long_ones() {
        let mut panes = Panes::default();
        panes.arrange([0, 0, 0, 6, 1, 3, 100, 0], 22);
        assert_eq!(panes.heights, [0, 0, 0, 6, 1, 3, 8, 0]);
    }

    #[test]
    fn last_row_of_every_table_is_reachable_at_any_height() {
        for lines in 2..40 {
            let mut panes = Panes::default();
            for _ in PANES {
                panes.arrange([1000; PANES.len()], lines);
                panes.scroll(isize::MAX);
                assert!(panes.visible(panes.focus).contains(&999), "{lines} lines");
                let used = panes.heights.map(|rows| rows + usize::from(rows > 0));
                assert!(used.iter().sum::<usize>() <= lines);
                panes.move_focus(-1);
            }
        }
    }
}
