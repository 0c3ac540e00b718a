/* Answers requests, and sends a request to any one replica. */
#include "service.h"

#include <inttypes.h>
#include <string.h>

static void square(void *user, const gossip_event *event) {
    const struct service *service = user;
    const gossip_entry *request = gossip_event_entry(event);
    if (!request || gossip_entry_gap(request)) return;
    const uint64_t id = gossip_entry_seq(request);
    int64_t number = 0;
    if (gossip_entry_int(request, &number) || number < INT32_MIN || number > INT32_MAX) {
        const char *reason = "expected a 32-bit integer"; /* the caller gets this text */
        gossip_reply_error(service->node, id, reason, strlen(reason), NULL, 0);
        return;
    }
    const int64_t result = number * number;
    gossip_reply(service->node, id, GOSSIP_VALUE_INT, NULL, &result, sizeof result, NULL, 0);
}

static void ask(gossip_node node, int64_t number) {
    char err[GOSSIP_ERRBUF];
    gossip_entries *replies = NULL;
    if (gossip_request(node, NULL, "square", GOSSIP_NUL, GOSSIP_VALUE_INT, NULL, &number,
                       sizeof number, 0, 5000, &replies, err, sizeof err)) {
        fprintf(stderr, "the request failed: %s\n", err);
        return;
    }
    const gossip_entry *reply = gossip_entries_at(replies, 0);
    int64_t result = 0;
    if (gossip_entry_int(reply, &result))
        fprintf(stderr, "the request failed: the reply is not an integer\n");
    else
        printf("%s replied %" PRId64 "\n", gossip_entry_member(reply, NULL), result);
    gossip_entries_free(replies);
}

static gossip_status start(struct service *service) {
    gossip_sub handler;
    gossip_status status = gossip_listen(service->node, "square", GOSSIP_NUL, GOSSIP_SUB_REPLIES,
                                         square, service, NULL, &handler, NULL, 0);
    if (!status) status = service_wait_listening(service);
    if (!status) ask(service->node, 7);
    return status;
}

int main(void) { return service_run(start, NULL); }
