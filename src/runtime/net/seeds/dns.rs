//! Sends one question to a name server, over UDP and then TCP. Blocks.
//!
//! The system's resolver has no portable call for SRV records or TTLs. `simple-dns` reads and
//! writes the messages.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::time::{Duration, Instant};

use simple_dns::rdata::OPT;
use simple_dns::{CLASS, Name, Packet, PacketFlag, QTYPE, Question, RCODE, TYPE, header_buffer};
use socket2::{Domain, Socket, Type};

use crate::runtime::host::{clock, fork};

/// The UDP response size in bytes that EDNS advertises. Without EDNS, Consul returns 3 records.
const EDNS_SIZE: u16 = 4096;

/// A question for the records of a name that have one type.
pub(super) struct Query<'a> {
    id: u16,
    name: &'a Name<'a>,
    kind: TYPE,
    has_edns: bool,
    bytes: Vec<u8>,
}

impl<'a> Query<'a> {
    /// A question with a random id.
    pub(super) fn new(name: &'a Name<'a>, kind: TYPE, has_edns: bool) -> io::Result<Query<'a>> {
        let id = clock::random_u64().map_err(io::Error::other)? as u16;
        let mut packet = Packet::new_query(id);
        packet.set_flags(PacketFlag::RECURSION_DESIRED);
        packet.questions.push(Question::new(name.clone(), kind.into(), CLASS::IN.into(), false));
        *packet.opt_mut() = has_edns.then(|| OPT {
            opt_codes: Vec::new(),
            udp_packet_size: EDNS_SIZE,
            version: 0,
            flags: 0,
        });
        Ok(Query {
            id,
            name,
            kind,
            has_edns,
            bytes: packet.build_bytes_vec().map_err(io::Error::other)?,
        })
    }

    /// The answer of `server`, which `Packet::parse` reads. `timeout` is for each protocol.
    pub(super) fn send(
        &self,
        server: SocketAddr,
        timeout: Duration,
        is_tcp_only: bool,
    ) -> io::Result<Vec<u8>> {
        let answer = match is_tcp_only {
            true => self.over_tcp(server, timeout)?,
            false => self.over_udp_or_tcp(server, timeout)?,
        };
        // These are the responses of a server that does not know EDNS (RFC 6891, section 7).
        let code = header_buffer::rcode(&answer);
        if self.has_edns && matches!(code, Ok(RCODE::FormatError | RCODE::NotImplemented)) {
            return Query::new(self.name, self.kind, false)?.send(server, timeout, is_tcp_only);
        }
        Ok(answer)
    }

    fn over_udp_or_tcp(&self, server: SocketAddr, timeout: Duration) -> io::Result<Vec<u8>> {
        let answer = self.over_udp(server, timeout)?;
        if !self.is_cut(&answer) && !may_be_trimmed(&answer) {
            return Ok(answer);
        }
        self.over_tcp(server, timeout).or_else(|e| {
            // Some seeds are better than none.
            let has_some = Packet::parse(&answer).is_ok_and(|p| !p.answers.is_empty());
            if has_some && self.is_answer(&answer) {
                // A registry must know that records may be missing.
                let mut packet = Packet::parse(&answer).map_err(io::Error::other)?;
                packet.set_flags(PacketFlag::TRUNCATION);
                return packet.build_bytes_vec().map_err(io::Error::other);
            }
            Err(io::Error::other(format!("its response is too large for UDP, and TCP failed: {e}")))
        })
    }

    fn over_udp(&self, server: SocketAddr, timeout: Duration) -> io::Result<Vec<u8>> {
        let end = Instant::now() + timeout;
        let (_guard, socket) = open(server, Type::DGRAM)?;
        // The system chooses a random port, and drops the datagrams of other hosts.
        socket.connect(&server.into())?;
        let socket = UdpSocket::from(socket);
        socket.send(&self.bytes)?;
        let mut buffer = vec![0; u16::MAX.into()];
        loop {
            socket.set_read_timeout(Some(left(end)?))?;
            match socket.recv(&mut buffer).map(|size| &buffer[..size]) {
                Ok(bytes) if self.is_answer(bytes) || self.is_cut(bytes) => return Ok(bytes.into()),
                Err(e) if !is_early(&e) => return Err(e),
                _ => {}
            }
        }
    }

    fn over_tcp(&self, server: SocketAddr, timeout: Duration) -> io::Result<Vec<u8>> {
        let end = Instant::now() + timeout;
        let (_guard, socket) = open(server, Type::STREAM)?;
        socket.connect_timeout(&server.into(), timeout)?;
        let mut stream = TcpStream::from(socket);
        // A question is far smaller than the buffer of the socket, so this does not wait.
        stream.write_all(&[&(self.bytes.len() as u16).to_be_bytes(), &self.bytes[..]].concat())?;
        let mut length = [0; 2];
        fill(&mut stream, &mut length, end)?;
        let mut answer = vec![0; u16::from_be_bytes(length).into()];
        fill(&mut stream, &mut answer, end)?;
        match self.is_answer(&answer) {
            true => Ok(answer),
            false => Err(io::Error::other("its response does not match the query")),
        }
    }

    /// Whether `bytes` are an answer to this question.
    fn is_answer(&self, bytes: &[u8]) -> bool {
        let Ok(packet) = Packet::parse(bytes) else { return false };
        let is_asked = match &packet.questions[..] {
            [one] => is_same(&one.qname, self.name) && one.qtype == QTYPE::TYPE(self.kind),
            // Some servers refuse without repeating the question.
            [] => !matches!(packet.rcode(), RCODE::NoError | RCODE::NameError),
            _ => false,
        };
        packet.id() == self.id && packet.has_flags(PacketFlag::RESPONSE) && is_asked
    }

    /// Whether `bytes` begin an answer that was too large. They may end within a record.
    fn is_cut(&self, bytes: &[u8]) -> bool {
        let flags = PacketFlag::RESPONSE | PacketFlag::TRUNCATION;
        header_buffer::id(bytes).is_ok_and(|id| id == self.id)
            && header_buffer::has_flags(bytes, flags).unwrap_or(false)
    }
}

