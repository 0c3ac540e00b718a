// Links the library, and runs a Python script whose binding loads another copy of it.
#include <cluster_gossip.h>

#include <cstdio>

// Declared here, so that the linter needs no Python.h.
extern "C" void Py_Initialize();
extern "C" int PyRun_SimpleString(const char *);

int main() {
    gossip_node node;
    gossip_entries *found = nullptr;
    if (gossip_open_text("cluster=host\nbind=127.0.0.1:0", &node, nullptr, 0) != GOSSIP_OK ||
        gossip_set_int(node, "load", GOSSIP_NUL, 1, nullptr, 0) != GOSSIP_OK)
        return 1;
    Py_Initialize();
    // Both nodes are the first of their copy, so they have the same handle.
    const char *script = "import cluster_gossip\n"
                         "with cluster_gossip.Node(cluster='script', bind='127.0.0.1:0') as node:\n"
                         "    node.set('load', 1)\n"
                         "    node.delete('load')\n"
                         "    print('the script has', len(node.get('load')), flush=True)\n";
    if (PyRun_SimpleString(script) != 0) return 1;
    if (gossip_get_own(node, "load", GOSSIP_NUL, &found) != GOSSIP_OK) return 1;
    std::printf("the host has %zu\n", gossip_entries_len(found));
    gossip_entries_free(found);
    return gossip_close(node);
}
