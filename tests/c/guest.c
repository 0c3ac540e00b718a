/* Tests of the library's effects on the host's process: fork, signals, output, and leaks. */
#include <dirent.h>
#include <fenv.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "calls.h"

static const char *program; /* path of this program, to run it again */

/* ---- threads, descriptors and memory of this process ---- */

static int count_in(const char *directory) {
    DIR *dir = opendir(directory);
    int count = 0;
    if (dir == NULL) return -1;
    while (readdir(dir) != NULL) ++count;
    closedir(dir);
    return count;
}

static int threads(void) { return count_in("/proc/self/task"); }
static int descriptors(void) { return count_in("/proc/self/fd"); }

static long resident_kb(void) {
    char line[256];
    long kb = -1;
    FILE *status = fopen("/proc/self/status", "r");
    if (status == NULL) return -1;
    while (fgets(line, sizeof line, status) != NULL)
        if (sscanf(line, "VmRSS: %ld", &kb) == 1) break;
    fclose(status);
    return kb;
}

/* Reads a signal mask of one thread. Bit n-1 stands for signal n. */
static int mask_of(const char *task, const char *which, uint64_t *out) {
    char path[300], line[256], format[32];
    int found = 0;
    FILE *status;
    snprintf(path, sizeof path, "/proc/self/task/%s/status", task);
    snprintf(format, sizeof format, "%s: %%%s", which, SCNx64);
    status = fopen(path, "r");
    if (status == NULL) return 0;
    while (!found && fgets(line, sizeof line, status) != NULL)
        found = sscanf(line, format, out) == 1;
    fclose(status);
    return found;
}

static uint64_t bit(int signal) { return (uint64_t)1 << (signal - 1); }

/* ---- signals ---- */

/* Returns the problem of a thread of the library, or NULL. A thread that has just ended has
 * none. */
typedef const char *(*thread_check)(const char *task);

static char thread_problem[400];

/* Returns the first problem of any thread except this one, or NULL. It is also a problem if
 * there is no other thread. */
static const char *any_thread(thread_check check) {
    struct dirent *task;
    char self[32];
    int others = 0;
    const char *problem = NULL;
    DIR *dir = opendir("/proc/self/task");
    if (dir == NULL) return "no /proc/self/task";
    snprintf(self, sizeof self, "%ld", (long)getpid());
    while (problem == NULL && (task = readdir(dir)) != NULL) {
        if (task->d_name[0] == '.' || strcmp(task->d_name, self) == 0) continue;
        ++others;
        problem = check(task->d_name);
    }
    closedir(dir);
    return others == 0 ? "there is no thread of the library" : problem;
}

/* Checks all threads of the library until none has a problem. A new thread has no name yet, and
 * the C library starts it with all signals blocked, so only a lasting problem counts. */
static void all_threads(thread_check check) {
    const char *problem = NULL;
    if (UNTIL((problem = any_thread(check)) == NULL)) return;
    check_fail(__FILE__, __LINE__, "every thread of the library is as it should be");
    printf("#    %s\n", problem);
}

/* All signals except those of faults, and those that nobody can block: SIGKILL, SIGSTOP, and the C
 * library's own below SIGRTMIN. */
static uint64_t must_be_blocked(void) {
    const int open[] = {SIGKILL, SIGSTOP, SIGABRT, SIGBUS, SIGFPE,
                        SIGILL,  SIGSEGV, SIGSYS,  SIGTRAP};
    uint64_t mask = 0;
    size_t i;
    int signal;
    for (signal = 1; signal <= SIGRTMAX; ++signal)
        if (signal < 32 || signal >= SIGRTMIN) mask |= bit(signal);
    for (i = 0; i < sizeof open / sizeof *open; ++i) mask &= ~bit(open[i]);
    return mask;
}

static const char *blocks_the_right_signals(const char *task) {
    uint64_t mask = 0;
    if (!mask_of(task, "SigBlk", &mask) || mask == must_be_blocked()) return NULL;
    snprintf(thread_problem, sizeof thread_problem,
             "thread %.20s blocks %016" PRIx64 ", not %016" PRIx64, task, mask, must_be_blocked());
    return thread_problem;
}

