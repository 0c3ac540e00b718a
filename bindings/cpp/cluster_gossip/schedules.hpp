// Cluster Gossip for C++17: jobs that run at set times on one member. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_SCHEDULES_HPP
#define CLUSTER_GOSSIP_SCHEDULES_HPP

#include "cluster_gossip/background.hpp"
#include "cluster_gossip/leader_job.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Options of node::schedule.
struct schedule_options {
    std::string timezone{};    ///< of a cron expression, such as "Europe/Berlin"; empty for UTC
    milliseconds timeout{0};   ///< a longer run fails, and its node loses the lease; 0 for none
    milliseconds deadline{0};  ///< skips a slot that cannot start within this time; 0 for none
};

/// One run of a scheduled job. Valid until the work returns.
struct scheduled_run {
    /// The time for which the run was scheduled. A repeated run has the same slot, so use it as an
    /// idempotency key.
    std::chrono::system_clock::time_point slot;
    /// Its term() is a fencing token. The run must return promptly when wait_end returns true.
    const leadership &lead;
    /// The last successful slot. Missed slots become one run, so cover the time from here to slot.
    std::chrono::system_clock::time_point since{};
};

/// A schedule that this node takes part in; made by node::schedule. The destructor stops it, and
/// waits for a running slot. To limit that wait, close the node first.
class [[nodiscard]] scheduled_job {
public:
    /// Starts no further run on this node. A running slot continues, and this does not wait for it.
    void stop() const noexcept {
        if (it_) gossip_job_stop(it_->served->get());
    }

    /// Requests one extra run on the schedule's leader, even during a pause, and returns its slot.
    /// It does not wait for the run, which is not retried and does not advance the schedule.
    result<std::chrono::system_clock::time_point> try_run_now() const {
        const auto slot =
            detail::c::gossip_schedule_run_now(it_ ? it_->served->get() : gossip_watch{});
        if (!slot) return slot.error();
        return time_of(*slot);
    }

#define CLUSTER_GOSSIP_THROWING_SCHEDULED_JOB
#include "cluster_gossip/throwing.hpp"

private:
    template <class N>
    friend class scheduling;
    scheduled_job(gossip_node owner, gossip_watch seat, leader_work work) {
        leader_job job(owner, seat);
        it_.reset(new detail::background{job.seat_.seat_, CLUSTER_GOSSIP_C(gossip_job_stop)});
        it_->thread = std::make_unique<std::thread>(run, std::move(job), std::move(work));
    }

    static std::chrono::system_clock::time_point time_of(std::int64_t since_epoch_ms) {
        return std::chrono::system_clock::time_point(milliseconds(since_epoch_ms));
    }

    static void run(const leader_job &job, const leader_work &work) {
        // The loop passes on an exception only after it has logged it and the job is over.
        detail::catching([&] {
            // No caller is left to get an error, such as a conflict with another node's quorum.
            if (const auto ran = job.try_run(work); !ran)
                detail::print_warning(std::string("a schedule has ended: ") + ran.error().what());
        });
    }

    /// Returns work that passes the slot to `work`, and reports the error that it returns.
    template <class F>
    static leader_work adapt(gossip_watch seat, F work) {
        using returned = std::invoke_result_t<F &, const scheduled_run &>;
        static_assert(std::is_void_v<returned> || std::is_same_v<returned, result<void>>,
                      "the work must return void or result<void>");
        // Shared, because a std::function cannot hold a move-only function.
        return [seat, f = std::make_shared<F>(std::move(work))](const leadership &lead) {
            const auto slot = detail::c::gossip_term_slot(seat);
            if (!slot) return fail(seat, lead, slot.error());
            const auto since = detail::c::gossip_term_since(seat);
            if (!since) return fail(seat, lead, since.error());
            const scheduled_run it{time_of(*slot), lead, time_of(*since)};
            if constexpr (std::is_void_v<returned>) {
                (*f)(it);
            } else if (const auto done = (*f)(it); !done) {
                fail(seat, lead, done.error());
            }
        };
    }

    static void fail(gossip_watch seat, const leadership &lead, const error &why) {
        static_cast<void>(detail::c::gossip_term_failed(seat, lead.term(), bytes_view(why.what())));
    }

    std::unique_ptr<detail::background> it_;
};

/// Methods of node about schedules. N is node.
template <class N>
class scheduling {
public:
    /// Calls work(const scheduled_run &) on one node of the cluster at each time that `expression`
    /// names: an interval such as "30s", or a cron expression such as "0 3 * * *". Returns
    /// immediately. The work runs on a thread of its own, for as long as the result exists.
    ///
    /// The work returns void or result<void>. A run that throws or returns an error is logged and
    /// retried. Missed slots become one run, which must cover the time from its since to its slot.
    ///
    /// GOSSIP_ERR_INVALID_ARGUMENT names the wrong field of the expression, or the time zone.
    template <class F>
    result<scheduled_job> try_schedule(std::string_view name, std::string_view expression, F work,
                                       const schedule_options &how = {}) {
        const gossip_node owner = static_cast<const N *>(this)->raw();
        const auto seat = detail::c::gossip_watch_schedule(
            owner, name, expression, how.timezone, how.timeout.count(), how.deadline.count());
        if (!seat) return seat.error();
        return scheduled_job(owner, *seat, scheduled_job::adapt(*seat, std::move(work)));
    }
    /// Schedules the work at an interval, aligned to the Unix epoch.
    template <class F>
    result<scheduled_job> try_schedule(std::string_view name, milliseconds interval, F work,
                                       const schedule_options &how = {}) {
        return try_schedule(name, std::to_string(interval.count()) + "ms", std::move(work), how);
    }

#define CLUSTER_GOSSIP_THROWING_SCHEDULING
#include "cluster_gossip/throwing.hpp"
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
