//! The tag with which a departing node names the receivers that may lack its last messages.
//!
//! For example, A sends 300 messages to B, which is paused, and then leaves. A cannot wait for B,
//! and anything that it sends to B may be dropped. But the other members pass on A's departure, so
//! B learns from its tag where A's lane ended. B reports a gap unless it receives that much.
//!
//! It is a tag because members drop an unknown field that is appended to a record.

use crate::model::{LifeId, Tags, with_tag};

/// Its value lists `RECEIVER:END` in hexadecimal, separated by spaces. `RECEIVER` is the low half
/// of an instance ID, and `END` is the offset at which the lane ends.
const TAG: &str = "cluster.undelivered";

/// The value if the list does not fit into a record. Every listener then gets a gap.
const EVERYONE: &str = "*";

/// Maximum length in bytes of a tag's value, whose length prefix is one byte.
const VALUE_MAX: usize = u8::MAX as usize;

fn prefix(receiver: LifeId) -> String {
    format!("{:x}:", receiver.0 as u32)
}

/// Adds the tag for these lanes, and for the members that messages have `skipped`. `None` if there
/// are none, or if the tags have no room at all.
///
/// The skipped members are left out if they do not fit. Most of them are lost hosts, which must not
/// cause a gap at every listener, and the others get a gap when they return.
pub(super) fn add_tag(
    tags: &Tags,
    ends: impl Iterator<Item = (LifeId, u64)>,
    skipped: &[LifeId],
) -> Option<Tags> {
    let all = skipped.iter().map(|life| (*life, u64::MAX)).chain(ends);
    let all: Vec<String> = all.map(|(life, end)| format!("{}{end:x}", prefix(life))).collect();
    for list in [&all[..], &all[skipped.len()..]] {
        if list.is_empty() {
            return None;
        }
        let value = list.join(" ");
        if value.len() <= VALUE_MAX
            && let Some(tags) = with_tag(tags, TAG, &value)
        {
            return Some(tags);
        }
    }
    with_tag(tags, TAG, EVERYONE)
}

/// The offset that `receiver` must reach to have all messages of a member with these tags.
pub(super) fn end_for(tags: &Tags, receiver: LifeId) -> Option<u64> {
    let value = tags.get(TAG)?;
    if value == EVERYONE {
        return Some(u64::MAX);
    }
    let prefix = prefix(receiver);
    let end = value.split(' ').find_map(|lane| lane.strip_prefix(&prefix))?;
    u64::from_str_radix(end, 16).ok()
}

/// Whether a member with these tags has left any receiver without its messages.
pub(super) fn has_tag(tags: &Tags) -> bool {
    tags.contains_key(TAG)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tag_gives_each_listed_receiver_its_end() {
        let ends = [(LifeId(0xab), 4096), (LifeId(0x7_0000_0b0b), 17)];
        let tags = add_tag(&Tags::new(), ends.into_iter(), &[]).unwrap();
        assert_eq!(tags[TAG], "ab:1000 b0b:11");
        assert_eq!(ends.map(|(life, _)| end_for(&tags, life)), [Some(4096), Some(17)]);
        assert_eq!(end_for(&tags, LifeId(0xb)), None);
    }

    #[test]
    fn skipped_members_are_listed_only_if_they_fit() {
        for (count, expected) in [(2, Some(u64::MAX)), (15, None), (500, None)] {
            let skipped: Vec<LifeId> = (1..count).map(LifeId).collect();
            let tags = add_tag(&Tags::new(), [(LifeId(777), 9)].into_iter(), &skipped).unwrap();
            assert_eq!([1, 777].map(|life| end_for(&tags, LifeId(life))), [expected, Some(9)]);
        }
    }

    #[test]
    fn list_that_does_not_fit_names_everyone() {
        let tags = add_tag(&Tags::new(), (1..500).map(|life| (LifeId(life), 9)), &[]).unwrap();
        assert_eq!(end_for(&tags, LifeId(777)), Some(u64::MAX));
    }
}