static const char *has_a_name(const char *task) {
    char path[300], name[64] = "";
    FILE *comm;
    int read;
    snprintf(path, sizeof path, "/proc/self/task/%.20s/comm", task);
    comm = fopen(path, "r");
    if (comm == NULL) return NULL;
    read = fgets(name, sizeof name, comm) != NULL;
    fclose(comm);
    if (!read || strncmp(name, "gossip", 6) == 0) return NULL;
    snprintf(thread_problem, sizeof thread_problem, "thread %.20s is called %s", task, name);
    return thread_problem;
}

TEST(library_threads_leave_all_signals_but_faults_to_the_host) {
    char self[32];
    uint64_t own = 0, caught_before = 0, caught = 0, ignored_before = 0, ignored = 0;
    const int waited_for[] = {SIGRTMIN, SIGRTMAX, SIGTERM, SIGPROF, SIGXCPU};
    const struct timespec patience = {PATIENCE_MS / 1000, 0};
    gossip_node node;
    gossip_sub sub = {0};
    sigset_t set, before;
    size_t i;
    snprintf(self, sizeof self, "%ld", (long)getpid());
    if (!mask_of(self, "SigBlk", &own)) SKIP("no /proc/self/task");
    CHECK(mask_of(self, "SigCgt", &caught_before) && mask_of(self, "SigIgn", &ignored_before));
    CHECK_EQ(own & must_be_blocked(), 0);
    node = open_node("guest", NULL, NULL);
    CHECK_STILL();
    /* Starts the thread for callbacks too. */
    CHECK_OK(gossip_subscribe(node, GOSSIP_EVENTS_ALL, NULL, NULL, 0, 0, never_called, NULL, NULL,
                              &sub));
    all_threads(blocks_the_right_signals);
    CHECK_STILL();
    /* The mask of the calling thread and the signal handlers are unchanged. */
    CHECK(mask_of(self, "SigCgt", &caught) && mask_of(self, "SigIgn", &ignored));
    CHECK_EQ(caught, caught_before);
    CHECK_EQ(ignored, ignored_before);
    CHECK(mask_of(self, "SigBlk", &caught));
    CHECK_EQ(caught, own);
    /* A program that waits for signals gets them, and none kills it. */
    sigemptyset(&set);
    for (i = 0; i < sizeof waited_for / sizeof *waited_for; ++i) sigaddset(&set, waited_for[i]);
    CHECK_EQ(pthread_sigmask(SIG_BLOCK, &set, &before), 0);
    for (i = 0; i < sizeof waited_for / sizeof *waited_for; ++i) {
        CHECK_EQ(kill(getpid(), waited_for[i]), 0);
        CHECK_EQ(sigtimedwait(&set, NULL, &patience), waited_for[i]);
    }
    CHECK_EQ(pthread_sigmask(SIG_SETMASK, &before, NULL), 0);
    CHECK_OK(gossip_close(node));
}

static void notes_rounding(void *mode, const gossip_event *event) {
    (void)event;
    *(atomic_int *)mode = fegetround();
}

TEST(callbacks_have_the_default_floating_point_mode) {
    static atomic_int mode = -1;
    const gossip_node node = open_node("floats", NULL, NULL);
    gossip_status status;
    gossip_sub sub;
    CHECK_STILL();
    fesetround(FE_UPWARD);
    status = gossip_subscribe(node, GOSSIP_EVENTS_MEMBERS, NULL, NULL, 0, GOSSIP_SUB_INITIAL,
                              notes_rounding, (void *)&mode, NULL, &sub);
    fesetround(FE_TONEAREST);
    CHECK_OK(status);
    CHECK(UNTIL(mode != -1));
    CHECK_OK(gossip_close(node));
    CHECK_EQ(mode, FE_TONEAREST);
}

TEST(library_threads_have_names) {
    gossip_node node;
    if (threads() < 0) SKIP("no /proc/self/task");
    node = open_node("guest", NULL, NULL);
    CHECK_STILL();
    all_threads(has_a_name);
    CHECK_OK(gossip_close(node));
}

