//! The command line.

use std::time::Duration;

use clap::{Parser, Subcommand, ValueEnum};
use gossip_sim::faults::{FAULTS, Fault, Workload};
use gossip_sim::world::{Latency, Network, Regions};

/// Simulates a cluster: virtual time, one seed for everything, the engine and the encoded packets
/// of the real library.
#[derive(Clone, Debug, Parser)]
#[command(name = "simulate", max_term_width = 100, args_conflicts_with_subcommands = true)]
pub struct Options {
    #[command(subcommand)]
    pub command: Option<Command>,
    #[arg(long, value_enum, default_value = "spread")]
    pub scenario: Scenario,
    /// Number of members (100; adversary 20)
    #[arg(long, value_parser = positive)]
    pub members: Option<usize>,
    /// How the cluster begins
    #[arg(long, value_enum, default_value = "joined")]
    pub begin: Begin,
    /// Seeds everything: the same seed gives the same run
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Time of a packet in ms: 0.2  0.2+exp(0.3)  1+uniform(200)  0.2+lognormal(0.5,1)
    #[arg(long, default_value = "0.2+exp(0.3)", value_parser = Latency::parse)]
    pub latency: Latency,
    /// Time in ms between each pair of regions, and their shares: 40,75,60  40,75,60/8,3,1
    #[arg(long, value_parser = |text: &str| Regions::parse(text).map(|_| text.to_owned()))]
    pub regions: Option<String>,
    /// Members do not set their region as their zone
    #[arg(long, requires = "regions")]
    no_zones: bool,
    /// Sets per second and member of load: A,B
    #[arg(long, value_delimiter = ',', default_value = "5,20,50,100,200,500,1000")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub rates: Vec<u32>,
    /// Time in µs that a member of load needs for each packet or timer
    #[arg(long, default_value_t = 0)]
    pub work: u64,
    /// Share of datagrams that are lost, 0 to 1
    #[arg(long, default_value_t = 0.0, value_parser = share)]
    pub loss: f64,
    /// Share of datagrams that arrive twice
    #[arg(long, default_value_t = 0.0, value_parser = share)]
    duplicate: f64,
    /// Share of datagrams in which a bit is flipped
    #[arg(long, default_value_t = 0.0, value_parser = share)]
    corrupt: f64,
    /// Share of datagrams that later ones overtake
    #[arg(long, default_value_t = 0.0, value_parser = share)]
    reorder: f64,
    /// Bytes per second of a stream
    #[arg(long, default_value_t = 100e6)]
    bandwidth: f64,
    /// Size of a value in bytes
    #[arg(long, default_value_t = 1024)]
    pub size: usize,
    /// Entries of the state that a newcomer gets
    #[arg(long, default_value_t = 10_000)]
    pub keys: usize,
    /// Values of spread, crashes of crash
    #[arg(long, default_value_t = 21)]
    pub runs: usize,
    /// Share of members stopped at a time
    #[arg(long, default_value_t = 0.1, value_parser = share)]
    pub stopped: f64,
    /// Share of members that the partition of large cuts off
    #[arg(long, default_value_t = 0.5, value_parser = share)]
    pub apart: f64,
    /// Seconds that the partition of large lasts, and at least until each side holds the other to
    /// be gone
    #[arg(long, value_parser = seconds)]
    pub apart_for: Option<Duration>,
    /// Share of members that get a new address during the partition of large
    #[arg(long, default_value_t = 0.0, value_parser = share)]
    pub moved: f64,
    /// Members that join in surge
    #[arg(long, default_value_t = 0)]
    pub joining: usize,
    /// Members whose hosts are lost in surge
    #[arg(long, default_value_t = 0)]
    pub dying: usize,
    /// Virtual seconds of idle (60), partition (3600), pause, churn and adversary (600)
    #[arg(long, value_parser = seconds)]
    pub time: Option<Duration>,
    /// Faults of an adversarial run
    #[arg(long, default_value_t = 200, value_parser = positive)]
    pub faults: usize,
    /// Draws only these kinds of fault: A,B
    #[arg(long, value_delimiter = ',', value_parser = Fault::parse)]
    only: Vec<Fault>,
    /// Draws all kinds of fault but these
    #[arg(long, value_delimiter = ',', value_parser = Fault::parse, conflicts_with = "only")]
    not: Vec<Fault>,
    /// Workloads of an adversarial run: all, or some of
    /// leases,shared,roster,bans,messages,requests,latency
    // The full path keeps clap from parsing each item on its own.
    #[arg(long, value_parser = Workload::parse_list)]
    pub workloads: Option<std::vec::Vec<Workload>>,
    /// Each adversarial run draws its own settings and kinds of fault
    #[arg(long)]
    pub swarm: bool,
    /// Each adversarial run draws small thresholds, so that a dozen members act like thousands
    #[arg(long)]
    pub small: bool,
    /// Checks the engine's invariants after each step of an adversarial run
    #[arg(long)]
    pub invariants: bool,
    /// Number of adversarial runs, with the seeds from --seed on
    #[arg(long, default_value_t = 1)]
    pub seeds: u64,
    /// Makes adversarial runs with new seeds for this many seconds
    #[arg(long, value_parser = seconds)]
    pub wall: Option<Duration>,
    /// Seconds to search for a smaller run with the same failure as the first one
    #[arg(long, value_parser = seconds)]
    pub minimize: Option<Duration>,
    /// Writes a hash of each adversarial run: equal for equal behavior, whatever the machine
    #[arg(long, value_name = "FILE")]
    pub traces: Option<String>,
    /// Compares the runs with a file of --traces; fails if one differs
    #[arg(long, value_name = "FILE")]
    pub expect: Option<String>,
    /// A setting of all members; of 'NAME=A|B' each process of adversary draws one. May be repeated
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = setting)]
    pub settings: Vec<(String, String)>,
    /// Writes the figures as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<String>,
    /// Draws the figures
    #[arg(long, value_name = "FILE")]
    pub svg: Option<String>,
}

