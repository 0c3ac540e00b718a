//! What a subscription asks for.

use std::collections::BTreeMap;

use crate::error::{Error, Result, Status};
use crate::model::ListenOptions;
use crate::model::event::kind;
use crate::model::keys::check_name;
use crate::store::members::owners::check_tag;
use crate::store::merge::Merge;
use crate::time::Time;

/// Kinds that a change of an entry may cause.
pub(super) const CHANGES: u32 = kind::ENTRY_CHANGED | kind::ENTRY_DELETED;

/// The kind of a subscription. It determines what [`Filter::key`] means.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Subject {
    /// The members with their entries and journals, and the node itself.
    #[default]
    Cluster,
    /// The shared values.
    Shared,
    /// The result of merging all members' values under `key`.
    Merged(Merge),
    /// Possible changes of key ownership, among the members with the tag `key`.
    Owners,
    /// Changes of the instances of the service `key`.
    Service,
    /// The watch with this ID.
    Watch(u64),
    /// The messages on the topic `key`.
    Topic(ListenOptions),
}

/// The events that a subscription wants.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// The kind of subscription.
    pub subject: Subject,
    /// Mask of event kinds, [`kind`]; other bits are ignored.
    pub kinds: u32,
    /// Only the entries and changes of the member with this id.
    pub member: Option<String>,
    /// Only entries under this key, or with `prefix` under keys that begin with it. Does not affect
    /// events of members.
    pub key: Option<String>,
    /// `key` is a prefix.
    pub prefix: bool,
    /// Begin with everything that exists, followed by `INITIAL_DONE`.
    pub initial: bool,
    /// Leave out the node's own entries and membership.
    pub no_self: bool,
    /// The events of entries add up to what `get` returns. Implies `initial`, and both kinds of
    /// change.
    pub view: bool,
    /// Positions by member id, behind which events of journals begin.
    pub positions: BTreeMap<String, u64>,
    /// When the subscription was made, if the node was synced then. The store sets it.
    pub since: Option<Time>,
}

impl Filter {
    /// A filter with default options.
    pub fn of(subject: Subject) -> Filter {
        Filter { subject, ..Filter::default() }
    }

    /// The filter of a listener.
    pub fn listener(topic: &str, options: ListenOptions) -> Filter {
        Filter { key: Some(topic.to_owned()), ..Filter::of(Subject::Topic(options)) }
    }

    /// The filter for changes of a service's instances.
    pub(crate) fn service(name: &str) -> Filter {
        Filter { key: Some(name.to_owned()), ..Filter::of(Subject::Service) }
    }

    pub(crate) fn is_listener(&self) -> bool {
        matches!(self.subject, Subject::Topic(_))
    }

    pub(crate) fn is_shared(&self) -> bool {
        self.subject == Subject::Shared
    }

    /// Checks that its parts fit each other.
    ///
    /// # Errors
    /// `InvalidArgument`.
    pub fn check(&self) -> Result<()> {
        match self.subject {
            Subject::Shared if self.member.is_some() || self.no_self => {
                let text = "shared values do not belong to a member; filter them by key or prefix";
                Err(Error::new(Status::InvalidArgument, text))
            }
            Subject::Owners => self.key.as_deref().map_or(Ok(()), check_tag),
            Subject::Service => check_name("service", self.key.as_deref().unwrap_or_default()),
            _ => Ok(()),
        }
    }

    /// Leaves the kinds that this sort of subscription can get, and adds what it implies.
    pub(super) fn normalize(&mut self) {
        self.kinds = match self.subject {
            Subject::Cluster => self.kinds & kind::VALID,
            Subject::Shared => self.kinds & (CHANGES | kind::NODE),
            Subject::Merged(_) => CHANGES | kind::MEMBERS,
            Subject::Owners => kind::OWNERS,
            Subject::Service => kind::SERVICE,
            Subject::Watch(_) => self.kinds & (kind::WATCH | kind::NODE_STATE),
            Subject::Topic(_) => kind::MESSAGE,
        };
        if self.view {
            self.kinds |= CHANGES;
            self.initial = true;
        }
    }
}
