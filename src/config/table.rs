//! The table of settings. A row is the only declaration of its setting: the field of [`Settings`],
//! the method of `Config`, the row of the C interface and the documentation all follow from it.
//! After a change, `make generate` updates the bindings and the documentation.
//!
//! ```text
//! /// The description, in plain text.
//! INDEX name: Type = "default", Form in "allowed values", Live;
//! ```
//!
//! - A row stands in its section of the documentation, in the order of that page.
//! - The index is the one of `gossip_setting_name`, so it never changes. A new row takes the next
//!   free one; the build fails on a gap or a repeat.
//! - `(local "..", wan "..")` after the default are the defaults of these profiles.
//! - `form.rs` has the forms, which read and check a text.
//! - A `Live` setting can change while the node is open, a `Fixed` one cannot.

use std::net::SocketAddr;
use std::time::Duration;

use super::declare::settings;
use super::form::{Address, Choice, Integer, KeyList, SeedList, Size, Switch, TagList, Text, Time};
use super::form::{AddressList, SecretText};
use super::parse::{self, CLUSTER_MAX};
use super::profile::Profile;
use super::roster::RosterRule;
pub use super::row::{Group, Setting, Type};
use crate::model::event::Level;
use crate::model::{NAME_MAX, SealMode, Tags};
use crate::seal::app_secret::AppSecret;
use crate::seal::key::KeyRing;

/// The setting with this name.
pub fn find(name: &str) -> Option<&'static Setting> {
    ROWS.iter().find(|row| row.name() == name)
}

/// The values of `log_level`.
const LEVELS: [Option<Level>; 6] = {
    use Level::{Debug, Error, Info, Trace, Warn};
    [None, Some(Error), Some(Warn), Some(Info), Some(Debug), Some(Trace)]
};