/// Whether a response is large enough that records may be missing. By default, Consul drops the
/// records that do not fit before name compression, and does not set the truncation flag.
fn may_be_trimmed(answer: &[u8]) -> bool {
    let uncompressed = Packet::parse(answer).and_then(|packet| packet.build_bytes_vec());
    uncompressed.is_ok_and(|bytes| bytes.len() > usize::from(EDNS_SIZE / 2))
}

/// Whether two names are equal. Name servers may change the case of letters.
pub(super) fn is_same(a: &Name<'_>, b: &Name<'_>) -> bool {
    a.get_labels().len() == b.get_labels().len()
        && a.as_bytes().zip(b.as_bytes()).all(|(a, b)| a.eq_ignore_ascii_case(b))
}

fn open(server: SocketAddr, kind: Type) -> io::Result<(fork::FdGuard, Socket)> {
    fork::guarded(|| Socket::new(Domain::for_address(server), kind, None))
}

/// Like `read_exact`, but the whole of it ends at `end`.
fn fill(stream: &mut TcpStream, mut buffer: &mut [u8], end: Instant) -> io::Result<()> {
    while !buffer.is_empty() {
        stream.set_read_timeout(Some(left(end)?))?;
        match stream.read(buffer) {
            Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
            Ok(size) => buffer = &mut buffer[size..],
            Err(e) if is_early(&e) => {}
            Err(e) => return Err(e),
        }
    }
    Ok(())
}

/// Whether a read has only ended before its data. Then [`left`] decides.
fn is_early(e: &io::Error) -> bool {
    matches!(e.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted)
}

/// The time until `end`; an error if there is none.
fn left(end: Instant) -> io::Result<Duration> {
    let left = end.checked_duration_since(Instant::now()).filter(|left| !left.is_zero());
    left.ok_or_else(|| io::Error::new(ErrorKind::TimedOut, "no answer"))
}
