//! Messages too large for a datagram, over TCP. Each is sent as its length in bytes (u32,
//! little-endian) and its bytes.
//!
//! Only the side that opened a connection sends on it. Connections, parallel uploads, queued bytes,
//! bytes of unfinished incoming messages and the time without progress are all bounded. `io` queues
//! messages here, and `task` starts the receiver. Knows nothing of the messages' contents.

#![allow(clippy::disallowed_methods, reason = "times out idle connections")]

mod inbound;
mod visitors;

use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::{Notify, Semaphore, mpsc};
use tokio::time::{Instant, sleep, timeout};

use crate::engine::{Path, Progress, SendFailure};
use crate::lock::Mutex;
use crate::runtime::host::fork::{self, FdGuard};
use crate::runtime::net::inbox::Input;
use crate::runtime::net::socket::{
    AddressMap, is_out_of_descriptors, is_window_closed, limit_segments, unacknowledged,
};
use crate::runtime::net::stats::Stats;
use crate::runtime::net::tasks::Tasks;
pub(crate) use inbound::{Host, Inbound};

/// Maximum number of parallel uploads, connecting included. The engine limits the bytes in flight.
/// This limit bounds file descriptors, and lets a push reach all of its receivers at once.
const UPLOADS: usize = 64;
/// Maximum number of queued messages.
const QUEUED_MESSAGES: usize = 4096;
/// Interval of reports that a message makes progress, while it is under way.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of idle connections kept for a next message.
const KEPT: usize = UPLOADS;

/// Bounds, which tests lower.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StreamLimits {
    /// Maximum number of queued bytes. A single message may exceed it.
    queued: usize,
    /// Maximum number of bytes of incoming messages that the engine has not handled, over all
    /// connections. Counted apart for small and large ones.
    unfinished: usize,
    /// Timeout of connecting: enough for two attempts of the system, and less than the receiver
    /// waits for an announced transfer.
    connect: Duration,
    /// Time in which the peer must acknowledge some of the written bytes.
    send_progress: Duration,
    /// Time for which an idle connection is kept.
    keep: Duration,
    /// Timeout between two bytes of an incoming message.
    receive_progress: Duration,
    /// Timeout of an idle incoming connection; long after the peer should have closed it.
    idle: Duration,
}

impl Default for StreamLimits {
    fn default() -> StreamLimits {
        StreamLimits {
            queued: 64 << 20,
            unfinished: 64 << 20,
            connect: Duration::from_millis(2500),
            send_progress: Duration::from_secs(5),
            keep: Duration::from_secs(5),
            receive_progress: Duration::from_secs(10),
            idle: Duration::from_secs(30),
        }
    }
}

/// Why a message was not sent, with the details.
type Failure = (SendFailure, io::Error);

/// A connection that a forked child closes.
#[derive(Debug)]
pub(crate) struct Connection {
    stream: TcpStream,
    /// The path was expected to carry datagrams of this size.
    datagram_max: usize,
    _guard: FdGuard,
}

impl Connection {
    fn new(stream: TcpStream, guard: FdGuard) -> Connection {
        // Messages are written whole, so waiting for more bytes would only delay the last packet.
        let _ = stream.set_nodelay(true);
        Connection { stream, datagram_max: usize::MAX, _guard: guard }
    }

    /// The address of this end.
    pub(crate) fn local(&self) -> Option<SocketAddr> {
        self.stream.local_addr().ok()
    }

    /// Why the peer acknowledges no bytes.
    fn stuck(&self) -> SendFailure {
        if is_window_closed(&self.stream) { SendFailure::NotRead } else { SendFailure::NoProgress }
    }

    /// Connects within `limit`. The path carries datagrams of up to `datagram_max` bytes.
    async fn open(
        to: SocketAddr,
        limit: Duration,
        datagram_max: usize,
    ) -> Result<Connection, Failure> {
        // The host itself carries packets of any size.
        let prepare = |socket: &TcpSocket| {
            if !to.ip().is_loopback() {
                limit_segments(socket, datagram_max);
            }
        };
        Ok(Connection { datagram_max, ..Connection::open_with(to, limit, prepare).await? })
    }

