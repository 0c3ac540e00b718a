/* Calls everything against everything: threads subscribe with GOSSIP_SUB_INITIAL, write, read and
 * take, while others end subscriptions, queue and node. ROUNDS=n multiplies the rounds, and
 * RACE_SECONDS=n adds rounds until that time is over. */
#include <pthread.h>
#include <stdatomic.h>

#include "calls.h"

#define THREADS 6
#define KEYS 300
#define SUBS 64

static gossip_node node;
static gossip_queue queue;
static _Atomic uint64_t subs[SUBS]; /* some subscriptions, of any thread */
static atomic_int callbacks, dropped;
static atomic_int wrong; /* a status that no call may return here */

static void dropped_one(void *user) {
    (void)user;
    ++dropped;
}

/* A callback that ends its own and other subscriptions too. */
static void reacts(void *user, const gossip_event *event) {
    (void)user;
    if (gossip_event_conflated(event) == 0) wrong = GOSSIP_ERR_PANIC;
    if (gossip_event_kind(event) == GOSSIP_EVENT_INITIAL_DONE)
        gossip_unsubscribe_nowait((gossip_sub){gossip_event_sub(event)});
}

static unsigned next(unsigned *seed) {
    *seed = *seed * 1103515245u + 12345u;
    return *seed >> 16;
}

static gossip_status subscribe_queue(unsigned at) {
    gossip_sub sub = {0};
    const gossip_status status = gossip_subscribe_queue(node, GOSSIP_EVENTS_ALL, NULL, NULL, 0,
                                                        GOSSIP_SUB_INITIAL, queue, at, &sub);
    if (status == GOSSIP_OK) subs[at % SUBS] = sub.id;
    return status;
}

static gossip_status subscribe_callback(unsigned at) {
    gossip_sub sub = {0};
    const gossip_status status =
        gossip_subscribe(node, GOSSIP_EVENTS_ALL, NULL, NULL, 0, GOSSIP_SUB_INITIAL, reacts, NULL,
                         dropped_one, &sub);
    if (status == GOSSIP_OK) {
        ++callbacks;
        subs[at % SUBS] = sub.id;
    }
    return status;
}

static gossip_status take(void) {
    gossip_events *events;
    const gossip_status status = gossip_queue_take(queue, 100, 0, &events);
    if (status == GOSSIP_OK) gossip_events_free(events);
    return status;
}

static gossip_status one_call(unsigned what, unsigned at) {
    switch (what % 10) {
        case 0:
        case 1:
            return subscribe_queue(at);
        case 2:
        case 3:
            return subscribe_callback(at);
        case 4:
            return gossip_unsubscribe((gossip_sub){subs[at % SUBS]});
        case 5:
            return gossip_unsubscribe_nowait((gossip_sub){subs[at % SUBS]});
        case 6:
            return take();
        case 7:
            return gossip_set_int(node, at % 2 ? "a" : "b", GOSSIP_NUL, at, NULL, 0);
        /* Without the calls at the end of each list, which end the node and the queue. */
        case 8:
            return queue_calls[at % 5].function(queue.id);
        default:
            return node_calls[at % 29].function(node.id);
    }
}

static void *calls_on(void *argument) {
    unsigned seed = (unsigned)(uintptr_t)argument;
    const unsigned calls = 10 + next(&seed) % 20, end = next(&seed) % 8;
    unsigned i;
    for (i = 0; i < calls; ++i) {
        const gossip_status status = one_call(next(&seed), next(&seed));
        if (status == GOSSIP_ERR_PANIC || status == GOSSIP_ERR_FAILED) wrong = status;
    }
    switch (end) {
        case 0:
            gossip_close(node);
            break;
        case 1:
            gossip_close_nowait(node);
            break;
        case 2:
            gossip_queue_free(queue);
            break;
        case 3:
            gossip_leave(node, 0);
            break;
        default:
            break;
    }
    return NULL;
}

static size_t rounds(void) {
    const char *times = getenv("ROUNDS");
    return check_scaled(1000) * (size_t)(times != NULL ? atol(times) : 1);
}

TEST(every_call_returns_whatever_ends_meanwhile) {
    const size_t count = rounds();
    const char *seconds = getenv("RACE_SECONDS");
    const int64_t end_ms = check_now_ms() + (seconds != NULL ? atol(seconds) : 0) * 1000;
    size_t round;
    uintptr_t i;
    for (round = 0; round < count || check_now_ms() < end_ms; ++round) {
        pthread_t threads[THREADS];
        node = open_node("race", NULL, NULL);
        CHECK_STILL();
        CHECK_OK(gossip_queue_new(0, &queue));
        for (i = 0; i < KEYS; ++i) {
            char key[16];
            snprintf(key, sizeof key, "key-%d", (int)i);
            CHECK_OK(gossip_set_int(node, key, GOSSIP_NUL, (int64_t)i, NULL, 0));
        }
        for (i = 0; i < THREADS; ++i)
            CHECK_EQ(pthread_create(&threads[i], NULL, calls_on, (void *)(round * THREADS + i + 1)),
                     0);
        for (i = 0; i < THREADS; ++i) CHECK_EQ(pthread_join(threads[i], NULL), 0);
        gossip_queue_free(queue);
        gossip_close(node);
        CHECK_OK(wrong);
        /* gossip_close waits for the end, even if another call has closed the node. */
        CHECK_EQ(dropped, callbacks);
    }
}

int main(void) {
    RUN(every_call_returns_whatever_ends_meanwhile);
    return check_end();
}
