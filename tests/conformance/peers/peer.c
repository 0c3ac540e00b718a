/* The C peer: one command a line on its standard input, one answer a line (../README.md). */
#define _GNU_SOURCE 1 /* strsep */
#include <cluster_gossip.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MOST_WORDS = 16 };

/* Decoded, so it may hold zero bytes. A zero byte follows it. */
typedef struct word {
    char *text;
    size_t len;
} word;

/* By name, which is a letter. */
static gossip_node nodes[128];
static gossip_sub subs[128];
static gossip_queue queues[128];
static gossip_watch watches[128];
static struct fold {
    gossip_node node;
    char key[256];
    int64_t last; /* 0 before the first result: no product of the scenario is 0 */
} folds[128];
/* The one candidacy of this peer, and the term for which `lead` has waited. */
static gossip_watch candidacy;
static uint64_t term;
static char message[GOSSIP_ERRBUF];
/* The answer to the command; "ok" if it stays empty. */
static FILE *out;

static void malformed(const char *what)
{
    fprintf(stderr, "peer.c: malformed: %s\n", what);
    exit(1);
}

/* ---- words ---- */

static int digit(char c)
{
    const char *digits = "0123456789abcdef", *at = strchr(digits, c | 0x20);
    if (c == '\0' || at == NULL) malformed("a hexadecimal digit");
    return (int)(at - digits);
}

static size_t from_hex(const word *w)
{
    for (size_t i = 0; i < w->len / 2; i++)
        w->text[i] = (char)(digit(w->text[2 * i]) << 4 | digit(w->text[2 * i + 1]));
    return w->len / 2;
}

/* Splits the line at its spaces and decodes the words in place. Missing words are empty. */
static int split(char *line, word *words)
{
    static char empty[1];
    int count = 0;
    for (int i = 0; i < MOST_WORDS; i++) words[i] = (word){empty, 0};
    line[strcspn(line, "\n")] = '\0';
    for (char *from; (from = strsep(&line, " ")) != NULL && count < MOST_WORDS; count++) {
        char *to = words[count].text = from;
        if (strcmp(from, "-") == 0) from++;
        for (; *from != '\0'; to++) {
            if (*from == '%') {
                *to = (char)(digit(from[1]) << 4 | digit(from[2]));
                from += 3;
            } else {
                *to = *from++;
            }
        }
        *to = '\0';
        words[count].len = (size_t)(to - words[count].text);
    }
    return count;
}

static void print_text(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const unsigned char c = (unsigned char)text[i];
        fprintf(out, c > ' ' && c < 127 && c != '%' && c != '-' ? "%c" : "%%%02X", c);
    }
    if (len == 0) putc('-', out);
}

static void print_hex(const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < len; i++) fprintf(out, "%02x", data[i]);
    if (len == 0) putc('-', out);
}

static void print_value(const gossip_entry *entry)
{
    size_t len = 0;
    int32_t boolean = 0;
    int64_t integer = 0;
    double number = 0;
    const void *data;
    switch (gossip_entry_value_kind(entry)) {
    case GOSSIP_VALUE_BYTES:
        data = gossip_entry_value(entry, &len);
        fprintf(out, "bytes ");
        print_hex(data, len);
        break;
    case GOSSIP_VALUE_TEXT:
        data = gossip_entry_text(entry, &len);
        fprintf(out, "text ");
        print_text(data, len);
        break;
    case GOSSIP_VALUE_BOOL:
        if (gossip_entry_bool(entry, &boolean) == GOSSIP_OK)
            fprintf(out, "bool %s", boolean ? "true" : "false");
        break;
    case GOSSIP_VALUE_INT:
        if (gossip_entry_int(entry, &integer) == GOSSIP_OK) fprintf(out, "int %" PRId64, integer);
        break;
    case GOSSIP_VALUE_DOUBLE:
        if (gossip_entry_double(entry, &number) == GOSSIP_OK) fprintf(out, "double %.17g", number);
        break;
    case GOSSIP_VALUE_JSON:
        data = gossip_entry_value(entry, &len);
        fprintf(out, "json ");
        print_text(data, len);
        break;
    case GOSSIP_VALUE_MESSAGE:
        data = gossip_entry_value(entry, &len);
        fprintf(out, "message:%s ", gossip_entry_type_url(entry, NULL));
        print_hex(data, len);
        break;
    default:
        fprintf(out, "none");
    }
}

