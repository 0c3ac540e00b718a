// Publishes this replica's URL, and follows the URLs of all replicas.
#include "service.hpp"

namespace cg = cluster_gossip;

static void on_endpoint(const cg::event &event) {
    if (const auto entry = event.entry()) {
        const auto url = entry->as<std::string_view>();
        std::cout << entry->member() << " serves orders at " << url << '\n';
    }
}

static void on_removed(const cg::event &event) {
    if (const auto entry = event.entry()) std::cout << entry->member() << " is gone\n";
}

int main(int argc, char **argv) {
    if (argc != 2) return service::fail("usage: state URL");
    return service::run([&](cg::node &node) {
        node.set("service:orders", argv[1]);  // disappears when this process does
        cg::view_handlers handlers;
        handlers.added = handlers.changed = on_endpoint;
        handlers.removed = on_removed;
        handlers.on_error = service::log_error;  // the view continues after an exception
        return node.view("service:orders", handlers);
    });
}
