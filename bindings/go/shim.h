// C functions that native*.go call. Each combines several calls into one crossing from Go to C,
// adds the NUL that Go's texts lack, and keeps its buffers on the C stack, so that Go allocates
// nothing for a call.
//
// Go's memory comes as `const char *`. For a `void *`, cgo checks the whole object around the
// bytes, and panics if that has a pointer too.
#ifndef CLUSTERGOSSIP_SHIM_H
#define CLUSTERGOSSIP_SHIM_H

#include <cluster_gossip.h>
#include <stdlib.h>
#include <string.h>

// Length of an absent text: the library gets NULL.
#define SHIM_NONE SIZE_MAX

// A text that ends at its NUL, at most 255 bytes long like ids and type URLs.
typedef struct {
    char bytes[256];
    const char *text; // bytes, or NULL
} shim_text;

static inline gossip_status shim_text_of(shim_text *out, const char *text, size_t len)
{
    out->text = NULL;
    if (len == SHIM_NONE) return GOSSIP_OK;
    if (len >= sizeof out->bytes || (len && memchr(text, 0, len)))
        return GOSSIP_ERR_INVALID_ARGUMENT;
    if (len) memcpy(out->bytes, text, len);
    out->bytes[len] = 0;
    out->text = out->bytes;
    return GOSSIP_OK;
}

typedef struct {
    gossip_status status;
    uint64_t seq;
    char *message; // free it; NULL on success, or if memory is exhausted
} shim_set_result;

static inline char *shim_copy(const char *text)
{
    size_t len = strlen(text) + 1;
    char *copy = malloc(len);
    if (copy) memcpy(copy, text, len);
    return copy;
}

// Points *value to the bits of a number; other kinds have their data there already.
static inline void shim_point(int32_t kind, uint64_t *bits, const void **value, size_t *value_len)
{
    unsigned char one = *bits != 0;
    if (kind == GOSSIP_VALUE_BOOL) {
        *value = memcpy(bits, &one, sizeof one);
        *value_len = sizeof one;
    } else if (kind == GOSSIP_VALUE_INT || kind == GOSSIP_VALUE_DOUBLE) {
        *value = bits;
        *value_len = sizeof *bits;
    }
}

// Copies the type URL of a message, with a NUL.
static inline gossip_status shim_url_of(shim_text *out, const char *url, size_t len, char *errbuf)
{
    gossip_status status = shim_text_of(out, url, len);
    if (status != GOSSIP_OK) strcpy(errbuf, "a type URL has at most 255 bytes, none of them zero");
    return status;
}

// Sets an entry. kind is GOSSIP_VALUE_*. The value is in `bits` for BOOL, INT and DOUBLE, otherwise
// in data and value_len. Only MESSAGE has a type_url.
static inline shim_set_result shim_set(uint64_t node, const char *key, size_t key_len, int32_t kind,
                                       const char *data, size_t value_len, uint64_t bits,
                                       const char *type_url, size_t type_url_len, int64_t ttl_ms,
                                       uint32_t flags)
{
    shim_set_result result = {GOSSIP_OK, 0, NULL};
    gossip_node id = {node};
    char errbuf[GOSSIP_ERRBUF];
    const void *value = data;
    errbuf[0] = 0;
    if (kind == GOSSIP_VALUE_MESSAGE) {
        shim_text url;
        result.status = shim_url_of(&url, type_url, type_url_len, errbuf);
        if (result.status == GOSSIP_OK)
            result.status = gossip_set_with(id, key, key_len, url.text, value, value_len, ttl_ms,
                                            flags, &result.seq, errbuf, sizeof errbuf);
    } else {
        shim_point(kind, &bits, &value, &value_len);
        result.status = gossip_set_plain(id, key, key_len, kind, value, value_len, ttl_ms, flags,
                                         &result.seq, errbuf, sizeof errbuf);
    }
    if (result.status != GOSSIP_OK) result.message = shim_copy(errbuf);
    return result;
}

// Appends an entry to a journal, with a value as for shim_set; seq is its position.
static inline shim_set_result shim_append(uint64_t node, const char *key, size_t key_len,
                                          int32_t kind, const char *data, size_t value_len,
                                          uint64_t bits, const char *type_url, size_t type_url_len,
                                          size_t keep)
{
    shim_set_result result = {GOSSIP_OK, 0, NULL};
    gossip_node id = {node};
    char errbuf[GOSSIP_ERRBUF];
    const void *value = data;
    errbuf[0] = 0;
    if (kind == GOSSIP_VALUE_MESSAGE) {
        shim_text url;
        result.status = shim_url_of(&url, type_url, type_url_len, errbuf);
        if (result.status == GOSSIP_OK)
            result.status = gossip_append(id, key, key_len, url.text, value, value_len, keep,
                                          &result.seq, errbuf, sizeof errbuf);
    } else {
        shim_point(kind, &bits, &value, &value_len);
        result.status = gossip_append_plain(id, key, key_len, kind, value, value_len, keep,
                                            &result.seq, errbuf, sizeof errbuf);
    }
    if (result.status != GOSSIP_OK) result.message = shim_copy(errbuf);
    return result;
}

