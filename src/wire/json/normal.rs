//! The *normal form* of JSON: equal values have the same text, however a host has written them.
//!
//! It has no spaces, the shortest escapes, sorted names, and one spelling of each number. Numbers
//! are exact decimals, so none is rounded. A name that comes twice keeps both values in their
//! order, because parsers differ in which one they take.

use std::iter::from_fn;

use json_event_parser::JsonEvent;

use crate::wire::json::syntax::valid_events;

/// Maximum number of zeros that a normal number has in place of an exponent. So each integer of 64
/// bits is its own normal form, and `1e999999999` stays short.
const ZEROS_MAX: i128 = 20;

/// A JSON value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Item {
    /// The normal form.
    pub normal: String,
    /// The same with the numbers as they were written, if that differs.
    written: Option<String>,
}

impl Item {
    /// The text for hosts. Its numbers are as they were written, because many languages read `1`
    /// and `1.0` as different types.
    pub fn text(&self) -> &str {
        self.written.as_ref().unwrap_or(&self.normal)
    }

    /// A list or an object. Each part is an item and the text before it.
    fn joined<'a>(
        open: char,
        parts: impl Iterator<Item = (&'a str, &'a Item)> + Clone,
        close: char,
    ) -> Item {
        let join = |form: fn(&Item) -> &str| {
            let mut text = String::from(open);
            for (index, (before, item)) in parts.clone().enumerate() {
                text.extend([if index > 0 { "," } else { "" }, before, form(item)]);
            }
            text.push(close);
            text
        };
        let differs = parts.clone().any(|(_, item)| item.written.is_some());
        Item { normal: join(|item| &item.normal), written: differs.then(|| join(Item::text)) }
    }
}

/// The normal form of a text; `None` if it is no JSON.
pub fn normal(text: &str) -> Option<String> {
    Some(next_item(&mut valid_events(text)?)?.normal)
}

/// The items of a list, or any other value as a single item. Empty if the text is no JSON.
pub fn items(text: &str) -> Vec<Item> {
    let Some(mut events) = valid_events(text).map(Iterator::peekable) else { return Vec::new() };
    events.next_if_eq(&JsonEvent::StartArray);
    from_fn(|| next_item(&mut events)).collect()
}

/// The next value; `None` at the end of a list or of the text. Valid texts have few levels, which
/// bounds the recursion.
fn next_item<'a>(events: &mut impl Iterator<Item = JsonEvent<'a>>) -> Option<Item> {
    let plain = |normal| Item { normal, written: None };
    Some(match events.next()? {
        JsonEvent::Null => plain("null".into()),
        JsonEvent::Boolean(value) => plain(value.to_string()),
        JsonEvent::String(text) => plain(quoted(&text)),
        JsonEvent::Number(text) => match number(&text) {
            Some(normal) if normal != text => Item { normal, written: Some(text.into()) },
            _ => plain(text.into()),
        },
        JsonEvent::StartArray => {
            let all: Vec<Item> = from_fn(|| next_item(events)).collect();
            Item::joined('[', all.iter().map(|item| ("", item)), ']')
        }
        JsonEvent::StartObject => {
            let mut pairs = Vec::new();
            while let JsonEvent::ObjectKey(name) = events.next()? {
                pairs.push((quoted(&name) + ":", next_item(events)?));
            }
            pairs.sort_by(|a, b| a.0.cmp(&b.0));
            Item::joined('{', pairs.iter().map(|(name, item)| (name.as_str(), item)), '}')
        }
        JsonEvent::EndArray | JsonEvent::EndObject | JsonEvent::ObjectKey(_) => return None,
    })
}

/// The normal form of a valid number; `None` if its exponent exceeds 64 bits.
fn number(text: &str) -> Option<String> {
    let (sign, text) = text.strip_prefix('-').map_or(("", text), |rest| ("-", rest));
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = [whole, fraction].concat();
    let padded = all.trim_start_matches('0');
    let digits = padded.trim_end_matches('0');
    if digits.is_empty() {
        return Some("0".to_owned());
    }
    // The number is `digits` times ten to this power.
    let power = i128::from(exponent.parse::<i64>().ok()?) - fraction.len() as i128
        + (padded.len() - digits.len()) as i128;
    let point = digits.len() as i128 + power;
    let zeros = |count: i128| "0".repeat(count as usize);
    Some(if power > ZEROS_MAX || point < -ZEROS_MAX {
        format!("{sign}{digits}e{power}")
    } else if power >= 0 {
        [sign, digits, &zeros(power)].concat()
    } else if point > 0 {
        let (whole, fraction) = digits.split_at(point as usize);
        [sign, whole, ".", fraction].concat()
    } else {
        [sign, "0.", &zeros(-point), digits].concat()
    })
}

