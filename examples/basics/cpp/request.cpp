// Answers requests, and sends a request to any one replica.
#include "service.hpp"

namespace cg = cluster_gossip;

static std::int64_t square(const cg::entry &request) {
    // An exception fails this request, and the caller gets its text.
    const std::int64_t number = request.as<std::int32_t>();
    return number * number;
}

static void ask(cg::node &node) try {
    const auto reply = node.request(cg::send_to::any(), "square", 7, std::chrono::seconds(5));
    const auto result = reply.as<std::int64_t>();
    std::cout << reply.member() << " replied " << result << '\n';
} catch (const cg::error &error) {
    std::cerr << "the request failed: " << error.what() << '\n';
}

int main() {
    return service::run([](cg::node &node) {
        auto handler = node.on_request("square", square);
        ask(node);
        return handler;
    });
}
