//! The keys of a cluster, as hosts write them.

use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use zeroize::Zeroizing;

use super::cipher::{KEY, Secret, key_hash};
use crate::model::{KEYS_MAX, KeyIds};

/// Length of a key as text.
const TEXT: usize = 44;

/// Names a key inside of this process. Unlike ids, these differ for any two keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyHash([u8; 8]);

impl KeyHash {
    /// The public id of the key. One of 256 other keys has the same.
    pub fn id(self) -> u8 {
        self.0[0]
    }
}

/// A key of the cluster; overwritten with zeros when dropped.
#[derive(PartialEq, Eq)]
pub struct Key {
    bytes: Zeroizing<[u8; KEY]>,
    hash: KeyHash,
}

impl Key {
    /// The key with these bytes.
    pub fn new(bytes: Zeroizing<[u8; KEY]>) -> Key {
        let hash = KeyHash(key_hash(&bytes));
        Key { bytes, hash }
    }

    /// Reads a key: 32 bytes as base64.
    pub fn parse(text: &str) -> Option<Key> {
        // The decoder wants room for a multiple of 3 bytes.
        let mut room = Zeroizing::new([0; KEY + 1]);
        let length = (text.len() == TEXT).then(|| STANDARD.decode_slice(text, &mut room[..]))?;
        let mut bytes = Zeroizing::new([0; KEY]);
        bytes.copy_from_slice(&room[..KEY]);
        (length == Ok(KEY)).then(|| Key::new(bytes))
    }

    /// The text that [`Key::parse`] reads.
    pub fn to_text(&self) -> Zeroizing<String> {
        Zeroizing::new(STANDARD.encode(&self.bytes[..]))
    }

    /// Its public id.
    pub fn id(&self) -> u8 {
        self.hash.id()
    }

    /// Its name inside of this process.
    pub fn hash(&self) -> KeyHash {
        self.hash
    }

    /// A secret for one purpose.
    pub fn secret(&self, context: &[u8]) -> Secret {
        Secret::extract(&self.bytes, context)
    }
}

/// Whether a key is part of the text, as after a mix-up of `keys` and another setting.
pub fn has_key(text: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '=');
    let mut words = text.split(|c| !is_base64(c)).flat_map(|word| word.split_inclusive('='));
    // A key that has lost its padding is still a secret.
    let padded = |word: &str| Zeroizing::new(format!("{}=", word.trim_end_matches('=')));
    let is_mixed = |word: &str| word.bytes().any(|b| b.is_ascii_uppercase());
    words.any(|word| is_mixed(word) && Key::parse(&padded(word)).is_some())
}

/// The keys that a node has: it seals with the first and opens with all. Copies share the keys,
/// which are overwritten with the last of them.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct KeyRing(Arc<Vec<Key>>);

impl KeyRing {
    /// Reads keys separated by commas. A repeated key counts once. The error is the end of a
    /// sentence that begins with "keys".
    pub fn parse(text: &str) -> Result<KeyRing, String> {
        let mut keys: Vec<Key> = Vec::new();
        let items = text.split(',').map(str::trim).filter(|_| !text.trim().is_empty());
        for (item, number) in items.zip(1..) {
            let key = Key::parse(item).ok_or_else(|| {
                format!("has an invalid key at position {number}; a key is 32 bytes in base64")
            })?;
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
        if keys.len() > KEYS_MAX {
            return Err(format!("has {} keys; at most {KEYS_MAX} are allowed", keys.len()));
        }
        Ok(KeyRing(Arc::new(keys)))
    }

    /// The text that [`KeyRing::parse`] reads.
    pub fn to_text(&self) -> String {
        let mut text = String::with_capacity(self.0.len() * (TEXT + 1));
        for key in self.iter() {
            let comma = if text.is_empty() { "" } else { "," };
            text.push_str(comma);
            text.push_str(&key.to_text());
        }
        text
    }

    /// The keys, the sending one first.
    pub fn iter(&self) -> impl Iterator<Item = &Key> {
        self.0.iter()
    }

    /// Whether this key is among them.
    pub fn contains(&self, key: &Key) -> bool {
        self.iter().any(|other| other.hash == key.hash)
    }

    /// Whether there is no key.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether `other` is a copy of this ring, and not only equal to it.
    pub fn is_same(&self, other: &KeyRing) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// The public ids of the keys.
    pub fn ids(&self) -> KeyIds {
        self.iter().map(Key::id).collect()
    }
}

/// Shows the id only.
impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({})", self.id())
    }
}

/// Shows the ids only.
impl fmt::Debug for KeyRing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyRing({})", self.ids())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(byte: u8) -> String {
        Key::new(Zeroizing::new([byte; KEY])).to_text().to_string()
    }

    #[test]
    fn keys_read_back_in_order() {
        let all = format!("{} , {}", text(1), text(2));
        let ring = KeyRing::parse(&all).unwrap();
        assert_eq!(ring.to_text(), all.replace(' ', ""));
        assert_eq!(
            ring.iter().map(Key::id).collect::<Vec<_>>(),
            [key_hash(&[1; 32])[0], key_hash(&[2; 32])[0]]
        );
        assert!(KeyRing::parse(" ").unwrap().is_empty());
        assert!(!format!("{ring:?}").contains(&text(1)[..6]));
    }

    #[test]
    fn repeated_key_counts_once_at_its_first_place() {
        let ring = KeyRing::parse(&[2, 1, 2, 1, 1].map(text).join(",")).unwrap();
        assert_eq!(ring.to_text(), [2, 1].map(text).join(","));
    }

    #[test]
    fn errors_name_the_place_and_no_key() {
        let error = |text: &str| KeyRing::parse(text).unwrap_err();
        let good = text(1);
        for bad in ["x", "", &good[..43], &good.replace('=', "A"), &format!("{good}=")] {
            let error = error(&format!("{good},{bad}"));
            assert!(error.contains("at position 2") && !error.contains(&good[..6]), "{error}");
        }
        assert!(error(&format!("{good},{good},x")).contains("at position 3"));
        let many: Vec<String> = (0..9).map(text).collect();
        assert!(error(&many.join(",")).contains("9 keys"));
    }
}
