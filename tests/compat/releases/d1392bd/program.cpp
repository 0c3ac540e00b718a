// A program written against what this release has added to the C++ header. Never edit.
#include <atomic>
#include <cluster_gossip.hpp>
#include <cstdio>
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

static void messages(cg::node &a, cg::node &b) {
    std::atomic<int> sum{0};
    const auto news = b.on_message(
        "news", {}, [&](const cg::entry &it) noexcept { sum += it.integer().value_or(0); });
    const auto echo = b.on_request("echo", [](const cg::entry &it) { return it.as<int>(); });
    IS(b.wait_listening(60s));
    UNTIL(a.listeners_with_grace("echo") == std::vector<std::string>{"b"});

    UNTIL(a.send(cg::send_to::key("user-7"), "news", 1) == 1);
    IS(b.send(cg::send_to::key("user-7").no_self(), "news", 100) == 0);
    IS(a.send(cg::send_to::member_with_grace("b"), "news", 2) == 1 && a.wait_delivered(60s));
    UNTIL(sum == 3);
    IS(a.request(cg::send_to::key("user-7"), "echo", 21, 60s).as<int>() == 21);
}

static void retried_job(cg::node &a) {
    cg::job_options options{0};
    options.retry = true;
    const auto job = a.leader_job("cron", options);
    // Without the option, run() would throw this exception.
    job.run([&](const cg::leadership &) {
        job.stop();
        throw std::runtime_error("disk full");
    });
}

int main() try {
    const std::string common = "bind=127.0.0.1:0\nsecret=0123456789abcdef0123456789abcdef\n";
    auto a = cg::node::open_text(common + "id=a\nmessage_grace=90s");
    auto b = cg::node::open_text(common + "id=b\nseeds=" + a.address());
    IS(b.wait_synced(60s) && a.wait_for_members(2, 60s));
    messages(a, b);
    retried_job(a);
} catch (const std::exception &error) {
    std::fprintf(stderr, "error: program.cpp: %s\n", error.what());
    return 1;
}
