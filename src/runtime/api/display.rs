//! `Display` of the public types: one line for people.

use std::fmt::{self, Display, Formatter};

use crate::config::{Profile, RosterRule};
use crate::error::{ErrorKind, Status};
use crate::model::event::Level;
use crate::model::{Ban, Cause, MemberStatus, NodeState, SealMode};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::event::Event;
use crate::runtime::api::member::Member;
use crate::runtime::api::value::Value;
use crate::store::merge::Merge;

/// Name of a variant without fields in snake case, as settings and the command write it.
fn word(variant: impl fmt::Debug) -> String {
    let mut word = String::new();
    for c in format!("{variant:?}").chars() {
        if c.is_uppercase() && !word.is_empty() {
            word.push('_');
        }
        word.push(c.to_ascii_lowercase());
    }
    word
}

macro_rules! as_words {
    ($($type:ty),*) => {
        $(/// Writes the name of the variant in snake case.
        impl Display for $type {
            fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
                f.pad(&word(self))
            }
        })*
    };
}

as_words!(Cause, ErrorKind, Level, MemberStatus, Merge, NodeState, Profile, SealMode, Status);
as_words!(RosterRule);

/// Writes texts, JSON, numbers and booleans as they are. Of bytes and messages it writes the size.
impl Display for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Value::Text(text) | Value::Json(text) => text.fmt(f),
            Value::Bool(value) => value.fmt(f),
            Value::Int(value) => value.fmt(f),
            Value::Double(value) => value.fmt(f),
            Value::Bytes(bytes) => f.pad(&format!("({} bytes)", bytes.len())),
            Value::Message { type_url, bytes } => {
                f.pad(&format!("({}, {} bytes)", Line(type_url), bytes.len()))
            }
        }
    }
}

/// A text of another member, which must not break the line or steer a terminal.
struct Line<'a>(&'a str);

impl Display for Line<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|c| match c {
            '"' | '\'' | '\\' => write!(f, "{c}"),
            _ => write!(f, "{}", c.escape_debug()),
        })
    }
}

/// Writes `db1/4242 (ID) at 10.0.0.7:4711`.
impl Display for Member {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (id, address) = (Line(self.id()), self.address());
        match self.name() {
            "" => f.pad(&format!("{id} at {address}")),
            name => f.pad(&format!("{} ({id}) at {address}", Line(name))),
        }
    }
}

/// Writes `load of ID = 0.7`, with control characters escaped.
impl Display for Entry {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", Line(self.key()), Line(self.member()))?;
        self.value().map_or(Ok(()), |value| write!(f, " = {}", Line(&value.to_string())))
    }
}

/// Writes `ID, banned by ID: disk full`.
impl Display for Ban {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}, banned by {}", Line(&self.member), Line(&self.by))?;
        if self.reason.is_empty() { Ok(()) } else { write!(f, ": {}", Line(&self.reason)) }
    }
}

/// Writes the [name](Event::name), and what the event is about.
impl Display for Event {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        match self {
            Event::EntryRefused { member, key, reason } => {
                write!(f, ": {} of {member}: {}", Line(key), Line(reason))
            }
            Event::NodeState { state, reason } if reason.is_empty() => write!(f, ": {state}"),
            Event::NodeState { state, reason } => write!(f, ": {state}: {}", Line(reason)),
            Event::Topology { members, .. } => write!(f, ": {members} present"),
            Event::Log { level, text, .. } => write!(f, ": {level}: {}", Line(text)),
            Event::Warning(error) | Event::Closed(error) => {
                write!(f, ": {}", Line(error.message()))
            }
            _ => match (self.entry(), self.member()) {
                (Some(entry), _) => write!(f, ": {entry}"),
                (_, Some(member)) => write!(f, ": {member}"),
                _ => Ok(()),
            },
        }
    }
}
