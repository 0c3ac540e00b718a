/* Tests of the topology as one set, and of watches: consensus, proof of delivery, the node. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

#include "check.h"

/* Opens two nodes that know each other. */
static void open_pair(const char *cluster, gossip_node *a, gossip_node *b) {
    *a = open_node(cluster, "a", NULL);
    if (check_bad) return;
    *b = join_node(*a, cluster, "b");
    if (check_bad) return;
    if (gossip_wait_for_members(*a, 2, PATIENCE_MS) != GOSSIP_OK ||
        gossip_wait_synced(*a, PATIENCE_MS) != GOSSIP_OK ||
        gossip_wait_for_members(*b, 2, PATIENCE_MS) != GOSSIP_OK)
        check_fail(__FILE__, __LINE__, "the nodes know each other");
}

/* Takes one event of this kind and returns its code; -1 on failure. */
static int32_t take_code(gossip_queue queue, uint32_t kind) {
    gossip_events *events = NULL;
    int32_t code = -1;
    if (gossip_queue_take(queue, 1, PATIENCE_MS, &events) != GOSSIP_OK) return -1;
    if (gossip_event_kind(gossip_events_at(events, 0)) == kind)
        code = gossip_event_code(gossip_events_at(events, 0));
    gossip_events_free(events);
    return code;
}

/* Looks at a watch without waiting. The message names what is missing. */
static gossip_status look(gossip_watch watch, char *message) {
    return gossip_watch_wait(watch, 0, 0, NULL, message, GOSSIP_ERRBUF);
}

/* ---- consensus ---- */

TEST(members_agree_disagree_and_agree_again) {
    char message[GOSSIP_ERRBUF];
    gossip_node a, b;
    gossip_watch watch = {0};
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    gossip_entries *entries = NULL;
    open_pair("c-agree", &a, &b);
    CHECK_STILL();
    CHECK_OK(gossip_watch_consensus(a, "schema", GOSSIP_NUL, NULL, 0, NULL, &watch, NULL, 0));
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_watch_subscribe_queue(watch, GOSSIP_EVENT_CONSENSUS, queue, 7, &sub));
    CHECK_STATUS(look(watch, message), GOSSIP_ERR_TIMEOUT);
    CHECK(strstr(message, "schema") != NULL && strstr(message, "a") != NULL);
    CHECK_OK(set_text(a, "schema", "1"));
    CHECK_OK(set_text(b, "schema", "1"));
    CHECK_OK(gossip_watch_wait(watch, 0, PATIENCE_MS, &entries, NULL, 0));
    CHECK_EQ(gossip_entries_len(entries), 1);
    CHECK_TEXT(gossip_entry_member(gossip_entries_at(entries, 0), NULL), "a");
    CHECK_TEXT(gossip_entry_text(gossip_entries_at(entries, 0), NULL), "1");
    gossip_entries_free(entries);
    CHECK_EQ(take_code(queue, GOSSIP_EVENT_CONSENSUS), GOSSIP_CONSENSUS_REACHED);

    /* A set of this node ends the agreement before it returns. */
    CHECK_OK(set_text(a, "schema", "2"));
    CHECK_STATUS(look(watch, message), GOSSIP_ERR_TIMEOUT);
    CHECK(strstr(message, "b") != NULL);
    CHECK_EQ(take_code(queue, GOSSIP_EVENT_CONSENSUS), GOSSIP_CONSENSUS_LOST);
    CHECK_OK(set_text(b, "schema", "2"));
    CHECK_OK(gossip_watch_wait(watch, GOSSIP_WATCH_NEXT, PATIENCE_MS, NULL, NULL, 0));
    CHECK_EQ(take_code(queue, GOSSIP_EVENT_CONSENSUS), GOSSIP_CONSENSUS_REACHED);

    /* Its subscriptions end. */
    CHECK_OK(gossip_watch_free(watch));
    CHECK_STATUS(look(watch, message), GOSSIP_ERR_CLOSED);
    CHECK_EQ(take_code(queue, GOSSIP_EVENT_CONSENSUS), GOSSIP_CONSENSUS_LOST);
    CHECK_EQ(take_code(queue, GOSSIP_EVENT_CLOSED), GOSSIP_ERR_CLOSED);
    CHECK_STATUS(gossip_unsubscribe(sub), GOSSIP_ERR_CLOSED);
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_close(b));
    CHECK_OK(gossip_close(a));
}

