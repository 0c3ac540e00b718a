// A program written against what this release has added to the C++ header. Never edit.
#include <atomic>
#include <cluster_gossip.hpp>
#include <cstdio>
#include <fstream>
#include <stdexcept>
#include <thread>

namespace cg = cluster_gossip;
using namespace std::chrono_literals;

#define IS(...)                                                                          \
    do {                                                                                 \
        if (!(__VA_ARGS__)) {                                                            \
            std::fprintf(stderr, "error: program.cpp:%d: %s\n", __LINE__, #__VA_ARGS__); \
            std::_Exit(1);                                                               \
        }                                                                                \
    } while (0)
#define UNTIL(...)                                 \
    for (int tries = 0; !(__VA_ARGS__); tries++) { \
        IS(tries < 6000);                          \
        std::this_thread::sleep_for(10ms);         \
    }

static void settings_and_values(cg::node &a) {
    a.reconfigure_many({{"weight", "3"}, {"name", "first"}});
    IS(a.wait_announced(60s) && a.setting("weight") == "3");
    a.reset_setting("weight");
    IS(a.setting("weight") == "1");

    a.share_default("rate", 10);
    a.share_default("rate", 20);
    IS(a.wait_saved(60s) && a.shared_value("rate", 1) == 10 && a.shared_value("missing", true));

    std::atomic<std::size_t> writers{0};
    const auto fold = a.on_fold(
        "load", [](const cg::entries &all) noexcept { return all.size(); },
        [&](std::size_t count) noexcept { writers = count; });
    a.set("load", 0.5);
    UNTIL(writers == 1);
    IS(a.merged("load", cg::merge::max_real)->as<double>() == 0.5);
}

static void messages(cg::node &a, cg::node &b) {
    std::atomic<int> sum{0};
    const auto news = b.on_message(
        "news", {}, [&](const cg::entry &it) { sum += it.as<int>(); },
        [](const std::exception_ptr &) { IS(false); });
    const auto doubler = b.on_request("double", [](const cg::entry &it) {
        if (it.as<int>() < 0) throw std::runtime_error("negative");
        return it.as<int>() * 2;
    });
    IS(b.wait_listening(60s));
    UNTIL(a.listeners("double") == std::vector<std::string>{"b"});

    IS(a.wait_send_room(100, 60s) && b.send(cg::send_to::all().no_self(), "news", 100) == 0);
    IS(a.send(cg::send_to::all(), "news", 1) == 1 && a.send(cg::send_to::member("b"), "news", 2));
    IS(a.wait_sent(60s));
    UNTIL(sum == 3);

    IS(a.request(cg::send_to::any(), "double", 21, 60s).as<int>() == 42);
    IS(a.try_request(cg::send_to::any(), "double", -1, 60s).status() == GOSSIP_ERR_REQUEST_FAILED);
    const auto replies = a.request_all(cg::send_to::all(), "double", 1, 60s);
    IS(replies.size() == 1 && cg::reply_status_of(replies[0]) == cg::reply_status::ok);
}

static void leader_jobs(cg::node &a) {
    std::uint64_t term = 0;
    IS(a.run_if_elected("once", {cg::quorum_auto, 1s}, 60s, [&](const cg::leadership &lead) {
        lead.report_progress();
        term = lead.term();
    }));
    IS(term > 0);

    // The watchdog ends a term without progress.
    const auto job = a.leader_job("stuck", {0, 1s, 100ms});
    job.run([&](const cg::leadership &lead) {
        IS(lead.wait_end(60s));
        job.stop();
    });
    a.run_as_leader("cron", {0}, [&](const cg::leadership &) { a.leave_nowait(); });
}

int main() try {
    std::ofstream("app.yaml") << "gossip: {id: a, bind: '127.0.0.1:0', shared_file: cpp.db}\n";
    auto config = cg::config::create();
    auto a = cg::node::open(config.load("app.yaml", "gossip"));
    auto b = cg::node::open_text("id=b\nbind=127.0.0.1:0\nseeds=" + a.address());
    IS(b.wait_synced(60s) && a.wait_for_members(2, 60s));
    settings_and_values(a);
    messages(a, b);
    leader_jobs(a);
} catch (const std::exception &error) {
    std::fprintf(stderr, "error: program.cpp: %s\n", error.what());
    return 1;
}
