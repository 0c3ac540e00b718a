/* Reads a feature flag, and reacts when it changes. */
#include "service.h"

/* A local read. It returns 0 if the flag is missing or is not a boolean. */
static int32_t is_on(gossip_node node, const char *key) {
    gossip_entries *found = NULL;
    int32_t value = 0;
    if (gossip_get(node, NULL, key, GOSSIP_NUL, GOSSIP_GET_SHARED, &found)) return 0;
    const gossip_entry *entry = gossip_entries_at(found, 0);
    if (entry && gossip_entry_bool(entry, &value))
        gossip_shared_reject(node, key, GOSSIP_NUL, gossip_entry_seq(entry), "a boolean",
                             GOSSIP_NUL);
    gossip_entries_free(found);
    return value;
}

static void show(void *user, const gossip_event *event) {
    const struct service *service = user;
    if (gossip_event_entry(event))
        printf("checkout is %s\n", is_on(service->node, "flags/checkout") ? "on" : "off");
}

static gossip_status start(struct service *service) {
    const uint8_t off = 0;
    gossip_sub view;
    /* A default never overwrites an operator's change. */
    gossip_status status =
        gossip_share_plain(service->node, "flags/checkout", GOSSIP_NUL, GOSSIP_VALUE_BOOL, &off,
                           sizeof off, 0, GOSSIP_SHARE_DEFAULT, NULL, NULL, 0);
    if (!status) status = gossip_wait_synced(service->node, -1); /* until then, reads fail */
    if (status) return status;
    return gossip_subscribe(service->node, GOSSIP_EVENT_ENTRY_CHANGED, NULL, "flags/", GOSSIP_NUL,
                            GOSSIP_SUB_SHARED | GOSSIP_SUB_PREFIX | GOSSIP_SUB_VIEW, show, service,
                            NULL, &view);
}

int main(void) { return service_run(start, NULL); }
