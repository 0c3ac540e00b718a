//! Tests sender and receiver against each other, and against peers that misbehave.

use std::io::{Read, Write};

use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;

use crate::model::{Family, LifeId};
use crate::runtime::net::socket;
use crate::runtime::net::stream::inbound::FIRST_STEP;
use crate::runtime::net::stream::visitors::VISITORS_MAX;
use crate::runtime::net::stream::*;
use crate::wire::packet::{self, HEAD, Head, STRANGER_MAX};
use crate::wire::sealed;

const CLUSTER: u32 = 7;

/// The life of the receiver.
const ME: LifeId = LifeId(5000);

/// Lives up to this one are members.
const LAST_MEMBER: LifeId = LifeId(1000);

/// A receiver with its own port.
struct Receiver {
    address: SocketAddr,
    stats: Arc<Stats>,
    tasks: Arc<Tasks>,
    inbox: mpsc::Receiver<Input>,
}

fn limits() -> StreamLimits {
    // No test waits for these timeouts, unless it lowers them.
    let long = Duration::from_secs(600);
    StreamLimits {
        connect: long,
        send_progress: long,
        keep: long,
        receive_progress: long,
        idle: long,
        ..StreamLimits::default()
    }
}

fn receiver(limits: StreamLimits, largest_value: usize) -> Receiver {
    receiver_of(limits, largest_value, |_| true)
}

/// A receiver that refuses messages by their begin.
fn receiver_of(
    limits: StreamLimits,
    largest_value: usize,
    is_admissible: fn(&[u8]) -> bool,
) -> Receiver {
    let bound = socket::bind("127.0.0.1:0").unwrap();
    let tasks = Tasks::new(tokio::runtime::Handle::current());
    let (tx, inbox) = mpsc::channel(1);
    let stats = Arc::new(Stats::default());
    let host = Host {
        clusters: vec![CLUSTER],
        me: ME,
        largest_value: Box::new(move || largest_value),
        is_member: Box::new(|life| life <= LAST_MEMBER),
        is_admissible: Box::new(move |begin, _| is_admissible(begin)),
        is_of_accepted_user: Box::new(|_, _| true),
    };
    let inbound = Inbound::new(tasks.clone(), limits, host, stats.clone(), tx);
    let [_, guard] = bound.guards;
    tasks.spawn(inbound.accept(guard, TcpListener::from_std(bound.tcp).unwrap()));
    Receiver { address: bound.local, stats, tasks, inbox }
}

impl Receiver {
    async fn next(&mut self) -> Vec<u8> {
        loop {
            match self.inbox.recv().await {
                Some(Input::Stream { bytes, .. }) => return bytes,
                // On a busy machine, a message takes long enough to be reported.
                Some(Input::Progress(_)) => {}
                other => panic!("a message was expected: {other:?}"),
            }
        }
    }
}

struct Sender {
    uploads: Arc<Uploads>,
    stats: Arc<Stats>,
    tasks: Arc<Tasks>,
    inbox: mpsc::Receiver<Input>,
}

fn sender(limits: StreamLimits) -> Sender {
    let tasks = Tasks::new(tokio::runtime::Handle::current());
    let (tx, inbox) = mpsc::channel(1);
    let stats = Arc::new(Stats::default());
    Sender {
        uploads: Uploads::new(limits, AddressMap::new(Family::V4), stats.clone(), tx),
        stats,
        tasks,
        inbox,
    }
}

impl Sender {
    fn offer(&self, to: SocketAddr, bytes: Vec<u8>) -> Result<(), (SendFailure, String)> {
        self.uploads.offer(&self.tasks, to, bytes, usize::MAX)
    }

    async fn failure(&mut self) -> (SocketAddr, SendFailure) {
        loop {
            match self.inbox.recv().await {
                Some(Input::SendFailed { to, path: Path::Stream, why, .. }) => return (to, why),
                Some(Input::Progress(_)) => {}
                other => panic!("a failure was expected: {other:?}"),
            }
        }
    }
}

/// A message of the member `n` with at least a head.
fn message(n: usize, length: usize) -> Vec<u8> {
    let sender = LifeId(n as u64 + 1);
    let mut bytes = packet::begin(Head { cluster: CLUSTER, sender, target: LifeId::NONE });
    bytes.extend((HEAD..length).map(|i| (i * 7 + n) as u8));
    bytes
}

/// The first `sent` bytes of a message, after its length.
fn part(message: &[u8], sent: usize) -> Vec<u8> {
    [&(message.len() as u32).to_le_bytes()[..], &message[..sent]].concat()
}

