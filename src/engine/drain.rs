//! Carries out the engine's outputs. The runtime and the simulator share this function.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::{Action, Engine, Path, Remembered};
use crate::wire::proto::cluster_gossip::SavedElections;

/// The outputs of the engine, as a network must carry them out.
pub trait Io {
    /// Sends a datagram. It may get lost; a known failure is reported with
    /// `Engine::handle_send_failed` later.
    fn datagram(&mut self, to: SocketAddr, bytes: &[u8]);
    /// Sends a datagram from a port that is used for nothing else. A failure is not reported.
    fn datagram_from_other_port(&mut self, to: SocketAddr, bytes: &[u8]);
    /// Sends a message over a stream; a failure is reported like that of a datagram. The path
    /// carries datagrams of up to `datagram_max` bytes.
    fn stream(&mut self, to: SocketAddr, bytes: Vec<u8>, datagram_max: usize);
    /// Looks up `host:port`; the result is reported with `Engine::handle_resolved` later.
    fn resolve(&mut self, seed: String);
    /// Carries out [`Action::ListRegistry`].
    fn list_registry(&mut self, registry: String);
    /// Tries to open a TCP connection within `timeout`, and sends `greeting`. The result is
    /// reported with `Engine::handle_connected`, and a second time if another process shows itself.
    fn connect(&mut self, to: SocketAddr, timeout: Duration, greeting: Vec<u8>);
    /// Requests an ICMP echo from the host of `to`; the result is reported with
    /// `Engine::handle_echo`.
    fn echo(&mut self, to: SocketAddr, timeout: Duration);
    /// Chooses another address to advertise, because the node at `by` cannot reach this one; the
    /// result is reported with `Engine::handle_address` later.
    fn unreached(&mut self, by: SocketAddr);
    /// Carries out [`Action::Neighbor`].
    fn neighbor(&mut self, at: SocketAddr);
    /// Carries out [`Action::Listen`].
    fn listen(&mut self, ports: Vec<u16>);
    /// Carries out [`Action::Beacon`].
    fn beacon(&mut self, bytes: Vec<u8>);
    /// Carries out [`Action::Remember`].
    fn remember(&mut self, state: Remembered);
    /// Carries out [`Action::SaveElections`].
    fn save_elections(&mut self, change: SavedElections);
    /// Finds out whether this node's socket has an address; if so, that is reported with
    /// `Engine::handle_own_address` later.
    fn is_own(&mut self, address: SocketAddr);
    /// Draws a salt for `Engine::set_salt`. `None`: there is no randomness now, so packets wait.
    fn salt(&mut self) -> Option<u64>;
}

/// Carries out the engine's transmits, then its actions, up to `budget` in all. Returns whether the
/// budget was used up, so that there may be more. Drops what the setting `test_cut` blocks.
pub fn drain(engine: &mut Engine, io: &mut impl Io, budget: usize) -> bool {
    let mut left = budget;
    while left > 0 {
        if engine.needs_salt()
            && let Some(salt) = io.salt()
        {
            engine.set_salt(salt);
        }
        let Some(transmit) = engine.poll_transmit() else { break };
        left -= 1;
        match transmit.path {
            _ if engine.cuts_transmit(&transmit) => {}
            Path::Datagram if transmit.from_other_port => {
                io.datagram_from_other_port(transmit.to, &transmit.bytes);
            }
            Path::Datagram => io.datagram(transmit.to, &transmit.bytes),
            Path::Stream => io.stream(transmit.to, transmit.bytes, transmit.datagram_max),
        }
    }
    while left > 0 {
        let Some(action) = engine.poll_action() else { break };
        left -= 1;
        match action {
            _ if engine.cuts_action(&action) => {}
            Action::Resolve(seed) => io.resolve(seed),
            Action::ListRegistry(registry) => io.list_registry(registry),
            Action::Connect { to, timeout, greeting } => io.connect(to, timeout, greeting),
            Action::Echo { to, timeout } => io.echo(to, timeout),
            Action::Unreached(by) => io.unreached(by),
            Action::Neighbor(at) => io.neighbor(at),
            Action::Listen(ports) => io.listen(ports),
            Action::Beacon(bytes) => io.beacon(bytes),
            Action::Remember(state) => io.remember(state),
            Action::SaveElections(change) => io.save_elections(*change),
            Action::IsOwn(address) => io.is_own(address),
        }
    }
    left == 0
}