/* ---- commands ---- */

static gossip_status open_node(const char *name, const word *settings, int count)
{
    gossip_config config;
    gossip_status status = gossip_config_new(&config);
    for (int i = 0; i < count && status == GOSSIP_OK; i++) {
        char *value = strchr(settings[i].text, '=');
        if (value == NULL) malformed("a setting");
        *value = '\0';
        status = gossip_config_set(config, settings[i].text, value + 1, message, sizeof message);
    }
    if (status == GOSSIP_OK)
        status = gossip_open(config, &nodes[(int)*name], message, sizeof message);
    gossip_config_free(config);
    return status;
}

static gossip_status address(gossip_node node)
{
    gossip_members *self = NULL;
    const gossip_status status = gossip_self(node, &self);
    if (status == GOSSIP_OK) fputs(gossip_member_address(gossip_members_at(self, 0), NULL), out);
    gossip_members_free(self);
    return status;
}

static gossip_status state(gossip_node node)
{
    static const char *const names[] = {"",        "starting", "joined", "alone",
                                        "leaving", "left",     "banned", "failed"};
    int32_t number = 0;
    const gossip_status status = gossip_state(node, &number);
    if (status == GOSSIP_OK) fputs(names[number], out);
    return status;
}

static gossip_status member(gossip_node node, const char *id)
{
    static const char *const names[] = {"none",    "alive", "suspect", "dead",
                                        "leaving", "left",  "banned"};
    gossip_members *list = NULL;
    int found = 0;
    const gossip_status status = gossip_members_get(node, GOSSIP_GET_DEPARTED, &list);
    for (size_t i = 0; i < gossip_members_len(list); i++)
        if (strcmp(gossip_member_id(gossip_members_at(list, i), NULL), id) == 0)
            found = gossip_member_status(gossip_members_at(list, i));
    gossip_members_free(list);
    if (status == GOSSIP_OK) fputs(names[found], out);
    return status;
}

static gossip_status subscribe(gossip_node node, const word *words)
{
    const int name = *words[0].text;
    const char *kinds = words[1].text, *flags = words[4].text;
    const uint32_t mask = strcmp(kinds, "entries") == 0   ? GOSSIP_EVENTS_ENTRIES
                          : strcmp(kinds, "members") == 0 ? GOSSIP_EVENTS_MEMBERS
                          : strcmp(kinds, "node") == 0    ? GOSSIP_EVENTS_NODE
                                                          : GOSSIP_EVENTS_ALL;
    const uint32_t bits = (strstr(flags, "initial") ? GOSSIP_SUB_INITIAL : 0) |
                          (strstr(flags, "no_self") ? GOSSIP_SUB_NO_SELF : 0) |
                          (strstr(flags, "prefix") ? GOSSIP_SUB_PREFIX : 0);
    const gossip_status status = gossip_queue_new(0, &queues[name]);
    if (status != GOSSIP_OK) return status;
    return gossip_subscribe_queue(node, mask, words[2].len ? words[2].text : NULL,
                                  words[3].len ? words[3].text : NULL, words[3].len, bits,
                                  queues[name], 0, &subs[name]);
}

static gossip_status unsubscribe(int name)
{
    const gossip_status status = gossip_unsubscribe(subs[name]);
    return status == GOSSIP_OK ? gossip_queue_free(queues[name]) : status;
}

