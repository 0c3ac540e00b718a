//! `lead` on Windows.
//!
//! ```text
//! lead          campaigns, logs, and stops the program with Ctrl-Break
//! ├─ program    runs in a job object, which its descendants cannot leave
//! └─ guard      terminates the job in time if `lead` is suspended or killed
//! ```
//!
//! If `lead` and the guard are killed together, Windows terminates the job with its last handle.

pub mod guard;
pub mod probe;
pub mod program;
pub mod signals;
#[allow(unsafe_code)]
mod system;
