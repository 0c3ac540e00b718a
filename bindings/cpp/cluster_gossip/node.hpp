// Cluster Gossip for C++17: nodes. Programs include cluster_gossip.hpp, not this file.
//
// A node opens, describes and ends itself here. Its base classes have the other methods.
#ifndef CLUSTER_GOSSIP_NODE_HPP
#define CLUSTER_GOSSIP_NODE_HPP

#include <initializer_list>

#include "cluster_gossip/config.hpp"
#include "cluster_gossip/heartbeat.hpp"
#include "cluster_gossip/leader_job.hpp"
#include "cluster_gossip/owners.hpp"
#include "cluster_gossip/state.hpp"
#include "cluster_gossip/subscribing.hpp"
#include "cluster_gossip/view.hpp"
#include "cluster_gossip/watch.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// One member of a cluster, in this process. A process may open several nodes.
///
///     auto node = cluster_gossip::node::open({{"cluster", "shop"}});
///     node.set("price:apple", 3);
class node : public keeping<node>, public subscribing<node>, public viewing<node>,
             public watching<node>, public owning<node>, public electing<node>,
             public running_jobs<node> {
public:
    using name_and_value = std::pair<std::string_view, std::string_view>;

    /// Opens a node: binds its sockets and starts to join the cluster, without waiting for a peer.
    /// Use try_wait_synced or event_kind::node_state to see when it has joined.
    static result<node> try_open(std::initializer_list<name_and_value> settings) {
        auto c = config::try_create();
        if (!c) return c.error();
        for (const auto &[name, text] : settings)
            if (auto r = c->try_set(name, text); !r) return r.error();
        return try_open(*c);
    }
    /// Opens a node. Later changes of the configuration do not affect it.
    static result<node> try_open(const config &settings) {
        if (auto r = detail::ready(); !r) return r.error();
        gossip_node raw{0};
        char message[GOSSIP_ERRBUF];
        if (const auto status = gossip_open(settings.raw(), &raw, message, sizeof message))
            return error(status, message);
        return node(raw);
    }
    /// Opens a node with "name=value" lines. Blank lines and lines that begin with # are ignored.
    static result<node> try_open_text(std::string_view settings) {
        if (auto r = detail::ready(); !r) return r.error();
        const auto text = detail::without_nul(settings, "the settings");
        if (!text) return text.error();
        gossip_node raw{0};
        char message[GOSSIP_ERRBUF];
        if (const auto status = gossip_open_text(text->c_str(), &raw, message, sizeof message))
            return error(status, message);
        return node(raw);
    }

    node(node &&) noexcept = default;
    node &operator=(node &&other) noexcept {
        node(std::move(other)).id_.swap(id_);
        return *this;
    }
    /// Announces the departure without waiting for acknowledgements, flushes shared values,
    /// journals and bans within leave_timeout, and closes the node. Waits for a running callback,
    /// so hold no lock that the callback needs. Does not wait for the end inside a callback of this
    /// node.
    ~node() {
        gossip_leave_flush(id_.get());
        if (detail::after_callbacks(gossip_close(id_.get())) == GOSSIP_ERR_WOULD_DEADLOCK)
            gossip_close_nowait(id_.get());
    }

    // ---- settings, leave, close ----

    /// Changes a setting of the open node. A failure changes nothing. GOSSIP_ERR_NOT_LIVE if the
    /// setting can only be set before open.
    result<void> try_reconfigure(std::string_view name, std::string_view text) {
        const auto n = detail::without_nul(name, "the setting's name");
        if (!n) return n.error();
        const auto v = detail::without_nul(text, "the setting's value");
        if (!v) return v.error();
        char message[GOSSIP_ERRBUF];
        return detail::outcome(
            gossip_reconfigure(id_.get(), n->c_str(), v->c_str(), message, sizeof message),
            message);
    }
    /// Reads the value in force of a setting; "(secret)" for a secret.
    result<std::string> try_setting(std::string_view name) const {
        const auto n = detail::without_nul(name, "the setting's name");
        if (!n) return n.error();
        // Suggests similar names if there is no such setting.
        std::size_t index = 0;
        char message[GOSSIP_ERRBUF];
        if (const auto status = gossip_setting_find(n->c_str(), &index, message, sizeof message))
            return error(status, message);
        gossip_bytes *out = nullptr;
        if (const auto status = gossip_setting_get(id_.get(), n->c_str(), &out))
            return error(status);
        return detail::take_text(out);
    }
    /// Reads the node's state. event_kind::node_state reports its changes.
    result<node_state> try_state() const {
        std::int32_t out = 0;
        if (const auto status = gossip_state(id_.get(), &out)) return error(status);
        return static_cast<node_state>(out);
    }
    /// Leaves the cluster: announces the departure and waits for acknowledgements. Returns false if
    /// too few members have acknowledged within the timeout or the setting leave_timeout. The
    /// departure is announced in both cases.
    result<bool> try_leave(milliseconds timeout) {
        return in_time(gossip_leave(id_.get(), detail::timeout(timeout)));
    }
    /// Leaves the cluster without waiting. event_kind::node_state reports the end.
    result<void> try_leave_nowait() { return detail::outcome(gossip_leave_nowait(id_.get())); }
    /// Leaves the cluster, which takes at most the setting leave_timeout, and closes the node. When
    /// it returns, no callback of the node runs any more. Inside a callback of this node it does
    /// not wait for the end. Succeeds if the node is closed already.
    result<void> try_close() {
        gossip_abandon_leases(id_.get());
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
        return in_time(gossip_wait_for_members(id_.get(), alive, detail::timeout(timeout)));
    }
    /// Waits until this node's view has matched that of a synced member, or the node has
    /// bootstrapped a new cluster. Otherwise like try_wait_for_members.
    result<bool> try_wait_synced(milliseconds timeout) const {
        return in_time(gossip_wait_synced(id_.get(), detail::timeout(timeout)));
    }
    /// Waits until all present members have seen this node's current weight, tags and name. To
    /// drain a node, set its weight to 0 and wait here. Otherwise like try_wait_for_members.
    result<bool> try_wait_announced(milliseconds timeout) const {
        char message[GOSSIP_ERRBUF];
        gossip_watch raw{0};
        if (const auto status = gossip_watch_node(id_.get(), GOSSIP_WAIT_ANNOUNCED, 0, nullptr,
                                                  &raw, message, sizeof message))
            return error(status, message);
        const detail::watch watch(raw);
        return in_time(gossip_watch_wait(watch.get(), 0, detail::timeout(timeout), nullptr, message,
                                         sizeof message));
    }
    /// Says what a wait lacked that has returned false, as "2 of 3 members are present; seed
    /// db1:4711: no answer". Empty if the wait would succeed now. wait: GOSSIP_WAIT_*. alive: as
    /// in wait_for_members.
    std::string explain_wait(std::int32_t wait, std::size_t alive = 0) const {
        char message[GOSSIP_ERRBUF];
        gossip_wait_explain(id_.get(), wait, alive, -1, message, sizeof message);
        return message;
    }

    // ---- members ----

    /// Reads the members that this node knows, itself included, ordered by id.
    result<members> try_get_members(members_of which = members_of::present) const {
        gossip_members *out = nullptr;
        if (const auto status =
                gossip_members_get(id_.get(), static_cast<std::uint32_t>(which), &out))
            return error(status);
        return members(out);
    }
    /// Reads this node's own member record, as a list of one.
    result<members> try_self() const {
        gossip_members *out = nullptr;
        if (const auto status = gossip_self(id_.get(), &out)) return error(status);
        return members(out);
    }
    /// Reads this node's member id.
    result<std::string> try_id() const {
        const auto self = try_self();
        if (!self) return self.error();
        return std::string((*self)[0].id());
    }
    /// This node's name for people (setting name), by default host name and process id.
    result<std::string> try_name() const {
        const auto self = try_self();
        if (!self) return self.error();
        return std::string((*self)[0].name());
    }
    /// The address at which other members reach this node. They can use it as a seed.
    result<std::string> try_address() const {
        const auto self = try_self();
        if (!self) return self.error();
        return std::string((*self)[0].address());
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
        const auto why = detail::without_nul(reason, "the reason");
        if (!why) return why.error();
        const std::int64_t ms = duration.limit().count();
        if (ms <= 0 && !duration.is_unlimited())
            return error(GOSSIP_ERR_INVALID_ARGUMENT,
                         "a ban cannot last " + std::to_string(ms) + " ms");
        return named_call(member, "the member's id", [&](auto id, auto message, auto size) {
            return gossip_ban_with(id_.get(), id, why->c_str(), ms, message, size);
        });
    }
    /// Lifts all bans of a member id, whichever member set them. Does nothing if there is none.
    result<void> try_unban(std::string_view member) {
        return named_call(member, "the member's id", [&](auto id, auto message, auto size) {
            return gossip_unban(id_.get(), id, message, size);
        });
    }
    /// Reads the bans in force as JSON: a list of objects with "id" and "by", the member that set
    /// the ban. A ban with a reason has "reason", and one with a duration "left_ms".
    result<std::string> try_bans() const {
        return text_of([&](auto out) { return gossip_bans(id_.get(), out); });
    }
    /// Removes a member that is dead or has left, before departed_grace is over. Affects only this
    /// node, and the member can return. Does nothing for an unknown id.
    result<void> try_forget(std::string_view member) {
        return named_call(member, "the member's id", [&](auto id, auto message, auto size) {
            return gossip_forget(id_.get(), id, message, size);
        });
    }
    /// Sets one of this host's statistics: a name of 1 to 255 bytes, and a number. At most 1,024
    /// names. All members can read it with heartbeats(). Changes are published at most once in each
    /// heartbeat_interval.
    result<void> try_set_statistic(std::string_view name, std::int64_t number) {
        return named_call(name, "the statistic's name", [&](auto text, auto message, auto size) {
            return gossip_statistic_set(id_.get(), text, number, message, size);
        });
    }
    /// Deletes one of this host's statistics. Does nothing if there is none with this name.
    result<void> try_delete_statistic(std::string_view name) {
        return named_call(name, "the statistic's name", [&](auto text, auto message, auto size) {
            return gossip_statistic_delete(id_.get(), text, message, size);
        });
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
    result<std::string> try_describe() const {
        return text_of([&](auto out) { return gossip_describe(id_.get(), out); });
    }
    /// Exports the whole state, as this node sees it: the protobuf message
    /// cluster.gossip.GossipState, as Proto.Actor encodes it.
    result<std::string> try_snapshot() const { return try_snapshot(GOSSIP_FORMAT_PROTOBUF); }
    /// Exports the whole state as JSON.
    result<std::string> try_snapshot_json() const { return try_snapshot(GOSSIP_FORMAT_JSON); }
    /// Exports the whole state. Format: GOSSIP_FORMAT_PROTOBUF or GOSSIP_FORMAT_JSON.
    result<std::string> try_snapshot(std::int32_t format) const {
        return text_of([&](auto out) { return gossip_snapshot(id_.get(), format, out); });
    }
    /// Exports the committed offsets as JSON, for each member and each owner.
    result<std::string> try_offsets() const {
        return text_of([&](auto out) { return gossip_offsets(id_.get(), out); });
    }
    /// Exports counters and gauges. Format: GOSSIP_FORMAT_JSON (one object, name to number) or
    /// GOSSIP_FORMAT_PROMETHEUS.
    result<std::string> try_metrics(std::int32_t format = GOSSIP_FORMAT_JSON) const {
        return text_of([&](auto out) { return gossip_metrics(id_.get(), format, out); });
    }

#if CLUSTER_GOSSIP_EXCEPTIONS
    // Throwing forms of the methods above.
    static node open(std::initializer_list<name_and_value> settings) {
        return try_open(settings).value();
    }
    static node open(const config &settings) { return try_open(settings).value(); }
    static node open_text(std::string_view settings) { return try_open_text(settings).value(); }
    void reconfigure(std::string_view name, std::string_view text) {
        try_reconfigure(name, text).value();
    }
    std::string setting(std::string_view name) const { return try_setting(name).value(); }
    node_state state() const { return try_state().value(); }
    bool leave(milliseconds timeout) { return try_leave(timeout).value(); }
    void leave_nowait() { try_leave_nowait().value(); }
    void close() { try_close().value(); }
    void kill() { try_kill().value(); }
    bool wait_for_members(std::size_t alive, milliseconds timeout) const {
        return try_wait_for_members(alive, timeout).value();
    }
    bool wait_synced(milliseconds timeout) const { return try_wait_synced(timeout).value(); }
    bool wait_announced(milliseconds timeout) const { return try_wait_announced(timeout).value(); }
    members get_members(members_of which = members_of::present) const {
        return try_get_members(which).value();
    }
    members self() const { return try_self().value(); }
    std::string id() const { return try_id().value(); }
    std::string name() const { return try_name().value(); }
    std::string address() const { return try_address().value(); }
    void ban(std::string_view member, std::string_view reason = {}, time_to_live duration = {}) {
        try_ban(member, reason, duration).value();
    }
    void unban(std::string_view member) { try_unban(member).value(); }
    std::string bans() const { return try_bans().value(); }
    void forget(std::string_view member) { try_forget(member).value(); }
    void set_statistic(std::string_view name, std::int64_t number) {
        try_set_statistic(name, number).value();
    }
    void delete_statistic(std::string_view name) { try_delete_statistic(name).value(); }
    std::map<std::string, statistics> heartbeats(members_of which = members_of::present) const {
        return try_heartbeats(which).value();
    }
    std::string describe() const { return try_describe().value(); }
    std::string snapshot() const { return try_snapshot().value(); }
    std::string snapshot(std::int32_t format) const { return try_snapshot(format).value(); }
    std::string snapshot_json() const { return try_snapshot_json().value(); }
    std::string offsets() const { return try_offsets().value(); }
    std::string metrics(std::int32_t format = GOSSIP_FORMAT_JSON) const {
        return try_metrics(format).value();
    }
#endif

    gossip_node raw() const noexcept { return id_.get(); }
    /// Equals event::node_number() in this node's events.
    std::uint64_t id_number() const noexcept { return id_.get().id; }

private:
    explicit node(gossip_node raw) noexcept : id_(raw) {}

    template <class C>
    static result<void> named_call(std::string_view text, const char *what, C &&call) {
        const auto name = detail::without_nul(text, what);
        if (!name) return name.error();
        char message[GOSSIP_ERRBUF];
        return detail::outcome(call(name->c_str(), message, sizeof message), message);
    }

    template <class C>
    static result<std::string> text_of(C &&call) {
        gossip_bytes *out = nullptr;
        if (const auto status = call(&out)) return error(status);
        return detail::take_text(out);
    }

    detail::id<gossip_node> id_;
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
