//! The mark by which a node learns where it had sent a packet that comes back to it.
//!
//! The source of that packet does not show it: a host sends to 127.0.1.1 from 127.0.0.1, and a load
//! balancer puts in an address of its own. The mark is padding, which all other nodes ignore.

use std::net::{Ipv6Addr, SocketAddr};

use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::wire::frame::kind;
use crate::wire::packet::Frames;

/// Bytes of the padding behind a first request. The challenge will be as large as that packet, and
/// limits the answer to it, which has a `PROVE` and perhaps a larger record.
const PADDING: usize = 34;

/// The body of a `PADDING` in a packet to `address`: the address, and a token that only this node
/// can make.
pub(in crate::engine::discovery) fn mark(cx: &Context, address: SocketAddr) -> Vec<u8> {
    let ip = match address {
        SocketAddr::V4(v4) => v4.ip().to_ipv6_mapped(),
        SocketAddr::V6(v6) => *v6.ip(),
    };
    let token = cx.address_token(Target { address, nonce: cx.me() });
    let mut body = [&ip.octets()[..], &address.port().to_le_bytes(), &token.to_le_bytes()].concat();
    body.resize(PADDING, 0);
    body
}

/// The address to which this node has sent a packet with these frames, if it is marked.
pub(crate) fn destination(cx: &Context, frames: Frames<'_>) -> Option<SocketAddr> {
    let (_, body) = frames.map_while(Result::ok).find(|(kind, _)| *kind == kind::PADDING)?;
    let (ip, body) = body.split_first_chunk::<16>()?;
    let (port, body) = body.split_first_chunk()?;
    let address = SocketAddr::new(Ipv6Addr::from(*ip).to_canonical(), u16::from_le_bytes(*port));
    let token = u64::from_le_bytes(*body.first_chunk()?);
    cx.is_proof(Target { address, nonce: cx.me() }, token).then_some(address)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::engine;
    use crate::wire::packet;

    #[test]
    fn only_an_unchanged_mark_names_its_address() {
        let cx = &engine(Settings::default()).cx;
        let read = |body: &[u8]| {
            let mut frames = Vec::new();
            packet::put_frame(&mut frames, kind::PADDING, body);
            destination(cx, packet::frames(&frames))
        };
        for text in ["127.0.1.1:4711", "[fd00::1]:1"] {
            let address = text.parse().unwrap();
            let mut body = mark(cx, address);
            assert_eq!(read(&body), Some(address));
            assert_eq!(read(&body[..25]), None);
            body[15] ^= 1;
            assert_eq!(read(&body), None);
        }
    }
}
