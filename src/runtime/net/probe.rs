//! Watches whether a registered endpoint accepts connections. Servers such as uvicorn listen only
//! after the application has registered, and some close their port without a signal to the worker.

#![allow(clippy::disallowed_methods, reason = "retries the connection at intervals")]

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{sleep, timeout};

use crate::collections::backoff::Backoff;
use crate::runtime::host::{clock, signal_delay};
use crate::runtime::net::resolve;
use crate::store::Store;
use crate::store::services::{CHECK_INTERVAL, Registration};

const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_millis(10)).up_to(Duration::from_secs(1));

/// The endpoint is on this host, so a connection that takes longer is being dropped.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Time after which a server that does not listen is no longer just starting.
const WARN_AFTER: Duration = Duration::from_secs(30);

/// Runs until the endpoint is withdrawn for good.
pub(crate) async fn watch_port(store: Arc<Store>, registration: Arc<Registration>) {
    while let Some(address) = until_listening(&store, &registration).await {
        // A server installs its signal handlers before it listens.
        signal_delay::review();
        store.report_probe(clock::now(), &registration, None);
        loop {
            sleep(CHECK_INTERVAL).await;
            let is_closed = !has_local_listener(address) && refuses(address).await;
            if registration.is_withdrawn() {
                return;
            } else if is_closed {
                break store.report_closed_port(clock::now(), &registration);
            }
        }
    }
}

/// Returns the address that has accepted a connection, or `None` if the endpoint is withdrawn.
async fn until_listening(store: &Store, registration: &Registration) -> Option<SocketAddr> {
    let (mut warn_at, mut delay) = (Some(clock::now() + WARN_AFTER), Duration::ZERO);
    while !registration.is_withdrawn() {
        let (host, port) = registration.address.tcp_target(store.own_ip())?;
        let error = match connect(&host, port).await {
            Ok(address) => return Some(address),
            Err(error) => error,
        };
        if warn_at.take_if(|at| *at <= clock::now()).is_some() {
            store.report_probe(clock::now(), registration, Some(&error));
        }
        delay = RETRY_DELAYS.after(delay);
        sleep(delay).await;
    }
    None
}

/// Asks the kernel instead of the server, which may log each connection that sends nothing. With
/// `SO_REUSEADDR`, Linux refuses the address while a socket listens on it. Other systems allow it.
fn has_local_listener(address: SocketAddr) -> bool {
    let bind = || {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)
    };
    cfg!(target_os = "linux") && bind().is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}

/// Only a refusal shows a closed port. An overloaded server lets connections time out.
async fn refuses(address: SocketAddr) -> bool {
    let result = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
    matches!(result, Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused)
}

async fn connect(host: &str, port: u16) -> Result<SocketAddr, String> {
    let mut addresses = match host.parse() {
        Ok(ip) => vec![SocketAddr::new(ip, 0)],
        Err(_) => resolve::look_up(host).ended().await?,
    };
    addresses.iter_mut().for_each(|address| address.set_port(port));
    match timeout(CONNECT_TIMEOUT, TcpStream::connect(addresses.as_slice())).await {
        Ok(result) => {
            result.and_then(|it| it.peer_addr()).map_err(|error| format!("{host}:{port}: {error}"))
        }
        Err(_) => Err(format!("{host}:{port} does not answer")),
    }
}
