// Cluster Gossip for C++17: one member does a job. Programs include cluster_gossip.hpp, not this
// file.
#ifndef CLUSTER_GOSSIP_LEADER_HPP
#define CLUSTER_GOSSIP_LEADER_HPP

#include <atomic>
#include <functional>
#include <thread>

#include "cluster_gossip/subscription.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// As a quorum: a majority of a voter set that follows the candidates as they come and go.
inline constexpr std::int64_t quorum_auto = INT64_MAX;

/// Options of a candidate. All candidates under a name need the same.
struct leader_options {
    std::int64_t quorum = quorum_auto;  ///< or the candidates that must grant a lease; 0: no vote
    milliseconds lease{0};    ///< 500 ms to 60 s; 0 for 3 s
};

namespace detail {

inline c_number<std::size_t> c_quorum(std::int64_t quorum) {
    return quorum == quorum_auto ? c_number<std::size_t>(std::size_t{GOSSIP_QUORUM_AUTO}) : quorum;
}

/// How long a stop function waits for its turn among the node's callbacks. Well below the 50 ms
/// that work has to stop under the shortest lease.
inline constexpr milliseconds callback_patience{10};

/// Owns a watch of the C interface.
struct watch : id<gossip_watch> {
    using id::id;
    ~watch() { gossip_watch_free(get()); }
};

/// A term. The order of the fields makes the node resign last.
struct tenure {
    std::shared_ptr<watch> seat;
    std::uint64_t term;
    gossip_watch end{0};
    std::function<void()> stop{};
    std::optional<subscription> changes{};
    std::unique_ptr<std::thread> guard{};
    ~tenure() {
        changes.reset();
        if (stop) stop();
        // Freeing the watch wakes the guard, which does not exist in a forked child.
        // NOLINTNEXTLINE(bugprone-unused-return-value): the parent's thread cannot be joined
        if (gossip_watch_free(end) == GOSSIP_ERR_FORKED) static_cast<void>(guard.release());
        if (guard) guard->get_id() == std::this_thread::get_id() ? guard->detach() : guard->join();
        gossip_term_done(seat->get(), term);
    }
};

}  // namespace detail

/// One term in which this node leads. As for a leader job, the node holds the lease while the work
/// runs, and waits for the work when it leaves. Destroying this object tells the node that the work
/// has ended. The node resigns when this object and its candidate are both destroyed.
class leadership {
public:
    /// Grows from one leader to the next. Give it to your database, so that it can refuse the
    /// writes of a former leader.
    std::uint64_t term() const noexcept { return it_ ? it_->term : 0; }
    /// Time for which this node surely leads; 0 if the term has ended. Right also after a pause.
    milliseconds left() const noexcept {
        std::uint64_t present = 0;
        std::int64_t ms = 0;
        if (it_) gossip_leads(it_->seat->get(), &present, &ms);
        return milliseconds(present == term() ? ms : 0);
    }
    /// Waits until the term has ended, as it does with the node. Returns false on timeout.
    bool wait_end(milliseconds timeout) const noexcept {
        const auto ms = detail::timeout(timeout);
        return !it_ || gossip_term_wait_end(it_->seat->get(), term(), ms) != GOSSIP_ERR_TIMEOUT;
    }
    /// Restarts the watchdog of job_options. Does nothing without one, or after the term.
    void report_progress() const noexcept {
        if (it_) gossip_term_progress(it_->seat->get(), term());
    }

private:
    friend class candidate;
    explicit leadership(detail::tenure *made) noexcept : it_(made) {}
    static bool is_over(gossip_watch end, milliseconds timeout) noexcept {
        const auto ms = detail::timeout(timeout);
        return gossip_watch_wait(end, 0, ms, nullptr, nullptr, 0) != GOSSIP_ERR_TIMEOUT;
    }
    std::unique_ptr<detail::tenure> it_;
};

/// A leader job whose terms you take yourself; made by node::candidate. The node campaigns again
/// after each term.
class candidate {
public:
    /// Waits until this node leads. Returns none on timeout; explain() says what is missing.
    /// The call also tells the node that the previous work has ended.
    ///
    /// `on_end` is called once, and must not throw: as a callback of the node when the term ends,
    /// or else by the destructor of the result, before the node resigns. If the term ends during
    /// this call, this thread may call it. If a slow callback is in the way, another thread does.
    result<std::optional<leadership>> try_lead(milliseconds timeout,
                                               std::function<void()> on_end = nullptr) const {
        auto next = next_term(timeout, std::move(on_end));
        if (next.status() == GOSSIP_ERR_TIMEOUT) return std::optional<leadership>();
        return next;
    }
    /// Says who leads, or what this node lacks. Empty if it leads.
    std::string explain() const { return detail::explain(raw()); }

#define CLUSTER_GOSSIP_THROWING_CANDIDATE
#include "cluster_gossip/throwing.hpp"

