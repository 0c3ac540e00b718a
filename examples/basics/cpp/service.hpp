// Runs a node until a signal stops the process.
#pragma once

#include <cluster_gossip.hpp>

#include <csignal>
#include <iostream>
#include <thread>

namespace service {

namespace cg = cluster_gossip;

inline void log_error(const std::exception_ptr &thrown) noexcept {
    try {
        std::rethrow_exception(thrown);
    } catch (const std::exception &error) {
        std::cerr << error.what() << '\n';
    } catch (...) {
        std::cerr << "unknown exception\n";
    }
}

inline int fail(std::string_view message) {
    std::cerr << message << '\n';
    return 1;
}

inline sigset_t block_signals() {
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

// Joins, and calls `start`. After a signal, lets the handlers finish, closes the node, and
// returns the exit status. Call it before you start any thread, so that all threads block signals.
//
// `start` returns its subscriptions, because a subscription ends with its object.
template <class Start>
int run(Start start) try {
    std::cout << std::unitbuf;
    auto node = cg::node::join("default");
    const sigset_t signals = block_signals();
    // On its own thread, so that a signal also interrupts a wait in `start`.
    std::thread leaver([&] {
        int which = 0;
        sigwait(&signals, &which);
        if (const auto left = node.try_leave(cg::forever); !left) fail(left.error().what());
    });

    int status = 0;
    std::optional<decltype(start(node))> subscriptions;
    try {
        subscriptions.emplace(start(node));
    } catch (const cg::error &error) {
        if (error.status() != GOSSIP_ERR_LEFT) status = fail(error.what());
    } catch (const std::exception &error) {
        status = fail(error.what());
    }
    if (status != 0) pthread_kill(leaver.native_handle(), SIGINT);
    leaver.join();
    node.close();
    return status;
} catch (const std::exception &error) {
    return fail(error.what());
}

}  // namespace service
