// Cluster Gossip for C++17: jobs that run whenever this node leads. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_LEADER_JOB_HPP
#define CLUSTER_GOSSIP_LEADER_JOB_HPP

#include "cluster_gossip/leader.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Options of a leader job. The defaults suit any number of replicas.
struct job_options {
    std::int64_t quorum = quorum_auto;  ///< or a fixed quorum; 0: no vote
    milliseconds lease{0};              ///< 500 ms to 60 s; 0 for 3 s
    milliseconds watchdog{0};  ///< ends a term without report_progress for this long; 0 for none
    bool retry = false;        ///< states the default, and overrides no_retry
    /// Lets an exception of the work end the job. By default, the node logs the exception, releases
    /// the lease, and campaigns again after a backoff of 1 s that doubles up to 30 s.
    /// run_if_elected never retries.
    bool no_retry = false;
};

/// The work for one term. It must return promptly when leadership::wait_end returns true.
using leader_work = std::function<void(const leadership &)>;

/// A job that any thread can stop; made by node::leader_job. Only one thread may run it.
class leader_job {
public:
    /// Runs the job as node::run_as_leader does. `on_end` is as in candidate::try_lead, once for
    /// each term: use it to interrupt work that blocks.
    result<void> try_run(const leader_work &work,
                         const std::function<void()> &on_end = nullptr) const {
        const auto ran = run_terms(work, forever, on_end);
        if (!ran) return ran.error();
        return {};
    }
    /// Tells the work to stop, without waiting. The lease is renewed until it has returned.
    void stop() const noexcept { gossip_job_stop(seat_.raw()); }

#define CLUSTER_GOSSIP_THROWING_LEADER_JOB
#include "cluster_gossip/throwing.hpp"

private:
    template <class N>
    friend class running_jobs;
    friend class scheduled_job;
    leader_job(gossip_node owner, gossip_watch seat) : seat_(owner, seat) {}

    /// Returns whether the work has run.
    result<bool> run_terms(const leader_work &work, milliseconds timeout,
                           const std::function<void()> &on_end) const {
        // Otherwise a job that outlives a failed run would win terms that nobody takes.
        const auto stop_job = [](const leader_job *job) { job->stop(); };
        const std::unique_ptr<const leader_job, decltype(stop_job)> at_exit(this, stop_job);
        if (!work) return error(GOSSIP_ERR_INVALID_ARGUMENT, "work is empty; pass a function");
        for (bool has_run = false;; has_run = true) {
            const auto lead = seat_.next_term(timeout, on_end);
            if (!lead) return lead.error();
            if (!*lead) return has_run;
            call(work, **lead);
        }
    }

    void call(const leader_work &work, const leadership &lead) const {
#if CLUSTER_GOSSIP_EXCEPTIONS
        try {
            work(lead);
        } catch (const std::exception &failure) {
            if (!report_failure(lead, failure.what())) throw;
        } catch (...) {
            // Thread cancellation unwinds without a C++ exception, and must not be stopped.
            if (!std::current_exception()) throw;
            if (!report_failure(lead, "an exception of an unknown type")) throw;
        }
#else
        work(lead);
#endif
    }

    /// Returns whether the job goes on.
    bool report_failure(const leadership &lead, const char *what) const {
        const auto goes_on =
            detail::c::gossip_term_failed(seat_.raw(), lead.term(), bytes_view(what));
        return goes_on && *goes_on != 0;
    }

    candidate seat_;
};

/// Methods of node about leader jobs. N is node.
template <class N>
class running_jobs {
public:
    /// Calls `work` on this thread whenever this node leads, until the node leaves or is closed.
    ///
    /// Once the work has returned, the node releases the lease and campaigns again, also after a
    /// ban is lifted. An exception of the work is logged. It ends the call only with no_retry, and
    /// only if the term was not already lost. For periodic work, prefer try_schedule.
    result<void> try_run_as_leader(std::string_view name, job_options how,
                                   const leader_work &work) {
        const auto job = watch_job(name, how, 0);
        if (!job) return job.error();
        return job->try_run(work);
    }
    /// Try-acquire: calls `work` once and returns true if this node wins the election. Returns
    /// false as soon as another member leads. GOSSIP_ERR_TIMEOUT if there is no outcome in time.
    result<bool> try_run_if_elected(std::string_view name, job_options how, milliseconds timeout,
                                    const leader_work &work) {
        const auto job = watch_job(name, how, GOSSIP_JOB_ONCE);
        if (!job) return job.error();
        return job->run_terms(work, timeout, nullptr);
    }
    /// Starts to campaign like try_run_as_leader, and returns a job to run and stop.
    result<cluster_gossip::leader_job> try_leader_job(std::string_view name, job_options how = {}) {
        return watch_job(name, how, 0);
    }

#define CLUSTER_GOSSIP_THROWING_RUNNING_JOBS
#include "cluster_gossip/throwing.hpp"

private:
    result<cluster_gossip::leader_job> watch_job(std::string_view name, job_options how,
                                                 std::uint32_t flags) {
        const gossip_node owner = static_cast<const N *>(this)->raw();
        if (how.no_retry && !how.retry) flags |= std::uint32_t{GOSSIP_JOB_NO_RETRY};
        return detail::then(
            detail::c::gossip_watch_job(owner, name, detail::c_quorum(how.quorum),
                                        how.lease.count(), how.watchdog.count(), flags),
            [&](auto seat) { return cluster_gossip::leader_job(owner, seat); });
    }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
