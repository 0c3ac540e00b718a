/* Appends a report to a file every second, on only one replica. See README.md. */
#include <cluster_gossip.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

struct service {
    gossip_node node;
    sigset_t signals;
};

/* Returns why the report has failed, or NULL. */
static const char *report(gossip_watch job, const char *path, uint64_t term) {
    int64_t since_ms = 0;
    int64_t slot_ms = 0;
    if (gossip_term_since(job, &since_ms) || gossip_term_slot(job, &slot_ms))
        return "cannot read the slot";
    FILE *file = fopen(path, "a");
    if (!file) return "cannot open the file";
    const int written =
        fprintf(file, "report from %" PRId64 " to %" PRId64 " in term %" PRIu64 "\n",
                since_ms / 1000, slot_ms / 1000, term);
    return fclose(file) != 0 || written < 0 ? "cannot write to the file" : NULL;
}

static void print_warning(void *user, const gossip_event *event) {
    (void)user;
    if (gossip_event_kind(event) == GOSSIP_EVENT_WARNING)
        (void)fprintf(stderr, "%s\n", gossip_event_text(event, NULL));
}

/* Leaving ends the schedule, and waits up to 25 s for a running report. */
static void *leave_on_signal(void *user) {
    const struct service *service = user;
    int which = 0;
    sigwait(&service->signals, &which);
    gossip_leave(service->node, -1);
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
    gossip_watch job;
    pthread_t leaver;

    if (argc != 2) return fail("usage: cron FILE");
    block_signals(&service.signals);
    if (gossip_config_new(&config) ||
        gossip_config_set(config, "cluster", "default", err, sizeof err) ||
        gossip_config_read_env(config, NULL, 0, err, sizeof err) ||
        gossip_open(config, &service.node, err, sizeof err) ||
        gossip_watch_schedule(service.node, "reports", GOSSIP_NUL, "1s", "", 0, 0, &job, err,
                              sizeof err))
        return fail(err);
    gossip_config_free(config);
    if (gossip_subscribe(service.node, GOSSIP_EVENT_WARNING, NULL, NULL, 0, 0, print_warning, NULL,
                         NULL, &warnings) ||
        pthread_create(&leaver, NULL, leave_on_signal, &service))
        return fail("cannot start a thread");

    for (;;) {
        uint64_t term = 0;
        int32_t goes_on = 0;
        /* Also records the previous run as a success, unless it has reported a failure. */
        if (gossip_term_wait(job, 0, -1, &term, err, sizeof err)) return fail(err);
        if (term == 0) break;
        const char *failure = report(job, argv[1], term);
        if (failure) gossip_term_failed(job, term, failure, strlen(failure), &goes_on);
    }
    pthread_join(leaver, NULL);
    gossip_watch_free(job);
    gossip_close(service.node);
    return 0;
}
