// Publishes this replica's region, and follows the regions of all replicas.
#include "service.hpp"

namespace cg = cluster_gossip;

static void on_region(const cg::event &event) {
    if (const auto entry = event.entry()) {
        const auto region = entry->as<std::string_view>();
        std::cout << entry->member() << " runs in " << region << '\n';
    }
}

static void on_removed(const cg::event &event) {
    if (const auto entry = event.entry()) std::cout << entry->member() << " is gone\n";
}

int main(int argc, char **argv) {
    if (argc != 2) return service::fail("usage: state REGION");
    return service::run([&](cg::node &node) {
        node.set("region", argv[1]);  // disappears when this process does
        cg::view_handlers handlers;
        handlers.added = handlers.changed = on_region;
        handlers.removed = on_removed;
        return node.view("region", handlers);
    });
}
