//! Publishes this replica's region, and follows the regions of all replicas.

mod service;

use cluster_gossip::{Value, ViewChange};

fn on_change(change: ViewChange) {
    match change {
        ViewChange::Added(entry) | ViewChange::Changed(entry) => match entry.value() {
            Some(Value::Text(region)) => println!("{} runs in {region}", entry.member()),
            _ => eprintln!("the region of {} must be a string", entry.member()),
        },
        ViewChange::Removed(entry) => println!("{} is gone", entry.member()),
    }
}

fn main() -> service::Result<()> {
    let region = std::env::args().nth(1).ok_or("usage: state REGION")?;
    service::run(|node| {
        node.set("region", region)?; // disappears when this process does
        node.view("region").on_change(on_change)
    })
}
