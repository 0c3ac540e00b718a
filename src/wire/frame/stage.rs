//! The stage of a member in its record, and the frame with which unsynced members agree to
//! bootstrap a cluster.
//!
//! The stage travels in two tags, the second of which is `cluster.weight=0`. The decoder requires
//! both, and removes them again, so that no application sees them.

use super::{Decoded, Malformed, Put, Reader};
use crate::model::{JoinStage, TAGS_MAX, Tags, WEIGHT_TAG};

/// Its value is the stage's letter, then `:` and the replaced weight tag if there is one.
const STAGE_TAG: &str = "cluster.joining";

const LETTERS: [(JoinStage, &str); 2] = [(JoinStage::Restored, "r"), (JoinStage::Joining, "j")];

/// The tags that state `stage`; `None` if the member is synced or its tags leave no room.
pub(super) fn to_tags(stage: JoinStage, tags: &Tags) -> Option<Tags> {
    let (_, letter) = LETTERS.iter().find(|(known, _)| *known == stage)?;
    let mut tags = tags.clone();
    let value = match tags.insert(WEIGHT_TAG.to_owned(), "0".to_owned()) {
        Some(weight) => format!("{letter}:{weight}"),
        None => (*letter).to_owned(),
    };
    let is_free = tags.insert(STAGE_TAG.to_owned(), value).is_none();
    let size: usize = tags.iter().map(|(name, value)| name.len() + value.len() + 2).sum();
    (is_free && size <= TAGS_MAX).then_some(tags)
}

/// Reverses [`to_tags`].
pub(super) fn take_from_tags(tags: &mut Tags) -> JoinStage {
    let Some(value) = tags.get(STAGE_TAG).cloned() else { return JoinStage::Synced };
    let (letter, weight) = value.split_once(':').map_or((&*value, None), |(l, w)| (l, Some(w)));
    let has_no_weight = tags.get(WEIGHT_TAG).is_some_and(|weight| weight == "0");
    let Some((stage, _)) = LETTERS.iter().find(|(_, known)| *known == letter && has_no_weight)
    else {
        return JoinStage::Synced;
    };
    tags.remove(STAGE_TAG);
    tags.remove(WEIGHT_TAG);
    tags.extend(weight.map(|weight| (WEIGHT_TAG.to_owned(), weight.to_owned())));
    *stage
}

/// Reads the field that states the stage if the tags have no room for it.
pub(super) fn read(r: &mut Reader<'_>) -> Decoded<JoinStage> {
    let stages = [JoinStage::Synced, JoinStage::Restored];
    Ok(stages.get(usize::from(r.u8()?)).copied().unwrap_or(JoinStage::Joining))
}

/// What an unsynced member knows about the existence of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Search {
    /// It expects state from another node, so nobody may bootstrap.
    Expecting = 0,
    /// Some of its seed addresses are silent.
    Waiting = 1,
    /// None of its seed addresses has a synced member.
    Exhausted = 2,
    /// Some of its seed addresses have been silent for its whole bootstrap timeout.
    TimedOut = 3,
}

/// Body of `BOOTSTRAP_VOTE`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BootstrapVote {
    /// The result of the sender's search so far.
    pub search: Search,
    /// Number of present members that the sender knows, besides itself.
    pub peers: u64,
    /// The highest timestamp among the sender's shared values; 0 if it has none.
    pub stamp: u64,
    /// The sender has counted all votes, and tells the receiver to bootstrap.
    pub is_decision: bool,
}

impl BootstrapVote {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<BootstrapVote> {
        let all = [Search::Expecting, Search::Waiting, Search::Exhausted, Search::TimedOut];
        let search = *all.get(usize::from(r.u8()?)).ok_or(Malformed)?;
        let peers = r.varint()?;
        let (stamp, is_decision) = (r.varint()?, r.u8()? != 0);
        Ok(BootstrapVote { search, peers, stamp, is_decision })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.push(self.search as u8);
        out.put_varint(self.peers);
        out.put_varint(self.stamp);
        out.push(self.is_decision.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tags(pairs: &[(&str, &str)]) -> Tags {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn older_members_see_weight_zero_and_the_decoder_restores_the_tags() {
        for own in [tags(&[]), tags(&[("role", "web"), (WEIGHT_TAG, "7")])] {
            let mut sent = to_tags(JoinStage::Restored, &own).expect("there is room");
            assert_eq!(sent[WEIGHT_TAG], "0");
            assert_eq!(take_from_tags(&mut sent), JoinStage::Restored);
            assert_eq!(sent, own);
        }
    }

    #[test]
    fn full_tags_get_no_marker() {
        assert_eq!(to_tags(JoinStage::Joining, &tags(&[("a", &"x".repeat(TAGS_MAX - 3))])), None);
    }
}