settings! {
    "Essential settings" {
        /// Name of the cluster. A node drops packets that carry a different cluster name and logs a
        /// warning, even if the two clusters share seeds. Give each application its own name: two
        /// applications with the same name merge into one cluster as soon as a node of one contacts
        /// a node of the other. A member must set cluster or bind.
        0 cluster: String = "default", Text(parse::cluster) in "1 to 64 bytes", Fixed;

        /// Local address to listen on for UDP and TCP, such as :4711, 10.0.0.7:4711 or db1:4711. It
        /// can also be an interface or a subnet, such as eth0:4711 or 10.0.0.0/8:4711. With a port
        /// range, such as :4711-4720, the node takes the first free port. If the port is 0 or
        /// missing, the operating system assigns one. An empty value or a bare :PORT listens on all
        /// IPv4 and IPv6 addresses; 0.0.0.0 listens on IPv4 only. A host name is resolved once, and
        /// opening the node blocks until then. Seed nodes need a fixed port or port range.
        /// With seeds, registry or advertise, the default is :4711-4774, unless they name only
        /// loopback addresses and no secret, keys or seal is set. An observer's default port is 0.
        /// A member that listens beyond loopback needs a secret, or an explicit seal.
        3 bind: String = "127.0.0.1:4711-4774",
            Address(parse::bind) in "IP, name, interface or subnet, and ports", Fixed;

        /// Addresses of existing members to contact when joining the cluster. One reachable seed is
        /// enough. A DNS name expands to all of its addresses and is resolved again periodically. A
        /// seed without a port uses the port or range of bind, or 4711-4774 if bind has none. Use
        /// dnssrv+NAME for SRV records, file+PATH for a file of addresses, and lan+PORT for
        /// multicast discovery. With no seeds and no port range in bind, the node runs as a
        /// single-node cluster until another node joins it. A node can list itself, so all nodes
        /// can share one seed list.
        5 seeds: Vec<String> = "", SeedList in "up to 64 seeds", Live;

        /// Random string that all members share, which turns on encryption. It can be a secret that
        /// your application already has, such as Django's SECRET_KEY. The node derives its first
        /// encryption key from it, and seal defaults to require. Any keys in keys or keys_file
        /// follow that key, which lets you rotate the secret.
        75 secret: AppSecret = "", SecretText in "at least 32 characters", Live;

        /// File that holds the secret, such as a Docker or Kubernetes secret, as an alternative to
        /// secret. The node reads it when it opens, and ignores a line break at its end.
        78 secret_file: String = "", Text(parse::path) in "path of a file", Fixed;

        /// File that holds the cluster's encryption keys, one per line, as an alternative to keys.
        /// Lines that start with # are ignored. The node rereads the file every 2 s. A change that
        /// would disconnect another member is postponed until that member has the new keys too,
        /// unless seal_force is on.
        48 keys_file: String = "", Text(parse::path) in "path of a file", Fixed;

        /// Encryption mode. With require, all packets are encrypted and authenticated, and
        /// plaintext packets are dropped. With accept, the node encrypts traffic to members that
        /// share a key and uses plaintext with the rest; this is a migration step and gives no
        /// protection. With off, all packets are plaintext. Both accept and require need a secret
        /// or keys. With a secret, the default is require. A running node can only move forward,
        /// from off to accept to require.
        47 seal: SealMode = "off", Choice(&SealMode::ALL) in "off accept require", Live;
    }

    "Node identity and behavior" {
        /// Member ID of this node, which must be unique in the cluster. If empty, the node
        /// generates 32 random hex digits at every start. With a fixed ID, other members recognize
        /// a restarted process as the same member. If two running nodes have the same ID, the newer
        /// node stays and the older node stops with GOSSIP_ERR_ID_TAKEN.
        1 id: String = "", Text(|text| parse::name(text, 255)) in "0 to 255 bytes", Fixed;

        /// Display name of this node. Logs, reports and metrics show it next to the short member
        /// ID. It does not have to be unique. If empty, the node uses its host name and process ID,
        /// such as db1/4242.
        45 name: String = "", Text(|text| parse::name(text, NAME_MAX)) in "0 to 64 bytes", Live;

        /// Metadata that all members can see, written as name=value,name=value. Typical tags are a
        /// role, a rack or a service port. A name is 1 to 255 characters from A-Z a-z 0-9 _ . - / :
        /// and a value is up to 255 bytes with no commas or control characters. Tags are sent with
        /// every membership update for this node, so keep them small and put frequently changing
        /// data in entries.
        2 tags: Tags = "", TagList in "600 bytes in all", Live;

        /// Region or data center of this node. A new entry is sent once to each other zone and then
        /// spreads within that zone. The value is published as the tag zone, so member lists and
        /// filters can use it. Members with no zone are treated as one zone. If the cluster has
        /// more than 32 zones, dissemination ignores zones. If empty, the node uses its zone tag,
        /// if any.
        52 zone: String = "", Text(parse::zone) in "0 to 64 bytes without comma", Live;

        /// Address that other members use to reach this node. Set it behind NAT or port mapping.
        /// The port defaults to the bound port. The value can be a host name, an interface such as
        /// eth0 or a subnet such as 10.0.0.0/8, and the node follows changes of its address. If
        /// empty, the node advertises its bound address. A node bound to all addresses advertises
        /// the source address of its route to the seeds, preferring IPv4, and switches when the
        /// host loses that address or gains a better one.
        4 advertise: String = "",
            Address(parse::advertise) in "IP, name, interface or subnet, and a port", Fixed;

        /// Runs this node as a read-only observer instead of a member. An observer receives the
        /// cluster's state and events. Members do not list, count or probe it, so it adds almost no
        /// load. It needs seeds, and it cannot write values, use messages or ban members.
        49 observer: bool = "off", Switch in "on off", Fixed;

        /// Minimum level of the log lines delivered to GOSSIP_EVENT_LOG subscriptions. The library
        /// itself prints only a few urgent warnings, on standard error. The debug
        /// level adds lease grants, ballots and handoffs.
        /// The trace level logs every frame, which costs CPU time on each packet.
        42 log_level: Option<Level> = "warn",
            Choice(&LEVELS) in "off error warn info debug trace", Live;

        /// Network profile that selects the default intervals and timeouts. Explicit settings
        /// override the profile, in any order. The lan profile has the documented defaults. The
        /// local profile is for a single host: it detects crashes in half the time, with four times
        /// the idle traffic. The wan profile tolerates round trips of up to 400 ms and outages of a
        /// few seconds: it takes three times as long to detect crashes, with half the idle traffic.
        53 profile: Profile = "lan", Choice(&Profile::ALL) in "local lan wan", Fixed;

        /// Configures this node to carry messages between the workers of a web application. The
        /// framework adapters turn it on. It requires a cluster name, and changes two defaults:
        /// leave_timeout to 5s, and bootstrap_timeout to 500ms, or to 2s with seeds. A node that
        /// knows no listener also waits up to 30 s for paused workers before it bootstraps.
        71 backplane: bool = "off", Switch in "on off", Fixed;

        /// Selects the defaults, of which there is only one set, so no program needs it. Like bind,
        /// it lets a member open without a cluster name.
        77 defaults: usize = "2", Integer in "2..2", Fixed;
    }

    "Joining and leaving" {
        /// File in which this node caches up to 32 member addresses. After a restart the node tries
        /// them in addition to its seeds, so the cluster can form again even if the seeds are gone.
        /// The directory must exist. Nodes of the same cluster can share the file; observers only
        /// read it. An unusable file causes a warning. If empty, no addresses are cached.
        55 state_file: String = "", Text(parse::path) in "path of a file", Fixed;

        /// How long a node that is in its own seed list, or a group of unsynced nodes, waits for
        /// silent seeds before it bootstraps a new cluster. It then counts as synced, and merges
        /// with the other seeds when they respond. With a lower value the first member is ready
        /// sooner, but so is a member that is only cut off from its cluster. With 0, a single node
        /// or a group on one host waits for silent seeds indefinitely. A group on several hosts
        /// still bootstraps after 10 s.
        58 bootstrap_timeout: Duration = "10s", Time in "0ms..24h", Fixed;

        /// Alternative cluster name, used to rename a running cluster. The node accepts packets
        /// with either name and sends packets with the name in cluster. Renaming takes three
        /// rolling updates: set the new name here, swap the two names, then remove this setting.
        57 cluster_alias: String = "",
            Text(|text| parse::name(text, CLUSTER_MAX)) in "0 to 64 bytes", Fixed;

        /// Initial delay before retrying a seed that did not respond. The delay grows by a factor
        /// of 1.6 per attempt, up to join_retry_max. A lower value speeds up joining when seeds
        /// start at the same time, but sends more packets to seeds that are down.
        29 join_retry: Duration = "50ms" (local "20ms", wan "400ms"), Time in "10ms..1m", Fixed;

        /// Maximum delay before retrying a seed that did not respond. Must be at least join_retry.
        30 join_retry_max: Duration = "5s", Time in "10ms..1h", Fixed;

        /// How often a node that has joined resolves and contacts its seeds again, which merges a
        /// split cluster. A lower value merges sooner but causes more DNS lookups. A node in a
        /// small partition contacts its seeds more often.
        31 seed_interval: Duration = "30s", Time in "100ms..24h", Live;

        /// Time limit for each step of leaving: handlers finish their backlog, writes and messages
        /// are flushed, and the members acknowledge the departure. Raise it for large values on
        /// slow links. Receivers of messages that make progress get up to 30 times as long. With 0,
        /// the node announces its departure once and does not wait, so its last writes may be lost
        /// and members may see it as dead. If set, it also replaces the stop timeout of leader
        /// jobs.
        32 leave_timeout: Duration = "1s" (local "1s", wan "3s"), Time in "0ms..10m", Live;

        /// Number of members that must acknowledge this node's departure. In a small cluster, half
        /// of the members are enough. With 0, no acknowledgement is required. A higher value makes
        /// it more likely that every member hears of the departure, but leaving takes longer.
        33 leave_acks: usize = "3", Integer in "0..100", Live;
    }

    "Encryption" {
        /// Comma-separated encryption keys of the cluster, as generated by gossip_key_new. The node
        /// encrypts with the first key that the recipient also has, and decrypts with any key. The
        /// seal setting decides whether nodes without a shared key can take part. To rotate a key
        /// without downtime, append the new key on all members, then move it to the front, then
        /// remove the old key.
        46 keys: KeyRing = "", KeyList in "up to 8 keys of 44 characters", Live;

        /// Applies changes to keys or seal even if they disconnect other nodes. When off, a change
        /// that would disconnect a live member or an observer is rejected. When on, the change
        /// applies immediately and members without a shared key are lost. Use it after a key leak,
        /// if a member that you cannot reach blocks removal of the key, and turn it off again
        /// afterwards.
        51 seal_force: bool = "off", Switch in "on off", Live;
    }

    "Limits and memory" {
        /// Maximum number of members that this node tracks, including itself. Additional members
        /// are rejected, counted and reported in a warning. This bounds the memory that faulty or
        /// hostile peers can consume.
        34 max_members: usize = "16384", Integer in "1..1000000", Live;

        /// Maximum number of observers that this member serves. Additional observers are redirected
        /// to other members. With 0, this member serves no observers.
        50 max_observers: usize = "1000", Integer in "0..100000", Live;

        /// Maximum number of keys per member. Deleted keys do not count; at most about the same
        /// number of them is remembered. A local write beyond the limit evicts old journal entries,
        /// or else fails with GOSSIP_ERR_LIMIT. Excess keys from other members are not stored on
        /// this node, and are reported as GOSSIP_EVENT_ENTRY_REFUSED.
        35 max_keys_per_member: usize = "1000000", Integer in "1..100000000", Live;

        /// Maximum total size of one member's keys, values and type URLs. A local write beyond the
        /// limit evicts old journal entries, or else fails with GOSSIP_ERR_LIMIT. Excess entries
        /// from other members are not stored on this node, and are reported as
        /// GOSSIP_EVENT_ENTRY_REFUSED.
        36 max_state_size_per_member: usize = "256MiB", Size in "1KiB..64GiB", Live;

        /// Memory limit for the entries of all members, including deleted keys and about 160 bytes
        /// of overhead per entry. With 0, the limit is a quarter of the host's or container's
        /// memory, up to 1 GiB. Excess entries from other members are not stored on this node, and
        /// are reported as GOSSIP_EVENT_ENTRY_REFUSED. A quarter of the limit is reserved in equal
        /// shares for the live members.
        37 max_state_size: usize = "0", Size in "0..1024GiB", Live;

        /// Maximum size of a value. Setting a larger value fails with GOSSIP_ERR_VALUE_TOO_LARGE.
        /// Larger values from other members are not stored on this node, and are reported as
        /// GOSSIP_EVENT_ENTRY_REFUSED. Large values propagate slowly and are sent in full on every
        /// change. Must not exceed max_state_size_per_member.
        38 max_value_size: usize = "16MiB", Size in "1..256MiB", Live;

        /// How long the tombstone of a deleted key is kept. A member that was disconnected for
        /// longer receives the full state of the key's writer again. Tombstones are dropped early
        /// if there are more than 40,000 and they use twice as much memory as its live keys.
        /// A higher value uses more memory if keys are short-lived.
        39 tombstone_grace: Duration = "1h", Time in "10ms..720h", Fixed;

        /// How long the entries of a member are kept after it dies or leaves. They stay readable
        /// with GOSSIP_GET_DEPARTED, and are reused if the member was wrongly declared dead and
        /// returns. A higher value uses more memory under membership churn.
        40 departed_grace: Duration = "10m", Time in "10ms..720h", Fixed;

        /// How long a departed member is remembered, so that a late packet or a partitioned member
        /// cannot revive it. The effective value is at least 4 times suspicion_stalled. Must be at
        /// least departed_grace.
        41 departed_record: Duration = "24h", Time in "10ms..8760h", Fixed;
    }

    "Failure detection" {
        /// How often this node probes its successor on the hash ring. Every member is probed once
        /// per interval, regardless of cluster size. Probes also compare state, which detects lost
        /// updates. A lower value detects crashes sooner but increases idle traffic (about 80 bytes
        /// per probe and acknowledgement).
        12 probe_interval: Duration = "1s" (local "250ms", wan "2s"), Time in "100ms..1h", Live;

        /// How often this node probes one additional member, chosen in random order. This detects
        /// dead members whose predecessors on the ring are also dead or overloaded. A lower value
        /// detects them sooner but increases idle traffic.
        13 probe_random_interval: Duration = "10s", Time in "100ms..24h", Live;

        /// How long to wait for a probe to be acknowledged. After 4 round trips (200 to 400 ms, and
        /// at most four fifths of the timeout) the node also sends indirect probes and attempts a
        /// TCP connection. Must not exceed probe_interval. A lower value detects crashes sooner but
        /// causes more false suspicions on slow networks.
        14 probe_timeout: Duration = "500ms" (local "200ms", wan "1500ms"),
            Time in "50ms..1m", Live;

        /// Number of members asked to probe a member that did not acknowledge a direct probe. With
        /// 0, indirect probes are disabled. A higher value causes fewer false suspicions under
        /// packet loss, but sends more packets while a member is unresponsive.
        15 indirect_probes: usize = "3", Integer in "0..16", Live;

        /// Uses a TCP connection to tell whether an unresponsive member is paused, has exited or
        /// has lost its host. The result is ignored if the node detects a proxy on the path. Turn
        /// this off behind a proxy that the node cannot detect. An unresponsive member is then
        /// declared dead as quickly as a lost host, unless its host answers ICMP echo requests.
        56 tcp_probes: bool = "on", Switch in "on off", Live;

        /// Enables the Lifeguard extensions to SWIM. An overloaded node probes less often and waits
        /// longer before suspecting others, and each confirmation shortens a suspicion. When off,
        /// the node runs plain SWIM with fixed timeouts, which is useful for comparisons.
        16 lifeguard: bool = "on", Switch in "on off", Live;

        /// Upper bound of this node's local health score. Each point extends its probe intervals
        /// and timeouts by their base length. With a higher value, an overloaded node raises fewer
        /// false alarms but detects crashes later.
        17 health_max: usize = "8", Integer in "0..64", Live;

        /// Number of members asked to probe a suspected member. With 0, every suspicion lasts for
        /// the full suspicion_silent. A higher value makes detection faster and more reliable, but
        /// sends more packets per suspicion.
        18 confirmers: usize = "5", Integer in "0..32", Live;

        /// Number of confirmations that shorten a suspicion to suspicion_min. With fewer
        /// confirmations it lasts longer, up to suspicion_silent. In a small cluster, confirmation
        /// by all other members is enough. A higher value causes fewer false alarms but detects
        /// crashes later.
        19 confirmations: usize = "3", Integer in "1..32", Live;

        /// How long a member stays suspect before it is declared dead, if its host refuses TCP
        /// connections. This is what happens when a process is killed. A lower value detects killed
        /// processes sooner. If a firewall rejects TCP, a live member has only this long to refute
        /// the suspicion.
        20 suspicion_refused: Duration = "400ms" (local "200ms", wan "1500ms"),
            Time in "0ms..10m", Live;

        /// How long a member stays suspect before it is declared dead, if its host is unreachable
        /// and enough members confirm it. Above 100 members, the time grows with the logarithm of
        /// the cluster size. A lower value detects host failures sooner, but brief network outages
        /// then cause false deaths.
        21 suspicion_min: Duration = "1s" (local "500ms", wan "4s"), Time in "10ms..10m", Live;

        /// How long a member stays suspect before it is declared dead, if its host is unreachable
        /// and no member confirms it. Must be at least suspicion_min.
        22 suspicion_silent: Duration = "4s" (local "2s", wan "12s"), Time in "10ms..1h", Live;

        /// How long a member stays suspect before it is declared dead, if its host accepts
        /// connections but the process does not respond. Such a process is paused, throttled or
        /// swapping. A lower value declares hung processes dead sooner.
        23 suspicion_stalled: Duration = "15s", Time in "10ms..24h", Live;

        /// How often this node contacts one dead member, in case it is alive behind a partition
        /// that has healed. A lower value heals the cluster sooner but sends more packets to dead
        /// hosts.
        24 dead_probe_interval: Duration = "10s", Time in "100ms..24h", Live;
    }

    "State propagation" {
        /// Maximum UDP payload in bytes. 1400 is safe on Ethernet, including most tunnels.
        /// Datagrams larger than the path MTU are fragmented, and losing any fragment loses the
        /// whole datagram. A lower value means more packets.
        6 max_packet: usize = "1400", Size in "508..65507", Fixed;

        /// Pushes new entries to all members immediately, directly or by relays. Periodic gossip
        /// then only repairs losses. When off, entries spread by periodic gossip alone, to
        /// gossip_fanout members per round. That needs fewer packets under constant writes, but
        /// propagation takes hundreds of milliseconds instead of a few.
        11 rumors: bool = "on", Switch in "on off", Live;

        /// How often this node runs anti-entropy with other members while there are recent changes.
        /// Each round compares state with one partner chosen from the hash ring, and also with
        /// random members after a difference is found or with rumors=off. A lower value repairs
        /// losses sooner but sends more packets.
        7 gossip_interval: Duration = "300ms" (local "100ms", wan "500ms"),
            Time in "10ms..1h", Live;

        /// Number of random members contacted per gossip round while differences are being found.
        /// Otherwise the node contacts one partner. With rumors=off, it always contacts this many.
        /// A higher value spreads updates in fewer rounds but sends more redundant packets.
        8 gossip_fanout: usize = "3", Integer in "1..100", Live;

        /// Maximum number of segments per TCP message. A segment holds consecutive entries of one
        /// member, and remaining segments follow in the next message. A lower value makes messages
        /// smaller, but new members catch up more slowly.
        9 gossip_max_send: usize = "50", Integer in "1..10000", Live;

        /// Minimum age of a change before periodic gossip sends it. This avoids sending duplicates
        /// of updates that are still in flight. With 0, there is no delay. The effective value is
        /// at most gossip_interval.
        10 gossip_settle: Duration = "50ms" (local "20ms", wan "300ms"), Time in "0ms..10s", Live;

        /// How often this node verifies the content of its whole state against other members. It
        /// compares slices of about 16 MiB, each with one member; sequence numbers are compared
        /// continuously anyway. A mismatch, which faulty memory or a bug can cause, is counted,
        /// logged and repaired from the entry's writer. A lower value finds mismatches sooner but
        /// spends more CPU time on hashing.
        44 content_interval: Duration = "10m", Time in "1s..8760h", Live;
    }

    "Heartbeats and topology" {
        /// Minimum time between updates of the application's statistics under cluster:heartbeat.
        /// Statistics are published only when they change, or at every interval if
        /// heartbeat_expiration is set. A lower value keeps them fresher but increases traffic from
        /// every member to all others.
        25 heartbeat_interval: Duration = "10s", Time in "10ms..24h", Live;

        /// How long a member can go without a heartbeat before it is banned until its next
        /// heartbeat. With 0, heartbeats never expire, because probes already detect dead members.
        /// This setting exists for compatibility with Proto.Actor. Use the same value on all
        /// members, several times heartbeat_interval.
        26 heartbeat_expiration: Duration = "0ms", Time in "0ms..24h", Live;

        /// Bans a member automatically after heartbeat_expiration. When off, the application
        /// receives one warning with the status GOSSIP_ERR_TIMEOUT per expiry and can ban the
        /// member itself. Use the same value on all members.
        27 heartbeat_bans: bool = "on", Switch in "on off", Live;

        /// Largest cluster in which this node publishes a hash of the member list under
        /// cluster:topology. It publishes the hash one second after the last membership change,
        /// plus a random delay of up to 10 ms per member. In a larger cluster it deletes the key,
        /// and with 0 it never publishes it. Each change costs a message from every member to every
        /// other member, which does not scale; GOSSIP_EVENT_TOPOLOGY works at any cluster size.
        28 topology_members: usize = "50", Integer in "0..1000000", Live;
    }

    "Sharding and shared values" {
        /// Relative share of the keys that this member owns when sharding. With 0, the member owns
        /// no keys, which suits a member that is warming up, draining or only a tool. A weight
        /// other than 1 is published as the tag cluster.weight, and replaces any tag of that name.
        64 weight: usize = "1", Integer in "0..100", Live;

        /// Minimum number of eligible members for owner lookups. With fewer, lookups fail with
        /// GOSSIP_ERR_NOT_READY. A higher value keeps the first member to start, or a partitioned
        /// member, from taking all keys. With 0, a key may have no owner.
        65 owners_min: usize = "1", Integer in "0..1000000", Live;

        /// Maximum total size of all shared values, counting keys, values, type URLs and 64 bytes
        /// per value. A write beyond the limit fails with GOSSIP_ERR_LIMIT. Deleted and expired
        /// keys have a separate budget of the same size. Use the same value on all members.
        66 max_shared_size: usize = "16MiB", Size in "1KiB..1GiB", Live;

        /// Directory in which this node saves the shared values, unencrypted, so that they survive
        /// a restart of all members. Each cluster gets a subdirectory. If empty, a member with a
        /// fixed port or port range uses systemd's STATE_DIRECTORY, or else the user's state
        /// directory, such as ~/.local/state/cluster-gossip. With off, the node uses no directory.
        /// Observers ignore this setting.
        79 state_dir: String = "", Text(parse::path) in "off, or path of a directory", Fixed;

        /// File in which this node saves the shared values, instead of state_dir. The directory
        /// must exist and be writable. Workers on one host can use the same path. The file is not
        /// encrypted. If a member with a fixed port or port range has such a file, the other
        /// members keep no copy in their state_dir. Observers ignore this setting.
        67 shared_file: String = "", Text(parse::path) in "path of a file", Fixed;
    }

    "Leader election" {
        /// How long a voter in an election with an automatic quorum can be dead before this node
        /// assumes that it has terminated. With 0, it never does, and nobody leads if most voters
        /// vanish without leaving. Any other value restores a leader in that case, but a network
        /// partition that lasts longer has a leader on each side.
        69 voter_timeout: Duration = "0ms", Time in "0ms..24h", Live;

        /// DNS name, dnssrv+NAME or file+PATH that lists every running member, healthy or not, such
        /// as a headless Kubernetes Service with publishNotReadyAddresses. Its addresses are also
        /// seeds. Elections stop waiting for a dead voter that it no longer lists, so they recover
        /// from any number of lost hosts. A node that it drops neither leads nor votes. Use the
        /// same value on all members.
        72 registry: String = "", Text(parse::registry) in "one name or file", Fixed;

        /// How long a change of the registry can take to reach every member. With 0, the node uses
        /// the TTL of the DNS records, or 5 s if it gets none, as for a file. A value that is too
        /// low can give two leaders when a member is dropped while it still runs.
        73 registry_ttl: Duration = "0ms", Time in "0ms..24h", Live;
    }

    "Messages" {
        /// Maximum memory for messages in each direction: sent but not acknowledged, and received
        /// but not read. A full sender drops the backlog of members that have acknowledged nothing
        /// for 2 s, and otherwise fails with GOSSIP_ERR_LIMIT. A full receiver drops the oldest
        /// messages of its fullest listener. Listeners see a gap for dropped messages.
        70 max_message_buffer: usize = "64MiB", Size in "64KiB..1GiB", Live;

        /// How long messages are still queued for a listener that was declared dead without
        /// evidence that its process has exited. If it returns in time, it receives them, so a
        /// network outage or a pause loses nothing. Set it on senders and listeners. These messages
        /// are the first to be dropped if max_message_buffer is full. An open request to one such
        /// listener also waits until its timeout; with backplane=on, only if you set this value.
        /// The effective value is at most departed_grace. The default covers an outage of a minute,
        /// and the time in which the members find each other again.
        74 message_grace: Duration = "90s", Time in "0ms..24h", Fixed;

        /// Makes sends and requests fail with GOSSIP_ERR_NOT_READY while this node knows no member
        /// without this setting. The framework adapters wait 15 s for one, and then report an
        /// error. Turn it on in jobs that only publish, so that a wrong secret, cluster name or
        /// seed list fails the job. If it is not set, a backplane node with seeds still fails until
        /// it has met a member or listens. Set it to off for a job that may run without workers.
        76 require_peer: bool = "off", Switch in "on off", Fixed;
    }

    "Split-brain resolver" {
        /// Key of the entry that a member sets to apply for the roster (the split-brain resolver).
        /// The roster lists the members that keep running after a network partition. The
        /// Proto.Actor providers set this key for you. If empty, the roster is disabled on this
        /// node and causes no traffic.
        59 roster_key: String = "", Text(parse::roster_key) in "0 to 255 bytes", Fixed;

        /// Strategy that decides which members stay in the roster after a partition. With majority,
        /// the larger side stays. A member whose host refuses connections is removed immediately,
        /// so a firewall that rejects connections makes each side remove the other. With strict,
        /// such a member counts as unreachable, so a killed process is removed later and only by a
        /// majority. With local, each side stays and removes the other. Use the same value on all
        /// members.
        60 roster_rule: RosterRule = "majority",
            Choice(&RosterRule::ALL) in "majority strict local", Fixed;

        /// How long this node can be without a majority before it is excluded from the roster. The
        /// majority removes an unresponsive member after 1.5 times this value. A lower value fails
        /// over a lost host's work sooner, but shorter network outages then stop members. Use the
        /// same value on all members.
        61 roster_timeout: Duration = "10s", Time in "0ms..24h", Live;

        /// How long after startup a node can wait for admission to the roster before it is
        /// excluded. An observer, or a node with roster_rule=local, instead lists the members that
        /// it knows at that point. Admission waits until unresponsive members are removed, so use
        /// more than twice roster_timeout. With 0, there is no limit.
        62 roster_join_timeout: Duration = "30s", Time in "0ms..24h", Live;

        /// Number of joining nodes, including this one, that must see each other to bootstrap a new
        /// roster. With 0, a bootstrap needs members on a majority of the seed hosts, or no silent
        /// seed host, and it needs two joining nodes if a seed is not on loopback. Any other value
        /// replaces that rule: use a majority of your peak member count, or 1 for a single replica.
        /// An existing roster admits new members regardless of its size.
        63 roster_founders: usize = "0", Integer in "0..1000000", Live;
    }

    "Testing" {
        /// Addresses of members to which this node sends nothing, to simulate a network partition
        /// in tests. Set it on both sides for a partition, or on one side for a one-way cut. Use
        /// the addresses that the members advertise. The node warns while it is set. Empty: no
        /// cut, which heals the partition.
        68 test_cut: Vec<SocketAddr> = "", AddressList in "IP addresses with ports", Live;
    }

    "Threads and metrics" {
        /// Maximum number of threads that run the nodes of this process. The first node to open
        /// sets the value. Each node runs on one thread, so more than 2 helps only with hundreds of
        /// nodes in one process.
        43 worker_threads: usize = "2", Integer in "1..64", Fixed;

        /// Exports Prometheus metrics under their flat names. When off, metrics are labeled
        /// families and histograms, which the bundled alert rules and dashboard require. When on,
        /// each JSON metric name becomes its own family, such as
        /// cluster_gossip_frames_sent_ping_total, and the only label is member, which holds the
        /// member ID.
        54 prometheus_flat: bool = "off", Switch in "on off", Live;
    }
}
