//! Holds a termination signal back from the application's handler, until [`release`].
//!
//! The library wraps whichever handler is installed, and keeps its flags and its mask. It never
//! replaces the default action or `SIG_IGN`. A handler that is installed later replaces the
//! wrapper, so [`review`] must be called now and then.
//!
//! A later handler may also call the wrapper that it has replaced. Each wrapper therefore belongs
//! to one handler for good, and holds a signal only if the kernel has called it directly.

use std::ffi::{c_int, c_void};
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicPtr, AtomicU32, AtomicUsize};
use std::thread::Thread;

use libc::{SA_RESETHAND, SA_SIGINFO, SIG_DFL, SIG_IGN, SIGINT, SIGTERM, sigaction, siginfo_t};

use crate::lock::Mutex;
use crate::runtime::host::fork::PerProcess;

type Plain = extern "C" fn(c_int);
type WithInfo = extern "C" fn(c_int, *mut siginfo_t, *mut c_void);

/// Number of distinct handlers that can be wrapped. A runtime has one for all of its callbacks.
const SLOTS: usize = 8;

/// The address of the handler that each slot's wrappers call, or 0.
static HANDLERS: [AtomicUsize; SLOTS] = [const { AtomicUsize::new(0) }; SLOTS];

macro_rules! wrappers {
    ($($slot:literal)*) => { [$((plain::<$slot>, with_info::<$slot>)),*] };
}
static WRAPPERS: [(Plain, WithInfo); SLOTS] = wrappers!(0 1 2 3 4 5 6 7);

/// 0 while signals pass straight through. Otherwise [`ARMED`], with the first held signal in the
/// lowest byte, and the second in the next byte.
static HELD: AtomicU32 = AtomicU32::new(0);
const ARMED: u32 = 1 << 31;

/// The process that has armed the wrappers. In a forked child, signals pass straight through.
static OWNER: AtomicU32 = AtomicU32::new(0);

/// The thread that a held signal unparks. It outlives [`release`], because the handler that has
/// caused the release may still be running.
static LISTENER: AtomicPtr<Thread> = AtomicPtr::new(std::ptr::null_mut());

/// Number of signal handlers that may be using [`LISTENER`].
static LISTENER_USERS: AtomicUsize = AtomicUsize::new(0);

/// The signals to wrap. The lock serializes this library's changes of the handlers.
static WANTED: PerProcess<Mutex<&'static [c_int]>> = PerProcess::new();

/// Starts to hold SIGTERM, and SIGINT if `includes_interrupt`. A held signal unparks `listener`.
pub(crate) fn arm(listener: &Thread, includes_interrupt: bool) {
    let mut wanted = WANTED.get(Mutex::default).lock();
    if wanted.is_empty() {
        replace_listener(listener);
        HELD.store(ARMED, SeqCst);
        OWNER.store(std::process::id(), SeqCst);
    }
    let signals: &[c_int] = if includes_interrupt { &[SIGTERM, SIGINT] } else { &[SIGTERM] };
    *wanted = std::cmp::max_by_key(*wanted, signals, |signals| signals.len());
    wanted.iter().for_each(|signal| update(*signal, wrapped));
}

/// Frees the previous listener, unless a handler is using it or it belongs to a parent process.
fn replace_listener(listener: &Thread) {
    let previous = LISTENER.swap(Box::into_raw(Box::new(listener.clone())), SeqCst);
    if OWNER.load(SeqCst) == std::process::id() && LISTENER_USERS.load(SeqCst) == 0 {
        // SAFETY: the owner has stored a box. No handler has it, and later ones load the new box.
        drop(unsafe { Box::from_raw(previous) });
    }
}

/// Runs in a signal handler, so it cannot protect the listener with a lock.
fn unpark_listener() {
    LISTENER_USERS.fetch_add(1, SeqCst);
    // SAFETY: the pointer is null, or from a box that is not freed while it has a user.
    if let Some(listener) = unsafe { LISTENER.load(SeqCst).as_ref() } {
        listener.unpark();
    }
    LISTENER_USERS.fetch_sub(1, SeqCst);
}

/// Wraps the handlers that the application has installed since the last call.
pub(crate) fn review() {
    if let Some(wanted) = WANTED.existing() {
        wanted.lock().iter().for_each(|signal| update(*signal, wrapped));
    }
}

/// Whether a signal is waiting for [`release`].
pub(crate) fn is_holding() -> bool {
    HELD.load(SeqCst) & !ARMED != 0
}

