//! Catches panics and turns them into texts.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};

thread_local! {
    /// Number of calls of [`caught`] that this thread is in.
    static WITHIN: Cell<u32> = const { Cell::new(0) };
    /// Source position of the last panic that was not printed.
    static PLACE: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Runs `call`; a panic becomes an error with its text.
///
/// The caller must make sure that nothing uses state that the panic left half changed.
pub fn caught<R>(call: impl FnOnce() -> R) -> Result<R, String> {
    // An ending thread has no thread-local variables any more.
    let _ = WITHIN.try_with(|within| within.set(within.get() + 1));
    let result = catch_unwind(AssertUnwindSafe(call));
    let _ = WITHIN.try_with(|within| within.set(within.get() - 1));
    result.map_err(|payload| {
        let place =
            PLACE.try_with(|place| std::mem::take(&mut *place.borrow_mut())).unwrap_or_default();
        let text = text(&*payload).to_owned() + &place;
        // Dropping a value of the host could panic again, and nothing would catch that.
        std::mem::forget(payload);
        text
    })
}

/// Stops the printing of caught panics and of panics in the library's threads. For the C interface,
/// because a library should not write to the standard error of its host: these panics become
/// statuses, events and log lines with the source position. Panics of a Rust host are still
/// printed.
pub fn print_none() {
    static DONE: AtomicBool = AtomicBool::new(false);
    // A panicking thread may not change the panic hook.
    if std::thread::panicking() || DONE.swap(true, Ordering::AcqRel) {
        return;
    }
    let print = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let is_caught = WITHIN.try_with(|within| within.get() > 0).unwrap_or(false);
        if is_caught
            || std::thread::current().name().is_some_and(|name| name.starts_with("gossip-"))
        {
            let place = panic
                .location()
                .map(|at| format!(" (at {}:{})", at.file(), at.line()))
                .unwrap_or_default();
            let _ = PLACE.try_with(|last| last.replace(place));
        } else {
            print(panic);
        }
    }));
}

/// The message of a panic.
pub(crate) fn text(payload: &(dyn Any + Send)) -> &str {
    match (payload.downcast_ref::<&str>(), payload.downcast_ref::<String>()) {
        (Some(text), _) => text,
        (_, Some(text)) => text,
        _ => "a panic without a message",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn caught_returns_text_and_leaks_payload() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("dropped");
            }
        }
        assert_eq!(caught(|| 7), Ok(7));
        // The source position follows if another test has called `print_none`.
        let is_text = |result: Result<(), String>, text| {
            let found = result.expect_err("it panics");
            assert_eq!(found.split(" (at ").next(), Some(text));
        };
        is_text(caught(|| panic!("static")), "static");
        is_text(caught(|| panic!("number {}", 7)), "number 7");
        is_text(caught(|| std::panic::panic_any(Bomb)), "a panic without a message");
    }
}
