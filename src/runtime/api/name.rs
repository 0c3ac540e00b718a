//! The name of the cluster at an address, for tools that know nothing but the address.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use crate::config::Config;
use crate::config::ports::Ports;
use crate::config::seed::SeedSource;
use crate::error::{Error, Result, Status, shown};
use crate::model::{Family, LifeId};
use crate::runtime::host::blocking::{Job, Outcome};
use crate::runtime::host::{clock, fork};
use crate::runtime::net::seeds::Finder;
use crate::runtime::net::users;
use crate::wire::frame::{Frame, kind};
use crate::wire::packet::{self, ANY_CLUSTER, Head};

/// Pause after which the request is repeated, because datagrams get lost.
const REPEAT_INTERVAL: Duration = Duration::from_millis(200);

/// Time after the first answer in which the other ports may answer too. The members of one host get
/// the request together, so they differ only by their scheduling.
const SPREAD: Duration = Duration::from_millis(25);

/// Bytes of the request besides its head. The answer is no larger than the request, and the name of
/// a cluster has at most 255 bytes.
const PADDING: usize = 300;

/// Requests the name of the cluster at `address`: a `host:port`, or another form of a seed except
/// `lan+`. Returns `None` if no member answers within `timeout`, or if the cluster requires sealed
/// packets.
///
/// ```
/// use std::time::Duration;
///
/// use cluster_gossip::{Config, Node, cluster_name};
///
/// let node = Node::open(&Config::new().cluster("shop").bind("127.0.0.1:0"))?;
/// let name = cluster_name(&node.address()?.to_string(), Duration::from_secs(10))?;
/// assert_eq!(name.as_deref(), Some("shop"));
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
///
/// # Errors
/// `InvalidArgument`: the address cannot be looked up, or several clusters answer there.
/// `NoResources`: there is no socket.
pub fn cluster_name(address: &str, timeout: Duration) -> Result<Option<String>> {
    only_name(address, cluster_names(address, timeout)?)
}

/// The names of all clusters that answer at `address`. For the CLI.
#[doc(hidden)]
pub fn cluster_names(address: &str, timeout: Duration) -> Result<BTreeSet<String>> {
    let addresses = addresses(address).map_err(|why| Error::new(Status::InvalidArgument, why))?;
    let until = clock::now() + timeout;
    let (v4, v6) = addresses.into_iter().partition::<Vec<_>, _>(SocketAddr::is_ipv4);
    let open = [v4, v6].into_iter().filter_map(|all| Some((socket(*all.first()?), all)));
    let (open, failed) = open.partition::<Vec<_>, _>(|(socket, _)| socket.is_ok());
    if let (true, Some((Err(e), _))) = (open.is_empty(), failed.first()) {
        return Err(Error::new(Status::NoResources, e.to_string()));
    }
    let open: Vec<_> = open.into_iter().filter_map(|(s, all)| Some((all, s.ok()?))).collect();
    let request = request()?;
    while clock::now() < until {
        let ask = |(all, socket): &(Vec<SocketAddr>, UdpSocket)| {
            let own = socket.local_addr();
            let asked = own.map_or(all.clone(), |own| users::without_closed_ports(all, own));
            // This host may have no route to an address.
            asked.iter().for_each(|to| drop(socket.send_to(&request, to)));
            asked
        };
        let asked: Vec<_> = open.iter().map(ask).collect();
        let round = (clock::now() + REPEAT_INTERVAL).min(until);
        for ((all, socket), mut awaited) in open.iter().zip(asked) {
            let Some((first, from)) = answer(socket, round.since(clock::now())) else { continue };
            let (mut names, end) = (BTreeSet::from([first]), clock::now() + SPREAD);
            awaited.retain(|address| all.len() > 1 && *address != from);
            while !awaited.is_empty() && clock::now() < end {
                if let Some((name, from)) = answer(socket, end.since(clock::now())) {
                    names.insert(name);
                    awaited.retain(|address| *address != from);
                }
            }
            return Ok(names);
        }
    }
    Ok(BTreeSet::new())
}

impl Config {
    /// The addresses at which [`cluster_names`] asks, except those of nodes that refuse this user.
    /// For the CLI.
    #[doc(hidden)]
    pub fn seed_addresses(seed: &str) -> Result<Vec<SocketAddr>> {
        let mut all = addresses(seed).map_err(|why| Error::new(Status::InvalidArgument, why))?;
        all.retain(|address| !users::refuses_this_process(*address));
        Ok(all)
    }
}

fn only_name(address: &str, mut names: BTreeSet<String>) -> Result<Option<String>> {
    if names.len() > 1 {
        let names: Vec<String> = names.iter().map(|name| shown(name)).collect();
        let text = format!("several clusters run at {}: {}", shown(address), names.join(", "));
        return Err(Error::new(Status::InvalidArgument, text));
    }
    Ok(names.pop_first())
}

/// The addresses of a seed. The search has a thread of its own, because the caller's may be part of
/// an event loop.
fn addresses(seed: &str) -> Outcome<Vec<SocketAddr>> {
    SeedSource::parse(seed).map_err(|why| format!("cannot resolve {}: it {why}", shown(seed)))?;
    fork::install();
    let seed = seed.to_owned();
    let search = Job::start(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let finder = Finder::new(Ports::DEFAULT, Family::Dual, 0);
        runtime.map_err(|e| e.to_string())?.block_on(finder.find(&seed)).addresses
    });
    search.wait(Duration::MAX).expect("the wait has no end")
}

fn socket(to: SocketAddr) -> io::Result<UdpSocket> {
    if to.is_ipv4() {
        UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))
    } else {
        UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0))
    }
}

fn request() -> Result<Vec<u8>> {
    let sender = LifeId(clock::random_u64()?.max(1));
    let mut bytes = packet::begin(Head { cluster: ANY_CLUSTER, sender, target: LifeId::NONE });
    packet::put_frame(&mut bytes, kind::CLUSTER, &[]);
    packet::put_frame(&mut bytes, kind::PADDING, &[0; PADDING]);
    packet::finish(&mut bytes);
    Ok(bytes)
}

/// Waits for an answer, and returns the name in it and its source.
fn answer(socket: &UdpSocket, wait: Duration) -> Option<(String, SocketAddr)> {
    // A timeout of zero would wait for ever.
    socket.set_read_timeout(Some(wait.max(Duration::from_millis(1)))).ok()?;
    let mut buffer = [0; 1500];
    let (size, from) = socket.recv_from(&mut buffer).ok()?;
    let head = packet::head_of(&buffer[..size])?;
    let (_, mut frames) = packet::open(&buffer[..size], head.cluster).ok()?;
    let (kind, body) = frames.next()?.ok()?;
    match Frame::decode(kind, body) {
        // The hash in the head shows that the name is whole.
        Ok(Frame::Cluster(name)) if packet::cluster_tag(&name) == head.cluster => {
            Some((name, from))
        }
        _ => None,
    }
}
