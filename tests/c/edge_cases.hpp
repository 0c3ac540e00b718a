// Runs tests/edge-cases.txt against the C++ binding. Part of jobs.cpp, to save a compilation.
#pragma once

#include <fstream>
#include <sstream>

#include "cluster_gossip.hpp"

namespace edge_cases {

namespace cg = cluster_gossip;

/// The status name and the error message.
template <class T>
std::string of(const cg::result<T> &done) {
    return done ? "OK:" : done.error().what() + std::strlen("GOSSIP_ERR_");
}

inline std::string of(const cg::result<std::optional<cg::leadership>> &lead) {
    return lead && !*lead ? "TIMEOUT:" : of<>(lead);
}

inline std::string expand(std::string word) {
    if (word == "\"\"") return "";
    if (word.rfind("x*", 0) == 0) return std::string(std::stoul(word.substr(2)), 'x');
    while (word.find("\\0") != word.npos) word.replace(word.find("\\0"), 2, 1, '\0');
    return word;
}

inline std::string run(cg::node &node, const std::string &name, const std::string &text,
                       cg::milliseconds timeout) {
    const std::int64_t number = std::strtoll(text.c_str(), nullptr, 10);
    const cg::milliseconds duration((number + (number < 0 ? -999 : 999)) / 1000);
    auto queue = *cg::queue::try_create();
    if (name == "set") return of(node.try_set(text, 1));
    if (name == "share") return of(node.try_share(text, 1));
    if (name == "append") return of(node.try_append(text, 1));
    if (name == "get") return of(node.try_get(text));
    if (name == "get_own") return of(node.try_get_own(text));
    if (name == "get_shared") return of(node.try_get_shared(text));
    if (name == "delete") return of(node.try_erase(text));
    if (name == "merge") return of(node.try_merged(text, cg::merge::sum));
    if (name == "journal") return of(node.try_read_journal(*node.try_id(), text));
    if (name == "set_ttl") return of(node.try_set("ttl", 1, {duration}));
    if (name == "share_ttl") return of(node.try_share("ttl", 1, {duration}));
    if (name == "keep") return of(node.try_append("keep", 1, static_cast<std::size_t>(number)));
    if (name == "owners") return of(node.try_owners("k", 1, {text}));
    if (name == "owns") return of(node.try_owns("k", 1, {text}));
    if (name == "owner_count") return of(node.try_owners("k", number));
    if (name == "owners_changes") return of(node.try_subscribe_owners(text, queue));
    if (name == "consensus") return of(node.try_consensus(cg::agreement("k").tag(text)));
    if (name == "lead") return of(node.try_leading(text, {}, timeout));
    if (name == "lease") return of(node.try_leading("lease", {0, duration}, timeout));
    if (name == "leader") return of(node.try_leader(text));
    if (name == "ban") return of(node.try_ban(text));
    if (name == "ban_for") return of(node.try_ban("other", "", duration));
    if (name == "setting") return of(node.try_setting(text));
    if (name == "reset") return of(node.try_reset_setting(text));
    if (name == "members") return of(node.try_get_members());
    if (name == "roster") return of(node.try_next_roster(0, timeout));
    if (name == "wait_synced") return of(node.try_wait_synced(timeout));
    if (name == "close") return of(node.try_close());
    return "unknown operation";
}

/// The rows that had another outcome, each with that outcome.
inline std::string mismatches(cg::node &node, std::istream &table, cg::milliseconds timeout) {
    std::ostringstream wrong;
    for (std::string row; std::getline(table, row);) {
        if (row.empty() || row[0] == '#') continue;
        std::istringstream words(row);
        std::string name, argument, status, message;
        std::getline(words >> name >> argument >> status >> std::ws, message);
        const auto found = run(node, name, expand(argument), timeout);
        if (found.rfind(status + ":", 0) != 0 || found.find(message) == found.npos)
            wrong << row << " -> " << found << '\n';
    }
    return wrong.str();
}

}  // namespace edge_cases
