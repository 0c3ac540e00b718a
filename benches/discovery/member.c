// A member for run.py: member SETTINGS MEMBERS
//
// Prints "open" when its node is open, and "whole" when it knows all members. Then it serves the
// others until a signal ends it, without leaving.

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster_gossip.h"

enum { ERROR_SIZE = 512 };

// gossip_wait_for_members would also wait for the initial sync, which is not part of discovery.
static gossip_status wait_until_listed(gossip_node node, size_t members) {
    gossip_status status = GOSSIP_OK;
    gossip_topology *topology = nullptr;
    while (status == GOSSIP_OK && (status = gossip_topology_get(node, &topology)) == GOSSIP_OK) {
        size_t listed = gossip_members_len(gossip_topology_members(topology));
        uint64_t version = gossip_topology_version(topology);
        gossip_topology_free(topology);
        if (listed >= members) {
            break;
        }
        status = gossip_wait_topology(node, version, -1);
    }
    return status;
}

int main(int count, char **arguments) {
    gossip_node node = {0};
    char error[ERROR_SIZE] = "usage: member SETTINGS MEMBERS";
    if (count != 3 || gossip_open_text(arguments[1], &node, error, sizeof error) != GOSSIP_OK) {
        fprintf(stderr, "member: %s\n", error);
        return 1;
    }
    puts("open");
    fflush(stdout);
    if (wait_until_listed(node, strtoul(arguments[2], NULL, 10)) != GOSSIP_OK) {
        return 1;
    }
    puts("whole");
    fflush(stdout);
    pause();
    return 0;
}
