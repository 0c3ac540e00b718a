//! Converts TOML to a tree.

use ::toml::de::{DeTable, DeValue};
use toml_parser::Source;
use toml_parser::lexer::TokenKind;

use super::tree::{Lines, Node, Value, check_depth, error_at};
use crate::error::Result;

pub(super) fn parse(text: &str) -> Result<Node> {
    let lines = Lines::of(text);
    check_nesting(text, &lines)?;
    let table = DeTable::parse(text).map_err(|error| {
        // The error's `Display` quotes the line, which may contain a secret.
        let line = lines.at(error.span().map_or(0, |span| span.start));
        error_at(line, format!("invalid TOML: {}", error.message()))
    })?;
    convert(&DeValue::Table(table.into_inner()), 0, &lines, 0)
}

/// The parser limits brackets and dotted keys separately, so `{a.a.a = {a.a.a = ...}}` can be
/// thousands of levels deep. Dropping such a table would overflow a small stack.
fn check_nesting(text: &str, lines: &Lines) -> Result<()> {
    let (mut open, mut depth) = (Vec::<usize>::new(), 0);
    for token in Source::new(text).lex() {
        match token.kind() {
            TokenKind::Dot => depth += 1,
            TokenKind::LeftSquareBracket | TokenKind::LeftCurlyBracket => {
                depth += 1;
                open.push(depth);
            }
            TokenKind::RightSquareBracket | TokenKind::RightCurlyBracket => {
                depth = open.pop().map_or(0, |inside| inside - 1);
            }
            TokenKind::Comma => depth = open.last().copied().unwrap_or(0),
            TokenKind::Newline if open.is_empty() => depth = 0,
            _ => continue,
        }
        check_depth(depth, lines.at(token.span().start()))?;
    }
    Ok(())
}

fn convert(value: &DeValue, offset: usize, lines: &Lines, depth: usize) -> Result<Node> {
    let line = lines.at(offset);
    check_depth(depth, line)?;
    let value = match value {
        DeValue::String(text) => Value::scalar(&**text),
        DeValue::Integer(number) => Value::scalar(
            i128::from_str_radix(number.as_str(), number.radix())
                .map_or_else(|_| number.to_string(), |number| number.to_string()),
        ),
        DeValue::Float(number) => Value::scalar(number.as_str()),
        DeValue::Boolean(is_true) => Value::scalar(is_true.to_string()),
        DeValue::Datetime(time) => Value::scalar(time.to_string()),
        DeValue::Array(array) => {
            let mut items = Vec::new();
            for item in array.iter() {
                items.push(convert(item.get_ref(), item.span().start, lines, depth + 1)?);
            }
            Value::List(items)
        }
        DeValue::Table(table) => {
            let mut entries = Vec::new();
            for (key, item) in table {
                let node = convert(item.get_ref(), key.span().start, lines, depth + 1)?;
                entries.push((key.get_ref().as_ref().into(), node));
            }
            Value::Map(entries)
        }
    };
    Ok(value.at(line))
}
