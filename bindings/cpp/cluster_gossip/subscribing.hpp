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
        return detail::as<subscription>(
            detail::c::gossip_subscribe_queue(self(), static_cast<std::uint32_t>(f.what_),
                                              f.member_, f.key_, f.flags_, sink.raw(), tag));
    }
    /// Subscribes a callback, called as function(const event &) for each event. Calls come one at a
    /// time, on the dispatcher thread of the node. The callback may use the node. A slow callback
    /// delays the other callbacks of the node.
    ///
    /// If the callback throws, on_error(std::exception_ptr) is called on the same thread, and the
    /// subscription continues.
    template <class F, class H, class = std::enable_if_t<std::is_invocable_v<F &, const event &>>>
    result<subscription> try_subscribe(const filter &f, F function, H on_error) {
        return detail::as<subscription>(detail::c::gossip_subscribe(
            self(), static_cast<std::uint32_t>(f.what_), f.member_, f.key_, f.flags_,
            detail::make_callback(std::move(function), std::move(on_error))));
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
        return detail::as<subscription>(detail::c::gossip_merge_queue(
            self(), key, static_cast<std::int32_t>(how), sink.raw(), tag));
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
            const auto found = detail::c::gossip_get(id, std::nullopt, name, GOSSIP_GET_SYNCED);
            if (!found) return;
            T next = rule(*found);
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
        return detail::as<subscription>(
            detail::c::gossip_subscribe_queue_with(self(), GOSSIP_EVENT_APPENDED, only, key,
                                                   GOSSIP_SUB_INITIAL, positions, sink.raw(), tag));
    }

#define CLUSTER_GOSSIP_THROWING_SUBSCRIBING
#include "cluster_gossip/throwing.hpp"

private:
    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
