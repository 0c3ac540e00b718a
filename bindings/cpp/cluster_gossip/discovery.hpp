// Cluster Gossip for C++17: the client's side of service discovery. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_DISCOVERY_HPP
#define CLUSTER_GOSSIP_DISCOVERY_HPP

#include <map>

#include "cluster_gossip/subscription.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// One member's endpoint of a service, as it was when it was read.
struct instance {
    std::string url;     ///< the endpoint; workers that share a port have the same URL
    std::string member;  ///< the member's ID, which leads to its entries
    std::string name;    ///< the member's display name
    std::string zone;    ///< the member's zone, or empty
    std::map<std::string, std::string> tags;  ///< the member's tags, including "zone"
    /// "healthy", or while the client fails open "failing", "unresponsive" or "unreachable"
    std::string state;
};

/// Conditions of service::pick.
struct pick_options {
    /// All nodes pick the same endpoint for a key. If an endpoint goes away, only its keys move.
    std::optional<std::string> key{};
    std::map<std::string, std::string> tags{};  ///< the tags that the member must have
    std::vector<std::string> exclude{};         ///< the endpoints to skip
};

/// Finds the endpoints of a service; made by node::service. Its methods read the node's local
/// state, and never wait for the network.
class service {
public:
    /// Returns one of try_endpoints that meets the conditions, round robin unless there is a key.
    /// If there is none, fails with GOSSIP_ERR_NOT_FOUND, or with GOSSIP_ERR_NOT_READY while the
    /// node is not synced.
    result<std::string> try_pick(const pick_options &how = {}) const {
        std::string tags, exclude;
        for (const auto &[name, value] : how.tags)
            tags.append(name).append(1, '=').append(value).append(1, '\0');
        for (const auto &url : how.exclude) exclude.append(url).append(1, '\0');
        std::optional<bytes_view> key;
        if (how.key) key = bytes_view(*how.key);
        return detail::c::gossip_service_pick_with(node_, name_, key, bytes_view(tags),
                                                   bytes_view(exclude));
    }
    /// Lists the distinct healthy endpoints. If none is healthy, it fails open: it lists the
    /// endpoints whose check fails, or else the last known endpoints.
    result<std::vector<std::string>> try_endpoints() const {
        const auto table = detail::c::gossip_service_endpoints(node_, name_);
        if (!table) return table.error();
        std::vector<std::string> all(gossip_table_len(table->get()));
        for (std::size_t row = 0; row < all.size(); ++row)
            all[row] = detail::text(gossip_table_text, table->get(), row, 0U);
        return all;
    }
    /// Lists one record for each member behind try_endpoints, ordered by URL.
    result<std::vector<instance>> try_instances() const {
        const auto table = detail::c::gossip_service_instances(node_, name_);
        if (!table) return table.error();
        std::vector<instance> all(gossip_table_len(table->get()));
        for (std::size_t row = 0; row < all.size(); ++row) all[row] = read(table->get(), row);
        return all;
    }

#define CLUSTER_GOSSIP_THROWING_SERVICE
#include "cluster_gossip/throwing.hpp"

    /// Calls `function` with a std::vector<instance>: once at the start, and then after each
    /// change. A slow function gets only the latest list. It runs like the callback of
    /// node::try_subscribe: declare it noexcept, or give `on_error`.
    template <class F, class H = detail::no_error_handler>
    result<subscription> try_on_change(F function, H on_error = {}) const {
        static_assert(!CLUSTER_GOSSIP_EXCEPTIONS || !std::is_same_v<H, detail::no_error_handler> ||
                          std::is_nothrow_invocable_v<F &, std::vector<instance>>,
                      "pass an error handler as the second argument, or use a noexcept function");
        auto call = [self = *this, function = std::move(function)](const event &change) mutable {
            if (change.kind() != event_kind::service) return;
            if (auto all = self.try_instances()) function(std::move(*all));
        };
        return detail::as<subscription>(detail::c::gossip_service_subscribe(
            node_, name_, detail::make_callback(std::move(call), std::move(on_error))));
    }

#if CLUSTER_GOSSIP_EXCEPTIONS
    template <class... A>
    [[nodiscard]] subscription on_change(A &&...handlers) const {
        return try_on_change(std::forward<A>(handlers)...).value();
    }
#endif

private:
    template <class N>
    friend class serving;
    service(gossip_node owner, std::string_view name) : node_(owner), name_(name) {}

    static instance read(const gossip_table *table, std::size_t row) {
        const auto cell = [&](std::size_t column) {
            return std::string(detail::text(gossip_table_text, table, row, column));
        };
        instance one{cell(0), cell(1), cell(2), cell(3), {}, cell(4)};
        const auto count = static_cast<std::size_t>(gossip_table_number(table, row));
        for (std::size_t tag = 0; tag < count; ++tag)
            one.tags.emplace(cell(5 + 2 * tag), cell(6 + 2 * tag));
        return one;
    }

    gossip_node node_;
    std::string name_;
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
