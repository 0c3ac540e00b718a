//! Receives messages from peers over TCP.
//!
//! A message must begin with the head of a packet for this life, or for any of this cluster.
//! Senders that are no members may send small ones only.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use crate::collections::allocation;
use crate::engine::Progress;
use crate::model::{LifeId, plain};
use crate::runtime::host::clock;
use crate::runtime::host::fork::FdGuard;
use crate::runtime::net::inbox::{Input, MemoryShare};
use crate::runtime::net::socket::is_out_of_descriptors;
use crate::runtime::net::stats::Stats;
use crate::runtime::net::stream::visitors::{Visit, Visitors};
use crate::runtime::net::stream::{Connection, GREETING_ANSWER, PROGRESS_INTERVAL, StreamLimits};
use crate::runtime::net::tasks::Tasks;
use crate::time::Time;
use crate::wire::packet::{self, HEAD, Head, STRANGER_MAX};
use crate::wire::sealed;

/// Maximum size in bytes of the rest of a message with one value of the maximum size: keys,
/// numbers, other entries.
const FRAME_SLACK: usize = 1 << 20;

/// Size in bytes of the first buffer of an incoming message. The buffer doubles as bytes arrive, so
/// that a large length alone costs no memory. It has the first record of a sealed message.
pub(super) const FIRST_STEP: usize = sealed::FIRST;

/// Maximum size in bytes of a message that uses the memory for small ones. Only messages with a
/// large value are larger.
pub(super) const SMALL_MAX: usize = 2 << 20;

/// Pause between two attempts: for memory, or to find out who the sender is; and their number.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);
const RETRIES: usize = 50;

/// What a receiver must know of its node.
pub(crate) struct Host {
    /// Tags of the cluster's names in packets.
    pub clusters: Vec<u32>,
    /// Its life.
    pub me: LifeId,
    /// Maximum size in bytes of a value, at present.
    pub largest_value: Box<dyn Fn() -> usize + Send + Sync>,
    /// Whether a life is that of another member.
    pub is_member: Box<dyn Fn(LifeId) -> bool + Send + Sync>,
    /// Whether a message that begins with these bytes and has this size may be received further.
    pub is_admissible: Box<IsAdmissible>,
    /// Whether a connection from the first address to the second one is of an accepted user.
    pub is_of_accepted_user: Box<dyn Fn(SocketAddr, SocketAddr) -> bool + Send + Sync>,
}

/// Gets the begin of a message and its size.
type IsAdmissible = dyn Fn(&[u8], usize) -> bool + Send + Sync;

/// Receives messages from peers.
pub(crate) struct Inbound {
    tasks: Arc<Tasks>,
    limits: StreamLimits,
    host: Host,
    stats: Arc<Stats>,
    inbox: mpsc::Sender<Input>,
    visitors: Arc<Visitors>,
    /// Bytes of small and of large messages that the engine has not handled. Two counts, so that a
    /// large message does not keep out all others.
    unfinished: [Arc<AtomicUsize>; 2],
}

impl Inbound {
    /// A receiver that sends messages to `inbox`.
    pub(crate) fn new(
        tasks: Arc<Tasks>,
        limits: StreamLimits,
        host: Host,
        stats: Arc<Stats>,
        inbox: mpsc::Sender<Input>,
    ) -> Arc<Inbound> {
        let (visitors, unfinished) = Default::default();
        Arc::new(Inbound { tasks, limits, host, stats, inbox, visitors, unfinished })
    }

    /// Accepts connections until the task is ended; errors only delay the next one.
    // The last parameter is dropped first: the guard must outlive the listener.
    pub(crate) async fn accept(self: Arc<Self>, _guard: FdGuard, listener: TcpListener) {
        loop {
            match listener.accept().await {
                Ok((stream, from)) => {
                    let from = plain(from);
                    let is_accepted = |at| (self.host.is_of_accepted_user)(from, plain(at));
                    if !stream.local_addr().is_ok_and(is_accepted) {
                        self.stats.dropped_other_user.one();
                        continue;
                    }
                    let Some(visit) = self.visitors.admit(Instant::now(), from.ip()) else {
                        self.stats.tcp_refused.one();
                        continue;
                    };
                    let guard = FdGuard::new(&stream);
                    let (serving, connection) = (self.clone(), Connection::new(stream, guard));
                    self.tasks.spawn(async move {
                        tokio::select! {
                            () = visit.dismissed() => serving.stats.tcp_refused.one(),
                            () = serving.serve(connection, from, &visit) => {}
                        }
                    });
                }
                Err(e) => {
                    self.stats.tcp_accept_errors.one();
                    // The connection stays in the backlog, so without a pause this loop would spin.
                    let pause = if is_out_of_descriptors(&e) { 100 } else { 5 };
                    sleep(Duration::from_millis(pause)).await;
                }
            }
        }
    }

    async fn serve(&self, mut connection: Connection, from: SocketAddr, visit: &Visit) {
        loop {
            let (bytes, share, began) =
                match self.receive(&mut connection.stream, from, visit).await {
                    Ok(Some(message)) => message,
                    Ok(None) => return,
                    Err(Refused::Full) => return self.stats.tcp_refused.one(),
                    Err(Refused::Bad) => return self.stats.tcp_receive_errors.one(),
                };
            self.stats.tcp_received_messages.one();
            self.stats.tcp_received_bytes.add(bytes.len());
            let empty = if sealed::is_sealed(&bytes) { sealed::OVERHEAD } else { HEAD };
            let is_greeting = bytes.len() == empty;
            if is_greeting {
                // Fails if this process was stopped for longer than the peer has waited.
                let _ = connection.stream.write_u8(GREETING_ANSWER).await;
            }
            let message = Input::Stream { from, began, bytes, share };
            if self.inbox.send(message).await.is_err() || is_greeting {
                return;
            }
        }
    }

