// The C++ program of test_situations.py: guest SITUATION SETTINGS (../README.md).
#include <cstdio>
#include <cstdlib>
#include <future>
#include <map>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster_gossip.hpp"
#include "process.h"

namespace cg = cluster_gossip;

// Never destroyed, because threads use them until the process ends.
static cg::node *node;
static cg::queue *queue;

static cg::node *other;
static cg::queue *feed;
// Posted by a thread or callback for which the main thread waits.
static sem_t progress;

static const cg::filter everything = cg::filter(cg::event_kind::all).initial();

static cg::node open_another() {
    return cg::node::open({{"cluster", "another"}, {"bind", "127.0.0.1:0"}});
}

// Opens a node, and waits until it has joined `seed`.
static cg::node open_beside(const cg::node &seed, const std::string &id) {
    auto opened = cg::node::open_text("cluster=another\nbind=127.0.0.1:0\nid=" + id +
                                      "\nseeds=" + seed.address());
    MUST(opened.wait_synced(cg::forever));
    return opened;
}

static cg::queue subscribed(cg::node &to, cg::event_kind kinds) {
    auto made = cg::queue::create();
    to.subscribe(cg::filter(kinds), made).detach();
    return made;
}

// Counts the events of each kind until the subscription ends.
static std::map<cg::event_kind, int> read_to_the_end(cg::queue from) {
    std::map<cg::event_kind, int> counts;
    while (counts[cg::event_kind::closed] == 0)
        for (const auto event : from.take(100, cg::forever)) ++counts[event.kind()];
    return counts;
}

static gossip_status end_of_wait(cg::node &at) {
    return at.try_wait_for_members(1000, cg::forever).status();
}

// Closes the node when it is destroyed, before or after other static objects.
struct closer {
    ~closer() { MUST(node->try_close()); }
};

// ---- threads that are in all kinds of calls, until the node is closed ----

static void start_threads() {
    std::thread([] {
        for (int n = 0; node->try_set("n", n); ++n) (void)node->try_get("n");
    }).detach();
    std::thread([] {
        while (auto subscription = node->try_subscribe(everything, *queue))
            (void)node->try_describe();
    }).detach();
    std::thread([] {
        while (queue->try_take(100, cg::forever)) {}
    }).detach();
    std::thread([] { (void)node->try_wait_for_members(1000, cg::forever); }).detach();
}

template <class F>
static void call_back(F function) {
    node->subscribe(everything, function, [](const std::exception_ptr &) {}).detach();
}

// ---- the situations ----

// Until a signal, a thread or a callback ends the process.
static int stay() {
    for (;;) pause();
    return 0;
}

static int leave() {
    node->close();
    return 0;
}

static int close_everywhere() {
    call_back([](const cg::event &) { node->close(); });
    std::vector<std::thread> threads;
    for (int i = 0; i < 4; ++i) threads.emplace_back([] { node->close(); });
    node->close();
    for (auto &thread : threads) thread.join();
    return 0;
}

static int forks() {
    for (int i = 0; i < 20; ++i) {
        const pid_t child = fork();
        MUST(child >= 0);
        MUST(child != 0 || sockets() == 0);
        // Destroys the static objects of the parent too.
        if (child == 0) std::exit(node->try_state().status() == GOSSIP_ERR_FORKED ? 0 : 71);
        int status = 0;
        MUST(waitpid(child, &status, 0) == child && status == 0);
    }
    return leave();
}

// Lowers a limit, and lifts it again at the end.
class limited {
public:
    limited(decltype(RLIMIT_AS) what, rlim_t limit) : what_(what) {
        MUST(getrlimit(what, &full_) == 0);
        rlimit little = full_;
        little.rlim_cur = limit;
        MUST(setrlimit(what, &little) == 0);
    }
    ~limited() { MUST(setrlimit(what_, &full_) == 0); }

private:
    decltype(RLIMIT_AS) what_;
    rlimit full_{};
};

static gossip_status status_of_opening() {
    return cg::node::try_open({{"cluster", "another"}, {"bind", "127.0.0.1:0"}}).status();
}

static int works_again() {
    open_another().close();
    call_back([](const cg::event &) {
        MUST(has_own_context());
        sem_post(&progress);
    });
    sem_wait(&progress);
    return leave();
}

static int no_descriptors() {
    {
        const limited few(RLIMIT_NOFILE, 3);
        MUST(status_of_opening() == GOSSIP_ERR_NO_RESOURCES);
        node->set("m", 1);
    }
    return works_again();
}

