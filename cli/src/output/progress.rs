//! A progress bar in the last line of a terminal.

use std::io::{IsTerminal, Write, stderr};
use std::ops::Range;
use std::time::{Duration, Instant};

/// Time after which the bar is shown.
const PATIENCE: Duration = Duration::from_secs(2);

/// Width of the bar in characters.
const WIDTH: usize = 20;

/// Width in characters of the block that moves while the end is unknown.
const BLOCK: usize = 4;

/// Erases the line.
const ERASE: &str = "\r\x1b[K";

/// A bar on the standard error, if that is a terminal. Dropping the bar erases it.
pub struct Progress {
    start: Instant,
    /// Number of times that the bar was drawn.
    frames: usize,
}

impl Progress {
    pub fn start() -> Progress {
        Progress { start: Instant::now(), frames: 0 }
    }

    /// Shows that `part` of the time or work is over, from 0 to 1.
    pub fn fill(&mut self, part: f64, text: &str) {
        self.draw(0..(part * WIDTH as f64) as usize, text);
    }

    /// Shows work whose end is unknown.
    pub fn sweep(&mut self, text: &str) {
        self.draw(block(self.frames), text);
    }

    fn draw(&mut self, filled: Range<usize>, text: &str) {
        if self.start.elapsed() >= PATIENCE && stderr().is_terminal() {
            self.frames += 1;
            let _ = write!(stderr(), "{ERASE}[{}] {text}", bar(filled));
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.frames > 0 {
            let _ = write!(stderr(), "{ERASE}");
        }
    }
}

fn bar(filled: Range<usize>) -> String {
    (0..WIDTH).map(|cell| if filled.contains(&cell) { '#' } else { '-' }).collect()
}

fn block(frame: usize) -> Range<usize> {
    let last = WIDTH - BLOCK;
    let first = last - (frame % (2 * last)).abs_diff(last);
    first..first + BLOCK
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn block_turns_at_both_ends() {
        assert_eq!([0, 16, 17, 32, 33].map(block), [0..4, 16..20, 15..19, 0..4, 1..5]);
        assert_eq!(bar(block(1)), "-####---------------");
    }
}
