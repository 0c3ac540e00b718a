/* A program that calls every function which this release has added. Never edit. */
#include <cluster_gossip.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IS(x)                                                            \
    do {                                                                 \
        if (!(x)) {                                                      \
            printf("error: program.c:%d: %s (%s)\n", __LINE__, #x, err); \
            exit(1);                                                     \
        }                                                                \
    } while (0)
#define OK(x) IS((x) == GOSSIP_OK)
#define K(key) key, GOSSIP_NUL
#define TEXT(text) GOSSIP_VALUE_TEXT, NULL, text, sizeof(text) - 1
#define E err, sizeof err
#define WAIT 60000

/* The program is short, so it frees no list and no batch. */
static char err[GOSSIP_ERRBUF];
static gossip_node a, b;

static int same(const void *text, const char *wanted) { return text && !strcmp(text, wanted); }

static int has_text(const gossip_entry *entry, const char *wanted) {
    size_t len = 0;
    const char *text = gossip_entry_text(entry, &len);
    return text && len == strlen(wanted) && !memcmp(text, wanted, len);
}

static int has_setting(const char *name, const char *wanted) {
    gossip_bytes *value;
    OK(gossip_setting_get(a, name, &value));
    return same(gossip_bytes_data(value, NULL), wanted);
}

static void await(gossip_node node, int32_t wait, uint64_t number) {
    gossip_watch watch;
    OK(gossip_watch_node(node, wait, number, NULL, &watch, E));
    OK(gossip_watch_wait(watch, 0, WAIT, NULL, E));
    gossip_watch_free(watch);
}

static const gossip_entry *next_message(gossip_queue queue) {
    gossip_events *batch;
    OK(gossip_queue_take(queue, 1, WAIT, &batch));
    IS(gossip_event_kind(gossip_events_at(batch, 0)) == GOSSIP_EVENT_MESSAGE);
    return gossip_event_entry(gossip_events_at(batch, 0));
}

static void open_nodes(void) {
    gossip_config config;
    gossip_members *self;
    char settings[128];
    FILE *file = fopen("app.toml", "w");
    IS(file != NULL);
    IS(fputs("[tool.gossip]\nid = 'a'\nbind = '127.0.0.1:0'\nshared_file = 'c.db'\n", file) >= 0);
    IS(!fclose(file));
    OK(gossip_config_new(&config));
    IS(gossip_config_load(config, "app.toml", "missing", NULL, E) == GOSSIP_ERR_BAD_SETTING);
    IS(strstr(gossip_last_error(GOSSIP_ERR_BAD_SETTING), "missing"));
    OK(gossip_config_load(config, "app.toml", "tool.gossip", "toml", E));
    OK(gossip_open(config, &a, E));
    OK(gossip_self(a, &self));
    const char *address = gossip_member_address(gossip_members_at(self, 0), NULL);
    IS(snprintf(settings, sizeof settings, "id=b\nbind=127.0.0.1:0\nseeds=%s", address) > 0);
    OK(gossip_open_text(settings, &b, E));
    OK(gossip_wait_synced(b, WAIT));
    OK(gossip_wait_for_members(a, 2, WAIT));
}

static void settings_and_values(void) {
    static const char changes[] = "weight\0" "3\0" "name\0" "first";
    gossip_entries *list;
    uint64_t seq;
    double sum;
    OK(gossip_reconfigure_many(a, changes, sizeof changes, E));
    await(a, GOSSIP_WAIT_ANNOUNCED, 0);
    IS(has_setting("weight", "3") && has_setting("name", "first"));
    OK(gossip_setting_reset(a, "weight", E));
    IS(has_setting("weight", "1"));

    OK(gossip_share_plain(a, K("flag"), GOSSIP_VALUE_TEXT, "on", 2, 0, 0, &seq, E));
    OK(gossip_share_plain(a, K("flag"), GOSSIP_VALUE_TEXT, "off", 3, 0, GOSSIP_SHARE_DEFAULT, &seq,
                          E));
    IS(seq == 0);
    OK(gossip_wait_saved(a, WAIT, E));
    await(a, GOSSIP_WAIT_SAVED, 0);
    IS(gossip_wait_saved(b, WAIT, E) == GOSSIP_ERR_BAD_SETTING);
    OK(gossip_get(a, NULL, K("flag"), GOSSIP_GET_SHARED | GOSSIP_GET_SYNCED, &list));
    IS(has_text(gossip_entries_at(list, 0), "on"));

    OK(gossip_set_double(a, K("load"), 0.5, E));
    OK(gossip_merge(a, K("load"), GOSSIP_MERGE_SUM_REAL, &list));
    IS(!gossip_entry_double(gossip_entries_at(list, 0), &sum) && sum == 0.5);
}

static void answer(void *user, const gossip_event *event) {
    const gossip_entry *request = gossip_event_entry(event);
    (void)user;
    if (has_text(request, "ping"))
        gossip_reply(b, gossip_entry_seq(request), TEXT("pong"), NULL, 0);
    else if (has_text(request, "fail"))
        gossip_reply_error(b, gossip_entry_seq(request), "refused", 7, NULL, 0);
}

static void messages(void) {
    gossip_queue queue;
    gossip_sub sub;
    gossip_table *table;
    size_t receivers = 0;
    OK(gossip_queue_new(0, &queue));
    OK(gossip_listen_queue(b, K("news"), 0, queue, 0, &sub, E));
    OK(gossip_listen(b, K("rpc"), GOSSIP_SUB_REPLIES, answer, NULL, NULL, &sub, E));
    await(b, GOSSIP_WAIT_LISTENING, 0);
    do OK(gossip_listeners(a, NULL, 0, &table, E));
    while (gossip_table_len(table) < 2);
    IS(same(gossip_table_text(table, 1, 0, NULL), "rpc") && gossip_table_number(table, 1) == 1);
    IS(same(gossip_table_text(table, 1, 1, NULL), "b"));

    await(a, GOSSIP_WAIT_SEND_ROOM, 100);
    OK(gossip_send(b, NULL, K("news"), TEXT("own"), GOSSIP_SEND_NO_SELF, &receivers, E));
    IS(receivers == 0);
    OK(gossip_send(a, NULL, K("news"), TEXT("one"), GOSSIP_SEND_ANY, &receivers, E));
    IS(receivers == 1);
    OK(gossip_send(a, "b", K("news"), TEXT("two"), 0, NULL, E));
    IS(gossip_send(a, "a", K("news"), TEXT("three"), 0, NULL, E) == GOSSIP_ERR_NOT_FOUND);
    await(a, GOSSIP_WAIT_SENT, 0);
    IS(has_text(next_message(queue), "one"));
    const gossip_entry *second = next_message(queue);
    IS(has_text(second, "two") && same(gossip_entry_member(second, NULL), "a"));
}

static void requests(void) {
    gossip_entries *reply;
    gossip_events *replies;
    gossip_watch watch;
    OK(gossip_request(a, NULL, K("rpc"), TEXT("ping"), 0, WAIT, &reply, E));
    IS(has_text(gossip_entries_at(reply, 0), "pong"));
    IS(gossip_request(a, "b", K("rpc"), TEXT("ignore"), 0, 20, &reply, E) == GOSSIP_ERR_TIMEOUT);
    IS(gossip_request(a, NULL, K("news"), TEXT("x"), 0, WAIT, &reply, E) == GOSSIP_ERR_NOT_FOUND);

    OK(gossip_watch_request(a, "b", K("rpc"), TEXT("fail"), 0, WAIT, &watch, E));
    OK(gossip_watch_wait(watch, 0, WAIT, NULL, E));
    IS(gossip_watch_reply(watch, &reply, E) == GOSSIP_ERR_REQUEST_FAILED && strstr(err, "refused"));
    OK(gossip_watch_replies(watch, &replies));
    IS(gossip_event_code(gossip_events_at(replies, 0)) == GOSSIP_REPLY_FAILED);
    gossip_watch_free(watch);
}

static int32_t work(void *user, gossip_watch job, uint64_t term) {
    *(uint64_t *)user = term;
    return gossip_term_progress(job, term);
}

static void leader_jobs(void) {
    gossip_watch job;
    uint64_t term = 0, later = 0;
    int32_t goes_on = -1;
    OK(gossip_run_as_leader(a, K("once"), GOSSIP_QUORUM_AUTO, 1000, 0, GOSSIP_JOB_ONCE, work, &term,
                            E));
    IS(term > 0);

    OK(gossip_watch_job(a, K("cron"), 0, 0, 0, 0, &job, E));
    OK(gossip_term_wait(job, 0, WAIT, &term, E));
    IS(gossip_term_wait_end(job, term, 0) == GOSSIP_ERR_TIMEOUT);
    IS(!gossip_term_failed(job, term, "disk full", 9, &goes_on) && goes_on == 0);
    gossip_watch_free(job);

    /* The watchdog ends a term without progress after 100 ms. */
    OK(gossip_watch_job(a, K("stuck"), 0, 1000, 100, 0, &job, E));
    OK(gossip_term_wait(job, 0, WAIT, &term, E));
    IS(gossip_term_wait_end(job, term, WAIT) != GOSSIP_ERR_TIMEOUT);
    OK(gossip_term_done(job, term));
    OK(gossip_term_wait(job, 0, WAIT, &later, E));
    IS(later > term);
    OK(gossip_job_stop(job));
    IS(!gossip_term_wait(job, 0, WAIT, &term, E) && term == 0);
}

int main(void) {
    open_nodes();
    settings_and_values();
    messages();
    requests();
    leader_jobs();
    OK(gossip_stop_jobs(a, WAIT));
    OK(gossip_abandon_leases(a));
    OK(gossip_reconfigure(a, "leave_timeout", "30s", E));
    OK(gossip_leave_flush(a));
    return gossip_close(a) || gossip_close(b);
}
