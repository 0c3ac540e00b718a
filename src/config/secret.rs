//! How `secret` combines with `keys` and `seal`.

use std::net::SocketAddr;

use zeroize::Zeroizing;

use super::settings::Settings;
use super::{Config, guessable};
use crate::error::{Error, Result, Status};
use crate::model::SealMode;
use crate::seal::key::KeyRing;

const EMPTY: &str = "secret is set but empty, so it encrypts nothing; check the variable that should \
                     fill it, and in a file put quotes around a secret that begins with #";

/// A warning if `secret` looks like a mistake. The value still counts as it is, so that a cluster
/// on loopback runs, and so that `keygen --from-secret` can derive the key of a running cluster.
pub(super) fn near_miss(secret: &str) -> Option<String> {
    let secret = secret.trim_end_matches(['\r', '\n']);
    let is_within = |quote| secret.starts_with(quote) && secret.ends_with(quote);
    let (what, remedy) = if let Some(flaw) = guessable::flaw(secret) {
        flaw
    } else if ['"', '\''].into_iter().any(is_within) {
        ("is in quotes", "remove them, because docker run --env-file keeps them")
    } else if secret.trim() != secret {
        ("begins or ends with whitespace", "remove it")
    } else {
        return None;
    };
    Some(format!("secret {what}, and the key is derived from that literal text; {remedy}"))
}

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

    /// Whether `secret` or `secret_file` is set.
    pub(crate) fn has_secret(&self) -> bool {
        !self.secret.is_empty() || !self.secret_file.is_empty()
    }

    /// Checks a `secret` that the user has set.
    pub(super) fn check_given_secret(&self) -> Result<()> {
        if !self.has_secret() {
            return Err(Error::new(Status::BadSetting, EMPTY));
        }
        Ok(())
    }

    /// Whether other hosts can join a node that listens at `bound`.
    fn is_exposed(&self, bound: SocketAddr) -> bool {
        !bound.ip().to_canonical().is_loopback() && !self.observer
    }

    /// Checks that a node that listens at `bound` has no secret that a stranger could guess.
    pub(crate) fn check_secret_strength(&self, bound: SocketAddr) -> Result<()> {
        let flaw = guessable::flaw(self.secret.expose()).filter(|_| self.is_exposed(bound));
        let Some((what, remedy)) = flaw else { return Ok(()) };
        let text = format!(
            "secret {what}, so anyone who can reach this node at {bound} could guess the key; \
             {remedy}. If a running cluster has this secret, `cluster-gossip keygen --from-secret` \
             prints its key, which you can put in keys while you rotate the secret"
        );
        Err(Error::new(Status::BadSetting, text))
    }

    /// Checks that a node that listens at `bound` is not open to strangers by accident.
    pub(crate) fn check_exposure(&self, bound: SocketAddr) -> Result<()> {
        self.check_secret_strength(bound)?;
        let has_chosen = self.has_secret() || self.is_seal_explicit;
        if self.is_exposed(bound) && !has_chosen {
            let text = format!(
                "other hosts can reach this node at {bound}, so it needs encryption: set the same \
                 secret (CLUSTER_GOSSIP_SECRET) on all members, or set seal=require to use keys, or \
                 seal=off if you trust the network"
            );
            return Err(Error::new(Status::BadSetting, text));
        }
        Ok(())
    }

    /// Whether the node accepts plaintext, although the user has not chosen `seal=off`.
    pub(crate) fn needs_plaintext_notice(&self) -> bool {
        self.seal == SealMode::Accept
    }
}

impl Config {
    /// The key that `secret` gives, in the form that `keys` takes. The CLI prints it.
    #[doc(hidden)]
    pub fn derived_key(&self) -> Option<String> {
        Some(self.settings.secret.key()?.to_text().to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "/3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3Ju7Xe9Ai2=";

    #[test]
    fn near_miss_is_reported_without_the_secret_and_keeps_its_key() {
        let read = |value: &str| {
            let mut config = Config::new();
            config.read_variables([("CLUSTER_GOSSIP_SECRET", value)]).unwrap();
            config
        };
        assert_eq!(read(SECRET).warnings(), [""; 0]);
        for (value, expected) in [
            (format!("\"{SECRET}\""), "in quotes"),
            (format!("{SECRET} "), "whitespace"),
            ("$(A_LONG_NAME_OF_THE_APPLICATION_SECRET)".into(), "not expanded"),
            ("/run/secrets/a-long-name-of-the-secret".into(), "secret_file"),
        ] {
            let config = read(&value);
            let [warning] = config.warnings() else { panic!("{:?}", config.warnings()) };
            assert!(warning.contains(expected) && !warning.contains(&value[2..9]), "{warning}");
            assert_eq!(config.settings().unwrap().secret.expose(), value);
        }
    }

    #[test]
    fn guessable_secret_is_refused_beyond_loopback_but_keeps_its_key() {
        let secret = "${A_LONG_NAME_OF_THE_APPLICATION_SECRET}";
        let config = Config::new().secret(secret).unwrap();
        let check = |bound: &str| config.settings().unwrap().check_exposure(bound.parse().unwrap());
        let error = check("10.0.0.1:1").unwrap_err();
        assert!(error.message().contains("not expanded"), "{error}");
        assert!(!error.message().contains("LONG_NAME"), "{error}");
        check("127.0.0.1:1").unwrap();
        assert!(config.derived_key().is_some());
    }

    #[test]
    fn empty_secret_is_refused() {
        let config =
            Config::from_text("secret = #k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3Ju7Xe9Ai2").unwrap();
        let error = config.settings().unwrap_err();
        assert!(error.message().contains("begins with #"), "{error}");
    }

    #[test]
    fn plaintext_beyond_loopback_is_refused_unless_it_is_chosen() {
        let is_allowed = |text: &str, bound: &str| {
            let settings = Config::from_text(text).unwrap().settings().unwrap();
            settings.check_exposure(bound.parse().unwrap()).is_ok()
        };
        assert!(!is_allowed("", "0.0.0.0:1"));
        assert!(!is_allowed("keys_file=/keys", "10.0.0.1:1"));
        assert!(is_allowed("", "127.0.0.1:1"));
        for text in ["seal=off", &format!("secret={SECRET}")] {
            assert!(is_allowed(text, "0.0.0.0:1"), "{text}");
        }
    }
}
