/* Publishes this replica's region, and follows the regions of all replicas. */
#include "service.h"

#include <string.h>

static void on_change(void *user, const gossip_event *event) {
    (void)user;
    const gossip_entry *entry = gossip_event_entry(event);
    if (!entry) return;
    const char *member = gossip_entry_member(entry, NULL);
    size_t len = 0;
    const char *region = gossip_entry_text(entry, &len);
    if (gossip_event_kind(event) == GOSSIP_EVENT_ENTRY_DELETED)
        printf("%s is gone\n", member);
    else if (region)
        printf("%s runs in %.*s\n", member, (int)len, region);
    else
        fprintf(stderr, "the region of %s must be a string\n", member);
}

static gossip_status start(struct service *service) {
    const char *key = "region";
    const char *region = service->data;
    gossip_sub view;
    /* The entry disappears when this process does. */
    const gossip_status status =
        gossip_set_text(service->node, key, GOSSIP_NUL, region, strlen(region), NULL, 0);
    if (status) return status;
    return gossip_subscribe(service->node, GOSSIP_EVENT_ENTRY_CHANGED, NULL, key, GOSSIP_NUL,
                            GOSSIP_SUB_VIEW, on_change, NULL, NULL, &view);
}

int main(int argc, char **argv) {
    if (argc != 2) return service_fail("usage: state REGION");
    return service_run(start, argv[1]);
}
