//! Reads a feature flag, and reacts when it changes.

mod service;

use cluster_gossip::Node;

fn show(node: &Node) {
    // A local read. It returns the default if the flag is missing.
    match node.shared_value("flags/checkout", false) {
        Ok(true) => println!("checkout is on"),
        Ok(false) => println!("checkout is off"),
        Err(error) => eprintln!("cannot read the flag: {error}"),
    }
}

fn main() -> service::Result<()> {
    service::run(|node| {
        node.share_default("flags/checkout", false)?; // never overwrites an operator's change
        let reader = node.clone();
        node.view_shared("flags/").on_change(move |_| show(&reader))
    })
}
