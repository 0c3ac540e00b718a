/* Runs a node until a signal stops the process. */
#pragma once

#include <cluster_gossip.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>

struct service {
    gossip_node node;
    void *data; /* the argument of service_run */
    sigset_t signals;
};

static inline int service_fail(const char *message) {
    fprintf(stderr, "%s\n", message);
    return 1;
}

/* Waits until the node is synced and the other members know its listeners. */
static inline gossip_status service_wait_listening(const struct service *service) {
    gossip_watch watch;
    gossip_status status =
        gossip_watch_node(service->node, GOSSIP_WAIT_LISTENING, 0, NULL, &watch, NULL, 0);
    if (status) return status;
    status = gossip_watch_wait(watch, 0, -1, NULL, NULL, 0);
    gossip_watch_free(watch);
    return status;
}

static inline void service_print_warning(void *user, const gossip_event *event) {
    (void)user;
    if (gossip_event_kind(event) == GOSSIP_EVENT_WARNING)
        fprintf(stderr, "%s\n", gossip_event_text(event, NULL));
}

static inline void service_block_signals(sigset_t *signals) {
    struct sigaction hangup;
    sigemptyset(signals);
    sigaddset(signals, SIGINT);
    sigaddset(signals, SIGTERM);
    sigaction(SIGHUP, NULL, &hangup);
    if (hangup.sa_handler != SIG_IGN) sigaddset(signals, SIGHUP); /* ignored under nohup */
    pthread_sigmask(SIG_BLOCK, signals, NULL);
}

/* Runs on its own thread, so that a signal also interrupts a wait in `start`. */
static inline void *service_leave_on_signal(void *user) {
    const struct service *service = user;
    int which = 0;
    sigwait(&service->signals, &which);
    const gossip_status status = gossip_leave(service->node, -1);
    if (status) service_fail(gossip_last_error(status));
    return NULL;
}

/* Opens a node, and calls `start`. After a signal, lets the handlers finish, closes the node, and
 * returns the exit status. Call it before you start any thread, so that all threads block signals.
 */
static inline int service_run(gossip_status (*start)(struct service *), void *data) {
    struct service service = {.data = data};
    char err[GOSSIP_ERRBUF] = "out of resources";
    gossip_config config;
    gossip_sub warnings;
    pthread_t leaver;

    setvbuf(stdout, NULL, _IOLBF, 0);
    service_block_signals(&service.signals);
    if (gossip_config_new(&config) ||
        gossip_config_set(config, "cluster", "default", err, sizeof err) ||
        gossip_config_read_env(config, NULL, 0, err, sizeof err) ||
        gossip_open(config, &service.node, err, sizeof err))
        return service_fail(err);
    gossip_config_free(config);
    if (gossip_subscribe(service.node, GOSSIP_EVENT_WARNING, NULL, NULL, 0, 0,
                         service_print_warning, NULL, NULL, &warnings) ||
        pthread_create(&leaver, NULL, service_leave_on_signal, &service))
        return service_fail("cannot start a thread");

    const gossip_status status = start(&service);
    const int has_failed = status != GOSSIP_OK && status != GOSSIP_ERR_LEFT;
    if (has_failed) {
        service_fail(gossip_last_error(status));
        pthread_kill(leaver, SIGINT);
    }
    pthread_join(leaver, NULL);
    gossip_close(service.node);
    return has_failed;
}