static gossip_status event(int name)
{
    static const struct {
        uint32_t kind;
        const char *name;
    } kinds[] = {
        {GOSSIP_EVENT_ENTRY_CHANGED,   "entry_changed"  },
        {GOSSIP_EVENT_ENTRY_DELETED,   "entry_deleted"  },
        {GOSSIP_EVENT_APPENDED,        "appended"       },
        {GOSSIP_EVENT_MERGED,          "merged"         },
        {GOSSIP_EVENT_MEMBER_JOINED,   "member_joined"  },
        {GOSSIP_EVENT_MEMBER_DEAD,     "member_dead"    },
        {GOSSIP_EVENT_MEMBER_LEFT,     "member_left"    },
        {GOSSIP_EVENT_MEMBER_UPDATED,  "member_updated" },
        {GOSSIP_EVENT_MEMBER_BANNED,   "member_banned"  },
        {GOSSIP_EVENT_MEMBER_UNBANNED, "member_unbanned"},
        {GOSSIP_EVENT_INITIAL_DONE,    "initial_done"   },
        {GOSSIP_EVENT_TOPOLOGY,        "topology"       },
        {GOSSIP_EVENT_CLOSED,          "closed"         },
        {0,                            "other"          }
    };
    gossip_events *events = NULL;
    const gossip_status status = gossip_queue_take(queues[name], 1, -1, &events);
    if (status != GOSSIP_OK) return status;
    const gossip_event *taken = gossip_events_at(events, 0);
    const gossip_entry *entry = gossip_event_entry(taken);
    const gossip_member *who = gossip_event_member(taken);
    size_t len = 0, i = 0;
    while (kinds[i].kind != 0 && kinds[i].kind != gossip_event_kind(taken)) i++;
    fprintf(out, "%s", kinds[i].name);
    if (entry != NULL) {
        const char *key = gossip_entry_key(entry, &len);
        if (kinds[i].kind != GOSSIP_EVENT_MERGED)
            fprintf(out, " %s", gossip_entry_member(entry, NULL));
        putc(' ', out);
        print_text(key, len);
    }
    if (entry != NULL && kinds[i].kind != GOSSIP_EVENT_ENTRY_DELETED) {
        putc(' ', out);
        print_value(entry);
    }
    if (who != NULL) fprintf(out, " %s", gossip_member_id(who, NULL));
    if (kinds[i].kind == GOSSIP_EVENT_TOPOLOGY)
        fprintf(out, " %d %s", gossip_event_code(taken), gossip_event_text(taken, NULL));
    gossip_events_free(events);
    return status;
}

/* As `keep` of put: the value is a shared one. */
#define SHARED SIZE_MAX

/* Sets an entry, or with `keep` appends it to a journal. */
static gossip_status put(gossip_node node, const word *key, const word *kind, const word *value,
                         int64_t ttl_ms, uint32_t flags, uint64_t *seq, size_t keep)
{
    const uint8_t boolean = strcmp(value->text, "true") == 0;
    const int64_t integer = strtoll(value->text, NULL, 10);
    const double number = strtod(value->text, NULL);
    const struct {
        const char *name;
        int32_t kind;
        const void *data;
        size_t len;
    } kinds[] = {
        {"text",   GOSSIP_VALUE_TEXT,   value->text, value->len    },
        {"bool",   GOSSIP_VALUE_BOOL,   &boolean,    sizeof boolean},
        {"int",    GOSSIP_VALUE_INT,    &integer,    sizeof integer},
        {"json",   GOSSIP_VALUE_JSON,   value->text, value->len    },
        {"double", GOSSIP_VALUE_DOUBLE, &number,     sizeof number }
    };
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(kind->text, kinds[i].name) == 0 && keep == SHARED)
            return gossip_share_plain(node, key->text, key->len, kinds[i].kind, kinds[i].data,
                                      kinds[i].len, ttl_ms, flags, seq, message, sizeof message);
        else if (strcmp(kind->text, kinds[i].name) == 0 && keep != 0)
            return gossip_append_plain(node, key->text, key->len, kinds[i].kind, kinds[i].data,
                                       kinds[i].len, keep, seq, message, sizeof message);
        else if (strcmp(kind->text, kinds[i].name) == 0)
            return gossip_set_plain(node, key->text, key->len, kinds[i].kind, kinds[i].data,
                                    kinds[i].len, ttl_ms, flags, seq, message, sizeof message);
    const char *type_url = strncmp(kind->text, "message:", 8) == 0 ? kind->text + 8 : "";
    if (*type_url == '\0' && strcmp(kind->text, "bytes") != 0) malformed("a kind of value");
    const size_t len = from_hex(value);
    if (keep == SHARED)
        return gossip_share(node, key->text, key->len, type_url, value->text, len, ttl_ms, flags,
                            seq, message, sizeof message);
    if (keep != 0)
        return gossip_append(node, key->text, key->len, type_url, value->text, len, keep, seq,
                             message, sizeof message);
    return gossip_set_with(node, key->text, key->len, type_url, value->text, len, ttl_ms, flags,
                           seq, message, sizeof message);
}

