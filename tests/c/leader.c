/* Leaders, through the C interface. A busy machine can end a short lease at any time, so tests that
 * need one term to last have the longest lease, and no quorum, which would wait that long. */
#include "jobs.h"

enum { SHORT_MS = 500, LONG_MS = 60000 };

static char message[GOSSIP_ERRBUF];

static gossip_status stand(gossip_node node, const char *name, size_t quorum, int32_t lease_ms,
                           gossip_watch *out) {
    return gossip_watch_leader(node, name, GOSSIP_NUL, quorum, lease_ms, out, message,
                               sizeof message);
}

static uint64_t term_of(gossip_watch watch) {
    uint64_t term = 0;
    int64_t left_ms = 0;
    if (gossip_leads(watch, &term, &left_ms) != GOSSIP_OK || (term == 0) != (left_ms == 0))
        check_fail(__FILE__, __LINE__, "gossip_leads");
    return term;
}

/* 1 if the node names this leader of "cron"; "" for none. */
static int names(gossip_node node, const char *id) {
    gossip_members *list = NULL;
    return gossip_leader(node, "cron", 4, &list) == GOSSIP_OK && strcmp(ids_of(list), id) == 0;
}

TEST(successor_waits_and_gets_a_higher_term) {
    const gossip_node a = open_with("a", ""), b = join_with(a, "b", "");
    gossip_watch first, second, end;
    gossip_queue queue;
    gossip_sub sub;
    uint64_t term = 0, next = 0;
    int64_t left_ms = 0;
    CHECK(names(b, ""));
    CHECK_OK(stand(a, "cron", 0, LONG_MS, &first));
    CHECK_OK(gossip_term_wait(first, 0, PATIENCE_MS, &term, NULL, 0));
    CHECK_OK(gossip_leads(first, &term, &left_ms));
    CHECK(term != 0 && left_ms > 0 && left_ms < LONG_MS);
    CHECK_SOON(names(b, "a"));

    CHECK_REFUSED(stand(b, "cron", 2, LONG_MS, &second), GOSSIP_ERR_BAD_SETTING, "quorum");
    CHECK_REFUSED(stand(b, "cron", 0, SHORT_MS, &second), GOSSIP_ERR_BAD_SETTING, "lease");
    CHECK_OK(stand(b, "cron", 0, LONG_MS, &second));
    CHECK_OK(gossip_queue_new(0, &queue));
    CHECK_OK(gossip_watch_subscribe_queue(second, GOSSIP_EVENT_LEADER, queue, 0, &sub));
    CHECK_STATUS(gossip_term_wait(second, 0, 100, &next, NULL, 0), GOSSIP_ERR_TIMEOUT);
    CHECK_EQ(term_of(second), 0);

    CHECK_OK(gossip_watch_node(a, GOSSIP_WAIT_TERM_END, term, NULL, &end, NULL, 0));
    CHECK_STATUS(gossip_watch_wait(end, 0, 0, NULL, NULL, 0), GOSSIP_ERR_TIMEOUT);
    CHECK_OK(gossip_watch_free(first));
    CHECK_OK(gossip_watch_wait(end, 0, PATIENCE_MS, NULL, NULL, 0));
    CHECK_STATUS(gossip_leads(first, &term, &left_ms), GOSSIP_ERR_CLOSED);
    CHECK(next_is(queue, GOSSIP_EVENT_LEADER, GOSSIP_LEADER_BEGUN));
    CHECK(term_of(second) > term);
    CHECK_SOON(names(a, "b"));

    CHECK_OK(gossip_ban(a, "b", NULL, 0));
    CHECK(next_is(queue, GOSSIP_EVENT_LEADER, GOSSIP_LEADER_ENDED));
    CHECK_EQ(term_of(second), 0);
    CHECK_STATUS(stand(b, "other", 0, 0, &first), GOSSIP_ERR_BANNED);
    CHECK_OK(gossip_queue_free(queue));
    CHECK_OK(gossip_watch_free(second));
    CHECK_OK(gossip_watch_free(end));
    CHECK_OK(gossip_close(b));
    CHECK_OK(gossip_close(a));
}

TEST(lease_needs_its_quorum) {
    const gossip_node a = open_with("a", "");
    const gossip_node nodes[] = {a, join_with(a, "b", "")};
    gossip_watch watches[2];
    CHECK_OK(stand(nodes[0], "cron", 2, SHORT_MS, &watches[0]));
    CHECK_REFUSED(gossip_watch_wait(watches[0], 0, SHORT_MS + 200, NULL, message, sizeof message),
                  GOSSIP_ERR_TIMEOUT, "2");
    CHECK_OK(stand(nodes[1], "cron", 2, SHORT_MS, &watches[1]));
    CHECK_SOON(term_of(watches[0]) != 0 || term_of(watches[1]) != 0);
    const int leader = term_of(watches[1]) != 0;

    CHECK_OK(gossip_close(nodes[!leader]));
    CHECK_EQ(term_of(watches[!leader]), 0);
    CHECK_SOON(term_of(watches[leader]) == 0);
    CHECK_OK(gossip_close(nodes[leader]));
    CHECK_OK(gossip_watch_free(watches[0]));
    CHECK_OK(gossip_watch_free(watches[1]));
}

