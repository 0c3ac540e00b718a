//! Counts the memory that this thread has allocated. A simulated cluster runs in one thread, so the
//! tests of other threads do not disturb the count. Also injects allocation failures.
#![allow(unsafe_code)] // an allocator is an unsafe trait

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

/// Bytes that are held, and the most since the last call of [`of`].
#[derive(Clone, Copy, Debug)]
pub struct Memory {
    pub held: isize,
    pub peak: isize,
}

thread_local! {
    static USED: Cell<Memory> = const { Cell::new(Memory { held: 0, peak: 0 }) };
    /// Number of large allocations that succeed until one fails.
    static UNTIL_FAILURE: Cell<Option<usize>> = const { Cell::new(None) };
    /// Allocations above this size always fail.
    static LIMIT: Cell<usize> = const { Cell::new(usize::MAX) };
}

/// Minimum size of an allocation that [`failing`] counts.
const LARGE: usize = 128 << 10;

/// Runs `work`, and fails its large allocation number `nth`. Returns whether it got that far.
pub fn failing(nth: usize, work: impl FnOnce()) -> bool {
    UNTIL_FAILURE.set(Some(nth));
    work();
    UNTIL_FAILURE.take().is_none()
}

/// Runs `work`, and fails all its allocations of more than `bytes`.
pub fn limited<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    LIMIT.set(bytes);
    let result = work();
    LIMIT.set(usize::MAX);
    result
}

fn fails(size: usize) -> bool {
    let next = || UNTIL_FAILURE.get().and_then(|left| left.checked_sub(1));
    size > LIMIT.get() || size >= LARGE && UNTIL_FAILURE.replace(next()) == Some(0)
}

/// Runs `work`. Returns the bytes that it has left behind, and the most that it held meanwhile.
pub fn of(work: impl FnOnce()) -> Memory {
    let before = USED.get().held;
    USED.set(Memory { held: before, peak: before });
    work();
    let after = USED.get();
    Memory { held: after.held - before, peak: after.peak - before }
}

/// Bytes that this thread holds.
pub fn held() -> isize {
    USED.get().held
}

fn note(bytes: isize) {
    // While a thread ends, its values are gone already.
    _ = USED.try_with(|used| {
        let Memory { held, peak } = used.get();
        used.set(Memory { held: held + bytes, peak: peak.max(held + bytes) });
    });
}

/// A test program installs this as its `#[global_allocator]`. It is defined in this crate because
/// the scenarios are compiled without optimization, and every allocation of the engine calls it.
pub struct Counting;

// SAFETY: each call goes to the system's allocator unchanged, or reports failure with null.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if fails(layout.size()) {
            return std::ptr::null_mut();
        }
        note(layout.size() as isize);
        // SAFETY: the caller fulfils the contract of `alloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        if fails(layout.size()) {
            return std::ptr::null_mut();
        }
        note(layout.size() as isize);
        // SAFETY: the caller fulfils the contract of `alloc_zeroed`.
        unsafe { System.alloc_zeroed(layout) }
    }

    unsafe fn dealloc(&self, at: *mut u8, layout: Layout) {
        note(-(layout.size() as isize));
        // SAFETY: the caller fulfils the contract of `dealloc`.
        unsafe { System.dealloc(at, layout) }
    }

    unsafe fn realloc(&self, at: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        if fails(size) {
            return std::ptr::null_mut();
        }
        note(size as isize - layout.size() as isize);
        // SAFETY: the caller fulfils the contract of `realloc`.
        unsafe { System.realloc(at, layout, size) }
    }
}