static gossip_status set(gossip_node node, const word *words, int64_t ttl_ms, uint32_t flags,
                         uint64_t *seq)
{
    return put(node, &words[0], &words[1], &words[2], ttl_ms, flags, seq, 0);
}

static gossip_status journal(gossip_node node, const char *id, const word *key)
{
    gossip_entries *list = NULL;
    const gossip_status status = gossip_journal_get(node, id, key->text, key->len, 0, 100, &list);
    for (size_t i = 0; i < gossip_entries_len(list); i++) {
        const gossip_entry *entry = gossip_entries_at(list, i);
        fprintf(out, "%s%s", i != 0 ? " " : "", gossip_entry_gap(entry) ? "gap " : "");
        print_value(entry);
    }
    if (status == GOSSIP_OK && gossip_entries_len(list) == 0) fputs("none", out);
    gossip_entries_free(list);
    return status;
}

static gossip_status follow(gossip_node node, const word *words)
{
    const int name = *words[0].text;
    const word *key = &words[1];
    const size_t skip = (size_t)atol(words[3].text);
    gossip_entries *list = NULL;
    char positions[300] = "";
    gossip_status status =
        gossip_journal_get(node, words[2].text, key->text, key->len, 0, skip, &list);
    if (gossip_entries_len(list) != 0)
        snprintf(positions, sizeof positions, "%" PRIu64 " %s",
                 gossip_entry_seq(gossip_entries_at(list, gossip_entries_len(list) - 1)),
                 words[2].text);
    gossip_entries_free(list);
    if (status == GOSSIP_OK) status = gossip_queue_new(0, &queues[name]);
    if (status != GOSSIP_OK) return status;
    return gossip_subscribe_queue_with(node, GOSSIP_EVENT_APPENDED, NULL, key->text, key->len,
                                       GOSSIP_SUB_INITIAL, positions, queues[name], 0, &subs[name],
                                       message, sizeof message);
}

static gossip_status set_same(gossip_node node, const word *words)
{
    gossip_entries *before = NULL;
    uint64_t seq = 0;
    gossip_status status = gossip_get_own(node, words[0].text, words[0].len, &before);
    if (status == GOSSIP_OK)
        status = set(node, words, 0, GOSSIP_SET_IF_CHANGED, &seq);
    if (status == GOSSIP_OK && seq != gossip_entry_seq(gossip_entries_at(before, 0)))
        fputs("error SEQUENCE_CHANGED", out);
    gossip_entries_free(before);
    return status;
}

static gossip_status get(gossip_node node, const char *id, const word *key)
{
    gossip_entries *list = NULL;
    const gossip_status status = strcmp(id, "own") == 0
                                     ? gossip_get_own(node, key->text, key->len, &list)
                                     : gossip_get(node, id, key->text, key->len, 0, &list);
    if (status != GOSSIP_OK) return status;
    print_value(gossip_entries_at(list, 0));
    gossip_entries_free(list);
    return status;
}

static gossip_status count(gossip_node node, const word *key)
{
    gossip_entries *list = NULL;
    const gossip_status status = gossip_get(node, NULL, key->text, key->len, 0, &list);
    if (status == GOSSIP_OK) fprintf(out, "%zu", gossip_entries_len(list));
    gossip_entries_free(list);
    return status;
}

static int32_t merge_of(const char *how)
{
    if (strcmp(how, "max_real") == 0) return GOSSIP_MERGE_MAX_REAL;
    if (strcmp(how, "min_real") == 0) return GOSSIP_MERGE_MIN_REAL;
    if (strcmp(how, "sum_real") == 0) return GOSSIP_MERGE_SUM_REAL;
    return strcmp(how, "union") == 0   ? GOSSIP_MERGE_UNION
           : strcmp(how, "max") == 0   ? GOSSIP_MERGE_MAX
           : strcmp(how, "min") == 0   ? GOSSIP_MERGE_MIN
           : strcmp(how, "sum") == 0   ? GOSSIP_MERGE_SUM
           : strcmp(how, "count") == 0 ? GOSSIP_MERGE_COUNT
                                       : GOSSIP_MERGE_VERSION;
}

