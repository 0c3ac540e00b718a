//! Tables whose columns are as wide as their texts, as far as the terminal allows.

use ratatui::style::Style;
use ratatui::text::Span;
use ratatui::widgets::{Row, Table};
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use crate::output::text::{clip, escape};

/// Columns between two cells.
const GAP: u16 = 2;

/// Columns that the last cell keeps before others give way: enough for any integer of 64 bits.
const LAST_WIDTH: usize = 20;

/// Characters of a cell that are looked at: more than a name or a line of a terminal has.
const CELL_MAX: usize = 1024;

/// A table of at most `width` columns, with escaped cells.
///
/// If it is too wide, the `optional` columns go, in their order. Then the widest ones are cut.
pub fn fitted<'a, const N: usize>(
    head: [&str; N],
    rows: impl Iterator<Item = [Span<'a>; N]>,
    optional: &[&str],
    width: u16,
) -> Table<'static> {
    let room = usize::from(width);
    let safe = |cell: Span| Span::styled(escape(&clip(&cell.content, CELL_MAX)), cell.style);
    let rows: Vec<_> = rows.map(|row| row.map(safe)).collect();
    let widest = |i: usize| rows.iter().map(|row| row[i].width()).fold(head[i].len(), usize::max);
    let mut widths: [usize; N] = std::array::from_fn(widest);
    widths[N - 1] = widths[N - 1].min(LAST_WIDTH);
    let mut shown: Vec<usize> = (0..N).collect();
    let total = |shown: &[usize], widths: &[usize; N]| {
        shown.iter().map(|&i| widths[i]).sum::<usize>() + usize::from(GAP) * (shown.len() - 1)
    };
    for name in optional {
        if total(&shown, &widths) > room {
            shown.retain(|&i| head[i] != *name);
        }
    }
    for _ in room..total(&shown, &widths) {
        if let Some(&i) = shown.iter().max_by_key(|&&i| widths[i]) {
            widths[i] = widths[i].saturating_sub(1);
        }
    }
    widths[N - 1] += room.saturating_sub(total(&shown, &widths));
    let row = |cells: &[Span; N]| {
        let cell = |&i: &usize| {
            // Names and keys often differ only at their ends.
            let tail = if i == N - 1 { 0 } else { widths[i] / 2 };
            Span::styled(cut(&cells[i].content, widths[i], tail), cells[i].style)
        };
        Row::new(shown.iter().map(cell))
    };
    let heading =
        Row::new(shown.iter().map(|&i| head[i].to_owned())).style(Style::new().bold().reversed());
    let widths = shown.iter().map(|&i| u16::try_from(widths[i]).unwrap_or(width));
    Table::new(rows.iter().map(row), widths).header(heading).column_spacing(GAP)
}

/// A text of at most `width` columns. A longer one gets a mark before its last `tail` columns.
fn cut(text: &str, width: usize, tail: usize) -> String {
    fn bytes_in(chars: impl Iterator<Item = char>, width: usize) -> usize {
        let mut used = 0;
        let fitting = chars.take_while(|c| {
            used += c.width().unwrap_or(0);
            used <= width
        });
        fitting.map(char::len_utf8).sum()
    }
    if text.width() <= width {
        return text.to_owned();
    }
    let start = bytes_in(text.chars(), width.saturating_sub(tail + 1));
    let end = text.len() - bytes_in(text.chars().rev(), tail);
    format!("{}…{}", &text[..start], &text[end..])
}

#[cfg(test)]
mod tests {
    use super::*;
    use ratatui::buffer::Buffer;
    use ratatui::layout::Rect;
    use ratatui::widgets::Widget;

    fn drawn(cells: [&str; 3], width: u16) -> String {
        let rows = [cells.map(Span::from)].into_iter();
        let mut buffer = Buffer::empty(Rect::new(0, 0, width, 2));
        fitted(["NAME", "RTT", "ID"], rows, &["RTT"], width).render(buffer.area, &mut buffer);
        (0..width).map(|x| buffer[(x, 1)].symbol()).collect::<String>().trim_end().to_owned()
    }

    #[test]
    fn name_is_cut_last_and_keeps_its_end() {
        let cells = ["payments-eu-17", "1 ms", "ab"];
        assert_eq!(drawn(cells, 24), "payments-eu-17  1 ms  ab");
        assert_eq!(drawn(cells, 23), "payments-eu-17  ab");
        assert_eq!(drawn(cells, 13), "paym…u-17  ab");
    }

    #[test]
    fn huge_and_unsafe_cells_fit_any_width() {
        let huge = "x".repeat(70_000);
        assert_eq!(drawn(["\u{202e}", "", &huge], 35), r"\u{202e}       xxxxxxxxxxxxxxxxxxx…");
        (0..12).for_each(|width| drop(drawn(["東京東京", &huge, &huge], width)));
    }
}
