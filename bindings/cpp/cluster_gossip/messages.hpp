// Cluster Gossip for C++17: direct messages and requests. Programs include cluster_gossip.hpp, not
// this file.
#ifndef CLUSTER_GOSSIP_MESSAGES_HPP
#define CLUSTER_GOSSIP_MESSAGES_HPP

#include "cluster_gossip/leader.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Selects the listening member that owns a routing key, by the hash and weights of owners(). If it
/// stops listening before it has started a request, the next owner gets it. Refers to the key.
class send_to_key {
public:
    explicit send_to_key(std::string_view routing_key) : key_(routing_key) {}
    send_to_key no_self() const {
        send_to_key others = *this;
        others.flags_ |= GOSSIP_SEND_NO_SELF;
        return others;
    }
    std::string_view key() const { return key_; }
    std::uint32_t flags() const { return flags_; }

private:
    std::string_view key_;
    std::uint32_t flags_ = 0;
};

/// Selects the receivers of a message or request. Refers to the given member ID.
struct send_to {
    std::optional<std::string_view> id;
    std::uint32_t flags;

    static send_to all() { return {std::nullopt, 0}; }
    static send_to any() { return {std::nullopt, GOSSIP_SEND_ANY}; }
    static send_to member(std::string_view member_id) { return {member_id, 0}; }
    /// Queues a message for a dead member within its message_grace, even with backplane=on.
    static send_to member_with_grace(std::string_view member_id) {
        return {member_id, GOSSIP_SEND_WITH_GRACE};
    }
    static send_to_key key(std::string_view routing_key) { return send_to_key(routing_key); }
    send_to no_self() const { return {id, flags | GOSSIP_SEND_NO_SELF}; }
};

struct listen_options {
    bool no_self = false;  ///< skip this node's own messages
    bool replies = false;  ///< also receive requests, each of which needs a reply()
    bool no_wait = false;  ///< for event loops: get a gap instead of waiting for the other members
};

/// The status of one member's outcome in request_all().
inline reply_status reply_status_of(const event &e) { return static_cast<reply_status>(e.code()); }

