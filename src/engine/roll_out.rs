//! Steps from plain to sealed packets, and from one key to the next, without losing a member.

use std::fmt::Write;

use crate::config::settings::Settings;
use crate::engine::Engine;
use crate::error::{Error, Result, Status, shown};
use crate::model::{Claim, SealMode, Sealing};
use crate::seal::key::Key;

/// Maximum number of members in an error message.
const NAMED_MAX: usize = 3;

/// Whether two members that state this open each other's sealed packets.
fn seal_to_each_other(a: Sealing, b: Sealing) -> bool {
    a.mode.min(b.mode) != SealMode::Off && a.keys.as_slice().iter().any(|id| b.keys.contains(*id))
}

/// Whether a member that states `of` can no longer talk to this node once it has changed.
fn is_cut_off(old: Sealing, new: Sealing, of: Sealing) -> bool {
    let is_plain_allowed = |own: Sealing| own.mode.max(of.mode) != SealMode::Require;
    let was_sealed = seal_to_each_other(old, of);
    let had_contact = was_sealed || is_plain_allowed(old);
    // Nobody takes a plain packet of a member that has sealed.
    let has_contact = seal_to_each_other(new, of) || is_plain_allowed(new) && !was_sealed;
    had_contact && !has_contact
}

impl Engine {
    /// Present members that send plain packets.
    pub(super) fn unsealed(&self) -> impl Iterator<Item = &Claim> {
        let claims =
            self.cx.members.others().filter(|(_, m)| m.is_present()).map(|(_, m)| &*m.claim);
        claims.filter(|claim| claim.sealing.mode == SealMode::Off)
    }

    /// Checks that new settings cut off no present member, unless they force it.
    ///
    /// # Errors
    /// `BadSetting`, with the members that are not ready, or with the id of a key that they would
    /// take for a former one.
    pub fn check_sealing(&self, new: &Settings) -> Result<()> {
        let former = &self.cx.settings.keys;
        let is_other = |key: &&Key| former.get(key.id()).is_some_and(|known| known != *key);
        if let Some(key) = new.keys.iter().find(is_other) {
            let text =
                format!("a new key has the id {:02x} of a former one; make another", key.id());
            return Err(Error::new(Status::BadSetting, text));
        }
        let is_forced = new.seal_force;
        let (old, new) = (self.cx.settings.sealing(), new.sealing());
        if old == new || is_forced {
            return Ok(());
        }
        let present = self.cx.members.others().filter(|(_, m)| m.is_present());
        let cut_off = present.filter(|(_, m)| is_cut_off(old, new, m.claim.sealing));
        let names: Vec<String> = cut_off.map(|(_, m)| shown(&m.claim.label())).collect();
        if names.is_empty() {
            return Ok(());
        }
        let named = names.iter().take(NAMED_MAX).cloned().collect::<Vec<_>>().join(", ");
        let mut text = format!("this would cut off {} members: {named}", names.len());
        if names.len() > NAMED_MAX {
            let _ = write!(text, " and others"); // writing to a String cannot fail
        }
        text += "; give them a common key and seal=accept first, or set seal_force=on to lose them";
        Err(Error::new(Status::BadSetting, text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::engine;
    use crate::seal::cipher::KEY;
    use crate::seal::key::KeyRing;
    use SealMode::{Accept, Off, Require};

    fn states(mode: SealMode, keys: &[u8]) -> Sealing {
        Sealing { mode, keys: keys.iter().copied().collect() }
    }

    #[test]
    fn other_key_with_the_id_of_a_former_one_is_refused() {
        let key = |n: u16| {
            let mut bytes = [0; KEY];
            bytes[..2].copy_from_slice(&n.to_le_bytes());
            Key::new(bytes.into())
        };
        let settings = |key: &Key| {
            let keys = KeyRing::parse(&key.to_text()).unwrap();
            Settings { keys, ..Settings::default() }
        };
        let first = key(0);
        let same_id = (1..).map(key).find(|other| other.id() == first.id()).unwrap();
        let engine = engine(settings(&first));
        assert!(engine.check_sealing(&settings(&first)).is_ok());
        let error = engine.check_sealing(&settings(&same_id)).unwrap_err();
        assert!(error.message().contains("make another"), "{error}");
    }

    #[test]
    fn only_unsafe_steps_cut_a_member_off() {
        let is_cut = |old: (SealMode, &[u8]), new: (SealMode, &[u8]), of: (SealMode, &[u8])| {
            is_cut_off(states(old.0, old.1), states(new.0, new.1), states(of.0, of.1))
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
