//! What the table knows of a setting apart from its value: names, bounds and texts.

use std::ffi::CStr;

use super::profile::Profile;

/// The form of a setting's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    /// Any text.
    Text,
    /// Items separated by commas.
    List,
    /// A whole number.
    Integer,
    /// Numbers with units: ms, s, m, h, d. Without a unit: milliseconds.
    Duration,
    /// A number with a unit: KiB, MiB, GiB, kB, MB, GB. Without a unit: bytes.
    Size,
    /// One of the words in the bounds.
    Choice,
}

impl Type {
    /// Name of the type.
    pub fn name(self) -> &'static CStr {
        match self {
            Type::Text => c"text",
            Type::List => c"list",
            Type::Integer => c"integer",
            Type::Duration => c"duration",
            Type::Size => c"size",
            Type::Choice => c"choice",
        }
    }

    /// The smallest unit of a duration or size; otherwise empty.
    pub fn unit(self) -> &'static CStr {
        match self {
            Type::Duration => c"ms",
            Type::Size => c"bytes",
            Type::Text | Type::List | Type::Integer | Type::Choice => c"",
        }
    }
}

/// One setting.
#[derive(Clone, Copy)]
pub struct Setting {
    /// Place in the table, and index in the C interface.
    pub index: usize,
    /// Name.
    pub name: &'static CStr,
    /// Default value, as text.
    pub default: &'static CStr,
    /// Allowed values. Numbers: "min..max". Choices: the words, separated by spaces. Otherwise a
    /// description.
    pub bounds: &'static CStr,
    /// Purpose, meaning of zero, cost of raising and lowering it.
    pub text: &'static CStr,
    /// Whether the setting can change while the node is open.
    pub live: bool,
    /// Whether the value is never shown.
    pub secret: bool,
    pub(super) kind: Type,
    /// The profiles that have another default, each with that.
    pub(super) profiles: &'static [(Profile, &'static str)],
}

impl Setting {
    /// The form of the value.
    pub fn kind(&self) -> Type {
        self.kind
    }

    /// Name.
    pub fn name(&self) -> &'static str {
        self.name.to_str().unwrap_or("")
    }

    /// The default value with a profile, as text.
    pub fn default_with(&self, profile: Profile) -> &'static str {
        let own = self.profiles.iter().find(|(of, _)| *of == profile);
        own.map_or(self.default.to_str().unwrap_or(""), |(_, default)| default)
    }
}

/// A section of the documentation.
pub struct Group {
    /// Its heading.
    pub title: &'static str,
    /// The indexes of its settings, in the order of the page.
    pub indexes: &'static [usize],
}
