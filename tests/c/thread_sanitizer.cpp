// Correct uses of callbacks, for which ThreadSanitizer must report no race.
#include <future>

#include "cluster_gossip.hpp"

namespace cg = cluster_gossip;

int main() {
    auto node = cg::node::open({{"bind", "127.0.0.1:0"}});
    for (int round = 0; round <= 20; ++round) {
        std::promise<void> called;
        std::string seen;
        auto record = [&, text = std::string(100, 'x')](const cg::event &) noexcept {
            if (seen.empty()) called.set_value();
            seen = text;
        };
        auto changes = node.subscribe(cg::filter().key("k"), record);
        node.set("k", round);
        called.get_future().wait();
        round < 20 ? changes.unsubscribe() : node.close();
        if (seen.empty()) return 1;
    }
}
