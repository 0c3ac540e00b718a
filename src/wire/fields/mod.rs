//! Parts of protobuf messages, named by field numbers: `1.3` is field 3 of the message in field 1.
//!
//! The library does not know the schemas of hosts, and many bytes have several readings. Two
//! records of one field are a list, or a value that replaces another, or a message in two pieces.
//! No record is a default value, or an empty list, or a field that is not set. So two parts get the
//! same hash only if they are equal in every reading: each message on the path comes equally often,
//! and has the same records of the field.

#[cfg(test)]
mod tests;

use xxhash_rust::xxh3::Xxh3;

use crate::wire::codec::{Decoded, Malformed, Put};
use crate::wire::records::{Content, records};
use crate::wire::value;

/// Maximum number of field numbers in a path.
pub const PATH_MAX: usize = 16;

/// The highest field number of protobuf.
const FIELD_MAX: u32 = (1 << 29) - 1;

/// The place of a field in a message: the numbers of the fields that lead to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldPath(Vec<u32>);

/// What is certain about the type of a field. Fields of two different types are never equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FieldType {
    /// The content of a plain value of this [kind](value::Plain::kind).
    Plain(i32),
    /// A list of varints.
    Varints,
    /// A list of numbers of 4 bytes.
    Fixed32s,
    /// A list of numbers of 8 bytes.
    Fixed64s,
}

/// The hashes of the part of a message that a path names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldHashes {
    /// Hash of the records and of the messages around them. Independent of field numbers and of the
    /// message's type.
    pub exact: u128,
    /// Hash of type name, path, and the records with their numbers packed. Packed numbers look like
    /// a text, so only the same field of the same type proves that they are numbers. `None` for a
    /// value without a type.
    pub packed: Option<u128>,
    /// Hash of the records alone, to compare paths of different lengths. `None` if the list would
    /// lose something: a message without the field, or which records belong to which message.
    pub flat: Option<u128>,
    /// Whether the field has its default value, provided that no field of the path is repeated.
    pub is_default: bool,
    /// The type, if it is certain.
    pub of_type: Option<FieldType>,
}

/// A step of the walk along a path.
enum Step<'a> {
    /// A message on the path begins.
    Enter,
    /// That message ends.
    Leave,
    /// A record of the field.
    Record(Content<'a>),
}

impl FieldPath {
    /// The path in a text such as `3` or `1.3`; `None` if it is not one.
    pub fn parse(text: &str) -> Option<FieldPath> {
        let number = |part: &str| {
            let is_number = part.bytes().all(|b| b.is_ascii_digit());
            part.parse().ok().filter(|n| is_number && (1..=FIELD_MAX).contains(n))
        };
        let path: Vec<u32> = text.split('.').map(number).collect::<Option<_>>()?;
        (path.len() <= PATH_MAX).then_some(FieldPath(path))
    }

    /// Number of field numbers.
    pub fn depth(&self) -> usize {
        self.0.len()
    }

    /// The hashes of the part of a value.
    ///
    /// # Errors
    /// The value is no message with such a part.
    pub fn hash(&self, type_url: &str, message: &[u8]) -> Decoded<FieldHashes> {
        if type_url == value::type_url::JSON {
            return Err(Malformed);
        }
        let name = value::type_name(type_url);
        let (mut steps, mut fields) = (Vec::new(), Vec::new());
        walk(message, &self.0, &mut steps, &mut fields)?;
        let is_single = is_single(name, &self.0);
        if is_single {
            // The last record replaces the others, and a default value is as good as none.
            let last = steps.pop().filter(|step| !matches!(step, Step::Record(c) if is_default(c)));
            steps = Vec::from_iter(last);
            fields = vec![steps.len()];
        }
        let exact = hash_steps(&steps)?;
        let has_list = fields.iter().any(|records| *records > 1);
        let numbers = if has_list { type_of_numbers(&steps) } else { None };
        let packed = if numbers.is_some() { hash_packed(&steps)? } else { exact };
        let plain = value::read(type_url, message, false);
        let is_plain = is_single && is_wrapper(name);
        Ok(FieldHashes {
            exact,
            packed: (!name.is_empty()).then(|| self.hash_with_place(name, packed)),
            flat: match fields[..] {
                _ if self.depth() == 1 => Some(exact),
                [records] if records > 0 => Some(hash_flat(&steps)?),
                _ if fields.iter().all(|records| *records == 1) => Some(hash_flat(&steps)?),
                _ => None,
            },
            is_default: matches!(fields[..], [] | [0]),
            of_type: if is_plain { Some(FieldType::Plain(plain.kind())) } else { numbers },
        })
    }