    /// The next message, and when it began to arrive; `None` if the connection ended between two
    /// messages.
    async fn receive(
        &self,
        stream: &mut TcpStream,
        from: SocketAddr,
        visit: &Visit,
    ) -> Result<Option<(Vec<u8>, MemoryShare, Time)>, Refused> {
        let Some(length) = self.receive_length(stream).await? else { return Ok(None) };
        let began = clock::now();
        let largest = (self.host.largest_value)().saturating_add(FRAME_SLACK);
        if length < HEAD || length > largest {
            return Err(Refused::Bad);
        }
        let is_large = length > SMALL_MAX;
        visit.begin(Instant::now(), is_large);
        let limit = self.limits.unfinished.max(if is_large { largest } else { SMALL_MAX });
        let mut share = MemoryShare::new(self.unfinished[usize::from(is_large)].clone());
        let mut bytes = Vec::new();
        let mut is_known = false;
        let mut reported = Instant::now();
        while bytes.len() < length {
            if bytes.len() == bytes.capacity() {
                let size = (bytes.len() * 2).max(FIRST_STEP).min(length);
                self.grow(&mut share, size - bytes.len(), limit, is_large).await?;
                bytes.try_reserve_exact(size - bytes.len()).map_err(|_| Refused::Full)?;
            }
            let rest = (length - bytes.len()) as u64;
            let mut rest = (&mut *stream).take(rest);
            match timeout(self.limits.receive_progress, rest.read_buf(&mut bytes)).await {
                Ok(Ok(n)) if n > 0 => visit.progress(bytes.len()),
                _ => return Err(Refused::Bad),
            }
            // The first record proves a sealed message. The first buffer has its size, so no byte
            // more is kept of a forged one.
            let begin = if sealed::is_sealed(&bytes) { length.min(FIRST_STEP) } else { HEAD };
            if !is_known && bytes.len() >= begin {
                // Before anything is done in the name of the sender.
                let seal = bytes.first_chunk().filter(|_| sealed::is_sealed(&bytes));
                if !(self.host.is_admissible)(&bytes[..begin], length)
                    || seal.is_some_and(|seal| !visit.is_only_one(*seal))
                {
                    return Err(Refused::Bad);
                }
                self.identify(&bytes[..HEAD], length, visit).await?;
                is_known = true;
            }
            if is_known
                && reported.elapsed() >= PROGRESS_INTERVAL
                && let Some(Head { sender, .. }) = packet::head_of(&bytes[..HEAD])
            {
                reported = Instant::now();
                // The engine may be busy, and only the latest report counts.
                let _ = self.inbox.try_send(Input::Progress(Progress::Received { sender, from }));
            }
        }
        visit.end();
        // The engine opens a sealed message into a copy, and copies the entries out of the message.
        let copies = if sealed::is_sealed(&bytes) { 3 } else { 2 };
        allocation::check(copies * length).map_err(|_| Refused::Full)?;
        Ok(Some((bytes, share, began)))
    }

    async fn receive_length(&self, stream: &mut TcpStream) -> Result<Option<usize>, Refused> {
        let mut length = [0; 4];
        let mut got = 0;
        while got < length.len() {
            let limit = if got == 0 { self.limits.idle } else { self.limits.receive_progress };
            match timeout(limit, stream.read(&mut length[got..])).await {
                Ok(Ok(0)) | Ok(Err(_)) | Err(_) if got == 0 => return Ok(None),
                Ok(Ok(n)) if n > 0 => got += n,
                _ => return Err(Refused::Bad),
            }
        }
        Ok(Some(u32::from_le_bytes(length) as usize))
    }

    /// Takes memory for a message. If there is none, the slowest other one may have to end.
    async fn grow(
        &self,
        share: &mut MemoryShare,
        more: usize,
        limit: usize,
        is_large: bool,
    ) -> Result<(), Refused> {
        for _ in 0..RETRIES {
            if share.grow(more, limit) {
                return Ok(());
            }
            if !self.visitors.dismiss_slowest(Instant::now(), is_large) {
                break;
            }
            sleep(RETRY_INTERVAL).await;
        }
        if share.grow(more, limit) { Ok(()) } else { Err(Refused::Full) }
    }

    /// Finds out who sends a message of `length` bytes.
    async fn identify(&self, head: &[u8], length: usize, visit: &Visit) -> Result<(), Refused> {
        let head = packet::head_of(head).filter(|head| self.host.clusters.contains(&head.cluster));
        let Some(Head { sender, target, .. }) = head else { return Err(Refused::Bad) };
        // The end of the connection shows the sender that a former process is gone.
        if target != LifeId::NONE && target != self.host.me {
            return Err(Refused::Bad);
        }
        for _ in 0..RETRIES {
            if (self.host.is_member)(sender) {
                visit.identify(Instant::now(), sender);
                return Ok(());
            }
            if length <= STRANGER_MAX {
                return Ok(());
            }
            // The record of the sender may still wait in the UDP socket of a newcomer.
            sleep(RETRY_INTERVAL).await;
        }
        Err(Refused::Bad)
    }
}

/// Why a message was not received.
enum Refused {
    /// Unfinished messages use all of the allowed memory, or the system has none.
    Full,
    /// The connection failed or made no progress, or the message is none of this cluster.
    Bad,
}
