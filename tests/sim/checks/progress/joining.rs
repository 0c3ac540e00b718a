//! A node that can reach a synced member becomes synced.

use super::{Case, Check, Excuse, Verdict};

/// A node that was not synced when the faults stopped, or has started since.
#[derive(Clone, Copy, Debug)]
pub struct Joiner {
    pub node: usize,
    pub is_synced: bool,
    /// A running, synced member is among its seeds or in its member list.
    pub has_synced_contact: bool,
}

impl Case for Joiner {
    const CHECK: Check = Check::Joining;

    fn verdict(&self) -> Verdict {
        if self.is_synced {
            Verdict::Held
        } else if self.has_synced_contact {
            Verdict::Violated("a node that can reach a synced member is not synced".to_owned())
        } else {
            Verdict::Excused(Excuse::NoSyncedContact)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsynced_node_fails_only_if_it_can_reach_a_synced_member() {
        let stuck = Joiner { node: 0, is_synced: false, has_synced_contact: true };
        assert!(stuck.is_violated());
        assert_eq!(Joiner { is_synced: true, ..stuck }.verdict(), Verdict::Held);
        let alone = Joiner { has_synced_contact: false, ..stuck };
        assert_eq!(alone.verdict(), Verdict::Excused(Excuse::NoSyncedContact));
    }
}
