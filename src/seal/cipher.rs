//! The cipher, ChaCha20-Poly1305, the derivation of its keys by SHA-256, and a keyed hash.
//!
//! All calls of the cryptographic library are in this file, so that a build with another one has to
//! replace nothing else.

use std::hash::Hasher;

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::{digest, hkdf, hmac};
use siphasher::sip::SipHasher24;
use zeroize::Zeroizing;

/// Size in bytes of a key.
pub const KEY: usize = 32;
/// Bytes that sealing adds behind a text.
pub const TAG: usize = 16;

/// A derived key; overwritten with zeros when dropped.
#[derive(Clone)]
pub struct Secret(Zeroizing<[u8; KEY]>);

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Secret")
    }
}

impl Secret {
    /// The secret of a key for one purpose, which `context` names. HMAC-SHA256, as HKDF begins.
    pub fn extract(key: &[u8; KEY], context: &[u8]) -> Secret {
        Secret::of(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, context), key).as_ref())
    }

    /// A key for the use that `info` names, always of one length for a secret. This is the one-step
    /// derivation of NIST SP 800-56C with SHA-256. A forged packet may need it, and it takes a
    /// quarter of the time of HMAC.
    pub fn expand(&self, info: &[u8]) -> Secret {
        let mut hash = digest::Context::new(&digest::SHA256);
        hash.update(&1u32.to_be_bytes());
        hash.update(&self.0[..]);
        hash.update(info);
        Secret::of(hash.finish().as_ref())
    }

    fn of(bytes: &[u8]) -> Secret {
        let mut secret = Zeroizing::new([0; KEY]);
        secret.copy_from_slice(bytes);
        Secret(secret)
    }

    /// A keyed hash of both texts, which nobody without the key can predict.
    pub fn hash(&self, head: &[u8], text: &[u8]) -> u32 {
        let key = self.0.first_chunk().expect("a key is larger than that of the hash");
        let mut hasher = SipHasher24::new_with_key(key);
        hasher.write(head);
        hasher.write(text);
        hasher.finish() as u32
    }

    fn cipher(&self) -> LessSafeKey {
        let key = UnboundKey::new(&CHACHA20_POLY1305, &self.0[..]);
        LessSafeKey::new(key.expect("a key has the size that the cipher needs"))
    }

    /// Encrypts `text` in place and returns its tag, which covers `head` too. A key must never seal
    /// twice with the same number.
    pub fn seal(&self, number: u64, head: &[u8], text: &mut [u8]) -> [u8; TAG] {
        let tag = self.cipher().seal_in_place_separate_tag(nonce(number), Aad::from(head), text);
        let tag = tag.expect("a text is far smaller than the cipher's limit of 256 GiB");
        tag.as_ref().try_into().expect("the cipher's tags have this size")
    }

    /// Decrypts a text in place, whose tag follows it. Returns the text; `None` if the tag is
    /// wrong.
    pub fn open<'a>(&self, number: u64, head: &[u8], sealed: &'a mut [u8]) -> Option<&'a mut [u8]> {
        self.cipher().open_in_place(nonce(number), Aad::from(head), sealed).ok()
    }
}

fn nonce(number: u64) -> Nonce {
    let mut nonce = [0; NONCE_LEN];
    nonce[NONCE_LEN - size_of::<u64>()..].copy_from_slice(&number.to_le_bytes());
    Nonce::assume_unique_for_key(nonce)
}

/// Derives a key with HKDF-SHA256 (RFC 5869), without a salt.
pub(super) fn derive_key(material: &[u8], info: &[u8]) -> Zeroizing<[u8; KEY]> {
    let mut key = Zeroizing::new([0; KEY]);
    hkdf::Salt::new(hkdf::HKDF_SHA256, &[])
        .extract(material)
        .expand(&[info], hkdf::HKDF_SHA256)
        .and_then(|output| output.fill(&mut key[..]))
        .expect("a key has the size of one hash");
    key
}

/// The first bytes of the hash of a key.
pub fn key_hash(key: &[u8; KEY]) -> [u8; 8] {
    let hash = digest::digest(&digest::SHA256, key);
    *hash.as_ref().first_chunk().expect("the hash has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Computed with the hash functions of Python.
    #[test]
    fn derived_key_is_that_of_another_implementation() {
        let secret = Secret::extract(&[7; KEY], b"context").expand(b"info");
        let hex = secret.0.iter().fold(String::new(), |text, byte| text + &format!("{byte:02x}"));
        assert_eq!(hex, "20dde02aea6fc87ae358a514cff3e23439af0873649721cbb4d1cdf8f97cc316");
    }

    #[test]
    fn only_the_sealed_text_opens() {
        let secret = Secret::extract(&[7; KEY], b"");
        let mut sealed = b"text".to_vec();
        let tag = secret.seal(5, b"head", &mut sealed);
        sealed.extend_from_slice(&tag);
        let open = |number, head: &[u8], bytes: &[u8]| {
            secret.open(number, head, &mut bytes.to_vec()).map(|text| text.to_vec())
        };
        assert_eq!(open(5, b"head", &sealed).as_deref(), Some(&b"text"[..]));
        assert_eq!(open(6, b"head", &sealed), None);
        assert_eq!(open(5, b"heap", &sealed), None);
        assert_eq!(open(5, b"head", &sealed[1..]), None);
        assert_eq!(open(5, b"head", b""), None);
    }
}
