// Appends a report to a file every second, on only one replica. See README.md.
#include <cluster_gossip.hpp>

#include <chrono>
#include <csignal>
#include <fstream>
#include <iostream>

namespace cg = cluster_gossip;

namespace {

void report(const std::string &path, const cg::scheduled_run &run) {
    const auto since = std::chrono::system_clock::to_time_t(run.since);
    const auto slot = std::chrono::system_clock::to_time_t(run.slot);
    std::ofstream file(path, std::ios::app);
    file << "report from " << since << " to " << slot << " in term " << run.lead.term() << '\n';
    if (!file.flush()) throw std::runtime_error("cannot write to " + path);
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
    auto node = cg::node::join("default");
    const auto job =
        node.schedule("reports", "1s", [&](const cg::scheduled_run &run) { report(argv[1], run); });
    int which = 0;
    sigwait(&signals, &which);
    node.close();  // waits for a running report
} catch (const std::exception &error) {
    std::cerr << error.what() << '\n';
    return 1;
}