TEST(a_node_subscription_refuses_the_kinds_of_watches) {
    gossip_node node = open_node("c-kind", "a", NULL);
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    CHECK_STILL();
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_STATUS(
        gossip_subscribe_queue(node, GOSSIP_EVENT_CONSENSUS, NULL, NULL, 0, 0, queue, 0, &sub),
        GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_STATUS(gossip_subscribe_queue(node, GOSSIP_EVENT_HELD, NULL, NULL, 0, 0, queue, 0, &sub),
                 GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_OK(gossip_close(node));
    CHECK_OK(gossip_queue_free(queue));
}

TEST(a_program_computes_what_must_agree) {
    gossip_node a, b;
    gossip_watch watch = {0};
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    gossip_entries *asked = NULL;
    size_t i, answered = 0;
    const int64_t end = check_now_ms() + PATIENCE_MS;
    open_pair("c-compute", &a, &b);
    CHECK_STILL();
    CHECK_OK(gossip_watch_consensus(a, "name", GOSSIP_NUL, "?", 2, NULL, &watch, NULL, 0));
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_watch_subscribe_queue(watch, GOSSIP_EVENT_ASKED, queue, 0, &sub));
    CHECK_OK(set_text(a, "name", "red"));
    CHECK_OK(set_text(b, "name", "raw"));
    while (answered < 2) {
        CHECK(check_now_ms() < end);
        CHECK_EQ(take_code(queue, GOSSIP_EVENT_ASKED), 0);
        CHECK_OK(gossip_watch_asked(watch, &asked));
        for (i = 0; i < gossip_entries_len(asked); ++i, ++answered) {
            /* The first letter must be the same. */
            const char *text = gossip_entry_text(gossip_entries_at(asked, i), NULL);
            CHECK_OK(gossip_watch_answer(watch, asked, i, text, 1));
        }
        CHECK_STATUS(gossip_watch_answer(watch, asked, i, "", 0), GOSSIP_ERR_INVALID_ARGUMENT);
        gossip_entries_free(asked);
    }
    CHECK_OK(gossip_watch_wait(watch, 0, PATIENCE_MS, NULL, NULL, 0));
    CHECK_OK(gossip_watch_free(watch));
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_close(b));
    CHECK_OK(gossip_close(a));
}

static _Atomic uint64_t to_free; /* the id of a watch, 0 for none, 1 for the end of the thread */

static void *frees_watches(void *unused) {
    for (;;) {
        const gossip_watch watch = {to_free};
        if (watch.id == 1) return unused;
        if (watch.id != 0) {
            gossip_watch_free(watch);
            to_free = 0;
        }
        sched_yield();
    }
}

TEST(a_watch_that_is_freed_during_a_subscribe_ends_it) {
    size_t round;
    pthread_t thread;
    const gossip_node node = open_node("c-freed", "a", NULL);
    CHECK_STILL();
    CHECK_EQ(pthread_create(&thread, NULL, frees_watches, NULL), 0);
    for (round = 0; round < check_scaled(1000); ++round) {
        gossip_watch watch = {0};
        gossip_queue queue = {0};
        gossip_sub sub = {0};
        gossip_status status;
        CHECK_OK(gossip_queue_new(0, &queue));
        CHECK_OK(gossip_watch_consensus(node, "k", GOSSIP_NUL, NULL, 0, NULL, &watch, NULL, 0));
        to_free = watch.id;
        status = gossip_watch_subscribe_queue(watch, GOSSIP_EVENT_CONSENSUS, queue, 0, &sub);
        if (status == GOSSIP_OK) {
            int32_t code = take_code(queue, GOSSIP_EVENT_CLOSED);
            /* The end of the agreement may come first. */
            if (code == -1) code = take_code(queue, GOSSIP_EVENT_CLOSED);
            CHECK_EQ(code, GOSSIP_ERR_CLOSED);
        } else {
            CHECK_STATUS(status, GOSSIP_ERR_CLOSED);
        }
        while (to_free != 0) sched_yield();
        CHECK_OK(gossip_queue_free(queue));
    }
    to_free = 1;
    CHECK_EQ(pthread_join(thread, NULL), 0);
    CHECK_OK(gossip_close(node));
}

