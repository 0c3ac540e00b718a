//! Checks that a detected cluster is the only one at the seeds, before a command changes it.
//!
//! The first answer to a request for the name proves little. Suppose that applications A and B
//! share a host, and that B is encrypted or busy. Only A answers, although the user may mean B. But
//! B's port still accepts TCP connections, so every open port must turn out to belong to A.

use std::collections::BTreeSet;
use std::net::{SocketAddr, UdpSocket};
use std::thread;
use std::time::Duration;

use cluster_gossip::{Config, Node, cluster_names};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::failure::{Failure, Outcome};

/// Time after which a port counts as closed, because a firewall may drop the attempt.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// Maximum number of simultaneous connection attempts. macOS allows 256 open files by default.
const CONNECTIONS_MAX: usize = 128;

/// Maximum number of addresses that are checked: 16 hosts with the default port range. It bounds
/// the delay for a DNS name that lists a large cluster.
const ADDRESSES_MAX: usize = 1024;

/// Fails if another cluster than `name` may run at the seeds. `timeout` applies to each question.
pub fn check_alone(seeds: &str, name: &str, timeout: Duration) -> Outcome {
    // A seed that cannot be resolved leads to no cluster.
    let resolve = |seed: &str| Config::seed_addresses(seed.trim()).unwrap_or_default();
    let addresses: BTreeSet<_> =
        in_parallel(seeds.split(','), resolve).into_iter().flatten().collect();
    if addresses.len() < 2 {
        return Ok(());
    }
    let open = open_ports(addresses).map_err(|error| Failure::Other(error.to_string()))?;
    let (mut names, mut silent) = (BTreeSet::from([name.to_owned()]), Vec::new());
    for batch in open.chunks(CONNECTIONS_MAX) {
        let ask = |address: &SocketAddr| cluster_names(&address.to_string(), timeout);
        for (address, answer) in batch.iter().zip(in_parallel(batch, ask)) {
            let answer = answer?;
            silent.extend(answer.is_empty().then_some(*address));
            names.extend(answer);
        }
    }
    if names.len() > 1 {
        return Err(several_clusters(&names));
    }
    match first_stranger(seeds, name, silent, timeout)? {
        None => Ok(()),
        Some(address) => Err(Failure::Usage(format!(
            "the cluster {name:?} answers, but the process at {address} may belong to another \
             cluster that is encrypted or paused; choose one with --cluster NAME"
        ))),
    }
}

pub fn several_clusters(names: &BTreeSet<String>) -> Failure {
    Failure::Usage(format!("several clusters answer: {names:?}; choose one with --cluster NAME"))
}

fn in_parallel<T: Send, R: Send>(
    items: impl IntoIterator<Item = T>,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    thread::scope(|scope| {
        let work = &work;
        let threads: Vec<_> = items.into_iter().map(|it| scope.spawn(move || work(it))).collect();
        threads.into_iter().map(|thread| thread.join().expect("lookups do not panic")).collect()
    })
}

/// The addresses that accept TCP connections.
fn open_ports(addresses: impl IntoIterator<Item = SocketAddr>) -> std::io::Result<Vec<SocketAddr>> {
    let addresses: Vec<_> = addresses.into_iter().take(ADDRESSES_MAX).collect();
    let probe = |address: SocketAddr| async move {
        let attempt = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
        matches!(attempt, Ok(Ok(_))).then_some(address)
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    Ok(runtime.block_on(async {
        let mut open = Vec::new();
        for batch in addresses.chunks(CONNECTIONS_MAX) {
            let attempts: JoinSet<_> = batch.iter().copied().map(probe).collect();
            open.extend(attempts.join_all().await.into_iter().flatten());
        }
        open
    }))
}

/// The first of the `silent` addresses that belongs to no member. A paused member must not keep an
/// operator from turning a feature off.
fn first_stranger(
    seeds: &str,
    name: &str,
    silent: Vec<SocketAddr>,
    timeout: Duration,
) -> Outcome<Option<SocketAddr>> {
    if silent.is_empty() {
        return Ok(None);
    }
    let mut config = Config::new().observer(true).visitor().cluster(name);
    config.set("seeds", seeds)?;
    let observer = Node::open(&config)?;
    // With an incomplete member list, the command refuses, which is the safe outcome.
    let _ = observer.wait_synced(Some(timeout));
    let mut members: Vec<_> = observer.members()?.iter().map(|it| it.address()).collect();
    members.extend(observer.accusations()?.iter().map(|it| it.address));
    // A member on this machine advertises another address than loopback.
    let is_local = |member: &SocketAddr| UdpSocket::bind((member.ip(), 0)).is_ok();
    let is_member = |address: &SocketAddr| {
        let mut at_port = members.iter().filter(|member| member.port() == address.port());
        at_port.any(|member| member == address || address.ip().is_loopback() && is_local(member))
    };
    // A process that has exited meanwhile, such as a member that was leaving, is no alternative.
    let strangers = silent.into_iter().filter(|address| !is_member(address));
    Ok(open_ports(strangers).map_err(|error| Failure::Other(error.to_string()))?.into_iter().min())
}
