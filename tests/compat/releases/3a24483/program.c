/* A program written against the C interface of the release. It calls every function. Never edit. */
#include <cluster_gossip.h>
#include <poll.h>
#include <stdatomic.h>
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
#define EQ(text, wanted) IS(same(text, wanted))
#define UNTIL(x)                         \
    for (int tries = 0; !(x); tries++) { \
        IS(tries < 1500 && #x);          \
        poll(NULL, 0, 10);               \
    }
#define K(key) key, GOSSIP_NUL
#define E err, sizeof err
#define WAIT 15000

static char err[GOSSIP_ERRBUF];
static gossip_node a, b;
static atomic_int calls, drops;
static int same(const void *text, const char *wanted) { return text && !strcmp(text, wanted); }
static void on_event(void *user, const gossip_event *e) {
    (void)e;
    calls += user == &a;
}
static void on_drop(void *user) { drops += user == &a; }

/* Both results are valid until the next call. */
static const gossip_entry *of_a(const char *key, uint32_t flags) {
    static gossip_entries *list;
    gossip_entries_free(list);
    OK(gossip_get(b, "a", K(key), flags, &list));
    return gossip_entries_at(list, 0);
}
static const char *text_of(gossip_bytes *bytes) {
    static gossip_bytes *last;
    gossip_bytes_free(last);
    return (const char *)gossip_bytes_data(last = bytes, NULL);
}
static const gossip_event *next(gossip_queue q, uint32_t kind, gossip_events **batch) {
    for (;; gossip_events_free(*batch)) {
        OK(gossip_queue_take(q, 1, WAIT, batch));
        if (gossip_event_kind(gossip_events_at(*batch, 0)) == kind)
            return gossip_events_at(*batch, 0);
    }
}
static uint64_t field(const uint8_t *record, int at, int size) {
    uint64_t number = 0;
    while (size--) number = number << 8U | record[at + size];
    return number;
}

static void open_both(void) {
    gossip_config config;
    gossip_bytes *bytes;
    gossip_members *self;
    gossip_node none;
    char settings[400];
    size_t at;
    int32_t state;
    IS(gossip_abi_version() == GOSSIP_ABI_VERSION && *gossip_version());
    IS(gossip_status_count() >= 28 && gossip_status_at(0) == GOSSIP_OK);
    EQ(gossip_status_name(GOSSIP_ERR_TIMEOUT), "GOSSIP_ERR_TIMEOUT");
    IS(*gossip_status_text(GOSSIP_ERR_LEFT) && gossip_status_can_retry(GOSSIP_ERR_TIMEOUT));
    OK(gossip_setting_find("leave_timeout", &at, E));
    IS(at < gossip_setting_count() && gossip_setting_flags(at) & GOSSIP_SETTING_LIVE);
    EQ(gossip_setting_name(at), "leave_timeout");
    EQ(gossip_setting_type(at), "duration");
    EQ(gossip_setting_unit(at), "ms");
    IS(*gossip_setting_default(at) && *gossip_setting_bounds(at) && *gossip_setting_text(at));
    OK(gossip_key_new(&bytes));
    IS(*text_of(bytes));
    OK(gossip_config_new(&config));
    OK(gossip_config_set(config, "id", "a", E));
    OK(gossip_config_set(config, "name", "first", E));
    OK(gossip_config_set(config, "bind", "127.0.0.1:0", E));
    OK(gossip_config_set(config, "tags", "role=db", E));
    OK(gossip_config_set(config, "heartbeat_interval", "50ms", E));
    IS(gossip_config_set(config, "no_such", "1", E) == GOSSIP_ERR_UNKNOWN_SETTING);
    OK(gossip_config_get(config, "id", &bytes));
    EQ(text_of(bytes), "a");
    OK(gossip_open(config, &a, E));
    OK(gossip_config_free(config));
    OK(gossip_self(a, &self));
    const char *address = gossip_member_address(gossip_members_at(self, 0), NULL);
    snprintf(settings, sizeof settings, "bind=%s", address);
    IS(gossip_open_text(settings, &none, E) == GOSSIP_ERR_BIND);
    snprintf(settings, sizeof settings, "# b\nid=b\n\nbind=127.0.0.1:0\nseeds=%s", address);
    gossip_members_free(self);
    OK(gossip_open_text(settings, &b, E));
    OK(gossip_wait_for_members(a, 2, WAIT));
    OK(gossip_wait_for_members(b, 2, WAIT));
    OK(gossip_wait_synced(b, WAIT));
    IS(gossip_wait_explain(b, GOSSIP_WAIT_MEMBERS, 3, -1, E) == GOSSIP_ERR_TIMEOUT && *err);
    OK(gossip_state(b, &state));
    IS(state == GOSSIP_STATE_JOINED);
    OK(gossip_reconfigure(a, "leave_timeout", "5s", E));
    IS(gossip_reconfigure(a, "cluster", "x", E) == GOSSIP_ERR_NOT_LIVE);
    OK(gossip_setting_get(a, "leave_timeout", &bytes));
    EQ(text_of(bytes), "5s");
}

static void entries(void) {
    gossip_entries *list;
    uint64_t seq, again;
    int64_t number = 5;
    int32_t truth;
    double real;
    size_t len;
    OK(gossip_set(a, K("bytes"), NULL, "xyz", 3, E));
    OK(gossip_set_text(a, K("text"), K("hello"), E));
    OK(gossip_set_bool(a, K("bool"), 1, E));
    OK(gossip_set_int(a, K("int"), -7, E));
    OK(gossip_set_double(a, K("double"), 0.5, E));
    OK(gossip_set_plain(a, K("json"), GOSSIP_VALUE_JSON, "[1]", 3, 0, 0, NULL, E));
    OK(gossip_set_with(a, K("message"), "t/x.Y", "\x08\x01", 2, 0, 0, &seq, E));
    OK(gossip_set_with(a, K("message"), "t/x.Y", "\x08\x01", 2, 0, GOSSIP_SET_IF_CHANGED, &again,
                       E));
    IS(seq == again);
    IS(gossip_set_int(a, K("cluster:x"), 1, E) == GOSSIP_ERR_RESERVED_KEY);
    IS(gossip_set_int(a, K(""), 1, E) == GOSSIP_ERR_INVALID_KEY);
    OK(gossip_wait_held(a, seq, GOSSIP_HELD_ALL, NULL, 0, WAIT, E));
    UNTIL(of_a("message", 0) && of_a("json", 0) && of_a("double", 0));
    const gossip_entry *e = of_a("message", 0);
    EQ(gossip_entry_member(e, NULL), "a");
    EQ(gossip_entry_key(e, NULL), "message");
    EQ(gossip_entry_type_url(e, NULL), "t/x.Y");
    IS(gossip_entry_value_kind(e) == GOSSIP_VALUE_MESSAGE && gossip_entry_seq(e) == seq);
    IS(gossip_entry_generation(e) && gossip_entry_age_ms(e) >= 0 && !gossip_entry_gap(e));
    IS(gossip_entry_member_status(e) == GOSSIP_MEMBER_ALIVE);
    EQ(gossip_entry_value(of_a("bytes", 0), NULL), "xyz");
    EQ(gossip_entry_value(of_a("json", 0), NULL), "[1]");
    IS(memcmp(gossip_entry_text(of_a("text", 0), &len), "hello", 5) == 0 && len == 5);
    IS(!gossip_entry_bool(of_a("bool", 0), &truth) && truth == 1);
    IS(!gossip_entry_int(of_a("int", 0), &number) && number == -7);
    IS(!gossip_entry_double(of_a("dou", GOSSIP_GET_PREFIX), &real) && real == 0.5);
    IS(gossip_entry_int(of_a("text", 0), &number) == GOSSIP_ERR_WRONG_TYPE);
    OK(gossip_get_own(a, K("int"), &list));
    const uint8_t *p = gossip_entries_packed(list, &len); /* docs/events.md */
    IS(field(p, 0, 4) == len && field(p, 12, 4) == GOSSIP_MEMBER_ALIVE &&
       field(p, 72, 8) == (uint64_t)-7);
    IS(field(p, 48, 8) == gossip_entry_seq(gossip_entries_at(list, 0)) &&
       field(p, 84, 4) == GOSSIP_VALUE_INT);
    IS(field(p, 88, 4) == 1 && field(p, 92, 4) == 3 && !memcmp(p + field(p, 4, 4), "aint", 4));
    gossip_entries_free(list);
    OK(gossip_delete(a, K("bool")));
    IS(gossip_delete_with(a, K("bool"), E) == GOSSIP_ERR_NOT_FOUND);
    OK(gossip_set_with(a, K("short"), NULL, "", 0, 50, 0, NULL, E));
    UNTIL(!of_a("bool", 0) && !of_a("short", 0));
}

static void events(gossip_queue q) {
    gossip_events *batch;
    gossip_entries *list;
    gossip_sub sub;
    uint64_t first;
    int64_t number = 3;
    int32_t fd;
    size_t len;
    OK(gossip_filter_check(GOSSIP_EVENTS_ALL, NULL, NULL, 0, 0, E));
    OK(gossip_subscribe(b, GOSSIP_EVENTS_ENTRIES, "a", K("int"), GOSSIP_SUB_INITIAL, on_event, &a,
                        on_drop, &sub));
    UNTIL(calls >= 2);
    OK(gossip_unsubscribe(sub));
    IS(drops == 1);
    OK(gossip_subscribe_queue(b, GOSSIP_EVENTS_ENTRIES | GOSSIP_EVENTS_MEMBERS, NULL, K("te"),
                              GOSSIP_SUB_INITIAL | GOSSIP_SUB_PREFIX | GOSSIP_SUB_NO_SELF, q, 9,
                              &sub));
    OK(gossip_queue_fd(q, &fd));
    IS(poll(&(struct pollfd){fd, POLLIN, 0}, 1, WAIT) == 1);
    const gossip_event *e = next(q, GOSSIP_EVENT_MEMBER_JOINED, &batch);
    EQ(gossip_member_id(gossip_event_member(e), NULL), "a");
    e = next(q, GOSSIP_EVENT_ENTRY_CHANGED, &batch);
    EQ(gossip_entry_key(gossip_event_entry(e), NULL), "text");
    IS(gossip_event_tag(e) == 9 && gossip_event_node(e) == b.id && gossip_event_sub(e) == sub.id);
    IS(gossip_event_conflated(e) == 1 && !gossip_event_code(e) && !gossip_event_topology(e));
    IS(!*gossip_event_text(e, NULL) && !*gossip_event_target(e, NULL) &&
       gossip_events_len(batch) == 1);
    const uint8_t *p = gossip_events_packed(batch, &len);
    IS(field(p, 8, 4) == GOSSIP_EVENT_ENTRY_CHANGED && field(p, 16, 8) == 9 &&
       field(p, 40, 8) == 1);
    IS(!memcmp(p + field(p, 4, 4) + 5 + field(p, 96, 4) + field(p, 108, 4), "hello", 5));
    next(q, GOSSIP_EVENT_INITIAL_DONE, &batch);
    OK(gossip_unsubscribe_nowait(sub));
    OK(gossip_queue_wake(q));
    IS(gossip_queue_take(q, 1, WAIT, &batch) == GOSSIP_ERR_INTERRUPTED);

    OK(gossip_append(a, K("log"), NULL, "one", 3, 0, &first, E));
    OK(gossip_append_plain(a, K("log"), GOSSIP_VALUE_INT, &number, 8, 0, NULL, E));
    char positions[40];
    snprintf(positions, sizeof positions, "%llu a\n", (unsigned long long)first);
    OK(gossip_subscribe_queue_with(b, GOSSIP_EVENT_APPENDED, NULL, K("log"), GOSSIP_SUB_INITIAL,
                                   positions, q, 0, &sub, E));
    IS(gossip_entry_value_kind(gossip_event_entry(next(q, GOSSIP_EVENT_APPENDED, &batch))) ==
       GOSSIP_VALUE_INT);
    OK(gossip_journal_get(b, "a", K("log"), 0, 10, &list));
    IS(gossip_entries_len(list) == 2 && gossip_entry_seq(gossip_entries_at(list, 0)) == first);
    OK(gossip_journal_delete(a, K("log"), E));
    OK(gossip_set_int(b, K("int"), 10, E));
    OK(gossip_merge(b, K("int"), GOSSIP_MERGE_SUM, &list));
    IS(!gossip_entry_int(gossip_entries_at(list, 0), &number) && number == 3);
    OK(gossip_merge_queue(b, K("int"), GOSSIP_MERGE_MAX, q, 0, &sub, E));
    IS(!gossip_entry_int(gossip_event_entry(next(q, GOSSIP_EVENT_MERGED, &batch)), &number) &&
       number == 10);
}

static void watches(gossip_queue q) {
    gossip_watch w;
    gossip_entries *list;
    gossip_events *batch;
    gossip_sub sub;
    uint64_t seq;
    OK(gossip_watch_consensus(b, K("v"), NULL, 2, NULL, &w, E));
    OK(gossip_watch_key(w, K("v"), NULL, E));
    OK(gossip_watch_subscribe_queue(w, GOSSIP_EVENT_CONSENSUS, q, 0, &sub));
    OK(gossip_watch_subscribe(w, GOSSIP_EVENT_CONSENSUS, on_event, &a, NULL, &sub));
    IS(gossip_watch_wait(w, 0, 0, NULL, E) == GOSSIP_ERR_TIMEOUT);
    OK(gossip_set_with(a, K("v"), NULL, "1", 1, 0, 0, &seq, E));
    OK(gossip_set(b, K("v"), NULL, "1", 1, E));
    OK(gossip_watch_wait(w, GOSSIP_WATCH_NEXT, WAIT, &list, E));
    IS(gossip_event_code(next(q, GOSSIP_EVENT_CONSENSUS, &batch)) == GOSSIP_CONSENSUS_REACHED);
    OK(gossip_watch_free(w));
    OK(gossip_watch_consensus(b, K("int"), "?", 0, NULL, &w, E));
    OK(gossip_watch_asked(w, &list));
    for (size_t i = 0; i < gossip_entries_len(list); i++)
        OK(gossip_watch_answer(w, list, i, "same", 4));
    OK(gossip_watch_wait(w, 0, WAIT, NULL, E));
    OK(gossip_watch_held(a, seq, GOSSIP_HELD_ALL, "b", 2, &w, E));
    OK(gossip_watch_wait(w, 0, WAIT, NULL, E));
}

static void cluster(void) {
    gossip_members *list;
    gossip_topology *t;
    gossip_table *table;
    gossip_bytes *bytes;
    size_t len;
    OK(gossip_members_get(b, 0, &list));
    const gossip_member *m = gossip_members_at(list, 0);
    IS(gossip_members_len(list) == 2 && !gossip_member_is_self(m) && gossip_member_generation(m));
    IS(gossip_member_status(m) == GOSSIP_MEMBER_ALIVE && gossip_member_status_age_ms(m) >= 0);
    IS(gossip_member_rtt_us(m) >= -1 && gossip_member_tag_count(m) == 1);
    EQ(gossip_member_name(m, NULL), "first");
    EQ(gossip_member_tag_name(m, 0, NULL), "role");
    EQ(gossip_member_tag_value(m, 0, NULL), "db");
    const uint8_t *p = gossip_members_packed(list, &len);
    IS(!memcmp(p + field(p, 4, 4), "afirstrole=db", 13));
    OK(gossip_topology_get(b, &t));
    IS(gossip_topology_hash(t) == gossip_topology_id_hash("a") + gossip_topology_id_hash("b"));
    IS(gossip_members_len(gossip_topology_members(t)) == 2 && gossip_topology_packed(t, &len));
    IS(!gossip_members_len(gossip_topology_joined(t)) &&
       !gossip_members_len(gossip_topology_left(t)));
    IS(!gossip_members_len(gossip_topology_banned(t)));
    OK(gossip_statistic_set(a, "actors", 4, E));
    UNTIL(of_a("cluster:heartbeat", 0));
    p = gossip_entry_value(of_a("cluster:heartbeat", 0), &len);
    OK(gossip_statistics_read(p, len, &table));
    IS(gossip_table_len(table) == 1 && gossip_table_number(table, 0) == 4);
    gossip_table_free(table);
    OK(gossip_statistic_delete(a, "actors", E));
    OK(gossip_ban(b, "x", E));
    OK(gossip_ban_with(b, "y", "why", 60000, E));
    OK(gossip_unban(b, "x", E));
    OK(gossip_bans_get(b, &table));
    EQ(gossip_table_text(table, 0, 2, NULL), "why");
    IS(!gossip_bans(b, &bytes) && strstr(text_of(bytes), "\"left_ms\""));
    IS(!gossip_describe(b, &bytes) && *text_of(bytes));
    IS(!gossip_snapshot(b, GOSSIP_FORMAT_JSON, &bytes) && strstr(text_of(bytes), "\"text\""));
    IS(!gossip_offsets(b, &bytes) && *text_of(bytes) == '{');
    IS(!gossip_metrics(b, GOSSIP_FORMAT_PROMETHEUS, &bytes) && strstr(text_of(bytes), "# TYPE"));
    IS(!gossip_offsets_get(b, &table) && gossip_table_len(table));
    IS(!gossip_metrics_get(b, &table) && gossip_table_len(table));
    OK(gossip_leave(a, WAIT));
    IS(gossip_set_int(a, K("int"), 1, E) == GOSSIP_ERR_LEFT);
    OK(gossip_wait_topology(b, gossip_topology_version(t), WAIT));
    gossip_topology_free(t);
    IS(!of_a("int", 0) && of_a("int", GOSSIP_GET_DEPARTED));
    OK(gossip_forget(b, "a", E));
    OK(gossip_close(a));
    IS(gossip_delete(a, K("int")) == GOSSIP_ERR_CLOSED);
    OK(gossip_leave_nowait(b));
    OK(gossip_close_nowait(b));
}

int main(void) {
    gossip_queue q;
    OK(gossip_queue_new(0, &q));
    open_both();
    entries();
    events(q);
    watches(q);
    cluster();
    OK(gossip_queue_free(q));
    return 0;
}