static void *calls_everything(void *unused) {
    const gossip_node node = open_node("guest", "small", NULL);
    const call *one;
    for (one = node_calls; one->name != NULL; ++one) one->function(node.id);
    return unused;
}

TEST(a_thread_with_a_small_stack_may_call_everything) {
    pthread_attr_t small;
    pthread_t thread;
    CHECK_EQ(pthread_attr_init(&small), 0);
    if (pthread_attr_setstacksize(&small, 16384) != 0) SKIP("this system needs larger stacks");
    CHECK_EQ(pthread_create(&thread, &small, calls_everything, NULL), 0);
    CHECK_EQ(pthread_join(thread, NULL), 0);
    CHECK_EQ(pthread_attr_destroy(&small), 0);
}

static _Atomic int rounds_of_calls;

static void *calls_until_cancelled(void *node) {
    for (;; ++rounds_of_calls) {
        const call *one;
        /* The calls from this one on end the node. */
        for (one = node_calls; strcmp(one->name, "gossip_leave") != 0; ++one)
            one->function(((const gossip_node *)node)->id);
        pthread_testcancel();
    }
    return NULL;
}

TEST(a_cancelled_thread_ends_after_its_call) {
    const int times = (int)check_scaled(200);
    int i;
    for (i = 0; i < times || i < 1; ++i) {
        gossip_node node = open_node("guest", NULL, NULL);
        pthread_t thread;
        void *result = NULL;
        CHECK_STILL();
        rounds_of_calls = 0;
        CHECK_EQ(pthread_create(&thread, NULL, calls_until_cancelled, &node), 0);
        CHECK(UNTIL(rounds_of_calls > i % 3));
        CHECK_EQ(pthread_cancel(thread), 0);
        CHECK_EQ(pthread_join(thread, &result), 0);
        CHECK(result == PTHREAD_CANCELED);
        CHECK_OK(gossip_close(node));
    }
}

/* ---- file descriptors ---- */

/* Must run first, because later tests cannot see what the first node of a process leaves open. */
TEST(the_first_node_leaves_no_descriptor_behind) {
    const int before = descriptors();
    gossip_node node;
    if (before < 0) SKIP("no /proc/self/fd");
    node = open_node("guest", NULL, NULL);
    CHECK_STILL();
    CHECK(descriptors() > before);
    CHECK_OK(gossip_close(node));
    CHECK(UNTIL(descriptors() == before));
}

/* Tries each number of free file descriptors. Either the node opens, or the error names the
 * cause and no descriptor stays open. */
TEST(without_descriptors_a_node_says_so_and_leaves_none_behind) {
    const int before = descriptors();
    struct rlimit full, few;
    int used, refused = 0, opened = 0;
    if (before < 0) SKIP("no /proc/self/fd");
    CHECK_EQ(getrlimit(RLIMIT_NOFILE, &full), 0);
    /* descriptors() also counts ".", ".." and the descriptor that it opens itself. */
    for (used = before - 3; opened == 0 && used < before + 100; ++used) {
        char message[GOSSIP_ERRBUF];
        gossip_node node = {0};
        gossip_status status;
        few = full;
        few.rlim_cur = (rlim_t)used;
        CHECK_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
        status =
            gossip_open_text("cluster=guest\nbind=127.0.0.1:0", &node, message, sizeof message);
        CHECK_EQ(setrlimit(RLIMIT_NOFILE, &full), 0);
        if (status == GOSSIP_OK) {
            ++opened;
            CHECK_OK(gossip_close(node));
        } else {
            ++refused;
            CHECK_STATUS(status, GOSSIP_ERR_NO_RESOURCES);
            CHECK(message[0] != '\0');
        }
        CHECK(UNTIL(descriptors() == before));
    }
    CHECK(refused > 0);
    CHECK_EQ(opened, 1);
}

/* ---- fork ---- */

