// Cluster Gossip for C++17: the statistics in heartbeats. Programs include cluster_gossip.hpp, not
// this file.
#ifndef CLUSTER_GOSSIP_HEARTBEAT_HPP
#define CLUSTER_GOSSIP_HEARTBEAT_HPP

#include <map>
#include <optional>

#include "cluster_gossip/calls.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// The statistics of a host: names and numbers.
using statistics = std::map<std::string, std::int64_t>;

/// The key and the type URL of heartbeats.
inline constexpr std::string_view heartbeat_key = "cluster:heartbeat";
inline constexpr std::string_view heartbeat_type_url =
    "type.googleapis.com/cluster.MemberHeartbeat";

/// Reads the statistics from a message cluster.MemberHeartbeat. Empty if the bytes are not such a
/// message.
inline std::optional<statistics> parse_heartbeat(bytes_view encoded) {
    const auto table = detail::c::gossip_statistics_read(encoded);
    if (!table) return std::nullopt;
    statistics found;
    for (std::size_t row = 0; row < gossip_table_len(table->get()); ++row)
        found.emplace(detail::text(gossip_table_text, table->get(), row, 0U),
                      gossip_table_number(table->get(), row));
    return found;
}

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
