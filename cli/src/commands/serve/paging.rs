//! Searches, sorts and pages a table, so that the browser never gets more than one page of it.

use std::cmp::Reverse;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::commands::members::order;

const PAGE_SIZE: usize = 50;

/// The query parameters of a view.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Params {
    /// Words that a row must all contain, regardless of case.
    q: String,
    /// The column to sort by.
    pub sort: String,
    desc: bool,
    offset: usize,
    /// Selects the rows with exactly this key, name or ID.
    pub key: Option<String>,
    /// Selects the rows of the member with this ID.
    pub member: Option<String>,
    /// Selects one journal message.
    pub seq: Option<u64>,
}

/// A cell's place in the sort order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    Number(i64),
    Text(Vec<u8>),
    Missing,
}

impl Rank {
    pub fn text(text: &str) -> Rank {
        Rank::Text(order(&text.to_lowercase()))
    }

    pub fn number(number: f64) -> Rank {
        // The bits of positive floats are in order, and those of negative floats in reverse order.
        let bits = number.to_bits().cast_signed();
        Rank::Number(if bits < 0 { bits ^ i64::MAX } else { bits })
    }
}

impl Params {
    /// One page of `items`. Only that page is converted to JSON.
    pub fn page<T>(
        &self,
        mut items: Vec<T>,
        searchable: impl Fn(&T) -> String,
        rank: impl Fn(&T) -> Rank,
        row: impl Fn(&T) -> Value,
    ) -> Value {
        let (total, query) = (items.len(), self.q.to_lowercase());
        if !query.is_empty() {
            items.retain(|item| {
                let text = searchable(item).to_lowercase();
                query.split_whitespace().all(|word| text.contains(word))
            });
        }
        // The sort is stable, so that equal rows keep their places between updates.
        if self.desc {
            items.sort_by_cached_key(|item| Reverse(rank(item)));
        } else {
            items.sort_by_cached_key(rank);
        }
        let offset = self.offset.min(items.len().saturating_sub(1) / PAGE_SIZE * PAGE_SIZE);
        let rows: Vec<Value> = items.iter().skip(offset).take(PAGE_SIZE).map(row).collect();
        let matching = items.len();
        json!({
            "total": total, "matching": matching, "offset": offset, "size": PAGE_SIZE, "rows": rows,
        })
    }

    /// One page of a small table. `key` is the field that identifies a row.
    pub fn page_of_json(&self, mut rows: Vec<Value>, key: &str) -> Value {
        rows.retain(|row| self.key.as_ref().is_none_or(|wanted| row[key] == **wanted));
        let rank = |row: &Value| match &row[&self.sort] {
            Value::String(text) => Rank::text(text),
            other => other.as_f64().map_or(Rank::Missing, Rank::number),
        };
        self.page(rows, strings, rank, Value::clone)
    }

    pub fn selects_member(&self, id: &str) -> bool {
        self.member.as_ref().is_none_or(|wanted| wanted == id)
    }
}

/// All strings in a value.
fn strings(value: &Value) -> String {
    match value {
        Value::String(text) => format!("{text} "),
        Value::Array(items) => items.iter().map(strings).collect(),
        Value::Object(fields) => fields.values().map(strings).collect(),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_sort_by_value() {
        assert!(
            [f64::NEG_INFINITY, -10.0, -0.5, 0.0, 0.25, 9.0, 10.0].map(Rank::number).is_sorted()
        );
    }

    #[test]
    fn offset_beyond_the_end_gives_the_last_page_of_matches() {
        let rows =
            (0..300).rev().map(|i| json!({ "name": format!("{}-{i}", ["Web", "db"][i % 2]) }));
        let (q, sort) = ("wEB".into(), "name".into());
        let params = Params { q, sort, offset: usize::MAX, ..Params::default() };
        let page = params.page_of_json(rows.collect(), "name");
        assert_eq!([&page["total"], &page["matching"], &page["offset"]], [300, 150, 100]);
        assert_eq!(page["rows"][0]["name"], "Web-200");
    }
}
