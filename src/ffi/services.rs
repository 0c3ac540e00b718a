//! services: endpoints that are published while they are healthy

use std::ffi::{c_char, c_void};

use super::objects::NodeObject;
use super::table::guard_table;
use super::types::{gossip_bytes, gossip_node, gossip_status, gossip_table, gossip_watch};
use super::watch::{add, find};
use crate::ffi::support::guard::{guard, guard_err, guard_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{self, SETTINGS_MAX, bytes, out, sized_text};
use crate::ffi::support::row::Row;
use crate::runtime::api::watch::Watch;
use crate::runtime::host::clock;
use crate::store::services::offer::Pick;
use crate::store::services::{CHECK_INTERVAL, CHECK_TIMEOUT};

/// Flag of gossip_service_register: you confirm the endpoint's health with gossip_service_report.
pub const GOSSIP_SERVICE_CHECKED: u32 = 1;
/// Flag of gossip_service_register: publish the endpoint without connecting to it first, as is
/// necessary behind NAT.
pub const GOSSIP_SERVICE_NO_PROBE: u32 = 2;
/// The time to wait between one gossip_service_report and the next check.
pub const GOSSIP_CHECK_INTERVAL_MS: i32 = 2000;
/// The time after which a health check has failed. Cancel it then, if you can.
pub const GOSSIP_CHECK_TIMEOUT_MS: i32 = 5000;
/// Flag of gossip_withdraw_on_signals: SIGINT also withdraws the node.
pub const GOSSIP_SIGNALS_INTERRUPT: u32 = 1;

const _: () = assert!(GOSSIP_CHECK_INTERVAL_MS as u128 == CHECK_INTERVAL.as_millis());
const _: () = assert!(GOSSIP_CHECK_TIMEOUT_MS as u128 == CHECK_TIMEOUT.as_millis());

/// Publishes an endpoint under a service name of 1 to 200 bytes, for as long as it is healthy.
///
/// The endpoint is a URL, "host:port" or any other line of text. An empty or wildcard host, as in
/// "http://:8080", stands for this node's address. An endpoint with a TCP port is first published
/// when it accepts a connection. flags: GOSSIP_SERVICE_*.
///
/// gossip_watch_wait times out until the endpoint is withdrawn, so it can serve as the pause
/// between checks. gossip_watch_free removes the endpoint without waiting.
///
/// GOSSIP_ERR_INVALID_ARGUMENT (also if this node has registered the name already), and the errors
/// of gossip_set.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_register(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    endpoint: *const c_char,
    endpoint_len: usize,
    flags: u32,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes texts as their lengths say or with a NUL, a place for the result,
    // and an errbuf with room for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            let name = sized_text("name", name, name_len, SETTINGS_MAX)?;
            let endpoint = sized_text("endpoint", endpoint, endpoint_len, SETTINGS_MAX)?;
            let flags = input::flags(flags, GOSSIP_SERVICE_CHECKED | GOSSIP_SERVICE_NO_PROBE)?;
            let is_checked = flags & GOSSIP_SERVICE_CHECKED != 0;
            let probes = flags & GOSSIP_SERVICE_NO_PROBE == 0;
            let id = add(node, |object, id| {
                let registration = object.node.add_service(name, endpoint, is_checked, probes)?;
                Ok(Watch::of_service(id, registration))
            })?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Reads the milliseconds until the next health check is due, after which you call this again.
///
/// If *wait_ms is 0, start the check now, and pass its result to gossip_service_report. A check
/// that takes longer than GOSSIP_CHECK_TIMEOUT_MS has failed, whatever it returns. Call this from
/// the thread or event loop whose hang you want to detect.
///
/// Any status other than GOSSIP_OK means that the endpoint is withdrawn for good: stop checking.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_next_check(
    service: gossip_watch,
    wait_ms: *mut i32,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result.
        let place = unsafe { out(wait_ms) }?;
        let (object, node) = find(service)?;
        let wait = node.node.next_check(object.watch.registration()?)?;
        place.put(wait.as_nanos().div_ceil(1_000_000) as i32);
        Ok(())
    })
}

