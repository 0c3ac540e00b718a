// Saves orders to a file, and finishes the accepted orders before it exits.
#include "service.hpp"

#include <fstream>

namespace cg = cluster_gossip;

static std::string save(std::ofstream &file, const cg::entry &request) {
    const auto order = request.as<std::string_view>();
    std::cout << "saving " << order << '\n';
    std::this_thread::sleep_for(std::chrono::milliseconds(200));  // simulates slow work
    file.clear();  // a stream ignores all writes after a failure
    file << order << '\n';
    if (!file.flush()) throw std::runtime_error("cannot write the order");
    return "saved";
}

int main(int argc, char **argv) {
    if (argc != 2) return service::fail("usage: shutdown FILE");
    std::ofstream file(argv[1], std::ios::app);
    if (!file) return service::fail(std::string("cannot open ") + argv[1]);

    // The node closes first, because it waits for the handler, which still needs the file.
    const int status = service::run([&](cg::node &node) {
        auto handler = node.on_request(
            "orders", [&file](const cg::entry &request) { return save(file, request); });
        std::cout << "ready\n";
        return handler;
    });
    std::cout << "stopped\n";
    return status;
}
