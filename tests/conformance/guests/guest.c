/* The C program of test_situations.py: guest SITUATION SETTINGS (../README.md). */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster_gossip.h"
#include "process.h"

#define ANOTHER "cluster=another\nbind=127.0.0.1:0"
#define MIB ((size_t)1 << 20)

static gossip_node node, other;
static gossip_queue queue, feed;
/* Posted by a thread or callback for which the main thread waits. */
static sem_t progress;

static gossip_node open_with(const char *text) {
    char message[GOSSIP_ERRBUF];
    gossip_node opened = {0};
    const gossip_status status = gossip_open_text(text, &opened, message, sizeof message);
    if (status != GOSSIP_OK) fprintf(stderr, "%s\n", message);
    MUST(status == GOSSIP_OK);
    return opened;
}

static void leave_and_close(void) {
    gossip_leave(node, -1);
    gossip_close(node);
}

/* Opens a node, and waits until it has joined `seed`. */
static gossip_node open_beside(gossip_node seed, const char *id) {
    char text[200];
    gossip_members *self;
    gossip_node opened;
    MUST(gossip_self(seed, &self) == GOSSIP_OK);
    snprintf(text, sizeof text, ANOTHER "\nid=%s\nseeds=%s", id,
             gossip_member_address(gossip_members_at(self, 0), NULL));
    gossip_members_free(self);
    opened = open_with(text);
    MUST(gossip_wait_synced(opened, -1) == GOSSIP_OK);
    return opened;
}

static gossip_queue subscribed(gossip_node to, uint32_t kinds) {
    gossip_queue made;
    gossip_sub sub;
    MUST(gossip_queue_new(0, &made) == GOSSIP_OK);
    MUST(gossip_subscribe_queue(to, kinds, NULL, NULL, 0, 0, made, 0, &sub) == GOSSIP_OK);
    return made;
}

/* The kind of the next event; 0 if none comes. */
static uint32_t next_kind(gossip_queue from, int32_t timeout_ms) {
    gossip_events *events;
    uint32_t kind;
    if (gossip_queue_take(from, 1, timeout_ms, &events) != GOSSIP_OK) return 0;
    kind = gossip_event_kind(gossip_events_at(events, 0));
    gossip_events_free(events);
    return kind;
}

static void *reads_to_the_end(void *unused) {
    while (next_kind(feed, -1) != GOSSIP_EVENT_CLOSED) {}
    return unused;
}

/* ---- threads that are in all kinds of calls, until the node is closed ---- */

static void *writes(void *unused) {
    gossip_entries *entries;
    int64_t n = 0;
    while (gossip_set_int(node, "n", GOSSIP_NUL, ++n, NULL, 0) == GOSSIP_OK)
        if (gossip_get(node, NULL, "n", GOSSIP_NUL, 0, &entries) == GOSSIP_OK)
            gossip_entries_free(entries);
    return unused;
}

static void *subscribes(void *unused) {
    gossip_sub sub;
    gossip_bytes *page;
    while (gossip_subscribe_queue(node, GOSSIP_EVENTS_ALL, NULL, NULL, 0, GOSSIP_SUB_INITIAL, queue,
                                  0, &sub) == GOSSIP_OK) {
        if (gossip_describe(node, &page) == GOSSIP_OK) gossip_bytes_free(page);
        gossip_unsubscribe(sub);
    }
    return unused;
}

static void *takes(void *unused) {
    gossip_events *events;
    while (gossip_queue_take(queue, 100, -1, &events) == GOSSIP_OK) gossip_events_free(events);
    return unused;
}

static void *waits(void *unused) {
    gossip_wait_for_members(node, 1000, -1);
    return unused;
}

/* ---- callbacks ---- */

static void ignores(void *user, const gossip_event *event) { (void)user, (void)event; }

static void posts(void *user, const gossip_event *event) {
    (void)user, (void)event;
    MUST(has_own_context());
    sem_post(&progress);
}

static void exits(void *user, const gossip_event *event) {
    (void)user, (void)event;
    exit(3);
}

static void leaves(void *user, const gossip_event *event) {
    (void)user, (void)event;
    gossip_leave(node, -1);
    gossip_close_nowait(node);
}

static void call_back(gossip_event_fn function) {
    gossip_sub sub;
    MUST(gossip_subscribe(node, GOSSIP_EVENTS_ALL, NULL, NULL, 0, GOSSIP_SUB_INITIAL, function,
                          NULL, NULL, &sub) == GOSSIP_OK);
}

/* ---- the situations ---- */

/* Until a signal, a thread or a callback ends the process. */
static int stay(void) {
    for (;;) pause();
    return 0;
}

static int returns(void) { return 3; }

static int exit_main(void) { exit(3); }

static void *exit_thread(void *unused) {
    (void)unused;
    exit(3);
}