    /// Connects within `limit`, with a socket whose options `prepare` sets.
    async fn open_with(
        to: SocketAddr,
        limit: Duration,
        prepare: impl Fn(&TcpSocket),
    ) -> Result<Connection, Failure> {
        let connect = async {
            loop {
                let new = || if to.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
                let (guard, socket) = fork::guarded(new)?;
                if to.ip() != to.ip().to_canonical() {
                    // By default, Windows does not connect to an IPv4-mapped address.
                    socket2::SockRef::from(&socket).set_only_v6(false)?;
                }
                prepare(&socket);
                match socket.connect(to).await {
                    // The system has given up before the limit.
                    Err(e) if e.kind() == io::ErrorKind::TimedOut => {}
                    result => return Ok(Connection::new(result?, guard)),
                }
            }
        };
        let silent = |_| Err(io::Error::new(io::ErrorKind::TimedOut, "no answer"));
        let result = timeout(limit, connect).await.unwrap_or_else(silent);
        result.map_err(|e: io::Error| match is_out_of_descriptors(&e) {
            true => (SendFailure::NoResources, e),
            // It was accepted, and reset before this task has run again.
            false if e.kind() == io::ErrorKind::ConnectionReset => (SendFailure::Broken, e),
            false => (SendFailure::NoConnection, e),
        })
    }
}

fn no_progress(limit: Duration) -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, format!("no progress for {limit:?}"))
}

/// The queue of one peer. The peer's task takes from it, and removes it when it ends.
#[derive(Debug)]
struct PeerQueue {
    queue: VecDeque<Vec<u8>>,
    /// Size of datagrams that the path carries, as the engine knew at the last message.
    datagram_max: usize,
    wake: Arc<Notify>,
    /// Since when the connection is idle.
    idle_since: Option<Instant>,
    /// Set when the connection must be closed, because too many are kept.
    evicted: bool,
}

#[derive(Debug, Default)]
struct Queues {
    peers: HashMap<SocketAddr, PeerQueue>,
    bytes: usize,
    messages: usize,
}

impl Queues {
    /// Notes that a peer's connection is idle. If too many are, the one idle for the longest time
    /// is closed.
    fn keep(&mut self, to: SocketAddr) {
        let kept = self.peers.iter().filter(|(_, p)| p.idle_since.is_some() && !p.evicted);
        let (count, oldest) =
            (kept.clone().count(), kept.min_by_key(|(_, p)| p.idle_since).map(|(a, _)| *a));
        if count >= KEPT
            && let Some(peer) = oldest.and_then(|a| self.peers.get_mut(&a))
        {
            peer.evicted = true;
            peer.wake.notify_one();
        }
        if let Some(peer) = self.peers.get_mut(&to) {
            peer.idle_since = Some(Instant::now());
        }
    }

    /// Removes one message of `bytes` from the counts.
    fn sent(&mut self, bytes: usize) {
        self.bytes -= bytes;
        self.messages -= 1;
    }

    /// Removes the failed message of `bytes` and all queued ones of the same peer. Returns their
    /// number.
    fn fail(&mut self, to: SocketAddr, bytes: usize) -> usize {
        let queued =
            self.peers.get_mut(&to).map(|peer| std::mem::take(&mut peer.queue)).unwrap_or_default();
        self.sent(bytes);
        queued.iter().for_each(|bytes| self.sent(bytes.len()));
        queued.len() + 1
    }
}

/// Sends messages to peers.
#[derive(Debug)]
pub(crate) struct Uploads {
    queues: Mutex<Queues>,
    permits: Semaphore,
    limits: StreamLimits,
    addresses: AddressMap,
    stats: Arc<Stats>,
    inbox: mpsc::Sender<Input>,
}

/// The next step of a peer's task.
enum Next {
    /// Send this message over a path that carries datagrams of this size.
    Send(Vec<u8>, usize),
    Keep,
    End,
}

impl Uploads {
    /// A sender without connections; it reports failures to `inbox`.
    pub(crate) fn new(
        limits: StreamLimits,
        addresses: AddressMap,
        stats: Arc<Stats>,
        inbox: mpsc::Sender<Input>,
    ) -> Arc<Uploads> {
        Arc::new(Uploads {
            queues: Mutex::default(),
            permits: Semaphore::new(UPLOADS),
            limits,
            addresses,
            stats,
            inbox,
        })
    }

    /// Queues a message, or returns why it was dropped. The path carries datagrams of up to
    /// `datagram_max` bytes.
    pub(crate) fn offer(
        self: &Arc<Self>,
        tasks: &Tasks,
        to: SocketAddr,
        bytes: Vec<u8>,
        datagram_max: usize,
    ) -> Result<(), (SendFailure, String)> {
        let Some(address) = self.addresses.map(to) else {
            self.stats.tcp_send_errors.one();
            return Err((SendFailure::NoConnection, self.addresses.refusal()));
        };
        if u32::try_from(bytes.len()).is_err() {
            self.stats.tcp_send_errors.one();
            return Err((SendFailure::QueueFull, "the message exceeds the maximum size".into()));
        }
        let mut queues = self.queues.lock();
        if queues.messages > 0
            && (queues.bytes + bytes.len() > self.limits.queued
                || queues.messages >= QUEUED_MESSAGES)
        {
            self.stats.tcp_send_dropped.one();
            let (messages, bytes) = (queues.messages, queues.bytes);
            let text =
                format!("{messages} messages ({bytes} bytes) are already waiting to be sent");
            return Err((SendFailure::QueueFull, text));
        }
        queues.bytes += bytes.len();
        queues.messages += 1;
        if let Some(peer) = queues.peers.get_mut(&to) {
            peer.queue.push_back(bytes);
            peer.datagram_max = datagram_max;
            peer.wake.notify_one();
            return Ok(());
        }
        let wake = Arc::new(Notify::new());
        let peer = PeerQueue {
            queue: VecDeque::from([bytes]),
            datagram_max,
            wake: wake.clone(),
            idle_since: None,
            evicted: false,
        };
        queues.peers.insert(to, peer);
        drop(queues);
        tasks.spawn(self.clone().serve(to, address, wake));
        Ok(())
    }