TEST(unsynced_node_neither_leads_nor_names_a_leader) {
    gossip_node seed;
    const gossip_node node = open_unsynced(&seed);
    gossip_members *list = NULL;
    gossip_watch watch;
    CHECK_STATUS(gossip_leader(node, "cron", 4, &list), GOSSIP_ERR_NOT_READY);
    CHECK_OK(stand(node, "cron", 0, 0, &watch));
    CHECK_REFUSED(gossip_watch_wait(watch, 0, 100, NULL, message, sizeof message),
                  GOSSIP_ERR_TIMEOUT, "synced");
    CHECK_OK(gossip_watch_free(watch));
    CHECK_OK(gossip_close(node));
    CHECK_OK(gossip_close(seed));
}

TEST(names_are_limited_and_free_after_resigning) {
    const gossip_node node = open_with("a", "");
    gossip_watch watches[64], more;
    char name[16];
    for (int i = 0; i < 64; ++i) {
        snprintf(name, sizeof name, "job%d", i);
        CHECK_OK(stand(node, name, 0, LONG_MS, &watches[i]));
    }
    CHECK_REFUSED(stand(node, "more", 0, 0, &more), GOSSIP_ERR_LIMIT, "64");
    CHECK_OK(gossip_watch_free(watches[0]));
    CHECK_REFUSED(stand(node, "job1", 0, LONG_MS, &more), GOSSIP_ERR_INVALID_ARGUMENT, "job1");
    CHECK_OK(stand(node, "job0", 0, LONG_MS, &watches[0]));
    uint64_t term = 0;
    CHECK_OK(gossip_term_wait(watches[0], 0, PATIENCE_MS, &term, NULL, 0));
    CHECK_OK(gossip_leave(node, -1));
    CHECK_EQ(term_of(watches[0]), 0);
    CHECK_STATUS(stand(node, "late", 0, 0, &more), GOSSIP_ERR_LEFT);
    CHECK_OK(gossip_close(node));
    for (int i = 0; i < 64; ++i) CHECK_OK(gossip_watch_free(watches[i]));
}

TEST(bad_arguments_are_refused) {
    const gossip_status invalid = GOSSIP_ERR_INVALID_ARGUMENT;
    const gossip_node node = open_with("a", ""), observer = join_with(node, "o", "observer=true");
    gossip_watch watch = {0};
    gossip_members *list = NULL;
    uint64_t term = 9;
    int64_t left_ms = 9;
    char name[244] = "";
    memset(name, 'n', 243);
    CHECK_REFUSED(stand(node, name, 0, 0, &watch), invalid, "243");
    CHECK_REFUSED(stand(node, "", 0, 0, &watch), invalid, "name");
    CHECK_REFUSED(stand(node, NULL, 0, 0, &watch), invalid, "name");
    CHECK_REFUSED(stand(node, "\xff", 0, 0, &watch), invalid, "UTF-8");
    CHECK_REFUSED(stand(node, "cron", SIZE_MAX - 1, 0, &watch), invalid, "quorum");
    CHECK_REFUSED(stand(node, "cron", 0, -1, &watch), invalid, "-1");
    CHECK_REFUSED(stand(node, "cron", 0, SHORT_MS - 1, &watch), invalid, "499");
    CHECK_REFUSED(stand(node, "cron", 0, LONG_MS + 1, &watch), invalid, "lease");
    CHECK_STATUS(stand(node, "cron", 0, 0, NULL), invalid);
    CHECK_STATUS(stand(observer, "cron", 0, 0, &watch), GOSSIP_ERR_OBSERVER);
    CHECK(names(observer, ""));
    CHECK_STATUS(gossip_leader(node, name, 243, &list), invalid);
    CHECK_STATUS(gossip_leader(node, NULL, 1, &list), invalid);
    CHECK_STATUS(gossip_leader(node, "cron", 4, NULL), invalid);
    CHECK_STATUS(gossip_leads(watch, &term, &left_ms), GOSSIP_ERR_INVALID_HANDLE);

    CHECK_OK(gossip_watch_leader(node, name, 242, 0, 0, &watch, NULL, 0));
    CHECK_STATUS(gossip_leads(watch, NULL, &left_ms), invalid);
    CHECK_STATUS(gossip_leads(watch, &term, NULL), invalid);
    CHECK_OK(gossip_watch_free(watch));
    CHECK_OK(gossip_watch_node(node, GOSSIP_WAIT_SYNCED, 0, NULL, &watch, NULL, 0));
    CHECK_STATUS(gossip_leads(watch, &term, &left_ms), invalid);
    CHECK(list == NULL && term == 9 && left_ms == 9);
    CHECK_OK(gossip_watch_free(watch));
    CHECK_OK(gossip_close(observer));
    CHECK_OK(gossip_close(node));
}