/// Reports the result of a health check: an empty error for a success.
///
/// Report after each check of gossip_service_next_check, or else every GOSSIP_CHECK_INTERVAL_MS.
/// The endpoint is withdrawn while there has been no success for 10 s, but never for a single
/// failure.
///
/// Any status other than GOSSIP_OK means that the endpoint is withdrawn for good: stop checking.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_report(
    service: gossip_watch,
    error: *const c_void,
    error_len: usize,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes error_len bytes.
        let error = String::from_utf8_lossy(unsafe { bytes("error", error, error_len) }?);
        let (object, node) = find(service)?;
        let error = Some(&*error).filter(|error| !error.is_empty());
        node.node.report_health(object.watch.registration()?, error)
    })
}

/// Withdraws an endpoint for good, and waits up to 1 s until clients have stopped using it. Close
/// its server afterwards, and free the watch.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_service_withdraw(service: gossip_watch) -> gossip_status {
    guard(|| {
        let (object, node) = find(service)?;
        node.node.withdraw_service(object.watch.registration()?)
    })
}

/// Begins an orderly shutdown. Call it at SIGTERM, before you close your servers.
///
/// Withdraws all endpoints as gossip_service_withdraw does. Also stops all jobs without waiting for
/// them, which starts the time in which their work must return. The node stays a member until
/// gossip_leave. Any thread may call it again, and waits for the same moment.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_withdraw(node: gossip_node) -> gossip_status {
    guard(|| handle::get::<NodeObject>(node.id)?.node.withdraw())
}

/// Withdraws the node's endpoints at SIGTERM, before your signal handler runs.
///
/// It wraps the handler that is installed now or later, and keeps its flags. After the withdrawal,
/// it restores the handler and sends the signal again. The default action, an ignored signal, a
/// handler with SA_RESETHAND and sigwait do not change. Does nothing on Windows.
///
/// No term or scheduled run starts meanwhile. Jobs stop, as in gossip_withdraw, after the signal
/// has been sent again, because a program may end when they return. A call during the withdrawal
/// also returns only then, so a program can repeat it to receive the signal before it exits.
///
/// flags: GOSSIP_SIGNALS_INTERRUPT or 0. GOSSIP_ERR_NO_RESOURCES if no thread can start.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_withdraw_on_signals(node: gossip_node, flags: u32) -> gossip_status {
    guard(|| {
        let flags = input::flags(flags, GOSSIP_SIGNALS_INTERRUPT)?;
        handle::get::<NodeObject>(node.id)?.node.withdraw_on_signals(flags != 0)
    })
}

/// Reads the next of a service's endpoints, in turn. Never waits for the network. Free *out with
/// gossip_bytes_free.
///
/// GOSSIP_ERR_NOT_FOUND if gossip_service_endpoints is empty, or GOSSIP_ERR_NOT_READY if the node
/// is not synced either. GOSSIP_ERR_INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_pick(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard_quick(|| {
        // SAFETY: the caller passes a place for the result, and a name as its length says or with a
        // NUL.
        let (place, name) =
            unsafe { (self::out(out)?, sized_text("name", name, name_len, SETTINGS_MAX)?) };
        let object = handle::get::<NodeObject>(node.id)?;
        let store = object.node.current_store(false)?;
        let endpoint = store.pick_endpoint(clock::now(), name, &Pick::default())?;
        place.put(gossip_bytes::new(endpoint));
        Ok(())
    })
}

/// Lists the distinct healthy endpoints of a service, in column 0 of a table. Free *out with
/// gossip_table_free.
///
/// If none is healthy, the table has the endpoints whose check fails, or else the last known ones.
/// The number of each row is then 0 instead of 1.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_service_endpoints(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    out: *mut *mut gossip_table,
) -> gossip_status {
    guard_table(out, || {
        // SAFETY: the caller passes a name as its length says or with a NUL.
        let name = unsafe { sized_text("name", name, name_len, SETTINGS_MAX) }?;
        let object = handle::get::<NodeObject>(node.id)?;
        let offer = object.node.current_store(false)?.instances(clock::now(), name)?;
        let is_healthy = offer.is_healthy();
        Ok(offer.urls().map(|endpoint| Row::new([endpoint, ""], is_healthy.into())).collect())
    })
}
