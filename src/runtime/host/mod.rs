//! The process that hosts the library: clock, randomness, threads, its name, and protection of the
//! host.
//!
//! [`clock`] is the only reader of time and OS randomness. [`pool`] owns the threads that all
//! nodes share, and their table of contacts. A [`worker`] drives some of the nodes.
//! [`interfaces`] lists the host's addresses, [`memory`] finds out how much there is, and
//! [`chosen`] has the settings that a node chooses itself.
//! [`blocking`] runs look-ups and work with files on threads of their own.
//! [`fork`], [`signals`] and [`panics`] keep forks, signals and panics from harming the host.
//! [`signal_delay`] holds a termination signal back from the host's handler.
//! [`exit`] and [`keeper`] act when the host exits, or closes the library's descriptors.
//! [`waker`] and [`floats`] keep the host's panics and floating-point mode from harming the
//! library. Called by the other rooms of `runtime` and by the C ABI. Knows no node and no rule of
//! the protocol.

pub(crate) mod blocking;
pub(crate) mod chosen;
pub(crate) mod clock;
#[allow(unsafe_code)] // link sections
pub(crate) mod exit;
#[allow(unsafe_code)] // flock
pub(crate) mod file_lock;
#[allow(unsafe_code)] // access, fsync, MoveFileExW
pub(crate) mod files;
#[allow(unsafe_code)] // fesetenv
pub(crate) mod floats;
#[allow(unsafe_code)] // pthread_atfork
pub(crate) mod fork;
pub(crate) mod interfaces;
pub(crate) mod keeper;
pub(crate) mod memory;
#[allow(unsafe_code)] // gethostname
pub(crate) mod name;
pub mod panics;
pub(crate) mod pool;
#[cfg(unix)]
#[allow(unsafe_code)] // sigaction
pub(crate) mod signal_delay;
/// Other systems have no termination signal to delay.
#[cfg(not(unix))]
pub(crate) mod signal_delay {
    pub(crate) fn arm(_listener: &std::thread::Thread, _includes_interrupt: bool) {}
    pub(crate) fn review() {}
    pub(crate) fn is_holding() -> bool {
        false
    }
    pub(crate) fn release() {}
}
#[allow(unsafe_code)] // pthread_sigmask
pub(crate) mod signals;
pub(crate) mod text_file;
pub(crate) mod waker;
pub(crate) mod worker;
