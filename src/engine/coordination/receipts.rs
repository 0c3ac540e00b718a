//! Tells a writer without a disk, such as the CLI, whether other members have saved its writes.
//!
//! Writer W shares a value, and then publishes a request that names member A. Once A holds all of
//! W's entries up to the request, it saves, and publishes the result under the request's token.
//! docs/protocol/reserved-keys.md has the formats. No frames. Uses the timer `Receipts`.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::engine::timers::Timer;
use crate::model::keys::key;
use crate::store::SetRequest;
use crate::store::news::News;
use crate::wire::value::{self, Plain};

/// Interval at which an open request is checked. The writer's command waits meanwhile.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Maximum length of a token in bytes, and of an error in characters. They bound the entry's size.
const TOKEN_MAX: usize = 64;
const ERROR_MAX: usize = 400;

#[derive(Debug)]
enum Request {
    /// Some of the writer's earlier entries have not arrived.
    Incomplete,
    /// Waits for the save with this number.
    Saving(u64),
    /// The error of the save, which is empty after a success.
    Done(String),
}

/// The current requests that name this member, by token.
#[derive(Debug, Default)]
pub(crate) struct Receipts {
    requests: BTreeMap<String, Request>,
    is_announced: bool,
}

impl Receipts {
    pub(crate) fn on_news(&mut self, cx: &mut Context, news: News) {
        if news.has(News::SAVE_REQUESTS)
            || news.has(News::VIEW) && has_disk(cx) != self.is_announced
        {
            self.update(cx);
        }
    }

    /// Advances the requests. The entry is rewritten only for a new result, so that a request
    /// costs the cluster one write per member that it names.
    pub(crate) fn update(&mut self, cx: &mut Context) {
        if !cx.store.is_synced() || !cx.is_staying() {
            return;
        }
        if !has_disk(cx) {
            self.is_announced = self.is_announced && local::publish(cx, key::SAVED, None).is_err();
            return self.requests.clear();
        }
        let mut former = std::mem::take(&mut self.requests);
        let mut has_result = false;
        for (token, is_complete) in requests_for_this_member(cx) {
            let request = match former.remove(&token).unwrap_or(Request::Incomplete) {
                Request::Incomplete if is_complete => Request::Saving(cx.store.request_check()),
                Request::Saving(number) => match cx.store.saved_for_good(number) {
                    None => Request::Saving(number),
                    Some(result) => {
                        has_result = true;
                        Request::Done(
                            result.err().map(|e| one_line(e.message())).unwrap_or_default(),
                        )
                    }
                },
                unchanged => unchanged,
            };
            if !matches!(request, Request::Done(_)) {
                cx.timers.hasten(Timer::Receipts, cx.now + POLL_INTERVAL);
            }
            self.requests.insert(token, request);
        }
        if has_result || !self.is_announced {
            self.publish(cx);
        }
    }

    fn publish(&mut self, cx: &mut Context) {
        let lines = self.requests.iter().filter_map(|(token, request)| match request {
            Request::Done(error) => Some(format!("{token} {error}\n")),
            _ => None,
        });
        let text: String = lines.collect();
        let (type_url, value) = value::encode(Plain::Text(&text));
        let entry = SetRequest::if_changed(type_url, &value);
        // After a failure, as during a ban, the next change of the view tries again.
        self.is_announced = local::publish(cx, key::SAVED, Some(entry)).is_ok();
    }
}

fn has_disk(cx: &Context) -> bool {
    cx.store.why_unsaved().is_none()
}

/// The token of each request, and whether this member holds all earlier entries of its writer.
fn requests_for_this_member(cx: &Context) -> Vec<(String, bool)> {
    let own_id = cx.members.local().claim.life.id.as_str();
    let requests = cx.store.get(cx.now, None, key::SAVE, false);
    let named = requests.iter().filter_map(|view| {
        let mut fields = str::from_utf8(view.entry.value()).ok()?.split('\0');
        let token = fields.next().filter(|token| is_token(token))?;
        let writer = cx.members.get(view.entry.head().life.nonce)?;
        let is_complete = writer.log.held().watermark >= view.entry.seq();
        fields.any(|id| id == own_id).then(|| (token.to_owned(), is_complete))
    });
    named.collect()
}

fn is_token(text: &str) -> bool {
    (1..=TOKEN_MAX).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic())
}

fn one_line(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(ERROR_MAX).collect()
}