    fn hash_with_place(&self, name: &str, hash: u128) -> u128 {
        let mut hasher = Xxh3::new();
        hasher.update(&hash.to_le_bytes());
        hash_bytes(&mut hasher, 0, name.as_bytes());
        self.0.iter().for_each(|number| hasher.update(&number.to_le_bytes()));
        hasher.digest128()
    }
}

/// The [exact](FieldHashes::exact) hash of a part that is this integer.
pub fn hash_of_integer(number: u64) -> u128 {
    let mut hasher = Xxh3::new();
    if number != 0 {
        hash_bytes(&mut hasher, mark::VARINT, &number.to_le_bytes());
    }
    hasher.digest128()
}

/// Whether the path is known to name one number or text, for which "not set" means the default.
fn is_single(type_name: &str, path: &[u32]) -> bool {
    match type_name {
        "google.protobuf.Duration" | "google.protobuf.Timestamp" | "google.protobuf.Any" => {
            matches!(path, [1 | 2])
        }
        _ => path == [1] && (type_name == "cluster.ClusterTopology" || is_wrapper(type_name)),
    }
}

fn is_wrapper(type_name: &str) -> bool {
    let wrapped = type_name.strip_prefix("google.protobuf.").and_then(|n| n.strip_suffix("Value"));
    wrapped.is_some_and(|wrapped| {
        ["String", "Bytes", "Bool", "Int32", "Int64", "UInt32", "UInt64", "Float", "Double"]
            .contains(&wrapped)
    })
}

fn is_default(content: &Content<'_>) -> bool {
    matches!(
        content,
        Content::Varint(0) | Content::Fixed64(0) | Content::Fixed32(0) | Content::Bytes([])
    )
}

/// Finds the records at `path` and the messages around them, in their order. `fields` gets the
/// number of records in each innermost message.
fn walk<'a>(
    message: &'a [u8],
    path: &[u32],
    steps: &mut Vec<Step<'a>>,
    fields: &mut Vec<usize>,
) -> Decoded<()> {
    let Some((wanted, rest)) = path.split_first() else { return Ok(()) };
    let before = steps.len();
    for record in records(message) {
        match record? {
            (number, _) if number != *wanted => {}
            (_, content) if rest.is_empty() => steps.push(Step::Record(content)),
            (_, Content::Bytes(inner) | Content::Group(inner)) => {
                steps.push(Step::Enter);
                walk(inner, rest, steps, fields)?;
                steps.push(Step::Leave);
            }
            _ => return Err(Malformed),
        }
    }
    if rest.is_empty() {
        fields.push(steps.len() - before);
    }
    Ok(())
}

/// The type of the field, if some records are numbers and all others can be such numbers, packed.
fn type_of_numbers(steps: &[Step<'_>]) -> Option<FieldType> {
    let type_of = |content: &Content<'_>| match content {
        Content::Varint(_) => Some(FieldType::Varints),
        Content::Fixed32(_) => Some(FieldType::Fixed32s),
        Content::Fixed64(_) => Some(FieldType::Fixed64s),
        Content::Bytes(_) | Content::Group(_) => None,
    };
    let found = contents(steps).find_map(type_of)?;
    let fits = |content: &Content<'_>| match (content, found) {
        (Content::Bytes(bytes), FieldType::Varints) => bytes.last().is_none_or(|last| *last < 0x80),
        (Content::Bytes(bytes), FieldType::Fixed32s) => bytes.len() % 4 == 0,
        (Content::Bytes(bytes), FieldType::Fixed64s) => bytes.len() % 8 == 0,
        _ => type_of(content) == Some(found),
    };
    contents(steps).all(fits).then_some(found)
}

