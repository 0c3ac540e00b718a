// Measures calls beside state that does not concern them, at two sizes: `make bench-costs`.
//
// Each figure is the median of several rounds, in processor time of the calling thread.
// LD_LIBRARY_PATH can give the program another build of the library.
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "cluster_gossip.h"

enum { ROUNDS = 15, CALLS = 200, NAME_SIZE = 32, VALUE_SIZE = 64, FACTOR = 10 };

#define TEXT(text) (text), GOSSIP_NUL

static gossip_node node;
static gossip_queue queue;
static const char VALUE[VALUE_SIZE];

static void must(gossip_status status) {
    if (status != GOSSIP_OK) {
        (void)fprintf(stderr, "a call has failed with status %d\n", status);
        abort();
    }
}

static double micros(void) {
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void set(const char *key) {
    must(gossip_set(node, TEXT(key), NULL, VALUE, sizeof VALUE, NULL, 0));
}

static void get(const char *key, uint32_t flags) {
    gossip_entries *entries = NULL;
    must(gossip_get(node, NULL, TEXT(key), flags, &entries));
    gossip_entries_free(entries);
}

static void append(const char *key) {
    must(gossip_append(node, TEXT(key), NULL, VALUE, sizeof VALUE, 1, NULL, NULL, 0));
}

static gossip_sub subscribe(const char *key, uint32_t kinds) {
    gossip_sub sub;
    must(gossip_subscribe_queue(node, kinds, NULL, TEXT(key), GOSSIP_SUB_INITIAL, queue, 0, &sub));
    return sub;
}

static void add_subscription(const char *key) { subscribe(key, GOSSIP_EVENTS_ENTRIES); }

static void add_check(const char *key) {
    gossip_watch watch;
    must(gossip_watch_consensus(node, TEXT(key), NULL, 0, NULL, &watch, NULL, 0));
}

static void add_ban(const char *member) { must(gossip_ban(node, member, NULL, 0)); }

static void get_one(void) { get("one", 0); }
static void get_prefix(void) { get("on", GOSSIP_GET_PREFIX); }
static void set_one(void) { set("one"); }
static void subscribe_one(void) { must(gossip_unsubscribe(subscribe("one", GOSSIP_EVENTS_ENTRIES))); }
static void follow_one(void) { must(gossip_unsubscribe(subscribe("log", GOSSIP_EVENT_APPENDED))); }
static void wait_first(void) { must(gossip_wait_held(node, 1, GOSSIP_HELD_ALL, NULL, 0, -1, NULL, 0)); }

struct row {
    const char *name;
    int size;
    // Adds one piece of the state beside the call.
    void (*add)(const char *name);
    // NULL measures `add`.
    void (*call)(void);
};

static const struct row ROWS[] = {
    {"get, beside keys", 10000, set, get_one},
    {"set, beside keys", 10000, set, set_one},
    {"set of a new key", 10000, set, NULL},
    {"subscribe to one key, beside keys", 10000, set, subscribe_one},
    {"prefix read with one hit, beside keys", 10000, set, get_prefix},
    {"follow one journal, beside journals", 5000, append, follow_one},
    {"set, beside consensus checks", 1000, add_check, set_one},
    {"set, beside subscriptions", 1000, add_subscription, set_one},
    {"wait_held of an old number, beside keys", 10000, set, wait_first},
    {"one ban, of so many", 250, add_ban, NULL},
};

static int compare(const void *a, const void *b) {
    double first = *(const double *)a;
    double second = *(const double *)b;
    return (first > second) - (first < second);
}

// One round in a new node: the microseconds of one call.
static double round_of(const struct row *row, int size) {
    must(gossip_open_text("bind=127.0.0.1:0", &node, NULL, 0));
    must(gossip_queue_new(0, &queue));
    set("one");
    append("log");
    double start = micros();
    for (int i = 0; i < size; i++) {
        char name[NAME_SIZE];
        (void)snprintf(name, sizeof name, "other%d", i);
        row->add(name);
    }
    double time = (micros() - start) / size;
    if (row->call != NULL) {
        double times[ROUNDS];
        for (int round = 0; round < ROUNDS; round++) {
            start = micros();
            for (int i = 0; i < CALLS; i++) {
                row->call();
            }
            times[round] = (micros() - start) / CALLS;
        }
        qsort(times, ROUNDS, sizeof *times, compare);
        time = times[ROUNDS / 2];
    }
    must(gossip_queue_free(queue));
    must(gossip_close(node));
    return time;
}

static double median_of_nodes(const struct row *row, int size) {
    double times[] = {round_of(row, size), round_of(row, size), round_of(row, size)};
    qsort(times, sizeof times / sizeof *times, sizeof *times, compare);
    return times[1];
}

// An argument limits the run to so many of the first rows.
int main(int count, char **arguments) {
    size_t rows = sizeof ROWS / sizeof *ROWS;
    size_t wanted = count > 1 ? strtoul(arguments[1], NULL, 0) : rows;
    printf("%-42s %8s %10s %10s %6s\n", "call", "size", "1 x, us", "10 x, us", "ratio");
    for (const struct row *row = ROWS; row < ROWS + rows && row < ROWS + wanted; row++) {
        double small = median_of_nodes(row, row->size);
        double large = median_of_nodes(row, FACTOR * row->size);
        printf("%-42s %8d %10.3f %10.3f %6.2f\n", row->name, row->size, small, large, large / small);
        (void)fflush(stdout);
    }
    return 0;
}
