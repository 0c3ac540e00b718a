//! An election without a quorum: a candidate claims a term if it sees no leader, and the highest
//! term stays.

use crate::engine::context::Context;
use crate::engine::coordination::leases::field::Field;
use crate::engine::coordination::leases::office::{Numbers, Office};
use crate::store::leaders::leader_of;
use crate::time::Time;

/// This node's part in it. All times are those of the steady clock.
#[derive(Debug, Default)]
pub(super) struct Claim {
    highest: u64,
    /// Since when nobody leads.
    vacant_since: Option<Time>,
}

impl Claim {
    /// Takes all steps that are possible now. Returns the time of the next one.
    pub(super) fn step(
        &mut self,
        cx: &mut Context,
        (office, numbers): (&mut Office, &mut Numbers),
        field: &Field<'_>,
    ) -> Time {
        debug_assert_eq!(office.options.quorum, 0, "only an election without a quorum has claims");
        let (now, rival) = (cx.clocks.steady, leader_of(&field.others));
        self.highest = self.highest.max(rival.map_or(0, |rival| rival.term));
        if let Some(tenure) = office.tenure {
            if tenure.until <= now {
                office.lose(cx, "its process was paused for longer than the lease");
                // It must learn of a successor before it claims again.
                office.quiet_until = now + office.options.lease;
            } else if let Some(rival) =
                rival.filter(|r| (r.term, r.life()) > (tenure.term, cx.me()))
            {
                office.lose(cx, &format!("member {} has a higher term", rival.member.label()));
            } else {
                if office.renew_at <= now {
                    office.hold(cx, tenure.term, now);
                }
                return office.renew_at;
            }
        }
        if rival.is_some()
            || !office.is_ready(cx)
            || !cx.store.is_synced()
            || field.conflict(office.options).is_some()
        {
            self.vacant_since = None;
            return Time::NEVER;
        }
        let since = *self.vacant_since.get_or_insert(now);
        let turn = since.max(office.quiet_until) + field.delay(cx, None);
        if now < turn {
            return turn;
        }
        self.vacant_since = None;
        let term = numbers.next_term(cx, self.highest);
        office.hold(cx, term, now);
        office.renew_at
    }
}
