/* Direct messages and requests, through the C API. */
#include "jobs.h"

static char message[GOSSIP_ERRBUF];

#define TOPIC "t", GOSSIP_NUL
#define WORD(text) GOSSIP_VALUE_TEXT, NULL, (text), strlen(text)
#define ERRBUF message, sizeof message

static size_t listeners(gossip_node node) {
    gossip_table *table = NULL;
    gossip_listeners(node, TOPIC, &table, ERRBUF);
    const size_t count = gossip_table_len(table);
    gossip_table_free(table);
    return count;
}

static int has_text(const gossip_entry *entry, const char *text) {
    size_t length = 0;
    const char *found = gossip_entry_text(entry, &length);
    return found != NULL && length == strlen(text) && memcmp(found, text, length) == 0;
}

static void serve(void *user, const gossip_event *event) {
    if (gossip_event_kind(event) != GOSSIP_EVENT_MESSAGE) return;
    const gossip_node node = *(const gossip_node *)user;
    const gossip_entry *request = gossip_event_entry(event);
    const uint64_t id = gossip_entry_seq(request);
    if (has_text(request, "ping")) gossip_reply(node, id, WORD("pong"), NULL, 0);
    if (has_text(request, "fail")) gossip_reply_error(node, id, "busy", 4, NULL, 0);
}

TEST(only_valid_messages_arrive) {
    const gossip_status invalid = GOSSIP_ERR_INVALID_ARGUMENT;
    const gossip_node a = open_with("a", "");
    const gossip_node b = join_with(a, "b", "");
    gossip_queue queue;
    gossip_sub sub;
    gossip_events *events = NULL;
    size_t count = 9;
    CHECK_OK(gossip_send(a, NULL, TOPIC, WORD("early"), 0, &count, ERRBUF));
    CHECK_EQ(count, 0);
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_STATUS(gossip_listen_queue(b, TOPIC, 0, queue, 7, NULL, ERRBUF), invalid);
    CHECK_STATUS(gossip_listen(b, TOPIC, 0, NULL, NULL, NULL, &sub, ERRBUF), invalid);
    CHECK_EQ(listeners(b), 0);
    CHECK_OK(gossip_listen_queue(b, TOPIC, 0, queue, 7, &sub, ERRBUF));
    CHECK_SOON(listeners(a) == 1);

    CHECK_REFUSED(gossip_send(a, "nobody", TOPIC, WORD("x"), 0, NULL, ERRBUF),
                  GOSSIP_ERR_NOT_FOUND, "nobody");
    CHECK_REFUSED(gossip_send(a, NULL, TOPIC, WORD("x"), 0x100, NULL, ERRBUF), invalid, "flag");
    CHECK_STATUS(gossip_send(a, NULL, TOPIC, 99, NULL, "x", 1, 0, NULL, ERRBUF), invalid);
    CHECK_STATUS(gossip_send(a, NULL, TOPIC, GOSSIP_VALUE_BYTES, NULL, NULL, 1, 0, NULL, ERRBUF),
                 invalid);
    CHECK_STATUS(gossip_reply(b, 0, WORD("x"), ERRBUF), invalid);
    CHECK_OK(gossip_send(a, "b", TOPIC, WORD("hello"), 0, &count, ERRBUF));
    CHECK_EQ(count, 1);

    /* A stalled sender cannot tell that "early" preceded the listener, and reports a gap. */
    const gossip_event *event;
    do {
        gossip_events_free(events);
        CHECK_OK(gossip_queue_take(queue, 1, PATIENCE_MS, &events));
        event = gossip_events_at(events, 0);
    } while (gossip_entry_gap(gossip_event_entry(event)));
    CHECK_EQ(gossip_event_kind(event), GOSSIP_EVENT_MESSAGE);
    CHECK_EQ(gossip_event_tag(event), 7);
    CHECK_TEXT(gossip_entry_member(gossip_event_entry(event), NULL), "a");
    CHECK(has_text(gossip_event_entry(event), "hello"));
    gossip_events_free(events);

    CHECK_OK(gossip_queue_free(queue));
    CHECK_SOON(listeners(a) == 0);
    CHECK_OK(gossip_close(a));
    CHECK_OK(gossip_close(b));
    CHECK_STATUS(gossip_send(a, NULL, TOPIC, WORD("x"), 0, NULL, ERRBUF), GOSSIP_ERR_CLOSED);
}

