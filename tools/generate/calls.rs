//! The language-neutral description of each C call, from which the bindings' marshalling is
//! generated.
//!
//! Roles follow from the C signature. For example, `(key, key_len, uint64_t *seq, errbuf,
//! errbuf_len)` is a string input, a number result and an error buffer. The tables below hold the
//! few facts that a signature cannot express.

use crate::api::{Api, Function, Type};

/// Inputs for which NULL means something other than an empty value, by function.
const OPTIONAL: &[(&str, &[&str])] = &[
    ("gossip_get", &["member"]),
    ("gossip_listeners", &["topic"]),
    ("gossip_reply", &["type_url"]),
    ("gossip_request", &["member", "type_url"]),
    ("gossip_send", &["member", "type_url"]),
    ("gossip_watch_request", &["member", "type_url"]),
    ("gossip_request_by_key", &["type_url"]),
    ("gossip_send_by_key", &["type_url"]),
    ("gossip_watch_request_by_key", &["type_url"]),
    ("gossip_subscribe", &["member", "key"]),
    ("gossip_subscribe_queue", &["member", "key"]),
    ("gossip_subscribe_queue_with", &["member", "key"]),
    ("gossip_watch_answer", &["part"]),
    ("gossip_watch_consensus", &["key", "field", "tag"]),
    ("gossip_watch_held", &["members"]),
    ("gossip_wait_held", &["members"]),
    ("gossip_watch_key", &["key", "field"]),
    ("gossip_watch_node", &["name"]),
    ("gossip_service_pick_with", &["key"]),
    ("gossip_owners", &["tag"]),
    ("gossip_owns", &["tag"]),
    ("gossip_owners_queue", &["tag"]),
    ("gossip_owners_subscribe", &["tag"]),
];

/// Functions that can block although they have no `timeout_ms`.
const BLOCKING: &[&str] = &[
    "gossip_close",
    "gossip_config_read_file",
    "gossip_journal_get",
    "gossip_leave_flush",
    "gossip_open",
    "gossip_open_once",
    "gossip_open_text",
    "gossip_request",
    "gossip_request_by_key",
    "gossip_run_as_leader",
    "gossip_service_withdraw",
    "gossip_unsubscribe",
    "gossip_withdraw",
];

/// A C function that returns a status.
pub struct Call<'a> {
    pub function: &'a Function,
    /// In C order. Lengths are not listed, because each belongs to the parameter before it.
    pub parameters: Vec<Parameter<'a>>,
    pub blocking: Blocking,
}

/// Whether a call can block its thread.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Blocking {
    Never,
    /// For up to `timeout_ms`.
    UntilTimeout,
    /// The call has no timeout parameter.
    UntilDone,
}

/// A parameter, together with its length if it has one.
#[derive(Clone, Copy, Debug)]
pub struct Parameter<'a> {
    /// The name in C.
    pub name: &'a str,
    pub role: Role,
}