static gossip_status merged(gossip_node node, const word *key, const char *how)
{
    gossip_entries *list = NULL;
    const gossip_status status = gossip_merge(node, key->text, key->len, merge_of(how), &list);
    if (status == GOSSIP_OK) print_value(gossip_entries_at(list, 0));
    gossip_entries_free(list);
    return status;
}

static gossip_status subscribe_merged(gossip_node node, const word *words)
{
    const int name = *words[0].text;
    const gossip_status status = gossip_queue_new(0, &queues[name]);
    if (status != GOSSIP_OK) return status;
    return gossip_merge_queue(node, words[1].text, words[1].len, merge_of(words[2].text),
                              queues[name], 0, &subs[name], message, sizeof message);
}

static gossip_status fold(gossip_node node, int name, const word *key)
{
    folds[name] = (struct fold){.node = node};
    snprintf(folds[name].key, sizeof folds[name].key, "%s", key->text);
    const gossip_status status = gossip_queue_new(0, &queues[name]);
    if (status != GOSSIP_OK) return status;
    return gossip_subscribe_queue(node, GOSSIP_EVENTS_ENTRIES | GOSSIP_EVENTS_MEMBERS, NULL,
                                  key->text, key->len, GOSSIP_SUB_INITIAL, queues[name], 0,
                                  &subs[name]);
}

static gossip_status folded(int name)
{
    struct fold *of = &folds[name];
    for (const int64_t before = of->last; of->last == before;) {
        gossip_events *events = NULL;
        gossip_entries *list = NULL;
        int64_t factor = 0;
        gossip_status status = gossip_queue_take(queues[name], 1, -1, &events);
        gossip_events_free(events);
        if (status == GOSSIP_OK) status = gossip_get(of->node, NULL, of->key, GOSSIP_NUL, 0, &list);
        if (status != GOSSIP_OK) return status;
        of->last = 1;
        for (size_t i = 0; i < gossip_entries_len(list); i++)
            if (gossip_entry_int(gossip_entries_at(list, i), &factor) == GOSSIP_OK)
                of->last *= factor;
        gossip_entries_free(list);
    }
    fprintf(out, "int %" PRId64, of->last);
    return GOSSIP_OK;
}

static gossip_status view(gossip_node node, int name, const char *what, const word *key)
{
    const uint32_t flags = GOSSIP_SUB_VIEW | (strcmp(what, "key") != 0 ? GOSSIP_SUB_PREFIX : 0) |
                           (strcmp(what, "shared") == 0 ? GOSSIP_SUB_SHARED : 0);
    const gossip_status status = gossip_queue_new(0, &queues[name]);
    if (status != GOSSIP_OK) return status;
    return gossip_subscribe_queue(node, GOSSIP_EVENTS_ENTRIES, NULL, key->text, key->len, flags,
                                  queues[name], 0, &subs[name]);
}

static void print_name(const gossip_entry *entry, char separator)
{
    size_t len = 0;
    const char *text = gossip_entry_member(entry, &len);
    print_text(text, len);
    putc(separator, out);
    text = gossip_entry_key(entry, &len);
    print_text(text, len);
}

static gossip_status viewed(int name)
{
    static const char *const steps[] = {"", "added ", "changed ", "removed "};
    const gossip_entry *entry = NULL;
    while (entry == NULL) { /* skips GOSSIP_EVENT_INITIAL_DONE */
        gossip_events *events = NULL;
        const gossip_status status = gossip_queue_take(queues[name], 1, -1, &events);
        if (status != GOSSIP_OK) return status;
        if ((entry = gossip_event_entry(gossip_events_at(events, 0))) != NULL) {
            fputs(steps[gossip_event_code(gossip_events_at(events, 0))], out);
            print_name(entry, ' ');
            putc(' ', out);
            print_value(entry);
        }
        gossip_events_free(events);
    }
    return GOSSIP_OK;
}