TEST(the_topology_agrees_and_a_tag_narrows_who_counts) {
    gossip_node a, b;
    gossip_watch all = {0}, web = {0}, both = {0};
    open_pair("c-tagged", &a, &b);
    CHECK_STILL();
    CHECK_OK(gossip_watch_consensus(a, NULL, 0, NULL, 2, NULL, &all, NULL, 0));
    CHECK_OK(gossip_watch_wait(all, 0, PATIENCE_MS, NULL, NULL, 0));
    /* Nobody has the tag. */
    CHECK_OK(gossip_watch_consensus(a, "k", GOSSIP_NUL, NULL, 0, "role=web", &web, NULL, 0));
    CHECK_OK(set_text(a, "k", "1"));
    CHECK_STATUS(gossip_watch_wait(web, 0, 0, NULL, NULL, 0), GOSSIP_ERR_TIMEOUT);
    CHECK_STATUS(gossip_watch_consensus(a, "k", GOSSIP_NUL, "x", 0, NULL, &both, NULL, 0),
                 GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_STATUS(gossip_watch_consensus(a, "k", GOSSIP_NUL, NULL, 0, "web", &both, NULL, 0),
                 GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_STATUS(gossip_watch_consensus(a, "", GOSSIP_NUL, NULL, 0, NULL, &both, NULL, 0),
                 GOSSIP_ERR_INVALID_KEY);
    /* Closing the node ends its watches. */
    CHECK_OK(gossip_close(a));
    CHECK_STATUS(gossip_watch_wait(all, 0, PATIENCE_MS, NULL, NULL, 0), GOSSIP_ERR_CLOSED);
    CHECK_OK(gossip_watch_free(all));
    CHECK_OK(gossip_watch_free(web));
    CHECK_OK(gossip_close(b));
}

/* ---- topology ---- */

TEST(a_topology_names_who_came_and_left) {
    gossip_node a, b;
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    gossip_events *events = NULL;
    gossip_topology *topology = NULL;
    const gossip_topology *told;
    uint64_t version;
    size_t len = 0;
    open_pair("c-topology", &a, &b);
    CHECK_STILL();
    CHECK_OK(gossip_topology_get(a, &topology));
    version = gossip_topology_version(topology);
    CHECK_EQ(gossip_members_len(gossip_topology_members(topology)), 2);
    CHECK_TEXT(gossip_member_id(gossip_members_at(gossip_topology_members(topology), 1), NULL),
               "b");
    CHECK_EQ(gossip_members_len(gossip_topology_joined(topology)), 0);
    CHECK_EQ(gossip_members_len(gossip_topology_left(topology)), 0);
    CHECK_EQ(gossip_members_len(gossip_topology_banned(topology)), 0);
    CHECK(gossip_topology_hash(topology) != 0);
    CHECK(gossip_topology_packed(topology, &len) != NULL && len > 0);
    gossip_topology_free(topology);
    CHECK_STATUS(gossip_wait_topology(a, version, 0), GOSSIP_ERR_TIMEOUT);

    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_subscribe_queue(a, GOSSIP_EVENT_TOPOLOGY, NULL, NULL, 0, 0, queue, 0, &sub));
    CHECK_OK(gossip_close(b));
    CHECK_OK(gossip_wait_topology(a, version, PATIENCE_MS));
    for (;;) {
        CHECK_OK(gossip_queue_take(queue, 1, PATIENCE_MS, &events));
        told = gossip_event_topology(gossip_events_at(events, 0));
        /* The topology of both members may be reported before. */
        if (gossip_topology_version(told) > version) break;
        gossip_events_free(events);
    }
    CHECK_EQ(gossip_members_len(gossip_topology_members(told)), 1);
    CHECK_EQ(gossip_members_len(gossip_topology_joined(told)), 0);
    CHECK_EQ(gossip_members_len(gossip_topology_left(told)), 1);
    CHECK_TEXT(gossip_member_id(gossip_members_at(gossip_topology_left(told), 0), NULL), "b");
    gossip_events_free(events);
    CHECK_EQ(gossip_topology_version(NULL), 0);
    CHECK_EQ(gossip_members_len(gossip_topology_members(NULL)), 0);
    gossip_topology_free(NULL);
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_close(a));
}

/* ---- proof of delivery ---- */

/* Waits for the delivery to all members, or to the given ids. */
static gossip_status held(gossip_node node, uint64_t seq, const char *ids, size_t ids_len,
                          char *message) {
    return gossip_wait_held(node, seq, GOSSIP_HELD_ALL, ids, ids_len, PATIENCE_MS, message,
                            GOSSIP_ERRBUF);
}

