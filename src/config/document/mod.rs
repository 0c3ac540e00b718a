//! Loads settings from a section of an application's TOML, YAML, JSON or `.env` file.
//!
//! Each format's module builds a [`tree`], and everything after that is the same for all formats.

mod dotenv;
mod format;
mod json;
mod lint;
mod toml;
mod tree;
mod value;
mod yaml;

use std::collections::BTreeMap;

pub use format::ConfigFormat;
use tree::{Entry, Node, Value, error_at};

use super::text::names::{bad, named, setting};
use super::text::tags;
use super::text::value::{Variables, has_placeholder};
use super::{Config, shown_name};
use crate::error::{Error, Result};

/// Maximum number of section names in an error, which must fit the buffer of a C caller.
const SECTIONS_SHOWN_MAX: usize = 6;

/// A config file, and the part of it to load.
pub(crate) struct Document<'a> {
    /// The file name for messages.
    pub name: &'a str,
    pub text: &'a str,
    pub format: ConfigFormat,
    /// A dotted path; empty for the top level.
    pub section: &'a str,
}

impl Config {
    /// Applies the settings in the file's section. A failure changes nothing.
    pub(crate) fn read_document(&mut self, file: &Document, variables: Variables) -> Result<()> {
        let mut config = self.clone();
        config.apply_document(file, variables).map_err(|error| error.within(file.name))?;
        *self = config;
        Ok(())
    }

    fn apply_document(&mut self, file: &Document, variables: Variables) -> Result<()> {
        let text = file.text.trim_start_matches('\u{feff}');
        let roots = match file.format {
            ConfigFormat::Toml => vec![toml::parse(text)?],
            ConfigFormat::Yaml => yaml::parse(text)?,
            ConfigFormat::Json => Vec::from_iter(json::parse(text)?),
            ConfigFormat::Dotenv if file.section.is_empty() => {
                let mut warnings = Vec::new();
                let root = dotenv::parse(text, variables, self.skipped, &mut warnings)?;
                self.note(file.name, warnings);
                vec![root]
            }
            ConfigFormat::Dotenv => {
                return Err(bad("a .env file has no sections; omit the section"));
            }
        };
        // The `.env` parser has already expanded its variables, according to their quotes.
        let variables = (file.format != ConfigFormat::Dotenv).then_some(variables);
        let entries = section(&roots, file.section)?;
        if entries.is_empty() {
            self.warnings.push(format!("{} has no settings", file.name));
        }
        let mut seen = BTreeMap::new();
        for (key, node) in &entries {
            let located = |error: Error| error.within(format!("line {}", node.line));
            let Some(row) = named(key).map_err(located)? else { continue };
            let name = row.name();
            if let Some(other) = seen.insert(name, node.line) {
                return Err(error_at(node.line, format!("{name} is also set on line {other}")));
            }
            if self.skipped.contains(&name) || matches!(*node.value, Value::Null) {
                continue;
            }
            let invalid = |why| error_at(node.line, format!("{name}: the value {why}"));
            let mut text = value::text(row, node, variables).map_err(invalid)?;
            let mut warnings = Vec::new();
            if name == "tags" && file.format == ConfigFormat::Dotenv {
                // The variable must mean the same as when a shell or Docker exports it.
                text = tags::read(&text, &mut warnings).map_err(invalid)?.into();
            }
            self.set(name, &text).map_err(located)?;
            if file.format != ConfigFormat::Dotenv {
                warnings.extend(lint::bare_variable(row, node));
                warnings.extend(lint::joined_tags(row, node, &text));
            }
            if name != "tags" && !row.secret && has_placeholder(row, &text) {
                warnings.push(format!(
                    "{name} seems to contain a placeholder, which is taken literally; write \
                     ${{NAME}} for an environment variable"
                ));
            }
            self.note(&format!("{}: line {}", file.name, node.line), warnings);
        }
        Ok(())
    }
}

/// The entries of the section at `path`.
fn section(roots: &[Node], path: &str) -> Result<Vec<Entry>> {
    let mut matches = roots.iter().map(|root| root.find(path)).filter(|parts| !parts.is_empty());
    let Some(parts) = matches.next() else {
        return if path.is_empty() { Ok(Vec::new()) } else { Err(missing_section(roots, path)) };
    };
    // Documents are often alternatives, such as Spring profiles, so merging them would be a guess.
    if let Some(other) = matches.next() {
        let first = parts[0].line;
        let why = format!("the YAML document on line {first} has this section too; keep only one");
        return Err(error_at(other[0].line, why));
    }
    if let Some(part) = parts.iter().find(|p| !matches!(*p.value, Value::Map(_) | Value::Null)) {
        return Err(error_at(part.line, "the section must be a map from setting names to values"));
    }
    let entries: Vec<Entry> = parts.iter().flat_map(Node::entries).cloned().collect();
    let is_section = |(key, node): &&Entry| setting(key).is_none() && !node.entries().is_empty();
    if let Some((key, node)) = entries.iter().find(is_section).filter(|_| path.is_empty()) {
        let why = format!("{} is not a setting; specify the section to load", shown_name(key));
        return Err(error_at(node.line, why));
    }
    Ok(entries)
}

fn missing_section(roots: &[Node], path: &str) -> Error {
    let parent = path.rsplit_once('.').map_or("", |(parent, _)| parent);
    let parents: Vec<Node> = roots.iter().flat_map(|root| root.find(parent)).collect();
    let siblings = parents.iter().flat_map(Node::entries).filter(|e| !e.1.entries().is_empty());
    let (mut names, others): (Vec<_>, Vec<_>) = siblings
        .map(|(name, _)| shown_name(name))
        .partition(|name| name.to_ascii_lowercase().contains("gossip"));
    names.extend(others);
    names.truncate(SECTIONS_SHOWN_MAX);
    let hint = if names.is_empty() { "" } else { "; sections at that level include " };
    bad(format!("there is no section {}{hint}{}", shown_name(path), names.join(", ")))
}

#[cfg(test)]
mod tests;
