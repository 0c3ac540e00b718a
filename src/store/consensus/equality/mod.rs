//! When values, or parts of them, are the same for a consensus. In doubt they are not.

#[cfg(test)]
mod tests;

use xxhash_rust::xxh3::Xxh3;

use crate::wire::fields::{FieldPath, FieldType};
use crate::wire::json;
use crate::wire::value::{self, Plain};

/// What stands for a value when members are compared. Values are the same if they share one hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Print {
    exact: Option<u128>,
    packed: Option<u128>,
    of_type: Option<FieldType>,
}

impl Print {
    /// What two equal values have in common; `None` if they differ. Compare a third value with the
    /// result, because it could share one hash with the first and another with the second.
    pub(super) fn common(self, other: Print) -> Option<Print> {
        let exact = self.exact.filter(|_| self.exact == other.exact);
        let packed = self.packed.filter(|_| self.packed == other.packed);
        let is_same = (exact.is_some() || packed.is_some()) && self.may_have_type_of(other);
        is_same.then_some(Print { exact, packed, of_type: self.of_type.or(other.of_type) })
    }

    /// Whether the value has this [exact](crate::wire::fields::FieldHashes::exact) hash.
    pub(super) fn is(self, exact: u128) -> bool {
        self.exact == Some(exact)
    }

    fn may_have_type_of(self, other: Print) -> bool {
        self.of_type.zip(other.of_type).is_none_or(|(own, other)| own == other)
    }
}

/// What two members have in common under each key; `None` if they differ under one.
pub(super) fn common(one: &[Print], other: &[Print]) -> Option<Vec<Print>> {
    one.iter().zip(other).map(|(one, other)| one.common(*other)).collect()
}

/// The part of an entry that must agree.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hashed {
    /// Compares it with that of other members.
    pub print: Print,
    /// Length of the path; 0 if the part is no field.
    depth: u8,
    flat: Option<u128>,
    is_default: bool,
}

impl Hashed {
    /// A whole value: its type, and its bytes or the value of its JSON text.
    pub(super) fn whole(type_url: &str, value: &[u8]) -> Hashed {
        let normal = match value::read(type_url, value, false) {
            Plain::Json(text) => json::normal(text),
            _ => None,
        };
        let mut hasher = Xxh3::new();
        hasher.update(type_url.as_bytes());
        hasher.update(&[0, u8::from(normal.is_some())]);
        hasher.update(normal.as_ref().map_or(value, String::as_bytes));
        let print = Print { exact: Some(hasher.digest128()), packed: None, of_type: None };
        Hashed { print, depth: 0, flat: None, is_default: false }
    }

    /// A field of a message; `None` if the value is no message with such a part.
    pub(super) fn field(path: &FieldPath, type_url: &str, value: &[u8]) -> Option<Hashed> {
        let hashes = path.hash(type_url, value).ok()?;
        Some(Hashed {
            print: Print {
                exact: Some(hashes.exact),
                packed: hashes.packed,
                of_type: hashes.of_type,
            },
            depth: path.depth() as u8,
            flat: hashes.flat,
            is_default: hashes.is_default,
        })
    }

    /// Whether a member has the same part under another key, where the path may be another.
    pub(super) fn equals(&self, other: &Hashed) -> bool {
        if self.depth == other.depth {
            return self.print.common(other.print).is_some();
        }
        // A plain value is no list, so the field that it is compared with is none either.
        let is_plain = |part: &Hashed| matches!(part.print.of_type, Some(FieldType::Plain(_)));
        let are_defaults =
            self.is_default && other.is_default && (is_plain(self) || is_plain(other));
        let are_same = self.flat.is_some() && self.flat == other.flat;
        (are_same || are_defaults) && self.print.may_have_type_of(other.print)
    }
}