/// Lets the other tasks run until `holds`.
async fn until(mut holds: impl FnMut() -> bool) {
    while !holds() {
        tokio::task::yield_now().await;
        sleep(Duration::from_millis(1)).await;
    }
}

/// Starts a thread that sends `bytes` on a new connection, then waits for the peer to close it.
fn rude(to: SocketAddr, bytes: Vec<u8>) -> std::thread::JoinHandle<()> {
    std::thread::spawn(move || {
        let mut stream = std::net::TcpStream::connect(to).unwrap();
        // The peer may close the connection before it has read everything.
        let _ = stream.write_all(&bytes);
        let _ = stream.read(&mut [0]);
    })
}

#[tokio::test]
async fn messages_of_all_sizes_arrive_whole_and_in_order() {
    let (mut to, from) = (receiver(limits(), 16 << 20), sender(limits()));
    let sizes =
        [HEAD + 1, 100, FIRST_STEP - 1, FIRST_STEP, FIRST_STEP + 1, 100_000, 16 << 20, HEAD + 1];
    for (n, &size) in sizes.iter().enumerate() {
        from.offer(to.address, message(n, size)).unwrap();
    }
    for (n, &size) in sizes.iter().enumerate() {
        assert!(to.next().await == message(n, size), "message {n} of {size} bytes");
    }
    let bytes: usize = sizes.iter().sum();
    until(|| from.stats.tcp_sent_messages.get() == sizes.len() as u64).await;
    assert_eq!(
        (from.stats.tcp_sent_bytes.get(), to.stats.tcp_received_bytes.get()),
        (bytes as u64, bytes as u64)
    );
    from.tasks.end().await;
    to.tasks.end().await;
}

#[tokio::test]
async fn a_connection_is_kept_for_the_next_message_and_given_up_after_a_while() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let to = listener.local_addr().unwrap();
    let from = sender(StreamLimits { keep: Duration::from_millis(20), ..limits() });
    from.offer(to, vec![1]).unwrap();
    let (mut first, _) = listener.accept().await.unwrap();
    let mut bytes = Vec::new();
    // Ends when the connection has been idle for `keep`.
    first.read_to_end(&mut bytes).await.unwrap();
    assert_eq!(bytes, [1, 0, 0, 0, 1]);
    until(|| from.uploads.queues.lock().peers.is_empty()).await;

    let from = sender(limits());
    from.offer(to, vec![1]).unwrap();
    let (mut second, _) = listener.accept().await.unwrap();
    let mut frame = [0; 5];
    second.read_exact(&mut frame).await.unwrap();
    until(|| from.stats.tcp_sent_messages.get() == 1).await;
    from.offer(to, vec![2]).unwrap();
    second.read_exact(&mut frame).await.unwrap();
    assert_eq!(frame, [1, 0, 0, 0, 2]);
    // The peer has closed the connection, so the next message opens a new one.
    drop(second);
    until(|| from.uploads.queues.lock().peers.is_empty()).await;
    from.offer(to, vec![3]).unwrap();
    let (mut third, _) = listener.accept().await.unwrap();
    third.read_exact(&mut frame).await.unwrap();
    assert_eq!(frame, [1, 0, 0, 0, 3]);
}

#[tokio::test]
async fn other_process_is_known_by_its_answer_or_silence() {
    let greeting = |cluster, target| {
        let mut bytes = packet::begin(Head { cluster, sender: LifeId(1), target });
        packet::finish(&mut bytes);
        bytes
    };
    let member = receiver(limits(), 1);
    let other_life = greeting(CLUSTER, LifeId(1));
    let (long, short) = (Duration::from_secs(600), Duration::from_millis(50));
    // The kernel accepts connections for a stopped process, which answers nothing.
    let stopped = TcpListener::bind("127.0.0.1:0").await.unwrap();
    for (to, greeting, limit, expected) in [
        (member.address, greeting(CLUSTER, ME), long, Greeted::Member),
        (member.address, greeting(CLUSTER, LifeId::NONE), long, Greeted::Member),
        (member.address, other_life.clone(), long, Greeted::Other),
        (member.address, greeting(CLUSTER + 1, ME), long, Greeted::Other),
        (stopped.local_addr().unwrap(), other_life, short, Greeted::Nobody),
    ] {
        let connection = reach(to, long).await.unwrap();
        assert_eq!(greet(connection, &greeting, limit).await, expected, "{greeting:02x?}");
    }
}