/* Runs in the child. Returns the number of the step that failed, or 0. */
static int child(gossip_node node, gossip_queue queue, gossip_sub sub, gossip_config config) {
    gossip_node own;
    gossip_queue own_queue = {0};
    gossip_sub own_sub = {0};
    gossip_events *events = NULL;
    all_answer(config_calls, config.id, GOSSIP_ERR_FORKED, GOSSIP_ERR_FORKED);
    all_answer(node_calls, node.id, GOSSIP_ERR_FORKED, GOSSIP_ERR_FORKED);
    all_answer(queue_calls, queue.id, GOSSIP_ERR_FORKED, GOSSIP_ERR_FORKED);
    all_answer(sub_calls, sub.id, GOSSIP_ERR_FORKED, GOSSIP_ERR_FORKED);
    if (check_bad) return 1;
    /* The child can open its own node. */
    own = open_node("guest-child", "child", NULL);
    if (check_bad) return 2;
    if (gossip_queue_new(0, &own_queue) != GOSSIP_OK) return 3;
    if (gossip_subscribe_queue(own, GOSSIP_EVENTS_ENTRIES, NULL, "k", 1, 0, own_queue, 0,
                               &own_sub) != GOSSIP_OK)
        return 4;
    if (set_text(own, "k", "of the child") != GOSSIP_OK) return 5;
    if (gossip_queue_take(own_queue, 1, PATIENCE_MS, &events) != GOSSIP_OK) return 6;
    gossip_events_free(events);
    if (!reads_text(own, "child", "k", "of the child")) return 7;
    all_answer(node_calls, node.id, GOSSIP_ERR_FORKED, GOSSIP_ERR_FORKED);
    if (gossip_close(own) != GOSSIP_OK || gossip_queue_free(own_queue) != GOSSIP_OK) return 8;
    return check_bad ? 9 : 0;
}

TEST(a_forked_child_is_told_so_and_may_open_nodes_of_its_own) {
    gossip_config config = {0};
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    gossip_events *events = NULL;
    pid_t pid;
    const gossip_node node = open_node("guest", "parent", NULL);
    CHECK_STILL();
    CHECK_OK(gossip_config_new(&config));
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_subscribe_queue(node, GOSSIP_EVENTS_ENTRIES, NULL, "k", 1, 0, queue, 0, &sub));
    CHECK_OK(set_text(node, "k", "before"));
    fflush(NULL);
    pid = fork();
    CHECK(pid >= 0);
    if (pid == 0) check_leave_child(child(node, queue, sub, config));
    CHECK_EQ(check_ended(pid), 0);
    /* The parent's sockets and events still work. */
    CHECK_OK(set_text(node, "k", "after"));
    CHECK_OK(gossip_queue_take(queue, 10, PATIENCE_MS, &events));
    CHECK(gossip_events_len(events) >= 1);
    gossip_events_free(events);
    CHECK(reads_text(node, "parent", "k", "after"));
    CHECK_OK(gossip_unsubscribe(sub));
    CHECK_OK(gossip_close(node));
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_config_free(config));
}

TEST(a_child_that_never_calls_the_library_exits_clean) {
    const gossip_node node = open_node("guest", NULL, NULL);
    pid_t pid;
    CHECK_STILL();
    fflush(NULL);
    pid = fork();
    CHECK(pid >= 0);
    if (pid == 0) check_leave_child(0);
    CHECK_EQ(check_ended(pid), 0);
    CHECK_OK(gossip_close(node));
}

TEST(a_parent_and_its_child_are_two_members) {
    char seed[128];
    int go[2];
    pid_t pid;
    const gossip_node node = open_node("guest", "parent", NULL);
    CHECK_STILL();
    address_of(node, seed, sizeof seed);
    CHECK_EQ(pipe(go), 0);
    fflush(NULL);
    pid = fork();
    CHECK(pid >= 0);
    if (pid == 0) {
        gossip_node own;
        char byte;
        close(go[1]);
        own = open_node("guest", "child", seed);
        if (check_bad || set_text(own, "k", "of the child") != GOSSIP_OK) check_leave_child(1);
        /* The parent closes the pipe after it has read the entry. */
        while (read(go[0], &byte, 1) < 0 && errno == EINTR) {
        }
        check_leave_child(gossip_close(own) == GOSSIP_OK ? 0 : 2);
    }
    close(go[0]);
    CHECK(UNTIL(reads_text(node, "child", "k", "of the child")));
    close(go[1]);
    CHECK_EQ(check_ended(pid), 0);
    CHECK_OK(gossip_close(node));
}

