//! Tokens that prove an address: only a process that receives packets there can return one.
//!
//! A token is a keyed hash, so a node remembers nothing about the addresses that it has asked.

use std::hash::Hasher;
use std::net::IpAddr;

use siphasher::sip128::{Hasher128, SipHasher24};

use crate::engine::link::outbox::Target;
use crate::model::LifeId;
use crate::time::Time;

/// Time after which a node issues other tokens, in µs. A token is valid for one to two of these:
/// far longer than any answer takes, but not for a later owner of the address.
const WINDOW_US: u64 = 120_000_000;

/// Issues and checks the tokens of one node.
pub(crate) struct AddressTokens {
    me: LifeId,
    key: [u8; 16],
}

impl AddressTokens {
    /// Tokens of the life `me`. `key`: secret random bits.
    pub(crate) fn new(me: LifeId, key: u128) -> AddressTokens {
        AddressTokens { me, key: key.to_le_bytes() }
    }

    /// The token for a life at an address; never 0.
    pub(crate) fn issue(&self, now: Time, to: Target) -> u64 {
        self.hash(now.as_micros() / WINDOW_US, to)
    }

    /// Whether `token` was issued for this life at this address not long ago.
    pub(crate) fn is_valid(&self, now: Time, from: Target, token: u64) -> bool {
        let window = now.as_micros() / WINDOW_US;
        [window, window.saturating_sub(1)].iter().any(|window| self.hash(*window, from) == token)
    }

    fn hash(&self, window: u64, to: Target) -> u64 {
        let mut hasher = SipHasher24::new_with_key(&self.key);
        match to.address.ip() {
            IpAddr::V4(ip) => hasher.write(&ip.octets()),
            IpAddr::V6(ip) => hasher.write(&ip.octets()),
        }
        hasher.write(&to.address.port().to_le_bytes());
        for part in [self.me.0, to.nonce.0, window] {
            hasher.write(&part.to_le_bytes());
        }
        hasher.finish128().h1.max(1)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn token_proves_one_life_at_one_address_for_minutes() {
        let to = |address: &str, life| Target { address: address.parse().unwrap(), nonce: life };
        let (here, me, life) = (to("10.0.0.1:1", LifeId(2)), LifeId(1), LifeId(2));
        let tokens = AddressTokens::new(me, 7);
        let window = Duration::from_micros(WINDOW_US);
        let start = Time::from_micros(WINDOW_US * 9);
        let token = tokens.issue(start, here);
        for (age, is_valid) in [(window / 2, true), (window * 3 / 2, true), (window * 2, false)] {
            assert_eq!(tokens.is_valid(start + age, here, token), is_valid, "after {age:?}");
        }
        for other in [to("10.0.0.1:2", life), to("10.0.0.2:1", life), to("10.0.0.1:1", LifeId(3))] {
            assert!(!tokens.is_valid(start, other, token), "{other:?}");
        }
        for other in [AddressTokens::new(me, 8), AddressTokens::new(LifeId(3), 7)] {
            assert!(!other.is_valid(start, here, token));
        }
    }
}