static int exit_in_thread(void) {
    start(exit_thread);
    waits(NULL);
    return stay();
}

static int exit_in_callback(void) {
    call_back(exits);
    return stay();
}

/* main has registered leave_and_close before the node was opened. */
static int exit_handlers(void) {
    MUST(atexit(leave_and_close) == 0);
    exit(3);
}

static void open_and_close(void) {
    gossip_sub sub;
    other = open_with(ANOTHER);
    MUST(gossip_subscribe(other, GOSSIP_EVENTS_ALL, NULL, NULL, 0, GOSSIP_SUB_INITIAL, ignores,
                          NULL, NULL, &sub) == GOSSIP_OK);
    MUST(gossip_set_int(other, "n", GOSSIP_NUL, 1, NULL, 0) == GOSSIP_OK);
    MUST(gossip_close(other) == GOSSIP_OK);
    leave_and_close();
}

static int open_at_exit(void) {
    MUST(atexit(open_and_close) == 0);
    exit(3);
}

static int quick(void) { quick_exit(3); }

static int immediate(void) { _exit(3); }

static int uncaught(void) { abort(); }

static void *leave_thread(void *unused) {
    leave_and_close();
    return unused;
}

static int close_everywhere(void) {
    pthread_t threads[4];
    size_t i;
    call_back(leaves);
    for (i = 0; i < 4; ++i) threads[i] = start(leave_thread);
    leave_and_close();
    for (i = 0; i < 4; ++i) pthread_join(threads[i], NULL);
    MUST(gossip_close(node) == GOSSIP_ERR_CLOSED);
    return 0;
}

static int forks(void) {
    int i, status;
    for (i = 0; i < 20; ++i) {
        const pid_t child = fork();
        MUST(child >= 0);
        if (child == 0) {
            MUST(sockets() == 0);
            /* Runs the handlers of the parent too. */
            exit(gossip_close(node) == GOSSIP_ERR_FORKED ? 0 : 71);
        }
        MUST(waitpid(child, &status, 0) == child && status == 0);
    }
    leave_and_close();
    return 0;
}

/* What needs a resource is refused in words, the node goes on, and everything works again later. */
static void refused_for_now(gossip_event_fn function) {
    char message[GOSSIP_ERRBUF];
    gossip_sub sub;
    const gossip_status status = gossip_open_text(ANOTHER, &other, message, sizeof message);
    MUST(status == GOSSIP_ERR_NO_RESOURCES && message[0] != '\0');
    MUST(gossip_set_int(node, "m", GOSSIP_NUL, 1, NULL, 0) == GOSSIP_OK);
    if (function != NULL)
        MUST(gossip_subscribe(node, GOSSIP_EVENTS_ALL, NULL, NULL, 0, 0, function, NULL, NULL,
                              &sub) == GOSSIP_ERR_NO_RESOURCES);
}

static int works_again(void) {
    MUST(gossip_close(open_with(ANOTHER)) == GOSSIP_OK);
    call_back(posts);
    sem_wait(&progress);
    leave_and_close();
    return 0;
}

/* Sets the soft limit of a resource and returns the old one. */
static rlim_t limit(int what, rlim_t soft) {
    struct rlimit now;
    rlim_t before;
    MUST(getrlimit(what, &now) == 0);
    before = now.rlim_cur;
    now.rlim_cur = soft;
    MUST(setrlimit(what, &now) == 0);
    return before;
}

static int no_descriptors(void) {
    const rlim_t full = limit(RLIMIT_NOFILE, 3);
    refused_for_now(NULL);
    limit(RLIMIT_NOFILE, full);
    return works_again();
}

static int no_threads(void) {
    rlim_t full;
    /* The limit does not hold for root. */
    MUST(geteuid() != 0 || setuid(65534) == 0);
    full = limit(RLIMIT_NPROC, 1);
    refused_for_now(ignores);
    limit(RLIMIT_NPROC, full);
    return works_again();
}

static int no_memory(void) {
    rlim_t full;
    unsigned long pages = 0;
    char key[32];
    char *value = calloc(8, MIB);
    gossip_status status = GOSSIP_OK;
    int i;
    FILE *statm = fopen("/proc/self/statm", "r");
    MUST(value != NULL && statm != NULL && fscanf(statm, "%lu", &pages) == 1);
    fclose(statm);
    full = limit(RLIMIT_AS, (rlim_t)pages * (rlim_t)sysconf(_SC_PAGESIZE) + 96 * MIB);
    for (i = 0; i < 20 && status == GOSSIP_OK; ++i) {
        snprintf(key, sizeof key, "large-%d", i);
        status = gossip_set(node, key, GOSSIP_NUL, NULL, value, 8 * MIB, NULL, 0);
    }
    MUST(status == GOSSIP_ERR_NO_RESOURCES);
    MUST(gossip_set_int(node, "m", GOSSIP_NUL, 1, NULL, 0) == GOSSIP_OK);
    limit(RLIMIT_AS, full);
    return works_again();
}

