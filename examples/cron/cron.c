/* Appends a report to a file every second, on only one replica. See README.md. */
#include <cluster_gossip.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>

enum { INTERVAL_MS = 1000 };

struct service {
    gossip_node node;
    const char *path;
    sigset_t signals;
};

/* Follows the wall clock, so that a new leader keeps the schedule. */
static int32_t until_next_run(void) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    const int64_t now_ms = ((int64_t)now.tv_sec * 1000) + (now.tv_nsec / 1000000);
    return (int32_t)(INTERVAL_MS - (now_ms % INTERVAL_MS));
}

static int32_t is_paused(gossip_node node) {
    const char *key = "reports/paused";
    gossip_entries *found = NULL;
    int32_t paused = 0;
    if (gossip_get(node, NULL, key, GOSSIP_NUL, GOSSIP_GET_SHARED, &found)) return 0;
    const gossip_entry *entry = gossip_entries_at(found, 0);
    if (entry && gossip_entry_bool(entry, &paused))
        gossip_shared_reject(node, key, GOSSIP_NUL, gossip_entry_seq(entry), "a boolean",
                             GOSSIP_NUL);
    gossip_entries_free(found);
    return paused;
}

/* Returns 0 on success. */
static int report(const char *path, uint64_t term) {
    FILE *file = fopen(path, "a");
    if (!file) return 1;
    const int written = fprintf(file, "report in term %" PRIu64 "\n", term);
    return fclose(file) != 0 || written < 0;
}

static int32_t schedule(void *user, gossip_watch job, uint64_t term) {
    const struct service *service = user;
    while (gossip_term_wait_end(job, term, until_next_run()) == GOSSIP_ERR_TIMEOUT) {
        if (!is_paused(service->node) && report(service->path, term)) {
            perror(service->path);
            return 1;
        }
    }
    return 0;
}

static void print_warning(void *user, const gossip_event *event) {
    (void)user;
    (void)fprintf(stderr, "%s\n", gossip_event_text(event, NULL));
}

/* Leaving ends the term, and waits for a running report. */
static void *leave_on_signal(void *user) {
    const struct service *service = user;
    int which = 0;
    sigwait(&service->signals, &which);
    gossip_leave(service->node, 5000);
    return NULL;
}

static void block_signals(sigset_t *signals) {
    struct sigaction hangup;
    sigemptyset(signals);
    sigaddset(signals, SIGINT);
    sigaddset(signals, SIGTERM);
    sigaction(SIGHUP, NULL, &hangup);
    if (hangup.sa_handler != SIG_IGN) sigaddset(signals, SIGHUP); /* ignored under nohup */
    pthread_sigmask(SIG_BLOCK, signals, NULL);
}

static int fail(const char *message) {
    (void)fprintf(stderr, "%s\n", message);
    return 1;
}

int main(int argc, char **argv) {
    static struct service service;
    char err[GOSSIP_ERRBUF] = "out of resources";
    gossip_config config;
    gossip_sub warnings;
    pthread_t leaver;

    if (argc != 2) return fail("usage: cron FILE");
    service.path = argv[1];
    block_signals(&service.signals);
    if (gossip_config_new(&config) || gossip_config_read_env(config, NULL, 0, err, sizeof err) ||
        gossip_open(config, &service.node, err, sizeof err))
        return fail(err);
    gossip_config_free(config);
    if (gossip_subscribe(service.node, GOSSIP_EVENT_WARNING, NULL, NULL, 0, 0, print_warning, NULL,
                         NULL, &warnings) ||
        pthread_create(&leaver, NULL, leave_on_signal, &service))
        return fail("cannot start a thread");

    if (gossip_run_as_leader(service.node, "reports", GOSSIP_NUL, GOSSIP_QUORUM_AUTO, 0, 0,
                             GOSSIP_JOB_RETRY, schedule, &service, err, sizeof err))
        return fail(err);
    pthread_join(leaver, NULL);
    gossip_close(service.node);
    return 0;
}
