// join, services, schedules and the defaults in C++. Built with and without exceptions.
#include "cluster_gossip.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <thread>

#include "jobs.h"

namespace cg = cluster_gossip;
using namespace std::chrono_literals;

namespace {

constexpr cg::milliseconds patience{PATIENCE_MS};
constexpr auto invalid = GOSSIP_ERR_INVALID_ARGUMENT;

cg::node join(std::string_view seeds = {}) {
    auto node = cg::node::try_join("services", {{"bind", "127.0.0.1:0"}, {"seeds", seeds}});
    if (!node) std::abort();
    return std::move(*node);
}

template <class T>
bool fails(const cg::result<T> &found, gossip_status status, std::string_view words) {
    return found.status() == status && found.error().message().find(words) != words.npos;
}

bool is_published(const cg::node &node) { return !node.try_get("service:web")->empty(); }

/// Whether the node explains with these words why its endpoint is not published.
bool has_reason(const cg::node &node, std::string_view words) {
    const auto found = *node.try_get("cluster:service/web");
    return !found.empty() && found[0].text().value_or("").find(words) != words.npos;
}

/// Collects the process's standard error while it exists.
struct captured_stderr {
    FILE *file = std::tmpfile();
    int saved = dup(STDERR_FILENO);
    captured_stderr() { dup2(fileno(file), STDERR_FILENO); }
    ~captured_stderr() {
        dup2(saved, STDERR_FILENO);
        close(saved);
        static_cast<void>(std::fclose(file));
    }
    bool has(std::string_view words) const {
        std::string text(4096, '\0');
        return pread(fileno(file), text.data(), text.size(), 0) > 0 && text.find(words) != text.npos;
    }
};

TEST(join_layers_variables_overrides_and_name) {
    const auto names = {"CLUSTER_GOSSIP_CLUSTER", "CLUSTER_GOSSIP_NAME", "CLUSTER_GOSSIP_ZONE"};
    for (const char *name : names) setenv(name, "variable", 1);
    const auto node = cg::node::try_join("given", {{"bind", "127.0.0.1:0"}, {"zone", "override"}});
    for (const char *name : names) unsetenv(name);
    CHECK(node && *node->try_wait_synced(0ms));
    CHECK(*node->try_setting("name") == "variable");
    CHECK(*node->try_setting("zone") == "override" && *node->try_setting("cluster") == "given");
    CHECK(fails(cg::node::try_join("c", {{"bnid", ""}}), GOSSIP_ERR_UNKNOWN_SETTING, "bnid"));
}

TEST(join_explains_its_timeout) {
    const auto seed = join();
    const auto address = *seed.try_address();
    const auto node = cg::node::try_join("another", {{"bind", "127.0.0.1:0"}, {"seeds", address}});
    CHECK(fails(node, GOSSIP_ERR_TIMEOUT, address));
}

TEST(shared_text_is_parsed) {
    const captured_stderr output;
    auto node = join();
    CHECK(node.try_share("limit", "42"));
    CHECK(*node.try_shared_value("limit", 7) == 42 && *node.try_shared_value("limit", "") == "42");
    CHECK(!*node.try_shared_value("limit", false));
    CHECK_SOON(output.has("\"limit\" is ignored"));
}

TEST(service_is_found_while_its_registration_exists) {
    auto server = join(), client = join(*server.try_address());
    const auto web = client.service("web");
    CHECK(fails(web.try_pick(), GOSSIP_ERR_NOT_FOUND, "web"));
    {
        auto made = server.try_register_service("web", "http://:1", [] { return true; }, {false});
        CHECK(made);
        const auto moved = std::move(*made);
        made->close();
        CHECK_SOON(is_published(client));
        CHECK(*web.try_pick() == "http://127.0.0.1:1");
        CHECK(*web.try_endpoints() == std::vector<std::string>{"http://127.0.0.1:1"});
        CHECK(fails(server.try_register_service("web", "x"), invalid, "already"));
    }
    CHECK_SOON(!is_published(client));
    const auto again = server.try_register_service("web", "x");
    CHECK(again && is_published(server));
    CHECK(server.try_withdraw() && !is_published(server) && server.try_set("in-flight", 1));
    CHECK(client.try_close() && web.try_pick().status() == GOSSIP_ERR_CLOSED);
}

TEST(instances_are_listed_watched_and_picked_by_conditions) {
    auto first = join(), second = join(*first.try_address());
    CHECK(first.try_reconfigure("tags", "model=large"));
    const auto web = second.service("web");
    std::atomic<std::size_t> count{0};
    const auto changes = web.try_on_change([&](const auto &all) noexcept { count = all.size(); });
    const auto one = first.try_register_service("web", "first");
    const auto two = second.try_register_service("web", "second");
    CHECK_SOON(count == 2 && web.try_instances()->front().tags.count("model") == 1);
    const auto it = web.try_instances()->front();
    CHECK(it.url == "first" && it.state == "healthy" && it.tags.at("model") == "large");
    CHECK(it.zone.empty() && it.member == *first.try_id());
    cg::pick_options tagged, excluding, keyed;
    tagged.tags = {{"model", "large"}};
    excluding.exclude = {"first"};
    keyed.key = "";
    const auto owner = *web.try_pick(keyed);
    for (int round = 0; round < 2; ++round) {
        CHECK(*web.try_pick(tagged) == "first" && *web.try_pick(excluding) == "second");
        CHECK(*web.try_pick(keyed) == owner);
    }
}

TEST(c_lists_need_a_terminator_and_tags_need_a_value) {
    const auto node = join();
    gossip_bytes *out = nullptr;
    CHECK(gossip_service_pick_with(node.raw(), "s", 1, nullptr, 0, nullptr, 0, "a", 1, &out) ==
          invalid);
    CHECK(gossip_service_pick_with(node.raw(), "s", 1, nullptr, 0, "a", 2, nullptr, 0, &out) ==
          invalid);
}

TEST(registration_reports_failures_and_waits_for_its_check) {
    auto node = join();
    auto web = *node.try_register_service("web", "x", [] { return false; });
    CHECK_SOON(has_reason(node, "returned false"));
    web.close();
    std::atomic<bool> is_running{false};
    web = *node.try_register_service("web", "x", [&] {
        is_running = true;
        [&] { CHECK_SOON(has_reason(node, "shutting down")); }();
        is_running = false;
        return true;
    });
    CHECK_SOON(is_running);
    web.close();
    CHECK(!is_running);
}

TEST(forked_child_destroys_registration_and_job_without_waiting) {
    auto node = join();
    auto web = *node.try_register_service("web", "x", [] { return true; });
    auto job = std::optional(*node.try_schedule("job", 1h, [](const cg::scheduled_run &) {}));
    CHECK_SOON(is_published(node));
    const pid_t child = fork();
    if (child == 0) {
        web.close();
        job.reset();
        // Unlike _exit, this keeps valgrind from reporting the parent's threads as leaks.
        execlp("true", "true", nullptr);
        _exit(1);
    }
    int status = -1;
    CHECK(waitpid(child, &status, 0) == child && status == 0 && is_published(node));
}

std::atomic<int> first_calls{0}, later_calls{0};
struct sigaction replaced_action;

void first_handler(int) { ++first_calls; }

/// Also calls the handler that it has replaced, as libraries for signals do.
void later_handler(int number, siginfo_t *, void *) {
    ++later_calls;
    replaced_action.sa_handler(number);
}

struct sigaction action_of(int number) {
    struct sigaction action {};
    sigaction(number, nullptr, &action);
    return action;
}

TEST(handlers_get_sigterm_once_and_after_the_withdrawal) {
    auto node = join();
    CHECK(action_of(SIGTERM).sa_handler == SIG_DFL);
    struct sigaction action {};
    action.sa_handler = first_handler;
    sigaction(SIGTERM, &action, nullptr);
    const auto web = node.try_register_service("web", "x");
    CHECK(is_published(node) && action_of(SIGTERM).sa_handler != first_handler);

    // A forked child has no thread that could release the signal.
    const pid_t child = fork();
    if (child == 0) {
        if (std::raise(SIGTERM) == 0 && first_calls == 1) execlp("true", "true", nullptr);
        _exit(1);
    }
    int status = -1;
    CHECK(waitpid(child, &status, 0) == child && status == 0 && is_published(node));

    action.sa_sigaction = later_handler;
    action.sa_flags = SA_SIGINFO | SA_RESTART;
    sigaction(SIGTERM, &action, &replaced_action);
    // The C library may add flags of its own.
    const int flags = action_of(SIGTERM).sa_flags;
    CHECK_SOON(action_of(SIGTERM).sa_sigaction != later_handler);
    CHECK(action_of(SIGTERM).sa_flags == flags);
    CHECK(std::raise(SIGTERM) == 0);
    CHECK_SOON(first_calls > 0);
    CHECK(!is_published(node) && first_calls == 1 && later_calls == 1);
    CHECK(action_of(SIGTERM).sa_sigaction == later_handler);
    CHECK(std::signal(SIGTERM, SIG_DFL) != SIG_ERR);
}

TEST(schedule_refuses_bad_arguments_at_the_call) {
    auto node = join();
    const auto work = [](const cg::scheduled_run &) {};
    CHECK(fails(node.try_schedule("job", "0 25 * * *", work), invalid, "hour"));
    CHECK(fails(node.try_schedule("job", 0s, work), invalid, "0ms"));
    CHECK(fails(node.try_schedule("job", "0 3 * * *", work, {"Mars/Olympus"}), invalid, "Mars"));
    CHECK(fails(node.try_schedule("job", 1s, work, {"", -1s}), invalid, "timeout"));
    CHECK(fails(node.try_schedule("job", 1s, work, {"", 0s, -1s}), invalid, "deadline"));
}

TEST(failed_run_is_reported_and_the_destructor_waits_for_a_run) {
    const captured_stderr output;
    std::atomic<int> runs{0};
    std::atomic<bool> has_finished{false};
    auto node = join();
    std::chrono::system_clock::time_point slot;
    auto work = [&, move_only = std::make_unique<int>()](const cg::scheduled_run &run) {
        if (++runs == 1) return cg::result<void>(cg::error(GOSSIP_ERR_FAILED, "no database"));
        slot = run.slot;
        has_finished = !run.lead.wait_end(300ms);
        return cg::result<void>();
    };
    {
        const auto job = node.try_schedule("job", 1s, std::move(work));
        CHECK_SOON(runs >= 2);
    }
    CHECK(has_finished && slot.time_since_epoch() % 1s == 0s);
    CHECK(std::chrono::abs(std::chrono::system_clock::now() - slot) < patience);
    CHECK_SOON(output.has("no database"));
}

TEST(schedule_runs_on_request) {
    std::atomic<bool> has_run{false};
    auto node = join();
    std::chrono::system_clock::time_point slot, since;
    const auto job = node.try_schedule("job", 24h * 365, [&](const cg::scheduled_run &run) {
        slot = run.slot;
        since = run.since;
        has_run = true;
    });
    const auto requested = job->try_run_now();
    CHECK_SOON(has_run.load());
    CHECK(requested && slot == *requested);
    CHECK(since == slot - (slot.time_since_epoch() % (24h * 365)));
}

TEST(run_outlasts_the_withdrawal_and_is_awaited_by_close) {
    std::atomic<int> runs{0};
    std::atomic<bool> has_finished{false};
    auto node = join();
    const auto job = node.try_schedule("job", "1s", [&](const cg::scheduled_run &run) {
        CHECK(node.try_withdraw());
        ++runs;
        // Longer than the default leave_timeout.
        has_finished = !run.lead.wait_end(1500ms);
    });
    CHECK_SOON(runs > 0);
    CHECK(node.try_close() && has_finished && runs == 1);
}

#if CLUSTER_GOSSIP_EXCEPTIONS
// NOLINTNEXTLINE(bugprone-std-exception-baseclass): the binding must survive any type
[[noreturn]] void throw_unknown() { throw 7; }

TEST(exception_that_destroys_the_node_is_reported) {
    const auto peer = join();
    std::string id;
    try {
        auto server = join(*peer.try_address());
        id = server.id();
        const auto web = server.try_register_service("web", "queue-7");
        CHECK_SOON(is_published(peer));
        throw std::runtime_error("expected by the test");
    } catch (const std::runtime_error &) {
        CHECK_SOON(!peer.try_read_journal(id, "cluster:exit")->empty());
    }
}

TEST(exceptions_of_checks_and_handlers_are_reported) {
    const captured_stderr output;
    auto node = cg::node::join("services", {{"bind", "127.0.0.1:0"}});
    auto web = node.register_service("web", "x", []() -> bool { throw std::range_error("down"); });
    CHECK_SOON(has_reason(node, "down"));
    web.close();
    web = node.register_service("web", "x", []() -> bool { throw std::range_error(""); });
    CHECK_SOON(has_reason(node, "without a message"));

    cg::view_handlers handlers;
    handlers.added = [](const cg::event &) { throw std::range_error("in added"); };
    handlers.changed = [](const cg::event &) { throw std::range_error("in changed"); };
    const auto view = node.view("k", handlers);
    node.set("k", 1);
    CHECK_SOON(output.has("in added"));
    node.set("k", 2);
    CHECK_SOON(output.has("in changed"));
    const auto served = node.on_request("t", [](auto &) -> int { throw std::range_error("oops"); });
    CHECK(!node.try_request(cg::send_to::any(), "t", 1, patience) && output.has("oops"));
}

TEST(exception_of_a_run_ends_neither_schedule_nor_process) {
    std::atomic<int> runs{0};
    auto node = join();
    const auto job = node.schedule("job", 1s, [&](const cg::scheduled_run &) {
        // The second run fails while the node is leaving.
        if (runs == 1) node.withdraw();
        ++runs;
        throw_unknown();
    });
    CHECK_SOON(runs == 2);
}

TEST(leader_job_is_retried_unless_that_is_off) {
    auto node = join();
    cg::job_options options{0, 60s};
    int runs = 0, thrown = 0;
    const auto job = node.leader_job("retried", options);
    job.run([&](const cg::leadership &) { ++runs == 1 ? throw_unknown() : job.stop(); });
    options.no_retry = true;
    try {
        node.run_as_leader("once", options, [](const cg::leadership &) { throw_unknown(); });
    } catch (int number) {
        thrown = number;
    }
    CHECK(runs == 2 && thrown == 7);
}
#endif

}  // namespace