/* ---- output and exit ---- */

/* Runs in another process, which the tests below start. Uses and misuses the library, and prints
 * nothing. */
static int quiet(const char *how) {
    char seed[128];
    gossip_node a, b = {0}, wrong;
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    a = open_node("guest", "a", NULL);
    address_of(a, seed, sizeof seed);
    b = open_node("guest", "b", seed);
    wrong = open_node("another", "c", seed);
    if (check_bad) return 10;
    if (gossip_queue_new(0, &queue) != GOSSIP_OK) return 11;
    if (gossip_subscribe_queue(a, GOSSIP_EVENTS_ALL, NULL, NULL, 0, GOSSIP_SUB_INITIAL, queue, 0,
                               &sub) != GOSSIP_OK)
        return 12;
    if (gossip_subscribe(b, GOSSIP_EVENTS_ALL, NULL, NULL, 0, GOSSIP_SUB_INITIAL, never_called,
                         NULL, NULL, &sub) != GOSSIP_OK)
        return 13;
    if (set_text(b, "k", "v") != GOSSIP_OK || !UNTIL(reads_text(a, "b", "k", "v"))) return 14;
    if (gossip_set_int(a, "cluster:x", GOSSIP_NUL, 1, NULL, 0) != GOSSIP_ERR_RESERVED_KEY)
        return 15;
    if (gossip_state((gossip_node){12345}, NULL) == GOSSIP_OK) return 16;
    if (strcmp(how, "close") == 0) {
        if (gossip_close(wrong) != GOSSIP_OK || gossip_close(b) != GOSSIP_OK ||
            gossip_close(a) != GOSSIP_OK)
            return 17;
        if (gossip_close(a) != GOSSIP_ERR_CLOSED || gossip_queue_free(queue) != GOSSIP_OK)
            return 18;
    }
    /* With "open" the process exits with open nodes, threads and subscriptions. */
    return 0;
}

/* Runs quiet() in another process and checks its exit status, stdout and stderr. */
static void run_quiet(const char *how) {
    int out[2];
    char text[400];
    size_t got = 0;
    ssize_t n;
    pid_t pid;
    CHECK_EQ(pipe(out), 0);
    fflush(NULL);
    pid = fork();
    CHECK(pid >= 0);
    if (pid == 0) {
        dup2(out[1], 1);
        dup2(out[1], 2);
        close(out[0]);
        close(out[1]);
        execl(program, program, "--quiet", how, (char *)NULL);
        _exit(99);
    }
    close(out[1]);
    while (got < sizeof text - 1 &&
           ((n = read(out[0], text + got, sizeof text - 1 - got)) > 0 || (n < 0 && errno == EINTR)))
        if (n > 0) got += (size_t)n;
    text[got] = '\0';
    CHECK_EQ(check_ended(pid), 0);
    close(out[0]);
    CHECK_TEXT(text, "");
}

TEST(nothing_is_printed) { run_quiet("close"); }

TEST(exit_without_close_is_clean) {
    int i;
    const int times = (int)check_scaled(20);
    for (i = 0; i < times || i < 1; ++i) {
        run_quiet("open");
        CHECK_STILL();
    }
}

/* Runs this program anew with two arguments. */
static pid_t run_again(const char *part, const char *argument) {
    pid_t pid;
    fflush(NULL);
    pid = fork();
    if (pid == 0) {
        execl(program, program, part, argument, (char *)NULL);
        _exit(99);
    }
    return pid;
}

static gossip_node to_close;

static void close_at_exit(void) {
    const gossip_status status = gossip_close(to_close);
    if (status == GOSSIP_ERR_WOULD_DEADLOCK) gossip_close_nowait(to_close);
    else if (status != GOSSIP_OK) _exit(20);
}

