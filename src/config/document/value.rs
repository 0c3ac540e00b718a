//! Converts a value in a config file to the text that `Config::set` takes.

use zeroize::Zeroizing;

use super::tree::{Entry, Node, Value};
use crate::config::parse::{self, Parsed};
use crate::config::table::{Setting, Type};
use crate::config::text::secret;
use crate::config::text::value::{Variables, variable};
use crate::config::{VALUE_LEN_MAX, shown_name};

type Text = Zeroizing<String>;

/// Expands `${NAME}` if there are `variables`. An error never contains a secret.
pub(super) fn text(row: &Setting, node: &Node, variables: Option<Variables>) -> Parsed<Text> {
    let tag = |(name, node): &Entry| match name.contains('=') {
        true => Err("has a tag name that contains =".into()),
        false => Ok(format!("{name}={}", *scalar(node, variables)?).into()),
    };
    let text = match &*node.value {
        Value::List(items) if row.kind() == Type::List => {
            join(&mut items.iter().map(|item| scalar(item, variables)))?
        }
        Value::Map(entries) if row.name() == "tags" => join(&mut entries.iter().map(tag))?,
        Value::Scalar(text) if row.name() == "secret" && variables.is_some() => {
            secret::expand(text.trim_end_matches(['\r', '\n']), variables)?
        }
        _ => scalar(node, variables)?,
    };
    // Most programs read such a number as seconds, but our settings files read milliseconds.
    match parse::unitless(&text).filter(|_| row.kind() == Type::Duration) {
        Some(number) => Err(format!("{number} has no unit; write \"{number}s\" or \"{number}ms\"")),
        None => Ok(text),
    }
}

fn join(items: &mut dyn Iterator<Item = Parsed<Text>>) -> Parsed<Text> {
    let mut list = Text::default();
    for (index, item) in items.enumerate() {
        let item = item?;
        if item.contains(',') {
            return Err(format!("has a comma in item {}, which is not allowed", index + 1));
        }
        append(&mut list, if index == 0 { "" } else { "," })?;
        append(&mut list, &item)?;
    }
    Ok(list)
}

fn scalar(node: &Node, variables: Option<Variables>) -> Parsed<Text> {
    match (&*node.value, variables) {
        // Multi-line strings end with a line break.
        (Value::Scalar(text), Some(_)) => expand(text.trim_end_matches(['\r', '\n']), variables),
        (Value::Scalar(text), None) => Ok(text.clone()),
        (Value::Null, _) => Err("has a null item; write \"\" for an empty string".into()),
        (Value::List(_), _) => Err("has a list where a string or number is expected".into()),
        (Value::Map(_), _) => Err("has a map where a string or number is expected".into()),
        (Value::Tagged(tag), _) => Err(format!(
            "has the unsupported YAML tag {}; write ${{NAME}} for an environment variable",
            shown_name(tag)
        )),
    }
}

/// Replaces `${NAME}` and `${NAME:-default}`. As in Compose and Terraform, `$${` is a literal `${`.
fn expand(mut text: &str, variables: Option<Variables>) -> Parsed<Text> {
    let mut value = Text::default();
    while let Some((before, rest)) = text.split_once("${") {
        append(&mut value, before)?;
        if before.ends_with('$') {
            value.push('{');
            text = rest;
        } else {
            let (reference, after) = rest.split_once('}').ok_or("has a ${ without its }")?;
            append(&mut value, &variable(reference, variables)?)?;
            text = after;
        }
    }
    append(&mut value, text).map(|()| value)
}

fn append(value: &mut String, text: &str) -> Parsed<()> {
    if value.len() + text.len() > VALUE_LEN_MAX {
        return Err(format!("is longer than {VALUE_LEN_MAX} bytes"));
    }
    value.push_str(text);
    Ok(())
}
