//! Publishes this replica's URL, and follows the URLs of all replicas.

mod service;

use cluster_gossip::{Value, ViewChange};

fn on_change(change: ViewChange) {
    match change {
        ViewChange::Added(entry) | ViewChange::Changed(entry) => match entry.value() {
            Some(Value::Text(url)) => println!("{} serves orders at {url}", entry.member()),
            _ => eprintln!("the URL of {} must be a string", entry.member()),
        },
        ViewChange::Removed(entry) => println!("{} is gone", entry.member()),
    }
}

fn main() -> service::Result<()> {
    let url = std::env::args().nth(1).ok_or("usage: state URL")?;
    service::run(|node| {
        node.set("service:orders", url)?; // disappears when this process does
        node.view("service:orders").on_change(on_change)
    })
}
