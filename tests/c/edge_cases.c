/* Runs tests/edge-cases.txt, whose path is the first argument, and tests gossip_last_error. */
#include <pthread.h>

#include "check.h"

/* Results of run() that are not statuses. */
enum { INEXPRESSIBLE = 1, UNKNOWN_OPERATION = 2 };

static const char *table_path;

/* What an operation may return. The caller frees all of it. */
typedef struct {
    gossip_entries *entries;
    gossip_members *members;
    gossip_bytes *bytes;
    gossip_watch watch;
    gossip_queue queue;
} results;

static gossip_status lead(gossip_node node, const char *name, size_t len, int64_t lease_ms,
                          gossip_watch *watch) {
    if (lease_ms > INT32_MAX) return INEXPRESSIBLE;
    uint64_t term = 0;
    const gossip_status status =
        gossip_watch_leader(node, name, len, 0, (int32_t)lease_ms, watch, NULL, 0);
    return status ? status : gossip_term_wait(*watch, 0, PATIENCE_MS, &term, NULL, 0);
}

#define OPERATION(name, call) \
    if (strcmp(operation, name) == 0) return (call)
#define ONE GOSSIP_VALUE_INT, &one, sizeof one

static gossip_status run(gossip_node node, const char *operation, const char *text, size_t len,
                         results *out) {
    const int64_t one = 1, number = strtoll(text, NULL, 10);
    const int64_t ms = (number + (number < 0 ? -999 : 999)) / 1000;
    size_t place = 0;
    uint64_t version = 0;
    gossip_sub sub = {0};
    OPERATION("set", gossip_set_int(node, text, len, 1, NULL, 0));
    OPERATION("share", gossip_share_plain(node, text, len, ONE, 0, 0, NULL, NULL, 0));
    OPERATION("append", gossip_append_plain(node, text, len, ONE, 0, NULL, NULL, 0));
    OPERATION("get", gossip_get(node, NULL, text, len, 0, &out->entries));
    OPERATION("get_own", gossip_get_own(node, text, len, &out->entries));
    OPERATION("get_shared", gossip_get(node, NULL, text, len, GOSSIP_GET_SHARED, &out->entries));
    OPERATION("delete", gossip_delete(node, text, len));
    OPERATION("merge", gossip_merge(node, text, len, GOSSIP_MERGE_SUM, &out->entries));
    OPERATION("journal", gossip_journal_get(node, "self", text, len, 0, 1, &out->entries));
    OPERATION("set_ttl", gossip_set_plain(node, "ttl", 3, ONE, ms, 0, NULL, NULL, 0));
    OPERATION("share_ttl", gossip_share_plain(node, "ttl", 3, ONE, ms, 0, NULL, NULL, 0));
    OPERATION("ban_for", gossip_ban_with(node, "other", NULL, ms, NULL, 0));
    OPERATION("lead", lead(node, text, len, 0, &out->watch));
    OPERATION("lease", lead(node, "lease", 5, ms, &out->watch));
    OPERATION("leader", gossip_leader(node, text, len, &out->members));

    /* The remaining operations take a size_t or a NUL-terminated string. */
    if (number < 0 || strlen(text) != len) return INEXPRESSIBLE;
    OPERATION("keep", gossip_append_plain(node, "keep", 4, ONE, (size_t)number, NULL, NULL, 0));
    OPERATION("owners", gossip_owners(node, "k", 1, 1, text, 0, &out->members));
    OPERATION("owns", gossip_owns(node, "k", 1, 1, text, 0, &place));
    OPERATION("owner_count", gossip_owners(node, "k", 1, (size_t)number, NULL, 0, &out->members));
    OPERATION("owners_changes", gossip_owners_queue(node, text, out->queue, 0, &sub));
    OPERATION("consensus",
              gossip_watch_consensus(node, "k", 1, NULL, 0, text, &out->watch, NULL, 0));
    OPERATION("ban", gossip_ban(node, text, NULL, 0));
    OPERATION("setting", gossip_setting_get(node, text, &out->bytes));
    OPERATION("reset", gossip_setting_reset(node, text, NULL, 0));
    OPERATION("members", gossip_members_get(node, 0, &out->members));
    OPERATION("roster", gossip_roster(node, &version, &out->entries, NULL, 0));
    OPERATION("wait_synced", gossip_wait_synced(node, PATIENCE_MS));
    OPERATION("close", gossip_close(node));
    return UNKNOWN_OPERATION;
}