static int no_threads() {
    // The limit does not hold for root.
    MUST(geteuid() != 0 || setuid(65534) == 0);
    {
        const limited few(RLIMIT_NPROC, 1);
        MUST(status_of_opening() == GOSSIP_ERR_NO_RESOURCES);
        MUST(node->try_subscribe(everything, [](const cg::event &) noexcept {}).status() ==
             GOSSIP_ERR_NO_RESOURCES);
        node->set("m", 1);
    }
    return works_again();
}

static int no_memory() {
    constexpr std::size_t mib = 1 << 20;
    const cg::bytes value(8 * mib);
    unsigned long pages = 0;
    std::FILE *statm = std::fopen("/proc/self/statm", "r");
    MUST(statm != nullptr && std::fscanf(statm, "%lu", &pages) == 1);
    std::fclose(statm);
    {
        const limited little(RLIMIT_AS,
                             pages * static_cast<rlim_t>(sysconf(_SC_PAGESIZE)) + 96 * mib);
        gossip_status status = GOSSIP_OK;
        for (int i = 0; i < 20 && status == GOSSIP_OK; ++i)
            status = node->try_set("large-" + std::to_string(i), value).status();
        MUST(status == GOSSIP_ERR_NO_RESOURCES);
        node->set("m", 1);
    }
    return works_again();
}

static int exit_handlers() {
    static const closer last;
    std::exit(3);
}

static int exit_in_callback_closes() {
    static const closer last;
    call_back([](const cg::event &) { std::exit(3); });
    return stay();
}

static int exit_joins_reader() {
    // Its destructor waits for the thread.
    static const auto reader =
        std::async(std::launch::async, read_to_the_end, subscribed(*node, cg::event_kind::all));
    static const closer before_reader;
    return 3;
}

static int exit_on_signal() {
    for (;;) node->set("m", 1);
    return 0;
}

// An exception in either thread would abort the process.
static int exit_unnoticed() {
    other = new cg::node(open_another());
    std::thread(exit_on_signal).detach();
    std::thread([] { std::exit(3); }).detach();
    return node->wait_for_members(1000, cg::forever);
}

static int failing_callback() {
    const auto fails = [](const auto &) {
        sem_post(&progress);
        throw std::runtime_error("on purpose");
    };
    const auto subscription = node->subscribe(cg::filter().key("fails"), fails, fails);
    for (int i = 0; i < 3; ++i) {
        node->set("fails", i);
        sem_wait(&progress);
        sem_wait(&progress);
    }
    return works_again();
}

static int context() {
    fesetround(FE_UPWARD);
    return works_again();
}

static int closed_descriptors() {
    close_descriptors();
    MUST(end_of_wait(*node) == GOSSIP_ERR_FAILED);
    with_numbers_reused([] { node->close(); });
    open_beside(open_another(), "new");
    return 0;
}

static int odd_timeouts() {
    using std::chrono::milliseconds;
    for (const auto timeout : {milliseconds(0), milliseconds(-1), milliseconds::min()}) {
        MUST(!node->wait_for_members(1000, timeout));
        MUST(cg::queue::create().take(1, timeout).size() == 0);
    }
    MUST(node->wait_for_members(1, std::chrono::hours(1000000)));
    return 0;
}

// ---- situations with further nodes ----

static int interrupted_read() {
    static std::size_t taken;
    auto writer = open_another();
    feed = new cg::queue(subscribed(writer, cg::event_kind::entries));
    for (std::size_t i = 1; i <= 50; ++i) {
        const pthread_t thread = start([](void *) -> void * {
            for (;; pthread_testcancel())
                taken += feed->take(100, std::chrono::milliseconds(1)).size();
        });
        writer.set("k", 1);
        cancel(thread);
        taken += feed->take(100, {}).size();
        MUST(taken == i);
    }
    return 0;
}

static int interrupted_open() {
    static gossip_node raw;
    for (int i = 0; i < 20; ++i) {
        raw = {};
        cancel(start([](void *) -> void * {
            const auto opened = open_another();
            raw = opened.raw();
            for (;;) pause();
        }));
        MUST(gossip_close(raw) == GOSSIP_ERR_CLOSED);
    }
    return 0;
}

static int interrupted_close() {
    for (int i = 0; i < 20; ++i) {
        auto closing = open_another();
        other = &closing;
        cancel(start([](void *unused) { return other->close(), unused; }));
        MUST(closing.try_set("k", 1).status() == GOSSIP_ERR_CLOSED);
        closing.close();
    }
    return 0;
}

