// Cluster Gossip for C++17: the subscriptions that a node makes. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_SUBSCRIBING_HPP
#define CLUSTER_GOSSIP_SUBSCRIBING_HPP

#include <map>
#include <memory>
#include <utility>

#include "cluster_gossip/subscription.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Methods of node that subscribe to events. N is node.
template <class N>
class subscribing {
public:
    /// Subscribes a queue to events of this node. Each event carries the tag.
    result<subscription> try_subscribe(const filter &f, queue &sink, std::uint64_t tag = 0) {
        return subscribe_with(
            f, [&](const char *member, const char *key, std::size_t key_len, gossip_sub *out) {
                return gossip_subscribe_queue(self(), static_cast<std::uint32_t>(f.what_),
                                              member, key, key_len, f.flags_, sink.raw(), tag, out);
            });
    }
    /// Subscribes a callback, called as function(const event &) for each event. Calls come one at a
    /// time, on the dispatcher thread of the node. The callback may use the node. A slow callback
    /// delays the other callbacks of the node.
    ///
    /// If the callback throws, on_error(std::exception_ptr) is called on the same thread, and the
    /// subscription continues.
    template <class F, class H, class = std::enable_if_t<std::is_invocable_v<F &, const event &>>>
    result<subscription> try_subscribe(const filter &f, F function, H on_error) {
        using context = detail::callback<F, H>;
        std::unique_ptr<context> user(new context{std::move(function), std::move(on_error)});
        auto made = subscribe_with(
            f, [&](const char *member, const char *key, std::size_t key_len, gossip_sub *out) {
                return gossip_subscribe(self(), static_cast<std::uint32_t>(f.what_), member, key,
                                        key_len, f.flags_, &context::call, user.get(),
                                        &context::drop, out);
            });
        // Only a subscription that was made has taken the context.
        if (made) (void)user.release();
        return made;
    }
    /// Subscribes a callback that cannot throw.
    template <class F, class = std::enable_if_t<std::is_invocable_v<F &, const event &>>>
    result<subscription> try_subscribe(const filter &f, F function) {
#if CLUSTER_GOSSIP_EXCEPTIONS
        static_assert(std::is_nothrow_invocable_v<F &, const event &>,
                      "pass an error handler as the third argument, or declare the "
                      "function noexcept");
#endif
        return try_subscribe(f, std::move(function), detail::no_error_handler{});
    }
    /// Subscribes a queue to the merged value of a key: the present one, then each that differs, as
    /// event_kind::merged. The entry of the event has no value if there is no result.
    result<subscription> try_subscribe_merged(std::string_view key, merge how, queue &sink,
                                              std::uint64_t tag = 0) {
        gossip_sub raw{0};
        char message[GOSSIP_ERRBUF];
        const auto status =
            gossip_merge_queue(self(), detail::data(key), key.size(),
                               static_cast<std::int32_t>(how), sink.raw(), tag, &raw, message,
                               sizeof message);
        if (status != GOSSIP_OK) return error(status, message);
        return subscription(raw);
    }
    /// Merges the entries of all present members under a key by your own rule. Calls `function`
    /// with the first result of fold(const entries &), then with each that differs from the one
    /// before. The result must not refer to the entries. There are no calls while the node is not
    /// synced.
    ///
    /// Both run as the callback of try_subscribe does: declare them noexcept, or give `on_error`.
    template <class R, class F, class... H>
    result<subscription> try_on_fold(std::string_view key, R fold, F function, H... on_error) {
        using T = std::decay_t<std::invoke_result_t<R &, const entries &>>;
        auto update = [id = self(), name = std::string(key), rule = std::move(fold),
                       report = std::move(function), is_listed = false,
                       last = std::optional<T>()](const event &change) mutable
            noexcept(std::is_nothrow_invocable_v<R &, const entries &> &&
                     std::is_nothrow_invocable_v<F &, const T &>) {
            is_listed = is_listed || change.kind() == event_kind::initial_done;
            if (!is_listed || change.kind() == event_kind::closed) return;
            const auto is_synced = [&] {
                std::int32_t answer = 0;
                return gossip_is_synced(id, &answer) == GOSSIP_OK && answer != 0;
            };
            if (!is_synced()) return;
            gossip_entries *out = nullptr;
            if (gossip_get(id, nullptr, name.data(), name.size(), 0, &out) != GOSSIP_OK) return;
            const entries found(out);
            // The node may have lost its view while the entries were read.
            if (!is_synced()) return;
            T next = rule(found);
            if (!last || !(*last == next)) report(std::as_const(last.emplace(std::move(next))));
        };
        const auto kinds = event_kind::entries | event_kind::members | event_kind::synced;
        return try_subscribe(filter(kinds).key(key).initial(), std::move(update),
                             std::move(on_error)...);
    }
    /// Subscribes a queue to the entries of a journal of all members: the existing ones, then an
    /// event_kind::initial_done, then new ones. Each comes once, in order, as
    /// event_kind::appended.
    ///
    /// `after` has the positions at which to continue, by member id: the sequence_number() of the
    /// last entry that you have handled. Keep them to continue after a restart, also at another
    /// node. entry::gap() shows where entries were lost.
    ///
    /// `only` is the id of the member whose journal you follow; none for all members.
    result<subscription> try_follow(std::string_view key, queue &sink,
                                    const std::map<std::string, std::uint64_t> &after = {},
                                    std::uint64_t tag = 0,
                                    std::optional<std::string_view> only = std::nullopt) {
        std::string positions;
        for (const auto &[member, position] : after)
            positions += std::to_string(position) + " " + member + "\n";
        const auto lines = detail::without_nul(positions, "a member's id");
        if (!lines) return lines.error();
        const auto id = detail::without_nul(only.value_or(""), "the member's id");
        if (!id) return id.error();
        gossip_sub raw{0};
        char message[GOSSIP_ERRBUF];
        const auto status = gossip_subscribe_queue_with(
            self(), GOSSIP_EVENT_APPENDED, only ? id->c_str() : nullptr, detail::data(key),
            key.size(), GOSSIP_SUB_INITIAL, lines->c_str(), sink.raw(), tag, &raw, message,
            sizeof message);
        if (status != GOSSIP_OK) return error(status, message);
        return subscription(raw);
    }

#if CLUSTER_GOSSIP_EXCEPTIONS
    subscription subscribe_merged(std::string_view key, merge how, queue &sink,
                                  std::uint64_t tag = 0) {
        return try_subscribe_merged(key, how, sink, tag).value();
    }
    template <class R, class F, class... H>
    subscription on_fold(std::string_view key, R fold, F function, H... on_error) {
        return try_on_fold(key, std::move(fold), std::move(function), std::move(on_error)...)
            .value();
    }
    subscription follow(std::string_view key, queue &sink,
                        const std::map<std::string, std::uint64_t> &after = {},
                        std::uint64_t tag = 0,
                        std::optional<std::string_view> only = std::nullopt) {
        return try_follow(key, sink, after, tag, only).value();
    }
    subscription subscribe(const filter &f, queue &sink, std::uint64_t tag = 0) {
        return try_subscribe(f, sink, tag).value();
    }
    template <class F, class H, class = std::enable_if_t<std::is_invocable_v<F &, const event &>>>
    subscription subscribe(const filter &f, F function, H on_error) {
        return try_subscribe(f, std::move(function), std::move(on_error)).value();
    }
    template <class F, class = std::enable_if_t<std::is_invocable_v<F &, const event &>>>
    subscription subscribe(const filter &f, F function) {
        return try_subscribe(f, std::move(function)).value();
    }
#endif

private:
    template <class C>
    result<subscription> subscribe_with(const filter &f, C &&call) {
        const auto member = detail::without_nul(f.member_.value_or(""), "the member's id");
        if (!member) return member.error();
        gossip_sub raw{0};
        const char *id = f.member_ ? member->c_str() : nullptr;
        const char *key = f.key_ ? detail::data(*f.key_) : nullptr;
        const std::size_t size = f.key_ ? f.key_->size() : 0;
        const auto status = call(id, key, size, &raw);
        if (status == GOSSIP_OK) return subscription(raw);
        return detail::argument_error(status, static_cast<std::uint32_t>(f.what_), id, key, size,
                                      f.flags_);
    }

    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
