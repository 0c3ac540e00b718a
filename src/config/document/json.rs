//! Converts JSON to a tree. Comments and trailing commas are allowed, as in `appsettings.json`.

use jsonc_parser::common::Ranged;
use jsonc_parser::tokens::Token;
use jsonc_parser::{CollectOptions, ParseOptions, Scanner, ScannerOptions, ast, parse_to_ast};

use super::tree::{Lines, Node, Value, check_depth, error_at};
use crate::error::Result;

/// Returns `None` for an empty file.
pub(super) fn parse(text: &str) -> Result<Option<Node>> {
    let lines = Lines::of(text);
    check_nesting(text, &lines)?;
    let options = ParseOptions { allow_missing_commas: false, ..ParseOptions::default() };
    let parsed = parse_to_ast(text, &CollectOptions::default(), &options).map_err(|error| {
        error_at(lines.at(error.range().start), format!("invalid JSON: {}", error.kind()))
    })?;
    Ok(parsed.value.map(|root| convert(&root, root.start(), &lines)))
}

/// The parser is recursive, and its own limit is too high for a small stack.
fn check_nesting(text: &str, lines: &Lines) -> Result<()> {
    let (mut scanner, mut depth) = (Scanner::new(text, &ScannerOptions::default()), 0usize);
    while let Ok(Some(token)) = scanner.scan() {
        match token {
            Token::OpenBrace | Token::OpenBracket => depth += 1,
            Token::CloseBrace | Token::CloseBracket => depth = depth.saturating_sub(1),
            _ => continue,
        }
        check_depth(depth, lines.at(scanner.token_start()))?;
    }
    Ok(())
}

fn convert(value: &ast::Value, offset: usize, lines: &Lines) -> Node {
    let item = |item: &ast::Value| convert(item, item.start(), lines);
    let entry = |entry: &ast::ObjectProp| {
        (entry.name.as_str().into(), convert(&entry.value, entry.name.start(), lines))
    };
    let value = match value {
        ast::Value::NullKeyword(_) => Value::Null,
        ast::Value::StringLit(text) => Value::scalar(&*text.value),
        ast::Value::NumberLit(number) => Value::scalar(number.value),
        ast::Value::BooleanLit(boolean) => Value::scalar(boolean.value.to_string()),
        ast::Value::Array(array) => Value::List(array.elements.iter().map(item).collect()),
        ast::Value::Object(object) => Value::Map(object.properties.iter().map(entry).collect()),
    };
    value.at(lines.at(offset))
}
