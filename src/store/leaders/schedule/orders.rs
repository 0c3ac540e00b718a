//! The pause of a schedule, and the requests for runs.
//!
//! Each is a shared value of its own. In the record, it would race with the leader's writes.

use crate::error::{Error, Result, Status, shown};
use crate::model::keys::{SCHEDULE_ORDERS_PREFIX, schedule_pause_key, schedule_run_prefix};
use crate::store::Store;
use crate::store::orders::Stored;
use crate::time::Time;
use crate::wire::order::Order;

/// Maximum number of requests that wait for one schedule. It bounds a caller that loops.
const REQUESTS_MAX: usize = 16;

/// The line of a member's confirmation that stands for a pause. Its other lines are slots.
pub(super) const PAUSED: &str = "paused";

/// The orders for one schedule.
pub(super) struct Orders {
    /// The latest pause or resumption.
    switch: Option<Stored>,
    /// The oldest first.
    pub requests: Vec<Stored>,
}

impl Orders {
    fn switch(&self, action: &str) -> Option<&Stored> {
        self.switch.as_ref().filter(|it| it.order.action == action)
    }

    pub(super) fn pause(&self) -> Option<&Order> {
        Some(&self.switch(Order::PAUSE)?.order)
    }

    pub(super) fn resumption(&self) -> Option<&Order> {
        Some(&self.switch(Order::RESUME)?.order)
    }

    /// When the last pause ended, or 0. An author's clock that is ahead must not extend the pause.
    pub(super) fn resumed_at(&self, wall_ms: i64) -> i64 {
        let written = |it: &Stored| wall_ms.saturating_sub_unsigned(it.age.as_millis() as u64);
        self.switch(Order::RESUME).map_or(0, |it| it.order.at.min(written(it)))
    }

    /// The text with which a member confirms these orders.
    pub(super) fn confirmation(&self) -> String {
        let slots = self.requests.iter().map(|request| request.order.at.to_string());
        Vec::from_iter(self.pause().map(|_| PAUSED.to_owned()).into_iter().chain(slots)).join("\n")
    }
}

impl Store {
    pub(super) fn schedule_orders(&self, now: Time, name: &str) -> Orders {
        let prefix = schedule_run_prefix(name);
        let mut requests = self.orders(now, &prefix, true);
        // The prefix of the schedule `a` also matches the requests for `a/b`.
        requests.retain(|it| {
            it.order.action == Order::RUN && it.key[prefix.len()..].parse() == Ok(it.order.at)
        });
        Orders { switch: self.orders(now, &schedule_pause_key(name), false).pop(), requests }
    }

    pub(super) fn confirm_orders(&self, now: Time, name: &str, text: &str) -> Result<()> {
        let key = [SCHEDULE_ORDERS_PREFIX, name].concat();
        self.set_reserved_text(now, &key, Some(text).filter(|text| !text.is_empty()))
    }

    /// The key and the value of a new request for a run. Its slot is `wall_ms`, or just after the
    /// previous request's, so that two calls in one millisecond are two runs.
    ///
    /// # Errors
    /// `Limit`: too many requests are waiting.
    pub(crate) fn draft_run_request(
        &self,
        (now, wall_ms): (Time, i64),
        name: &str,
        by: &str,
    ) -> Result<(String, Order)> {
        let waiting = self.schedule_orders(now, name).requests;
        if waiting.len() >= REQUESTS_MAX {
            let text = format!(
                "{REQUESTS_MAX} requested runs of the schedule {} have not finished; wait for them",
                shown(name)
            );
            return Err(Error::new(Status::Limit, text));
        }
        let at = waiting.last().map_or(wall_ms, |it| wall_ms.max(it.order.at.saturating_add(1)));
        let order = Order { action: Order::RUN.into(), by: by.into(), at, ..Order::default() };
        Ok((format!("{}{at}", schedule_run_prefix(name)), order))
    }
}
