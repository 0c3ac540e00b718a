//! Calls `keeper::at_exit` when the process exits, after the host's own exit handlers. Those may
//! still use their nodes.
//!
//! Windows has no such hook: it ends all other threads before it notifies a library.

#[cfg(any(target_os = "linux", target_os = "macos"))]
use crate::runtime::host::keeper;

/// Keeps the linker from dropping the hooks of a static library.
pub(crate) fn link() {
    #[cfg(any(target_os = "linux", target_os = "macos"))]
    std::hint::black_box(&AT_LOAD);
    #[cfg(target_os = "linux")]
    std::hint::black_box(&AT_UNLOAD);
}

// SAFETY: these sections hold pointers to C functions. This one needs nothing but libc. 101 is the
// first priority that programs may use.
#[cfg(any(target_os = "linux", target_os = "macos"))]
#[cfg_attr(target_os = "linux", unsafe(link_section = ".init_array.00101"))]
#[cfg_attr(target_os = "macos", unsafe(link_section = "__DATA,__mod_init_func,mod_init_funcs"))]
#[used]
static AT_LOAD: extern "C" fn() = register;

/// Unlike a handler of `atexit`, this runs last also if `dlopen` has loaded the library.
// SAFETY: as for `AT_LOAD`.
#[cfg(target_os = "linux")]
#[unsafe(link_section = ".fini_array.00101")]
#[used]
static AT_UNLOAD: extern "C" fn() = keeper::at_exit;

/// Registers the handler before the host registers any, because the first one runs last.
#[cfg(any(target_os = "linux", target_os = "macos"))]
extern "C" fn register() {
    unsafe extern "C" {
        #[cfg_attr(target_os = "linux", link_name = "at_quick_exit")]
        #[cfg_attr(target_os = "macos", link_name = "atexit")]
        fn add_handler(handler: extern "C" fn()) -> libc::c_int;
    }
    // SAFETY: the handler does not unwind, and libc removes it if it unloads the library. After an
    // error (no memory) the other members see a crash.
    unsafe { add_handler(keeper::at_exit) };
}
