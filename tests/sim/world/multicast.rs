//! Multicast and state files of simulated processes.

use cluster_gossip::model::SealMode;
use cluster_gossip::wire::sealed;
use rand::RngExt;

use super::agenda::SimEvent;
use super::{Outgoing, World};

impl World {
    /// Carries out what an engine has requested for finding members.
    pub(super) fn after_search(&mut self, number: usize, out: &mut Outgoing) {
        let node = &mut self.nodes[number];
        node.remembered.append(&mut out.remembered);
        out.saved_elections.drain(..).for_each(|change| node.elections.merge_newer(change));
        if let Some(ports) = out.listen.take() {
            node.listens = ports;
        }
        for bytes in out.beacons.drain(..) {
            self.multicast(number, &bytes);
        }
    }

    /// Sends a datagram to all processes that listen at a port of the sender, and to itself.
    fn multicast(&mut self, sender: usize, bytes: &[u8]) {
        self.nodes[sender].beacons += 1;
        self.traffic.datagrams += 1;
        self.traffic.datagram_bytes += bytes.len() as u64;
        if sealed::is_sealed(bytes) {
            self.violations.extend(self.seals.check(false, bytes));
        } else if self.nodes[sender].settings.seal == SealMode::Require {
            self.violations.push(format!("seals: {} sent a plain beacon", self.nodes[sender].id));
        }
        let from = self.nodes[sender].address;
        for node in 0..self.nodes.len() {
            let (here, there) = (&self.nodes[sender], &self.nodes[node]);
            let passes = self.has_multicast
                && there.listens.iter().any(|port| here.listens.contains(port))
                && !here.udp_blocked
                && !there.udp_blocked
                && self.cuts.passes(sender, node);
            if passes && !self.rng.random_bool(self.net.loss) {
                let at = self.now + self.way(sender, Some(node));
                self.agenda.add(at, SimEvent::Beacon { node, from, bytes: bytes.to_vec() });
            }
        }
    }
}
