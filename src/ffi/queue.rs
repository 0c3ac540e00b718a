//! queues: events are kept until a thread of yours takes them

use super::objects::{QueueObject, SubObject};
use super::types::{gossip_events, gossip_queue, gossip_status, gossip_sub};
use crate::error::{Error, Result, Status};
use crate::ffi::support::eventfd::EventFd;
use crate::ffi::support::guard::guard;
use crate::ffi::support::handle;
use crate::ffi::support::input::{invalid, out, timeout};
use crate::lock::Mutex;
use crate::runtime::host::clock;
use crate::store::events::queue::{Queue, ReaderMode, TakeError};

/// Maximum number of lines, because each takes memory.
const LINES_MAX: usize = 1 << 20;

/// Makes a queue for gossip_subscribe_queue. It may outlive its nodes; free it with
/// gossip_queue_free.
///
/// `lines` is the number of warnings, log lines and refused entries that it keeps for each
/// subscription: up to 1048576, 0 for 1024. The oldest are dropped first.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_queue_new(lines: usize, out: *mut gossip_queue) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        if lines > LINES_MAX {
            return Err(invalid(format!("lines is {lines}; at most {LINES_MAX} are allowed")));
        }
        let object =
            QueueObject { queue: Queue::new(lines), subs: Mutex::default(), fd: Mutex::new(None) };
        place.put(gossip_queue { id: handle::insert(object)? });
        Ok(())
    })
}

/// A file descriptor that is readable while a take would return at once, for poll, epoll or an
/// event loop. Each call returns the same one.
///
/// Only wait on it: never read, write or close it. Remove it from your event loop before
/// gossip_queue_free, which closes it. It is close-on-exec.
///
/// GOSSIP_ERR_NOT_SUPPORTED (only Linux has eventfd), GOSSIP_ERR_NO_RESOURCES.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_queue_fd(queue: gossip_queue, fd: *mut i32) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { out(fd) }?;
        let object = handle::get::<QueueObject>(queue.id)?;
        let mut fd = object.fd.lock();
        let eventfd = match &*fd {
            Some(eventfd) => eventfd.clone(),
            None => {
                let eventfd = EventFd::new()?;
                object.queue.add_signal(Box::new(eventfd.clone()));
                fd.insert(eventfd).clone()
            }
        };
        place.put(eventfd.number());
        Ok(())
    })
}

/// Gives `other` one GOSSIP_EVENT_READY with `tag` as soon as a take of `queue` would return at
/// once, which may be now. So one thread, or one descriptor, can wait for any number of queues.
///
/// That is when `queue` has events, is woken or is freed. Its events stay in it. Call this again
/// before each wait: a reader that is busy then causes no wake-ups. A take may still find nothing,
/// as after gossip_unsubscribe.
///
/// A queue has one request at a time; a new one replaces it. The request is dropped if `other` is
/// freed. Waiting events with the same tag become one. `other` may have subscriptions, and may
/// notify a further queue.
///
/// GOSSIP_ERR_INVALID_ARGUMENT (both are the same queue), GOSSIP_ERR_CLOSED (one was freed).
#[unsafe(no_mangle)]
pub extern "C" fn gossip_queue_notify(
    queue: gossip_queue,
    other: gossip_queue,
    tag: u64,
) -> gossip_status {
    guard(|| {
        let source = handle::get::<QueueObject>(queue.id)?;
        let target = handle::get::<QueueObject>(other.id)?;
        if queue.id == other.id {
            return Err(invalid("a queue cannot notify itself"));
        }
        source.queue.notify(&target.queue, tag);
        Ok(())
    })
}

/// Takes 1 to `max` events; waits up to timeout_ms for the first. Free *out with
/// gossip_events_free.
///
/// Events have the values of the time at which they are taken. The gossip never waits for a slow
/// reader.
///
/// A subscription from which nothing will come any more ends with GOSSIP_EVENT_CLOSED, after the
/// events that were waiting. A queue whose subscriptions have all ended waits for events of new
/// ones.
///
/// GOSSIP_ERR_TIMEOUT, GOSSIP_ERR_INTERRUPTED (gossip_queue_wake was called), GOSSIP_ERR_BUSY
/// (another thread is taking), GOSSIP_ERR_CLOSED (the queue was freed).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_queue_take(
    queue: gossip_queue,
    max: usize,
    timeout_ms: i32,
    out: *mut *mut gossip_events,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        let timeout = timeout(timeout_ms)?;
        if max == 0 {
            return Err(invalid("max is 0; at least 1 event must be taken"));
        }
        let object = handle::get::<QueueObject>(queue.id)?;
        place.put(gossip_events::new(take(&object.queue, max, timeout)?));
        Ok(())
    })
}

