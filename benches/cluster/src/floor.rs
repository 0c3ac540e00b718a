//! The limit of this machine: bare UDP sockets forward a value down a tree, and acknowledge it.
//!
//! The tree has the fan-out of a rumor. There is no protocol: no checksum, store or timer.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use tokio::net::UdpSocket;
use tokio::runtime::{Builder, Runtime};

use crate::measure::wait_for_all;

const FANOUT: usize = 4;
/// Size in bytes of a value, and of an acknowledgement.
pub const SIZE: usize = 1024;
const ACK_SIZE: usize = 42;
/// Timeout of one value. Nothing repeats a lost datagram.
const LIMIT: Duration = Duration::from_secs(1);

struct Tree {
    /// In the order of a heap. The first one is the root.
    sockets: Vec<(UdpSocket, SocketAddr)>,
    received: AtomicUsize,
}

impl Tree {
    async fn forward(&self, at: usize, value: &[u8]) -> io::Result<()> {
        for (_, child) in self.sockets.iter().skip(at * FANOUT + 1).take(FANOUT) {
            self.sockets[at].0.send_to(value, child).await?;
        }
        Ok(())
    }

    async fn serve(self: Arc<Tree>, at: usize) -> io::Result<()> {
        let (socket, mut buffer) = (&self.sockets[at].0, [0; SIZE]);
        loop {
            if let (SIZE, parent) = socket.recv_from(&mut buffer).await? {
                self.received.fetch_add(1, Ordering::Relaxed);
                self.forward(at, &buffer).await?;
                socket.send_to(&[0; ACK_SIZE], parent).await?;
            }
        }
    }
}

/// Sockets on loopback, served by two threads like the members of a cluster.
pub struct Floor {
    tree: Arc<Tree>,
    runtime: Runtime,
}

impl Floor {
    /// Opens a socket for each of `members`.
    pub fn new(members: usize) -> io::Result<Floor> {
        let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        let open = |_| {
            let socket = runtime.block_on(UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)))?;
            socket.local_addr().map(|address| (socket, address))
        };
        let sockets = (0..members).map(open).collect::<io::Result<_>>()?;
        let tree = Arc::new(Tree { sockets, received: AtomicUsize::new(0) });
        (0..members).for_each(|at| drop(runtime.spawn(tree.clone().serve(at))));
        Ok(Floor { tree, runtime })
    }

    /// Time until all sockets have a value, checked at the interval `look`.
    pub fn spread(&self, look: Duration) -> Option<Duration> {
        let (tree, began) = (self.tree.clone(), Instant::now());
        tree.received.store(1, Ordering::Relaxed);
        self.runtime.spawn(async move { tree.forward(0, &[0; SIZE]).await });
        let all = [self.tree.sockets.len()];
        wait_for_all(began, LIMIT, look, all, |n| self.tree.received.load(Ordering::Relaxed) >= n)
    }
}
