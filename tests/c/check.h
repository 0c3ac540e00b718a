/* Test framework for C and C++. TEST(name) { ... } defines a test. RUN(name) in main runs it and
 * prints a line. main ends with `return check_end();`, which prints the totals. A failed CHECK
 * prints its condition and ends the test. */
#ifndef CHECK_H
#define CHECK_H

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#ifndef _WIN32
#include <sys/wait.h>
#endif

#include "cluster_gossip.h"

/* Timeout of waits in milliseconds. Long, so that tests also pass on a slow machine. */
#define PATIENCE_MS 60000

static int check_passed, check_failed, check_skipped;
static int check_bad;                 /* 1 if the running test has failed */
static const char *check_skip_reason; /* why the running test is skipped, or NULL */

#define TEST(name) static void name(void)
#define RUN(name) check_run(#name, name)

#define CHECK(condition)                                                              \
    do {                                                                              \
        if (!(condition)) {                                                           \
            check_fail(__FILE__, __LINE__, #condition);                               \
            return;                                                                   \
        }                                                                             \
    } while (0)

/* Checks that two integers are equal, and prints both if not. */
#define CHECK_EQ(have, want)                                                          \
    do {                                                                              \
        const long long check_a = (long long)(have), check_b = (long long)(want);     \
        if (check_a != check_b) {                                                     \
            check_fail(__FILE__, __LINE__, #have " == " #want);                       \
            printf("#    %lld, not %lld\n", check_a, check_b);                        \
            return;                                                                   \
        }                                                                             \
    } while (0)

/* Checks that two statuses are equal, and prints their names if not. */
#define CHECK_STATUS(have, want)                                                      \
    do {                                                                              \
        const gossip_status check_a = (have), check_b = (want);                       \
        if (check_a != check_b) {                                                     \
            check_fail(__FILE__, __LINE__, #have " == " #want);                       \
            printf("#    %s, not %s\n", gossip_status_name(check_a), gossip_status_name(check_b)); \
            return;                                                                   \
        }                                                                             \
    } while (0)

#define CHECK_OK(call) CHECK_STATUS(call, GOSSIP_OK)

/* Checks a failure, and that gossip_last_error has these words for it. */
#define CHECK_EXPLAINED(call, status, words)                       \
    do {                                                           \
        CHECK_STATUS(call, status);                                \
        CHECK(strstr(gossip_last_error(status), (words)) != NULL); \
    } while (0)

#define CHECK_TEXT(have, want)                                                        \
    do {                                                                              \
        const char *check_a = (have), *check_b = (want);                              \
        if (check_a == NULL || strcmp(check_a, check_b) != 0) {                       \
            check_fail(__FILE__, __LINE__, #have " is " #want);                       \
            printf("#    \"%s\", not \"%s\"\n", check_a == NULL ? "(NULL)" : check_a, check_b); \
            return;                                                                   \
        }                                                                             \
    } while (0)

/* Ends the test if a helper function has failed a check. */
#define CHECK_STILL()         \
    do {                      \
        if (check_bad) return; \
    } while (0)

#define SKIP(reason)                  \
    do {                              \
        check_skip_reason = (reason); \
        return;                       \
    } while (0)

static inline void check_fail(const char *file, int line, const char *what) {
    check_bad = 1;
    printf("# %s:%d: %s\n", file, line, what);
}

static inline void check_run(const char *name, void (*test)(void)) {
    check_bad = 0;
    check_skip_reason = NULL;
    test();
    if (check_bad) {
        ++check_failed;
        printf("FAIL %s\n", name);
    } else if (check_skip_reason != NULL) {
        ++check_skipped;
        printf("skip %s: %s\n", name, check_skip_reason);
    } else {
        ++check_passed;
        printf("ok   %s\n", name);
    }
    fflush(stdout);
}

static inline int check_end(void) {
    printf("%d passed, %d failed, %d skipped\n", check_passed, check_failed, check_skipped);
    fflush(stdout);
    return check_failed != 0;
}

/* 1 if run.sh runs in this mode: plain, valgrind or asan. */
static inline int check_mode_is(const char *mode) {
    const char *set = getenv("GOSSIP_TEST_MODE");
    return strcmp(set != NULL ? set : "plain", mode) == 0;
}

/* 1 if the child of a fork may allocate memory. Not with the allocator of AddressSanitizer
 * before GCC 14 and LLVM 18: if another thread holds its lock at the fork, the child waits for
 * it for ever (llvm-project #75290). */
static inline int check_child_may_allocate(void) {
    return !check_mode_is("asan");
}

/* Ends the child of a fork. With valgrind or asan the child first becomes another program,
 * because the tools would report memory that only threads of the parent refer to as leaked. */
static inline void check_leave_child(int status) {
    fflush(NULL);
    if (!check_mode_is("plain")) {
        char command[32];
        snprintf(command, sizeof command, "exit %d", status);
        execl("/bin/sh", "sh", "-c", command, (char *)NULL);
    }
    exit(status);
}

/* Scales down the count of a long loop in modes where each step is many times slower. */
static inline size_t check_scaled(size_t full) {
    const char *divisor = getenv("GOSSIP_TEST_DIVISOR");
    const long by = divisor != NULL ? atol(divisor) : 1;
    return by > 1 ? full / (size_t)by : full;
}

static inline int64_t check_now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static inline void check_pause(void) {
    const struct timespec some = {0, 2000000};
    nanosleep(&some, NULL);
}

/* Repeats a condition until it is true or PATIENCE_MS have passed. Returns its last value. */
#define UNTIL(condition) check_until_(condition)
#define check_until_(condition)                                                       \
    (__extension__({                                                                  \
        const int64_t check_end_ms = check_now_ms() + PATIENCE_MS;                    \
        int check_holds;                                                              \
        while (!(check_holds = (condition) ? 1 : 0) && check_now_ms() < check_end_ms) \
            check_pause();                                                            \
        check_holds;                                                                  \
    }))

#ifndef _WIN32
/* Waits for a process and returns its exit status, or the negative number of the signal that
 * killed it. Kills it after PATIENCE_MS. */
static inline int check_ended(pid_t pid) {
    const int64_t end = check_now_ms() + PATIENCE_MS;
    int status = 0;
    while (waitpid(pid, &status, WNOHANG) == 0) {
        if (check_now_ms() > end) {
            kill(pid, SIGKILL);
            waitpid(pid, &status, 0);
            return -SIGKILL;
        }
        check_pause();
    }
    return WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
}
#endif

/* ---- nodes ---- */

/* Opens a node on loopback. id and seeds may be NULL. Fails the test if the node does not open. */
static inline gossip_node open_node(const char *cluster, const char *id, const char *seeds) {
    char settings[1024], message[GOSSIP_ERRBUF];
    gossip_node node = {0};
    gossip_status status;
    snprintf(settings, sizeof settings, "cluster=%s\nbind=127.0.0.1:0\n%s%s\n%s%s\n", cluster,
             id != NULL ? "id=" : "#", id != NULL ? id : "", seeds != NULL ? "seeds=" : "#",
             seeds != NULL ? seeds : "");
    status = gossip_open_text(settings, &node, message, sizeof message);
    if (status != GOSSIP_OK) {
        check_fail(__FILE__, __LINE__, "gossip_open_text");
        printf("#    %s: %s\n", gossip_status_name(status), message);
    }
    return node;
}

/* Writes the address of the node, for use as a seed; "" on failure. */
static inline void address_of(gossip_node node, char *out, size_t capacity) {
    gossip_members *self = NULL;
    out[0] = '\0';
    if (gossip_self(node, &self) != GOSSIP_OK) return;
    snprintf(out, capacity, "%s", gossip_member_address(gossip_members_at(self, 0), NULL));
    gossip_members_free(self);
}

/* Opens a second node in the cluster of the first. */
static inline gossip_node join_node(gossip_node first, const char *cluster, const char *id) {
    char address[128];
    address_of(first, address, sizeof address);
    return open_node(cluster, id, address);
}

static inline gossip_status set_text(gossip_node node, const char *key, const char *text) {
    return gossip_set_text(node, key, GOSSIP_NUL, text, strlen(text), NULL, 0);
}

/* 1 if the node reads this text under the key of a member (NULL: any member). */
static inline int reads_text(gossip_node node, const char *member, const char *key,
                             const char *text) {
    gossip_entries *entries = NULL;
    const char *found;
    size_t len = 0;
    int same = 0;
    if (gossip_get(node, member, key, GOSSIP_NUL, 0, &entries) != GOSSIP_OK) return 0;
    if (gossip_entries_len(entries) > 0) {
        found = gossip_entry_text(gossip_entries_at(entries, 0), &len);
        same = found != NULL && len == strlen(text) && memcmp(found, text, len) == 0;
    }
    gossip_entries_free(entries);
    return same;
}

#endif
