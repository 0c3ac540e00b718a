//! What members publish about sealing: their mode, and the ids of their keys.

use std::fmt;

/// Maximum number of keys of a node.
pub const KEYS_MAX: usize = 8;

/// Whether a node seals its packets.
///
/// ```
/// # use cluster_gossip::{Config, SealMode, new_key};
/// let config = Config::new().keys(&new_key()?)?.seal(SealMode::Require);
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum SealMode {
    /// Sends plain packets. Opens sealed ones if it has keys.
    #[default]
    Off,
    /// Seals packets to members that can open them, and takes both.
    Accept,
    /// Seals all packets, and drops plain ones.
    Require,
}

impl SealMode {
    /// All modes in their order. The position is the number in a record.
    pub const ALL: [SealMode; 3] = [SealMode::Off, SealMode::Accept, SealMode::Require];

    /// The value of the setting.
    pub fn word(self) -> &'static str {
        match self {
            SealMode::Off => "off",
            SealMode::Accept => "accept",
            SealMode::Require => "require",
        }
    }
}

/// The public ids of a node's keys, the sending one first.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct KeyIds {
    ids: [u8; KEYS_MAX],
    count: u8,
}

impl KeyIds {
    /// The ids in their order.
    pub fn as_slice(&self) -> &[u8] {
        &self.ids[..usize::from(self.count)]
    }

    /// Whether a key with this id is among them.
    pub fn contains(&self, id: u8) -> bool {
        self.as_slice().contains(&id)
    }
}

/// Takes the first [`KEYS_MAX`] ids.
impl FromIterator<u8> for KeyIds {
    fn from_iter<T: IntoIterator<Item = u8>>(iter: T) -> KeyIds {
        let mut all = KeyIds::default();
        for (place, id) in all.ids.iter_mut().zip(iter) {
            *place = id;
            all.count += 1;
        }
        all
    }
}

/// Shows the ids as hex, as in "3f a0".
impl fmt::Display for KeyIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, id) in self.as_slice().iter().enumerate() {
            write!(f, "{}{id:02x}", if i > 0 { " " } else { "" })?;
        }
        Ok(())
    }
}

impl fmt::Debug for KeyIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{self}]")
    }
}

/// How a member seals, as its record states it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sealing {
    /// Its mode.
    pub mode: SealMode,
    /// The keys that it opens packets with.
    pub keys: KeyIds,
}
