//! How `secret` combines with `keys` and `seal`.

use zeroize::Zeroizing;

use super::Config;
use super::settings::Settings;
use crate::error::{Error, Result, Status};
use crate::model::SealMode;
use crate::seal::key::KeyRing;

impl Settings {
    /// The key that `secret` gives, followed by `keys`.
    pub(crate) fn all_keys(&self) -> Result<KeyRing> {
        let Some(derived) = self.secret.key() else { return Ok(self.keys.clone()) };
        let others = Zeroizing::new(self.keys.to_text());
        let list = Zeroizing::new([derived.to_text().as_str(), &others].join(","));
        KeyRing::parse(list.trim_end_matches(',')).map_err(|why| {
            Error::new(Status::BadSetting, format!("keys: together with secret, the list {why}"))
        })
    }

    /// Whether the node accepts plaintext, although the user has not chosen `seal=off`.
    pub(crate) fn needs_plaintext_notice(&self) -> bool {
        match self.seal {
            SealMode::Require => false,
            SealMode::Accept => true,
            SealMode::Off => !self.is_seal_explicit,
        }
    }
}

impl Config {
    /// The key that `secret` gives, in the form that `keys` takes. The CLI prints it.
    #[doc(hidden)]
    pub fn derived_key(&self) -> Option<String> {
        Some(self.settings.secret.key()?.to_text().to_string())
    }
}