/* Expands an argument into `text`, which is zeroed. Returns its length. */
static size_t expand(const char *argument, char *text, size_t capacity) {
    size_t len = 0;
    if (strncmp(argument, "x*", 2) == 0) {
        while (len < strtoul(argument + 2, NULL, 10) && len < capacity - 1) text[len++] = 'x';
        return len;
    }
    for (; *argument != '\0' && *argument != '"'; ++argument, ++len) {
        if (*argument == '\\') ++argument;
        else text[len] = *argument;
    }
    return len;
}

static void check_row(gossip_node node, const char *row, int line) {
    char operation[32], argument[64], expected[32], words[64] = "", text[512] = "";
    results out = {0};
    CHECK(sscanf(row, "%31s %63s %31s %63[^\r\n]", operation, argument, expected, words) >= 3);
    CHECK_OK(gossip_queue_new(0, &out.queue));
    gossip_status status = run(node, operation, text, expand(argument, text, sizeof text), &out);
    if (status == INEXPRESSIBLE) status = GOSSIP_ERR_INVALID_ARGUMENT;
    const char *name = status ? gossip_status_name(status) + strlen("GOSSIP_ERR_") : "OK";
    if (strcmp(name, expected) != 0 || strstr(gossip_last_error(status), words) == NULL) {
        check_fail(table_path, line, row);
        printf("#    got %s: %s\n", name, gossip_last_error(status));
    }
    gossip_entries_free(out.entries);
    gossip_members_free(out.members);
    gossip_bytes_free(out.bytes);
    gossip_watch_free(out.watch);
    gossip_queue_free(out.queue);
}

TEST(edge_cases) {
    const gossip_node node = open_node("edge-cases", "self", NULL);
    CHECK_OK(gossip_wait_synced(node, PATIENCE_MS));
    FILE *table = fopen(table_path, "r");
    CHECK(table != NULL);
    char row[256];
    for (int line = 1; fgets(row, sizeof row, table) != NULL; ++line) {
        if (strchr("#\r\n", row[0]) == NULL) check_row(node, row, line);
    }
    fclose(table);
    CHECK_STATUS(gossip_close(node), GOSSIP_ERR_CLOSED);
}

static gossip_status set_setting(const char *name) {
    gossip_config config;
    gossip_config_new(&config);
    const gossip_status status = gossip_config_set(config, name, "x", NULL, 0);
    gossip_config_free(config);
    return status;
}

static void *fail_on_another_thread(void *unused) {
    set_setting("theirs");
    return unused;
}

TEST(last_error_belongs_to_its_thread_and_status) {
    pthread_t thread;
    const gossip_status status = set_setting("mine");
    CHECK_EQ(pthread_create(&thread, NULL, fail_on_another_thread, NULL), 0);
    CHECK_EQ(pthread_join(thread, NULL), 0);
    CHECK_OK(set_setting("cluster"));
    CHECK(strstr(gossip_last_error(status), "mine") != NULL);
    CHECK_TEXT(gossip_last_error(GOSSIP_ERR_BUSY), gossip_status_text(GOSSIP_ERR_BUSY));
}

TEST(reconfigure_many_needs_complete_pairs) {
    const gossip_node node = open_node("edge-cases", NULL, NULL);
    const char pair[] = "tags\0a=b";
    for (size_t len = 0; len <= sizeof pair; ++len) {
        CHECK_STATUS(gossip_reconfigure_many(node, pair, len, NULL, 0),
                     len % sizeof pair == 0 ? GOSSIP_OK : GOSSIP_ERR_INVALID_ARGUMENT);
    }
    CHECK_OK(gossip_close(node));
}

int main(int argc, char **argv) {
    table_path = argc > 1 ? argv[1] : "tests/edge-cases.txt";
    RUN(edge_cases);
    RUN(last_error_belongs_to_its_thread_and_status);
    RUN(reconfigure_many_needs_complete_pairs);
    return check_end();
}