TEST(members_are_proven_to_hold_an_entry) {
    char message[GOSSIP_ERRBUF];
    gossip_node a, b;
    gossip_queue queue = {0};
    gossip_watch watch = {0};
    gossip_sub sub = {0};
    uint64_t seq = 0;
    open_pair("c-held", &a, &b);
    CHECK_STILL();
    CHECK_OK(gossip_set_plain(a, "k", GOSSIP_NUL, GOSSIP_VALUE_TEXT, "v", 1, 0, 0, &seq, NULL, 0));
    CHECK_OK(held(a, seq, NULL, 0, message));
    CHECK(reads_text(b, "a", "k", "v"));
    CHECK_OK(held(a, seq, "b", 2, message));
    CHECK_OK(gossip_wait_held(a, seq, GOSSIP_HELD_MAJORITY, NULL, 0, PATIENCE_MS, NULL, 0));
    CHECK_OK(gossip_wait_held(a, seq, 1, NULL, 0, PATIENCE_MS, NULL, 0));

    CHECK_OK(gossip_append(a, "log", 3, NULL, "v", 1, 0, &seq, NULL, 0));
    CHECK_OK(held(a, seq, NULL, 0, message));
    CHECK_OK(gossip_journal_delete_seq(a, "log", 3, &seq, NULL, 0));
    CHECK_OK(held(a, seq, NULL, 0, message));
    CHECK_OK(gossip_delete_seq(a, "k", 1, &seq, NULL, 0));
    CHECK_OK(held(a, seq, NULL, 0, message));
    CHECK(!reads_text(b, "a", "k", "v"));

    CHECK_STATUS(held(a, seq, "unknown", 8, message), GOSSIP_ERR_NOT_FOUND);
    CHECK(strstr(message, "unknown") != NULL);
    CHECK_STATUS(held(a, seq + 1000, NULL, 0, message), GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_STATUS(held(a, seq, "b", 1, message), GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_STATUS(gossip_wait_held(a, seq, -3, NULL, 0, 0, NULL, 0), GOSSIP_ERR_INVALID_ARGUMENT);

    /* There are no three members, so the watch stays open until it is freed. */
    CHECK_OK(gossip_watch_held(a, seq, 3, NULL, 0, &watch, NULL, 0));
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_watch_subscribe_queue(watch, GOSSIP_EVENT_HELD, queue, 0, &sub));
    CHECK_STATUS(look(watch, message), GOSSIP_ERR_TIMEOUT);
    CHECK_OK(gossip_watch_free(watch));
    CHECK_EQ(take_code(queue, GOSSIP_EVENT_HELD), GOSSIP_ERR_CLOSED);
    CHECK_EQ(take_code(queue, GOSSIP_EVENT_CLOSED), GOSSIP_ERR_CLOSED);
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_close(b));
    CHECK_OK(gossip_close(a));
}

/* ---- conditions of the node ---- */

TEST(a_queue_learns_when_a_condition_of_the_node_holds) {
    char message[GOSSIP_ERRBUF];
    gossip_node a = open_node("c-watch-node", "a", NULL), b;
    gossip_watch two = {0}, left = {0};
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    CHECK_STILL();
    CHECK_STATUS(gossip_watch_node(a, 0, 0, NULL, &two, NULL, 0), GOSSIP_ERR_INVALID_ARGUMENT);
    CHECK_OK(gossip_watch_node(a, GOSSIP_WAIT_MEMBERS, 2, NULL, &two, NULL, 0));
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_watch_subscribe_queue(two, GOSSIP_EVENT_HELD, queue, 0, &sub));
    CHECK_STATUS(look(two, message), GOSSIP_ERR_TIMEOUT);
    CHECK(strstr(message, "1 of 2 members are present after ") != NULL);
    b = join_node(a, "c-watch-node", "b");
    CHECK_STILL();
    CHECK_EQ(take_code(queue, GOSSIP_EVENT_HELD), GOSSIP_OK);
    CHECK_OK(look(two, message));

    CHECK_OK(gossip_watch_node(a, GOSSIP_WAIT_LEFT, 0, NULL, &left, NULL, 0));
    CHECK_OK(gossip_wait_synced(b, PATIENCE_MS));
    CHECK_OK(gossip_leave_nowait(a));
    CHECK_OK(gossip_watch_wait(left, GOSSIP_WATCH_BRIEF, PATIENCE_MS, NULL, NULL, 0));
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_close(b));
    CHECK_OK(gossip_close(a));
    CHECK_OK(gossip_watch_free(two));
    CHECK_OK(gossip_watch_free(left));
}

int main(void) {
    RUN(members_agree_disagree_and_agree_again);
    RUN(a_node_subscription_refuses_the_kinds_of_watches);
    RUN(a_program_computes_what_must_agree);
    RUN(a_watch_that_is_freed_during_a_subscribe_ends_it);
    RUN(the_topology_agrees_and_a_tag_narrows_who_counts);
    RUN(a_topology_names_who_came_and_left);
    RUN(members_are_proven_to_hold_an_entry);
    RUN(a_queue_learns_when_a_condition_of_the_node_holds);
    return check_end();
}