    fn next(&self, to: SocketAddr, connected: bool) -> Next {
        let mut queues = self.queues.lock();
        let Some(peer) = queues.peers.get_mut(&to) else { return Next::End };
        if let Some(bytes) = peer.queue.pop_front() {
            peer.idle_since = None;
            return Next::Send(bytes, peer.datagram_max);
        }
        let over = peer.idle_since.is_some_and(|since| since.elapsed() >= self.limits.keep);
        if !connected || peer.evicted || over {
            queues.peers.remove(&to);
            return Next::End;
        }
        if peer.idle_since.is_none() {
            queues.keep(to);
        }
        Next::Keep
    }

    /// The task of one peer: sends the queued messages, keeps the connection for a while, ends.
    async fn serve(self: Arc<Self>, to: SocketAddr, address: SocketAddr, wake: Arc<Notify>) {
        let mut connection = None;
        loop {
            match self.next(to, connection.is_some()) {
                Next::End => return,
                Next::Keep => {
                    if let Some(why) = self.keep_idle(to, &mut connection, &wake).await {
                        let error = no_progress(self.limits.keep);
                        if self.report(to, (why, error)).await.is_err() {
                            return;
                        }
                    }
                }
                Next::Send(bytes, datagram_max) => {
                    let Ok(permit) = self.permits.acquire().await else { return };
                    // Its segments are too large for the path.
                    connection.take_if(|kept| kept.datagram_max > datagram_max);
                    let path = (address, datagram_max);
                    let sent = self.send(to, path, &mut connection, &bytes).await;
                    drop(permit);
                    if self.after_send(to, bytes.len(), sent, &mut connection).await.is_err() {
                        return;
                    }
                }
            }
        }
    }

    /// Waits for the next message, the end of the time for which connections are kept, or the
    /// peer's close. Returns why the last message is stuck in the system's buffer, if it is.
    async fn keep_idle(
        &self,
        to: SocketAddr,
        connection: &mut Option<Connection>,
        wake: &Notify,
    ) -> Option<SendFailure> {
        let tick = self.limits.keep.min(PROGRESS_INTERVAL);
        let stream = &connection.as_ref()?.stream;
        let (mut waiting, mut quiet) = (unacknowledged(stream), Duration::ZERO);
        while quiet < self.limits.keep {
            tokio::select! {
                () = wake.notified() => return None,
                () = sleep(tick) => {}
                () = is_closed(stream) => {
                    *connection = None;
                    return None;
                }
            }
            let left = unacknowledged(stream);
            if 0 < left && left < waiting {
                self.report_progress(to);
                quiet = Duration::ZERO;
            } else {
                quiet += tick;
            }
            waiting = left;
        }
        connection.take_if(|_| waiting > 0).map(|connection| connection.stuck())
    }

    /// Sends a message to the peer `to` at `address`, over a new connection if the present one
    /// fails. The path carries datagrams of up to `datagram_max` bytes.
    async fn send(
        &self,
        to: SocketAddr,
        (address, datagram_max): (SocketAddr, usize),
        connection: &mut Option<Connection>,
        bytes: &[u8],
    ) -> Result<(), Failure> {
        let (limits, progress) = (&self.limits, || self.report_progress(to));
        let failure = |connection: &Connection, e: io::Error| match e.kind() {
            io::ErrorKind::TimedOut => (connection.stuck(), e),
            _ => (SendFailure::Broken, e),
        };
        if let Some(kept) = connection {
            match write(&mut kept.stream, bytes, limits.send_progress, progress).await {
                Ok(()) => return Ok(()),
                Err(e) if e.kind() == io::ErrorKind::TimedOut => return Err(failure(kept, e)),
                // The peer may have been replaced by another process while the connection was idle.
                Err(_) => *connection = None,
            }
        }
        let new = connection.insert(Connection::open(address, limits.connect, datagram_max).await?);
        write(&mut new.stream, bytes, limits.send_progress, progress)
            .await
            .map_err(|e| failure(new, e))
    }

