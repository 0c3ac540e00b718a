//! The format-independent contents of a config file, and the lookup of a section.

use std::rc::Rc;

use zeroize::Zeroizing;

use crate::config::text::names::bad;
use crate::error::{Error, Result};

/// Maximum nesting depth. It bounds recursion, because the caller's thread may have a small stack.
pub(super) const DEPTH_MAX: usize = 64;

#[derive(Clone)]
pub(super) struct Node {
    /// Starts at 1. For a value in a map, this is the line of its key.
    pub line: usize,
    /// Shared, so that a YAML alias copies nothing.
    pub value: Rc<Value>,
}

pub(super) enum Value {
    Null,
    /// A string, number or boolean. Numbers keep their spelling, so version 1.10 is not 1.1.
    Scalar(Zeroizing<String>),
    List(Vec<Node>),
    Map(Vec<Entry>),
    /// A value with this application-specific YAML tag. It is an error only in our section.
    Tagged(String),
}

pub(super) type Entry = (Rc<str>, Node);

impl Value {
    pub(super) fn scalar(text: impl Into<String>) -> Value {
        Value::Scalar(Zeroizing::new(text.into()))
    }

    pub(super) fn at(self, line: usize) -> Node {
        Node { line, value: Rc::new(self) }
    }
}

impl Node {
    /// All values at a dotted path. Keys may contain dots too: the path `app.gossip` matches both
    /// `app.gossip: {id: a}` and `app: {gossip.id: a}`.
    pub(super) fn find(&self, path: &str) -> Vec<Node> {
        fn below<'a>(path: &'a str, parent: &str) -> Option<&'a str> {
            path.strip_prefix(parent)?.strip_prefix('.')
        }
        let in_entry = |(key, node): &Entry| match (below(path, key), below(key, path)) {
            _ if **key == *path => vec![node.clone()],
            (Some(rest), _) => node.find(rest),
            (_, Some(name)) => vec![Value::Map(vec![(name.into(), node.clone())]).at(node.line)],
            _ => Vec::new(),
        };
        match &*self.value {
            _ if path.is_empty() => vec![self.clone()],
            Value::Map(entries) => entries.iter().flat_map(in_entry).collect(),
            Value::List(items) => {
                let (index, rest) = path.split_once('.').unwrap_or((path, ""));
                let item = index.parse().ok().and_then(|index: usize| items.get(index));
                item.map(|item| item.find(rest)).unwrap_or_default()
            }
            _ => Vec::new(),
        }
    }

    /// The entries of a map; none for any other value.
    pub(super) fn entries(&self) -> &[Entry] {
        if let Value::Map(entries) = &*self.value { entries } else { &[] }
    }
}

/// Converts byte offsets to line numbers.
pub(super) struct Lines(Vec<usize>);

impl Lines {
    pub(super) fn of(text: &str) -> Lines {
        Lines(text.match_indices('\n').map(|(offset, _)| offset).collect())
    }

    pub(super) fn at(&self, offset: usize) -> usize {
        self.0.partition_point(|end| *end < offset) + 1
    }
}

pub(super) fn error_at(line: usize, why: impl std::fmt::Display) -> Error {
    bad(format!("line {line}: {why}"))
}

pub(super) fn check_depth(depth: usize, line: usize) -> Result<()> {
    if depth > DEPTH_MAX {
        return Err(error_at(line, format!("values are nested more than {DEPTH_MAX} levels deep")));
    }
    Ok(())
}