/// Methods of node for messages and requests. N is node.
template <class N>
class messaging {
public:
    /// Subscribes a queue to a topic. In the entry of each event_kind::message, member() is the
    /// sender, and gap() reports a loss.
    result<subscription> try_listen(std::string_view topic, queue &sink, listen_options how = {},
                                    std::uint64_t tag = 0) {
        return detail::as<subscription>(
            detail::c::gossip_listen_queue(self(), topic, flags(how), sink.raw(), tag));
    }
    /// Calls function(const entry &) for each message or gap. It runs like the callback of
    /// try_subscribe: declare it noexcept, or give `on_error`.
    template <class F, class... H>
    result<subscription> try_on_message(std::string_view topic, listen_options how, F function,
                                        H... on_error) {
        static_assert(!CLUSTER_GOSSIP_EXCEPTIONS || sizeof...(H) == 1 ||
                          std::is_nothrow_invocable_v<F &, const entry &>,
                      "pass an error handler as the last argument, or use a noexcept function");
        auto call = [f = std::move(function)](const event &e) mutable {
            if (const auto received = e.entry()) f(*received);
        };
        auto callback = detail::make_callback(std::move(call), std::move(on_error)...);
        return detail::as<subscription>(
            detail::c::gossip_listen(self(), topic, flags(how), std::move(callback)));
    }
    /// Replies to each request with handler(const entry &). An exception fails the request, and
    /// is printed to standard error.
    template <class F>
    result<subscription> try_on_request(std::string_view topic, F handler) {
        auto serve = [id = self(), f = std::move(handler)](const entry &it) mutable noexcept {
            if (it.gap()) return;
            const auto number = it.sequence_number();
            const auto fail = [&](std::string_view why) {
                gossip_reply_error(id, number, why.data(), why.size(), nullptr, 0);
            };
#if CLUSTER_GOSSIP_EXCEPTIONS
            try {
#endif
                if (auto r = answer(id, number, detail::view_of(f(it))); !r) fail(r.error().what());
#if CLUSTER_GOSSIP_EXCEPTIONS
            } catch (const std::exception &thrown) {
                log_exception();
                fail(thrown.what());
            } catch (...) {
                log_exception();
                fail("the handler threw an exception");
            }
#endif
        };
        return try_on_message(topic, {false, true}, std::move(serve));
    }
    /// Returns the IDs of the members that listen to a topic.
    result<std::vector<std::string>> try_listeners(std::string_view topic) const {
        return listener_ids(detail::c::gossip_listeners(self(), topic));
    }
    /// Like try_listeners, but includes dead members within their message_grace.
    result<std::vector<std::string>> try_listeners_with_grace(std::string_view topic) const {
        return listener_ids(detail::c::gossip_listeners_with_grace(self(), topic));
    }
    /// Sends a message, and returns the number of receivers. Never waits: after GOSSIP_ERR_LIMIT,
    /// call wait_send_room() and send again.
    template <class V>
    result<std::size_t> try_send(send_to to, std::string_view topic, const V &content) {
        return detail::encoded(detail::view_of(content), [&](auto... parts) {
            return detail::c::gossip_send(self(), to.id, topic, parts..., to.flags);
        });
    }
    /// Sends a message to the owner of a routing key. Returns 1, or 0 if there is no owner.
    template <class V>
    result<std::size_t> try_send(send_to_key to, std::string_view topic, const V &content) {
        return detail::encoded(detail::view_of(content), [&](auto... parts) {
            return detail::c::gossip_send_by_key(self(), bytes_view(to.key()), topic, parts...,
                                                 to.flags());
        });
    }
    /// Sends a request to one listener, and returns the reply. GOSSIP_ERR_NOT_FOUND if no handler
    /// received it, GOSSIP_ERR_REQUEST_FAILED if the handler failed, or GOSSIP_ERR_TIMEOUT.
    template <class V>
    result<entry> try_request(send_to to, std::string_view topic, const V &content,
                              milliseconds timeout = milliseconds(5000)) {
        if (!to.id && (to.flags & GOSSIP_SEND_ANY) == 0)
            return error(GOSSIP_ERR_INVALID_ARGUMENT, "use request_all to ask all listeners");
        auto got = ask(to, topic, detail::view_of(content), timeout, detail::c::gossip_watch_reply);
        return detail::then(std::move(got), [](entries list) { return std::move(list)[0]; });
    }
    /// Sends a request to the owner of a routing key, and returns the reply.
    template <class V>
    result<entry> try_request(send_to_key to, std::string_view topic, const V &content,
                              milliseconds timeout = milliseconds(5000)) {
        const auto made = detail::encoded(detail::view_of(content), [&](auto... parts) {
            return detail::c::gossip_watch_request_by_key(self(), bytes_view(to.key()), topic,
                                                          parts..., to.flags(), timeout.count());
        });
        auto got = finish(made, detail::c::gossip_watch_reply);
        return detail::then(std::move(got), [](entries list) { return std::move(list)[0]; });
    }
    /// Like try_request, but returns each receiver's outcome, also after the timeout. An outcome
    /// has a reply_status_of(), the member and value in entry(), and a failure's reason in text().
    template <class V>
    result<events> try_request_all(send_to to, std::string_view topic, const V &content,
                                   milliseconds timeout = milliseconds(5000)) {
        return ask(to, topic, detail::view_of(content), timeout, detail::c::gossip_watch_replies);
    }
    /// Replies to the request with this sequence_number(). False if it has expired or was answered.
    template <class V>
    result<bool> try_reply(std::uint64_t number, const V &content) {
        return in_time(answer(self(), number, detail::view_of(content)));
    }
    /// Like try_reply, but fails the request.
    result<bool> try_reply_error(std::uint64_t number, std::string_view reason) {
        return in_time(detail::c::gossip_reply_error(self(), number, bytes_view(reason)));
    }

#define CLUSTER_GOSSIP_THROWING_MESSAGING
#include "cluster_gossip/throwing.hpp"

private:
    template <class Table> static result<std::vector<std::string>> listener_ids(Table found) {
        return detail::then(std::move(found), [](const auto &table) {
            std::vector<std::string> ids(gossip_table_len(table.get()));
            for (std::size_t row = 0; row < ids.size(); ++row)
                ids[row] = detail::text(gossip_table_text, table.get(), row, 1U);
            return ids;
        });
    }
    template <class T>
    result<T> ask(send_to to, std::string_view topic, const value_view &content, milliseconds limit,
                  result<T> (*read)(gossip_watch)) {
        const auto made = detail::encoded(content, [&](auto... parts) {
            return detail::c::gossip_watch_request(self(), to.id, topic, parts..., to.flags,
                                                   limit.count());
        });
        return finish(made, read);
    }
    template <class T>
    static result<T> finish(const result<gossip_watch> &made, result<T> (*read)(gossip_watch)) {
        if (!made) return made.error();
        const detail::watch watch(*made);
        if (auto r = detail::c::gossip_watch_wait(watch.get(), 0, forever); !r) return r.error();
        return read(watch.get());
    }
    static result<void> answer(gossip_node id, std::uint64_t number, const value_view &content) {
        return detail::encoded(
            content, [&](auto... parts) { return detail::c::gossip_reply(id, number, parts...); });
    }
    static void log_exception() {
        const auto what = detail::text_of(std::current_exception());
        detail::print_warning("a request handler has failed: " + what);
    }
    static result<bool> in_time(const result<void> &sent) {
        if (sent || sent.status() == GOSSIP_ERR_TIMEOUT) return static_cast<bool>(sent);
        return sent.error();
    }
    static std::uint32_t flags(listen_options how) {
        return (how.no_self ? GOSSIP_SUB_NO_SELF : 0) | (how.replies ? GOSSIP_SUB_REPLIES : 0) |
               (how.no_wait ? GOSSIP_SUB_NO_WAIT : 0);
    }
    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