static gossip_status entries(gossip_node node, const char *what, const word *prefix)
{
    const uint32_t flags = GOSSIP_GET_PREFIX | (strcmp(what, "shared") ? 0 : GOSSIP_GET_SHARED);
    gossip_entries *list = NULL;
    const gossip_status status = gossip_get(node, NULL, prefix->text, prefix->len, flags, &list);
    for (size_t i = 0; i < gossip_entries_len(list); i++) {
        if (i > 0) putc(' ', out);
        print_name(gossip_entries_at(list, i), '/');
    }
    if (gossip_entries_len(list) == 0) fputs("none", out);
    gossip_entries_free(list);
    return status;
}

static gossip_status bans(gossip_node node)
{
    gossip_table *bans = NULL;
    const gossip_status status = gossip_bans_get(node, &bans);
    for (size_t i = 0; i < gossip_table_len(bans); i++) {
        const char *reason = gossip_table_text(bans, i, 2, NULL);
        fprintf(out, "%s%s:%s%s%s", i != 0 ? " " : "", gossip_table_text(bans, i, 0, NULL),
                gossip_table_text(bans, i, 1, NULL), *reason != '\0' ? ":" : "", reason);
    }
    if (status == GOSSIP_OK && gossip_table_len(bans) == 0) fputs("none", out);
    gossip_table_free(bans);
    return status;
}

static gossip_status statistic(gossip_node node, const char *id, const word *name)
{
    gossip_entries *list = NULL;
    gossip_table *statistics = NULL;
    size_t len = 0, i = 0;
    gossip_status status = gossip_get(node, id, "cluster:heartbeat", GOSSIP_NUL, 0, &list);
    const uint8_t *heartbeat = gossip_entry_value(gossip_entries_at(list, 0), &len);
    if (gossip_entries_len(list) != 0)
        status = gossip_statistics_read(heartbeat, len, &statistics);
    const size_t rows = gossip_table_len(statistics);
    while (i < rows && strcmp(gossip_table_text(statistics, i, 0, NULL), name->text) != 0) i++;
    if (i < rows)
        fprintf(out, "%" PRId64, gossip_table_number(statistics, i));
    else if (status == GOSSIP_OK)
        fputs(statistics != NULL ? "none" : "no_heartbeat", out);
    gossip_table_free(statistics);
    gossip_entries_free(list);
    return status;
}

static gossip_status consensus(gossip_node node, const word *words)
{
    gossip_watch *watch = &watches[(int)*words[0].text];
    const char *field = words[2].len ? words[2].text : NULL;
    const gossip_status status = gossip_watch_consensus(node, words[1].text, words[1].len, field, 0,
                                                        NULL, watch, message, sizeof message);
    if (status != GOSSIP_OK || words[3].len == 0) return status;
    return gossip_watch_key(*watch, words[3].text, words[3].len, words[4].text, message,
                            sizeof message);
}

static gossip_status agreed(int name, uint32_t flags, int32_t timeout_ms)
{
    gossip_entries *found = NULL;
    const gossip_status status =
        gossip_watch_wait(watches[name], flags, timeout_ms, &found, NULL, 0);
    if (status == GOSSIP_ERR_TIMEOUT) return fputs("none", out), GOSSIP_OK;
    if (status == GOSSIP_OK) print_value(gossip_entries_at(found, 0));
    gossip_entries_free(found);
    return status;
}

static gossip_status set_held(gossip_node node, const word *words)
{
    uint64_t seq = 0;
    const gossip_status status = set(node, words, 0, 0, &seq);
    if (status != GOSSIP_OK) return status;
    return gossip_wait_held(node, seq, GOSSIP_HELD_ALL, NULL, 0, -1, message, sizeof message);
}

static void print_ids(const gossip_members *list)
{
    for (size_t i = 0; i < gossip_members_len(list); i++) {
        size_t len = 0;
        const char *id = gossip_member_id(gossip_members_at(list, i), &len);
        if (i > 0) putc(' ', out);
        print_text(id, len);
    }
}