#[tokio::test]
async fn few_connections_are_kept() {
    let from = sender(limits());
    let mut peers = Vec::new();
    for n in 0..KEPT + 4 {
        let mut to = receiver(limits(), 1);
        from.offer(to.address, message(n, 40)).unwrap();
        assert_eq!(to.next().await, message(n, 40));
        peers.push(to);
        until(|| from.stats.tcp_sent_messages.get() == n as u64 + 1).await;
        until(|| from.uploads.queues.lock().peers.len() <= KEPT).await;
    }
}

#[tokio::test]
async fn a_refused_connection_fails_all_that_waits_for_it() {
    let gone = socket::bind("127.0.0.1:0").unwrap().local;
    let mut from = sender(limits());
    for n in 0..3 {
        from.offer(gone, message(n, 10)).unwrap();
    }
    for _ in 0..3 {
        assert_eq!(from.failure().await, (gone, SendFailure::NoConnection));
    }
    until(|| from.uploads.queues.lock().peers.is_empty()).await;
    let queues = from.uploads.queues.lock();
    assert_eq!((queues.bytes, queues.messages), (0, 0));
    assert_eq!(from.stats.tcp_send_errors.get(), 3);
}

#[tokio::test]
async fn a_peer_that_takes_nothing_fails_the_message() {
    let deaf = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut from = sender(StreamLimits { send_progress: Duration::from_millis(50), ..limits() });
    from.offer(deaf.local_addr().unwrap(), vec![0; 32 << 20]).unwrap();
    assert_eq!(from.failure().await.1, NOT_READ);
}

/// The system takes a small message at once, even if nothing of it arrives.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_message_that_stays_in_the_buffer_fails_too() {
    let deaf = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    socket2::SockRef::from(&deaf).set_recv_buffer_size(1).unwrap();
    let mut from = sender(StreamLimits { keep: Duration::from_millis(50), ..limits() });
    from.offer(deaf.local_addr().unwrap(), vec![0; 100_000]).unwrap();
    assert_eq!(from.failure().await.1, NOT_READ);
    assert_eq!(from.stats.tcp_sent_messages.get(), 1);
}

#[tokio::test]
async fn what_waits_to_be_sent_is_bounded() {
    let deaf = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let from = sender(StreamLimits { queued: 1000, ..limits() });
    // Nothing runs on this thread between these calls, so nothing is sent.
    from.offer(deaf, vec![0; 5000]).unwrap();
    assert_eq!(from.offer(deaf, vec![0; 1]).unwrap_err().0, SendFailure::QueueFull);
    assert_eq!(from.stats.tcp_send_dropped.get(), 1);
    let (why, error) = from.offer("[::1]:1".parse().unwrap(), vec![0; 1]).unwrap_err();
    assert!(why == SendFailure::NoConnection && error.contains("IP version"), "{error}");
}

#[tokio::test]
async fn bad_lengths_and_torn_messages_end_the_connection_only() {
    let mut to = receiver(limits(), 1000);
    let mut foreign = part(&message(0, 40), 40);
    foreign[8] ^= 1;
    let cases: [&[u8]; 6] = [
        &[0, 0, 0, 0],                // empty
        &[0xff, 0xff, 0xff, 0xff, 1], // 4 GiB
        &[0xe9, 0x03, 0x10, 0, 1],    // one over the largest
        &[9, 0],                      // torn in the length
        &[40, 0, 0, 0, 0xC6, 1],      // torn in the message
        &foreign,                     // of another cluster
    ];
    for (n, case) in cases.into_iter().enumerate() {
        let mut stream = TcpStream::connect(to.address).await.unwrap();
        stream.write_all(case).await.unwrap();
        stream.shutdown().await.unwrap();
        until(|| to.stats.tcp_receive_errors.get() == n as u64 + 1).await;
    }
    // A connection that ends between two messages counts as no error.
    drop(TcpStream::connect(to.address).await.unwrap());
    let from = sender(limits());
    from.offer(to.address, message(0, 40)).unwrap();
    assert_eq!(to.next().await, message(0, 40));
    assert_eq!(to.stats.tcp_receive_errors.get(), cases.len() as u64);
}

#[tokio::test]
async fn a_peer_that_stops_in_the_midst_is_given_up() {
    let to =
        receiver(StreamLimits { receive_progress: Duration::from_millis(20), ..limits() }, 1000);
    let torn = rude(to.address, part(&message(0, 40), 30));
    until(|| to.stats.tcp_receive_errors.get() == 1).await;
    torn.join().unwrap();
    let idle = receiver(StreamLimits { idle: Duration::from_millis(20), ..limits() }, 1000);
    let silent = rude(idle.address, Vec::new());
    until(|| silent.is_finished()).await;
    assert_eq!(idle.stats.tcp_receive_errors.get(), 0);
}

