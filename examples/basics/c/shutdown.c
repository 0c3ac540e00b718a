/* Saves orders to a file, and finishes the accepted orders before it exits. */
#include "service.h"

#include <string.h>
#include <time.h>

/* Returns NULL on success, or the reason for the failure. */
static const char *save(FILE *file, const gossip_entry *request) {
    size_t len = 0;
    const char *order = gossip_entry_text(request, &len);
    if (!order) return "an order must be a string";
    printf("saving %.*s\n", (int)len, order);
    nanosleep(&(struct timespec){.tv_nsec = 200000000}, NULL); /* simulates slow work */
    if (fprintf(file, "%.*s\n", (int)len, order) < 0 || fflush(file))
        return "cannot write the order";
    return NULL;
}

static void on_order(void *user, const gossip_event *event) {
    const struct service *service = user;
    const gossip_entry *request = gossip_event_entry(event);
    if (!request || gossip_entry_gap(request)) return;
    const uint64_t id = gossip_entry_seq(request);
    const char *failure = save(service->data, request);
    if (failure)
        gossip_reply_error(service->node, id, failure, strlen(failure), NULL, 0);
    else
        gossip_reply(service->node, id, GOSSIP_VALUE_TEXT, NULL, "saved", strlen("saved"), NULL, 0);
}

static gossip_status start(struct service *service) {
    gossip_sub handler;
    const gossip_status status =
        gossip_listen(service->node, "orders", GOSSIP_NUL, GOSSIP_SUB_REPLIES, on_order, service,
                      NULL, &handler, NULL, 0);
    if (!status) puts("ready");
    return status;
}

int main(int argc, char **argv) {
    if (argc != 2) return service_fail("usage: shutdown FILE");
    FILE *file = fopen(argv[1], "a");
    if (!file) {
        perror(argv[1]);
        return 1;
    }
    /* The node closes first, because it waits for the handler, which still needs the file. */
    const int status = service_run(start, file);
    if (fclose(file)) return service_fail("cannot close the file");
    puts("stopped");
    return status;
}