// Deletes a journal.
static inline shim_set_result shim_journal_delete(uint64_t node, const char *key, size_t key_len)
{
    shim_set_result result = {GOSSIP_OK, 0, NULL};
    gossip_node id = {node};
    char errbuf[GOSSIP_ERRBUF];
    result.status = gossip_journal_delete_seq(id, key, key_len, &result.seq, errbuf, sizeof errbuf);
    if (result.status != GOSSIP_OK) result.message = shim_copy(errbuf);
    return result;
}

// Deletes an entry.
static inline shim_set_result shim_delete(uint64_t node, const char *key, size_t key_len)
{
    shim_set_result result = {GOSSIP_OK, 0, NULL};
    gossip_node id = {node};
    char errbuf[GOSSIP_ERRBUF];
    result.status = gossip_delete_seq(id, key, key_len, &result.seq, errbuf, sizeof errbuf);
    if (result.status != GOSSIP_OK) result.message = shim_copy(errbuf);
    return result;
}

// Answers with the part of an entry; NULL stands for none.
static inline void shim_answer(gossip_watch watch, const gossip_entries *asked, size_t index,
                               const char *part, size_t part_len)
{
    gossip_watch_answer(watch, asked, index, part, part_len);
}

// A list in its packed form. Free `list` with the function of its type; packed is valid until then.
typedef struct {
    gossip_status status;
    void *list;
    const uint8_t *packed;
    size_t len;
} shim_list;

// The result if there is no memory for the packed form.
static const shim_list shim_no_memory = {GOSSIP_ERR_NO_RESOURCES, NULL, NULL, 0};

static inline shim_list shim_entries(gossip_status status, gossip_entries *entries)
{
    shim_list result = {status, NULL, NULL, 0};
    if (status == GOSSIP_OK) {
        result.list = entries;
        result.packed = gossip_entries_packed(entries, &result.len);
        if (result.packed == NULL) {
            gossip_entries_free(entries);
            result = shim_no_memory;
        }
    }
    return result;
}

// member_len may be SHIM_NONE, for all members.
static inline shim_list shim_get(uint64_t node, const char *member, size_t member_len,
                                 const char *key, size_t key_len, uint32_t flags)
{
    gossip_node id = {node};
    gossip_entries *entries = NULL;
    shim_text who;
    gossip_status status = shim_text_of(&who, member, member_len);
    if (status == GOSSIP_OK) status = gossip_get(id, who.text, key, key_len, flags, &entries);
    return shim_entries(status, entries);
}

static inline shim_list shim_journal_get(uint64_t node, const char *member, size_t member_len,
                                         const char *key, size_t key_len, uint64_t after,
                                         size_t max)
{
    gossip_node id = {node};
    gossip_entries *entries = NULL;
    shim_text who;
    gossip_status status = shim_text_of(&who, member, member_len);
    if (status == GOSSIP_OK)
        status = gossip_journal_get(id, who.text, key, key_len, after, max, &entries);
    return shim_entries(status, entries);
}

static inline shim_list shim_merge(uint64_t node, const char *key, size_t key_len, int32_t merge)
{
    gossip_node id = {node};
    gossip_entries *entries = NULL;
    gossip_status status = gossip_merge(id, key, key_len, merge, &entries);
    return shim_entries(status, entries);
}

static inline shim_list shim_get_own(uint64_t node, const char *key, size_t key_len)
{
    gossip_node id = {node};
    gossip_entries *entries = NULL;
    gossip_status status = gossip_get_own(id, key, key_len, &entries);
    return shim_entries(status, entries);
}

static inline shim_list shim_members(gossip_status status, gossip_members *members)
{
    shim_list result = {status, NULL, NULL, 0};
    if (status == GOSSIP_OK) {
        result.list = members;
        result.packed = gossip_members_packed(members, &result.len);
        if (result.packed == NULL) {
            gossip_members_free(members);
            result = shim_no_memory;
        }
    }
    return result;
}

// Takes events, or packs those that an earlier call returned without a packed form; otherwise
// `events` is NULL. If there is no memory for the packed form, the status is
// GOSSIP_ERR_NO_RESOURCES, and the list must be passed to the next call.
static inline shim_list shim_take(uint64_t queue, size_t max, int32_t timeout_ms,
                                  gossip_events *events)
{
    gossip_queue id = {queue};
    shim_list result = {GOSSIP_OK, NULL, NULL, 0};
    if (events == NULL) result.status = gossip_queue_take(id, max, timeout_ms, &events);
    if (result.status == GOSSIP_OK) {
        result.list = events;
        result.packed = gossip_events_packed(events, &result.len);
        if (result.packed == NULL) result.status = GOSSIP_ERR_NO_RESOURCES;
    }
    return result;
}

// member_len and key_len may be SHIM_NONE, for all members and all keys.
// positions ends at its NUL.
static inline gossip_status shim_subscribe(uint64_t node, uint32_t what, const char *member,
                                           size_t member_len, const char *key, size_t key_len,
                                           uint32_t flags, const char *positions, uint64_t queue)
{
    gossip_node id = {node};
    gossip_queue sink = {queue};
    gossip_sub sub;
    shim_text who;
    gossip_status status = shim_text_of(&who, member, member_len);
    if (status != GOSSIP_OK) return status;
    if (key_len == SHIM_NONE) {
        key = NULL;
        key_len = 0;
    }
    return gossip_subscribe_queue_with(id, what, who.text, key, key_len, flags, positions, sink, 0,
                                       &sub, NULL, 0);
}

#endif
