//! The header's constants as enumerations, for the bindings.

use super::api::{Api, Constant};

/// An enumeration; its members are the constants that begin with one of the prefixes.
pub struct Enum {
    pub name: &'static str,
    pub doc: &'static str,
    prefixes: &'static [&'static str],
    /// Members can be combined.
    pub is_mask: bool,
    /// Meaning of 0, if the header has no name for it.
    pub zero: Option<&'static str>,
}

pub const STATUS: Enum = Enum {
    name: "GossipStatus",
    doc: "How a call ended.",
    prefixes: &["GOSSIP_OK", "GOSSIP_ERR_"],
    is_mask: false,
    zero: None,
};
pub const NODE_STATE: Enum = Enum {
    name: "NodeState",
    doc: "The state of a node in its cluster.",
    prefixes: &["GOSSIP_STATE_"],
    is_mask: false,
    zero: None,
};
pub const MEMBER_STATUS: Enum = Enum {
    name: "MemberStatus",
    doc: "The status of a member, as this node knows it.",
    prefixes: &["GOSSIP_MEMBER_"],
    is_mask: false,
    zero: Some("The change is about no member."),
};
pub const VALUE_KIND: Enum = Enum {
    name: "ValueKind",
    doc: "The kind of a value.",
    prefixes: &["GOSSIP_VALUE_"],
    is_mask: false,
    zero: None,
};
pub const MERGE: Enum = Enum {
    name: "Merge",
    doc: "How the values of all members under a key are merged.",
    prefixes: &["GOSSIP_MERGE_"],
    is_mask: false,
    zero: None,
};
pub const LOG_LEVEL: Enum = Enum {
    name: "LogLevel",
    doc: "The level of a log line.",
    prefixes: &["GOSSIP_LOG_"],
    is_mask: false,
    zero: Some("The change is no log line."),
};
pub const KIND: Enum = Enum {
    name: "Kind",
    doc: "Kinds of change, one bit each: combine them with | to a mask.",
    prefixes: &["GOSSIP_EVENT_", "GOSSIP_EVENTS_"],
    is_mask: true,
    zero: Some("No kind."),
};

pub const CONSENSUS_CHANGE: Enum = Enum {
    name: "ConsensusChange",
    doc: "What has happened to the agreement of all members.",
    prefixes: &["GOSSIP_CONSENSUS_"],
    is_mask: false,
    zero: None,
};
pub const VIEW_CHANGE: Enum = Enum {
    name: "ViewChange",
    doc: "What has happened to an entry of a view.",
    prefixes: &["GOSSIP_VIEW_"],
    is_mask: false,
    zero: None,
};
pub const REPLY_STATUS: Enum = Enum {
    name: "ReplyStatus",
    doc: "The outcome of a request at one member.",
    prefixes: &["GOSSIP_REPLY_"],
    is_mask: false,
    zero: None,
};

/// Events that only the bindings themselves get: for waits, and to compute parts of values.
const INTERNAL: [&str; 5] = [
    "GOSSIP_EVENT_HELD",
    "GOSSIP_EVENT_LEADER",
    "GOSSIP_EVENT_ASKED",
    "GOSSIP_EVENT_READY",
    "GOSSIP_EVENTS_WAIT",
];

/// All enumerations.
pub const ALL: [&Enum; 10] = [
    &STATUS,
    &NODE_STATE,
    &MEMBER_STATUS,
    &VALUE_KIND,
    &MERGE,
    &LOG_LEVEL,
    &KIND,
    &CONSENSUS_CHANGE,
    &VIEW_CHANGE,
    &REPLY_STATUS,
];

/// A member of an enumeration.
pub struct Member<'a> {
    /// Its name in upper case, without the prefix.
    pub name: &'a str,
    pub constant: &'a Constant,
    pub doc: String,
}

impl Enum {
    /// The members, in the header's order.
    pub fn members<'a>(&self, api: &'a Api) -> Vec<Member<'a>> {
        let found = api.constants.iter().filter(|constant| self.has(constant));
        let found = found.filter_map(|constant| {
            let name =
                self.prefixes.iter().find_map(|prefix| constant.name.strip_prefix(prefix))?;
            let name = if name.is_empty() { &constant.name["GOSSIP_".len()..] } else { name };
            Some(Member { name, constant, doc: without_lead(&constant.doc) })
        });
        found.collect()
    }

    fn has(&self, constant: &Constant) -> bool {
        !INTERNAL.contains(&constant.name.as_str())
            && self.prefixes.iter().any(|prefix| constant.name.starts_with(prefix))
    }
}

/// The constants that are in none of these enumerations.
pub fn others<'a>(api: &'a Api, enums: &[&Enum]) -> Vec<&'a Constant> {
    api.constants.iter().filter(|constant| !enums.iter().any(|e| e.has(constant))).collect()
}

/// "ENTRY_CHANGED" and "errbuf_len" as "EntryChanged" and "ErrbufLen".
pub fn pascal(name: &str) -> String {
    let word = |word: &str| word[..1].to_uppercase() + &word[1..].to_lowercase();
    name.split('_').map(word).collect()
}

/// "ENTRY_CHANGED" and "errbuf_len" as "entryChanged" and "errbufLen".
pub fn camel(name: &str) -> String {
    let name = pascal(name);
    name[..1].to_lowercase() + &name[1..]
}

/// Removes a lead that repeats the enumeration's name, such as "Level of a log line: ".
fn without_lead(doc: &str) -> String {
    let leads = [
        "Level of a log line: ",
        "Kind of value: ",
        "Code of GOSSIP_EVENT_CONSENSUS: ",
        "Code of GOSSIP_EVENT_ENTRY_CHANGED in a view: ",
        "Code of GOSSIP_EVENT_ENTRY_DELETED in a view: ",
    ];
    let Some(rest) = leads.iter().find_map(|lead| doc.strip_prefix(lead)) else {
        return doc.to_string();
    };
    // Do not capitalize a type's name.
    let is_word =
        rest.split(' ').next().is_some_and(|word| !word.trim_end_matches('.').contains('.'));
    if is_word { format!("{}{}", rest[..1].to_uppercase(), &rest[1..]) } else { rest.to_string() }
}