static gossip_status topology(gossip_node node)
{
    gossip_topology *found = NULL;
    const gossip_status status = gossip_topology_get(node, &found);
    print_ids(gossip_topology_members(found));
    gossip_topology_free(found);
    return status;
}

static gossip_status owners(gossip_node node, const word *key, size_t count)
{
    gossip_members *list = NULL;
    const gossip_status status = gossip_owners(node, key->text, key->len, count, NULL, 0, &list);
    print_ids(list);
    gossip_members_free(list);
    return status;
}

static gossip_status owns(gossip_node node, const word *key)
{
    size_t place = 0;
    const gossip_status status = gossip_owns(node, key->text, key->len, 1, NULL, 0, &place);
    fputs(place != 0 ? "true" : "false", out);
    return status;
}

static gossip_status rank(gossip_node node, const word *words)
{
    const size_t count = (size_t)atol(words[1].text);
    const char *tag = words[2].len ? words[2].text : NULL;
    const uint32_t flags = words[3].len ? GOSSIP_OWNERS_ZONES : 0;
    gossip_members *list = NULL;
    size_t place = 0;
    gossip_status status =
        gossip_owners(node, words[0].text, words[0].len, count, tag, flags, &list);
    if (status == GOSSIP_OK)
        status = gossip_owns(node, words[0].text, words[0].len, count, tag, flags, &place);
    print_ids(list);
    fprintf(out, " %zu %s", place, place != 0 ? "true" : "false");
    gossip_members_free(list);
    return status;
}

static gossip_status lead(gossip_node node, const word *name, size_t quorum)
{
    int64_t left_ms = 0;
    gossip_status status = gossip_watch_leader(node, name->text, name->len, quorum, 500, &candidacy,
                                               message, sizeof message);
    /* The lease may run out between the wait and the reading. */
    while (status == GOSSIP_OK && left_ms == 0) {
        status = gossip_term_wait(candidacy, 0, -1, &term, message, sizeof message);
        if (status == GOSSIP_OK) status = gossip_leads(candidacy, &term, &left_ms);
    }
    return status;
}

static gossip_status leads(void)
{
    uint64_t present = 0;
    int64_t left_ms = 0;
    const gossip_status status = term ? gossip_leads(candidacy, &present, &left_ms) : GOSSIP_OK;
    fputs(left_ms > 0 && present == term ? "true" : "false", out);
    return status;
}

static gossip_status leader(gossip_node node, const word *name)
{
    gossip_members *list = NULL;
    const gossip_status status = gossip_leader(node, name->text, name->len, &list);
    print_ids(list);
    if (gossip_members_len(list) == 0) fputs("none", out);
    gossip_members_free(list);
    return status;
}

static gossip_status get_shared(gossip_node node, const word *key)
{
    gossip_entries *list = NULL;
    const gossip_status status =
        gossip_get(node, NULL, key->text, key->len, GOSSIP_GET_SHARED, &list);
    if (status == GOSSIP_OK) print_value(gossip_entries_at(list, 0));
    gossip_entries_free(list);
    return status;
}

/* A node has left even if too few members acknowledged it in time: one of them may be dead. */
static gossip_status leave(gossip_node node)
{
    const gossip_status status = gossip_leave(node, -1);
    return status == GOSSIP_ERR_TIMEOUT ? GOSSIP_OK : status;
}

