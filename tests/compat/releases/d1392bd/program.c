/* A program that calls every function which this release has added. Never edit. */
#include <cluster_gossip.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IS(x)                                                            \
    do {                                                                 \
        if (!(x)) {                                                      \
            printf("error: program.c:%d: %s (%s)\n", __LINE__, #x, err); \
            exit(1);                                                     \
        }                                                                \
    } while (0)
#define OK(x) IS((x) == GOSSIP_OK)
#define K(key) key, GOSSIP_NUL
#define TEXT(text) GOSSIP_VALUE_TEXT, NULL, text, sizeof(text) - 1
#define E err, sizeof err
#define WAIT 60000
#define SECRET "0123456789abcdef0123456789abcdef"

/* The program is short, so it frees no list and no batch. */
static char err[GOSSIP_ERRBUF];
static gossip_node a, b;

static int has_text(const gossip_entry *entry, const char *wanted) {
    size_t len = 0;
    const char *text = gossip_entry_text(entry, &len);
    return text && len == strlen(wanted) && !memcmp(text, wanted, len);
}

static void await(gossip_node node, int32_t wait) {
    gossip_watch watch;
    OK(gossip_watch_node(node, wait, 0, NULL, &watch, E));
    OK(gossip_watch_wait(watch, 0, WAIT, NULL, E));
    gossip_watch_free(watch);
}

static const gossip_entry *take(gossip_queue queue, int32_t timeout_ms) {
    gossip_events *batch;
    OK(gossip_queue_take(queue, 1, timeout_ms, &batch));
    IS(gossip_event_kind(gossip_events_at(batch, 0)) == GOSSIP_EVENT_MESSAGE);
    return gossip_event_entry(gossip_events_at(batch, 0));
}

static void open_nodes(void) {
    gossip_config config;
    gossip_node again;
    gossip_members *self;
    char settings[256];
    OK(gossip_config_new(&config));
    OK(gossip_config_set(config, "id", "a", E));
    OK(gossip_config_set(config, "bind", "127.0.0.1:0", E));
    OK(gossip_config_set(config, "secret", SECRET, E));
    OK(gossip_config_set(config, "message_grace", "90s", E));
    OK(gossip_open_once(config, "main", &a, E));
    OK(gossip_open_once(config, "main", &again, E));
    IS(again.id == a.id);
    OK(gossip_self(a, &self));
    IS(snprintf(settings, sizeof settings, "id=b\nbind=127.0.0.1:0\nsecret=%s\nseeds=%s", SECRET,
                gossip_member_address(gossip_members_at(self, 0), NULL)) > 0);
    OK(gossip_open_text(settings, &b, E));
    OK(gossip_wait_synced(b, WAIT));
    OK(gossip_wait_for_members(a, 2, WAIT));
}

static void messages(gossip_queue queue) {
    gossip_table *table;
    size_t receivers = 0;
    do OK(gossip_send_by_key(a, K("user-7"), K("work"), TEXT("keyed"), 0, &receivers, E));
    while (receivers == 0);
    IS(has_text(take(queue, WAIT), "keyed"));
    OK(gossip_send_by_key(b, K("user-7"), K("work"), TEXT("x"), GOSSIP_SEND_NO_SELF, &receivers,
                          E));
    IS(receivers == 0);

    OK(gossip_listeners_with_grace(a, K("work"), &table, E));
    IS(gossip_table_len(table) == 1 && !strcmp(gossip_table_text(table, 0, 1, NULL), "b"));
    OK(gossip_send(a, "b", K("work"), TEXT("named"), GOSSIP_SEND_WITH_GRACE, &receivers, E));
    await(a, GOSSIP_WAIT_DELIVERED);
    IS(receivers == 1 && has_text(take(queue, WAIT), "named"));
}

static void requests(gossip_queue queue) {
    gossip_entries *reply;
    gossip_watch watch;
    OK(gossip_queue_set_reader(queue, GOSSIP_READER_SERVING));
    OK(gossip_queue_set_reader(queue, GOSSIP_READER_TRACKED));
    OK(gossip_watch_request_by_key(a, K("user-7"), K("work"), TEXT("ping"), 0, WAIT, &watch, E));
    const uint64_t request = gossip_entry_seq(take(queue, WAIT));
    OK(gossip_queue_begin(queue, request));
    OK(gossip_reply(b, request, TEXT("pong"), E));
    OK(gossip_queue_finish(queue));
    OK(gossip_watch_wait(watch, 0, WAIT, NULL, E));
    OK(gossip_watch_reply(watch, &reply, E));
    IS(has_text(gossip_entries_at(reply, 0), "pong"));
    gossip_watch_free(watch);

    OK(gossip_queue_set_reader(queue, GOSSIP_READER_PLAIN));
    IS(gossip_request_by_key(a, K("user-7"), K("work"), TEXT("ignored"), 0, 20, &reply, E) ==
       GOSSIP_ERR_TIMEOUT);
    IS(gossip_request_by_key(a, K("user-7"), K("unused"), TEXT("x"), 0, WAIT, &reply, E) ==
       GOSSIP_ERR_NOT_FOUND);
}

static void rejected_value(void) {
    gossip_queue warnings;
    gossip_sub sub;
    gossip_entries *list;
    gossip_events *batch;
    OK(gossip_queue_new(0, &warnings));
    OK(gossip_subscribe_queue(a, GOSSIP_EVENT_WARNING, NULL, NULL, 0, 0, warnings, 0, &sub));
    OK(gossip_share_plain(a, K("port"), GOSSIP_VALUE_TEXT, "http", 4, 0, 0, NULL, E));
    OK(gossip_get(a, NULL, K("port"), GOSSIP_GET_SHARED, &list));
    const uint64_t seq = gossip_entry_seq(gossip_entries_at(list, 0));
    OK(gossip_shared_reject(a, K("port"), seq, K("a port number")));
    do OK(gossip_queue_take(warnings, 1, WAIT, &batch));
    while (!strstr(gossip_event_text(gossip_events_at(batch, 0), NULL), "a port number"));
}

static void retried_job(void) {
    gossip_watch job;
    uint64_t term = 0;
    int32_t goes_on = 0;
    OK(gossip_watch_job(a, K("cron"), 0, 0, 0, GOSSIP_JOB_RETRY, &job, E));
    OK(gossip_term_wait(job, 0, WAIT, &term, E));
    IS(!gossip_term_failed(job, term, "disk full", 9, &goes_on) && goes_on == 1);
    OK(gossip_term_done(job, term));
    gossip_watch_free(job);
}

int main(void) {
    gossip_queue queue;
    gossip_sub sub;
    open_nodes();
    OK(gossip_queue_new(0, &queue));
    OK(gossip_listen_queue(b, K("work"), GOSSIP_SUB_REPLIES, queue, 0, &sub, E));
    await(b, GOSSIP_WAIT_LISTENING);
    messages(queue);
    requests(queue);
    rejected_value();
    retried_job();
    return gossip_close(a) || gossip_close(b);
}