static void exits(void *user, const gossip_event *event) {
    (void)user, (void)event;
    exit(0);
}

/* Runs in another process: a callback ends the process, whose exit handler closes the node. */
static int exit_in_callback(void) {
    gossip_sub sub = {0};
    to_close = open_node("guest", NULL, NULL);
    if (check_bad || atexit(close_at_exit) != 0) return 10;
    if (gossip_subscribe(to_close, GOSSIP_EVENTS_ENTRIES, NULL, NULL, 0, 0, exits, NULL, NULL,
                         &sub) != GOSSIP_OK)
        return 11;
    if (set_text(to_close, "k", "v") != GOSSIP_OK) return 12;
    for (;;) pause();
}

TEST(exit_in_a_callback_ends_the_process) {
    const pid_t pid = run_again("--exit-in-callback", "");
    CHECK(pid > 0);
    CHECK_EQ(check_ended(pid), 0);
}

/* ---- memory ---- */

#define MIB ((size_t)1 << 20)

/* Address space of this process in bytes; 0 without /proc. */
static rlim_t address_space(void) {
    unsigned long pages = 0;
    FILE *statm = fopen("/proc/self/statm", "r");
    if (statm == NULL) return 0;
    if (fscanf(statm, "%lu", &pages) != 1) pages = 0;
    fclose(statm);
    return (rlim_t)pages * (rlim_t)sysconf(_SC_PAGESIZE);
}

/* Runs in another process: sets large values until there is no memory, while a peer reads them. */
static int fill_memory(const char *seed) {
    char key[32], message[GOSSIP_ERRBUF] = "";
    struct rlimit full, little;
    gossip_bytes *snapshot = NULL;
    gossip_status status = GOSSIP_OK;
    int i;
    const gossip_node node = open_node("guest", "full", seed);
    char *value = calloc(8, MIB);
    if (check_bad || value == NULL || gossip_wait_for_members(node, 2, PATIENCE_MS) != GOSSIP_OK)
        return 10;
    if (getrlimit(RLIMIT_AS, &full) != 0) return 11;
    little = full;
    little.rlim_cur = address_space() + 96 * MIB;
    if (setrlimit(RLIMIT_AS, &little) != 0) return 12;
    for (i = 0; i < 20 && status == GOSSIP_OK; ++i) {
        snprintf(key, sizeof key, "large-%d", i);
        status = gossip_set(node, key, GOSSIP_NUL, NULL, value, 8 * MIB, message, sizeof message);
    }
    if (status != GOSSIP_ERR_NO_RESOURCES || message[0] == '\0') return 13;
    if (gossip_snapshot(node, GOSSIP_FORMAT_PROTOBUF, &snapshot) != GOSSIP_ERR_NO_RESOURCES)
        return 14;
    /* The node still works, and what it could not send meanwhile arrives later. */
    if (set_text(node, "small", "v") != GOSSIP_OK) return 15;
    if (setrlimit(RLIMIT_AS, &full) != 0) return 16;
    if (gossip_set(node, "last", GOSSIP_NUL, NULL, value, 8 * MIB, message, sizeof message) !=
        GOSSIP_OK)
        return 17;
    /* The peer ends this process. */
    for (;;) pause();
}

static int holds(gossip_node node, const char *key, size_t size) {
    gossip_entries *entries = NULL;
    size_t len = 0;
    if (gossip_get(node, "full", key, GOSSIP_NUL, 0, &entries) != GOSSIP_OK) return 0;
    if (gossip_entries_len(entries) == 1) gossip_entry_value(gossip_entries_at(entries, 0), &len);
    gossip_entries_free(entries);
    return len == size;
}

