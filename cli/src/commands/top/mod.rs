//! `top`: a live view of the cluster in the terminal.

mod applications;
mod panes;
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
use signal_hook::flag;

use crate::failure::{Failure, Outcome};
use crate::health::Monitor;
use crate::health::activity::Activity;
use crate::options::Options;
use crate::session::access::observer_and_spare;
use screen::{INTERVAL, Screen};

/// Shows the cluster until `q` or an interruption.
pub fn top(options: &Options) -> Outcome {
    if !stdout().is_terminal() || options.json {
        let text = "top needs a terminal and has no JSON output. Use watch instead.";
        return Err(Failure::Usage(text.into()));
    }
    // As PID 1, the process would ignore these signals while it connects.
    let is_connecting = Arc::new(AtomicBool::new(true));
    // The terminal must get its former mode back before the process ends.
    let is_over = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        flag::register_conditional_shutdown(signal, 0, is_connecting.clone()).map_err(failed)?;
        flag::register(signal, is_over.clone()).map_err(failed)?;
    }
    let (node, spare) = observer_and_spare(&options.access)?;
    let node = Arc::new(node);
    let mut changes = node.changes(Activity::filter())?;
    let monitor = Monitor::new(&options.access, node.clone(), spare.as_deref())?;
    is_connecting.store(false, Ordering::Relaxed);
    ratatui::run(|terminal| {
        let (mut screen, inputs) = (Screen::new(&node, monitor)?, read_inputs());
        while !is_over.load(Ordering::Relaxed) && !screen.has_ended {
            terminal.draw(|frame| view::draw(frame, &mut screen)).map_err(failed)?;
            if let Ok(input) = inputs.recv_timeout(INTERVAL.saturating_sub(screen.now.elapsed()))
                && let Input::Key(key) = input.map_err(failed)?
                && key.is_press()
            {
                screen.press(key);
            }
            while let Some(event) = changes.next_timeout(Duration::ZERO) {
                screen.activity.add(event, Instant::now());
            }
            // Reading a large cluster at each key press would make scrolling slow.
            if screen.now.elapsed() >= INTERVAL {
                screen.read(&node)?;
            }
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
