//! Executes the commands of a transcript, and collects the frames and log lines that they cause.

use std::collections::BTreeSet;
use std::time::Duration;

use cluster_gossip::LeaderOptions;
use cluster_gossip::model::event::{Level, kind};
use cluster_gossip::time::Time;
use gossip_sim::checks::shared;
use gossip_sim::run::{MS, SECOND};
use gossip_sim::world::{Latency, Network, START, World};

use super::frames;
use crate::helpers::texts_of;

/// Terms are wall-clock times in milliseconds, so they are the only numbers of this length.
const TERM_DIGITS: usize = 13;

pub(super) struct Session {
    world: World,
    /// The time that is printed as 0 ms.
    origin: Time,
    /// Lines that contain one of these texts are left out.
    hidden: Vec<String>,
    is_muted: bool,
    /// The terms that have been printed, in order.
    terms: Vec<String>,
    /// The keys that have been set.
    keys: BTreeSet<String>,
    output: Vec<String>,
}

fn duration(text: &str) -> Duration {
    let number = |digits: &str| digits.parse::<u32>().expect("a duration, such as 5ms or 2s");
    match text.strip_suffix("ms") {
        Some(digits) => MS * number(digits),
        None => SECOND * number(text.trim_end_matches('s')),
    }
}

impl Session {
    pub(super) fn new() -> Session {
        let mut world =
            World::new(0, Network { latency: Latency::constant(MS), ..Network::default() });
        world.base.log_level = Some(Level::Debug);
        world.events = kind::LOG;
        world.invariants = true;
        world.wiretap = Some(Vec::new());
        Session {
            world,
            origin: START,
            hidden: Vec::new(),
            is_muted: false,
            terms: Vec::new(),
            keys: BTreeSet::new(),
            output: Vec::new(),
        }
    }

    /// Executes one line of a transcript, and returns its output.
    pub(super) fn execute(&mut self, line: &str) -> Vec<String> {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["start", id, ref seeds @ ..] => {
                let seeds: Vec<usize> = seeds.iter().map(|seed| self.node(seed)).collect();
                self.world.start(id, &seeds, |_| ());
            }
            ["set", id, key, value] => {
                self.keys.insert(key.to_owned());
                self.world.set(self.node(id), key, value.as_bytes(), None).unwrap();
            }
            ["share", id, key, value] => {
                let node = self.node(id);
                shared::write(&mut self.world, node, key, Some((value.as_bytes(), None))).unwrap();
            }
            ["campaign", id, name, lease] => {
                let options = LeaderOptions::new().auto_quorum().lease(duration(lease));
                self.world.stand(self.node(id), name, options).unwrap();
            }
            ["leave", id] => self.world.leave(self.node(id)),
            ["crash", id] => self.world.lose_host(self.node(id)),
            ["run", time] => self.run(duration(time)),
            ["state"] => self.print_state(),
            ["hide", ref words @ ..] => self.hidden.push(words.join(" ")),
            ["mute"] => self.is_muted = true,
            ["unmute"] => {
                self.is_muted = false;
                self.origin = self.world.now;
            }
            _ => panic!("unknown command {line:?}; the README lists the commands"),
        }
        self.collect();
        assert_eq!(self.world.violations, [""; 0]);
        std::mem::take(&mut self.output)
    }

    fn node(&self, id: &str) -> usize {
        let node = self.world.nodes.iter().position(|node| node.id == id);
        node.unwrap_or_else(|| panic!("no node {id:?} has been started"))
    }

    fn run(&mut self, time: Duration) {
        let end = self.world.now + time;
        while self.world.step_until(end) {
            self.collect();
        }
    }

    /// Prints the log lines of the last step, and then the frames that it has sent.
    fn collect(&mut self) {
        let packets = self.world.wiretap.replace(Vec::new()).unwrap_or_default();
        let world = &self.world;
        let mut lines = Vec::new();
        for node in &world.nodes {
            let texts = texts_of(world, &node.queue);
            lines.extend(texts.iter().map(|text| format!("{} logs: {text}", node.id)));
        }
        lines.extend(packets.iter().flat_map(|packet| frames::lines(world, packet)));
        lines.retain(|line| !self.is_muted && !self.hidden.iter().any(|text| line.contains(text)));
        for line in lines {
            let line = self.with_short_names(line);
            self.output.push(format!("{:>4} ms  {line}", self.world.now.millis_since(self.origin)));
        }
    }

    /// Replaces instance IDs and addresses with node names, and terms with T1, T2 and so on.
    fn with_short_names(&mut self, mut line: String) -> String {
        for node in &self.world.nodes {
            line = line.replace(&format!("{:?}", node.nonce), &node.id);
            line = line.replace(&node.address.to_string(), &format!("{}:4000", node.id));
        }
        for number in line.split(|c: char| !c.is_ascii_digit()) {
            if number.len() == TERM_DIGITS && !self.terms.iter().any(|term| term == number) {
                self.terms.push(number.to_owned());
            }
        }
        for (at, term) in self.terms.iter().enumerate() {
            line = line.replace(term, &format!("T{}", at + 1));
        }
        line
    }

    /// Prints what the application of each running node can read.
    fn print_state(&mut self) {
        for (number, node) in self.world.nodes.iter().enumerate().filter(|(_, n)| n.running()) {
            let members = node.store.members.list(true);
            let mut facts: Vec<String> = (members.iter())
                .map(|member| format!("{} {}", member.life.id.as_str(), member.status.word()))
                .collect();
            facts.sort();
            for view in
                self.keys.iter().flat_map(|k| node.store.get(self.world.now, None, k, false))
            {
                let owner = view.entry.head().life.id.as_str();
                let value = String::from_utf8_lossy(view.entry.value());
                facts.push(format!("{owner}'s {}={value}", view.key()));
            }
            for (key, value) in shared::read(&self.world, number) {
                facts.push(format!("shared {key}={}", String::from_utf8_lossy(&value)));
            }
            let seats = node.seats.iter().map(|(seat, _)| &seat.name);
            let led = seats.filter(|name| node.leads(self.world.now, name).is_some());
            facts.extend(led.map(|name| format!("leads {name}")));
            let synced = if node.store.is_synced() { "synced" } else { "not synced" };
            self.output.push(format!("{} ({synced}): {}", node.id, facts.join(", ")));
        }
    }
}