    gossip_watch raw() const noexcept { return seat_ ? seat_->get() : gossip_watch{0}; }

private:
    template <class N>
    friend class electing;
    friend class leader_job;
    friend class scheduled_job;
    candidate(gossip_node owner, gossip_watch seat)
        : node_(owner), seat_(std::make_shared<detail::watch>(seat)) {}

    /// None if the job is over.
    result<std::optional<leadership>> next_term(milliseconds timeout,
                                                std::function<void()> on_end) const {
        std::string why;
        const auto term = detail::c::gossip_term_wait(raw(), 0, timeout, &why);
        if (!term) return term.error();
        if (!*term) return error(GOSSIP_ERR_TIMEOUT, why);
        if (**term == 0) return std::optional<leadership>();
        leadership made(new detail::tenure{seat_, **term});
        if (on_end)
            if (auto done = report(*made.it_, std::move(on_end)); !done) return done.error();
        return std::optional(std::move(made));
    }

    result<void> report(detail::tenure &of, std::function<void()> on_end) const {
        const auto watch =
            detail::c::gossip_watch_node(node_, GOSSIP_WAIT_TERM_END, of.term, std::nullopt);
        if (!watch) return watch.error();
        of.end = *watch;
        const auto is_called = std::make_shared<std::atomic<bool>>(false);
        auto stop = [is_called,
                     call = std::make_shared<std::function<void()>>(std::move(on_end))]() noexcept {
            if (!is_called->exchange(true)) (*call)();
        };
        auto look = [stop, end = of.end](const event &e) noexcept {
            if (e.kind() == event_kind::closed || leadership::is_over(end, {})) stop();
        };
        auto made = detail::listen(of.end, GOSSIP_EVENTS_WAIT, std::move(look));
        if (!made) return made.error();
        of.changes = std::move(*made);
        of.stop = stop;
        of.guard = std::make_unique<std::thread>([stop, is_called, end = of.end]() noexcept {
            leadership::is_over(end, forever);
            if (!*is_called) std::this_thread::sleep_for(detail::callback_patience);
            stop();
        });
        // An end before the subscription has no event.
        if (leadership::is_over(of.end, {})) stop();
        return {};
    }

    gossip_node node_;
    std::shared_ptr<detail::watch> seat_;
};

/// One member with the list that owns it, or none.
class maybe_member {
public:
    explicit maybe_member(members found) noexcept : list_(std::move(found)), first_(list_[0]) {}
    explicit operator bool() const noexcept { return !list_.empty(); }
    /// Requires a member. Valid as long as this object.
    const member &operator*() const noexcept { return first_; }
    template <class = void>
    member operator*() && { return std::move(list_)[0]; }
    const member *operator->() const noexcept { return &first_; }

private:
    members list_;
    member first_;
};

/// Methods of node about leaders. N is node.
template <class N>
class electing {
public:
    /// Stands as a candidate under a name of 1 to 242 bytes. docs/leader.md has the guarantees.
    result<cluster_gossip::candidate> try_candidate(std::string_view name,
                                                    leader_options how = {}) {
        return detail::then(detail::c::gossip_watch_leader(
                                self(), name, detail::c_quorum(how.quorum), how.lease.count()),
                            [&](auto seat) { return cluster_gossip::candidate(self(), seat); });
    }
    /// try_candidate and candidate::try_lead in one call. The node resigns with the result.
    /// To lead repeatedly, prefer try_run_as_leader.
    result<std::optional<leadership>> try_leading(std::string_view name, leader_options how,
                                                  milliseconds timeout,
                                                  std::function<void()> on_end = nullptr) {
        const auto standing = try_candidate(name, how);
        if (!standing) return standing.error();
        return standing->try_lead(timeout, std::move(on_end));
    }
    /// Reads the present member with the highest term under a name. It is a hint: only the leader
    /// knows whether its lease still runs. GOSSIP_ERR_NOT_READY while the node is not synced.
    result<maybe_member> try_leader(std::string_view name) const {
        return detail::as<maybe_member>(detail::c::gossip_leader(self(), name));
    }

#define CLUSTER_GOSSIP_THROWING_ELECTING
#include "cluster_gossip/throwing.hpp"

private:
    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
