// A program written against the C++ header of the release. Never edit.
#include <atomic>
#include <cluster_gossip.hpp>
#include <iostream>
#include <thread>

namespace cg = cluster_gossip;
using namespace std::chrono_literals;
using kind = cg::event_kind;

#define IS(...)                                                                          \
    do {                                                                                 \
        if (!(__VA_ARGS__)) {                                                            \
            std::cerr << "error: program.cpp:" << __LINE__ << ": " #__VA_ARGS__ << "\n"; \
            std::_Exit(1);                                                               \
        }                                                                                \
    } while (0)
#define UNTIL(...)                                 \
    for (int tries = 0; !(__VA_ARGS__); tries++) { \
        IS(tries < 1500);                          \
        std::this_thread::sleep_for(10ms);         \
    }

static cg::events next(cg::queue &queue, kind wanted) {
    for (;;) {
        auto batch = queue.take(1, 15s);
        IS(!batch.empty());
        if (batch[0].kind() == wanted) return batch;
    }
}

// Only compiled: the forms without exceptions.
[[maybe_unused]] static bool try_forms(cg::node &n, cg::queue &q, cg::subscription &s,
                                       cg::config &c, cg::consensus &w) {
    auto call = [](const cg::event &) noexcept {};
    cg::result<std::uint64_t> seq = n.try_set("k", 1, {1s, true});
    return seq && *seq && cg::node::try_open({{"id", "x"}}) && cg::node::try_open(c) &&
           cg::node::try_open_text("") && n.try_reconfigure("a", "b") && n.try_setting("a") &&
           n.try_state() && n.try_leave(1s) && n.try_leave_nowait() && n.try_close() &&
           n.try_kill() && n.try_wait_for_members(1, cg::forever) && n.try_wait_synced(1s) &&
           n.try_get_members() && n.try_self() && n.try_id() && n.try_name() && n.try_address() &&
           n.try_ban("x") && n.try_unban("x") && n.try_bans() && n.try_forget("x") &&
           n.try_set_statistic("s", 1) && n.try_delete_statistic("s") && n.try_heartbeats() &&
           n.try_describe() && n.try_snapshot() && n.try_snapshot_json() && n.try_offsets() &&
           n.try_metrics() && n.try_erase("k") && n.try_get("k") && n.try_get("m", "k") &&
           n.try_get_own("k") && n.try_get_prefix("k") && n.try_get_prefix("m", "k") &&
           n.try_merged("k", cg::merge::sum) && n.try_append("k", 1) &&
           n.try_read_journal("m", "k") && n.try_erase_journal("k") &&
           n.try_subscribe(cg::filter(), q) && n.try_subscribe(cg::filter(), call) &&
           n.try_subscribe_merged("k", cg::merge::max, q) && n.try_follow("k", q) &&
           n.try_topology() && n.try_wait_topology(1, 1s) &&
           n.try_consensus(cg::agreement::on_topology().tag("a=b").also("k", "1")) &&
           n.try_wait_held(1, cg::holders::count(2), 1s) && cg::queue::try_create() &&
           q.try_take(1, 1s) && q.try_wake() && q.try_fd() && s.try_unsubscribe() &&
           s.try_unsubscribe_nowait() && cg::config::try_create() && c.try_set("a", "b") &&
           c.try_get("a") && cg::try_new_key() && w.try_wait(1s) && w.try_wait_next(1s) &&
           w.try_subscribe(q) && w.try_subscribe(call) && n.raw().id && q.raw().id && s.raw().id &&
           c.raw().id && w.raw().id;
}