    /// Tells the engine that the peer has acknowledged bytes.
    fn report_progress(&self, to: SocketAddr) {
        // If the engine is busy, the next report is soon enough.
        let _ = self.inbox.try_send(Input::Progress(Progress::Sent(to)));
    }

    /// Reports a failure to the engine. An error means that the node has ended.
    async fn report(
        &self,
        to: SocketAddr,
        (why, error): Failure,
    ) -> Result<(), mpsc::error::SendError<Input>> {
        self.stats.tcp_send_errors.one();
        let error = error.to_string();
        self.inbox.send(Input::SendFailed { to, path: Path::Stream, why, error }).await
    }

    /// Counts a sent message of `size` bytes. After a failure drops the connection and all queued
    /// messages of the peer, because they would wait as long and fail as well. An error means that
    /// the node has ended.
    async fn after_send(
        &self,
        to: SocketAddr,
        size: usize,
        sent: Result<(), Failure>,
        connection: &mut Option<Connection>,
    ) -> Result<(), mpsc::error::SendError<Input>> {
        let Err((why, error)) = sent else {
            self.queues.lock().sent(size);
            self.stats.tcp_sent_messages.one();
            self.stats.tcp_sent_bytes.add(size);
            return Ok(());
        };
        *connection = None;
        let lost = self.queues.lock().fail(to, size);
        for _ in 1..lost {
            self.report(to, (why, io::Error::new(error.kind(), error.to_string()))).await?;
        }
        self.report(to, (why, error)).await
    }
}

/// Completes when the peer has closed the connection. The peer never sends on a connection that it
/// did not open.
async fn is_closed(stream: &TcpStream) {
    loop {
        if stream.readable().await.is_err() {
            return;
        }
        match stream.try_read(&mut [0]) {
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => {}
            _ => return,
        }
    }
}

/// Connects only to find out whether a process listens.
pub(crate) async fn reach(to: SocketAddr, limit: Duration) -> Result<Connection, Failure> {
    #[cfg(windows)]
    let prepare = |socket: &TcpSocket| super::windows::try_once(socket);
    #[cfg(not(windows))]
    let prepare = |_: &TcpSocket| ();
    Connection::open_with(to, limit, prepare).await
}

/// The byte with which a member answers a greeting. It begins no text in UTF-8.
const GREETING_ANSWER: u8 = 0xc1;

/// Who has answered a greeting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Greeted {
    /// The expected member.
    Member,
    /// Another process. It has sent other bytes, or has closed the connection.
    Other,
    /// Nobody: the member is stopped, or another process is silent.
    Nobody,
}

/// Sends a packet for the process that is expected at the other end, and waits up to `limit` for
/// its answer.
pub(crate) async fn greet(mut connection: Connection, greeting: &[u8], limit: Duration) -> Greeted {
    let stream = &mut connection.stream;
    match write(stream, greeting, limit, || ()).await {
        Ok(()) => match timeout(limit, stream.read_u8()).await {
            Ok(Ok(GREETING_ANSWER)) => Greeted::Member,
            Ok(_) => Greeted::Other,
            Err(_) => Greeted::Nobody,
        },
        Err(e) if e.kind() == io::ErrorKind::TimedOut => Greeted::Nobody,
        Err(_) => Greeted::Other,
    }
}

/// Writes a message. Fails if the peer acknowledges no byte for as long as `limit`. On a slow
/// path the system's buffer may be full for longer. Calls `progress` now and then.
async fn write(
    stream: &mut TcpStream,
    bytes: &[u8],
    limit: Duration,
    progress: impl Fn(),
) -> io::Result<()> {
    let length = u32::try_from(bytes.len()).map_err(io::Error::other)?.to_le_bytes();
    let tick = limit.min(PROGRESS_INTERVAL);
    let (mut done, mut quiet, mut reported) = (0, Duration::ZERO, Instant::now());
    while done < length.len() + bytes.len() {
        let waiting = unacknowledged(stream);
        let step = async {
            match length.get(done..).filter(|rest| !rest.is_empty()) {
                Some(rest) => {
                    stream.write_vectored(&[io::IoSlice::new(rest), io::IoSlice::new(bytes)]).await
                }
                None => stream.write(&bytes[done - length.len()..]).await,
            }
        };
        match timeout(tick, step).await {
            Ok(Ok(0)) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(Ok(n)) => (done, quiet) = (done + n, Duration::ZERO),
            Ok(Err(e)) => return Err(e),
            Err(_) if unacknowledged(stream) < waiting => quiet = Duration::ZERO,
            Err(_) => {
                quiet += tick;
                if quiet >= limit {
                    return Err(no_progress(limit));
                }
                continue;
            }
        }
        if reported.elapsed() >= PROGRESS_INTERVAL {
            reported = Instant::now();
            progress();
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
