//! An engine for unit tests, without a runtime.

use std::sync::Arc;

use crate::config::settings::Settings;
use crate::engine::members::claim::ClaimSource;
use crate::engine::membership::merge;
use crate::engine::{Engine, Identity};
use crate::model::{Cause, LifeId, MemberId, MemberStatus};
use crate::store::{Store, Waker};
use crate::time::Time;
use crate::wire::frame::Record;

/// Time at which the engine starts.
pub(super) const START: Time = Time::from_micros(1 << 50);

struct NoWaker;

impl Waker for NoWaker {
    fn wake_engine(&self) {}
    fn progress(&self) {}
}

/// An engine with the id "me" and the life 1.
pub(super) fn engine(settings: Settings) -> Engine {
    let settings = Arc::new(settings);
    let id = MemberId::new("me").expect("an id");
    let address = ([127, 0, 0, 1], 4000).into();
    let (nonce, rng_seed, token_key) = (LifeId(1), 1, 1);
    let identity = Identity {
        id,
        generation: 1,
        nonce,
        address,
        rng_seed,
        token_key,
        version: Some(env!("CARGO_PKG_VERSION")),
    };
    let store = Arc::new(Store::new(0, identity.life(), settings.clone(), Arc::new(NoWaker)));
    Engine::new(settings, identity, store, START)
}

/// The record of a member with the id `m` and its life.
pub(super) fn record(life: LifeId, incarnation: u64, status: MemberStatus) -> Record {
    Record {
        id: format!("m{}", life.0),
        generation: 1,
        nonce: life,
        incarnation,
        status,
        age_ms: 0,
        address: ([127, 0, 0, 1], life.0 as u16).into(),
        versions: (1, 1),
        tags: Default::default(),
        cause: Cause::None,
        accuser: LifeId::NONE,
        name: String::new(),
        sealing: Default::default(),
        stage: Default::default(),
    }
}

impl Engine {
    /// Merges a record as if `sender` had sent it and the address was proven.
    pub(super) fn merge_for_test(&mut self, now: Time, sender: LifeId, record: Record) {
        self.cx.now = now;
        merge::merge(&mut self.cx, sender, record, ClaimSource::Direct);
        self.settle();
    }

    /// Declares a member dead.
    pub(super) fn declare_dead_for_test(&mut self, now: Time, life: LifeId, cause: Cause) {
        self.cx.now = now;
        self.detector.declare_dead(&mut self.cx, life, cause);
        self.settle();
    }
}
