// Cluster Gossip for C++17: filters, queues and subscriptions. Programs include cluster_gossip.hpp,
// not this file.
#ifndef CLUSTER_GOSSIP_SUBSCRIPTION_HPP
#define CLUSTER_GOSSIP_SUBSCRIPTION_HPP

#include <atomic>
#include <cstdio>
#include <exception>

#include "cluster_gossip/calls.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Selects the events of a subscription. Refers to the given texts, so keep them until the
/// subscription is made.
///
///     filter(event_kind::entries).key("price:", filter::prefix).initial()
class filter {
public:
    enum match { exact, prefix };

    explicit filter(event_kind what = event_kind::entries) noexcept : what_(what) {}

    /// Only events about the member with this id. Default: all members.
    filter &member(std::string_view id) noexcept { return member_ = id, *this; }
    /// Only events of entries under this key, or under keys that begin with it. Default: all keys
    /// except reserved ones, which begin with "cluster:" and need a key that begins so.
    filter &key(std::string_view key, match how = exact) noexcept {
        key_ = key;
        return flag(GOSSIP_SUB_PREFIX, how == prefix);
    }
    /// Begins with everything that exists, followed by event_kind::initial_done. No change is lost
    /// or repeated.
    filter &initial(bool wanted = true) noexcept { return flag(GOSSIP_SUB_INITIAL, wanted); }
    /// Leaves out the node's own entries and membership.
    filter &no_self(bool wanted = true) noexcept { return flag(GOSSIP_SUB_NO_SELF, wanted); }
    /// Makes the events of entries add up to what node::get returns: an entry also goes and returns
    /// with its owner. event::view says what happened. Implies initial().
    filter &view(bool wanted = true) noexcept { return flag(GOSSIP_SUB_VIEW, wanted); }
    /// Selects the shared values instead of the entries of members. Not with member() or no_self().
    filter &shared(bool wanted = true) noexcept { return flag(GOSSIP_SUB_SHARED, wanted); }

private:
    template <class N>
    friend class subscribing;
    filter &flag(std::uint32_t bit, bool wanted) noexcept {
        flags_ = wanted ? flags_ | bit : flags_ & ~bit;
        return *this;
    }

    event_kind what_;
    std::optional<std::string_view> member_;
    std::optional<std::string_view> key_;
    std::uint32_t flags_ = 0;
};

namespace detail {

/// The library orders a callback's creation, calls and destruction by its own locks, which
/// ThreadSanitizer cannot see. This repeats that ordering with an atomic, which it can see.
using handoff = std::atomic<unsigned>;

/// From the destruction of callbacks to the calls that wait for it.
inline handoff callback_ends{0};

inline gossip_status after_callbacks(gossip_status status) noexcept {
    static_cast<void>(callback_ends.load(std::memory_order_acquire));
    return status;
}

/// The user pointer of a subscription with a callback. The library destroys it after the last call.
template <class F, class H>
struct callback {
    F function;
    H on_error;
    handoff idle{0};

    callback(F called, H handler) : function(std::move(called)), on_error(std::move(handler)) {
        release();
    }
    void release() noexcept { idle.store(0, std::memory_order_release); }
    static callback *acquire(void *user) noexcept {
        static_cast<void>(static_cast<callback *>(user)->idle.load(std::memory_order_acquire));
        return static_cast<callback *>(user);
    }

    static void call(void *user, const gossip_event *raw) noexcept {
        auto *self = acquire(user);
#if CLUSTER_GOSSIP_EXCEPTIONS
        // No exception may enter the library, because it is written in Rust.
        try {
            self->function(event(raw));
        } catch (...) {
            try {
                self->on_error(std::current_exception());
            } catch (...) {
                // Nothing can handle an exception of the error handler.
            }
        }
#else
        self->function(event(raw));
#endif
        self->release();
    }
    static void drop(void *user) noexcept {
        delete acquire(user);
        callback_ends.fetch_add(1, std::memory_order_release);
    }
};

/// The error handler of callbacks that cannot throw.
struct no_error_handler {
#if CLUSTER_GOSSIP_EXCEPTIONS
    void operator()(const std::exception_ptr &) const noexcept {}
#endif
};

/// Without `on_error`, the exceptions of the function are ignored.
template <class F, class H = no_error_handler>
auto make_callback(F function, H on_error = {}) {
    return std::make_unique<callback<F, H>>(std::move(function), std::move(on_error));
}

}  // namespace detail

