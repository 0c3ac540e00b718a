//! the error that ends an application

use std::ffi::c_void;

use super::objects::NodeObject;
use super::types::{gossip_node, gossip_status};
use crate::ffi::support::guard::guard;
use crate::ffi::support::handle;
use crate::ffi::support::input::bytes;
use crate::runtime::host::clock;

/// Reports the error that is ending the application. Call it before gossip_withdraw or
/// gossip_leave, or else the dashboard shows this node's services and schedules as stopped.
///
/// Does nothing if the node has no service or schedule, or if its shutdown has already begun.
/// Credentials in the error are masked.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_exit_error(
    node: gossip_node,
    error: *const c_void,
    error_len: usize,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes error_len bytes.
        let error = String::from_utf8_lossy(unsafe { bytes("error", error, error_len) }?);
        handle::get::<NodeObject>(node.id)?.node.store()?.report_exit_error(clock::now(), &error);
        Ok(())
    })
}