static gossip_status run(gossip_node node, size_t quorum, int64_t watchdog_ms, uint32_t flags,
                         gossip_work_fn work, int *runs) {
    return gossip_run_as_leader(node, "cron", GOSSIP_NUL, quorum, quorum == 0 ? LONG_MS : SHORT_MS,
                                watchdog_ms, flags, work, runs, message, sizeof message);
}

static int32_t fail_third_run(void *runs, gossip_watch job, uint64_t term) {
    gossip_term_progress(job, term);
    if (gossip_job_heartbeat(job) != GOSSIP_OK) return 1;
    return ++*(int *)runs == 3 ? 42 : 0;
}

static int32_t hang_and_fail_once(void *runs, gossip_watch job, uint64_t term) {
    gossip_term_wait_end(job, term, PATIENCE_MS);
    return ++*(int *)runs == 1 ? 42 : gossip_job_stop(job);
}

TEST(job_without_retry_ends_at_a_failure_unless_its_term_was_lost) {
    const gossip_node node = open_with("a", "");
    int runs = 0;
    CHECK_REFUSED(run(node, 0, 0, GOSSIP_JOB_NO_RETRY, fail_third_run, &runs), GOSSIP_ERR_FAILED,
                  "42");
    CHECK(runs == 3 && names(node, ""));
    runs = 0;
    CHECK_OK(run(node, 0, 50, GOSSIP_JOB_NO_RETRY, hang_and_fail_once, &runs));
    CHECK_EQ(runs, 2);
    CHECK_REFUSED(run(node, 0, 0, 0, NULL, NULL), GOSSIP_ERR_INVALID_ARGUMENT, "work");
    CHECK_REFUSED(run(node, 0, -5, 0, fail_third_run, &runs), GOSSIP_ERR_INVALID_ARGUMENT, "-5");
    CHECK_REFUSED(run(node, 0, 0, 4, fail_third_run, &runs), GOSSIP_ERR_INVALID_ARGUMENT, "flags");
    CHECK_OK(gossip_close(node));
}

TEST(try_acquire_wins_alone_with_the_automatic_quorum) {
    const gossip_node node = open_with("a", "");
    int runs = 0;
    CHECK_OK(run(node, GOSSIP_QUORUM_AUTO, 0, GOSSIP_JOB_ONCE, fail_third_run, &runs));
    CHECK_EQ(runs, 1);
    CHECK_OK(gossip_close(node));
}

TEST(job_holds_its_lease_until_its_work_is_done) {
    const gossip_node a = open_with("a", "leave_timeout=30s"), b = join_with(a, "b", "");
    gossip_watch job;
    uint64_t term = 0;
    int32_t goes_on = 1;
    int runs = 0;
    CHECK_OK(gossip_watch_job(a, "cron", GOSSIP_NUL, 0, LONG_MS, 0, GOSSIP_JOB_NO_RETRY, &job, NULL,
                              0));
    CHECK_OK(gossip_term_wait(job, 0, PATIENCE_MS, &term, NULL, 0));
    CHECK(term != 0 && term == term_of(job));
    CHECK_STATUS(gossip_term_wait_end(job, term, 0), GOSSIP_ERR_TIMEOUT);
    CHECK_STATUS(gossip_stop_jobs(a, 10), GOSSIP_ERR_TIMEOUT);
    CHECK_OK(gossip_term_wait_end(job, term, 0));
    CHECK_SOON(names(b, "a"));
    CHECK_OK(run(b, 0, 0, GOSSIP_JOB_ONCE, fail_third_run, &runs));
    CHECK_OK(gossip_term_failed(job, term, "broken", 6, &goes_on));
    CHECK(runs == 0 && goes_on == 0);
    CHECK_OK(gossip_term_done(job, term));
    CHECK_OK(gossip_stop_jobs(a, 0));
    CHECK_SOON(names(b, ""));
    CHECK_OK(gossip_close(a));
    CHECK_OK(gossip_term_wait(job, 0, PATIENCE_MS, &term, NULL, 0));
    CHECK_EQ(term, 0);
    CHECK_OK(gossip_watch_free(job));
    CHECK_OK(gossip_close(b));
}

int main(void) {
    RUN(successor_waits_and_gets_a_higher_term);
    RUN(lease_needs_its_quorum);
    RUN(unsynced_node_neither_leads_nor_names_a_leader);
    RUN(names_are_limited_and_free_after_resigning);
    RUN(bad_arguments_are_refused);
    RUN(job_without_retry_ends_at_a_failure_unless_its_term_was_lost);
    RUN(try_acquire_wins_alone_with_the_automatic_quorum);
    RUN(job_holds_its_lease_until_its_work_is_done);
    return check_end();
}