int main() {
    RUN(join_layers_variables_overrides_and_name);
    RUN(shared_text_is_parsed);
    RUN(service_is_found_while_its_registration_exists);
    RUN(instances_are_listed_watched_and_picked_by_conditions);
    RUN(c_lists_need_a_terminator_and_tags_need_a_value);
    RUN(registration_reports_failures_and_waits_for_its_check);
    RUN(forked_child_destroys_registration_and_job_without_waiting);
    RUN(handlers_get_sigterm_once_and_after_the_withdrawal);
    RUN(schedule_refuses_bad_arguments_at_the_call);
    RUN(schedule_runs_on_request);
    RUN(failed_run_is_reported_and_the_destructor_waits_for_a_run);
#if CLUSTER_GOSSIP_EXCEPTIONS
    RUN(exception_that_destroys_the_node_is_reported);
    RUN(exceptions_of_checks_and_handlers_are_reported);
    RUN(leader_job_is_retried_unless_that_is_off);
#endif
    // Slow: each of these waits for a first election, or for the time limit of join.
    if (std::getenv("TEST_ALL") != nullptr) {
        RUN(join_explains_its_timeout);
        RUN(run_outlasts_the_withdrawal_and_is_awaited_by_close);
#if CLUSTER_GOSSIP_EXCEPTIONS
        RUN(exception_of_a_run_ends_neither_schedule_nor_process);
#endif
    }
    return check_end();
}
