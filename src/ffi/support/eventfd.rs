//! The file descriptor of a queue: an eventfd, which only Linux has.

pub(crate) use platform::EventFd;

#[cfg(any(target_os = "linux", target_os = "android"))]
mod platform {
    use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
    use std::sync::Arc;

    use crate::error::{Error, Result, Status};
    use crate::runtime::host::signals;
    use crate::store::events::queue::Signal;

    /// Readable while a take of its queue would return at once; close-on-exec. Closed with the last
    /// clone.
    ///
    /// A forked child keeps it open, because the host's event loop may still watch the number
    /// there, and it must not become another file.
    #[derive(Clone)]
    pub(crate) struct EventFd(Arc<OwnedFd>);

    impl EventFd {
        /// A new eventfd, not readable yet.
        pub(crate) fn new() -> Result<EventFd> {
            // SAFETY: the call takes two numbers.
            let fd = unsafe { libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) };
            if fd < 0 {
                let why = std::io::Error::last_os_error();
                return Err(Error::new(
                    Status::NoResources,
                    format!("cannot create an eventfd: {why}"),
                ));
            }
            // SAFETY: the descriptor is new, and nothing else closes it.
            Ok(EventFd(Arc::new(unsafe { OwnedFd::from_raw_fd(fd) })))
        }

        /// The number of the descriptor.
        pub(crate) fn number(&self) -> i32 {
            self.0.as_raw_fd()
        }
    }

    impl Signal for EventFd {
        fn raise(&self) {
            let one = 1u64.to_ne_bytes();
            // Fails only if the counter is full, and then it is readable.
            signals::uncancelled(|| {
                // SAFETY: the descriptor is open as long as `self`; the buffer has 8 bytes.
                unsafe { libc::write(self.number(), one.as_ptr().cast(), one.len()) }
            });
        }

        fn clear(&self) {
            let mut count = [0u8; 8];
            // Fails only if the counter is 0.
            // SAFETY: as in `raise`.
            unsafe { libc::read(self.number(), count.as_mut_ptr().cast(), count.len()) };
        }
    }
}

#[cfg(not(any(target_os = "linux", target_os = "android")))]
mod platform {
    use crate::error::{Error, Result, Status};
    use crate::store::events::queue::Signal;

    /// This system has no eventfd.
    #[derive(Clone)]
    pub(crate) struct EventFd(std::convert::Infallible);

    impl EventFd {
        /// `NotSupported`.
        pub(crate) fn new() -> Result<EventFd> {
            Err(Error::new(
                Status::NotSupported,
                "queues have a file descriptor on Linux only; use gossip_queue_take",
            ))
        }

        /// The number of the descriptor.
        pub(crate) fn number(&self) -> i32 {
            match self.0 {}
        }
    }

    impl Signal for EventFd {
        fn raise(&self) {
            match self.0 {}
        }

        fn clear(&self) {
            match self.0 {}
        }
    }
}
