//! Answers requests, and sends a request to any one replica.

mod service;

use std::time::Duration;

use cluster_gossip::{Message, To};

/// An error or a panic fails this request. The caller gets the error's text.
fn square(request: &Message) -> Result<i64, &'static str> {
    let number = request.value().and_then(|value| value.as_int()).ok_or("expected an integer")?;
    number.checked_mul(number).ok_or("the number is too large")
}

fn main() -> service::Result<()> {
    service::run(|node| {
        let handler = node.on_request("square", square)?;
        match node.request(To::Any, "square", 7, Duration::from_secs(5)) {
            Ok(reply) => {
                println!("{} replied {}", reply.sender(), reply.value().unwrap_or("".into()));
            }
            Err(error) => eprintln!("the request failed: {error}"),
        }
        Ok(handler)
    })
}
