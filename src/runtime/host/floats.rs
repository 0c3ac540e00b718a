//! Keeps the host's floating-point mode away from the library's threads.
//!
//! On Linux a thread inherits the mode of the thread that starts it. Callbacks would round as that
//! thread did, and a trap that it has enabled would end the process from a thread of the library.

/// Gives this thread the default mode: round to nearest, and no traps.
pub(crate) fn reset() {
    #[cfg(all(
        target_os = "linux",
        any(
            target_arch = "x86",
            target_arch = "x86_64",
            target_arch = "arm",
            target_arch = "aarch64"
        )
    ))]
    {
        unsafe extern "C" {
            fn fesetenv(environment: *const libc::c_void) -> libc::c_int;
        }
        // SAFETY: -1 is `FE_DFL_ENV` of glibc and musl on these processors, and Rust assumes this
        // mode everywhere.
        unsafe { fesetenv(std::ptr::without_provenance(usize::MAX)) };
    }
}
