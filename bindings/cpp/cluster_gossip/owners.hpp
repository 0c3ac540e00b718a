// Cluster Gossip for C++17: which members a key belongs to. Programs include cluster_gossip.hpp,
// not this file.
#ifndef CLUSTER_GOSSIP_OWNERS_HPP
#define CLUSTER_GOSSIP_OWNERS_HPP

#include "cluster_gossip/subscription.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Options of owners() and owns().
struct owner_options {
    std::string_view tag{};  ///< only members with this tag own keys, as "role=web"; empty for all
    bool zones = false;      ///< spread the owners of a key over zones
};

/// Methods of node about the owners of keys. N is node.
template <class N>
class owning {
public:
    /// Reads up to `count` owners of a key, the first one first. The key is text or bytes. Nodes
    /// that see the same members get the same answer. GOSSIP_ERR_NOT_READY while the node is not
    /// synced, or knows fewer owners than the setting owners_min.
    template <class K>
    result<members> try_owners(const K &key, std::int64_t count = 1, owner_options how = {}) const {
        return detail::c::gossip_owners(self(), bytes_view(key), count, how.tag, flags(how));
    }
    /// Reads whether this node is among these owners.
    template <class K>
    result<bool> try_owns(const K &key, std::int64_t count = 1, owner_options how = {}) const {
        return detail::as<bool>(try_owner_place(key, count, how));
    }
    /// Reads this node's rank among these owners, from 1; 0 if it is not an owner.
    template <class K>
    result<std::size_t> try_owner_place(const K &key, std::int64_t count = 1,
                                        owner_options how = {}) const {
        return detail::c::gossip_owns(self(), bytes_view(key), count, how.tag, flags(how));
    }

#define CLUSTER_GOSSIP_THROWING_OWNING
#include "cluster_gossip/throwing.hpp"

    /// Subscribes a queue to event_kind::owners. It comes when the node is synced, and whenever an
    /// answer for the members with `tag` may have changed. An empty tag stands for all members.
    result<subscription> try_subscribe_owners(std::string_view tag, queue &sink,
                                              std::uint64_t event_tag = 0) {
        return detail::as<subscription>(
            detail::c::gossip_owners_queue(self(), tag, sink.raw(), event_tag));
    }
    /// Subscribes a callback to event_kind::owners and event_kind::closed. It runs as that of
    /// try_subscribe does: declare it noexcept, or give `on_error`.
    template <class F, class H = detail::no_error_handler,
              class = std::enable_if_t<std::is_invocable_v<F &, const event &>>>
    result<subscription> try_subscribe_owners(std::string_view tag, F function, H on_error = {}) {
        static_assert(!CLUSTER_GOSSIP_EXCEPTIONS || !std::is_same_v<H, detail::no_error_handler> ||
                          std::is_nothrow_invocable_v<F &, const event &>,
                      "pass an error handler as the third argument, or use a noexcept function");
        return detail::as<subscription>(detail::c::gossip_owners_subscribe(
            self(), tag, detail::make_callback(std::move(function), std::move(on_error))));
    }

#if CLUSTER_GOSSIP_EXCEPTIONS
    template <class... A>
    [[nodiscard]] subscription subscribe_owners(std::string_view tag, A &&...sink) {
        return try_subscribe_owners(tag, std::forward<A>(sink)...).value();
    }
#endif

private:
    static std::uint32_t flags(owner_options how) { return how.zones ? GOSSIP_OWNERS_ZONES : 0; }
    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