static int subscribe_at_close() {
    for (int i = 0; i < 40; ++i) {
        auto closing = open_another();
        for (int n = 0; n < 500; ++n) closing.set(std::to_string(n), n);
        std::thread subscriber([&] {
            sem_post(&progress);
            while (closing.try_subscribe(everything, [](const cg::event &) noexcept {})) {}
        });
        sem_wait(&progress);
        closing.kill();
        subscriber.join();
    }
    return 0;
}

static int hopeless_waits() {
    auto seed = open_another();
    auto leaves = open_beside(seed, "leaves");
    leaves.leave_nowait();
    MUST(end_of_wait(leaves) == GOSSIP_ERR_LEFT);
    auto banned = open_beside(seed, "banned");
    seed.ban("banned");
    MUST(end_of_wait(banned) == GOSSIP_ERR_BANNED);
    auto first = open_beside(seed, "twin");
    auto changes = subscribed(first, cg::event_kind::all);
    const auto second = open_beside(seed, "twin");
    MUST(end_of_wait(first) == GOSSIP_ERR_FAILED);
    read_to_the_end(std::move(changes));
    return 0;
}

static int slow_reader() {
    auto seed = open_another();
    auto slow = subscribed(seed, cg::event_kind::members);
    auto quick = subscribed(seed, cg::event_kind::member_left);
    for (const char *id : {"a", "b", "c"}) {
        open_beside(seed, id).close();
        quick.take(1, cg::forever);
    }
    seed.kill();
    auto counts = read_to_the_end(std::move(slow));
    MUST(counts[cg::event_kind::member_joined] == 3 && counts[cg::event_kind::member_left] == 3);
    return 0;
}

// Never destroyed, because a signal may end the process during the look-up.
static const auto &situations = *new std::map<std::string, int (*)()>{
    {"return", [] { return 3; }},
    {"exit", []() -> int { std::exit(3); }},
    {"exit-in-thread",
     [] {
         std::thread([] { std::exit(3); }).detach();
         return stay();
     }},
    {"exit-in-callback",
     [] {
         call_back([](const cg::event &) { std::exit(3); });
         return stay();
     }},
    {"exit-handlers", exit_handlers},
    {"open-at-exit",
     []() -> int {
         std::atexit([] {
             auto other = open_another();
             other.set("n", 1);
             other.close();
             node->close();
         });
         std::exit(3);
     }},
    {"quick-exit", []() -> int { std::quick_exit(3); }},
    {"uncaught", []() -> int { throw std::runtime_error("on purpose"); }},
    {"sigterm", stay},
    {"sigint", stay},
    {"close-everywhere", close_everywhere},
    {"fork", forks},
    {"no-descriptors", no_descriptors},
    {"no-threads", no_threads},
    {"no-memory", no_memory},
    {"immediate-exit", []() -> int { _exit(3); }},
    {"exit-in-callback-closes", exit_in_callback_closes},
    {"exit-joins-reader", exit_joins_reader},
    {"exit-unnoticed", exit_unnoticed},
    {"exit-on-signal", exit_on_signal},
    {"interrupted-read", interrupted_read},
    {"interrupted-open", interrupted_open},
    {"interrupted-close", interrupted_close},
    {"subscribe-at-close", subscribe_at_close},
    {"closed-descriptors", closed_descriptors},
    {"hopeless-waits", hopeless_waits},
    {"odd-timeouts", odd_timeouts},
    {"slow-reader", slow_reader},
    {"context", context},
    {"failing-callback", failing_callback},
};

int main(int argc, char **argv) {
    MUST(argc == 3 && sem_init(&progress, 0, 0) == 0);
    const std::string situation = argv[1];
    if (situation == "exit-handlers") static const closer first;
    if (situation == "exit-unnoticed") std::atexit([] { open_beside(*other, "late"); });
    if (situation == "exit-on-signal") signal(SIGTERM, exit_in_handler);
    if (situation == "scope-ends") {
        auto owned = cg::node::open_text(argv[2]);
        MUST(owned.wait_for_members(2, cg::forever));
        return 3;
    }
    node = new cg::node(cg::node::open_text(argv[2]));
    queue = new cg::queue(cg::queue::create());
    MUST(node->wait_for_members(2, cg::forever));
    // These two start the thread for callbacks themselves.
    if (situation != "no-threads" && situation != "context") call_back([](const cg::event &) {});
    start_threads();
    std::puts("ready");
    std::fflush(stdout);
    return situations.at(situation)();
}
