// Reads a feature flag, and reacts when it changes.
#include "service.hpp"

namespace cg = cluster_gossip;

int main() {
    return service::run([](cg::node &node) {
        node.share_default("flags/checkout", false);  // never overwrites an operator's change
        cg::view_handlers handlers;
        handlers.added = handlers.changed = handlers.removed = [&node](const cg::event &) {
            // A local read. It returns the default if the flag is missing.
            const bool is_on = node.shared_value("flags/checkout", false);
            std::cout << (is_on ? "checkout is on\n" : "checkout is off\n");
        };
        return node.view_shared("flags/", cg::filter::prefix, handlers);
    });
}
