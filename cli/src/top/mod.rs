//! `top`: a live view of the cluster in the terminal.

mod screen;
mod table;
mod view;

use std::io::{IsTerminal, stdout};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use ratatui::crossterm::event::{self, Event as Input};
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::access::observer;
use crate::activity::Activity;
use crate::failure::{Failure, Outcome};
use crate::options::Options;
use screen::{INTERVAL, Screen};

/// Shows the cluster until `q` or an interruption.
pub fn top(options: &Options) -> Outcome {
    if !stdout().is_terminal() || options.json {
        let text = "top needs a terminal and has no JSON output. Use watch instead.";
        return Err(Failure::Usage(text.into()));
    }
    let node = observer(&options.access)?;
    let mut changes = node.changes(Activity::filter())?;
    // The terminal must get its former mode back before the process ends.
    let is_over = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, is_over.clone()).map_err(failed)?;
    }
    ratatui::run(|terminal| {
        let (mut screen, inputs) = (Screen::new(&node)?, read_inputs());
        while !is_over.load(Ordering::Relaxed) && !screen.has_ended {
            terminal.draw(|frame| view::draw(frame, &screen)).map_err(failed)?;
            if let Ok(input) = inputs.recv_timeout(INTERVAL)
                && let Input::Key(key) = input.map_err(failed)?
                && key.is_press()
            {
                screen.press(key);
            }
            while let Some(event) = changes.next_timeout(Duration::ZERO) {
                screen.activity.add(event, Instant::now());
            }
            screen.read(&node)?;
        }
        Ok(())
    })
}

/// Reads the terminal in a thread, because crossterm reads for ever once the terminal is gone.
fn read_inputs() -> Receiver<std::io::Result<Input>> {
    let (sender, inputs) = mpsc::sync_channel(0);
    std::thread::spawn(move || while sender.send(event::read()).is_ok() {});
    inputs
}

fn failed(error: std::io::Error) -> Failure {
    if !stdout().is_terminal() {
        // Nothing is left to restore, and ratatui panics if it cannot report that.
        std::process::exit(1);
    }
    Failure::Other(format!("cannot use the terminal: {error}"))
}