/// A queue of events, for any number of subscriptions of any number of nodes. It holds at most one
/// event for each entry and member, so it never outgrows the state, and no latest value is lost.
/// The gossip never waits for a slow reader.
class queue {
public:
    /// Makes a queue. `lines` is the number of warnings, log lines and refused entries that it
    /// keeps for each subscription: up to 1048576, 0 for 1024.
    static result<queue> try_create(std::size_t lines = 0) {
        return detail::as<queue>(detail::c::gossip_queue_new(lines));
    }
    queue(queue &&) noexcept = default;
    queue &operator=(queue &&other) noexcept {
        queue(std::move(other)).id_.swap(id_);
        return *this;
    }
    /// Ends its subscriptions and drops its events. A waiting take fails with GOSSIP_ERR_CLOSED.
    ~queue() { gossip_queue_free(id_.get()); }

    /// Takes 1 to `max` events, and waits up to the timeout for the first. Returns an empty list on
    /// timeout or after wake(). GOSSIP_ERR_BUSY if another thread is taking.
    result<events> try_take(std::size_t max, milliseconds timeout) {
        return detail::then(detail::c::gossip_queue_take(raw(), max, timeout),
                            [](auto taken) { return std::move(taken).value_or(events()); });
    }
    /// Ends the waiting take, or the next one if none waits.
    result<void> try_wake() { return detail::c::gossip_queue_wake(raw()); }
    /// A file descriptor that is readable while a take would return at once, for poll or epoll.
    /// Never read, write or close it. GOSSIP_ERR_NOT_SUPPORTED except on Linux.
    result<int> try_fd() const { return detail::c::gossip_queue_fd(raw()); }

#define CLUSTER_GOSSIP_THROWING_QUEUE
#include "cluster_gossip/throwing.hpp"

    gossip_queue raw() const noexcept { return id_.get(); }

private:
    template <class T, class U>
    friend result<T> detail::as(result<U> &&);
    explicit queue(gossip_queue raw) noexcept : id_(raw) {}
    detail::id<gossip_queue> id_;
};

/// A subscription to events of one node. Ends with this object, its node or its queue.
class subscription {
public:
    subscription(subscription &&) noexcept = default;
    subscription &operator=(subscription &&other) noexcept {
        subscription(std::move(other)).id_.swap(id_);
        return *this;
    }
    /// Ends the subscription. Waits for a running callback, so hold no lock that the callback
    /// needs. Inside a callback of the same node it does not wait, and the callback may still run
    /// until it is destroyed.
    ~subscription() {
        if (detail::after_callbacks(gossip_unsubscribe(id_.get())) == GOSSIP_ERR_WOULD_DEADLOCK)
            gossip_unsubscribe_nowait(id_.get());
    }

    /// Ends the subscription and waits until its callback does not run any more. Inside a callback
    /// of the same node it fails with GOSSIP_ERR_WOULD_DEADLOCK, and the subscription continues.
    result<void> try_unsubscribe() {
        return detail::outcome(detail::after_callbacks(gossip_unsubscribe(id_.get())));
    }
    /// Ends the subscription without waiting. Works everywhere, also inside callbacks. The callback
    /// is destroyed after its last call.
    result<void> try_unsubscribe_nowait() { return detail::c::gossip_unsubscribe_nowait(raw()); }
    /// Keeps the subscription until its node or queue ends, without this object.
    void detach() noexcept { detail::id<gossip_sub>(std::move(id_)); }

#define CLUSTER_GOSSIP_THROWING_SUBSCRIPTION
#include "cluster_gossip/throwing.hpp"

    gossip_sub raw() const noexcept { return id_.get(); }
    /// Equals event::subscription_number() in its events.
    std::uint64_t id_number() const noexcept { return id_.get().id; }

private:
    template <class T, class U>
    friend result<T> detail::as(result<U> &&);
    explicit subscription(gossip_sub raw) noexcept : id_(raw) {}
    detail::id<gossip_sub> id_;
};

namespace detail {

/// Subscribes a callback to the events of a watch. Its exceptions are ignored.
template <class F>
result<subscription> listen(gossip_watch to, std::uint32_t what, F call) {
    return as<subscription>(c::gossip_watch_subscribe(to, what, make_callback(std::move(call))));
}

inline void print_warning(std::string_view text) noexcept {
    static_cast<void>(std::fprintf(stderr, "cluster_gossip: warning: %.*s\n",
                                   static_cast<int>(text.size()), data(text)));
}

/// Describes an exception. Never empty, because the library takes an empty text for a success.
inline std::string text_of([[maybe_unused]] const std::exception_ptr &thrown) {
#if CLUSTER_GOSSIP_EXCEPTIONS
    try {
        std::rethrow_exception(thrown);
    } catch (const std::exception &known) {
        if (*known.what() != '\0') return known.what();
    } catch (...) {
        // It has no message.
    }
#endif
    return "an exception without a message";
}

/// Says what a watch is waiting for. Empty if its condition holds.
inline std::string explain(gossip_watch of) {
    // Without a list to fill, the call does not consume the next agreement.
    char message[GOSSIP_ERRBUF];
    gossip_watch_wait(of, 0, 0, nullptr, message, sizeof message);
    return message;
}

}  // namespace detail

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
