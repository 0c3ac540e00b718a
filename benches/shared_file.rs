//! The cost of `shared_file`: `cargo bench --bench shared_file`.
//!
//! Nodes with and without a file take turns, so that other load on the machine distorts both alike.

use std::time::{Duration, Instant};

use cluster_gossip::{Config, ErrorKind, Node};

const RUNS: usize = 9;
/// Length of one run of writes. It includes several saves.
const RUN_TIME: Duration = Duration::from_secs(1);

fn main() {
    let folder = format!("{}/bench-shared-file", env!("CARGO_TARGET_TMPDIR"));
    let plain = Config::new().bind("127.0.0.1:0");
    let durable = plain.clone().shared_file(format!("{folder}/shared"));
    let reset = || {
        let _ = std::fs::remove_dir_all(&folder);
        std::fs::create_dir_all(&folder).unwrap();
    };
    println!("| `share` of 64 B (p50, ns) | No file | With a file | Ratio |");
    println!("| --- | ---: | ---: | ---: |");
    for count in [100, 10_000] {
        reset();
        let keys: Vec<String> = (0..count).map(|n| format!("flags/{n}")).collect();
        let runs = [(); RUNS].map(|()| [&plain, &durable].map(|config| share_ns(config, &keys)));
        let [without, with] = [0, 1].map(|at| median(runs.map(|run| run[at])));
        println!("| {count} keys | {without:.0} | {with:.0} | {:.2} |", with / without);
    }
    println!("\n| 16 MiB of values (p50, ms) | Open | `share` and `wait_saved` |");
    println!("| --- | ---: | ---: |");
    for size in [16, 1024] {
        reset();
        let count = fill(&durable, size);
        let runs = [(); RUNS].map(|()| open_and_save_ms(&durable, count, size));
        let [open, save] = [0, 1].map(|at| median(runs.map(|run| run[at])));
        println!("| {count} values of {size} B | {open:.0} | {save:.0} |");
    }
    std::fs::remove_dir_all(&folder).unwrap();
}

fn share_ns(config: &Config, keys: &[String]) -> f64 {
    let node = Node::open(config).unwrap();
    let (start, mut writes) = (Instant::now(), 0);
    while start.elapsed() < RUN_TIME {
        keys.iter().for_each(|key| _ = node.share(key, &[7u8; 64][..]).unwrap());
        writes += keys.len();
    }
    let nanos = start.elapsed().as_secs_f64() * 1e9 / writes as f64;
    node.close().unwrap();
    nanos
}

/// Fills `max_shared_size` with values of `size` bytes, and returns their number.
fn fill(config: &Config, size: usize) -> usize {
    let (node, value) = (Node::open(config).unwrap(), vec![7u8; size]);
    let is_full = |n: &usize| match node.share(&format!("flags/{n}"), &value[..]) {
        Err(error) if error.kind() == ErrorKind::Limit => true,
        result => result.map(|_| false).unwrap(),
    };
    let count = (0..usize::MAX).find(is_full).unwrap();
    node.close().unwrap();
    count
}

fn open_and_save_ms(config: &Config, count: usize, size: usize) -> [f64; 2] {
    let start = Instant::now();
    let node = Node::open(config).unwrap();
    node.wait_synced(None).unwrap();
    let open = start.elapsed();
    assert_eq!(node.get_shared_prefix("").unwrap().len(), count);
    node.wait_saved(None).unwrap();
    let start = Instant::now();
    node.share("flags/0", vec![8u8; size]).unwrap();
    node.wait_saved(None).unwrap();
    let save = start.elapsed();
    node.close().unwrap();
    [open, save].map(|time| time.as_secs_f64() * 1e3)
}

fn median(mut values: [f64; RUNS]) -> f64 {
    values.sort_by(f64::total_cmp);
    values[RUNS / 2]
}
