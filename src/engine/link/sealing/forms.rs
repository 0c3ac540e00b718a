//! Which keys a peer has, and so in which forms a packet goes to it.
//!
//! A record names keys by their ids, and two keys may have the same id. Only a packet under a key
//! proves that its sender has this key. A receiver that may have any of several keys gets the
//! packet under each of them.

use crate::engine::link::outbox::{Form, Target};
use crate::engine::link::sealing::Sealer;
use crate::model::{Claim, KEYS_MAX, LifeId, SealMode};
use crate::seal::key::{Key, KeyRing};

/// Number of requests under a key after which a member that answers none may lack the key. One or
/// two may simply be lost.
pub(in crate::engine) const TRIES_MAX: u32 = 3;

/// Whether a peer has a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::engine) enum Has {
    No,
    /// It states the id, but that may stand for another key.
    Perhaps,
    /// It states the id, and nothing points to another key.
    Probably,
    Yes,
}

/// The forms of one packet, the most promising one first.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::engine) struct Forms {
    first: Option<Form>,
    /// A bit for each place of a key, and one behind them for the plain form.
    others: u16,
}

impl Forms {
    fn bit(form: Form) -> u16 {
        match form {
            Form::Sealed(place) => 1 << place,
            Form::Plain => 1 << KEYS_MAX,
        }
    }
}

impl From<Form> for Forms {
    fn from(form: Form) -> Forms {
        Forms { first: Some(form), others: 0 }
    }
}

impl FromIterator<Form> for Forms {
    fn from_iter<T: IntoIterator<Item = Form>>(forms: T) -> Forms {
        let mut forms = forms.into_iter();
        let first = forms.next();
        let others = forms.filter(|form| Some(*form) != first).map(Forms::bit);
        Forms { first, others: others.fold(0, |all, bit| all | bit) }
    }
}

impl Iterator for Forms {
    type Item = Form;

    fn next(&mut self) -> Option<Form> {
        self.first.take().or_else(|| {
            let place = (self.others != 0).then(|| self.others.trailing_zeros() as u8)?;
            self.others &= self.others - 1;
            Some(if usize::from(place) == KEYS_MAX { Form::Plain } else { Form::Sealed(place) })
        })
    }
}

impl Sealer {
    /// Whether a peer has `key`, which is one of this node's keys or of `coming`.
    pub(in crate::engine) fn has(&self, peer: &Claim, key: &Key, coming: &KeyRing) -> Has {
        let stated = peer.sealing.keys.as_slice().iter().filter(|id| **id == key.id()).count();
        let added = coming.iter().filter(|other| !self.keys.contains(other));
        let rivals = self.keys.iter().chain(added).filter(|other| other.id() == key.id()).count();
        let mut used = self.arrivals.used(peer.nonce);
        let is_present = |incarnation| incarnation == peer.incarnation;
        let last = used.clone().next();
        // The record may be older than the packet.
        if last.is_some_and(|last| last.key == key.hash() && is_present(last.incarnation)) {
            return Has::Yes;
        }
        if stated < rivals {
            // The peer lacks some of the keys with this id, and may have removed one that it used.
            let same_id = used.filter(|u| u.key.id() == key.id() && is_present(u.incarnation));
            let mut proven = same_id.take(stated);
            return match proven.clone().count() {
                _ if proven.any(|used| used.key == key.hash()) => Has::Yes,
                count if count == stated => Has::No,
                _ => Has::Perhaps,
            };
        }
        if used.any(|used| used.key == key.hash()) {
            Has::Yes
        } else if self.keys.contains(key) && self.tries(peer) >= TRIES_MAX {
            Has::Perhaps
        } else {
            Has::Probably
        }
    }

    /// Number of requests for a proof of its keys that a peer has got since its record changed.
    pub(in crate::engine) fn tries(&self, peer: &Claim) -> u32 {
        let asked = self.asked.get(&peer.nonce).filter(|a| a.incarnation == peer.incarnation);
        asked.map_or(0, |asked| asked.tries)
    }

    /// The form of each key of this node, with whether a peer has the key.
    pub(in crate::engine) fn keys_of(&self, peer: &Claim) -> impl Iterator<Item = (Form, Has)> {
        let has = move |key| self.has(peer, key, &self.keys);
        (0..).map(Form::Sealed).zip(self.keys.iter().map(has))
    }

    /// Whether there is more than one form in which this node may send.
    pub(in crate::engine) fn has_choice(&self) -> bool {
        self.mode == SealMode::Accept || self.mode == SealMode::Require && self.roots.len() > 1
    }

    /// The form of the last sealed packet of a life.
    pub(in crate::engine) fn last_form(&self, life: LifeId) -> Option<Form> {
        let last = self.arrivals.used(life).next()?;
        let place = self.keys.iter().position(|key| key.hash() == last.key)?;
        Some(Form::Sealed(place as u8))
    }

    /// The forms in which to send to `to`. `peer`: its record, if that shows its keys.
    pub(in crate::engine) fn forms(&self, to: Target, peer: Option<&Claim>) -> Forms {
        if !self.has_choice() {
            return if self.is_on() { Form::Sealed(0) } else { Form::Plain }.into();
        }
        let is_open = self.mode == SealMode::Accept;
        // The record may be old: the sender of this packet may have removed other keys since.
        match self.current.filter(|(from, _)| *from == to.address) {
            Some((_, form)) if form != Form::Plain || is_open => return form.into(),
            _ => {}
        }
        let all = (0..self.roots.len() as u8).map(Form::Sealed);
        // A receiver that reads both drops the plain packet.
        let plain = is_open.then_some(Form::Plain);
        let Some(peer) = peer else {
            // Somebody without a key must not cause a packet for each one.
            let is_proven = !matches!(self.current, Some((_, Form::Plain)));
            let all = all.take(if is_proven { KEYS_MAX } else { 1 }).chain(plain);
            return self.last_form(to.nonce).map_or_else(|| all.collect(), Forms::from);
        };
        // A key that is proven comes before an earlier one that only has the right id.
        let first = |wanted| self.keys_of(peer).find(|(_, has)| *has == wanted);
        match first(Has::Yes).or_else(|| first(Has::Probably)) {
            Some((form, _)) if peer.status.is_present() => form.into(),
            // It may have changed its keys behind a partition.
            Some((form, _)) => std::iter::once(form).chain(all).collect(),
            None if !is_open => self.last_form(to.nonce).into_iter().chain(all).collect(),
            None if peer.sealing.mode == SealMode::Off => Form::Plain.into(),
            None => {
                let possible = self.keys_of(peer).filter(|(_, has)| *has == Has::Perhaps);
                possible.map(|(form, _)| form).chain(plain).collect()
            }
        }
    }
}
