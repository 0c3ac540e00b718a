//! The row of a table.

use crate::ffi::support::text::Text;

/// Texts and a number, as C reads them.
pub(crate) struct Row {
    pub(crate) texts: Vec<Text>,
    pub(crate) number: i64,
}

impl Row {
    /// Copies the texts. The second one is empty in a table with one column of texts.
    pub(crate) fn new<const N: usize>(texts: [&str; N], number: i64) -> Row {
        Row { texts: texts.map(Text::new).into(), number }
    }

    /// Appends columns.
    pub(crate) fn with<'a>(mut self, texts: impl Iterator<Item = &'a str>) -> Row {
        self.texts.extend(texts.map(Text::new));
        self
    }
}
