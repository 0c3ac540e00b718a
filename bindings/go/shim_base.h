// What the generated shims of shim.h call, and the one shim that is written by hand. A shim makes
// several calls in one crossing from Go to C, and keeps its buffers on the C stack, so that Go
// allocates nothing for a call.
//
// Go's memory comes as `const char *`. For a `void *`, cgo checks the whole object around the
// bytes, and panics if that has a pointer too.
#ifndef CLUSTERGOSSIP_SHIM_BASE_H
#define CLUSTERGOSSIP_SHIM_BASE_H

#include <cluster_gossip.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct {
    gossip_status status;
    char *message;       // of an error, or NULL; free it
    void *object;        // that the call has returned; free it with the function of its type
    const uint8_t *data; // the object's bytes or packed form; NULL without memory for that
    size_t len;
} shim_result;

// Copies the message of a call that has failed.
static inline void shim_keep_message(shim_result *result, const char *message)
{
    size_t size = strlen(message) + 1;
    result->message = malloc(size);
    if (result->message) memcpy(result->message, message, size);
}

// Makes the result fail if a number would wrap around in its C type.
static inline void shim_check(int64_t number, bool fits, const char *what, shim_result *result)
{
    if (fits || result->status != GOSSIP_OK) return;
    char message[GOSSIP_ERRBUF];
    snprintf(message, sizeof message, "%s is %lld, which is out of range", what, (long long)number);
    result->status = GOSSIP_ERR_INVALID_ARGUMENT;
    shim_keep_message(result, message);
}

// A copy of a text with the NUL that Go's texts lack.
typedef struct {
    char *text;      // NULL, `small`, or memory of malloc
    char small[256]; // holds each valid id and type URL, so that frequent calls allocate nothing
} shim_text;

// Copies a text; NULL stays NULL. A text with a NUL makes the result fail, because the library
// would cut it there. The message calls it `what`.
static inline void shim_text_init(shim_text *copy, const char *text, size_t len, const char *what,
                                  shim_result *result)
{
    copy->text = NULL;
    if (text == NULL || result->status != GOSSIP_OK) return;
    if (memchr(text, 0, len)) {
        result->status = GOSSIP_ERR_INVALID_ARGUMENT;
        snprintf(copy->small, sizeof copy->small, "%s contains a zero byte", what);
        shim_keep_message(result, copy->small);
        return;
    }
    copy->text = len < sizeof copy->small ? copy->small : malloc(len + 1);
    if (copy->text == NULL) {
        result->status = GOSSIP_ERR_NO_RESOURCES;
        return;
    }
    memcpy(copy->text, text, len);
    copy->text[len] = 0;
}

static inline void shim_text_free(shim_text *copy)
{
    if (copy->text && copy->text != copy->small) free(copy->text);
}

// Takes events without waiting, or packs those that an earlier call returned without a packed form;
// otherwise `events` is NULL. If there is no memory for the packed form, the status is
// GOSSIP_ERR_NO_RESOURCES, and the object must be passed to the next call.
static inline shim_result shim_take(gossip_queue queue, size_t max, gossip_events *events)
{
    shim_result result = {0};
    if (events == NULL) result.status = gossip_queue_take(queue, max, 0, &events);
    if (result.status == GOSSIP_OK) {
        result.object = events;
        result.data = gossip_events_packed(events, &result.len);
        if (result.data == NULL) result.status = GOSSIP_ERR_NO_RESOURCES;
    }
    return result;
}

#endif
