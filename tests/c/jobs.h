/* What the tests of owners, leaders and shared values have in common. */
#ifndef JOBS_H
#define JOBS_H

#include "check.h"

/* Checks that a call fails with this status, and that `message` names the reason. */
#define CHECK_REFUSED(call, status, words)       \
    do {                                         \
        CHECK_STATUS(call, status);              \
        CHECK(strstr(message, (words)) != NULL); \
    } while (0)

/* Checks that a condition becomes true. */
#define CHECK_SOON(condition)                                           \
    do {                                                                \
        const int check_in_time = UNTIL(condition);                     \
        if (!check_in_time) check_fail(__FILE__, __LINE__, #condition); \
        CHECK_STILL();                                                  \
    } while (0)

/* Opens a node with more lines of settings. Its id is 0 if it does not open. */
static inline gossip_node open_with(const char *id, const char *more) {
    char settings[512];
    gossip_node node = {0};
    snprintf(settings, sizeof settings, "cluster=jobs\nbind=127.0.0.1:0\nid=%s\n%s", id, more);
    if (gossip_open_text(settings, &node, NULL, 0) != GOSSIP_OK)
        check_fail(__FILE__, __LINE__, settings);
    return node;
}

/* Opens a node in the cluster of `first`, and waits until it is synced. */
static inline gossip_node join_with(gossip_node first, const char *id, const char *more) {
    char address[128], settings[256];
    address_of(first, address, sizeof address);
    snprintf(settings, sizeof settings, "seeds=%s\n%s", address, more);
    const gossip_node node = open_with(id, settings);
    if (gossip_wait_synced(node, PATIENCE_MS) != GOSSIP_OK) check_fail(__FILE__, __LINE__, id);
    return node;
}

/* Opens a node that never gets synced: its seed, written to *seed, is of another cluster. */
static inline gossip_node open_unsynced(gossip_node *seed) {
    *seed = open_node("another", NULL, NULL);
    return join_node(*seed, "jobs", "waiting");
}

/* Frees a list, and returns its ids with blanks between. Valid until the next call. */
static inline const char *ids_of(gossip_members *list) {
    static char ids[256];
    ids[0] = '\0';
    for (size_t i = 0; i < gossip_members_len(list); ++i) {
        const size_t used = strlen(ids);
        snprintf(ids + used, sizeof ids - used, "%s%s", i != 0 ? " " : "",
                 gossip_member_id(gossip_members_at(list, i), NULL));
    }
    gossip_members_free(list);
    return ids;
}

/* Waits for the next event. 1 if it has this kind and code. */
static inline int next_is(gossip_queue queue, uint32_t kind, int32_t code) {
    gossip_events *events = NULL;
    if (gossip_queue_take(queue, 1, PATIENCE_MS, &events) != GOSSIP_OK) return 0;
    const gossip_event *event = gossip_events_at(events, 0);
    const int same = gossip_event_kind(event) == kind && gossip_event_code(event) == code;
    gossip_events_free(events);
    return same;
}

#endif
