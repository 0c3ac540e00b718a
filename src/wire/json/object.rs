//! JSON objects whose fields are strings and non-negative integers.

use json_event_parser::JsonEvent;

use super::quoted;

/// A type that is stored as a JSON object. Readers skip the fields that they do not know.
pub(in crate::wire) trait Object {
    fn texts(&mut self) -> Vec<(&'static str, &mut String)>;

    fn numbers(&mut self) -> Vec<(&'static str, &mut i64)>;

    /// The fields as JSON, without the braces. An empty string is left out if `omits_empty`.
    fn fields(&mut self, omits_empty: bool) -> String {
        let texts = self.texts().into_iter().filter(|it| !(omits_empty && it.1.is_empty()));
        let mut all: Vec<_> = texts.map(|it| format!("\"{}\":{}", it.0, quoted(it.1))).collect();
        all.extend(self.numbers().into_iter().map(|it| format!("\"{}\":{}", it.0, it.1)));
        all.join(",")
    }

    /// Sets the field `name`. `None` if the value is a number that the field cannot hold.
    fn read(&mut self, name: &str, value: &JsonEvent<'_>) -> Option<()> {
        match value {
            JsonEvent::String(text) => {
                if let Some(field) = self.texts().into_iter().find(|it| it.0 == name) {
                    *field.1 = text.to_string();
                }
            }
            JsonEvent::Number(digits) => {
                if let Some(field) = self.numbers().into_iter().find(|it| it.0 == name) {
                    *field.1 = digits.parse().ok().filter(|number| *number >= 0)?;
                }
            }
            _ => {}
        }
        Some(())
    }
}
