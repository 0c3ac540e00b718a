// Appends a report to a file every second, on only one replica. See README.md.
#include <cluster_gossip.hpp>

#include <csignal>
#include <fstream>
#include <iostream>
#include <thread>

namespace cg = cluster_gossip;

namespace {

constexpr std::chrono::seconds interval{1};

// Follows the wall clock, so that a new leader keeps the schedule.
cg::milliseconds until_next_run() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::ceil<cg::milliseconds>(interval - now % interval);
}

void schedule(const cg::node &node, const cg::leadership &lead, const std::string &path) {
    while (!lead.wait_end(until_next_run())) {
        if (node.shared_value("reports/paused", false)) continue;
        std::ofstream file(path, std::ios::app);
        file << "report in term " << lead.term() << '\n';
        if (!file.flush()) throw std::runtime_error("cannot write to " + path);
    }
}

sigset_t block_signals() {
    struct sigaction hangup {};
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigaction(SIGHUP, nullptr, &hangup);
    if (hangup.sa_handler != SIG_IGN) sigaddset(&signals, SIGHUP);  // ignored under nohup
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    return signals;
}

}  // namespace

int main(int argc, char **argv) try {
    if (argc != 2) throw std::invalid_argument("usage: cron FILE");
    const sigset_t signals = block_signals();
    auto node = cg::node::open(cg::config::create().read_env());
    const auto warnings =
        node.subscribe(cg::filter(cg::event_kind::warning),
                       [](const cg::event &event) noexcept { std::cerr << event.text() << '\n'; });

    cg::job_options options;
    options.retry = true;
    const auto job = std::make_shared<cg::leader_job>(node.leader_job("reports", options));
    std::thread([job, signals] {
        int which = 0;
        sigwait(&signals, &which);
        job->stop();
    }).detach();

    job->run([&](const cg::leadership &lead) { schedule(node, lead, argv[1]); });
    node.close();
} catch (const std::exception &error) {
    std::cerr << error.what() << '\n';
    return 1;
}
