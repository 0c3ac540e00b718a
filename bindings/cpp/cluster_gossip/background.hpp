// Cluster Gossip for C++17: the thread of a health check or schedule. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_BACKGROUND_HPP
#define CLUSTER_GOSSIP_BACKGROUND_HPP

#include "cluster_gossip/leader.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {
namespace detail {

/// A watch, and the thread that serves it until `stop` is called. The destructor waits for the
/// thread, because its function may refer to the caller's variables.
struct background {
    std::shared_ptr<watch> served;
    gossip_status (*stop)(gossip_watch);
    std::unique_ptr<std::thread> thread{};
    ~background() {
        // NOLINTNEXTLINE(bugprone-unused-return-value): the parent's thread cannot be joined
        if (stop(served->get()) == GOSSIP_ERR_FORKED) static_cast<void>(thread.release());
        if (!thread) return;
        thread->get_id() == std::this_thread::get_id() ? thread->detach() : thread->join();
    }
};

/// Calls a function, and returns the text of its exception, if it throws.
template <class F>
std::optional<std::string> catching(F function) {
#if CLUSTER_GOSSIP_EXCEPTIONS
    try {
        function();
    } catch (...) {
        // Thread cancellation unwinds without a C++ exception, and must not be stopped.
        if (!std::current_exception()) throw;
        return text_of(std::current_exception());
    }
#else
    function();
#endif
    return std::nullopt;
}

}  // namespace detail
}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
