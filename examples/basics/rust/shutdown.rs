//! Saves orders to a file, and finishes the accepted orders before it exits.

mod service;

use std::fs::File;
use std::io::Write;
use std::time::Duration;

use cluster_gossip::{Message, Value};

fn save(file: &mut File, request: &Message) -> service::Result<&'static str> {
    let Some(Value::Text(order)) = request.value() else {
        return Err("an order must be a string".into());
    };
    println!("saving {order}");
    std::thread::sleep(Duration::from_millis(200)); // simulates slow work
    file.write_all(format!("{order}\n").as_bytes())?;
    Ok("saved")
}

fn main() -> service::Result<()> {
    let path = std::env::args().nth(1).ok_or("usage: shutdown FILE")?;
    let mut file = File::options().append(true).create(true).open(path)?;
    service::run(|node| {
        // The handler owns the file, and `run` keeps the handler until the node has left.
        let handler = node.on_request("orders", move |request| save(&mut file, request))?;
        println!("ready");
        Ok(handler)
    })?;
    println!("stopped");
    Ok(())
}
