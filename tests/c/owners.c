/* Owners of keys, through the C interface. */
#include <stdatomic.h>

#include "jobs.h"

/* The ids of the owners, or the name of the error. */
static const char *owners(gossip_node node, const char *key, size_t count, const char *tag,
                          uint32_t flags) {
    gossip_members *list = NULL;
    const gossip_status status = gossip_owners(node, key, GOSSIP_NUL, count, tag, flags, &list);
    return status == GOSSIP_OK ? ids_of(list) : gossip_status_name(status);
}

TEST(keys_have_a_length_and_the_count_has_no_limit) {
    const gossip_node a = open_with("web-0", "");
    const gossip_node b = join_with(a, "web-1", ""), c = join_with(a, "web-2", "");
    size_t place = 9;
    CHECK_SOON(strcmp(owners(a, "job-0", SIZE_MAX, NULL, 0), "web-2 web-1 web-0") == 0);

    /* Only the first 5 bytes are the key. */
    CHECK_OK(gossip_owns(a, "job-0123", 5, 3, NULL, 0, &place));
    CHECK_EQ(place, 3);
    CHECK_OK(gossip_owns(a, "\xff\0", 2, 3, NULL, 0, &place));
    CHECK(place != 0);
    CHECK_OK(gossip_close(c));
    CHECK_OK(gossip_close(b));
    CHECK_OK(gossip_close(a));
}

TEST(no_answer_comes_too_early) {
    gossip_node seed;
    const gossip_node waiting = open_unsynced(&seed), few = open_with("few", "owners_min=2");
    size_t place = 9;
    CHECK_TEXT(owners(waiting, "k", 1, NULL, 0), "GOSSIP_ERR_NOT_READY");
    CHECK_STATUS(gossip_owns(waiting, "k", 1, 1, NULL, 0, &place), GOSSIP_ERR_NOT_READY);
    CHECK_EQ(place, 9);
    CHECK(gossip_status_can_retry(GOSSIP_ERR_NOT_READY));
    CHECK(strstr(gossip_last_error(GOSSIP_ERR_NOT_READY), "synced") != NULL);
    CHECK_EXPLAINED(gossip_owns(few, "k", 1, 1, NULL, 0, &place), GOSSIP_ERR_NOT_READY,
                    "owners_min");
    CHECK_OK(gossip_reconfigure(few, "owners_min", "1", NULL, 0));
    CHECK_OK(gossip_owns(few, "k", 1, 1, NULL, 0, &place));
    CHECK_OK(gossip_close(few));
    CHECK_OK(gossip_close(waiting));
    CHECK_OK(gossip_close(seed));
}

static atomic_int calls, drops;

static void count_call(void *user, const gossip_event *event) {
    if (user == &calls && gossip_event_kind(event) == GOSSIP_EVENT_OWNERS) ++calls;
}

static void count_drop(void *user) { drops += user == &calls; }

TEST(events_come_at_first_and_with_each_change) {
    const gossip_node node = open_with("a", "");
    gossip_queue queue;
    gossip_sub called, queued;
    gossip_events *events = NULL;
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_owners_subscribe(node, NULL, count_call, &calls, count_drop, &called));
    CHECK_OK(gossip_owners_queue(node, "role=web", queue, 7, &queued));
    CHECK_OK(gossip_queue_take(queue, 9, PATIENCE_MS, &events));
    CHECK_EQ(gossip_events_len(events), 1);
    CHECK_EQ(gossip_event_kind(gossip_events_at(events, 0)), GOSSIP_EVENT_OWNERS);
    CHECK_EQ(gossip_event_tag(gossip_events_at(events, 0)), 7);
    gossip_events_free(events);
    CHECK_SOON(calls > 0);

    CHECK_OK(gossip_reconfigure(node, "tags", "role=web", NULL, 0));
    CHECK(next_is(queue, GOSSIP_EVENT_OWNERS, 0));
    CHECK_TEXT(owners(node, "k", 1, "role=web", 0), "a");
    const int before = calls;
    CHECK_OK(gossip_reconfigure(node, "weight", "2", NULL, 0));
    CHECK_SOON(calls > before);
    CHECK_OK(gossip_unsubscribe(called));
    CHECK_EQ(drops, 1);
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_close(node));
}

TEST(bad_arguments_are_refused) {
    const gossip_status invalid = GOSSIP_ERR_INVALID_ARGUMENT;
    const gossip_node node = open_with("a", "");
    gossip_members *list = NULL;
    gossip_queue queue, none = {0};
    gossip_sub sub = {0};
    size_t place = 9;
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_STATUS(gossip_owners(node, NULL, 1, 1, NULL, 0, &list), invalid);
    CHECK_STATUS(gossip_owners(node, "k", 1, 0, NULL, 0, &list), invalid);
    CHECK_STATUS(gossip_owners(node, "k", 1, 1, "web", 0, &list), invalid);
    CHECK_STATUS(gossip_owners(node, "k", 1, 1, NULL, 2, &list), invalid);
    CHECK_STATUS(gossip_owners(node, "k", 1, 1, NULL, 0, NULL), invalid);
    CHECK_STATUS(gossip_owns(node, NULL, GOSSIP_NUL, 1, NULL, 0, &place), invalid);
    CHECK_STATUS(gossip_owns(node, "k", 1, 0, NULL, 0, &place), invalid);
    CHECK_STATUS(gossip_owns(node, "k", 1, 1, "a=\xff", 0, &place), invalid);
    CHECK_STATUS(gossip_owns(node, "k", 1, 1, NULL, 0, NULL), invalid);
    CHECK_EXPLAINED(gossip_owns(node, "k", 1, 0, NULL, 0, &place), invalid, "0");
    CHECK_EXPLAINED(gossip_owns(node, "k", 1, 1, "db", 0, &place), invalid, "db");
    CHECK_EXPLAINED(gossip_owns(node, "k", 1, 1, NULL, 2, &place), invalid, "flag");
    CHECK_STATUS(gossip_owners_subscribe(node, "web", count_call, NULL, NULL, &sub), invalid);
    CHECK_STATUS(gossip_owners_subscribe(node, NULL, NULL, NULL, NULL, &sub), invalid);
    CHECK_STATUS(gossip_owners_subscribe(node, NULL, count_call, NULL, NULL, NULL), invalid);
    CHECK_STATUS(gossip_owners_queue(node, "web", queue, 0, &sub), invalid);
    CHECK_STATUS(gossip_owners_queue(node, NULL, queue, 0, NULL), invalid);
    CHECK_STATUS(gossip_owners_queue(node, NULL, none, 0, &sub), GOSSIP_ERR_INVALID_HANDLE);
    CHECK_STATUS(gossip_reconfigure(node, "weight", "101", NULL, 0), GOSSIP_ERR_BAD_SETTING);
    CHECK_OK(gossip_close(node));
    CHECK_STATUS(gossip_owners_queue(node, NULL, queue, 0, &sub), GOSSIP_ERR_CLOSED);
    CHECK(list == NULL && place == 9 && sub.id == 0);
    CHECK_OK(gossip_queue_free(queue));
}

int main(void) {
    RUN(keys_have_a_length_and_the_count_has_no_limit);
    RUN(no_answer_comes_too_early);
    RUN(events_come_at_first_and_with_each_change);
    RUN(bad_arguments_are_refused);
    return check_end();
}