static int exit_in_callback_closes(void) {
    MUST(atexit(leave_and_close) == 0);
    return exit_in_callback();
}

static void *writes_strictly(void *unused) {
    for (;;) MUST(gossip_set_int(node, "m", GOSSIP_NUL, 1, NULL, 0) == GOSSIP_OK);
    return unused;
}

/* An exit handler from before the opening. It needs a node that still hears of new members. */
static void admits_a_member(void) {
    gossip_close(open_beside(other, "late"));
}

static int exit_unnoticed(void) {
    other = open_with(ANOTHER);
    start(writes_strictly);
    start(exit_thread);
    waits(NULL);
    _exit(70);
}

static int exit_on_signal(void) { return writes(NULL) != NULL; }

static pthread_t reader;

static void close_and_join(void) {
    leave_and_close();
    MUST(pthread_join(reader, NULL) == 0);
}

static int exit_joins_reader(void) {
    feed = subscribed(node, GOSSIP_EVENTS_ALL);
    reader = start(reads_to_the_end);
    MUST(atexit(close_and_join) == 0);
    return 3;
}

static int context(void) {
    fesetround(FE_UPWARD);
    return works_again();
}

static void close_failed(void) { MUST(gossip_close(node) == GOSSIP_OK); }

static int closed_descriptors(void) {
    other = open_with(ANOTHER);
    close_descriptors();
    MUST(gossip_close(other) == GOSSIP_OK);
    MUST(gossip_wait_for_members(node, 1000, -1) == GOSSIP_ERR_FAILED);
    with_numbers_reused(close_failed);
    open_beside(open_with(ANOTHER), "new");
    return 0;
}

static int odd_timeouts(void) {
    MUST(gossip_wait_for_members(node, 1000, 0) == GOSSIP_ERR_TIMEOUT);
    MUST(gossip_wait_for_members(node, 1000, -2) == GOSSIP_ERR_INVALID_ARGUMENT);
    MUST(gossip_wait_for_members(node, 1000, INT32_MIN) == GOSSIP_ERR_INVALID_ARGUMENT);
    MUST(gossip_wait_for_members(node, 1, INT32_MAX) == GOSSIP_OK);
    return 0;
}

/* ---- situations with further nodes ---- */

static size_t taken;

static void *takes_until_cancelled(void *unused) {
    gossip_events *events;
    for (;; pthread_testcancel()) {
        if (gossip_queue_take(feed, 100, 1, &events) != GOSSIP_OK) continue;
        taken += gossip_events_len(events);
        gossip_events_free(events);
    }
    return unused;
}

static int interrupted_read(void) {
    size_t i;
    other = open_with(ANOTHER);
    feed = subscribed(other, GOSSIP_EVENT_ENTRY_CHANGED);
    for (i = 1; i <= 50; ++i) {
        const pthread_t thread = start(takes_until_cancelled);
        MUST(gossip_set_int(other, "k", GOSSIP_NUL, 1, NULL, 0) == GOSSIP_OK);
        cancel(thread);
        taken += next_kind(feed, 0) != 0;
        MUST(taken == i);
    }
    return 0;
}

static void *opens(void *unused) {
    other = open_with(ANOTHER);
    return unused;
}

static int interrupted_open(void) {
    int i;
    for (i = 0; i < 20; ++i) {
        cancel(start(opens));
        MUST(gossip_close(other) == GOSSIP_OK);
    }
    return 0;
}

static void *closes(void *unused) {
    gossip_leave(other, -1);
    gossip_close(other);
    return unused;
}

static int interrupted_close(void) {
    int i;
    for (i = 0; i < 20; ++i) {
        other = open_with(ANOTHER);
        cancel(start(closes));
        MUST(gossip_close(other) == GOSSIP_ERR_CLOSED);
    }
    return 0;
}

static void *subscribes_to_other(void *unused) {
    gossip_sub sub;
    sem_post(&progress);
    while (gossip_subscribe_queue(other, GOSSIP_EVENTS_ALL, NULL, NULL, 0, GOSSIP_SUB_INITIAL, feed,
                                  0, &sub) == GOSSIP_OK)
        gossip_unsubscribe(sub);
    return unused;
}

