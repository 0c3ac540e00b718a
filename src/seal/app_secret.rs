//! An application's existing secret, and the encryption key that is derived from it.

use std::fmt;

use zeroize::Zeroizing;

use super::cipher::derive_key;
use super::key::Key;

/// Minimum number of characters. HKDF is fast, so one captured packet is enough to test guesses,
/// and 32 random hex digits are 128 bits.
pub(crate) const SECRET_MIN: usize = 32;

/// Separates the key from the secret's other uses. Members of all releases must agree on it. It
/// omits the cluster name, so that a cluster can be renamed.
const LABEL: &[u8] = b"cluster-gossip secret v1";

/// The value of the `secret` setting, which may be empty. It is overwritten when dropped.
#[derive(Clone, Default)]
pub struct AppSecret(Zeroizing<String>);

impl AppSecret {
    /// The error is the end of a sentence that begins with "the value".
    pub(crate) fn parse(text: &str) -> Result<AppSecret, String> {
        // A secret from a file ends with a line break, which only some tools remove.
        let secret = text.trim_end_matches(['\r', '\n']);
        let length = secret.chars().count();
        if length < SECRET_MIN && !text.is_empty() {
            return Err(format!(
                "has {length} characters, but needs at least {SECRET_MIN}; generate a secret with \
                 `openssl rand -base64 32`"
            ));
        }
        Ok(AppSecret(Zeroizing::new(secret.to_owned())))
    }

    pub(crate) fn expose(&self) -> &str {
        &self.0
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The derived key; `None` if the secret is empty.
    pub(crate) fn key(&self) -> Option<Key> {
        (!self.is_empty()).then(|| Key::new(derive_key(self.0.as_bytes(), LABEL)))
    }
}

impl fmt::Debug for AppSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AppSecret")
    }
}