/// A text as a JSON string, in its shortest form.
pub fn quoted(text: &str) -> String {
    let mut out = String::from('"');
    for c in text.chars() {
        match c {
            '"' | '\\' => out.extend(['\\', c]),
            '\0'..='\x1f' => out += &format!("\\u{:04x}", u32::from(c)),
            _ => out.push(c),
        }
    }
    out.push('"');
    out
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;
    use proptest::sample::select;
    use serde_json::Value;

    use super::*;

    /// Few values, so that two are often equal. All numbers are doubles, which serde compares.
    fn value() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            select(vec![0.0, 1.0, -1.0, 0.025, 1200.0, 1e30, 1e-30]).prop_map(Value::from),
            select(vec!["", "1", "é\n😀", "\"]"]).prop_map(Value::from),
            select(vec![Value::Null, Value::Bool(true)]),
        ];
        leaf.prop_recursive(3, 8, 3, |inner| {
            let name = select(vec!["a".to_owned(), "b".into(), "\\".into()]);
            prop_oneof![
                vec(inner.clone(), 0..3).prop_map(Value::from),
                btree_map(name, inner, 0..3).prop_map(Value::from_iter),
            ]
        })
    }

    /// Writes a value unlike serde: spaces, escapes, exponents, and the names backwards.
    fn unusual(value: &Value) -> String {
        let escaped = |text: &str| {
            let units: String = text.encode_utf16().map(|unit| format!("\\u{unit:04X}")).collect();
            format!("\"{units}\"")
        };
        match value {
            Value::Number(number) => format!("{:E}", number.as_f64().unwrap()),
            Value::String(text) => escaped(text),
            Value::Array(all) => {
                format!(" [ {} ]", Vec::from_iter(all.iter().map(unusual)).join(" ,"))
            }
            Value::Object(all) => {
                let pair = |(name, value): (&String, _)| escaped(name) + " :\n" + &unusual(value);
                format!("{{ {} }} ", Vec::from_iter(all.iter().rev().map(pair)).join(", "))
            }
            other => other.to_string(),
        }
    }

    proptest! {
        #[test]
        fn normal_forms_are_equal_exactly_for_equal_values(a in value(), b in value()) {
            let form = normal(&a.to_string()).unwrap();
            prop_assert_eq!(&form, &normal(&unusual(&a)).unwrap());
            prop_assert_eq!(form == normal(&unusual(&b)).unwrap(), a == b);
            prop_assert_eq!(&form, &normal(&form).unwrap());
        }
    }

    #[test]
    fn numbers_are_equal_exactly_within_their_row() {
        let rows: [&[&str]; 12] = [
            &["0", "-0", "0.00", "0e99999999999999999999"],
            &["1", "1.0", "1e0", "10E-1", "0.01e+2"],
            &["-1", "-1.00"],
            &["10", "1e1"],
            &["0.1", "1e-1"],
            &["0.10000000000000001"],
            &["9007199254740992", "9.007199254740992e15"],
            &["9007199254740993", "9007199254740993.0"],
            &["1000000000000000000000000000000", "1e30"],
            &["1000000000000000000000000000001"],
            &["1e999999999", "10e999999998"],
            &["1e99999999999999999999"],
        ];
        let all = || (0..).zip(rows).flat_map(|(row, texts)| texts.iter().map(move |t| (row, *t)));
        for ((row, one), (other_row, other)) in all().flat_map(|a| all().map(move |b| (a, b))) {
            assert_eq!(
                normal(one).unwrap() == normal(other).unwrap(),
                row == other_row,
                "{one} {other}"
            );
        }
    }

    #[test]
    fn repeated_name_keeps_its_values_in_order() {
        let twice = normal(r#"{"b":2,"a":0,"b":1}"#);
        assert_eq!(twice.as_deref(), Some(r#"{"a":0,"b":2,"b":1}"#));
    }

    #[test]
    fn deep_nesting_is_no_json() {
        for (open, close) in [("[", "]"), ("{\"a\":", "}")] {
            let nested = |depth| format!("{}1{}", open.repeat(depth), close.repeat(depth));
            assert_eq!(normal(&nested(100)), Some(nested(100)));
            assert_eq!((normal(&nested(100_000)), items(&nested(100_000))), (None, vec![]));
        }
    }

    #[test]
    fn items_keep_the_spelling_of_their_numbers() {
        let texts = |text| Vec::from_iter(items(text).iter().map(|item| item.text().to_owned()));
        let all = r#" [ "\u0061\u003cb", {"y": 1.0, "x" : [[], "\ud83d\ude00"]}, 2.5 ] "#;
        assert_eq!(texts(all), ["\"a<b\"", "{\"x\":[[],\"😀\"],\"y\":1.0}", "2.5"]);
        assert_eq!((texts("[]"), texts("{}"), texts("[")), (vec![], vec!["{}".into()], vec![]));
        assert_eq!(quoted("a\"\\\n"), r#""a\"\\\u000a""#);
    }
}
