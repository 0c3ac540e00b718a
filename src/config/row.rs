//! One row of the table of settings: its type and bounds, and how it reads and writes its field of
//! [`Settings`].

use std::ffi::CStr;
use std::time::Duration;

use super::parse::{self, Parsed};
use super::settings::Settings;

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
}

/// Reads and writes one field of [`Settings`].
#[derive(Clone, Copy)]
pub(super) enum Access {
    Integer(fn(&mut Settings) -> &mut usize),
    Size(fn(&mut Settings) -> &mut usize),
    Duration(fn(&mut Settings) -> &mut Duration),
    /// "on" or "off".
    Switch(fn(&mut Settings) -> &mut bool),
    Choice(fn(&Settings) -> &'static str, fn(&mut Settings, &str) -> bool),
    Text(fn(&Settings) -> String, fn(&mut Settings, &str) -> Parsed<()>),
    List(fn(&Settings) -> String, fn(&mut Settings, &str) -> Parsed<()>),
}

/// One setting.
pub struct Setting {
    /// Name.
    pub name: &'static CStr,
    /// The smallest unit of a duration or size; otherwise empty.
    pub unit: &'static CStr,
    /// Default value, as text.
    pub default: &'static CStr,
    /// Allowed values. Numbers: "min..max". Choices: the words, separated by spaces. Otherwise a
    /// description, or empty.
    pub bounds: &'static CStr,
    /// Purpose, meaning of zero, cost of raising and lowering it.
    pub text: &'static CStr,
    /// Whether the setting can change while the node is open.
    pub live: bool,
    /// Whether the value is never shown.
    pub secret: bool,
    pub(super) access: Access,
}

impl Setting {
    /// The form of the value.
    pub fn kind(&self) -> Type {
        match self.access {
            Access::Integer(_) => Type::Integer,
            Access::Size(_) => Type::Size,
            Access::Duration(_) => Type::Duration,
            Access::Choice(..) | Access::Switch(_) => Type::Choice,
            Access::Text(..) => Type::Text,
            Access::List(..) => Type::List,
        }
    }

    /// Name.
    pub fn name(&self) -> &'static str {
        self.name.to_str().unwrap_or("")
    }

    pub(super) fn bounds(&self) -> &'static str {
        self.bounds.to_str().unwrap_or("")
    }

    /// The value in `settings`, also if it is secret.
    pub(super) fn read(&self, settings: &Settings) -> String {
        // Numbers have one accessor, which needs a mutable reference; reads are rare enough for a
        // copy.
        match self.access {
            Access::Integer(field) => field(&mut settings.clone()).to_string(),
            Access::Size(field) => parse::show_size(*field(&mut settings.clone()) as u64),
            Access::Duration(field) => parse::show_duration(*field(&mut settings.clone())),
            Access::Switch(field) => {
                if *field(&mut settings.clone()) { "on" } else { "off" }.into()
            }
            Access::Choice(get, _) => get(settings).into(),
            Access::Text(get, _) | Access::List(get, _) => get(settings),
        }
    }

    /// Sets the value; a failure changes nothing.
    pub(super) fn write(&self, settings: &mut Settings, value: &str) -> Parsed<()> {
        match self.access {
            Access::Integer(field) => {
                let bare = |text: &str| text.parse::<u64>().ok();
                *field(settings) = self.within(value, "a whole number", bare)?;
            }
            Access::Size(field) => {
                *field(settings) =
                    self.within(value, "a size (as 1400, 64KiB, 16MiB, 10MB)", parse::size)?;
            }
            Access::Duration(field) => {
                let what = "a duration (as 300ms, 1.5s, 10m, 2h; without a unit, whole ms)";
                let millis = |text: &str| u64::try_from(parse::duration(text)?.as_millis()).ok();
                *field(settings) = Duration::from_millis(self.within(value, what, millis)?);
            }
            Access::Switch(field) => match parse::word(value).as_str() {
                "on" => *field(settings) = true,
                "off" => *field(settings) = false,
                _ => return Err(format!("is none of: {}", self.bounds())),
            },
            Access::Choice(_, set) => {
                if !set(settings, &parse::word(value)) {
                    return Err(format!("is none of: {}", self.bounds()));
                }
            }
            Access::Text(_, set) | Access::List(_, set) => set(settings, value)?,
        }
        Ok(())
    }

    /// Reads a number with `read` and checks the bounds.
    fn within<T: TryFrom<u64>>(
        &self,
        value: &str,
        what: &str,
        read: impl Fn(&str) -> Option<u64>,
    ) -> Parsed<T> {
        let bounds = self.bounds();
        let (min, max) = bounds.split_once("..").unwrap_or((bounds, bounds));
        let number =
            read(value.trim()).ok_or_else(|| format!("is not {what} of {min} to {max}"))?;
        let inside =
            read(min).is_none_or(|min| number >= min) && read(max).is_none_or(|max| number <= max);
        T::try_from(number)
            .ok()
            .filter(|_| inside)
            .ok_or_else(|| format!("is not within {min} to {max}"))
    }
}
