//! Sends a message to all replicas, and prints the messages that arrive.

mod service;

use cluster_gossip::{ListenOptions, Message, To, Value};

fn on_news(message: Message) {
    if message.is_gap() {
        println!("some messages were lost");
    } else if let Some(Value::Text(text)) = message.value() {
        println!("{} says {text}", message.sender());
    } else {
        eprintln!("news from {} must be a string", message.sender());
    }
}

fn main() -> service::Result<()> {
    let text = std::env::args().nth(1).ok_or("usage: messages TEXT")?;
    service::run(|node| {
        let listener = node.on_message("news", ListenOptions::new(), on_news)?;
        node.send(To::All, "news", text)?;
        Ok(listener)
    })
}
