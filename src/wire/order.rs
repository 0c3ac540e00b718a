//! An operator's order: a shared value in JSON. docs/protocol/reserved-keys.md has the fields.

use json_event_parser::JsonEvent;

use crate::wire::json::{Object, valid_events};

/// A drain, a pause, the end of a pause, or a request for a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Order {
    /// One of the constants of this type.
    pub action: String,
    /// The author: `user@host`, or the name of a member.
    pub by: String,
    /// The author's explanation; may be empty.
    pub reason: String,
    /// When it was given, in milliseconds since the Unix epoch by the author's clock.
    pub at: i64,
}

impl Object for Order {
    fn texts(&mut self) -> Vec<(&'static str, &mut String)> {
        vec![("action", &mut self.action), ("by", &mut self.by), ("reason", &mut self.reason)]
    }

    fn numbers(&mut self) -> Vec<(&'static str, &mut i64)> {
        vec![("at_ms", &mut self.at)]
    }
}

impl Order {
    /// Takes members out of service.
    pub const DRAIN: &str = "drain";
    /// Stops the scheduled runs of a schedule.
    pub const PAUSE: &str = "pause";
    /// Ends a pause.
    pub const RESUME: &str = "resume";
    /// Requests one run of a schedule.
    pub const RUN: &str = "run";

    /// The JSON text.
    pub fn encode(mut self) -> String {
        format!("{{{}}}", self.fields(true))
    }

    /// Reads a JSON text. `None` if it is not an order.
    pub fn decode(text: &str) -> Option<Order> {
        let (mut order, mut name, mut depth) = (Order::default(), String::new(), 0);
        for event in valid_events(text)? {
            match event {
                JsonEvent::StartObject | JsonEvent::StartArray => depth += 1,
                JsonEvent::EndObject | JsonEvent::EndArray => depth -= 1,
                _ if depth != 1 => {}
                JsonEvent::ObjectKey(key) => name = key.into(),
                value => order.read(&name, &value)?,
            }
        }
        (!order.action.is_empty() && !order.by.is_empty() && order.at > 0).then_some(order)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_has_a_stable_text_and_other_values_are_not_orders() {
        let text = r#"{"action":"drain","by":"ann@ops","reason":"disk \"b\"","at_ms":7}"#;
        let order = Order::decode(text).unwrap();
        assert_eq!((order.reason.as_str(), order.at), ("disk \"b\"", 7));
        assert_eq!(order.encode(), text);
        for text in ["true", "{}", r#"{"action":"drain"}"#, &text.replace('7', "-7")] {
            assert_eq!(Order::decode(text), None, "{text}");
        }
    }
}
