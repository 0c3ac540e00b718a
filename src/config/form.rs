//! The forms of settings: how each reads a value from text, checks it, and shows it.
//!
//! The *bounds* of a setting are its allowed values, as the documentation shows them. Numbers and
//! choices are checked against this very text. For other forms it only describes their check.

use std::net::SocketAddr;
use std::time::Duration;

use super::parse::{self, Parsed};
use super::row::Type;
use crate::model::Tags;
use crate::seal::app_secret::AppSecret;
use crate::seal::key::KeyRing;

/// Converts between the text and the value of a setting.
pub(super) trait Form {
    /// The type of the field in `Settings`.
    type Value;
    /// The type in the C interface and the documentation.
    const KIND: Type;
    /// Whether values are never shown to the application.
    const SECRET: bool = false;

    /// The value of a text, if it is within the bounds.
    fn read(&self, bounds: &str, text: &str) -> Parsed<Self::Value>;

    /// The text that [`Form::read`] reads as this value.
    fn show(&self, bounds: &str, value: &Self::Value) -> String;
}

/// A whole number within "min..max".
pub(super) struct Integer;

impl Form for Integer {
    type Value = usize;
    const KIND: Type = Type::Integer;

    fn read(&self, bounds: &str, text: &str) -> Parsed<usize> {
        within(bounds, text, "a whole number", |text| text.parse().ok())
    }

    fn show(&self, _: &str, value: &usize) -> String {
        value.to_string()
    }
}

/// A number of bytes within "min..max".
pub(super) struct Size;

impl Form for Size {
    type Value = usize;
    const KIND: Type = Type::Size;

    fn read(&self, bounds: &str, text: &str) -> Parsed<usize> {
        within(bounds, text, "a size (such as 1400, 64KiB, 16MiB, 10MB)", parse::size)
    }

    fn show(&self, _: &str, value: &usize) -> String {
        parse::show_size(*value as u64)
    }
}

/// A duration in whole milliseconds within "min..max".
pub(super) struct Time;

impl Form for Time {
    type Value = Duration;
    const KIND: Type = Type::Duration;

    fn read(&self, bounds: &str, text: &str) -> Parsed<Duration> {
        let what = "a duration (such as 300ms, 1.5s, 10m, 2h, or whole ms without a unit)";
        let millis = |text: &str| u64::try_from(parse::duration(text)?.as_millis()).ok();
        within(bounds, text, what, millis).map(Duration::from_millis)
    }

    fn show(&self, _: &str, value: &Duration) -> String {
        parse::show_duration(*value)
    }
}

/// Reads a number and both bounds with `read`, and compares them.
fn within<T: TryFrom<u64>>(
    bounds: &str,
    text: &str,
    what: &str,
    read: fn(&str) -> Option<u64>,
) -> Parsed<T> {
    let (min, max) = bounds.split_once("..").expect("the bounds of a number are min..max");
    let bound = |text| read(text).expect("bounds have the form of their setting");
    let number = read(text.trim()).ok_or_else(|| format!("is not {what} from {min} to {max}"))?;
    T::try_from(number)
        .ok()
        .filter(|_| (bound(min)..=bound(max)).contains(&number))
        .ok_or_else(|| format!("is outside the range {min} to {max}"))
}

/// One of the words in the bounds. Has their values, in the same order.
pub(super) struct Choice<T: 'static>(pub &'static [T]);

impl<T: Copy + PartialEq> Choice<T> {
    fn pairs<'a>(&self, bounds: &'a str) -> impl Iterator<Item = (&'a str, T)> {
        bounds.split(' ').zip(self.0.iter().copied())
    }
}

impl<T: Copy + PartialEq> Form for Choice<T> {
    type Value = T;
    const KIND: Type = Type::Choice;

    fn read(&self, bounds: &str, text: &str) -> Parsed<T> {
        let given = parse::word(text);
        let found = self.pairs(bounds).find(|(word, _)| *word == given);
        found.map(|(_, value)| value).ok_or_else(|| format!("is not one of: {bounds}"))
    }

    fn show(&self, bounds: &str, value: &T) -> String {
        let found = self.pairs(bounds).find(|(_, of)| of == value);
        found.expect("a choice has a word for each value").0.into()
    }
}

/// The choice "on off".
pub(super) struct Switch;

impl Form for Switch {
    type Value = bool;
    const KIND: Type = Type::Choice;

    fn read(&self, bounds: &str, text: &str) -> Parsed<bool> {
        Choice(&[true, false]).read(bounds, text)
    }

    fn show(&self, bounds: &str, value: &bool) -> String {
        Choice(&[true, false]).show(bounds, value)
    }
}

/// A text, and the function that checks it.
pub(super) struct Text(pub fn(&str) -> Parsed<String>);

/// A text whose method in `Config` also takes the standard library's types of addresses.
pub(super) use Text as Address;

impl Form for Text {
    type Value = String;
    const KIND: Type = Type::Text;

    fn read(&self, _: &str, text: &str) -> Parsed<String> {
        self.0(text)
    }

    fn show(&self, _: &str, value: &String) -> String {
        value.clone()
    }
}

/// Tags, as name=value,name=value.
pub(super) struct TagList;

impl Form for TagList {
    type Value = Tags;
    const KIND: Type = Type::List;

    fn read(&self, _: &str, text: &str) -> Parsed<Tags> {
        parse::tags(text)
    }

    fn show(&self, _: &str, value: &Tags) -> String {
        parse::show_tags(value)
    }
}

/// Seeds, each as a text for `SeedSource::parse`.
pub(super) struct SeedList;

impl Form for SeedList {
    type Value = Vec<String>;
    const KIND: Type = Type::List;

    fn read(&self, _: &str, text: &str) -> Parsed<Vec<String>> {
        parse::seeds(text)
    }

    fn show(&self, _: &str, value: &Vec<String>) -> String {
        value.join(",")
    }
}

/// IP addresses with ports.
pub(super) struct AddressList;

impl Form for AddressList {
    type Value = Vec<SocketAddr>;
    const KIND: Type = Type::List;

    fn read(&self, _: &str, text: &str) -> Parsed<Vec<SocketAddr>> {
        parse::addresses(text)
    }

    fn show(&self, _: &str, value: &Vec<SocketAddr>) -> String {
        value.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    }
}

/// Secret keys.
pub(super) struct KeyList;

impl Form for KeyList {
    type Value = KeyRing;
    const KIND: Type = Type::List;
    const SECRET: bool = true;

    fn read(&self, _: &str, text: &str) -> Parsed<KeyRing> {
        parse::keys(text)
    }

    fn show(&self, _: &str, value: &KeyRing) -> String {
        value.to_text()
    }
}

/// An application's secret.
pub(super) struct SecretText;

impl Form for SecretText {
    type Value = AppSecret;
    const KIND: Type = Type::Text;
    const SECRET: bool = true;

    fn read(&self, _: &str, text: &str) -> Parsed<AppSecret> {
        AppSecret::parse(text)
    }

    fn show(&self, _: &str, value: &AppSecret) -> String {
        value.expose().to_owned()
    }
}
