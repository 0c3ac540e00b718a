//! The tag with which a departing node names the receivers that may lack its last messages.
//!
//! For example, A sends 300 messages to B, which is paused, and then leaves. A cannot wait for B,
//! and anything that it sends to B may be dropped. But the other members pass on A's departure, so
//! B learns from its tag where A's lane ended. B reports a gap unless it receives that much.
//!
//! It is a tag because older members drop a field that is appended to a record.

use crate::model::{LifeId, Tags, with_tag};

/// Its value lists `RECEIVER:END` in hexadecimal, separated by spaces. `RECEIVER` is the low half
/// of an instance ID, and `END` is the offset at which the lane ends.
const TAG: &str = "cluster.undelivered";

/// The value if the list does not fit into a record. Every listener then gets a gap.
const EVERYONE: &str = "*";

fn prefix(receiver: LifeId) -> String {
    format!("{:x}:", receiver.0 as u32)
}

/// Adds the tag for these lanes. `None` if there are none, or if the tags have no room at all.
pub(super) fn add_tag(tags: &Tags, ends: impl Iterator<Item = (LifeId, u64)>) -> Option<Tags> {
    let lanes: Vec<String> = ends.map(|(life, end)| format!("{}{end:x}", prefix(life))).collect();
    if lanes.is_empty() {
        return None;
    }
    with_tag(tags, TAG, &lanes.join(" ")).or_else(|| with_tag(tags, TAG, EVERYONE))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tag_gives_each_listed_receiver_its_end() {
        let ends = [(LifeId(0xab), 4096), (LifeId(0x7_0000_0b0b), 17)];
        let tags = add_tag(&Tags::new(), ends.into_iter()).unwrap();
        assert_eq!(tags[TAG], "ab:1000 b0b:11");
        assert_eq!(ends.map(|(life, _)| end_for(&tags, life)), [Some(4096), Some(17)]);
        assert_eq!(end_for(&tags, LifeId(0xb)), None);
    }

    #[test]
    fn list_that_does_not_fit_names_everyone() {
        let tags = add_tag(&Tags::new(), (1..500).map(|life| (LifeId(life), 9))).unwrap();
        assert_eq!(end_for(&tags, LifeId(777)), Some(u64::MAX));
    }
}
