/* Tests of fork while threads of the parent are inside the library. A child that waits for a lock
 * of such a thread hangs for ever, in one of some thousand forks. */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>

#include "check.h"

static atomic_int stop;

/* ---- load: threads that sleep in the library, wake up and change its state all the time ---- */

static gossip_node loaded;
static gossip_queue changes, notified;

static void *waits(void *unused) {
    while (!stop) gossip_wait_for_members(loaded, 99, 1);
    return unused;
}

static void *takes(void *unused) {
    while (!stop) {
        gossip_events *events = NULL;
        if (gossip_queue_take(changes, 16, 1, &events) == GOSSIP_OK) gossip_events_free(events);
    }
    return unused;
}

static void *notifies(void *unused) {
    while (!stop) {
        gossip_events *events = NULL;
        gossip_queue_notify(changes, notified, 0);
        if (gossip_queue_take(notified, 1, 1, &events) == GOSSIP_OK) gossip_events_free(events);
        check_pause();
    }
    return unused;
}

static void *writes(void *unused) {
    int64_t number = 0;
    while (!stop) {
        gossip_set_int(loaded, "k", 1, ++number, NULL, 0);
        if (number % 64 == 0) check_pause();
    }
    return unused;
}

static void *subscribes(void *unused) {
    while (!stop) {
        gossip_sub sub = {0};
        if (gossip_subscribe_queue(loaded, GOSSIP_EVENTS_ALL, NULL, NULL, 0, GOSSIP_SUB_INITIAL,
                                   changes, 0, &sub) == GOSSIP_OK)
            gossip_unsubscribe(sub);
        check_pause();
    }
    return unused;
}

/* Uses all parts of the library in the child. Returns the number of the step that failed, or 0. */
static int child_uses_a_node(void) {
    gossip_events *events = NULL;
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    const gossip_node own = open_node("fork-child", "child", NULL);
    if (check_bad) return 1;
    if (gossip_queue_new(0, &queue) != GOSSIP_OK) return 2;
    if (gossip_subscribe_queue(own, GOSSIP_EVENTS_ENTRIES, NULL, "k", 1, 0, queue, 0, &sub) !=
        GOSSIP_OK)
        return 3;
    if (set_text(own, "k", "of the child") != GOSSIP_OK) return 4;
    if (gossip_queue_take(queue, 1, PATIENCE_MS, &events) != GOSSIP_OK) return 5;
    gossip_events_free(events);
    if (gossip_state(loaded, &(int32_t){0}) != GOSSIP_ERR_FORKED) return 6;
    if (gossip_queue_notify(queue, notified, 0) != GOSSIP_ERR_FORKED) return 7;
    if (gossip_close(own) != GOSSIP_OK || gossip_queue_free(queue) != GOSSIP_OK) return 8;
    return 0;
}

TEST(children_forked_under_load_open_and_close_nodes) {
    void *(*const work[])(void *) = {waits,  waits,  waits,      takes,
                                     writes, writes, subscribes, notifies};
    enum { THREADS = sizeof work / sizeof *work };
    pthread_t threads[THREADS];
    const int times = (int)check_scaled(3000);
    int i, bad = 0;
    gossip_node peer;
    char seed[128];
    loaded = open_node("fork", "parent", NULL);
    CHECK_STILL();
    address_of(loaded, seed, sizeof seed);
    peer = open_node("fork", "peer", seed);
    CHECK_STILL();
    CHECK_OK(gossip_queue_new(0, &changes));
    CHECK_OK(gossip_queue_new(0, &notified));
    stop = 0;
    for (i = 0; i < THREADS; ++i) CHECK_EQ(pthread_create(&threads[i], NULL, work[i], NULL), 0);
    for (i = 0; i < times && bad == 0; ++i) {
        pid_t pid;
        fflush(NULL);
        pid = fork();
        if (pid == 0) _exit(child_uses_a_node());
        bad = pid < 0 ? -1 : check_ended(pid);
    }
    if (bad != 0) printf("#    child %d of %d ended with %d\n", i, times, bad);
    stop = 1;
    for (i = 0; i < THREADS; ++i) pthread_join(threads[i], NULL);
    CHECK_OK(gossip_close(peer));
    CHECK_OK(gossip_close(loaded));
    CHECK_OK(gossip_queue_free(changes));
    CHECK_OK(gossip_queue_free(notified));
    CHECK_EQ(bad, 0);
}

/* ---- sockets ---- */

/* An address of this process alone, so that no other program takes a port in between. */
static void own_address(char *out, size_t capacity, const char *port) {
    const unsigned id = (unsigned)getpid();
    snprintf(out, capacity, "127.%u.%u.%u:%s", 1 + id / 62500 % 250, 1 + id / 250 % 250,
             1 + id % 250, port);
}

/* Repeats it while the port is in use, because on a busy machine a new child may not have run yet.
 */
static gossip_status open_at(const char *address, gossip_node *out) {
    char settings[200], message[GOSSIP_ERRBUF];
    gossip_status status;
    snprintf(settings, sizeof settings, "cluster=fork\nbind=%s\n", address);
    (void)UNTIL((status = gossip_open_text(settings, out, message, sizeof message)) !=
                GOSSIP_ERR_BIND);
    if (status != GOSSIP_OK) printf("#    %s: %s\n", gossip_status_name(status), message);
    return status;
}

static char taken[64];
static int opened;
static gossip_status reopened;

/* Closes a node and opens the next one at the same address, again and again. */
static void *reopens(void *unused) {
    gossip_node node = {0};
    while (!stop && (reopened = open_at(taken, &node)) == GOSSIP_OK) {
        ++opened;
        gossip_close(node);
    }
    return unused;
}

/* The children live to the end, so a socket that one of them keeps blocks the port until then. */
TEST(children_keep_no_port_of_nodes_that_open_or_close) {
    enum { CHILDREN = 100 };
    pid_t pids[CHILDREN];
    int end[2], i, bad = 0;
    pthread_t thread;
    gossip_node node = {0};
    own_address(taken, sizeof taken, "0");
    CHECK_OK(open_at(taken, &node));
    address_of(node, taken, sizeof taken);
    CHECK_OK(gossip_close(node));
    CHECK_EQ(pipe(end), 0);
    stop = 0;
    CHECK_EQ(pthread_create(&thread, NULL, reopens, NULL), 0);
    fflush(NULL);
    for (i = 0; i < CHILDREN; ++i) {
        pids[i] = fork();
        if (pids[i] == 0) {
            char byte;
            close(end[1]);
            while (read(end[0], &byte, 1) < 0 && errno == EINTR) {
            }
            _exit(0);
        }
        /* Forks at all points of opening and closing. */
        if (i % 4 != 0) check_pause();
    }
    stop = 1;
    pthread_join(thread, NULL);
    close(end[0]);
    close(end[1]);
    for (i = 0; i < CHILDREN; ++i) bad |= pids[i] < 0 || check_ended(pids[i]) != 0;
    CHECK_OK(reopened);
    CHECK(opened > 0);
    CHECK(!bad);
}

int main(void) {
    if (check_child_may_allocate()) RUN(children_forked_under_load_open_and_close_nodes);
    RUN(children_keep_no_port_of_nodes_that_open_or_close);
    return check_end();
}