static int subscribe_at_close(void) {
    char key[16];
    int i, n;
    for (i = 0; i < 40; ++i) {
        other = open_with(ANOTHER);
        MUST(gossip_queue_new(0, &feed) == GOSSIP_OK);
        for (n = 0; n < 500; ++n) {
            snprintf(key, sizeof key, "%d", n);
            MUST(gossip_set_int(other, key, GOSSIP_NUL, n, NULL, 0) == GOSSIP_OK);
        }
        reader = start(subscribes_to_other);
        sem_wait(&progress);
        /* Ends the queue first in every other round, once the thread is at work. */
        next_kind(feed, 1);
        if (i % 2) gossip_queue_free(feed);
        MUST(gossip_close(other) == GOSSIP_OK);
        gossip_queue_free(feed);
        MUST(pthread_join(reader, NULL) == 0);
    }
    return 0;
}

static int hopeless_waits(void) {
    const gossip_node seed = open_with(ANOTHER);
    other = open_beside(seed, "leaves");
    MUST(gossip_leave_nowait(other) == GOSSIP_OK);
    MUST(gossip_wait_for_members(other, 1000, -1) == GOSSIP_ERR_LEFT);
    other = open_beside(seed, "banned");
    MUST(gossip_ban(seed, "banned", NULL, 0) == GOSSIP_OK);
    MUST(gossip_wait_for_members(other, 1000, -1) == GOSSIP_ERR_BANNED);
    other = open_beside(seed, "twin");
    feed = subscribed(other, GOSSIP_EVENTS_ALL);
    open_beside(seed, "twin");
    MUST(gossip_wait_for_members(other, 1000, -1) == GOSSIP_ERR_FAILED);
    reads_to_the_end(NULL);
    return 0;
}

static int slow_reader(void) {
    const gossip_node seed = open_with(ANOTHER);
    char id[] = "a";
    int joins = 0, leaves = 0;
    const gossip_queue quick_feed = subscribed(seed, GOSSIP_EVENT_MEMBER_LEFT);
    uint32_t kind;
    feed = subscribed(seed, GOSSIP_EVENTS_MEMBERS);
    for (; *id <= 'c'; ++*id) {
        MUST(gossip_leave_nowait(open_beside(seed, id)) == GOSSIP_OK);
        next_kind(quick_feed, -1);
    }
    gossip_close(seed);
    while ((kind = next_kind(feed, -1)) != GOSSIP_EVENT_CLOSED) {
        joins += kind == GOSSIP_EVENT_MEMBER_JOINED;
        leaves += kind == GOSSIP_EVENT_MEMBER_LEFT;
    }
    MUST(joins == 3 && leaves == 3);
    return 0;
}

static const struct {
    const char *name;
    int (*run)(void);
} situations[] = {
    {"return", returns},
    {"exit", exit_main},
    {"exit-in-thread", exit_in_thread},
    {"exit-in-callback", exit_in_callback},
    {"exit-handlers", exit_handlers},
    {"open-at-exit", open_at_exit},
    {"quick-exit", quick},
    {"uncaught", uncaught},
    {"sigterm", stay},
    {"sigint", stay},
    {"close-everywhere", close_everywhere},
    {"fork", forks},
    {"no-descriptors", no_descriptors},
    {"no-threads", no_threads},
    {"no-memory", no_memory},
    {"immediate-exit", immediate},
    {"exit-in-callback-closes", exit_in_callback_closes},
    {"exit-joins-reader", exit_joins_reader},
    {"exit-unnoticed", exit_unnoticed},
    {"exit-on-signal", exit_on_signal},
    {"interrupted-read", interrupted_read},
    {"interrupted-open", interrupted_open},
    {"interrupted-close", interrupted_close},
    {"subscribe-at-close", subscribe_at_close},
    {"closed-descriptors", closed_descriptors},
    {"hopeless-waits", hopeless_waits},
    {"odd-timeouts", odd_timeouts},
    {"slow-reader", slow_reader},
    {"context", context},
};

int main(int argc, char **argv) {
    size_t i, at = sizeof situations / sizeof *situations;
    MUST(argc == 3);
    for (i = 0; i < sizeof situations / sizeof *situations; ++i)
        if (strcmp(argv[1], situations[i].name) == 0) at = i;
    MUST(at < sizeof situations / sizeof *situations);
    if (situations[at].run == exit_handlers) MUST(atexit(leave_and_close) == 0);
    if (situations[at].run == exit_unnoticed) MUST(atexit(admits_a_member) == 0);
    if (situations[at].run == exit_on_signal) signal(SIGTERM, exit_in_handler);
    MUST(sem_init(&progress, 0, 0) == 0);
    node = open_with(argv[2]);
    MUST(gossip_queue_new(0, &queue) == GOSSIP_OK);
    MUST(gossip_wait_for_members(node, 2, -1) == GOSSIP_OK);
    /* These two start the thread for callbacks themselves. */
    if (situations[at].run != no_threads && situations[at].run != context) call_back(ignores);
    start(writes);
    start(subscribes);
    start(takes);
    start(waits);
    puts("ready");
    fflush(stdout);
    return situations[at].run();
}