fn take(
    queue: &Queue,
    max: usize,
    timeout: Option<std::time::Duration>,
) -> Result<Vec<crate::store::events::Event>> {
    queue.take(max, timeout, &clock::now).map_err(|e| {
        Error::from(match e {
            TakeError::Timeout => Status::Timeout,
            TakeError::Interrupted => Status::Interrupted,
            TakeError::Busy => Status::Busy,
            TakeError::Closed => Status::Closed,
        })
    })
}

/// The reader of a queue promises nothing, and a message counts as handled once it is taken. This
/// is the default.
pub const GOSSIP_READER_PLAIN: i32 = 0;
/// The reader calls gossip_queue_begin before it handles each message. If the listener ends first,
/// the requests that it has taken but not begun are refused, so that their callers can retry.
pub const GOSSIP_READER_TRACKED: i32 = 1;
/// Like GOSSIP_READER_TRACKED, and the reader is a loop that returns to the queue after each batch.
/// A leaving node waits up to leave_timeout until it has handled all received messages.
pub const GOSSIP_READER_SERVING: i32 = 2;
/// Like GOSSIP_READER_SERVING, and the reader calls the application's callbacks. A leaving node
/// also lets it finish its current batch, with events of any kind, for as long as a leader job.
pub const GOSSIP_READER_CALLBACKS: i32 = 3;

/// Sets what the reader of a queue promises about messages: one of GOSSIP_READER_....
///
/// A reader that is about to block in gossip_leave must become GOSSIP_READER_TRACKED first, or
/// the node waits for it in vain. Callbacks need none of this.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_queue_set_reader(queue: gossip_queue, reader: i32) -> gossip_status {
    guard(|| {
        let mode = match reader {
            GOSSIP_READER_PLAIN => ReaderMode::Plain,
            GOSSIP_READER_TRACKED => ReaderMode::Tracked,
            GOSSIP_READER_SERVING => ReaderMode::Serving,
            GOSSIP_READER_CALLBACKS => ReaderMode::Callbacks,
            _ => return Err(invalid(format!("reader must be a GOSSIP_READER_..., got {reader}"))),
        };
        handle::get::<QueueObject>(queue.id)?.queue.set_reader_mode(mode);
        Ok(())
    })
}

/// Reports that the reader has finished the previous GOSSIP_EVENT_MESSAGE of its batch, and is
/// about to handle the next one. `request` is gossip_entry_seq of that event. Never waits.
///
/// GOSSIP_ERR_TIMEOUT (the request has expired or was refused: skip it), GOSSIP_ERR_CLOSED (the
/// queue was freed: skip the rest of the batch).
#[unsafe(no_mangle)]
pub extern "C" fn gossip_queue_begin(queue: gossip_queue, request: u64) -> gossip_status {
    guard(|| {
        let is_wanted = handle::get::<QueueObject>(queue.id)?.queue.begin(request, &clock::now);
        if is_wanted { Ok(()) } else { Err(Status::Timeout.into()) }
    })
}

/// Reports that the reader has handled its whole batch. gossip_queue_take and gossip_queue_notify
/// imply this, so only a reader that next waits on gossip_queue_fd needs it.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_queue_finish(queue: gossip_queue) -> gossip_status {
    guard(|| {
        handle::get::<QueueObject>(queue.id)?.queue.finish_batch();
        Ok(())
    })
}

/// Makes the waiting gossip_queue_take fail with GOSSIP_ERR_INTERRUPTED, or the next one if none
/// waits. If events are waiting, one take returns them first.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_queue_wake(queue: gossip_queue) -> gossip_status {
    guard(|| {
        handle::get::<QueueObject>(queue.id)?.queue.wake();
        Ok(())
    })
}

/// Frees the queue: ends its subscriptions, drops its events and closes its file descriptor. A
/// waiting take fails with GOSSIP_ERR_CLOSED. Batches that were taken stay valid.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_queue_free(queue: gossip_queue) -> gossip_status {
    guard(|| {
        let object = handle::remove::<QueueObject>(queue.id)?;
        let subs = std::mem::take(&mut *object.subs.lock());
        for id in subs {
            // Fails if the subscription has ended before, which is fine here.
            super::sub::gossip_unsubscribe_nowait(gossip_sub { id });
            SubObject::forget(id);
        }
        object.queue.close();
        Ok(())
    })
}
