// Cluster Gossip for C++17: endpoints that are published while they are healthy. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_SERVICES_HPP
#define CLUSTER_GOSSIP_SERVICES_HPP

#include "cluster_gossip/background.hpp"
#include "cluster_gossip/discovery.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Returns whether the application can serve requests. An exception counts as false.
using health_check = std::function<bool()>;

/// Options of node::register_service.
struct service_options {
    bool probe = true;  ///< publish the endpoint once it accepts a connection; turn off behind NAT
};

/// An endpoint that this node publishes; made by node::register_service. The destructor closes it.
class [[nodiscard]] registration {
public:
    /// Withdraws the endpoint, and waits up to 1 s until clients have stopped using it, so close
    /// its server afterwards. Also waits for a running health check. Not thread-safe.
    void close() noexcept { it_.reset(); }

private:
    template <class N>
    friend class serving;
    registration(gossip_watch raw, health_check check)
        : it_(new detail::background{std::make_shared<detail::watch>(raw),
                                     CLUSTER_GOSSIP_C(gossip_service_withdraw)}) {
        if (check) it_->thread = std::make_unique<std::thread>(run, it_->served, std::move(check));
    }

    static void run(const std::shared_ptr<detail::watch> &of, const health_check &check) {
        while (detail::c::gossip_service_report(of->get(), bytes_view(failure_of(check))) &&
               gossip_watch_wait(of->get(), 0, GOSSIP_CHECK_INTERVAL_MS, nullptr, nullptr, 0) ==
                   GOSSIP_ERR_TIMEOUT) {
        }
    }

    /// Empty for a success.
    static std::string failure_of(const health_check &check) {
        std::string failure;
        const auto thrown = detail::catching([&] {
            if (!check()) failure = "the check returned false";
        });
        return thrown.value_or(failure);
    }

    std::unique_ptr<detail::background> it_;
};

/// Methods of node about services. N is node.
template <class N>
class serving {
public:
    /// Publishes an endpoint under a service name for as long as it is healthy, and the result
    /// exists. The endpoint is a URL, "host:port" or any other line of text. An empty host, as in
    /// "http://:8080", stands for this node's address.
    ///
    /// `check` runs every 2 s on a thread of its own, and cannot be canceled. The endpoint is
    /// withdrawn while there has been no success for 10 s. Without a check, a program that hangs
    /// stays in service discovery.
    result<registration> try_register_service(std::string_view name, std::string_view endpoint,
                                              health_check check = nullptr,
                                              service_options how = {}) {
        const auto flags =
            (check ? GOSSIP_SERVICE_CHECKED : 0U) | (how.probe ? 0U : GOSSIP_SERVICE_NO_PROBE);
        const auto made = detail::c::gossip_service_register(self(), name, endpoint, flags);
        if (!made) return made.error();
        return registration(*made, std::move(check));
    }
    /// Returns the named service, which need not have an endpoint yet. Only its methods can fail.
    cluster_gossip::service service(std::string_view name) const { return {self(), name}; }
    /// Begins an orderly shutdown. Call it after SIGTERM, before you close your servers, but not in
    /// a signal handler. Withdraws all endpoints, and waits up to 1 s until clients have stopped
    /// using them. Also stops all jobs without waiting. The node stays usable until it is closed.
    result<void> try_withdraw() { return detail::c::gossip_withdraw(self()); }

#define CLUSTER_GOSSIP_THROWING_SERVING
#include "cluster_gossip/throwing.hpp"

private:
    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
