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

    CHECK_OK(gossip_queue_take(queue, 1, PATIENCE_MS, &events));
    const gossip_event *event = gossip_events_at(events, 0);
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

int main(void) {
    RUN(only_valid_messages_arrive);
    RUN(requests_report_replies_failures_and_departures);
    return check_end();
}
