//! Waits until a registered endpoint accepts connections. Servers such as uvicorn listen only after
//! the application has started, and so after it has registered.

#![allow(clippy::disallowed_methods, reason = "retries the connection at intervals")]

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::collections::backoff::Backoff;
use crate::runtime::host::clock;
use crate::runtime::net::resolve;
use crate::store::Store;
use crate::store::services::Registration;

const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_millis(10)).up_to(Duration::from_secs(1));

/// The endpoint is on this host, so a connection that takes longer is being dropped.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Time after which a server that does not listen is no longer just starting.
const WARN_AFTER: Duration = Duration::from_secs(30);

/// Ends once the endpoint has accepted a connection, or is withdrawn.
pub(crate) async fn until_listening(store: Arc<Store>, registration: Arc<Registration>) {
    let (mut warn_at, mut delay) = (Some(clock::now() + WARN_AFTER), Duration::ZERO);
    while !registration.is_withdrawn()
        && let Some((host, port)) = registration.address.tcp_target(store.own_ip())
    {
        let Err(error) = connect(&host, port).await else {
            return store.report_probe(clock::now(), &registration, None);
        };
        if warn_at.take_if(|at| *at <= clock::now()).is_some() {
            store.report_probe(clock::now(), &registration, Some(&error));
        }
        delay = RETRY_DELAYS.after(delay);
        sleep(delay).await;
    }
}

async fn connect(host: &str, port: u16) -> Result<(), String> {
    let mut addresses = match host.parse() {
        Ok(ip) => vec![SocketAddr::new(ip, 0)],
        Err(_) => resolve::look_up(host).ended().await?,
    };
    addresses.iter_mut().for_each(|address| address.set_port(port));
    match timeout(CONNECT_TIMEOUT, TcpStream::connect(addresses.as_slice())).await {
        Ok(result) => result.map(drop).map_err(|error| format!("{host}:{port}: {error}")),
        Err(_) => Err(format!("{host}:{port} does not answer")),
    }
}
