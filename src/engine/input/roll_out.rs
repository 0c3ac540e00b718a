//! Steps from plain to sealed packets, and from one key to the next, without losing a member.

use std::fmt::Write;

use crate::config::settings::Settings;
use crate::engine::Engine;
use crate::engine::input::seal_following;
use crate::engine::link::sealing::forms::Has;
use crate::error::{Error, Result, Status, shown};
use crate::model::{Claim, SealMode};

/// Maximum number of members that an error message names, so that it stays one line.
const NAMED_MAX: usize = 3;

/// The mode of this node, and whether it has a key in common with a peer.
type Side = (SealMode, bool);

/// Whether a peer with the mode `of` can no longer talk to this node once it has changed.
fn is_cut_off(old: Side, new: Side, of: SealMode) -> bool {
    let is_sealed = |(own, has_common): Side| own.min(of) != SealMode::Off && has_common;
    let is_plain_allowed = |(own, _): Side| own.max(of) != SealMode::Require;
    let had_contact = is_sealed(old) || is_plain_allowed(old);
    // Nobody takes a plain packet of a member that has sealed.
    let has_contact = is_sealed(new) || is_plain_allowed(new) && !is_sealed(old);
    had_contact && !has_contact
}

impl Engine {
    /// Those that a step may cut off: other present members, and the observers served here.
    pub(in crate::engine) fn sealing_peers(&self) -> impl Iterator<Item = &Claim> {
        let members = &self.cx.members;
        let present = members.others().map(|(_, m)| m).filter(|m| m.is_present());
        present.chain(members.observers.values()).map(|m| &*m.claim)
    }

    /// The mode of a peer. Its packets count too, if its record may be outdated.
    fn mode_of(&self, peer: &Claim) -> SealMode {
        let seals = self.cx.seals_unreported(peer.nonce);
        peer.sealing.mode.max(if seals { SealMode::Accept } else { SealMode::Off })
    }

    /// Peers that send plain packets.
    pub(in crate::engine) fn unsealed(&self) -> impl Iterator<Item = &Claim> {
        let sealer = &self.cx.sealer;
        self.sealing_peers().filter(|peer| {
            let lacks_key = sealer.keys_of(peer).map(|(_, has)| has).max() == Some(Has::No);
            self.mode_of(peer) == SealMode::Off || lacks_key
        })
    }

    /// Checks that new settings cut off no present member and no observer that this node serves,
    /// unless they force it.
    ///
    /// # Errors
    /// `BadSetting`, with those that are not ready.
    pub fn check_sealing(&self, new: &Settings) -> Result<()> {
        let (cx, old) = (&self.cx, &*self.cx.settings);
        let new = &*seal_following::keep_adopted(old, new.clone().into());
        let keeps_keys = old.keys.iter().all(|key| new.keys.contains(key));
        if keeps_keys && old.seal == new.seal || new.seal_force {
            return Ok(());
        }
        let side = |settings: &Settings, peer: &Claim, least: Has| {
            let is_common = |key| cx.sealer.has(peer, key, &new.keys) >= least;
            (settings.seal, settings.keys.iter().any(is_common))
        };
        // Where ids leave a doubt, the step waits.
        let is_lost = |peer: &&Claim| {
            let (old, new) = (side(old, peer, Has::Perhaps), side(new, peer, Has::Probably));
            is_cut_off(old, new, self.mode_of(peer))
        };
        let (observers, members): (Vec<&Claim>, Vec<&Claim>) = self
            .sealing_peers()
            .filter(is_lost)
            .partition(|peer| !cx.members.role_of(peer.nonce).is_listed());
        let observer = |peer: &Claim| format!("{} at {}", shown(&peer.label()), peer.address);
        let lists = [
            list("members", &members, |peer| shown(&peer.label())),
            list("observers", &observers, observer),
        ];
        let lists: Vec<String> = lists.into_iter().flatten().collect();
        if lists.is_empty() {
            return Ok(());
        }
        let text = format!(
            "this would cut off {}; give them a common key and seal=accept first, or set \
             seal_force=on to disconnect them anyway",
            lists.join(", and ")
        );
        Err(Error::new(Status::BadSetting, text))
    }
}

/// The number of peers and the first names; `None` if there are none.
fn list(what: &str, peers: &[&Claim], name: impl Fn(&Claim) -> String) -> Option<String> {
    let names: Vec<String> = peers.iter().take(NAMED_MAX).map(|peer| name(peer)).collect();
    let mut text = format!("{} {what}: {}", peers.len(), names.join(", "));
    if peers.len() > NAMED_MAX {
        let _ = write!(text, " and others"); // writing to a String cannot fail
    }
    (!peers.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use SealMode::{Accept, Off, Require};

    #[test]
    fn only_unsafe_steps_cut_a_member_off() {
        let is_cut = |old: (SealMode, &[u8]), new: (SealMode, &[u8]), of: (SealMode, &[u8])| {
            let side = |own: (SealMode, &[u8])| (own.0, own.1.iter().any(|key| of.1.contains(key)));
            is_cut_off(side(old), side(new), of.0)
        };
        // Roll-out: keys, accept, require.
        assert!(!is_cut((Off, &[]), (Off, &[1]), (Off, &[])));
        assert!(!is_cut((Off, &[1]), (Accept, &[1]), (Off, &[])));
        assert!(!is_cut((Accept, &[1]), (Require, &[1]), (Accept, &[1])));
        assert!(is_cut((Accept, &[1]), (Require, &[1]), (Off, &[1])));
        assert!(is_cut((Accept, &[1]), (Require, &[1]), (Accept, &[2])));
        // Rotation: install, use, remove.
        assert!(!is_cut((Require, &[1]), (Require, &[1, 2]), (Require, &[1])));
        assert!(!is_cut((Require, &[1, 2]), (Require, &[2, 1]), (Require, &[1])));
        assert!(!is_cut((Require, &[2, 1]), (Require, &[2]), (Require, &[1, 2])));
        assert!(is_cut((Require, &[2, 1]), (Require, &[2]), (Require, &[1])));
        assert!(is_cut((Accept, &[2, 1]), (Accept, &[2]), (Accept, &[1])));
        // A member that is cut off already does not hinder.
        assert!(!is_cut((Require, &[1]), (Require, &[2]), (Require, &[3])));
    }
}
