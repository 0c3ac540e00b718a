// Cluster Gossip for C++17: nodes. Programs include cluster_gossip.hpp, not this file.
//
// A node opens, describes and ends itself here. Its base classes have the other methods.
#ifndef CLUSTER_GOSSIP_NODE_HPP
#define CLUSTER_GOSSIP_NODE_HPP

#include <exception>
#include <initializer_list>

#include "cluster_gossip/config.hpp"
#include "cluster_gossip/heartbeat.hpp"
#include "cluster_gossip/leader_job.hpp"
#include "cluster_gossip/messages.hpp"
#include "cluster_gossip/owners.hpp"
#include "cluster_gossip/schedules.hpp"
#include "cluster_gossip/services.hpp"
#include "cluster_gossip/state.hpp"
#include "cluster_gossip/subscribing.hpp"
#include "cluster_gossip/view.hpp"
#include "cluster_gossip/watch.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// The members that keep running after a network partition; see docs/roster.md.
struct roster {
    std::uint64_t version;            ///< grows with each change at this node, from 1
    cluster_gossip::entries entries;  ///< each member's entry under roster_key, ordered by id
};

/// One member of a cluster, in this process. A process may open several nodes.
///
///     auto node = cluster_gossip::node::open({{"cluster", "shop"}});
///     node.set("price:apple", 3);
class node : public keeping<node>, public subscribing<node>, public viewing<node>,
             public watching<node>, public owning<node>, public electing<node>,
             public running_jobs<node>, public messaging<node>, public serving<node>,
             public scheduling<node> {
public:
    using name_and_value = std::pair<std::string_view, std::string_view>;

    /// Opens a node for a service, and waits until it is synced with the named cluster. The node
    /// reads the CLUSTER_GOSSIP_* variables and then the overrides. It prints its warnings
    /// to standard error. GOSSIP_ERR_TIMEOUT says why it is not synced after 15 s. If the program
    /// has a handler for SIGTERM, it gets the signal after the endpoints are withdrawn.
    static result<node> try_join(std::string_view cluster,
                                 const std::vector<name_and_value> &overrides = {}) {
        const auto settings = join_settings(cluster, overrides);
        if (!settings) return settings.error();
        auto opened = try_open(*settings);
        if (!opened) return opened;
        auto log = opened->try_subscribe(filter(event_kind::warning), [](const event &e) noexcept {
            if (e.kind() == event_kind::warning) detail::print_warning(e.text());
        });
        if (!log) return log.error();
        log->detach();
        const auto delayed = detail::c::gossip_withdraw_on_signals(opened->raw(), 0);
        if (!delayed) return delayed.error();
        std::string why;
        const auto synced =
            detail::c::gossip_wait_synced(opened->raw(), milliseconds(GOSSIP_JOIN_TIMEOUT_MS), &why);
        if (!synced) return synced.error();
        if (!*synced) return error(GOSSIP_ERR_TIMEOUT, why);
        return opened;
    }
    /// Opens a node: binds its sockets and starts to join the cluster, without waiting for a peer.
    /// Use try_wait_synced or event_kind::node_state to see when it has joined. Needs the setting
    /// cluster or bind. Prefer try_join.
    static result<node> try_open(std::initializer_list<name_and_value> settings) {
        auto c = config::try_create();
        if (!c) return c.error();
        for (const auto &[name, text] : settings)
            if (auto r = c->try_set(name, text); !r) return r.error();
        return try_open(*c);
    }
    /// Opens a node. Later changes of the configuration do not affect it.
    static result<node> try_open(const config &settings) {
        return detail::as<node>(detail::c::gossip_open(settings.raw()));
    }
    /// Opens a node with "name=value" lines. Blank lines and lines that begin with # are ignored.
    static result<node> try_open_text(std::string_view settings) {
        return detail::as<node>(detail::c::gossip_open_text(settings));
    }

    node(node &&) noexcept = default;
    node &operator=(node &&other) noexcept {
        node(std::move(other)).id_.swap(id_);
        return *this;
    }
    /// Announces the departure without waiting for acknowledgements, flushes shared values,
    /// journals and bans within leave_timeout, and closes the node. Waits for a running callback,
    /// so hold no lock that the callback needs. Does not wait for the end inside a callback of this
    /// node. Endpoints are withdrawn and jobs finish first, as in try_close.
    ~node() {
        if (std::uncaught_exceptions() > 0) {
            constexpr std::string_view error = "a C++ exception";
            gossip_exit_error(id_.get(), error.data(), error.size());
        }
        gossip_withdraw(id_.get());
        gossip_leave_flush(id_.get());
        if (detail::after_callbacks(gossip_close(id_.get())) == GOSSIP_ERR_WOULD_DEADLOCK)
            gossip_close_nowait(id_.get());
    }

    // ---- settings, leave, close ----

    /// Changes a setting of the open node. A failure changes nothing. GOSSIP_ERR_NOT_LIVE if the
    /// setting can only be set before open.
    result<void> try_reconfigure(std::string_view name, std::string_view text) {
        return detail::c::gossip_reconfigure(raw(), name, text);
    }
    /// Changes several settings, in whichever order they fit together. The error is that of the
    /// first refused setting; the others have changed.
    result<void> try_reconfigure_many(const std::vector<name_and_value> &changes) {
        std::string pairs;
        for (const auto &change : changes) {
            for (const detail::c_string part : {change.first, change.second}) {
                if (!part.is_valid()) return part.refusal("a setting");
                pairs.append(part.get()).push_back('\0');
            }
        }
        return detail::c::gossip_reconfigure_many(raw(), pairs);
    }
    /// Resets a setting to its default. Fails like try_reconfigure.
    result<void> try_reset_setting(std::string_view name) {
        return detail::c::gossip_setting_reset(raw(), name);
    }
    /// Reads the value in force of a setting; "(secret)" for a secret.
    result<std::string> try_setting(std::string_view name) const {
        return detail::c::gossip_setting_get(raw(), name);
    }
    /// Reads the node's state. event_kind::node_state reports its changes.
    result<node_state> try_state() const {
        return detail::as<node_state>(detail::c::gossip_state(raw()));
    }
    /// Leaves the cluster: announces the departure and waits for acknowledgements. Returns false if
    /// too few members have acknowledged within the timeout or the setting leave_timeout. The
    /// departure is announced in both cases. Pending messages can take longer than leave_timeout.
    /// Callbacks first get leave_timeout for the messages that have arrived, and can use the whole
    /// API meanwhile. So leave or close before you destroy their subscriptions.
    result<bool> try_leave(milliseconds timeout) { return detail::c::gossip_leave(raw(), timeout); }
    /// Leaves the cluster without waiting. event_kind::node_state reports the end.
    result<void> try_leave_nowait() { return detail::c::gossip_leave_nowait(raw()); }
    /// Leaves the cluster, normally within the setting leave_timeout, and closes the node. When
    /// it returns, no callback of the node runs any more. Inside a callback of this node it does
    /// not wait for the end. Succeeds if the node is closed already.
    ///
    /// It first calls try_withdraw, and waits for running jobs and held terms: up to 25 s, or
    /// leave_timeout if that is set.
    result<void> try_close() {
        gossip_withdraw(id_.get());
        gossip_leave(id_.get(), -1);
        return try_kill();
    }
    /// Closes the node without leaving: to other members it has crashed. Otherwise like try_close.
    result<void> try_kill() {
        auto status = detail::after_callbacks(gossip_close(id_.get()));
        if (status == GOSSIP_ERR_WOULD_DEADLOCK) status = gossip_close_nowait(id_.get());
        return detail::outcome(status == GOSSIP_ERR_CLOSED ? GOSSIP_OK : status);
    }
    /// Waits until this node sees at least `alive` living members, itself included. Returns false
    /// on timeout; explain_wait says what is missing. GOSSIP_ERR_LEFT, GOSSIP_ERR_BANNED and
    /// GOSSIP_ERR_FAILED at once if the node is in that state.
    result<bool> try_wait_for_members(std::size_t alive, milliseconds timeout) const {
        return detail::c::gossip_wait_for_members(raw(), alive, timeout);
    }
    /// Waits until this node's view has matched that of a synced member, or the node has
    /// bootstrapped a new cluster. Otherwise like try_wait_for_members.
    result<bool> try_wait_synced(milliseconds timeout) const {
        return detail::c::gossip_wait_synced(raw(), timeout);
    }
    /// Waits until all present members have seen this node's current weight, tags and name. To
    /// drain a node, set its weight to 0 and wait here. Otherwise like try_wait_for_members.
    result<bool> try_wait_announced(milliseconds timeout) const {
        return wait_until(GOSSIP_WAIT_ANNOUNCED, 0, timeout);
    }
    /// Waits until the node is synced and the other members know its listeners.
    result<bool> try_wait_listening(milliseconds timeout) const {
        return wait_until(GOSSIP_WAIT_LISTENING, 0, timeout);
    }
    /// Waits until all messages sent so far are acknowledged or dropped.
    result<bool> try_wait_sent(milliseconds timeout) const {
        return wait_until(GOSSIP_WAIT_SENT, 0, timeout);
    }
    /// Waits until responsive receivers have queued all messages sent so far.
    result<bool> try_wait_delivered(milliseconds timeout) const {
        return wait_until(GOSSIP_WAIT_DELIVERED, 0, timeout);
    }
    /// Waits until the node is synced and `size` bytes fit into the send buffer.
    result<bool> try_wait_send_room(std::size_t size, milliseconds timeout) const {
        return wait_until(GOSSIP_WAIT_SEND_ROOM, size, timeout);
    }
    /// Says what a wait lacked that has returned false, as "2 of 3 members are present; seed
    /// db1:4711: no answer". Empty if the wait would succeed now. wait: GOSSIP_WAIT_*. alive: as
    /// in wait_for_members.
    std::string explain_wait(std::int32_t wait, std::size_t alive = 0) const {
        const auto made = detail::c::gossip_watch_node(raw(), wait, alive, std::nullopt);
        if (!made) return std::string(made.error().message());
        return detail::explain(detail::watch(*made).get());
    }

    // ---- members ----

    /// Reads the members that this node knows, itself included, ordered by id.
    result<members> try_get_members(members_of which = members_of::present) const {
        return detail::c::gossip_members_get(raw(), static_cast<std::uint32_t>(which));
    }
    /// Reads this node's own member record, as a list of one.
    result<members> try_self() const { return detail::c::gossip_self(raw()); }
    /// Reads this node's member id.
    result<std::string> try_id() const {
        return detail::then(try_self(), [](members own) { return std::string(own[0].id()); });
    }
    /// This node's name for people (setting name), by default host name and process id.
    result<std::string> try_name() const {
        return detail::then(try_self(), [](members own) { return std::string(own[0].name()); });
    }
    /// The address at which other members reach this node. They can use it as a seed.
    result<std::string> try_address() const {
        return detail::then(try_self(), [](members own) { return std::string(own[0].address()); });
    }
    /// Waits until the roster's version differs from `after`; with 0, until this node is admitted.
    /// Returns none on timeout. GOSSIP_ERR_EXCLUDED if this node must stop the work that depends on
    /// the roster, and GOSSIP_ERR_BAD_SETTING if it has no roster_key.
    result<std::optional<roster>> try_next_roster(std::uint64_t after, milliseconds timeout) const {
        const auto changed = wait_until(GOSSIP_WAIT_ROSTER, after, timeout);
        if (!changed) return changed.error();
        if (!*changed) return std::optional<roster>();
        return detail::then(detail::c::gossip_roster(raw()), [](auto found) {
            return std::optional(roster{std::get<0>(found), std::move(std::get<1>(found))});
        });
    }

    // ---- bans, statistics ----

    /// Bans a member id from the cluster, until a member lifts the ban. The ban applies to all
    /// lives of the id: its entries are hidden, and it cannot set any (GOSSIP_ERR_BANNED). A ban
    /// stops faulty members, not hostile ones. Replaces this node's earlier ban of the id.
    ///
    /// All members can read the reason: at most 255 bytes without control characters. A ban with a
    /// duration ends by itself.
    result<void> try_ban(std::string_view member, std::string_view reason = {},
                         time_to_live duration = {}) {
        return detail::c::gossip_ban_with(raw(), member, reason, duration.count());
    }
    /// Lifts all bans of a member id, whichever member set them. Does nothing if there is none.
    result<void> try_unban(std::string_view member) {
        return detail::c::gossip_unban(raw(), member);
    }
    /// Reads the bans in force as JSON: a list of objects with "id" and "by", the member that set
    /// the ban. A ban with a reason has "reason", and one with a duration "left_ms".
    result<std::string> try_bans() const { return detail::c::gossip_bans(raw()); }
    /// Removes a member that is dead or has left, before departed_grace is over. Affects only this
    /// node, and the member can return. Does nothing for an unknown id.
    result<void> try_forget(std::string_view member) {
        return detail::c::gossip_forget(raw(), member);
    }
    /// Sets one of this host's statistics: a name of 1 to 255 bytes, and a number. At most 1,024
    /// names. All members can read it with heartbeats(). Changes are published at most once in each
    /// heartbeat_interval.
    result<void> try_set_statistic(std::string_view name, std::int64_t number) {
        return detail::c::gossip_statistic_set(raw(), name, number);
    }
    /// Deletes one of this host's statistics. Does nothing if there is none with this name.
    result<void> try_delete_statistic(std::string_view name) {
        return detail::c::gossip_statistic_delete(raw(), name);
    }
    /// Reads the published statistics of all members, by member id. Skips entries that are not
    /// heartbeats.
    result<std::map<std::string, statistics>> try_heartbeats(
        members_of which = members_of::present) const {
        const auto found = try_get(heartbeat_key, which);
        if (!found) return found.error();
        std::map<std::string, statistics> all;
        for (auto entry : *found) {
            if (entry.type_url() != heartbeat_type_url) continue;
            if (auto parsed = parse_heartbeat(entry.data()))
                all.insert_or_assign(std::string(entry.member()), std::move(*parsed));
        }
        return all;
    }

    // ---- diagnostics ----

    /// Describes the node in a page of text for people. The form may change in any version.
    result<std::string> try_describe() const { return detail::c::gossip_describe(raw()); }
    /// Exports the whole state, as this node sees it: the protobuf message
    /// cluster.gossip.GossipState, as Proto.Actor encodes it.
    result<std::string> try_snapshot() const { return try_snapshot(GOSSIP_FORMAT_PROTOBUF); }
    /// Exports the whole state as JSON.
    result<std::string> try_snapshot_json() const { return try_snapshot(GOSSIP_FORMAT_JSON); }
    /// Exports the whole state. Format: GOSSIP_FORMAT_PROTOBUF or GOSSIP_FORMAT_JSON.
    result<std::string> try_snapshot(std::int32_t format) const {
        return detail::c::gossip_snapshot(raw(), format);
    }
    /// Exports the committed offsets as JSON, for each member and each owner.
    result<std::string> try_offsets() const { return detail::c::gossip_offsets(raw()); }
    /// Exports counters and gauges. Format: GOSSIP_FORMAT_JSON (one object, name to number) or
    /// GOSSIP_FORMAT_PROMETHEUS.
    result<std::string> try_metrics(std::int32_t format = GOSSIP_FORMAT_JSON) const {
        return detail::c::gossip_metrics(raw(), format);
    }

#define CLUSTER_GOSSIP_THROWING_NODE
#include "cluster_gossip/throwing.hpp"

    gossip_node raw() const noexcept { return id_.get(); }
    /// Equals event::node_number() in this node's events.
    std::uint64_t id_number() const noexcept { return id_.get().id; }

private:
    template <class T, class U>
    friend result<T> detail::as(result<U> &&);
    explicit node(gossip_node raw) noexcept : id_(raw) {}

    static result<config> join_settings(std::string_view cluster,
                                        std::vector<name_and_value> overrides) {
        auto c = config::try_create();
        if (!c) return c;
        if (auto r = c->try_read_env(); !r) return r.error();
        overrides.emplace_back("cluster", cluster);
        for (const auto &[name, text] : overrides)
            if (auto r = c->try_set(name, text); !r) return r.error();
        return c;
    }

    result<bool> wait_until(std::int32_t goal, std::uint64_t number, milliseconds timeout) const {
        const auto made = detail::c::gossip_watch_node(raw(), goal, number, std::nullopt);
        if (!made) return made.error();
        const detail::watch watch(*made);
        return detail::as<bool>(detail::c::gossip_watch_wait(watch.get(), 0, timeout));
    }

    detail::id<gossip_node> id_;
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
