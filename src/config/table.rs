//! The table of settings: one row for each. Reading, writing, listing, the documentation and the
//! tests all use it.

use std::ffi::CStr;

use super::parse;
use super::profile::Profile;
use super::row::Access;
pub use super::row::{Setting, Type};
use crate::model::event::Level;
use crate::model::{NAME_MAX, SealMode};
use crate::seal::key::has_key;

/// The setting with this name.
pub fn find(name: &str) -> Option<&'static Setting> {
    ROWS.iter().find(|row| row.name() == name)
}

const LEVELS: [(&str, Option<Level>); 6] = [
    ("off", None),
    ("error", Some(Level::Error)),
    ("warn", Some(Level::Warn)),
    ("info", Some(Level::Info)),
    ("debug", Some(Level::Debug)),
    ("trace", Some(Level::Trace)),
];

const fn row(name: &'static CStr, access: Access) -> Setting {
    Setting {
        name,
        unit: c"",
        default: c"",
        bounds: c"",
        text: c"",
        live: false,
        secret: false,
        access,
    }
}

/// All settings. New ones are appended; a released name keeps its meaning.
pub static ROWS: &[Setting] = &[
    Setting {
        default: c"default",
        bounds: c"1 to 64 bytes",
        text: c"Name of the cluster. Nodes ignore packets from clusters with another name, also \
                if they share seeds; a node that receives one reports a warning. Give each \
                application a name of its own: two with the default name become one cluster as \
                soon as a member of one gets the address of a seed of the other.",
        ..row(
            c"cluster",
            Access::Text(
                |s| s.cluster.clone(),
                |s, v| match parse::name(v, 64)? {
                    name if name.is_empty() => Err("is empty".into()),
                    name => {
                        s.cluster = name;
                        Ok(())
                    }
                },
            ),
        )
    },
    Setting {
        bounds: c"0 to 255 bytes",
        text: c"Member id of this node, unique in the cluster. Empty: 32 random hex digits, new \
                at each start. With a fixed id, other members see a restart as the same member. \
                If two running nodes have one id, the later one stays and the other ends with \
                GOSSIP_ERR_ID_TAKEN.",
        ..row(
            c"id",
            Access::Text(
                |s| s.id.clone(),
                |s, v| {
                    s.id = parse::name(v, 255)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        bounds: c"600 bytes in all",
        live: true,
        text: c"Tags that all members see, as name=value,name=value: a role, a rack, a port. A \
                name is 1 to 255 of A-Z a-z 0-9 _ . - / and a value is up to 255 bytes without \
                comma or control character. Empty: no tags. Each update of this member carries \
                them, so large tags cost traffic; data that changes often belongs in the state.",
        ..row(
            c"tags",
            Access::List(
                |s| parse::show_tags(&s.tags),
                |s, v| {
                    s.tags = parse::tags(v)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        bounds: c"IP, name, interface or subnet, and ports",
        text: c"Address of this host for UDP and TCP, as :4711, 10.0.0.7:4711 or db1:4711; or an \
                interface or a subnet, as eth0:4711 or 10.0.0.0/8:4711. With a range of ports, as \
                :4711-4720, the node takes the first free one. Port 0, or no port: the system \
                chooses one. Empty, or a port alone: every address, IPv4 and IPv6; 0.0.0.0: IPv4 \
                only. A host name is looked up once, and opening the node waits for that. A seed \
                needs a fixed port or range.",
        ..row(
            c"bind",
            Access::Text(
                |s| s.bind.clone(),
                |s, v| {
                    s.bind = parse::bind(v)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        bounds: c"IP, name, interface or subnet, and a port",
        text: c"Address at which other members reach this node. Needed behind address \
                translation or port mapping. Without a port: the bound port. It may be a host \
                name, an interface as eth0 or a subnet as 10.0.0.0/8, and the node follows each \
                to its new address. Empty: the bound address; or, if the node is bound \
                to every address, the source address of its route to the seeds, IPv4 if possible. \
                The node moves when its host loses that address or gets a better one.",
        ..row(
            c"advertise",
            Access::Text(
                |s| s.advertise.clone(),
                |s, v| {
                    s.advertise = parse::advertise(v)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        bounds: c"up to 64 seeds",
        live: true,
        text: c"Addresses of members through which this node joins the cluster. One running seed \
                is enough. A DNS name stands for all its addresses and is looked up repeatedly. \
                Without a port: the port or range of bind, or else 4711. dnssrv+NAME stands for \
                the targets of SRV records, file+PATH for the lines of a file, and lan+PORT for \
                the members that multicast finds. Empty: the node is a cluster of one until \
                another node joins it. A node may be its own seed, so all nodes can have the same \
                list.",
        ..row(
            c"seeds",
            Access::List(
                |s| s.seeds.join(","),
                |s, v| {
                    s.seeds = parse::seeds(v)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        unit: c"bytes",
        default: c"1400",
        bounds: c"508..65507",
        text: c"Maximum UDP payload in bytes. 1400 is safe on Ethernet, also through tunnels. \
                Above the path's limit the network splits datagrams into fragments, and loses \
                the datagram with any of them. Lower: more packets.",
        ..row(c"max_packet", Access::Size(|s| &mut s.max_packet))
    },
    Setting {
        unit: c"ms",
        default: c"300ms",
        bounds: c"10ms..1h",
        live: true,
        text: c"Interval at which this node compares state with other members while anything is \
                new: with one partner that follows from the hash ring, and with random members \
                after a difference or with rumors=off. Lower: losses are repaired sooner, for \
                more packets.",
        ..row(c"gossip_interval", Access::Duration(|s| &mut s.gossip_interval))
    },
    Setting {
        default: c"3",
        bounds: c"1..100",
        live: true,
        text: c"Number of random members contacted at each gossip interval while differences are \
                found; otherwise one partner is contacted. With rumors=off always this many. \
                Higher: news reaches all members in fewer intervals, for more redundant packets.",
        ..row(c"gossip_fanout", Access::Integer(|s| &mut s.gossip_fanout))
    },
    Setting {
        default: c"50",
        bounds: c"1..10000",
        live: true,
        text: c"Maximum number of segments in a message over TCP; the rest follows in the next \
                message. A segment holds consecutive entries of one member. Lower: smaller \
                messages, and a new member catches up more slowly.",
        ..row(c"gossip_max_send", Access::Integer(|s| &mut s.gossip_max_send))
    },
    Setting {
        unit: c"ms",
        default: c"50ms",
        bounds: c"0ms..10s",
        live: true,
        text: c"Minimum age of a change before the gossip interval sends it, so that members \
                already being informed do not get it twice. 0: no delay. Never longer than \
                gossip_interval.",
        ..row(c"gossip_settle", Access::Duration(|s| &mut s.gossip_settle))
    },
    Setting {
        default: c"on",
        bounds: c"on off",
        live: true,
        text: c"on: new entries are sent at once, along a tree of all members; the gossip \
                interval repairs losses. off: only the gossip interval sends them, to \
                gossip_fanout members each time. That takes fewer packets under constant change, \
                and hundreds of milliseconds instead of a few.",
        ..row(c"rumors", Access::Switch(|s| &mut s.rumors))
    },
    Setting {
        unit: c"ms",
        default: c"1s",
        bounds: c"100ms..1h",
        live: true,
        text: c"Interval at which this node probes its next member on the hash ring. Every \
                member is probed once in each interval, whatever the size of the cluster. A \
                probe also compares state, which finds lost updates. Lower: crashes are detected \
                sooner, for more idle traffic (about 80 bytes for each probe and its \
                acknowledgement).",
        ..row(c"probe_interval", Access::Duration(|s| &mut s.probe_interval))
    },
    Setting {
        unit: c"ms",
        default: c"10s",
        bounds: c"100ms..24h",
        live: true,
        text: c"Interval at which this node probes one more member, in random order. It detects \
                dead members whose predecessors on the ring are dead or overloaded too. Lower: \
                sooner, for more idle traffic.",
        ..row(c"probe_random_interval", Access::Duration(|s| &mut s.probe_random_interval))
    },
    Setting {
        unit: c"ms",
        default: c"500ms",
        bounds: c"50ms..1m",
        live: true,
        text: c"Timeout of a probe. After 4 round trips (200 to 400 ms, at most four fifths of \
                the timeout) the node also sends indirect probes and tries a TCP connection. \
                Must not exceed probe_interval. Lower: crashes are detected sooner, and slow \
                networks cause more suspicions.",
        ..row(c"probe_timeout", Access::Duration(|s| &mut s.probe_timeout))
    },
    Setting {
        default: c"3",
        bounds: c"0..16",
        live: true,
        text: c"Number of members that are requested to probe a member that does not acknowledge \
                a direct probe. 0: none. Higher: packet loss causes fewer suspicions, for more \
                packets while a member does not answer.",
        ..row(c"indirect_probes", Access::Integer(|s| &mut s.indirect_probes))
    },
    Setting {
        default: c"on",
        bounds: c"on off",
        live: true,
        text: c"on: the extensions of Lifeguard. A node that is slow itself probes more slowly \
                and suspects later, and a suspicion ends sooner the more members confirm it. \
                off: plain SWIM with fixed timeouts, for comparison.",
        ..row(c"lifeguard", Access::Switch(|s| &mut s.lifeguard))
    },
    Setting {
        default: c"8",
        bounds: c"0..64",
        live: true,
        text: c"Maximum of this node's local health score. Each point adds the full length once \
                more to its probe intervals and timeouts. Higher: fewer false alarms from an \
                overloaded node, which in turn detects crashes later.",
        ..row(c"health_max", Access::Integer(|s| &mut s.health_max))
    },
    Setting {
        default: c"5",
        bounds: c"0..32",
        live: true,
        text: c"Number of members that are requested to probe a suspected member. 0: none, so \
                that each suspicion lasts for all of suspicion_silent. Higher: sooner and more \
                reliable, for more packets at each suspicion.",
        ..row(c"confirmers", Access::Integer(|s| &mut s.confirmers))
    },
    Setting {
        default: c"3",
        bounds: c"1..32",
        live: true,
        text: c"Number of members that must confirm a suspicion for it to end after \
                suspicion_min. With fewer it lasts longer, up to suspicion_silent. In a small \
                cluster, all other members suffice. Higher: fewer false alarms, and crashes are \
                detected later.",
        ..row(c"confirmations", Access::Integer(|s| &mut s.confirmations))
    },
    Setting {
        unit: c"ms",
        default: c"400ms",
        bounds: c"0ms..10m",
        live: true,
        text: c"Time between suspicion and death of a member whose host refuses connections, as \
                after a process was killed. Lower: killed processes are detected sooner. If a \
                firewall refuses TCP, a live member has only this time to refute.",
        ..row(c"suspicion_refused", Access::Duration(|s| &mut s.suspicion_refused))
    },
    Setting {
        unit: c"ms",
        default: c"1s",
        bounds: c"10ms..10m",
        live: true,
        text: c"Time between suspicion and death of a member if neither it nor its host answers \
                and enough members confirm it. Above 100 members it grows with the logarithm of \
                their number. Lower: crashed hosts are detected sooner, and short network \
                failures cause false deaths.",
        ..row(c"suspicion_min", Access::Duration(|s| &mut s.suspicion_min))
    },
    Setting {
        unit: c"ms",
        default: c"4s",
        bounds: c"10ms..1h",
        live: true,
        text: c"Like suspicion_min, but if no member confirms the suspicion. Must not be less \
                than suspicion_min.",
        ..row(c"suspicion_silent", Access::Duration(|s| &mut s.suspicion_silent))
    },
    Setting {
        unit: c"ms",
        default: c"15s",
        bounds: c"10ms..24h",
        live: true,
        text: c"Time between suspicion and death of a member whose host accepts connections \
                while the process does not answer: it is stopped, throttled or swapping. Lower: \
                hanging processes are declared dead sooner.",
        ..row(c"suspicion_stalled", Access::Duration(|s| &mut s.suspicion_stalled))
    },
    Setting {
        unit: c"ms",
        default: c"10s",
        bounds: c"100ms..24h",
        live: true,
        text: c"Interval at which this node contacts one of the dead members, which may be alive \
                behind a partition that has healed. Lower: the cluster heals sooner, for more \
                packets to dead hosts.",
        ..row(c"dead_probe_interval", Access::Duration(|s| &mut s.dead_probe_interval))
    },
    Setting {
        unit: c"ms",
        default: c"10s",
        bounds: c"10ms..24h",
        live: true,
        text: c"Minimum interval between two publications of the host's statistics under \
                cluster:heartbeat, if they have changed. With heartbeat_expiration they are \
                published at each interval. Lower: fresher statistics, for more traffic from \
                each member to all.",
        ..row(c"heartbeat_interval", Access::Duration(|s| &mut s.heartbeat_interval))
    },
    Setting {
        unit: c"ms",
        default: c"0ms",
        bounds: c"0ms..24h",
        live: true,
        text: c"Time without a heartbeat after which a member is banned until its next one. 0: \
                never, because probes detect dead members. For compatibility with Proto.Actor. \
                Set it to the same value at all members, to several times heartbeat_interval.",
        ..row(c"heartbeat_expiration", Access::Duration(|s| &mut s.heartbeat_expiration))
    },
    Setting {
        default: c"on",
        bounds: c"on off",
        live: true,
        text: c"Whether this node bans a member after heartbeat_expiration. With off the host \
                decides: it gets one warning with the status GOSSIP_ERR_TIMEOUT for each expiry, \
                and may ban the member itself. Set it to the same value at all members.",
        ..row(c"heartbeat_bans", Access::Switch(|s| &mut s.heartbeat_bans))
    },
    Setting {
        default: c"50",
        bounds: c"0..1000000",
        live: true,
        text: c"Maximum size of a cluster in which this node publishes a hash of the present \
                members under cluster:topology. It does so a second after the last change, plus \
                a random delay of up to 10 ms for each member. In a larger cluster it deletes \
                the key. 0: never. Each change costs a message from every member to every other, \
                which does not suit large clusters; GOSSIP_EVENT_TOPOLOGY informs the host at \
                any size.",
        ..row(c"topology_members", Access::Integer(|s| &mut s.topology_members))
    },
    Setting {
        unit: c"ms",
        default: c"50ms",
        bounds: c"10ms..1m",
        text: c"First pause before this node contacts a seed again that has not answered. Each \
                further pause is 1.6 times as long, up to join_retry_max. Lower: the node joins \
                sooner if seeds start at the same time, for more packets to absent seeds.",
        ..row(c"join_retry", Access::Duration(|s| &mut s.join_retry))
    },
    Setting {
        unit: c"ms",
        default: c"5s",
        bounds: c"10ms..1h",
        text: c"Maximum pause before this node contacts a seed again that has not answered. Must \
                not be less than join_retry.",
        ..row(c"join_retry_max", Access::Duration(|s| &mut s.join_retry_max))
    },
    Setting {
        unit: c"ms",
        default: c"30s",
        bounds: c"100ms..24h",
        live: true,
        text: c"Interval at which a joined node looks up and contacts its seeds again, which \
                reunites a split cluster. Lower: sooner, for more look-ups. A node that is cut off \
                with few others does so more often.",
        ..row(c"seed_interval", Access::Duration(|s| &mut s.seed_interval))
    },
    Setting {
        unit: c"ms",
        default: c"1s",
        bounds: c"0ms..10m",
        live: true,
        text: c"Maximum time that a leaving node waits for acknowledgements. 0: it announces its \
                departure once and does not wait; a member that misses the announcement sees a \
                dead node.",
        ..row(c"leave_timeout", Access::Duration(|s| &mut s.leave_timeout))
    },
    Setting {
        default: c"3",
        bounds: c"0..100",
        live: true,
        text: c"Number of members that must acknowledge the departure of this node; in a small \
                cluster, half of the members. 0: none. Higher: more certain that all members \
                learn of it, for a longer wait.",
        ..row(c"leave_acks", Access::Integer(|s| &mut s.leave_acks))
    },
    Setting {
        default: c"16384",
        bounds: c"1..1000000",
        live: true,
        text: c"Maximum number of members that this node keeps, itself included. Further ones \
                are refused, counted and reported in a warning. Bounds memory against faulty or \
                hostile peers.",
        ..row(c"max_members", Access::Integer(|s| &mut s.max_members))
    },
    Setting {
        default: c"1000000",
        bounds: c"1..100000000",
        live: true,
        text: c"Maximum number of keys of a member. Deleted keys do not count; at most about as \
                many are remembered. Setting another own key fails with GOSSIP_ERR_LIMIT. Another \
                member's further keys are not stored here; GOSSIP_EVENT_ENTRY_REFUSED reports \
                them.",
        ..row(c"max_keys_per_member", Access::Integer(|s| &mut s.max_keys_per_member))
    },
    Setting {
        unit: c"bytes",
        default: c"256MiB",
        bounds: c"1KiB..64GiB",
        live: true,
        text: c"Maximum size of a member's state: its keys, values and type URLs together. \
                Setting an own entry beyond it fails with GOSSIP_ERR_LIMIT. Another member's \
                further entries are not stored here; GOSSIP_EVENT_ENTRY_REFUSED reports them.",
        ..row(c"max_state_size_per_member", Access::Size(|s| &mut s.max_state_size_per_member))
    },
    Setting {
        unit: c"bytes",
        default: c"0",
        bounds: c"0..1024GiB",
        live: true,
        text:
            c"Maximum memory for the entries of all members together, including deleted keys and \
                about 160 bytes for each entry. 0: a quarter of the memory of this host or \
                container, at most 1 GiB. Further entries of other members are not stored here; \
                GOSSIP_EVENT_ENTRY_REFUSED reports them. A quarter is reserved, in equal parts, \
                for the members that are alive.",
        ..row(c"max_state_size", Access::Size(|s| &mut s.max_state_size))
    },
    Setting {
        unit: c"bytes",
        default: c"16MiB",
        bounds: c"1..256MiB",
        live: true,
        text: c"Maximum size of a value. Setting a larger one fails with \
                GOSSIP_ERR_VALUE_TOO_LARGE. Another member's larger values are not stored here; \
                GOSSIP_EVENT_ENTRY_REFUSED reports them. A large value spreads slowly and is sent \
                whole at each change. Must not exceed max_state_size_per_member.",
        ..row(c"max_value_size", Access::Size(|s| &mut s.max_value_size))
    },
    Setting {
        unit: c"ms",
        default: c"1h",
        bounds: c"10ms..720h",
        text: c"Time for which a deleted key is remembered. A member that was away for longer \
                receives the whole state of the key's owner again. Deleted keys are forgotten \
                sooner if they are more than 40,000 and need twice the memory of their owner's \
                other keys. Higher: more memory if many keys come and go.",
        ..row(c"tombstone_grace", Access::Duration(|s| &mut s.tombstone_grace))
    },
    Setting {
        unit: c"ms",
        default: c"10m",
        bounds: c"10ms..720h",
        text: c"Time for which the state of a dead or departed member is kept, for \
                GOSSIP_GET_DEPARTED and for its return after a false alarm. Higher: more memory \
                if members come and go.",
        ..row(c"departed_grace", Access::Duration(|s| &mut s.departed_grace))
    },
    Setting {
        unit: c"ms",
        default: c"24h",
        bounds: c"10ms..8760h",
        text: c"Time for which a departed member is remembered, so that a late packet or a member \
                that was cut off does not revive it. At least 4 times suspicion_stalled, even if \
                this is less. Must not be less than departed_grace.",
        ..row(c"departed_record", Access::Duration(|s| &mut s.departed_record))
    },
    Setting {
        default: c"warn",
        bounds: c"off error warn info debug trace",
        live: true,
        text: c"Lowest level of the log lines made for subscriptions with GOSSIP_EVENT_LOG. \
                Nothing is ever printed. debug and trace cost time for each packet.",
        ..row(
            c"log_level",
            Access::Choice(
                |s| {
                    LEVELS
                        .iter()
                        .find(|(_, level)| *level == s.log_level)
                        .map_or("off", |(word, _)| word)
                },
                |s, v| match LEVELS.iter().find(|(word, _)| *word == v) {
                    Some((_, level)) => {
                        s.log_level = *level;
                        true
                    }
                    None => false,
                },
            ),
        )
    },
    Setting {
        default: c"2",
        bounds: c"1..64",
        text: c"Number of threads that all nodes of this process share. The first open node \
                decides. More than 2 helps only with hundreds of nodes in one process.",
        ..row(c"worker_threads", Access::Integer(|s| &mut s.worker_threads))
    },
    Setting {
        unit: c"ms",
        default: c"10m",
        bounds: c"1s..8760h",
        live: true,
        text: c"Interval in which this node compares the content of its whole state with other \
                members, in slices of about 16 MiB with one member each. (Sequence numbers are \
                compared all the time.) It counts and logs a difference, which faulty memory or \
                a bug may cause, and repairs it from the owner of the entry. Lower: found \
                sooner, for more time spent on hashing the state.",
        ..row(c"content_interval", Access::Duration(|s| &mut s.content_interval))
    },
    Setting {
        bounds: c"0 to 64 bytes",
        live: true,
        text: c"Name of this node for people. Logs, reports and metrics show it beside the \
                beginning of the member id. It need not be unique. Empty: host name and process \
                id, as db1/4242.",
        ..row(
            c"name",
            Access::Text(
                |s| s.name.clone(),
                |s, v| {
                    s.name = parse::name(v, NAME_MAX)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        bounds: c"up to 8 keys of 44 characters",
        live: true,
        secret: true,
        text: c"Secret keys of the cluster, separated by commas, from gossip_key_new. The node \
                seals packets with the first that their receiver has, and opens them with all. \
                Only processes with a common key can take part; seal says whether others can. To \
                replace a key without an interruption, add the new one at the end at all members, \
                then put it first, then remove the old one. Empty: no keys.",
        ..row(
            c"keys",
            Access::List(
                |s| s.keys.to_text(),
                |s, v| {
                    s.keys = parse::keys(v)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        default: c"off",
        bounds: c"off accept require",
        live: true,
        text: c"require: packets are encrypted and authenticated, and plain ones are dropped. \
                accept: the same with members that have a common key, and plain packets with \
                others; this is a step towards require, and protects against nobody. off: packets \
                are plain. accept and require need keys. An open node can only go from off to \
                accept to require.",
        ..row(
            c"seal",
            Access::Choice(
                |s| s.seal.word(),
                |s, v| match SealMode::ALL.into_iter().find(|mode| mode.word() == v) {
                    Some(mode) => {
                        s.seal = mode;
                        true
                    }
                    None => false,
                },
            ),
        )
    },
    Setting {
        bounds: c"path of a file",
        text: c"File with the keys of the cluster, one in each line, in place of keys. Lines that \
                begin with # do not count. The node reads it every 2 s and adopts changes. Keys \
                that would cut off another member have to wait until that member has them too, \
                unless seal_force is on. Empty: no file.",
        ..row(
            c"keys_file",
            Access::Text(
                |s| s.keys_file.clone(),
                |s, v| {
                    if parse::keys(v).is_ok_and(|keys| !keys.is_empty()) {
                        return Err("is a key, not the path of a file; use the setting keys".into());
                    }
                    s.keys_file = parse::name(v, 4096)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        default: c"off",
        bounds: c"on off",
        text: c"on: this node reads the state and the events of the cluster, but is no member. \
                Members do not list, count or probe it, and it costs them next to nothing. It \
                cannot set entries or ban members, and it needs seeds.",
        ..row(c"observer", Access::Switch(|s| &mut s.observer))
    },
    Setting {
        default: c"1000",
        bounds: c"0..100000",
        live: true,
        text: c"Maximum number of observers that this member serves. It sends further ones to \
                other members. 0: none.",
        ..row(c"max_observers", Access::Integer(|s| &mut s.max_observers))
    },
    Setting {
        default: c"off",
        bounds: c"on off",
        live: true,
        text: c"off: a change of keys or seal is refused if it would cut off a present member or \
                an observer. on: it is adopted at once, and members without a common key are \
                lost. Use it after a leak, if a member that you cannot reach keeps the others \
                from removing the key, and set it to off again.",
        ..row(c"seal_force", Access::Switch(|s| &mut s.seal_force))
    },
    Setting {
        bounds: c"0 to 64 bytes without comma",
        live: true,
        text: c"Name of the region or data center of this node. One copy of a new entry crosses \
                to each other zone, and spreads there. Members publish it as the tag zone, so \
                that lists and filters have it. Members without a zone form one. With more than \
                32 zones, rumors ignore them. Empty: the tag zone, if there is one.",
        ..row(
            c"zone",
            Access::Text(
                |s| s.zone.clone(),
                |s, v| {
                    if v.contains(',') {
                        return Err("has a comma; a node is in one zone".into());
                    }
                    s.zone = parse::name(v, NAME_MAX)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        default: c"lan",
        bounds: c"local lan wan",
        text: c"Kind of network, which chooses the defaults of intervals and timeouts; settings \
                that are given count in any order. lan: the documented defaults. local: for one \
                host; crashes are detected in half the time, for four times the idle traffic. \
                wan: for round trips up to 400 ms and outages of a few seconds; crashes are \
                detected in three times the time, for half the idle traffic.",
        ..row(
            c"profile",
            Access::Choice(
                |s| s.profile.word(),
                |s, v| {
                    let found = Profile::ALL.into_iter().find(|profile| profile.word() == v);
                    found.inspect(|profile| s.profile = *profile).is_some()
                },
            ),
        )
    },
    Setting {
        default: c"off",
        bounds: c"on off",
        live: true,
        text: c"Form of the metrics for Prometheus. off: families with labels, and histograms, as \
                the shipped alert rules and dashboard need them. on: one family for each name of \
                the metrics in JSON, as cluster_gossip_frames_sent_ping_total, with the member \
                id as its only label, member.",
        ..row(c"prometheus_flat", Access::Switch(|s| &mut s.prometheus_flat))
    },
    Setting {
        bounds: c"path of a file",
        text: c"File in which this node keeps up to 32 addresses of members. At its next start it \
                tries them besides its seeds, so that a cluster forms again although the seeds \
                are gone. The directory must exist. Nodes of one cluster may share the file; an \
                observer only reads it. A file that cannot be used causes a warning. Empty: no \
                file.",
        ..row(
            c"state_file",
            Access::Text(
                |s| s.state_file.clone(),
                |s, v| {
                    // Warnings show this path.
                    if has_key(v) {
                        return Err("has a key".into());
                    }
                    s.state_file = parse::name(v, 4096)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        default: c"on",
        bounds: c"on off",
        live: true,
        text: c"on: a TCP connection shows whether a silent member is stopped, has ended, or has \
                lost its host, unless the node notices a proxy on the way. off: connections count \
                for nothing, for proxies that it does not notice. A silent member is then dead as \
                soon as a lost host, unless its host answers an ICMP echo.",
        ..row(c"tcp_probes", Access::Switch(|s| &mut s.tcp_probes))
    },
    Setting {
        bounds: c"0 to 64 bytes",
        text: c"Second name of the cluster, to rename it while it runs. The node takes packets \
                with either name, and sends with that of cluster. Make three rolling updates: set \
                the new name here, swap the two names, and remove this setting.",
        ..row(
            c"cluster_alias",
            Access::Text(
                |s| s.cluster_alias.clone(),
                |s, v| {
                    s.cluster_alias = parse::name(v, 64)?;
                    Ok(())
                },
            ),
        )
    },
    Setting {
        unit: c"ms",
        default: c"10s",
        bounds: c"0ms..24h",
        text: c"Time after which a node that is among its own seeds founds a cluster, if no other \
                seed answers. It is then synced, and merges with the others when they answer. \
                Lower: the first member is ready sooner, but so is one that is only cut off. 0: \
                it waits until a seed admits it.",
        ..row(c"bootstrap_timeout", Access::Duration(|s| &mut s.bootstrap_timeout))
    },
];