/// Commands other than running a scenario.
#[derive(Clone, Debug, Subcommand)]
pub enum Command {
    Search(crate::search::Options),
}

/// Scenarios of the simulation.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Scenario {
    /// Values of --size bytes, one at a time: time to all members, bytes, curve
    Spread,
    /// Values of the first of --regions: time to each region, bytes between them
    Regions,
    /// All members write at each of --rates for --time (2 s): lag, catch-up, packets
    Load,
    /// One value in clusters of up to --members: bytes
    Sizes,
    /// Nothing: bytes, packets and work of each member
    Idle,
    /// All members start at once; then one more joins a state of --keys entries of --size bytes
    Join,
    /// Hosts are lost and processes killed, one at a time: time until all other members know
    Crash,
    /// --stopped of the members are stopped for 1 to 30 s at random: false alarms
    Pause,
    /// Tables of crash and pause for 100 and 1,000 members (or --members), over loss and shares
    /// stopped
    Detection,
    /// Two halves for --time, with sets and deletes on both sides: time until all agree again
    Partition,
    /// Spread of up to 3 values, two crashes and a partition on one cluster of thousands (with
    /// --begin acquainted)
    Large,
    /// --joining members start at once while --dying are lost: time and traffic until all are equal
    Surge,
    /// Members come, leave and crash while values are set: time until all agree
    Churn,
    /// Faults of all kinds, and all checks: --seeds runs, or as many as fit into --wall seconds
    Adversary,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Begin {
    /// Members join one after the other
    Joined,
    /// All members know each other from the start; faster for thousands of members
    Acquainted,
}

fn positive(text: &str) -> Result<usize, String> {
    text.parse().ok().filter(|n| *n > 0).ok_or_else(|| "there must be one at least".into())
}

fn share(text: &str) -> Result<f64, String> {
    let share = text.parse().ok().filter(|share| (0.0..=1.0).contains(share));
    share.ok_or_else(|| "a share is a number from 0 to 1".into())
}

fn seconds(text: &str) -> Result<Duration, String> {
    let time = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.ok_or_else(|| "this is no time in seconds".into())
}

fn setting(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("a setting has the form name=value")?;
    Ok((name.into(), value.into()))
}

impl Options {
    pub fn members(&self) -> usize {
        self.members.unwrap_or(100)
    }

    /// Kinds of fault to draw from; all if empty.
    pub fn kinds(&self) -> Vec<Fault> {
        if self.not.is_empty() {
            return self.only.clone();
        }
        FAULTS.iter().copied().filter(|fault| !self.not.contains(fault)).collect()
    }

    pub fn regions(&self) -> Result<Regions, String> {
        let mut regions = self.regions.as_deref().map_or(Ok(Regions::default()), Regions::parse)?;
        regions.are_zones &= !self.no_zones;
        Ok(regions)
    }

    pub fn net(&self) -> Network {
        let Options { latency, loss, duplicate, corrupt, reorder, bandwidth, .. } = *self;
        Network { latency, loss, duplicate, corrupt, reorder, bandwidth, ..Network::default() }
    }
}

/// Returns the command that repeats this run.
pub fn command() -> String {
    let quoted = std::env::args()
        .skip(1)
        .map(|arg| if arg.starts_with("--") { arg } else { format!("'{arg}'") });
    let words: Vec<String> = quoted.collect();
    format!("tools/simulate.sh {}", words.join(" "))
}
