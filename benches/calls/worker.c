// Times the calls that run.py asks for, in C. README.md has the protocol. Without an argument, it
// joins no cluster and only calls Redis.
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cluster_gossip.h"

enum { WORDS_MAX = 16, REDIS_PORT = 6379, KEEP = 10, BATCH = 1000, TIMEOUT_MS = 15000 };

#define KEY key, key_len
#define VALUE value, value_len

static gossip_node node;
static redisContext *redis;
static char *key;
static char *value;
static size_t key_len;
static size_t value_len;
static const char *words[WORDS_MAX];
static size_t lengths[WORDS_MAX];
static int word_count;

static void must(gossip_status status) {
    if (status != GOSSIP_OK) {
        (void)fprintf(stderr, "%s\n", gossip_last_error(status));
        abort();
    }
}

static void call_redis(void) {
    redisReply *reply = redisCommandArgv(redis, word_count, words, lengths);
    if (reply == NULL || reply->type == REDIS_REPLY_ERROR) {
        (void)fprintf(stderr, "Redis: %s\n", reply == NULL ? redis->errstr : reply->str);
        abort();
    }
    freeReplyObject(reply);
}

static void read_entries(const char *member, uint32_t flags) {
    gossip_entries *entries = NULL;
    must(gossip_get(node, member, KEY, flags, &entries));
    gossip_entries_free(entries);
}

static void count(uint32_t flags) {
    size_t size = 0;
    must(gossip_view_count(node, KEY, flags, &size));
}

static void set(void) { must(gossip_set(node, KEY, NULL, VALUE, NULL, 0)); }
static void get(void) { read_entries("peer", 0); }
static void get_all(void) { read_entries(NULL, 0); }
static void prefix(void) { read_entries(NULL, GOSSIP_GET_PREFIX); }
static void shared_prefix(void) { read_entries(NULL, GOSSIP_GET_PREFIX | GOSSIP_GET_SHARED); }
static void view_open(void) { must(gossip_view_check(node, KEY, GOSSIP_GET_PREFIX)); }
static void view_count(void) { count(GOSSIP_GET_PREFIX); }
static void shared_view_count(void) { count(GOSSIP_GET_PREFIX | GOSSIP_GET_SHARED); }
static void share(void) { must(gossip_share(node, KEY, NULL, VALUE, 0, 0, NULL, NULL, 0)); }
static void append(void) { must(gossip_append(node, KEY, NULL, VALUE, KEEP, NULL, NULL, 0)); }

static void set_delete(void) {
    set();
    must(gossip_delete(node, KEY));
}

static void flag(void) {
    int32_t is_on = 0;
    must(gossip_shared_bool(node, KEY, &is_on));
}

static void events(void) {
    gossip_queue queue;
    gossip_sub sub;
    must(gossip_queue_new(0, &queue));
    const uint32_t flags = GOSSIP_SUB_INITIAL | GOSSIP_SUB_PREFIX;
    must(gossip_subscribe_queue(node, GOSSIP_EVENTS_ENTRIES, NULL, KEY, flags, queue, 0, &sub));
    for (bool is_done = false; !is_done;) {
        gossip_events *batch = NULL;
        must(gossip_queue_take(queue, BATCH, TIMEOUT_MS, &batch));
        for (size_t i = 0; i < gossip_events_len(batch); i++) {
            const uint32_t kind = gossip_event_kind(gossip_events_at(batch, i));
            is_done = is_done || kind == GOSSIP_EVENT_INITIAL_DONE;
        }
        gossip_events_free(batch);
    }
    must(gossip_queue_free(queue));
}

static void journal(void) {
    gossip_entries *entries = NULL;
    must(gossip_journal_get(node, "peer", KEY, 0, BATCH, &entries));
    gossip_entries_free(entries);
}

static void send(void) {
    size_t receivers = 0;
    must(gossip_send(node, NULL, KEY, GOSSIP_VALUE_BYTES, NULL, VALUE, 0, &receivers, NULL, 0));
}

