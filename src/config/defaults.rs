//! The levels of the `defaults` setting, and the other settings that change a default.
//!
//! A correction that a working program could notice is a row of [`CHANGES`], and not an option of
//! its own. A released level never changes. `make generate` writes the reference page from this
//! table.

use super::settings::Settings;
use super::table::{ROWS, Setting};
use super::{Config, backplane};

/// The level that `join` selects.
pub const JOIN_LEVEL: usize = 2;

/// A behavior that a level turns on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "CHANGES describes each variant")]
pub enum Behavior {
    PortRange,
    StrictBootstrap,
    HostBootstrap,
    AwaitedContact,
    StrictRegistry,
    HostsFileFirst,
    RequiredEncryption,
    RequiredSecret,
    JobRetry,
    LongJobStop,
    PromptDeparture,
    MessageGrace,
    OrderedAdapters,
    SkippedSlowReceiver,
    AwaitedUnmet,
    RequiredPeer,
    KeptClientResults,
    ContainedPanics,
    OrderedHandlers,
    ParsedText,
    WorkerLabel,
    HostedJobStop,
    HostOptions,
    UniqueActorAddress,
    ProviderWeight,
    PublishedActorCounts,
}

/// One difference between a level and the level below it.
pub struct Change {
    /// The name by which the code asks for it.
    pub behavior: Behavior,
    /// The first level that has it.
    pub level: usize,
    /// The columns of the reference page: the subject, and the behavior without and with it.
    pub columns: [&'static str; 3],
}

const fn level_2(behavior: Behavior, columns: [&'static str; 3]) -> Change {
    Change { behavior, level: 2, columns }
}

/// All differences between the levels. The bindings implement the rows about handlers and
/// frameworks.
pub const CHANGES: &[Change] = &[
    level_2(
        Behavior::PortRange,
        [
            "Default of `bind`",
            "A random port on all addresses",
            "The first free port of 4711 to 4774: on loopback, or with `seeds` or `registry` on all \
             addresses. Observers keep a random port.",
        ],
    ),
    level_2(
        Behavior::StrictBootstrap,
        [
            "Bootstrap while a seed is silent",
            "Strict only with `registry` or an explicit `bootstrap_timeout`",
            "Always strict",
        ],
    ),
    level_2(
        Behavior::HostBootstrap,
        [
            "Several workers on a host that is not a seed cannot reach the seeds",
            "They bootstrap a cluster after `bootstrap_timeout`",
            "They keep waiting, as a single node does",
        ],
    ),
    level_2(
        Behavior::AwaitedContact,
        [
            "The registry lists only the starting node",
            "It bootstraps a cluster at once",
            "It first waits 2 s to be contacted, because the answer may be cached",
        ],
    ),
    level_2(
        Behavior::StrictRegistry,
        [
            "The registry gives no current answer",
            "A leader continues",
            "A leader stops if a member is silent too. No term starts without a majority.",
        ],
    ),
    level_2(
        Behavior::HostsFileFirst,
        [
            "The registry's name is in both DNS and `/etc/hosts`",
            "DNS counts",
            "`/etc/hosts` counts",
        ],
    ),
    level_2(
        Behavior::RequiredEncryption,
        [
            "A member listens beyond loopback without a secret",
            "A warning",
            "An error, unless `seal` is set",
        ],
    ),
    level_2(Behavior::RequiredSecret, ["`secret` is set, but empty", "A warning", "An error"]),
    level_2(
        Behavior::JobRetry,
        [
            "A leader job fails",
            "The job ends, unless it has the retry option",
            "The job is retried, unless you turn that option off",
        ],
    ),
    level_2(
        Behavior::LongJobStop,
        [
            "Time for a running job at shutdown",
            "`leave_timeout`",
            "25 s, unless `leave_timeout` is set. The job holds its lease meanwhile.",
        ],
    ),
    level_2(
        Behavior::PromptDeparture,
        [
            "The timeout of `leave` passes while handlers are busy",
            "A warning; the node announces its departure later",
            "The node announces its departure immediately",
        ],
    ),
    level_2(
        Behavior::MessageGrace,
        ["Default of `message_grace`", "0 ms", "90 s, so that messages ride out an outage"],
    ),
    level_2(
        Behavior::OrderedAdapters,
        [
            "An adapter's `ordered`; SignalR's `OrderedSends` and `WaitForUnreachableServers`",
            "Off, except with `AddClusterGossipBackplane`",
            "On",
        ],
    ),
    level_2(
        Behavior::SkippedSlowReceiver,
        [
            "A receiver of an adapter's ordered send has held up sends for 250 ms",
            "The send waits for it",
            "The send skips it",
        ],
    ),
    level_2(
        Behavior::AwaitedUnmet,
        [
            "An adapter sends while a member is unreachable that died before this node joined",
            "A warning",
            "Its `wait_sent` also fails. Group changes of jobs and of SignalR wait for that member.",
        ],
    ),
    level_2(Behavior::RequiredPeer, ["`require_peer` of a write-only adapter", "Off", "On"]),
    level_2(
        Behavior::KeptClientResults,
        ["A gap while SignalR awaits a client result", "The call fails", "The call keeps waiting"],
    ),
    level_2(
        Behavior::ContainedPanics,
        [
            "A handler throws or panics",
            "Depends on the language",
            "The error is logged, and ends neither the subscription nor the process",
        ],
    ),
    level_2(
        Behavior::OrderedHandlers,
        ["Asynchronous message handlers", "Depends on the language", "Run one at a time, in order"],
    ),
    level_2(
        Behavior::ParsedText,
        [
            "A shared value is text, such as `\"false\"`, but the reader wants a boolean or a number",
            "The reader gets its default, and the node warns",
            "The reader gets the value that the text spells, and `cluster-gossip share` keeps a \
             key's type",
        ],
    ),
    level_2(
        Behavior::WorkerLabel,
        [
            "Prometheus series",
            "The workers of a host have the same labels",
            "Each series has the label `worker`, which is the node's port",
        ],
    ),
    level_2(
        Behavior::HostedJobStop,
        [
            "Shutdown of a .NET host",
            "Leader jobs are cancelled after the web server has drained",
            "They are cancelled at the signal, and get five sixths of `ShutdownTimeout`. The node \
             gets up to 3 s beyond that timeout to leave.",
        ],
    ),
    level_2(Behavior::HostOptions, ["`WarmUp` and `CallLifecycleMethods` in .NET", "Off", "On"]),
    level_2(
        Behavior::UniqueActorAddress,
        [
            "A Proto.Actor member advertises the address of a running member",
            "An error in the log",
            "Its start also fails",
        ],
    ),
    level_2(
        Behavior::ProviderWeight,
        ["Default of `weight` in a Proto.Actor provider", "1", "0, so that its node owns no keys"],
    ),
    level_2(
        Behavior::PublishedActorCounts,
        [
            "A Proto.Actor provider's actor counts",
            "Readable only inside a member",
            "Published whenever they change",
        ],
    ),
];

/// The settings on which the defaults of other settings depend.
const SELECTORS: [&str; 8] =
    ["profile", "backplane", "defaults", "observer", "seeds", "registry", "secret", "secret_file"];

impl Settings {
    /// Whether this node's level has a behavior.
    pub fn has(&self, behavior: Behavior) -> bool {
        CHANGES.iter().any(|change| change.behavior == behavior && change.level <= self.defaults)
    }

    /// The default of a setting, given the values of the [`SELECTORS`].
    pub(crate) fn default_of(&self, row: &Setting) -> &'static str {
        let has_backplane_default = match row.name() {
            "bind" => self.has(Behavior::PortRange) && !self.observer,
            "message_grace" => self.has(Behavior::MessageGrace),
            "seal" if self.has_secret() => return "require",
            _ => false,
        };
        backplane::default_of(row, self.has_seeds())
            .filter(|_| self.backplane || has_backplane_default)
            .unwrap_or_else(|| row.default_with(self.profile))
    }
}

impl Config {
    /// Updates the defaults that depend on the setting `name`, which has just been set.
    pub(super) fn update_defaults(&mut self, name: &str) {
        if !SELECTORS.contains(&name) {
            return;
        }
        let varies = |row: &&Setting| {
            !row.profiles.is_empty()
                || backplane::default_of(row, false).is_some()
                || row.name() == "seal"
        };
        for row in ROWS.iter().filter(varies) {
            if !self.given.contains(row.name()) {
                let default = self.settings.default_of(row);
                self.settings.write(row, default).expect("all defaults are valid");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn level_selects_defaults_and_yields_to_explicit_values() {
        for (text, expected) in [
            ("", ["", "0ms", "10s"]),
            ("defaults=2", ["127.0.0.1:4711-4774", "1m30s", "10s"]),
            ("defaults=2\nseeds=web1", [":4711-4774", "1m30s", "10s"]),
            ("registry=web\ndefaults=2", [":4711-4774", "1m30s", "10s"]),
            ("defaults=2\nseeds=web1\nobserver=on", ["", "1m30s", "10s"]),
            ("bind=:1\nmessage_grace=0ms\ndefaults=2", [":1", "0ms", "10s"]),
            ("defaults=2\ndefaults=1", ["", "0ms", "10s"]),
        ] {
            let config = Config::from_text(text).unwrap();
            let [bind, grace, bootstrap] =
                ["bind", "message_grace", "bootstrap_timeout"].map(|it| config.get(it).unwrap());
            assert_eq!(bind, expected[0], "{text}");
            let durations = [&*grace, &bootstrap].map(Config::parse_duration);
            assert_eq!(durations, [expected[1], expected[2]].map(Config::parse_duration), "{text}");
        }
    }

    #[test]
    fn unknown_level_is_refused() {
        for level in ["0", "3", "latest"] {
            let error = Config::new().set("defaults", level).unwrap_err();
            assert!(error.message().contains("1 to 2"), "{error}");
        }
    }

    #[test]
    fn level_1_has_no_change() {
        let settings = Settings::default();
        assert!(!CHANGES.iter().any(|change| settings.has(change.behavior)));
    }
}
