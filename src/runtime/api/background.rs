//! The threads that run an application's checks and scheduled jobs.

use std::thread::{self, JoinHandle};

use crate::error::{Error, Result, Status};

/// Starts a thread for code of the application.
pub(super) fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>> {
    thread::Builder::new().name(name.to_owned()).spawn(work).map_err(|error| {
        Error::new(Status::NoResources, format!("cannot create a thread: {error}")).caused_by(error)
    })
}