/// Restores the application's handlers, and sends the held signals again in their order. uvicorn,
/// for example, takes a SIGINT after a SIGTERM for a forced exit.
pub(crate) fn release() {
    let mut wanted = WANTED.get(Mutex::default).lock();
    let without_first = |held: u32| if held & 0xff == 0 { 0 } else { ARMED | held >> 8 & 0xff };
    while let signal @ 1.. = (HELD.update(SeqCst, SeqCst, without_first) & 0xff).cast_signed() {
        update(signal, unwrapped);
        // Unlike raise, this prefers the main thread, on which runtimes run their handlers.
        // SAFETY: the signal goes to this process, which has already received it.
        unsafe { libc::kill(libc::getpid(), signal) };
    }
    std::mem::take(&mut *wanted).iter().for_each(|signal| update(*signal, unwrapped));
}

/// Returns the action of a signal, after installing `new` if there is one.
fn exchange(signal: c_int, new: Option<&sigaction>) -> sigaction {
    // SAFETY: zero is valid for all fields, and both pointers are valid or null. `new` is an action
    // that was installed, or has a wrapper with the signature that its flags state.
    unsafe {
        let mut old = std::mem::zeroed();
        libc::sigaction(signal, new.map_or(std::ptr::null(), std::ptr::from_ref), &mut old);
        old
    }
}

/// Replaces a signal's handler with the result of `change`, if there is one.
fn update(signal: c_int, change: fn(&sigaction) -> Option<usize>) {
    let seen = exchange(signal, None);
    let Some(handler) = change(&seen) else { return };
    let old = exchange(signal, Some(&sigaction { sa_sigaction: handler, ..seen }));
    // Another thread has changed the action in between, and its change must stay.
    if (old.sa_sigaction, old.sa_flags) != (seen.sa_sigaction, seen.sa_flags) {
        exchange(signal, Some(&old));
    }
}

fn slot_of(handler: usize) -> Option<usize> {
    WRAPPERS.iter().position(|(plain, info)| [*plain as usize, *info as usize].contains(&handler))
}

fn wrapped(action: &sigaction) -> Option<usize> {
    let handler = action.sa_sigaction;
    // The kernel removes a one-shot handler before it runs, so a second signal would be fatal.
    let is_one_shot = action.sa_flags & SA_RESETHAND != 0;
    if [SIG_DFL, SIG_IGN].contains(&handler) || is_one_shot || slot_of(handler).is_some() {
        return None;
    }
    let slot = HANDLERS.iter().position(|slot| [0, handler].contains(&slot.load(SeqCst)))?;
    HANDLERS[slot].store(handler, SeqCst);
    let (plain, info) = WRAPPERS[slot];
    Some(if action.sa_flags & SA_SIGINFO == 0 { plain as usize } else { info as usize })
}

fn unwrapped(action: &sigaction) -> Option<usize> {
    Some(HANDLERS[slot_of(action.sa_sigaction)?].load(SeqCst))
}

/// Holds a signal, if the library is to delay it. Like a pending signal, a held signal absorbs its
/// repetitions. This runs in a signal handler, so it takes no lock and allocates nothing.
fn hold(slot: usize, signal: c_int) -> bool {
    if OWNER.load(SeqCst) != std::process::id()
        || slot_of(exchange(signal, None).sa_sigaction) != Some(slot)
    {
        return false;
    }
    let signal = signal.cast_unsigned();
    let with_signal = |held: u32| match held & 0xff {
        _ if held == 0 => None,
        0 => Some(held | signal),
        first if first == signal => Some(held),
        _ => Some(held | signal << 8),
    };
    let is_held = HELD.try_update(SeqCst, SeqCst, with_signal).is_ok();
    if is_held {
        unpark_listener();
    }
    is_held
}

extern "C" fn plain<const SLOT: usize>(signal: c_int) {
    if !hold(SLOT, signal) {
        // SAFETY: this wrapper replaces only the slot's handler, which has no SA_SIGINFO.
        let handler = unsafe { std::mem::transmute::<usize, Plain>(HANDLERS[SLOT].load(SeqCst)) };
        handler(signal);
    }
}

extern "C" fn with_info<const SLOT: usize>(signal: c_int, info: *mut siginfo_t, at: *mut c_void) {
    if !hold(SLOT, signal) {
        // SAFETY: this wrapper replaces only the slot's handler, which has SA_SIGINFO.
        let handler =
            unsafe { std::mem::transmute::<usize, WithInfo>(HANDLERS[SLOT].load(SeqCst)) };
        handler(signal, info, at);
    }
}