/// What a binding must do with a parameter. Number types have their Rust names, such as `"u64"`,
/// and ids have their C names without `gossip_`, such as `"node"`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Role {
    Number(&'static str),
    Id(&'static str),
    /// UTF-8. If `sized`, its length follows. Otherwise it is NUL-terminated, and the binding must
    /// reject an embedded NUL, at which the library would silently cut the string.
    Text {
        sized: bool,
        optional: bool,
    },
    /// Bytes, followed by their length.
    Bytes {
        optional: bool,
    },
    /// A pointer to a library object, such as `"entries"`, that the caller still owns.
    Borrowed(&'static str),
    /// A function pointer, or the `user` pointer that is passed to it.
    Callback,
    NumberOut(&'static str),
    IdOut(&'static str),
    /// A result that the binding must decode and free.
    ObjectOut(Object),
    /// `errbuf`, followed by its length.
    ErrorBuffer,
}

/// A result that the caller owns.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Object {
    Bytes,
    Entries,
    Events,
    Members,
    Table,
    Topology,
}

/// Describes all functions that return a status, in header order.
pub fn all(api: &Api) -> Vec<Call<'_>> {
    api.functions.iter().filter(|function| function.returns_status).map(Call::of).collect()
}

impl<'a> Call<'a> {
    fn of(function: &'a Function) -> Call<'a> {
        let has = |name: &str| function.parameters.iter().any(|(each, _)| each == name);
        let optional = OPTIONAL.iter().find(|row| row.0 == function.name).map_or(&[][..], |r| r.1);
        let parameter = |(name, ty): &'a (String, Type)| Parameter {
            name,
            role: Role::of(*ty, has(&format!("{name}_len")), optional.contains(&name.as_str())),
        };
        let is_length = |name: &str| name.strip_suffix("_len").is_some_and(has);
        let parameters = function.parameters.iter().filter(|(name, _)| !is_length(name));
        let blocking = if has("timeout_ms") {
            Blocking::UntilTimeout
        } else if BLOCKING.contains(&function.name.as_str()) {
            Blocking::UntilDone
        } else {
            Blocking::Never
        };
        Call { function, parameters: parameters.map(parameter).collect(), blocking }
    }

    /// Whether a parameter has this role.
    pub fn has(&self, role: Role) -> bool {
        self.parameters.iter().any(|parameter| parameter.role == role)
    }

    /// The object that the call returns. No call returns more than one.
    pub fn object(&self) -> Option<Object> {
        self.parameters.iter().find_map(|parameter| match parameter.role {
            Role::ObjectOut(object) => Some(object),
            _ => None,
        })
    }
}

impl Parameter<'_> {
    /// Whether the parameter is a duration in milliseconds, other than the call's own timeout.
    pub fn is_duration(&self) -> bool {
        self.name.ends_with("_ms") && self.name != "timeout_ms"
    }

    /// What error messages call the parameter, as in "the type URL contains a zero byte".
    pub fn label(&self) -> String {
        match self.name {
            "count" => "the owner count".into(),
            "keep" => "the journal size".into(),
            "lease_ms" => "the lease in ms".into(),
            "max" => "the maximum count".into(),
            "member" => "the member's id".into(),
            "type_url" => "the type URL".into(),
            name => format!("the {name}"),
        }
    }
}

impl Role {
    fn of(ty: Type, sized: bool, optional: bool) -> Role {
        match ty {
            Type::Number(number) => Role::Number(number),
            Type::Id(id) => Role::Id(id),
            Type::Text => Role::Text { sized, optional },
            Type::Bytes if sized => Role::Bytes { optional },
            Type::Bytes | Type::Callback => Role::Callback,
            Type::Object(object) => Role::Borrowed(object),
            Type::NumberOut(number) => Role::NumberOut(number),
            Type::IdOut(id) => Role::IdOut(id),
            Type::ObjectOut(object) => Role::ObjectOut(Object::named(object)),
            Type::Buffer => Role::ErrorBuffer,
            Type::Void => unreachable!("void is only a return type"),
        }
    }
}

impl Object {
    fn named(name: &str) -> Object {
        [Self::Bytes, Self::Entries, Self::Events, Self::Members, Self::Table, Self::Topology]
            .into_iter()
            .find(|object| object.name() == name)
            .unwrap_or_else(|| panic!("add gossip_{name} to calls::Object"))
    }

    /// The C type without `gossip_`.
    pub fn name(self) -> &'static str {
        match self {
            Object::Bytes => "bytes",
            Object::Entries => "entries",
            Object::Events => "events",
            Object::Members => "members",
            Object::Table => "table",
            Object::Topology => "topology",
        }
    }

    /// The C function that returns the whole object as bytes, or NULL if memory is exhausted. A
    /// table has no such function, and is read cell by cell.
    pub fn data_function(self) -> Option<String> {
        match self {
            Object::Bytes => Some("gossip_bytes_data".into()),
            Object::Table => None,
            _ => Some(format!("gossip_{}_packed", self.name())),
        }
    }

    /// The C function that frees the object. It accepts NULL.
    pub fn free_function(self) -> String {
        format!("gossip_{}_free", self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_name_existing_functions_and_parameters() {
        let api = Api::parse();
        let calls = all(&api);
        let call = |name: &str| calls.iter().find(|call| call.function.name == name).expect(name);
        let is_optional = |parameter: &&Parameter| {
            matches!(
                parameter.role,
                Role::Text { optional: true, .. } | Role::Bytes { optional: true }
            )
        };
        for (function, names) in OPTIONAL {
            let found = call(function).parameters.iter().filter(is_optional).map(|each| each.name);
            assert_eq!(found.collect::<Vec<_>>(), *names, "{function}");
        }
        for function in BLOCKING {
            assert_eq!(call(function).blocking, Blocking::UntilDone, "{function}");
        }
    }
}
