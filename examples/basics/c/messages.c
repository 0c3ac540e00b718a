/* Sends a message to all replicas, and prints the messages that arrive. */
#include "service.h"

#include <string.h>

static void on_news(void *user, const gossip_event *event) {
    (void)user;
    const gossip_entry *message = gossip_event_entry(event);
    if (!message) return;
    const char *sender = gossip_entry_member(message, NULL);
    size_t len = 0;
    const char *text = gossip_entry_text(message, &len);
    if (gossip_entry_gap(message))
        puts("some messages were lost");
    else if (text)
        printf("%s says %.*s\n", sender, (int)len, text);
    else
        fprintf(stderr, "news from %s must be a string\n", sender);
}

static gossip_status start(struct service *service) {
    const char *text = service->data;
    gossip_sub listener;
    gossip_status status = gossip_listen(service->node, "news", GOSSIP_NUL, 0, on_news, NULL, NULL,
                                         &listener, NULL, 0);
    if (!status) status = service_wait_listening(service);
    if (status) return status;
    return gossip_send(service->node, NULL, "news", GOSSIP_NUL, GOSSIP_VALUE_TEXT, NULL, text,
                       strlen(text), 0, NULL, NULL, 0);
}

int main(int argc, char **argv) {
    if (argc != 2) return service_fail("usage: messages TEXT");
    return service_run(start, argv[1]);
}