#[tokio::test]
async fn a_length_alone_takes_no_memory_and_what_arrives_is_bounded() {
    let limits = StreamLimits { unfinished: 1 << 20, ..limits() };
    let to = receiver(limits, 1 << 20);
    let mut open = Vec::new();
    for n in 0..40 {
        // Each connection announces 2 MiB, the limit for one message, and sends little.
        let message = message(n, 2 << 20);
        let mut stream = TcpStream::connect(to.address).await.unwrap();
        stream.write_all(&part(&message, 40)).await.unwrap();
        open.push((stream, message));
    }
    // Two of them now send more than the limit allows.
    for (stream, message) in open.iter_mut().take(2) {
        let _ = stream.write_all(&message[40..(2 << 20) - 20]).await;
    }
    until(|| to.stats.tcp_refused.get() >= 1).await;
}

#[tokio::test]
async fn idle_connections_keep_no_member_out() {
    let mut to = receiver(limits(), 1000);
    let mut open = Vec::new();
    for _ in 0..VISITORS_MAX + 10 {
        open.push(TcpStream::connect(to.address).await.unwrap());
    }
    let from = sender(limits());
    from.offer(to.address, message(0, 100)).unwrap();
    assert_eq!(to.next().await, message(0, 100));
    assert!(to.stats.tcp_refused.get() >= 10);
}

#[tokio::test]
async fn unfinished_large_message_keeps_no_small_one_out() {
    let mut to = receiver(StreamLimits { unfinished: 4 << 20, ..limits() }, 4 << 20);
    let large = message(0, 5 << 20);
    let mut stream = TcpStream::connect(to.address).await.unwrap();
    stream.write_all(&part(&large, large.len() - 1)).await.unwrap();
    let from = sender(limits());
    for n in 1..4 {
        from.offer(to.address, message(n, 1 << 20)).unwrap();
        assert_eq!(to.next().await, message(n, 1 << 20));
    }
    stream.write_all(&large[large.len() - 1..]).await.unwrap();
    assert!(to.next().await == large);
}

#[tokio::test]
async fn strangers_send_small_messages_only() {
    let mut to = receiver(limits(), 1 << 20);
    let stranger = LAST_MEMBER.0 as usize + 5;
    let refused = rude(to.address, part(&message(stranger, STRANGER_MAX + 1), STRANGER_MAX));
    until(|| to.stats.tcp_receive_errors.get() == 1).await;
    refused.join().unwrap();
    let from = sender(limits());
    from.offer(to.address, message(stranger, STRANGER_MAX)).unwrap();
    assert_eq!(to.next().await, message(stranger, STRANGER_MAX));
}

/// Otherwise a stranger could act in the name of a member until the first buffer is full.
#[tokio::test]
async fn plain_message_to_a_sealed_node_ends_with_its_head() {
    let to = receiver_of(limits(), 1 << 20, sealed::is_sealed);
    let refused = rude(to.address, part(&message(0, 100_000), HEAD));
    until(|| to.stats.tcp_receive_errors.get() == 1).await;
    refused.join().unwrap();
}

/// A member has few connections, and a recorded message names it as its sender.
#[tokio::test]
async fn recorded_message_has_one_connection_at_a_time() {
    let to = receiver(limits(), 1 << 20);
    let mut bytes = sealed::begin(1, CLUSTER, LifeId(1), ME);
    bytes.resize(3 * FIRST_STEP, 7);
    let same: Vec<_> = (0..5).map(|_| rude(to.address, part(&bytes, 2 * FIRST_STEP))).collect();
    until(|| to.stats.tcp_receive_errors.get() == 4).await;
    to.tasks.end().await;
    same.into_iter().for_each(|thread| thread.join().unwrap());
    assert_eq!(to.stats.tcp_receive_errors.get(), 4);
}

#[tokio::test]
async fn ending_drops_everything() {
    let (to, from) = (receiver(limits(), 1000), sender(limits()));
    from.offer(to.address, message(0, 500)).unwrap();
    until(|| from.stats.tcp_sent_messages.get() == 1).await;
    let (uploads, sending) = (Arc::downgrade(&from.uploads), from.tasks.clone());
    drop(from);
    sending.end().await;
    assert!(uploads.upgrade().is_none());
    to.tasks.end().await;
    assert!(TcpStream::connect(to.address).await.is_err());
    sending.spawn(async { panic!("a task was started after the end") });
    assert!(!sending.reap());
}

/// The failure of a stream whose receiver does not read. Only Linux tells it from lost segments.
const NOT_READ: SendFailure =
    if cfg!(target_os = "linux") { SendFailure::NotRead } else { SendFailure::NoProgress };
