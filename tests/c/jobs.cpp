// Owners, leaders, shared values and messages in C++. Built with and without exceptions.
#include "cluster_gossip.hpp"

#include <atomic>
#include <filesystem>
#include <thread>

#include "edge_cases.hpp"
#include "jobs.h"

namespace cg = cluster_gossip;
using namespace std::chrono_literals;
using namespace std::string_view_literals;

namespace {

constexpr cg::milliseconds patience{PATIENCE_MS};
// No busy machine ends such a term.
constexpr cg::leader_options lasting{0, 60s};

cg::node open(std::string_view id, std::string_view seeds = {}, std::string_view cluster = "jobs") {
    auto node = cg::node::try_open(
        {{"cluster", cluster}, {"bind", "127.0.0.1:0"}, {"id", id}, {"seeds", seeds}});
    if (!node) std::abort();
    return std::move(*node);
}

cg::node join(const cg::node &first, std::string_view id) {
    auto node = open(id, *first.try_address());
    if (!*node.try_wait_synced(patience)) std::abort();
    return node;
}

std::string ids(const cg::result<cg::members> &found) {
    if (!found) return found.error().what();
    std::string all;
    for (const auto each : *found) (all += each.id()) += ' ';
    return all;
}

std::string leader_at(const cg::node &node) {
    const auto found = node.try_leader("cron");
    return !found ? found.error().what() : *found ? std::string((*found)->id()) : "none";
}

template <class T>
bool fails(const cg::result<T> &found, gossip_status status, std::string_view words) {
    return found.status() == status && found.error().message().find(words) != words.npos;
}

TEST(owners_take_text_and_bytes) {
    auto a = open("web-0"), b = join(a, "web-1"), c = join(a, "web-2");
    // A member owns keys only once this node has heard that it is synced.
    CHECK_SOON(ids(a.try_owners(std::string("job-0"), 9)) == "web-2 web-1 web-0 ");
    CHECK(ids(a.try_owners("job-0")) == "web-2 ");
    CHECK(ids(a.try_owners(cg::bytes{'j', 'o', 'b', '-', '2'})) == "web-1 ");
    CHECK(a.try_owners(std::string_view()));
}

TEST(changes_of_owners_reach_callback_and_queue) {
    std::atomic<int> calls{0};
    auto node = open("a");
    auto queue = *cg::queue::try_create();
    const auto queued = node.try_subscribe_owners("role=web", queue, 7);
    const auto called = node.try_subscribe_owners(
        "", [&](const cg::event &e) noexcept { calls += e.kind() == cg::event_kind::owners; });
    CHECK(queued && called);
    CHECK_SOON(calls > 0);
    const auto first = *queue.try_take(9, patience);
    CHECK(first.size() == 1 && first[0].kind() == cg::event_kind::owners && first[0].tag() == 7);
    const int before = calls;
    CHECK(node.try_reconfigure("weight", "2"));
    CHECK_SOON(calls > before);
}

TEST(work_is_told_to_stop_before_the_node_resigns) {
    std::atomic<int> ends{0};
    bool stood_at_end = false;
    auto a = open("a"), b = join(a, "b");
    CHECK(leader_at(b) == "none");
    auto first = *a.try_leading("cron", lasting, cg::forever, [&] {
        ++ends;
        // A node cannot stand twice under a name.
        stood_at_end = a.try_candidate("cron", lasting).status() == GOSSIP_ERR_INVALID_ARGUMENT;
    });
    CHECK(first && first->left() > 0ms && !first->wait_end(10ms));
    CHECK_SOON(leader_at(b) == "a");

    // A call that times out leaves no candidate behind, or the next one would fail.
    CHECK(!*b.try_leading("cron", lasting, 20ms, [&] { ++ends; }));
    const auto next = b.try_candidate("cron", lasting);
    CHECK(next && !*next->try_lead(-1ms) && !next->explain().empty());

    const auto term = first->term();
    auto moved = std::move(first);
    first.reset();
    CHECK(ends == 0 && moved->left() > 0ms);
    moved.reset();
    CHECK(ends == 1 && stood_at_end);
    const auto second = *next->try_lead(patience);
    CHECK(second && second->term() > term && next->explain().empty());
}

TEST(lost_term_stays_over_while_its_candidate_leads_again) {
    std::atomic<int> ends{0};
    auto a = open("a"), b = join(a, "b");
    const cg::leader_options both{2, 500ms};
    const cg::candidate seats[] = {*a.try_candidate("cron", both), *b.try_candidate("cron", both)};
    std::optional<cg::leadership> lead;
    int at = 0;
    const auto one_leads = [&] {
        at = 1 - at;
        lead = *seats[at].try_lead(0ms, [&] { ++ends; });
        return lead.has_value();
    };
    CHECK_SOON(one_leads());
    const auto *mine = &seats[at];
    CHECK((at == 0 ? b : a).try_close());
    CHECK(lead && lead->wait_end(patience));
    CHECK_SOON(ends == 1);

    // Its weight keeps the new member from being the first to ask.
    auto c = join(at == 0 ? a : b, "c");
    CHECK(c.try_reconfigure("weight", "0"));
    std::optional<cg::candidate> voter = *c.try_candidate("cron", both);
    const auto leads_again = [&] {
        if (*voter->try_lead(0ms)) voter.reset(), voter = *c.try_candidate("cron", both);
        return mine->try_lead(0ms)->has_value();
    };
    CHECK_SOON(leads_again());
    CHECK(lead && lead->left() == 0ms && lead->wait_end(0ms));
    lead.reset();
    CHECK_EQ(ends, 1);
}

TEST(end_of_the_node_ends_term_and_waits) {
    for (const auto end : {&cg::node::try_kill, &cg::node::try_leave_nowait}) {
        std::atomic<int> ends{0};
        auto node = open("a");
        const auto lead = *node.try_leading("cron", lasting, patience, [&] { ++ends; });
        const auto waiting = *node.try_candidate("never", {2});
        CHECK(lead);
        std::thread ender([&] { static_cast<void>((node.*end)()); });
        const auto status = waiting.try_lead(cg::forever).status();
        ender.join();
        CHECK(status == GOSSIP_ERR_CLOSED || status == GOSSIP_ERR_LEFT);
        CHECK(lead->wait_end(patience));
        CHECK_SOON(ends == 1 && lead->left() == 0ms);
    }
}

TEST(close_waits_for_the_term_of_another_thread) {
    std::atomic<bool> is_closed{false};
    auto node = open("a");
    CHECK(node.try_reconfigure("leave_timeout", "2m"));
    auto lead = *node.try_leading("cron", lasting, patience);
    CHECK(lead);
    std::thread closer([&] { is_closed = static_cast<bool>(node.try_close()); });
    const bool has_ended = lead && lead->wait_end(patience);
    std::this_thread::sleep_for(100ms);
    const bool has_waited = !is_closed && leader_at(node) == "a";
    lead.reset();
    const bool has_closed = UNTIL(is_closed.load());
    closer.join();
    CHECK(has_ended && has_waited && has_closed);
}

TEST(slow_callback_does_not_delay_the_stop_function) {
    std::atomic<bool> is_blocked{false}, has_stopped{false}, was_in_time{false};
    auto node = open("a");
    const auto lead = *node.try_leading("cron", lasting, patience, [&] { has_stopped = true; });
    const auto slow = *node.try_subscribe_owners("", [&](const cg::event &) noexcept {
        if (!is_blocked.exchange(true)) was_in_time = UNTIL(has_stopped.load());
    });
    CHECK_SOON(is_blocked.load());
    CHECK(node.try_leave_nowait());
    CHECK_SOON(was_in_time.load());
}

TEST(job_survives_its_watchdog_until_it_is_stopped) {
    std::atomic<int> runs{0}, ends{0};
    auto node = open("a");
    const auto job = *node.try_leader_job("cron", {0, 60s, 50ms});
    const auto work = [&](const cg::leadership &lead) {
        lead.report_progress();
        if (!lead.wait_end(patience) || ++runs == 2) return job.stop();
#if CLUSTER_GOSSIP_EXCEPTIONS
        throw std::runtime_error("query aborted");
#endif
    };
    CHECK(job.try_run(work, [&] { ++ends; }));
    CHECK(runs == 2 && ends == 2);
    CHECK(fails(node.try_run_as_leader("other", {}, nullptr), GOSSIP_ERR_INVALID_ARGUMENT, "work"));
}

TEST(try_acquire_wins_alone_and_skips_beside_a_leader) {
    auto a = open("a"), b = join(a, "b");
    int runs = 0;
    const auto work = [&](const cg::leadership &) { ++runs; };
    CHECK(a.try_run_if_elected("alone", {cg::quorum_auto, 500ms}, patience, work) && runs == 1);
    const auto lead = *a.try_leading("cron", lasting, patience);
    CHECK_SOON(static_cast<bool>(*b.try_leader("cron")));
    CHECK(!*b.try_run_if_elected("cron", {0, 60s}, patience, work) && runs == 1);
}

TEST(lease_runs_out_at_a_close_during_the_work) {
    using clock = std::chrono::steady_clock;
    auto a = open("a"), b = join(a, "b"), c = join(a, "c");
    const std::vector<cg::node *> nodes{&a, &b, &c};
    std::vector<cg::candidate> all;
    all.reserve(nodes.size());
    for (auto *node : nodes) all.push_back(*node->try_candidate("cron", {2, 1s}));
    std::optional<cg::leadership> first, second;
    std::size_t at = 0;
    const auto next_leads = [&](std::optional<cg::leadership> &lead) {
        if (lead) return true;
        if (auto won = all[++at % all.size()].try_lead(0ms)) lead = std::move(*won);
        return lead.has_value();
    };
    CHECK_SOON(next_leads(first));
    // The node waits this long for the work, because no blocking wait has taken the term.
    CHECK(nodes[at % all.size()]->try_reconfigure("leave_timeout", "100ms"));
    auto promised = clock::now();
    if (first) promised += first->left();
    CHECK(nodes[at % all.size()]->try_close());
    CHECK_SOON(next_leads(second));
    CHECK(clock::now() >= promised);
}

TEST(shared_values_are_written_read_and_viewed) {
    std::atomic<int> added{0}, changed{0}, removed{0};
    auto a = open("a"), b = join(a, "b");
    cg::view_handlers handlers;
    handlers.added = [&](const cg::event &) { ++added; };
    handlers.changed = [&](const cg::event &e) {
        if (const auto entry = e.entry()) changed += entry->member() == "b";
    };
    handlers.removed = [&](const cg::event &) { ++removed; };
    CHECK(*a.try_wait_for_members(2, patience) && a.try_set("f/own", 1));
    const auto all = *a.try_view_shared("f/", cg::filter::prefix, handlers);
    const auto one = *a.try_view_shared("f/x", cg::filter::exact);
    CHECK(a.try_share("other", cg::message{"t/M", {8, 1}}) && a.try_share("f/xy", "text"));
    CHECK(*a.try_wait_held(*a.try_share("f/x", 1), cg::holders::all(), patience));
    CHECK((*b.try_get_shared("f/x"))->integer() == 1 && !*b.try_get_shared("f/own"));
    CHECK((*b.try_get_shared("other"))->type_url() == "t/M");
    CHECK(b.try_get_shared_prefix("f/")->size() == 2);
    CHECK_SOON(added == 2);

    CHECK(b.try_share("f/x", 2.5));
    CHECK_SOON(changed == 1);
    CHECK((*all.try_find("f/x"))->number() == 2.5 && all.try_snapshot()->size() == 2);
    CHECK(*one.try_find("f/x") && one.try_snapshot()->size() == 1);
    CHECK(!*all.try_find("other") && !*one.try_find("f/xy") && !*all.try_find("f/\xff"));
    CHECK(*b.try_wait_held(*b.try_unshare("f/x"), cg::holders::all(), patience));
    CHECK(!*a.try_get_shared("f/x"));
    CHECK_SOON(removed == 1 && added == 2);

    const auto stamp = (*a.try_get_shared("f/xy"))->sequence_number();
    CHECK(a.try_share("f/xy", "text", {{}, true}));
    CHECK((*a.try_get_shared("f/xy"))->sequence_number() == stamp);
    CHECK(a.try_share("f/xy", "text", {10ms}));
    CHECK_SOON(!*a.try_get_shared("f/xy"));
}

TEST(saved_value_survives_a_restart_and_beats_a_default) {
    std::string folder = (std::filesystem::temp_directory_path() / "jobs-XXXXXX").string();
    CHECK(mkdtemp(folder.data()) != nullptr);
    const std::string path = folder + "/shared";
    {
        auto first = *cg::node::try_open({{"bind", "127.0.0.1:0"}, {"shared_file", path}});
        CHECK(first.try_share("limit", 20) && *first.try_wait_saved(patience));
        auto second = *cg::node::try_open({{"bind", "127.0.0.1:0"}, {"shared_file", path}});
        CHECK(*second.try_share_default("limit", 10) == 0);
        CHECK(*second.try_share_default("other", 10) != 0);
        CHECK((*second.try_get_shared("limit"))->integer() == 20);
    }
    std::filesystem::remove_all(folder);
    CHECK(fails(open("a").try_wait_saved(patience), GOSSIP_ERR_BAD_SETTING, "shared_file"));
}

TEST(common_edge_cases) {
    auto node = open("a");
    std::ifstream table(std::filesystem::path(__FILE__).parent_path() / "../edge-cases.txt");
    CHECK(table && *node.try_wait_synced(patience));
    const auto wrong = edge_cases::mismatches(node, table, patience);
    CHECK_TEXT(wrong.c_str(), "");
}

TEST(items_of_temporary_results_stay_valid) {
    auto node = open("a"), other = open("b");
    auto queue = *cg::queue::try_create();
    const auto changes = node.try_subscribe(cg::filter().key("k"), queue);
    const auto lead = node.try_leading("cron", lasting, patience);
    CHECK(node.try_share("flag", 1e19) && node.try_set("k", 1) && other.try_set("x", 2));
    CHECK_SOON(leader_at(node) == "a");
    const auto owner = (*node.try_owners("k"))[0];
    const auto first = *(*node.try_get("k")).begin();
    const auto &leader = **node.try_leader("cron");
    const auto flag = **node.try_get_shared("flag");
    const auto changed = (*queue.try_take(1, patience))[0].entry();
    // These would reuse the memory of the lists, had it been freed.
    const auto reusing = std::pair(other.try_self(), other.try_get("x"));
    CHECK(owner.id() == "a" && leader.id() == "a" && first.key() == "k" && flag.key() == "flag");
    CHECK(changed && changed->key() == "k");
    CHECK((&**node.try_leader("cron"))->id() == (&owner)->id());
    CHECK((&**node.try_get_shared("flag"))->key() == "flag");
    const auto large = flag.try_as<std::uint64_t>();
    CHECK(large && *large == 10'000'000'000'000'000'000U);
}

TEST(shared_value_falls_back_to_the_default) {
    auto node = open("a");
    CHECK(*node.try_shared_value("limit", 7) == 7);
    CHECK(node.try_share("limit", 20.0) && node.try_share("color", "red"));
    CHECK(*node.try_shared_value("limit", 7) == 20 && *node.try_shared_value("color", "") == "red");
    CHECK(*node.try_shared_value("limit", "none") == "none");
    CHECK_STATUS(node.try_shared_value("", 7).status(), GOSSIP_ERR_INVALID_KEY);
    const auto unsynced = open("b", *node.try_address(), "another").try_shared_value("limit", 7);
    CHECK(unsynced && *unsynced == 7);
}

TEST(settings_change_together_and_reset) {
    auto node = open("a");
    CHECK(node.try_reconfigure_many({{"tags", "role=web"}, {"gossip_fanout", "9"}}));
    CHECK(*node.try_setting("tags") == "role=web" && *node.try_setting("gossip_fanout") == "9");
    CHECK(node.try_reset_setting("tags") && node.try_setting("tags")->empty());
}

TEST(section_of_a_file_is_loaded) {
    const auto path = std::filesystem::temp_directory_path() / *open("").try_id();
    std::ofstream(path) << "port: 80\ngossip:\n  name: loaded\n";
    auto settings = *cg::config::try_create();
    const auto loaded = settings.try_load(path.string(), "gossip", "yaml");
    std::filesystem::remove(path);
    CHECK(loaded && *settings.try_get("name") == "loaded");
}

TEST(roster_lists_admitted_members) {
    auto node = *cg::node::try_open({{"bind", "127.0.0.1:0"}, {"id", "a"}, {"roster_key", "up"}});
    CHECK(node.try_set("up", 1));
    const auto first = node.try_next_roster(0, patience);
    CHECK(first);
    const auto &roster = *first;
    CHECK(roster && roster->entries.size() == 1 && roster->entries[0].member() == "a");
    const auto next = node.try_next_roster(roster ? roster->version : 0, 0ms);
    CHECK(next && !*next);
}

TEST(errors_name_the_argument) {
    const auto invalid = GOSSIP_ERR_INVALID_ARGUMENT;
    auto node = open("a");
    auto queue = *cg::queue::try_create();
    CHECK(fails(node.try_owners("k", -1), invalid, "owner count is -1"));
    CHECK(fails(node.try_owns("k", 1, {"db"}), invalid, "\"db\""));
    CHECK(fails(node.try_owns("k", 1, {"a=\0"sv}), invalid, "zero byte"));
    CHECK(fails(node.try_subscribe_owners("db", queue), invalid, "\"db\""));
    CHECK(fails(node.try_candidate("cron", {-2}), invalid, "quorum is -2"));
    CHECK(fails(node.try_candidate("cron", {1, 499ms}), invalid, "499"));
    // Cut to 32 bits, it would be a valid lease.
    CHECK(fails(node.try_candidate("cron", {1, 4294968296ms}), invalid, "4294968296"));
    CHECK(fails(node.try_leading("", {}, 0ms), invalid, "name"));
    CHECK(fails(node.try_leader(""), invalid, "name"));
    CHECK(fails(node.try_share("k", 1, {-1ms}), invalid, "ttl_ms is -1"));
    CHECK(fails(node.try_unshare("missing"), GOSSIP_ERR_NOT_FOUND, "missing"));
    CHECK(fails(node.try_view_shared("", cg::filter::exact), GOSSIP_ERR_INVALID_KEY, "key"));
    CHECK(fails(node.try_subscribe(cg::filter().shared().no_self(), queue), invalid, "belong"));

    auto waiting = open("b", *node.try_address(), "another");
    CHECK(fails(waiting.try_owners("k"), GOSSIP_ERR_NOT_READY, "synced"));
    CHECK(fails(waiting.try_leader("cron"), GOSSIP_ERR_NOT_READY, "synced"));
    CHECK(fails(waiting.try_get_shared("k"), GOSSIP_ERR_NOT_READY, "synced"));
    const auto early = waiting.try_view_shared("k", cg::filter::exact);
    CHECK(early && early->try_find("k").status() == GOSSIP_ERR_NOT_READY);
}

#if CLUSTER_GOSSIP_EXCEPTIONS
TEST(throwing_forms_work_and_an_exception_resigns) {
    std::atomic<int> errors{0}, ends{0};
    auto node = open("a");
    const auto called = node.subscribe_owners(
        "", [](const cg::event &) { throw std::runtime_error("in a callback"); },
        [&](const std::exception_ptr &) { ++errors; });
    CHECK_SOON(errors > 0);
    CHECK(node.owns("k") && node.owners("k").size() == 1);
    node.share("k", true);
    CHECK(node.get_shared("k") && node.get_shared_prefix("").size() == 1);
    CHECK(node.view_shared("k", cg::filter::exact).find("k") && node.unshare("k") != 0);
    gossip_status thrown = GOSSIP_OK;
    try {
        const auto lead = node.leading("cron", lasting, patience, [&] { ++ends; });
        CHECK(lead && node.leader("cron")->is_self());
        node.unshare("k");
    } catch (const cg::error &error) {
        thrown = error.status();
    }
    CHECK(thrown == GOSSIP_ERR_NOT_FOUND && ends == 1);
    CHECK_SOON(!node.leader("cron"));
    CHECK(node.candidate("cron", lasting).lead(patience));
}
#endif

cg::entry entry_of(const cg::event &event) { return event.entry().value_or(cg::entry(nullptr)); }

TEST(messages_and_requests_reach_the_selected_listeners) {
    using to = cg::send_to;
    auto a = open("a");
    auto b = join(a, "b");
    auto inbox = *cg::queue::try_create();
    const auto echo = a.try_on_request("t", [](const cg::entry &it) { return it.value(); });
    const auto listener = b.try_listen("t", inbox, {false, true});
    const auto next = [&] { return entry_of((*inbox.try_take(1, patience))[0]); };
    CHECK(*b.try_wait_listening(patience) && *a.try_wait_send_room(8, patience));
    CHECK_SOON(*a.try_listeners("t") == std::vector<std::string>({"a", "b"}));
    CHECK_EQ(*a.try_send(to::all(), "t", "all"), 2);
    CHECK_EQ(*a.try_send(to::all().no_self(), "t", cg::json{"[1]"}), 1);
    CHECK(*a.try_wait_delivered(patience) && a.try_listeners_with_grace("t")->size() == 2);
    CHECK(*a.try_wait_sent(patience) && next().text() == "all" && next().json() == "[1]");
    CHECK(a.try_request(to::member("a"), "t", "ping", patience)->text() == "ping");
    CHECK_SOON(*a.try_send(to::key("k").no_self(), "t", "keyed") == 1);
    CHECK(next().text() == "keyed");
    CHECK_SOON(b.try_request(to::key("k").no_self(), "t", "ping", patience));
    CHECK(fails(a.try_request(to::key("k"), "unused", 1), GOSSIP_ERR_NOT_FOUND, "weight"));
    CHECK(fails(a.try_send(to::member("nobody"), "t", 1), GOSSIP_ERR_NOT_FOUND, "nobody"));
    CHECK(fails(a.try_request(to::all(), "t", 1), GOSSIP_ERR_INVALID_ARGUMENT, "request_all"));

    bool only_first_counts = false;
    std::thread responder([&] {
        const auto number = next().sequence_number();
        only_first_counts = *b.try_reply_error(number, "busy") && !*b.try_reply(number, 1);
    });
    const auto all = a.try_request_all(to::all(), "t", true, patience);
    responder.join();
    CHECK(only_first_counts && all->size() == 2 && entry_of((*all)[0]).boolean() == true);
    CHECK(cg::reply_status_of((*all)[1]) == cg::reply_status::failed && (*all)[1].text() == "busy");
    CHECK_STATUS(a.try_request(to::any().no_self(), "t", 1, 20ms).status(), GOSSIP_ERR_TIMEOUT);
#if CLUSTER_GOSSIP_EXCEPTIONS
    const auto thrower = a.on_request("u", [](auto &) -> int { throw std::range_error("oops"); });
    CHECK(fails(a.try_request(to::any(), "u", 1, patience), GOSSIP_ERR_REQUEST_FAILED, "oops"));
#endif
}

TEST(callback_finishes_its_backlog_while_the_node_closes) {
    auto a = open("a");
    auto b = join(a, "b");
    int sent = 0;
    const auto forward = b.try_on_message("t", {}, [&](const cg::entry &) noexcept {
        CHECK_SOON(a.try_listeners("t")->empty());
        sent += b.try_send(cg::send_to::all(), "done", true) ? 1 : 0;
    });
    CHECK(b.try_reconfigure("leave_timeout", "10m"));
    CHECK_SOON(a.try_listeners("t")->size() == 1);
    for (int number = 0; number < 100; number++) CHECK(a.try_send(cg::send_to::all(), "t", number));
    CHECK(*a.try_wait_sent(patience) && b.try_close());
    CHECK_EQ(sent, 100);
}

}  // namespace

