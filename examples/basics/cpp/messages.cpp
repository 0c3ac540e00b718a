// Sends a message to all replicas, and prints the messages that arrive.
#include "service.hpp"

namespace cg = cluster_gossip;

static void on_news(const cg::entry &message) {
    if (message.gap()) {
        std::cout << "some messages were lost\n";
        return;
    }
    const auto text = message.as<std::string_view>();
    std::cout << message.member() << " says " << text << '\n';
}

int main(int argc, char **argv) {
    if (argc != 2) return service::fail("usage: messages TEXT");
    return service::run([&](cg::node &node) {
        // An exception is logged, and the listener continues.
        auto listener = node.on_message("news", {}, on_news, service::log_error);
        node.send(cg::send_to::all(), "news", argv[1]);
        return listener;
    });
}