TEST(requests_report_replies_failures_and_departures) {
    static gossip_node b;
    const gossip_node a = open_with("a", "");
    gossip_sub sub;
    gossip_watch watch;
    gossip_entries *reply = NULL;
    gossip_events *outcomes = NULL;
    b = join_with(a, "b", "");
    CHECK_OK(gossip_listen(b, TOPIC, GOSSIP_SUB_REPLIES, serve, &b, NULL, &sub, ERRBUF));
    CHECK_SOON(listeners(a) == 1);
    CHECK_OK(gossip_watch_request(a, NULL, TOPIC, WORD("ignore"), 0, PATIENCE_MS, &watch, ERRBUF));
    CHECK_STATUS(gossip_request(a, "b", TOPIC, WORD("ignore"), 0, 20, &reply, ERRBUF),
                 GOSSIP_ERR_TIMEOUT);
    CHECK_REFUSED(gossip_request(a, "b", TOPIC, WORD("fail"), 0, PATIENCE_MS, &reply, ERRBUF),
                  GOSSIP_ERR_REQUEST_FAILED, "busy");
    CHECK_OK(gossip_request(a, NULL, TOPIC, WORD("ping"), 0, PATIENCE_MS, &reply, ERRBUF));
    CHECK(has_text(gossip_entries_at(reply, 0), "pong"));
    gossip_entries_free(reply);

    CHECK_OK(gossip_close(b));
    CHECK_OK(gossip_watch_wait(watch, 0, -1, NULL, ERRBUF));
    CHECK_OK(gossip_watch_replies(watch, &outcomes));
    CHECK_EQ(gossip_events_len(outcomes), 1);
    CHECK_EQ(gossip_event_code(gossip_events_at(outcomes, 0)), GOSSIP_REPLY_DEPARTED);
    gossip_events_free(outcomes);
    CHECK_OK(gossip_watch_free(watch));
    CHECK_OK(gossip_close(a));
}

