//! Remembering: which addresses belong into the state file, and when it is written.
//!
//! The address of a member stays after the member has gone, until a present one needs its place.
//! So the last member of a cluster that shuts down still knows the others.

use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::collections::token_bucket::TokenBucket;
use crate::engine::context::Context;
use crate::engine::timers::Timer;
use crate::engine::{Action, Nearby, Remembered};
use crate::time::Time;

/// Time for which a change waits for further ones, because members often join together.
const DELAY: Duration = Duration::from_secs(1);

/// Mean interval of writes while members keep changing. Each write goes to the disk, and a file
/// that is a little old still leads to members.
const INTERVAL: Duration = Duration::from_secs(10);

/// Number of writes that need not keep the interval, so that the file of a young cluster is whole.
const BURST: f64 = 3.0;

/// The addresses for the next run.
#[derive(Debug)]
pub(crate) struct Remembering {
    /// Present members first. The others have the time since which they are missed, latest first.
    listed: Vec<(SocketAddr, Option<Time>)>,
    written: Option<Remembered>,
    had_company: bool,
    writes: TokenBucket,
}

impl Remembering {
    /// Starts with the addresses of the last run.
    pub(crate) fn new(cx: &mut Context, nearby: &Nearby) -> Remembering {
        if is_on(cx) {
            cx.timers.set(Timer::Remember, cx.now);
        }
        Remembering {
            listed: nearby.addresses.iter().map(|address| (*address, Some(cx.now))).collect(),
            written: None,
            had_company: false,
            writes: TokenBucket::new(cx.now, 1.0 / INTERVAL.as_secs_f64(), BURST),
        }
    }

    /// Plans a write after a change of the members.
    pub(crate) fn on_changed(&mut self, cx: &mut Context) {
        if !is_on(cx) {
            return;
        }
        // The process may be killed at any time, and one address is enough to come back.
        if !self.had_company && cx.members.peer_count() > 0 {
            self.had_company = true;
            self.write(cx);
        }
        cx.timers.hasten(Timer::Remember, cx.now + DELAY);
    }

    /// Writes the file if it has changed, and the last writes are long enough ago.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        let is_changed = self.current(cx) != self.written;
        if is_changed && !self.writes.spend(cx.now, 1, 0.0) {
            return cx
                .timers
                .set(Timer::Remember, cx.now + self.writes.wait_for(1, 0.0).max(DELAY));
        }
        self.write(cx);
        // Members move without a change of the ring, and former ones expire.
        cx.timers.set(Timer::Remember, cx.now + INTERVAL);
    }

    /// Writes the file at once if it has changed.
    pub(crate) fn write(&mut self, cx: &mut Context) {
        let current = self.current(cx);
        if let Some(current) = current.filter(|current| Some(current) != self.written.as_ref()) {
            self.written = Some(current.clone());
            cx.actions.push_back(Action::Remember(current));
        }
    }

    /// What the file should hold now; `None` if this node writes none.
    pub(crate) fn current(&mut self, cx: &Context) -> Option<Remembered> {
        if !is_on(cx) {
            return None;
        }
        let is_alone = cx.members.peer_count() == 0;
        self.refresh(cx, is_alone);
        let mut addresses: Vec<SocketAddr> = self.listed.iter().map(|(at, _)| *at).collect();
        addresses.sort_unstable();
        let generation = cx.members.local().claim.life.generation;
        Some(Remembered { generation, addresses, is_alone })
    }

    fn refresh(&mut self, cx: &Context, is_alone: bool) {
        // From this node on round the ring, so that the files of a large cluster differ. Its own
        // address serves other workers that share the file.
        let ring = &cx.members.ring;
        let rank = ring.rank(cx.me());
        let lives = ring.iter().skip(rank).chain(ring.iter().take(rank)).filter(|_| !is_alone);
        let present: Vec<SocketAddr> =
            lives.filter_map(|life| cx.members.target(*life)).map(|to| to.address).collect();
        let is_present: HashSet<SocketAddr> = present.iter().copied().collect();
        for (address, missed) in &mut self.listed {
            *missed = (!is_present.contains(address)).then(|| missed.unwrap_or(cx.now));
        }
        // Listed members keep their place: that saves writes, and favors those that last.
        let mut room = Remembered::ADDRESSES_MAX
            .saturating_sub(self.listed.iter().filter(|l| l.1.is_none()).count());
        for address in present {
            if room > 0 && self.listed.iter().all(|(listed, _)| *listed != address) {
                self.listed.push((address, None));
                room -= 1;
            }
        }
        let is_recent = |missed: Time| is_alone || missed + cx.settings.departed_record > cx.now;
        self.listed.retain(|(_, missed)| missed.is_none_or(is_recent));
        self.listed.sort_by_key(|(_, missed)| missed.map(std::cmp::Reverse));
        self.listed.truncate(Remembered::ADDRESSES_MAX);
    }
}

/// An observer only reads the file, which may belong to a member on its host.
fn is_on(cx: &Context) -> bool {
    !cx.settings.state_file.is_empty() && cx.members.role().writes()
}
