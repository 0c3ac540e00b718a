/* Reads a feature flag, and reacts when it changes. */
#include "service.h"

static void show(void *user, const gossip_event *event) {
    const struct service *service = user;
    int32_t on = 0; /* the default, if the flag is missing */
    if (!gossip_event_entry(event)) return;
    gossip_shared_bool(service->node, "flags/checkout", GOSSIP_NUL, &on); /* a local read */
    printf("checkout is %s\n", on ? "on" : "off");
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