fn contents<'a>(steps: &'a [Step<'a>]) -> impl Iterator<Item = &'a Content<'a>> {
    steps.iter().filter_map(|step| match step {
        Step::Record(content) => Some(content),
        Step::Enter | Step::Leave => None,
    })
}

/// The first byte of each piece of a hash's input.
mod mark {
    pub(super) const ENTER: u8 = 1;
    pub(super) const LEAVE: u8 = 2;
    pub(super) const VARINT: u8 = 3;
    pub(super) const FIXED: u8 = 4;
    pub(super) const BYTES: u8 = 5;
    pub(super) const GROUP: u8 = 6;
    pub(super) const NUMBER: u8 = 7;
}

fn hash_steps(steps: &[Step<'_>]) -> Decoded<u128> {
    let mut hasher = Xxh3::new();
    steps.iter().try_for_each(|step| hash_step(&mut hasher, step))?;
    Ok(hasher.digest128())
}

/// The hash that the records have at a path of one number.
fn hash_flat(steps: &[Step<'_>]) -> Decoded<u128> {
    let mut hasher = Xxh3::new();
    contents(steps).try_for_each(|content| hash_content(&mut hasher, content))?;
    Ok(hasher.digest128())
}

/// The hash that the steps have if an encoder packs the numbers of each message into one record.
fn hash_packed(steps: &[Step<'_>]) -> Decoded<u128> {
    let (mut hasher, mut packed) = (Xxh3::new(), Vec::new());
    let flush = |hasher: &mut Xxh3, packed: &mut Vec<u8>| {
        if !packed.is_empty() {
            hash_bytes(hasher, mark::BYTES, packed);
            packed.clear();
        }
    };
    for step in steps {
        match step {
            Step::Record(Content::Varint(number)) => packed.put_varint(*number),
            Step::Record(Content::Fixed64(number)) => packed.extend(number.to_le_bytes()),
            Step::Record(Content::Fixed32(number)) => packed.extend(number.to_le_bytes()),
            Step::Record(Content::Bytes(bytes)) => packed.extend_from_slice(bytes),
            _ => {
                flush(&mut hasher, &mut packed);
                hash_step(&mut hasher, step)?;
            }
        }
    }
    flush(&mut hasher, &mut packed);
    Ok(hasher.digest128())
}

fn hash_step(hasher: &mut Xxh3, step: &Step<'_>) -> Decoded<()> {
    match step {
        Step::Enter => hasher.update(&[mark::ENTER]),
        Step::Leave => hasher.update(&[mark::LEAVE]),
        Step::Record(content) => hash_content(hasher, content)?,
    }
    Ok(())
}

fn hash_content(hasher: &mut Xxh3, content: &Content<'_>) -> Decoded<()> {
    match content {
        Content::Varint(number) => hash_bytes(hasher, mark::VARINT, &number.to_le_bytes()),
        Content::Fixed64(number) => hash_bytes(hasher, mark::FIXED, &number.to_le_bytes()),
        Content::Fixed32(number) => hash_bytes(hasher, mark::FIXED, &number.to_le_bytes()),
        // A message cannot be told from a text, in which every byte counts.
        Content::Bytes(bytes) => hash_bytes(hasher, mark::BYTES, bytes),
        Content::Group(message) => {
            let mut all = records(message).collect::<Decoded<Vec<_>>>()?;
            // Stable, because the order within a repeated field counts.
            all.sort_by_key(|(number, _)| *number);
            hash_bytes(hasher, mark::GROUP, &all.len().to_le_bytes());
            for (number, content) in &all {
                hash_bytes(hasher, mark::NUMBER, &number.to_le_bytes());
                hash_content(hasher, content)?;
            }
        }
    }
    Ok(())
}

fn hash_bytes(hasher: &mut Xxh3, mark: u8, bytes: &[u8]) {
    hasher.update(&[mark]);
    hasher.update(&(bytes.len() as u64).to_le_bytes());
    hasher.update(bytes);
}
