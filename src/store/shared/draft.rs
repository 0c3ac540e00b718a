//! A version of a shared value before it is encoded as an entry.

use crate::model::LifeRef;
use crate::time::Time;

/// The parts of a version.
pub(super) struct Draft<'a> {
    pub key: &'a str,
    pub writer: LifeRef,
    pub stamp: u64,
    /// Type URL and value; `None` if it is deleted.
    pub value: Option<(&'a str, &'a [u8])>,
    pub written: Time,
    pub expires: Time,
}
