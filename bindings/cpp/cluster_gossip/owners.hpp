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
        const auto found = rank<gossip_members *>(gossip_owners, bytes_view(key), count, how);
        if (!found) return found.error();
        return members(*found);
    }
    /// Reads whether this node is among these owners.
    template <class K>
    result<bool> try_owns(const K &key, std::int64_t count = 1, owner_options how = {}) const {
        const auto place = rank<std::size_t>(gossip_owns, bytes_view(key), count, how);
        if (!place) return place.error();
        return *place != 0;
    }
    /// Subscribes a queue to event_kind::owners. It comes when the node is synced, and whenever an
    /// answer for the members with `tag` may have changed. An empty tag stands for all members.
    result<subscription> try_subscribe_owners(std::string_view tag, queue &sink,
                                              std::uint64_t event_tag = 0) {
        return listen(tag, [&](const char *text, gossip_sub *out) {
            return gossip_owners_queue(self(), text, sink.raw(), event_tag, out);
        });
    }
    /// Subscribes a callback to event_kind::owners and event_kind::closed. It runs as that of
    /// try_subscribe does: declare it noexcept, or give `on_error`.
    template <class F, class H = detail::no_error_handler,
              class = std::enable_if_t<std::is_invocable_v<F &, const event &>>>
    result<subscription> try_subscribe_owners(std::string_view tag, F function, H on_error = {}) {
        static_assert(!CLUSTER_GOSSIP_EXCEPTIONS || !std::is_same_v<H, detail::no_error_handler> ||
                          std::is_nothrow_invocable_v<F &, const event &>,
                      "pass an error handler as the third argument, or use a noexcept function");
        using context = detail::callback<F, H>;
        std::unique_ptr<context> user(new context{std::move(function), std::move(on_error)});
        auto made = listen(tag, [&](const char *text, gossip_sub *out) {
            return gossip_owners_subscribe(self(), text, &context::call, user.get(), &context::drop,
                                           out);
        });
        // Only a subscription that was made has taken the context.
        if (made) [[maybe_unused]] const auto *taken = user.release();
        return made;
    }

#if CLUSTER_GOSSIP_EXCEPTIONS
    template <class K>
    members owners(const K &key, std::int64_t count = 1, owner_options how = {}) const {
        return try_owners(key, count, how).value();
    }
    template <class K>
    bool owns(const K &key, std::int64_t count = 1, owner_options how = {}) const {
        return try_owns(key, count, how).value();
    }
    template <class... A>
    subscription subscribe_owners(std::string_view tag, A &&...sink) {
        return try_subscribe_owners(tag, std::forward<A>(sink)...).value();
    }
#endif

private:
    template <class T, class F>
    result<T> rank(F function, bytes_view key, std::int64_t count, owner_options how) const {
        const auto number = detail::not_negative(count, "the owner count");
        if (!number) return number.error();
        const auto tag = detail::without_nul(how.tag, "the tag");
        if (!tag) return tag.error();
        const char *text = tag->empty() ? nullptr : tag->c_str();
        const std::uint32_t flags = how.zones ? GOSSIP_OWNERS_ZONES : 0;
        T out{};
        const auto status = function(self(), key.data(), key.size(), *number, text, flags, &out);
        if (status == GOSSIP_OK) return out;
        return explained(status, *number, text, flags);
    }

    template <class C>
    result<subscription> listen(std::string_view wanted, C &&call) {
        const auto tag = detail::without_nul(wanted, "the tag");
        if (!tag) return tag.error();
        const char *text = tag->empty() ? nullptr : tag->c_str();
        gossip_sub raw{0};
        if (const auto status = call(text, &raw)) return explained(status, 1, text, 0);
        return subscription(raw);
    }

    error explained(gossip_status status, std::size_t count, const char *tag,
                    std::uint32_t flags) const {
        char message[GOSSIP_ERRBUF];
        const auto found = gossip_owners_check(self(), count, tag, flags, message, sizeof message);
        return error(status, found == status ? message : "");
    }

    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
