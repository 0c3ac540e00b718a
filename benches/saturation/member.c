// A member for run.py: member SETTINGS MEMBERS WRITERS keys|churn|none SECONDS
//
// Prints its address, and "ready" when it knows all members. The load begins at the next line of
// input. Then it prints its figures as JSON, and goes on to serve the others until its input ends.
// The writers have the ids m0, m1 and so on. All members share the clock of the machine.

#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "cluster_gossip.h"

enum {
    KEYS = 50000,      // keys that a writer sets in turn
    LIVE_KEYS = 100,   // keys that a writer has at a time while it sets and deletes
    VALUE_SIZE = 64,   // bytes
    BUSY_EVERY = 1000, // other keys between two writes of the busy one
    PATIENCE_S = 60,   // time for the start, and for the recovery
    TEXT_SIZE = 256,
};

typedef struct {
    gossip_node node;
    int is_churn;
    double end;
    uint64_t sets;
} Writer;

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + ((double)time.tv_nsec / 1e9);
}

static void sleep_ms(long ms) {
    struct timespec time = {0, ms * 1000000};
    nanosleep(&time, NULL);
}

static void must(gossip_status status, const char *what) {
    if (status != GOSSIP_OK) {
        fprintf(stderr, "member: %s has failed with status %d\n", what, (int)status);
        _Exit(1);
    }
}

static void set(gossip_node node, const char *key, const void *value, size_t size) {
    must(gossip_set(node, key, strlen(key), "", value, size, NULL, 0), "set");
}

// Copies the value of a member's key. Returns whether there is one.
static int get(gossip_node node, const char *member, const char *key, void *value, size_t size) {
    gossip_entries *found = NULL;
    must(gossip_get(node, member, key, strlen(key), 0, &found), "get");
    int is_there = gossip_entries_len(found) > 0;
    if (is_there) {
        memcpy(value, gossip_entry_value(gossip_entries_at(found, 0), NULL), size);
    }
    gossip_entries_free(found);
    return is_there;
}

// Sum of the sequence numbers of a member's keys. A missing, old or undeleted key changes it.
static uint64_t checksum(gossip_node node, const char *member) {
    gossip_entries *found = NULL;
    must(gossip_get(node, member, "key", 3, GOSSIP_GET_PREFIX, &found), "get");
    uint64_t sum = 0;
    for (size_t i = 0; i < gossip_entries_len(found); i++) {
        sum += gossip_entry_seq(gossip_entries_at(found, i));
    }
    gossip_entries_free(found);
    return sum;
}

static void *write_keys(void *argument) {
    Writer *writer = argument;
    char key[TEXT_SIZE];
    uint64_t value[VALUE_SIZE / sizeof(uint64_t)] = {0};
    for (uint64_t n = 0;; n++) {
        if (n % BUSY_EVERY == 0) {
            double time = now();
            set(writer->node, "busy", &time, sizeof time);
            if (time >= writer->end) {
                writer->sets = n;
                return NULL;
            }
        }
        value[0] = n;
        snprintf(key, sizeof key, "key%llu", (unsigned long long)(writer->is_churn ? n : n % KEYS));
        set(writer->node, key, value, sizeof value);
        if (writer->is_churn && n >= LIVE_KEYS) {
            snprintf(key, sizeof key, "key%llu", (unsigned long long)(n - LIVE_KEYS));
            must(gossip_delete(writer->node, key, strlen(key)), "delete");
        }
    }
}

// The highest age of a writer's busy key here until `end`, in seconds.
static double watch_lag(gossip_node node, long writers, double end) {
    double start = now();
    double lag = 0;
    while (now() < end) {
        for (long i = 0; i < writers; i++) {
            char member[TEXT_SIZE];
            snprintf(member, sizeof member, "m%ld", i);
            double time = now();
            double written = start;
            get(node, member, "busy", &written, sizeof written);
            lag = time - written > lag ? time - written : lag;
        }
        sleep_ms(20);
    }
    return lag;
}

// Waits until this member has exactly the keys of each writer. Returns the time since `end`.
static double await_recovery(gossip_node node, long writers, double end) {
    for (long i = 0; i < writers; i++) {
        char member[TEXT_SIZE];
        snprintf(member, sizeof member, "m%ld", i);
        while (now() < end + PATIENCE_S) {
            uint64_t sum = 0;
            int is_stated = get(node, member, "checksum", &sum, sizeof sum);
            if (is_stated && sum == checksum(node, member)) {
                break;
            }
            // Reading all keys takes processor time from the members.
            sleep_ms(is_stated ? 250 : 20);
        }
    }
    return now() - end;
}

static long long metric(gossip_node node, const char *name) {
    gossip_table *table = NULL;
    must(gossip_metrics_get(node, &table), "metrics");
    long long value = -1;
    for (size_t row = 0; row < gossip_table_len(table); row++) {
        if (strcmp(gossip_table_text(table, row, 0, NULL), name) == 0) {
            value = gossip_table_number(table, row);
        }
    }
    gossip_table_free(table);
    return value;
}

static void skip_line(void) {
    int next = 0;
    while (next != '\n' && next != EOF) {
        next = getchar();
    }
}

int main(int count, char **arguments) {
    if (count != 6) {
        fprintf(stderr, "usage: member SETTINGS MEMBERS WRITERS keys|churn|none SECONDS\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    size_t members = strtoul(arguments[2], NULL, 10);
    long writers = strtol(arguments[3], NULL, 10);
    gossip_node node = {0};
    gossip_members *self = NULL;
    must(gossip_open_text(arguments[1], &node, NULL, 0), "open");
    must(gossip_self(node, &self), "self");
    puts(gossip_member_address(gossip_members_at(self, 0), NULL));
    must(gossip_wait_for_members(node, members, PATIENCE_S * 1000), "the wait for members");
    puts("ready");
    skip_line();

    double end = now() + strtod(arguments[5], NULL);
    Writer writer = {node, strcmp(arguments[4], "churn") == 0, end, 0};
    int writes = strcmp(arguments[4], "none") != 0;
    pthread_t thread = {0};
    if (writes && pthread_create(&thread, NULL, write_keys, &writer) != 0) {
        return 1;
    }
    double lag = watch_lag(node, writers, end);
    if (writes) {
        pthread_join(thread, NULL);
        uint64_t sum = checksum(node, gossip_member_id(gossip_members_at(self, 0), NULL));
        set(node, "checksum", &sum, sizeof sum);
    }
    double recovery = await_recovery(node, writers, end);
    struct rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    printf("{\"sets\": %llu, \"lag_s\": %f, \"recovery_s\": %f, \"memory_mb\": %f, "
           "\"suspicions\": %lld, \"deaths\": %lld}\n",
           (unsigned long long)writer.sets, lag, recovery, (double)usage.ru_maxrss * 1024 / 1e6,
           metric(node, "suspicions"), metric(node, "deaths"));
    skip_line();
    gossip_members_free(self);
    return 0;
}
