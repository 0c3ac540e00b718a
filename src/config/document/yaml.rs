//! Converts YAML to one tree per document, and resolves aliases and merge keys (`<<`).

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use saphyr_parser::{Event, Parser, ScalarStyle, Tag};

use super::tree::{Entry, Node, Value, check_depth, error_at};
use crate::error::Result;

/// Maximum total size in bytes of what the aliases of a file refer to. Nested aliases grow
/// exponentially, so the file size does not bound it.
const EXPANSION_MAX: usize = 16 << 20;

/// Bytes that each value counts towards [`EXPANSION_MAX`], in addition to its text.
const VALUE_OVERHEAD: usize = 16;

/// Maximum total size in bytes that [`indent_flow_lines`] parses. It starts over for each space.
const REPARSE_MAX: usize = 8 << 20;

/// The dimensions that a value would have with its aliases expanded.
#[derive(Clone, Copy)]
struct Extent {
    bytes: usize,
    depth: usize,
}

/// A list or map whose end has not been read yet.
struct Collection {
    line: usize,
    anchor: usize,
    tagged: Option<Value>,
    /// In a map, keys and values alternate.
    children: Vec<Node>,
    extent: Extent,
}

#[derive(Default)]
struct Builder {
    documents: Vec<Node>,
    open: Vec<Collection>,
    anchors: BTreeMap<usize, (Node, Extent)>,
    expansion: usize,
}

pub(super) fn parse(text: &str) -> Result<Vec<Node>> {
    let mut builder = Builder::default();
    let text = indent_flow_lines(text);
    for event in Parser::new_from_str(&text) {
        let (event, span) = event.map_err(|error| {
            error_at(error.marker().line(), format!("invalid YAML: {}", error.info()))
        })?;
        builder.on_event(event, span.start.line())?;
    }
    builder.documents.retain(|document| !matches!(*document.value, Value::Null));
    Ok(builder.documents)
}

/// Indents the lines inside `[...]` and `{...}` that the parser rejects as indented too little.
///
/// YAML 1.2 forbids a closing bracket directly below its key, but libyaml accepts it, so it is
/// common. The parser reports these errors only inside brackets, where indentation has no meaning.
fn indent_flow_lines(text: &str) -> String {
    const ERRORS: [&str; 2] = ["invalid indentation", "invalid indentation in flow construct"];
    let (mut text, mut parsed) = (text.replace("\r\n", "\n").replace('\r', "\n"), 0);
    while parsed < REPARSE_MAX {
        let error = Parser::new_from_str(&text).find_map(|event| event.err());
        let Some(error) = error.filter(|error| ERRORS.contains(&error.info())) else { break };
        let before = text.split_inclusive('\n').take(error.marker().line().saturating_sub(1));
        let start: usize = before.map(str::len).sum();
        text.insert(start, ' ');
        parsed += text.len();
    }
    text
}

impl Builder {
    fn on_event(&mut self, event: Event, line: usize) -> Result<()> {
        match event {
            Event::Scalar(text, style, anchor, tag) => {
                let extent = Extent { bytes: VALUE_OVERHEAD + text.len(), depth: 0 };
                self.add(scalar(&text, style, tag.as_deref()).at(line), extent, anchor);
            }
            Event::SequenceStart(anchor, tag) | Event::MappingStart(anchor, tag) => {
                let extent = Extent { bytes: VALUE_OVERHEAD, depth: 1 };
                let tagged = tag.as_deref().and_then(unsupported);
                self.open.push(Collection { line, anchor, tagged, children: Vec::new(), extent });
                check_depth(self.open.len(), line)?;
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let done = self.open.pop().expect("the parser balances start and end events");
                let value = match (done.tagged, event) {
                    (Some(tagged), _) => tagged,
                    (None, Event::MappingEnd) => Value::Map(entries(&done.children)),
                    (None, _) => Value::List(done.children),
                };
                self.add(value.at(done.line), done.extent, done.anchor);
            }
            Event::Alias(anchor) => {
                let Some((node, extent)) = self.anchors.get(&anchor).cloned() else {
                    return Err(error_at(line, "an alias refers to the value that contains it"));
                };
                check_depth(self.open.len() + extent.depth, line)?;
                self.expansion += extent.bytes;
                if self.expansion > EXPANSION_MAX {
                    let why = format!("aliases expand to more than {} MiB", EXPANSION_MAX >> 20);
                    return Err(error_at(line, why));
                }
                self.add(Node { line, ..node }, extent, 0);
            }
            _ => {}
        }
        Ok(())
    }

    /// Adds a complete value to its parent. Anchor 0 means that it has no anchor.
    fn add(&mut self, node: Node, extent: Extent, anchor: usize) {
        if anchor != 0 {
            self.anchors.insert(anchor, (node.clone(), extent));
        }
        let Some(parent) = self.open.last_mut() else { return self.documents.push(node) };
        parent.extent.bytes += extent.bytes;
        parent.extent.depth = parent.extent.depth.max(extent.depth + 1);
        parent.children.push(node);
    }
}

fn scalar(text: &str, style: ScalarStyle, tag: Option<&Tag>) -> Value {
    let is_null = match tag {
        Some(tag) => tag.suffix == "null",
        None => style == ScalarStyle::Plain && ["", "~", "null", "Null", "NULL"].contains(&text),
    };
    let plain = || if is_null { Value::Null } else { Value::scalar(text) };
    tag.and_then(unsupported).unwrap_or_else(plain)
}

fn unsupported(tag: &Tag) -> Option<Value> {
    const KNOWN: [&str; 8] = ["str", "int", "float", "bool", "null", "seq", "map", "merge"];
    let is_known = tag.is_yaml_core_schema() && KNOWN.contains(&tag.suffix.as_str());
    (!is_known).then(|| Value::Tagged(format!("!{}", tag.suffix)))
}

/// A map's own keys override merged keys, and earlier merged maps override later ones.
fn entries(children: &[Node]) -> Vec<Entry> {
    let (mut entries, mut merged) = (Vec::<Entry>::new(), Vec::new());
    for [key, value] in children.as_chunks().0 {
        let name = if let Value::Scalar(name) = &*key.value { name.as_str() } else { "?" };
        let sources = match &*value.value {
            Value::List(items) => items.as_slice(),
            _ => std::slice::from_ref(value),
        };
        if name == "<<" && sources.iter().all(|node| matches!(*node.value, Value::Map(_))) {
            merged.extend(sources.iter().flat_map(Node::entries));
        } else {
            entries.push((name.into(), Node { line: key.line, ..value.clone() }));
        }
    }
    let mut names = BTreeSet::<Rc<str>>::new();
    names.extend(entries.iter().map(|(name, _)| name.clone()));
    entries.extend(merged.into_iter().filter(|(name, _)| names.insert(name.clone())).cloned());
    entries
}