int main() {
    RUN(owners_take_text_and_bytes);
    RUN(changes_of_owners_reach_callback_and_queue);
    RUN(work_is_told_to_stop_before_the_node_resigns);
    RUN(lost_term_stays_over_while_its_candidate_leads_again);
    RUN(end_of_the_node_ends_term_and_waits);
    RUN(close_waits_for_the_term_of_another_thread);
    RUN(slow_callback_does_not_delay_the_stop_function);
    RUN(job_survives_its_watchdog_until_it_is_stopped);
    RUN(try_acquire_wins_alone_and_skips_beside_a_leader);
    RUN(lease_runs_out_at_a_close_during_the_work);
    RUN(shared_values_are_written_read_and_viewed);
    RUN(saved_value_survives_a_restart_and_beats_a_default);
    RUN(common_edge_cases);
    RUN(items_of_temporary_results_stay_valid);
    RUN(shared_value_falls_back_to_the_default);
    RUN(settings_change_together_and_reset);
    RUN(section_of_a_file_is_loaded);
    RUN(roster_lists_admitted_members);
    RUN(errors_name_the_argument);
    RUN(messages_and_requests_reach_the_selected_listeners);
    RUN(callback_finishes_its_backlog_while_the_node_closes);
#if CLUSTER_GOSSIP_EXCEPTIONS
    RUN(throwing_forms_work_and_an_exception_resigns);
#endif
    return check_end();
}
