//! Encryption that follows the cluster, for nodes that have keys but no explicit `seal`.
//!
//! The CLI does not know how far a cluster has migrated, so it starts with `seal=accept`. If it
//! stayed there in a cluster that requires encryption, a client without a key could read and write
//! the cluster's state through it. Such a *follower* therefore has three rules:
//!
//! 1. Until it is synced and has met a member, it takes plaintext only from nodes that it has
//!    contacted, or that its cluster has introduced. So no plaintext client gets in before the
//!    cluster's mode is known.
//! 2. It requires encryption as soon as it learns, from an encrypted packet, of a member that does.
//! 3. It accepts plaintext again only if the cluster is rolled back: a member with an explicit
//!    `seal=accept` is present, and none with an explicit `seal=require`. The mere absence of the
//!    members that required encryption changes nothing, because this node still holds their state.
//!
//! Followers publish [`key::SEAL`], because rule 3 must not count them. For example, A has
//! `seal=require`, and the followers B and C have adopted that. If A restarts with `seal=accept`,
//! B and C would otherwise keep each other at `require` forever.
//!
//! The agent starts with `seal=off`, which is the first step of a migration, and cannot talk to a
//! member that requires encryption. It moves to `accept` if it meets one while it has no peers.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::config::settings::Settings;
use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::engine::membership::local;
use crate::engine::{Engine, Reached};
use crate::error::Status;
use crate::model::event::Level;
use crate::model::keys::key;
use crate::model::{LifeId, SealMode};
use crate::store::entries::writer::SetRequest;
use crate::wire::frame::Record;
use crate::wire::packet::Head;
use crate::wire::value::{self, Plain};

/// Returns `new` with the mode that this node has adopted, so that a reload does not undo it.
pub(in crate::engine) fn keep_adopted(old: &Settings, new: Arc<Settings>) -> Arc<Settings> {
    if !old.follows_seal || new.keys.is_empty() {
        return new;
    }
    // Peers drop the plaintext of a node that has encrypted, so there is no way back to `off`.
    let floor = if new.follows_seal { old.seal } else { old.seal.min(SealMode::Accept) };
    Arc::new(Settings { seal: new.seal.max(floor), ..Arc::unwrap_or_clone(new) })
}

/// Publishes whether this member is a follower. Call it before the version is published.
pub(in crate::engine) fn publish(cx: &mut Context) {
    let follows = cx.settings.follows_seal;
    if follows == is_follower(cx, cx.members.local()) {
        return;
    }
    let (type_url, value) = value::encode(Plain::Text("follow"));
    let request = follows.then(|| SetRequest::if_changed(type_url, &value));
    if let Err(error) = local::publish(cx, key::SEAL, request) {
        cx.log(Level::Debug, || format!("{} is not published: {error}", key::SEAL));
    }
}

fn is_follower(cx: &Context, member: &Member) -> bool {
    cx.store.entry(key::SEAL, member.claim.nonce).is_some_and(|entry| !entry.head().deleted)
}

/// Whether a member is known to be no follower. A follower publishes that before its version.
fn has_explicit_mode(cx: &Context, member: &Member) -> bool {
    let version = cx.store.entry(key::VERSION, member.claim.nonce);
    version.is_some_and(|entry| entry.seq() <= member.log.held().watermark)
        && !is_follower(cx, member)
}

fn peers(cx: &Context) -> impl Iterator<Item = &Member> {
    cx.members.others().map(|(_, member)| member).filter(|member| member.is_present())
}

fn requires(member: &Member) -> bool {
    member.is_present() && member.claim.sealing.mode == SealMode::Require
}

/// Whether a member has proven that it has a key.
fn is_authenticated(cx: &Context, member: &Member) -> bool {
    cx.sealer.arrivals.contains(member.claim.nonce)
}

/// The condition of rule 3.
fn is_rolled_back(cx: &Context) -> bool {
    let accepts = |member: &Member| {
        member.claim.sealing.mode == SealMode::Accept
            && is_authenticated(cx, member)
            && has_explicit_mode(cx, member)
    };
    peers(cx).all(|member| !requires(member) || is_follower(cx, member)) && peers(cx).any(accepts)
}