static gossip_status run(const word *words, int words_count)
{
    const char *verb = words[0].text;
    const int name = *words[1].text;
    const gossip_node node = nodes[name];
    words += 2;
#define IS(command) (strcmp(verb, command) == 0)
    if (IS("open")) return open_node(words[-1].text, words, words_count - 2);
    if (IS("address")) return address(node);
    if (IS("wait_members")) return gossip_wait_for_members(node, (size_t)atol(words[0].text), -1);
    if (IS("wait_synced")) return gossip_wait_synced(node, -1);
    if (IS("state")) return state(node);
    if (IS("member")) return member(node, words[0].text);
    if (IS("subscribe")) return subscribe(node, words);
    if (IS("unsubscribe")) return unsubscribe(name);
    if (IS("event")) return event(name);
    if (IS("set")) return set(node, words, 0, 0, NULL);
    if (IS("set_ttl")) return set(node, words, atol(words[3].text), 0, NULL);
    if (IS("append"))
        return put(node, &words[0], &words[1], &words[2], 0, 0, NULL, (size_t)atol(words[3].text));
    if (IS("journal")) return journal(node, words[0].text, &words[1]);
    if (IS("journal_delete"))
        return gossip_journal_delete_seq(node, words[0].text, words[0].len, NULL, message,
                                         sizeof message);
    if (IS("follow")) return follow(node, words);
    if (IS("set_same")) return set_same(node, words);
    if (IS("delete")) return gossip_delete(node, words[0].text, words[0].len);
    if (IS("get")) return get(node, words[0].text, &words[1]);
    if (IS("count")) return count(node, &words[0]);
    if (IS("reconfigure"))
        return gossip_reconfigure(node, words[0].text, words[1].text, message, sizeof message);
    if (IS("ban")) return gossip_ban(node, words[0].text, message, sizeof message);
    if (IS("ban_for"))
        return gossip_ban_with(node, words[0].text, words[1].text, atol(words[2].text), message,
                               sizeof message);
    if (IS("forget")) return gossip_forget(node, words[0].text, message, sizeof message);
    if (IS("merged")) return merged(node, &words[0], words[1].text);
    if (IS("subscribe_merged")) return subscribe_merged(node, words);
    if (IS("fold")) return fold(node, *words[0].text, &words[1]);
    if (IS("folded")) return folded(name);
    if (IS("view")) return view(node, *words[0].text, words[1].text, &words[2]);
    if (IS("viewed")) return viewed(name);
    if (IS("entries")) return entries(node, words[0].text, &words[1]);
    if (IS("rank")) return rank(node, words);
    if (IS("unban")) return gossip_unban(node, words[0].text, message, sizeof message);
    if (IS("bans")) return bans(node);
    if (IS("set_statistic"))
        return words[1].len
                   ? gossip_statistic_set(node, words[0].text, strtoll(words[1].text, NULL, 10),
                                          message, sizeof message)
                   : gossip_statistic_delete(node, words[0].text, message, sizeof message);
    if (IS("statistic")) return statistic(node, words[0].text, &words[1]);
    if (IS("consensus")) return consensus(node, words);
    if (IS("agreed")) return agreed(name, 0, 0);
    if (IS("wait_agreed")) return agreed(name, 0, -1);
    if (IS("next_agreed")) return agreed(name, GOSSIP_WATCH_NEXT, atoi(words[0].text));
    if (IS("set_held")) return set_held(node, words);
    if (IS("topology")) return topology(node);
    if (IS("owners")) return owners(node, &words[0], (size_t)atol(words[1].text));
    if (IS("owns")) return owns(node, &words[0]);
    if (IS("lead")) return lead(node, &words[0], (size_t)atol(words[1].text));
    if (IS("leads")) return leads();
    if (IS("resign")) return term = 0, gossip_watch_free(candidacy);
    if (IS("leader")) return leader(node, &words[0]);
    if (IS("share")) return put(node, &words[0], &words[1], &words[2], 0, 0, NULL, SHARED);
    if (IS("unshare"))
        return gossip_unshare(node, words[0].text, words[0].len, NULL, message, sizeof message);
    if (IS("get_shared")) return get_shared(node, &words[0]);
    if (IS("leave")) return leave(node);
    if (IS("kill")) return gossip_close(node);
    if (IS("close")) return leave(node), gossip_close(node);
    malformed(verb);
    return GOSSIP_OK;
}

int main(void)
{
    char *line = NULL;
    size_t capacity = 0;
    word words[MOST_WORDS];
    /* Buffers each answer. Windows has no open_memstream. */
    if ((out = tmpfile()) == NULL) return 1;
    while (getline(&line, &capacity, stdin) > 0) {
        rewind(out);
        const int count = split(line, words);
        const gossip_status status = run(words, count);
        long len = ftell(out);
        rewind(out);
        if (status != GOSSIP_OK) printf("error %s", gossip_status_name(status));
        else if (len == 0) printf("ok");
        else while (len-- > 0) putchar(getc(out));
        putchar('\n');
        fflush(stdout);
    }
    fclose(out);
    free(line);
    return 0;
}
