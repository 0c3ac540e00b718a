//! With a live handler, a fresh request succeeds.

use cluster_gossip::ReplyStatus;

use super::{Case, Check, Verdict};

/// A request that was sent after the faults, while a handler was running.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    pub caller: usize,
    /// `None` for a request to any one handler.
    pub handler: Option<usize>,
    /// `None` if the call failed at once, or did not address the handler.
    pub outcome: Option<ReplyStatus>,
}

impl Case for Call {
    const CHECK: Check = Check::Requests;

    fn verdict(&self) -> Verdict {
        match self.outcome {
            // `Failed` carries the handler's own error, so the request has made the round trip.
            Some(ReplyStatus::Ok | ReplyStatus::Failed) => Verdict::Held,
            _ => Verdict::Violated("a running handler has not answered a request".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_without_the_handlers_answer_fails() {
        let call = |outcome| Call { caller: 0, handler: Some(1), outcome };
        for status in [ReplyStatus::Silent, ReplyStatus::Departed, ReplyStatus::Refused] {
            assert!(call(Some(status)).is_violated());
        }
        assert!(call(None).is_violated());
        assert_eq!(call(Some(ReplyStatus::Ok)).verdict(), Verdict::Held);
    }
}