TEST(without_memory_for_a_value_the_process_goes_on) {
    char seed[128];
    pid_t pid;
    int status = 0;
    const gossip_node node = open_node("guest", "peer", NULL);
    if (address_space() == 0) SKIP("no /proc/self/statm");
    CHECK_STILL();
    address_of(node, seed, sizeof seed);
    pid = run_again("--fill-memory", seed);
    CHECK(pid > 0);
    CHECK(UNTIL(waitpid(pid, &status, WNOHANG) != 0 ||
                (holds(node, "last", 8 * MIB) && holds(node, "large-0", 8 * MIB))));
    if (status != 0) printf("#    the other process ended with status %x\n", (unsigned)status);
    CHECK_EQ(status, 0);
    CHECK_EQ(kill(pid, SIGKILL), 0);
    CHECK_EQ(check_ended(pid), -SIGKILL);
    CHECK_OK(gossip_close(node));
}

/* ---- leaks ---- */

static void open_and_close(int i) {
    const gossip_node node = open_node("guest", NULL, NULL);
    gossip_queue queue = {0};
    gossip_sub sub = {0};
    CHECK_STILL();
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_subscribe_queue(node, GOSSIP_EVENTS_ALL, NULL, NULL, 0, 0, queue, 0, &sub));
    CHECK_OK(set_text(node, "k", "v"));
    if (i % 2) CHECK_OK(gossip_close(node));
    CHECK_OK(gossip_queue_free(queue));
    if (i % 2 == 0) CHECK_OK(gossip_close(node));
}

/* Counted before the first node opens, because a thread of an earlier test may still be ending:
 * gossip-signals outlives its node by up to a second. */
static int threads_at_start;

TEST(a_thousand_opens_and_closes_leave_nothing_behind) {
    int i, descriptors_before;
    long memory;
    const int times = (int)check_scaled(1000);
    if (threads_at_start < 0) SKIP("no /proc/self/task");
    descriptors_before = descriptors();
    /* The first rounds fill caches of allocators and tables. */
    for (i = 0; i < times / 5; ++i) {
        open_and_close(i);
        CHECK_STILL();
    }
    memory = resident_kb();
    for (i = 0; i < times; ++i) {
        open_and_close(i);
        CHECK_STILL();
    }
    CHECK(UNTIL(threads() == threads_at_start));
    CHECK(UNTIL(descriptors() == descriptors_before));
    /* 4 MiB in 1,000 rounds is 4 kB a round, less than the smallest object of a node. Only in
     * plain mode, because the tools keep freed memory. */
    if (check_mode_is("plain")) {
        const long grown = resident_kb() - memory;
        if (grown >= 4096) printf("#    grown by %ld kB\n", grown);
        CHECK(grown < 4096);
    }
}

int main(int argc, char **argv) {
    program = argv[0];
    if (argc == 3 && strcmp(argv[1], "--quiet") == 0) return quiet(argv[2]);
    if (argc == 3 && strcmp(argv[1], "--exit-in-callback") == 0) return exit_in_callback();
    if (argc == 3 && strcmp(argv[1], "--fill-memory") == 0) return fill_memory(argv[2]);
    threads_at_start = threads();
    RUN(the_first_node_leaves_no_descriptor_behind);
    /* valgrind opens descriptors above a limit that the test sets. */
    if (!check_mode_is("valgrind")) RUN(without_descriptors_a_node_says_so_and_leaves_none_behind);
    RUN(callbacks_have_the_default_floating_point_mode);
    RUN(library_threads_have_names);
    RUN(a_cancelled_thread_ends_after_its_call);
    /* The tools need more stack. */
    if (check_mode_is("plain")) RUN(a_thread_with_a_small_stack_may_call_everything);
    /* valgrind sets its own signal masks. */
    if (!check_mode_is("valgrind")) RUN(library_threads_leave_all_signals_but_faults_to_the_host);
    if (check_child_may_allocate()) RUN(a_forked_child_is_told_so_and_may_open_nodes_of_its_own);
    RUN(a_child_that_never_calls_the_library_exits_clean);
    if (check_child_may_allocate()) RUN(a_parent_and_its_child_are_two_members);
    RUN(nothing_is_printed);
    RUN(exit_without_close_is_clean);
    RUN(exit_in_a_callback_ends_the_process);
    /* The tools need much address space of their own. */
    if (check_mode_is("plain")) RUN(without_memory_for_a_value_the_process_goes_on);
    RUN(a_thousand_opens_and_closes_leave_nothing_behind);
    return check_end();
}