TEST(routing_key_selects_a_listening_member) {
    static gossip_node node;
    gossip_sub sub;
    gossip_watch watch;
    gossip_entries *reply = NULL;
    size_t count = 1;
    node = open_with("a", "");
    CHECK_OK(gossip_send_by_key(node, "k", 1, TOPIC, WORD("ignore"), 0, &count, ERRBUF));
    CHECK_EQ(count, 0);
    CHECK_OK(gossip_listen(node, TOPIC, GOSSIP_SUB_REPLIES, serve, &node, NULL, &sub, ERRBUF));
    CHECK_OK(gossip_request_by_key(node, "k", GOSSIP_NUL, TOPIC, WORD("ping"), 0, PATIENCE_MS,
                                   &reply, ERRBUF));
    CHECK(has_text(gossip_entries_at(reply, 0), "pong"));
    gossip_entries_free(reply);
    CHECK_REFUSED(gossip_watch_request_by_key(node, "k", 1, TOPIC, WORD("ping"),
                                              GOSSIP_SEND_NO_SELF, PATIENCE_MS, &watch, ERRBUF),
                  GOSSIP_ERR_NOT_FOUND, "no other member with a weight");
    CHECK_STATUS(gossip_send_by_key(node, NULL, 1, TOPIC, WORD("x"), 0, NULL, ERRBUF),
                 GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_OK(gossip_close(node));
}

static void await_sent(gossip_node node) {
    gossip_watch watch;
    CHECK_OK(gossip_watch_node(node, GOSSIP_WAIT_SENT, 0, NULL, &watch, ERRBUF));
    CHECK_OK(gossip_watch_wait(watch, 0, PATIENCE_MS, NULL, ERRBUF));
    CHECK_OK(gossip_watch_free(watch));
}

struct worker {
    gossip_node node, client;
    int sent;
};

/* Starts to work only once the node is leaving. */
static void forward(void *user, const gossip_event *event) {
    struct worker *worker = user;
    if (gossip_event_kind(event) != GOSSIP_EVENT_MESSAGE) return;
    CHECK_SOON(listeners(worker->client) == 0);
    const gossip_status status =
        gossip_send(worker->node, NULL, "done", GOSSIP_NUL, WORD("done"), 0, NULL, NULL, 0);
    worker->sent += status == GOSSIP_OK;
}

TEST(callback_finishes_its_backlog_while_the_node_leaves) {
    const gossip_node a = open_with("a", "");
    struct worker b = {join_with(a, "b", "leave_timeout=10m"), a, 0};
    gossip_sub sub;
    CHECK_OK(gossip_listen(b.node, TOPIC, 0, forward, &b, NULL, &sub, ERRBUF));
    CHECK_SOON(listeners(a) == 1);
    for (int count = 0; count < 100; count++) {
        CHECK_OK(gossip_send(a, "b", TOPIC, WORD("job"), 0, NULL, ERRBUF));
    }
    await_sent(a);
    CHECK_OK(gossip_leave(b.node, PATIENCE_MS));
    CHECK_OK(gossip_close(b.node));
    CHECK_EQ(b.sent, 100);
    CHECK_OK(gossip_close(a));
}

TEST(tracked_queue_refuses_the_requests_that_it_has_not_begun) {
    enum { COUNT = 48 };
    const gossip_node a = open_with("a", "");
    const gossip_node b = join_with(a, "b", "");
    gossip_queue queue;
    gossip_sub sub;
    gossip_watch watches[COUNT];
    gossip_events *batch = NULL;
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_STATUS(gossip_queue_set_reader(queue, 99), GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_OK(gossip_queue_set_reader(queue, GOSSIP_READER_TRACKED));
    CHECK_OK(gossip_listen_queue(b, TOPIC, GOSSIP_SUB_REPLIES, queue, 0, &sub, ERRBUF));
    CHECK_SOON(listeners(a) == 1);
    for (size_t at = 0; at < COUNT; at++) {
        CHECK_OK(
            gossip_watch_request(a, "b", TOPIC, WORD("job"), 0, PATIENCE_MS, &watches[at], ERRBUF));
    }
    await_sent(a);
    CHECK_OK(gossip_queue_take(queue, COUNT, PATIENCE_MS, &batch));
    CHECK_EQ(gossip_events_len(batch), COUNT);
    const uint64_t first = gossip_entry_seq(gossip_event_entry(gossip_events_at(batch, 0)));
    const uint64_t second = gossip_entry_seq(gossip_event_entry(gossip_events_at(batch, 1)));
    CHECK_OK(gossip_queue_begin(queue, first));
    CHECK_OK(gossip_unsubscribe(sub));
    CHECK_STATUS(gossip_queue_begin(queue, second), GOSSIP_ERR_TIMEOUT);
    CHECK_OK(gossip_reply(b, first, WORD("done"), ERRBUF));
    CHECK_OK(gossip_queue_finish(queue));
    gossip_events_free(batch);
    for (size_t at = 0; at < COUNT; at++) {
        gossip_events *outcomes = NULL;
        CHECK_OK(gossip_watch_wait(watches[at], 0, -1, NULL, ERRBUF));
        CHECK_OK(gossip_watch_replies(watches[at], &outcomes));
        CHECK_EQ(gossip_event_code(gossip_events_at(outcomes, 0)),
                 at == 0 ? GOSSIP_REPLY_OK : GOSSIP_REPLY_REFUSED);
        gossip_events_free(outcomes);
        CHECK_OK(gossip_watch_free(watches[at]));
    }
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_close(a));
    CHECK_OK(gossip_close(b));
}

int main(void) {
    RUN(only_valid_messages_arrive);
    RUN(requests_report_replies_failures_and_departures);
    RUN(routing_key_selects_a_listening_member);
    RUN(callback_finishes_its_backlog_while_the_node_leaves);
    RUN(tracked_queue_refuses_the_requests_that_it_has_not_begun);
    return check_end();
}
