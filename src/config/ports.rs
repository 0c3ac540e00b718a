//! A port, or a range of ports: `4711`, `4711-4720`.

use std::fmt;
use std::ops::RangeInclusive;

use crate::error::shown;

/// Maximum number of ports in a range. Members search a range for each other, so it must be small;
/// this is enough for one worker on each core of a large host.
const RANGE_MAX: u16 = 256;

/// One port, or a range without port 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ports {
    first: u16,
    last: u16,
}

impl Ports {
    /// The ports in the default of `bind`, and those of a seed if neither the seed nor `bind` names
    /// any. All members must agree on them. They are enough for a worker on each of 64 cores.
    pub const DEFAULT: Ports = Ports { first: 4711, last: 4774 };

    /// A single port.
    pub const fn one(port: u16) -> Ports {
        Ports { first: port, last: port }
    }

    /// Reads a port or a range. The error is a clause that begins with `text`.
    pub(super) fn parse(text: &str) -> Result<Ports, String> {
        let not = |what: &str| format!("{} is not a {what}", shown(text));
        let Some((first, last)) = text.split_once('-') else {
            return port(text).map(Ports::one).ok_or_else(|| not("port (0 to 65535)"));
        };
        match (port(first), port(last)) {
            (Some(first @ 1..), Some(last)) if first <= last && last - first < RANGE_MAX => {
                Ok(Ports { first, last })
            }
            _ => Err(not(&format!("range of 1 to {RANGE_MAX} ports, such as 4711-4720"))),
        }
    }

    /// The lowest port.
    pub fn first(self) -> u16 {
        self.first
    }

    /// Whether there are several ports.
    pub fn is_range(self) -> bool {
        self.first != self.last
    }

    /// All ports, from the lowest.
    pub fn all(self) -> RangeInclusive<u16> {
        self.first..=self.last
    }
}

impl fmt::Display for Ports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.is_range() {
            true => write!(f, "{}-{}", self.first, self.last),
            false => write!(f, "{}", self.first),
        }
    }
}

/// Reads a port: digits only, although the standard library would accept a sign.
fn port(text: &str) -> Option<u16> {
    Some(text).filter(|t| t.bytes().all(|b| b.is_ascii_digit()))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_reads_ports_and_bounded_ranges() {
        for (text, all) in
            [("0", 0..=0), ("7-7", 7..=7), ("4711-4720", 4711..=4720), ("1-256", 1..=256)]
        {
            assert_eq!(Ports::parse(text).map(Ports::all), Ok(all));
        }
        for text in ["", "-", "1-", "-1", "+1", "0-5", "9-8", "1-257", "1-2-3", "65535-65536"] {
            assert!(Ports::parse(text).is_err(), "{text}");
        }
    }
}
