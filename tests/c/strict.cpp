// The headers compile without a warning under strict flags, also from a source tree (-I), and
// refuse values that nobody can mean. run.sh compiles this file several times.
#include "cluster_gossip.hpp"

namespace cg = cluster_gossip;

#if __cplusplus >= 202002L
#include <ranges>
static_assert(std::ranges::input_range<cg::entries> &&
              std::ranges::input_range<const cg::members &>);
static_assert(std::ranges::input_range<cg::events>);
#endif

#ifndef VALUE
#define VALUE "text"
#endif

int main() {
    auto node = cg::node::try_open({{"cluster", "strict"}});
    if (!node || !node->try_set("k", VALUE)) return 1;
    if (!node->try_view("k") || !node->try_view_prefix("k")) return 1;
    if (!node->try_share("k", 1) || !node->try_view_shared("k", cg::filter::exact)) return 1;
    if (!node->try_owners("k") || !node->try_owns(cg::bytes{1}, 2, {"a=b", true})) return 1;
    if (!node->try_subscribe_owners("", [](const cg::event &) noexcept {})) return 1;
    if (!node->try_leading("n", {1}, cg::forever, [] {}) || !node->try_leader("n")) return 1;
    if (!node->try_run_as_leader("n", {}, [](const cg::leadership &) {})) return 1;
    if (!cg::node::try_join("strict") || !node->try_register_service("n", "e")) return 1;
    if (!node->try_schedule("n", std::chrono::hours(1), [](const cg::scheduled_run &) {})) return 1;
    if (!node->service("n").try_pick() || !node->try_withdraw()) return 1;
#ifdef DISCARDED
    node->DISCARDED;
#endif
    if (!node->try_shared_value("k", 1) || !node->try_append("k", 1)) return 1;
    auto seen = node->try_subscribe(cg::filter(), [](const cg::event &) noexcept {});
    return seen && node->try_heartbeats() && node->try_set_statistic("n", 1) ? 0 : 1;
}