impl Engine {
    /// Whether this node is a follower that does not know its cluster's mode yet. Bootstrapping
    /// alone decides nothing while other seeds are unreachable, because they may require
    /// encryption.
    pub(in crate::engine) fn is_seal_undecided(&self) -> bool {
        let cx = &self.cx;
        let awaits_seeds =
            || cx.members.others().next().is_none() && !self.joining.seeds.are_self();
        cx.settings.follows_seal && (!cx.store.is_synced() || awaits_seeds())
    }

    /// Whether a plaintext packet must be dropped, by this node's mode or by rule 1.
    pub(in crate::engine) fn refuses_plain(&self, from: SocketAddr, head: Head) -> bool {
        let cx = &self.cx;
        // A client's first packet cannot name this instance, whereas the answers to this node's
        // requests and the packets of its cluster do.
        let is_expected = || {
            head.target == cx.me()
                || head.sender == cx.me()
                || cx.members.contains(head.sender)
                || self.joining.expects_join(from, head.sender)
        };
        cx.sealer.refuses_plain(head.sender) || self.is_seal_undecided() && !is_expected()
    }

    /// Applies rule 2 to a changed member. This precedes the member's first entries, so that none
    /// of them is passed on to a plaintext peer.
    pub(in crate::engine) fn follow_seal_of(&mut self, life: LifeId) {
        let cx = &self.cx;
        if !cx.settings.follows_seal || cx.settings.seal != SealMode::Accept {
            return;
        }
        let Some(member) = cx.members.get(life).filter(|member| requires(member)) else { return };
        if (cx.sealer.is_packet_sealed() || is_authenticated(cx, member)) && !is_rolled_back(cx) {
            let why = format!("member {} requires encryption", member.claim.label());
            self.adopt_seal(SealMode::Require, &why);
        }
    }

    /// Applies rules 2 and 3 to all members. Call it about once a second.
    pub(in crate::engine) fn review_seal(&mut self) {
        let is_open = !self.is_seal_undecided();
        let cx = &mut self.cx;
        if !cx.settings.follows_seal || !cx.is_staying() {
            return;
        }
        let strict = peers(cx).find(|member| requires(member) && is_authenticated(cx, member));
        match (cx.settings.seal, strict.map(|member| member.claim.nonce)) {
            (SealMode::Require, _) if is_rolled_back(cx) => {
                self.adopt_seal(SealMode::Accept, "the cluster has gone back to seal=accept");
            }
            (SealMode::Accept, Some(life)) => self.follow_seal_of(life),
            (SealMode::Accept, None) if is_open => warn_if_nobody_to_follow(cx),
            _ => {}
        }
    }

    /// Handles the record in a `JOIN`. The newcomer would drop a plaintext answer.
    pub(in crate::engine) fn follow_seal_of_newcomer(&mut self, record: &Record) {
        if record.sealing.mode == SealMode::Require && self.cx.sealer.is_packet_sealed() {
            self.start_sealing_if_alone("a joining node requires encryption");
        }
    }

    /// Handles the result of a connection. A seed that requires encryption closes it unanswered.
    pub(in crate::engine) fn follow_seal_of_seed(&mut self, to: SocketAddr, reached: Reached) {
        if reached == Reached::Other && self.is_seal_undecided() {
            self.start_sealing_if_alone(&format!("{to} does not answer plaintext"));
        }
    }

    fn start_sealing_if_alone(&mut self, why: &str) {
        let cx = &self.cx;
        if cx.settings.follows_seal && !cx.sealer.is_on() && !cx.members.has_company() {
            self.adopt_seal(SealMode::Accept, why);
        }
    }

    fn adopt_seal(&mut self, seal: SealMode, why: &str) {
        self.cx.log(Level::Info, || format!("switching to seal={}: {why}", seal.word()));
        self.adopt_settings(Arc::new(Settings { seal, ..Settings::clone(&self.cx.settings) }));
    }
}

/// A cluster that consists of followers alone never requires encryption.
fn warn_if_nobody_to_follow(cx: &mut Context) {
    if cx.store.is_synced() && peers(cx).all(|member| is_follower(cx, member)) {
        cx.warn("unsealed", Status::BadSetting, || {
            "this node has keys, but no member requires encryption, so anyone can join. Set \
             seal=require"
                .to_owned()
        });
    }
}
