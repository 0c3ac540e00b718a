// Cluster Gossip for C++17: typed values of settings as the texts that the library reads. Programs
// include cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_SETTING_TEXT_HPP
#define CLUSTER_GOSSIP_SETTING_TEXT_HPP

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster_gossip/error.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {
namespace detail {

inline result<std::string> setting_text(std::string_view value) { return std::string(value); }
inline result<std::string> setting_text(bool value) { return std::string(value ? "on" : "off"); }
inline result<std::string> setting_text(std::uint64_t value) { return std::to_string(value); }
inline result<std::string> setting_text(std::chrono::milliseconds value) {
    return std::to_string(value.count()) + "ms";
}

/// Joins the items of a list. Fails if one has a comma, because the library would read two items.
/// Errors have the number of an item, because its text may be a secret.
inline result<std::string> setting_text(const std::vector<std::string> &items) {
    std::string all;
    std::size_t number = 0;
    for (const auto &item : items) {
        ++number;
        if (item.find(',') != std::string::npos)
            return error(GOSSIP_ERR_INVALID_ARGUMENT,
                         "item " + std::to_string(number) + " must not contain a comma");
        all += (all.empty() ? "" : ",") + item;
    }
    return all;
}
inline result<std::string> setting_text(const std::map<std::string, std::string> &pairs) {
    std::vector<std::string> items;
    for (const auto &[name, value] : pairs) {
        if (name.find('=') != std::string::npos)
            return error(GOSSIP_ERR_INVALID_ARGUMENT,
                         "the name of item " + std::to_string(items.size() + 1) + " contains '='");
        items.push_back(name + "=" + value);
    }
    return setting_text(items);
}

}  // namespace detail
}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