static void request(void) {
    gossip_entries *reply = NULL;
    must(gossip_request(node, "peer", KEY, GOSSIP_VALUE_BYTES, NULL, VALUE, 0, TIMEOUT_MS, &reply,
                        NULL, 0));
    gossip_entries_free(reply);
}

static void merged(void) {
    gossip_entries *result = NULL;
    must(gossip_merge(node, KEY, GOSSIP_MERGE_SUM, &result));
    gossip_entries_free(result);
}

static void members(void) {
    gossip_members *list = NULL;
    must(gossip_members_get(node, 0, &list));
    gossip_members_free(list);
}

static void leader(void) {
    gossip_members *list = NULL;
    must(gossip_leader(node, KEY, &list));
    gossip_members_free(list);
}

static void owns(void) {
    size_t place = 0;
    must(gossip_owns(node, KEY, 1, NULL, 0, &place));
}

static void pick(void) {
    gossip_bytes *url = NULL;
    must(gossip_service_pick(node, KEY, &url));
    gossip_bytes_free(url);
}

static void pick_key(void) {
    gossip_bytes *url = NULL;
    must(gossip_service_pick_with(node, KEY, VALUE, NULL, 0, NULL, 0, &url));
    gossip_bytes_free(url);
}

static void metrics(void) {
    gossip_bytes *text = NULL;
    must(gossip_metrics(node, GOSSIP_FORMAT_PROMETHEUS, &text));
    gossip_bytes_free(text);
}

static const struct operation {
    const char *name;
    void (*call)(void);
} OPERATIONS[] = {
    {"redis", call_redis},      {"set", set},
    {"set-delete", set_delete}, {"get", get},
    {"get-all", get_all},       {"share", share},
    {"flag", flag},             {"prefix", prefix},
    {"view-open", view_open},   {"shared-prefix", shared_prefix},
    {"view-count", view_count}, {"shared-view-count", shared_view_count},
    {"events", events},         {"append", append},
    {"journal", journal},       {"send", send},
    {"request", request},       {"merged", merged},
    {"members", members},       {"owns", owns},
    {"leader", leader},         {"pick", pick},
    {"pick-key", pick_key},     {"metrics", metrics},
};

static void add_word(const char *word) {
    if (*word != '\0' && word_count < WORDS_MAX) {
        words[word_count] = word;
        lengths[word_count++] = strlen(word);
    }
}

static long long nanoseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (now.tv_sec * 1'000'000'000LL) + now.tv_nsec;
}

static long long run(char *line) {
    const char *name = strsep(&line, "\t");
    key = strsep(&line, "\t");
    value = strsep(&line, "\t");
    const struct operation *operation = OPERATIONS;
    while (strcmp(operation->name, name) != 0) {
        if (++operation == OPERATIONS + (sizeof OPERATIONS / sizeof *OPERATIONS)) abort();
    }
    key_len = strlen(key);
    value_len = strlen(value);
    word_count = 0;
    for (char *rest = key; operation->call == call_redis && rest != NULL;) {
        add_word(strsep(&rest, " "));
    }
    add_word(value);
    const long long start = nanoseconds();
    for (long left = strtol(line, NULL, 0); left > 0; left--) {
        operation->call();
    }
    return nanoseconds() - start;
}

static void join(const char *cluster) {
    gossip_config config;
    must(gossip_config_new(&config));
    must(gossip_config_read_env(config, NULL, 0, NULL, 0));
    must(gossip_config_set(config, "cluster", cluster, NULL, 0));
    must(gossip_open(config, &node, NULL, 0));
    must(gossip_config_free(config));
    must(gossip_wait_synced(node, TIMEOUT_MS));
}

int main(int argc, char **argv) {
    if (argc > 1) join(argv[1]);
    redis = redisConnect("127.0.0.1", REDIS_PORT);
    char *line = NULL;
    for (size_t room = 0; getline(&line, &room, stdin) > 0;) {
        printf("%lld\n", run(line));
        (void)fflush(stdout);
    }
    free(line);
    return 0;
}