int main() try {
    auto config = cg::config::create();
    config.id("a")
        .name("first")
        .bind("127.0.0.1:0")
        .heartbeat_interval(50ms)
        .leave_timeout(5s)
        .rumors(true);
    config.set("tags", "role=db");
    IS(config.get("leave_timeout") == "5s" && !cg::new_key().empty());
    IS(!cg::version().empty() && cg::abi_version() == 1 && cg::statuses().size() >= 28 &&
       cg::settings().size() >= 54);
    auto a = cg::node::open(config);
    auto b = cg::node::open({{"id", "b"}, {"bind", "127.0.0.1:0"}, {"seeds", a.address()}});
    cg::node::open_text("bind=127.0.0.1:0").kill();
    IS(a.wait_for_members(2, 15s) && b.wait_for_members(2, 15s) && b.wait_synced(15s) &&
       !b.wait_for_members(3, 0s));
    IS(b.state() == cg::node_state::joined && a.id() == "a" && a.name() == "first" &&
       a.self()[0].is_self());
    IS(!b.explain_wait(GOSSIP_WAIT_MEMBERS, 3).empty());
    a.reconfigure("leave_acks", "1");
    IS(a.setting("leave_acks") == "1");

    std::atomic<int> calls{0}, folded{0};
    auto sub = b.subscribe(
        cg::filter(kind::entries).member("a").key("in", cg::filter::prefix).no_self(),
        [&](const cg::event &e) { calls += e.entry().has_value(); },
        [](const std::exception_ptr &) {});
    auto fold = b.on_fold(
        "int", [](const cg::entries &all) noexcept { return int(all.size()); },
        [&](const int &size) noexcept { folded = size; });
    auto queue = cg::queue::create();
    auto all = b.subscribe(cg::filter().key("text").initial(), queue, 9);
    a.set("text", "hello");
    a.set("bool", true);
    a.set("int", -7, {60s, false});
    a.set("double", 0.5);
    a.set("json", cg::json{"[1]"});
    a.set("bytes", cg::bytes{1, 2});
    const auto seq = a.set("message", cg::message{"t/x.Y", {8, 1}});
    IS(a.wait_held(seq, cg::holders::members({"b"}), 15s) &&
       a.set_and_wait("v", 1, cg::holders::majority(), 15s));
    UNTIL(b.get_prefix("a", "").size() == 8 && calls == 1 && folded == 1);
    IS(b.get("a", "text")->text() == "hello" && b.get("a", "bool")->boolean() == true &&
       b.get("int")[0].integer() == -7);
    IS(b.get("a", "double")->number() == 0.5 && b.get("a", "json")->json() == "[1]" &&
       b.get("a", "int")->as<double>() == -7);
    IS(b.get("a", "bytes")->data().copy() == cg::bytes{1, 2} &&
       !b.get("a", "text")->try_as<int>() && !b.get_own("text"));
    const auto found = b.get("a", "message");
    static_assert(std::variant_size_v<cg::value> == 7 && std::variant_size_v<cg::value_view> == 7,
                  "std::visit would break");
    IS(std::get<cg::message>(cg::copy(found->value())).type_url == "t/x.Y" &&
       found->kind() == cg::value_kind::message);
    IS(found->member() == "a" && found->key() == "message" && found->type_url() == "t/x.Y" &&
       found->sequence_number() == seq);
    IS(found->generation() && found->age() >= 0ms && !found->gap() &&
       found->status() == cg::member_status::alive);
    const auto batch = next(queue, kind::entry_changed);
    const auto e = batch[0];
    IS(e.tag() == 9 && e.conflated() == 1 && !e.code() && e.text().empty() && e.target().empty() &&
       !e.member());
    IS(e.node_number() == b.id_number() && e.subscription_number() == all.id_number() &&
       !cg::topology_of(e));
    IS(queue.fd() >= 0 && !batch.packed().empty() &&
       cg::contains(kind::entries | kind::members, e.kind()));
    sub.unsubscribe();
    all.unsubscribe_nowait();
    fold.detach();
    a.erase("bool");
    try {
        a.erase("bool");
        IS(false);
    } catch (const cg::error &error) {
        IS(error.status() == GOSSIP_ERR_NOT_FOUND &&
           std::string(error.name()) == "GOSSIP_ERR_NOT_FOUND");
        IS(!error.can_retry() && !std::string(error.message()).empty());
    }

    const auto first = a.append("log", "one", 10);
    a.append("log", "two");
    auto follow = b.follow("log", queue, {{"a", first}});
    IS(next(queue, kind::appended)[0].entry()->text() == "two" &&
       b.read_journal("a", "log").size() == 2);
    a.erase_journal("log");
    b.set("int", 10);
    auto merged = b.subscribe_merged("int", cg::merge::max, queue);
    IS(b.merged("int", cg::merge::sum)->integer() == 3 &&
       next(queue, kind::merged)[0].entry()->integer() == 10);
    auto same = b.consensus(cg::agreement("v").members_min(2));
    auto agreed = same.subscribe(queue);
    IS(!same.wait(0s) && !same.explain().empty());
    b.set("v", 1);
    IS(same.wait_next(15s)->integer() == 1 &&
       next(queue, kind::consensus)[0].code() == int(cg::consensus_change::reached));

    const auto members = b.get_members();
    const auto m = members[0];
    IS(m.id() == "a" && m.name() == "first" && m.address() == a.address() &&
       m.tag("role") == "db" && m.tags().size() == 1);
    IS(m.generation() && m.status_age() >= 0ms && m.round_trip().value_or(0us) >= 0us &&
       m.status() == cg::member_status::alive);
    a.set_statistic("actors", 4);
    UNTIL(b.heartbeats()["a"]["actors"] == 4);
    a.delete_statistic("actors");
    b.ban("x", "why", 60s);
    IS(b.bans().find("why") != std::string::npos);
    b.unban("x");
    IS(b.snapshot()[0] == '\n' && b.snapshot_json()[0] == '{' && b.offsets()[0] == '{' &&
       b.metrics()[0] == '{');
    IS(b.metrics(GOSSIP_FORMAT_PROMETHEUS)[0] == '#' && !b.describe().empty());
    const auto t = b.topology();
    IS(t.hash() && t.present().size() == 2 && t.joined().empty() && t.left().empty() &&
       t.banned().empty() && t.find("a"));
    IS(a.leave(15s) && b.wait_topology(t.version(), 15s) &&
       b.get("text", cg::members_of::departed_too).size() == 1);
    b.forget("a");
    b.leave_nowait();
    queue.wake();
    a.close();
} catch (const std::exception &error) {
    std::cout << "error: " << error.what() << "\n";
    return 1;
}
