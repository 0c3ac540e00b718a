//! Members and observers: who has which role, and all that follows from it.
//!
//! [`crate::engine::input`] looks at the role once for each frame, timer, effect and command, and
//! calls only the rooms that the role has. With a frame it passes on the [`Relation`] of the
//! sender. A room that serves both roles names neither, and follows a rule of [`Role`].

use crate::engine::members::Members;
use crate::model::LifeId;

/// What a node is in its cluster. It never changes within a life.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::engine) enum Role {
    /// It takes part in the whole protocol.
    #[default]
    Member,
    /// It reads the cluster through one member, its server.
    Observer,
}

/// What the sender of a frame is to this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum Relation {
    /// Another member.
    Member,
    /// An observer that this member serves. What it states changes nothing here.
    Observer,
    /// A node that this member does not know.
    Stranger,
    /// The member that serves this observer. It is always right, and needs nothing from here.
    Server,
    /// Any other node at an observer. It may become the server.
    Bystander,
}

impl Role {
    /// The role in messages.
    pub(in crate::engine) fn word(self) -> &'static str {
        match self {
            Role::Member => "member",
            Role::Observer => "observer",
        }
    }

    /// Whether hosts and other members learn of the node: it is in lists, events and rumors.
    pub(in crate::engine) fn is_listed(self) -> bool {
        self == Role::Member
    }

    /// Whether the node is admitted to a cluster or founds one, and may be a seed of others.
    pub(in crate::engine) fn joins(self) -> bool {
        self == Role::Member
    }

    /// Whether the node states to others what it knows and holds of members.
    pub(in crate::engine) fn informs(self) -> bool {
        self == Role::Member
    }

    /// Whether the node writes entries and a state file.
    pub(in crate::engine) fn writes(self) -> bool {
        self == Role::Member
    }

    /// Whether the node has one source for everything. Other members send it nothing, even if they
    /// own the entries that it lacks.
    pub(in crate::engine) fn follows_server(self) -> bool {
        self == Role::Observer
    }

    /// Whether the node answers probes, so that its end is noticed.
    pub(in crate::engine) fn answers_probes(self) -> bool {
        self == Role::Member
    }

    /// Whether the node keeps the versions of refused entries for others. If not, it gets them as
    /// deletes.
    pub(in crate::engine) fn keeps_refusals(self) -> bool {
        self == Role::Member
    }

    /// Whether the node may use every place for uploads. A member that finds none turns to another
    /// peer, while an observer has to wait for its turn.
    pub(in crate::engine) fn has_priority(self) -> bool {
        self == Role::Member
    }

    /// Whether the node is sure to deliver its record when it changes. An observer sends it only
    /// once, and no digest reveals a loss.
    pub(in crate::engine) fn reports_changes(self) -> bool {
        self == Role::Member
    }
}

impl Members {
    /// The role of this node.
    pub(in crate::engine) fn role(&self) -> Role {
        self.role
    }

    /// The role of a life. Observers that other members serve are unknown here.
    pub(in crate::engine) fn role_of(&self, life: LifeId) -> Role {
        if life == self.me {
            self.role()
        } else if self.observers.contains_key(&life) {
            Role::Observer
        } else {
            Role::Member
        }
    }

    /// What another life is to this node.
    pub(in crate::engine) fn relation(&self, life: LifeId) -> Relation {
        match self.role {
            Role::Observer if self.server == life => Relation::Server,
            Role::Observer => Relation::Bystander,
            Role::Member if self.observers.contains_key(&life) => Relation::Observer,
            Role::Member if self.table.contains_key(&life) => Relation::Member,
            Role::Member => Relation::Stranger,
        }
    }

    /// Whether another member is present, or serves this observer.
    pub(in crate::engine) fn has_company(&self) -> bool {
        match self.role {
            Role::Observer => self.server != LifeId::NONE,
            Role::Member => self.peer_count() > 0,
        }
    }
}
