//! The layout of packed records as the emitters need it, and its tables in the docs.

pub use cluster_gossip::store::export::packed::layout::{
    Field, HEAD, HEAD_SIZE, Reading, Shape, TEXTS,
};

/// The file with the layout, for the notices of generated files.
pub const SOURCE: &str = "export/packed/layout.rs";

/// The page that describes the format.
pub const PAGE: &str = "docs/protocol/packed.md";

/// A property of a type of the bindings.
pub struct Property {
    /// Its name in lower case, with underscores.
    pub name: &'static str,
    pub field: &'static Field,
    pub reading: Reading,
}

/// The properties that the layout lists for a shape, in the order of their fields.
pub fn properties(shape: Shape) -> Vec<Property> {
    let of_field = |field: &'static Field| {
        let own = field.properties.iter().filter(move |property| property.0 == shape);
        own.map(move |&(_, name, reading)| Property { name, field, reading })
    };
    HEAD.iter().chain(TEXTS).flat_map(of_field).collect()
}

/// The offset of a field of the head, in bytes.
pub fn offset(name: &str) -> usize {
    let at = HEAD.iter().position(|field| field.name == name).expect("a field of the head");
    HEAD[..at].iter().map(|field| field.size).sum()
}

/// The committed page, with new rows in its tables of the head and of the texts.
pub fn page() -> String {
    let page = std::fs::read_to_string(format!("{}/{PAGE}", crate::ROOT)).expect(PAGE);
    let row = |field: &Field| format!("| {} | {} | {} |", field.ty, field.name, field.meaning);
    let head = HEAD.iter().map(|field| format!("| {} {}", offset(field.name), row(field)));
    let page = with_rows(&page, "| offset | type | field | meaning |", head);
    with_rows(&page, "| type | text | meaning |", TEXTS.iter().map(row))
}

/// Replaces the rows of the table that has this line of titles.
fn with_rows(page: &str, titles: &str, rows: impl Iterator<Item = String>) -> String {
    let (before, table) = page.split_once(titles).expect("the page has the table");
    let (table, after) = table.split_once("\n\n").expect("text follows the table");
    let rule = table.lines().nth(1).expect("a rule follows the titles");
    format!("{before}{titles}\n{rule}\n{}\n\n{after}", rows.collect::<Vec<_>>().join("\n"))
}
