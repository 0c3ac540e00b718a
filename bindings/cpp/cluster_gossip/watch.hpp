// Cluster Gossip for C++17: the topology, consensus, and proof of delivery. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_WATCH_HPP
#define CLUSTER_GOSSIP_WATCH_HPP

#include <initializer_list>

#include "cluster_gossip/subscription.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Members of a topology. Valid as long as the topology.
class members_view {
public:
    using iterator = members::iterator;

    explicit members_view(const gossip_members *raw) noexcept : raw_(raw) {}
    std::size_t size() const noexcept { return gossip_members_len(raw_); }
    bool empty() const noexcept { return size() == 0; }
    iterator begin() const noexcept { return {raw_, 0}; }
    iterator end() const noexcept { return {raw_, size()}; }
    /// Requires index < size().
    member operator[](std::size_t index) const noexcept {
        return member(gossip_members_at(raw_, index));
    }

private:
    const gossip_members *raw_;
};

/// The present members as one set, as a node saw them at one time.
class topology_view {
public:
    explicit topology_view(const gossip_topology *raw) noexcept : raw_(raw) {}

    /// Grows with each change of the set, at this node. Other nodes count differently.
    std::uint64_t version() const noexcept { return gossip_topology_version(raw_); }
    /// The same at every member that sees the same members.
    std::uint64_t hash() const noexcept { return gossip_topology_hash(raw_); }
    /// The present members, this node included, ordered by id.
    members_view present() const noexcept { return members_view(gossip_topology_members(raw_)); }
    /// Those that have come since the last event_kind::topology; at first, since the subscription
    /// began. Empty for node::topology.
    members_view joined() const noexcept { return members_view(gossip_topology_joined(raw_)); }
    /// Members that are no longer present since then: dead, left, banned or restarted.
    members_view left() const noexcept { return members_view(gossip_topology_left(raw_)); }
    /// Banned members that the node knows.
    members_view banned() const noexcept { return members_view(gossip_topology_banned(raw_)); }

    /// Finds a present member by its id.
    std::optional<cluster_gossip::member> find(std::string_view id) const noexcept {
        for (auto each : present())
            if (each.id() == id) return each;
        return std::nullopt;
    }

private:
    const gossip_topology *raw_;
};

/// The members of an event of kind event_kind::topology; none for other kinds. Valid as long as the
/// event.
inline std::optional<topology_view> topology_of(const event &e) noexcept {
    const auto *raw = gossip_event_topology(e.raw());
    if (raw == nullptr) return std::nullopt;
    return topology_view(raw);
}

/// Owns a topology that was read.
class topology : public topology_view {
public:
    explicit topology(gossip_topology *raw) noexcept : topology_view(raw), raw_(raw) {}

    members_view present() const & noexcept { return topology_view::present(); }
    members_view joined() const & noexcept { return topology_view::joined(); }
    members_view left() const & noexcept { return topology_view::left(); }
    members_view banned() const & noexcept { return topology_view::banned(); }
    std::optional<cluster_gossip::member> find(std::string_view id) const & noexcept {
        return topology_view::find(id);
    }
    // They refer to the topology, so keep it in a variable.
    members_view present() const && = delete;
    members_view joined() const && = delete;
    members_view left() const && = delete;
    members_view banned() const && = delete;
    std::optional<cluster_gossip::member> find(std::string_view id) const && = delete;

private:
    detail::owned<gossip_topology> raw_;
};

/// What all members must agree on. Alive and suspected members count, this node included;
/// leaving and banned members do not. All that count must have the entry. Refers to the given
/// texts, so keep them until the watch is made.
///
///     agreement("schema")                                   // the same value
///     agreement("ready", "1").also("cluster:topology", "1")  // fields of messages
class agreement {
public:
    /// The value under a key must be the same, or a field of it: "1.3" is field 3 of the message in
    /// field 1. Fields agree only if they are equal under every schema; see docs/agreement.md.
    explicit agreement(std::string_view key, std::string_view field = {}) { also(key, field); }
    /// All members see the same members as this node.
    static agreement on_topology() { return agreement(); }

    /// The value under another key, or a field of it, must be the same as well.
    agreement &also(std::string_view key, std::string_view field = {}) {
        keys_.emplace_back(key, field);
        return *this;
    }
    /// There is no agreement between fewer members.
    agreement &members_min(std::size_t number) noexcept { return members_min_ = number, *this; }
    /// Only members with this tag count, as "role=web".
    agreement &tag(std::string_view tag) noexcept { return tag_ = tag, *this; }

private:
    friend class consensus;
    agreement() = default;
    std::vector<std::pair<std::string_view, std::string_view>> keys_;
    std::size_t members_min_ = 0;
    std::string_view tag_;
};

/// Watches whether all members agree on a value; made by node::consensus. Ends with this object.
///
/// The result is what the node sees at one moment. Another member may see another result at the
/// same time, and any member may change its value right after. It is no lock and no vote. It costs
/// nothing while nothing changes, and ends at once when the node sets another value.
class consensus {
public:
    /// Starts the watch. Programs call node::try_consensus.
    static result<consensus> try_watch(gossip_node node, const agreement &on) {
        std::optional<std::string_view> key, field;
        if (!on.keys_.empty()) std::tie(key, field) = on.keys_[0];
        auto made = detail::as<consensus>(
            detail::c::gossip_watch_consensus(node, key, field, on.members_min_, on.tag_));
        for (std::size_t i = 1; made && i < on.keys_.size(); ++i) {
            std::tie(key, field) = on.keys_[i];
            if (auto r = detail::c::gossip_watch_key(made->raw(), key, field); !r) return r.error();
        }
        return made;
    }

    consensus(consensus &&) noexcept = default;
    consensus &operator=(consensus &&other) noexcept {
        consensus(std::move(other)).id_.swap(id_);
        return *this;
    }
    ~consensus() { gossip_watch_free(id_.get()); }

    /// Waits until all members agree. Returns an entry with the agreed value, the node's own if it
    /// counts; none on timeout. A timeout of 0 reads the present state. explain() says what is
    /// missing. GOSSIP_ERR_LEFT, GOSSIP_ERR_BANNED and GOSSIP_ERR_FAILED at once if the node is in
    /// that state.
    result<maybe_entry> try_wait(milliseconds timeout) const { return look(0, timeout); }
    /// Waits for the next agreement, on another value or again after it was lost: one that no call
    /// of this object has returned yet.
    result<maybe_entry> try_wait_next(milliseconds timeout) const {
        return look(GOSSIP_WATCH_NEXT, timeout);
    }
    /// Names the members that disagree or lack a key. Empty if all agree.
    std::string explain() const { return detail::explain(raw()); }
    /// Subscribes a queue to event_kind::consensus; the code of an event is a consensus_change. The
    /// subscription ends with this object, after an event_kind::closed.
    result<subscription> try_subscribe(queue &sink, std::uint64_t tag = 0) const {
        return detail::as<subscription>(detail::c::gossip_watch_subscribe_queue(
            raw(), GOSSIP_EVENT_CONSENSUS, sink.raw(), tag));
    }
    /// Subscribes a callback to event_kind::consensus and event_kind::closed, as above. Its
    /// exceptions are ignored.
    template <class F, class = std::enable_if_t<std::is_invocable_v<F &, const event &>>>
    result<subscription> try_subscribe(F function) const {
        return detail::listen(raw(), GOSSIP_EVENT_CONSENSUS, std::move(function));
    }
    /// Computes the part of each new entry that must agree, on the thread for callbacks. The
    /// agreement must have the field "?". part(const entry &) returns an std::optional of bytes or
    /// text; none prevents agreement, and so does an exception. Keep the subscription as long as
    /// this object.
    template <class F>
    result<subscription> try_compute(F part) const {
        auto ask = [id = raw(), f = std::move(part)](const event &) mutable { answer(id, f); };
        return detail::listen(raw(), GOSSIP_EVENT_ASKED, std::move(ask));
    }

#define CLUSTER_GOSSIP_THROWING_CONSENSUS
#include "cluster_gossip/throwing.hpp"

    gossip_watch raw() const noexcept { return id_.get(); }

private:
    template <class T, class U>
    friend result<T> detail::as(result<U> &&);
    explicit consensus(gossip_watch raw) noexcept : id_(raw) {}

    result<maybe_entry> look(std::uint32_t flags, milliseconds timeout) const {
        return detail::then(detail::c::gossip_watch_wait(raw(), flags, timeout), [](auto agreed) {
            return maybe_entry(std::move(agreed).value_or(entries()));
        });
    }

    template <class F>
    static void answer(gossip_watch id, F &part) {
        const auto asked = detail::c::gossip_watch_asked(id);
        for (std::size_t i = 0; asked && i < asked->size(); ++i) {
#if CLUSTER_GOSSIP_EXCEPTIONS
            try {
                answer(id, asked->raw(), i, part((*asked)[i]));
            } catch (...) {
                // One entry must not keep the others from being computed.
                gossip_watch_answer(id, asked->raw(), i, nullptr, 0);
            }
#else
            answer(id, asked->raw(), i, part((*asked)[i]));
#endif
        }
    }

    template <class Part>
    static void answer(gossip_watch id, const gossip_entries *asked, std::size_t index,
                       const Part &found) {
        std::optional<bytes_view> part;
        if (found) part.emplace(found->data(), found->size());
        static_cast<void>(detail::c::gossip_watch_answer(id, asked, index, part));
    }

    detail::id<gossip_watch> id_;
};

/// The members that must hold an entry. Refers to the given ids.
class holders {
public:
    /// All members that are present when the wait ends, and at least a majority().
    static holders all() { return holders(GOSSIP_HELD_ALL); }
    /// More than half of the present members, and a member on more than half of the hosts,
    /// including silent hosts. Only one side of a partition can have that.
    static holders majority() { return holders(GOSSIP_HELD_MAJORITY); }
    /// All members that are present when the wait ends, however few.
    static holders present() { return holders(GOSSIP_HELD_PRESENT); }
    /// This number of members, the node included.
    static holders count(std::int32_t number) {
        return holders(number > 0 ? number : GOSSIP_HELD_PRESENT - 1);
    }
    /// The members with these ids.
    static holders members(std::initializer_list<std::string_view> ids) {
        holders made(GOSSIP_HELD_ALL);
        made.is_named_ = true;
        for (const auto id : ids) {
            made.has_nul_ = made.has_nul_ || id.find('\0') != std::string_view::npos;
            made.ids_.append(id);
            made.ids_.push_back('\0');
        }
        return made;
    }

private:
    template <class N>
    friend class watching;
    explicit holders(std::int32_t number) : number_(number) {}
    std::int32_t number_;
    bool is_named_ = false;
    bool has_nul_ = false;
    /// Each id ends with a NUL.
    std::string ids_;
};

/// Methods of node about several members. N is node.
template <class N>
class watching {
public:
    /// Reads the present members as one set. Never older than an event_kind::topology that you have
    /// taken.
    result<cluster_gossip::topology> try_topology() const {
        return detail::then(detail::c::gossip_topology_get(self()),
                            [](auto found) { return cluster_gossip::topology(found.release()); });
    }
    /// Waits until the present members differ from those of the topology with this version. Returns
    /// false on timeout. Otherwise like try_wait_for_members.
    result<bool> try_wait_topology(std::uint64_t version, milliseconds timeout) const {
        return detail::c::gossip_wait_topology(self(), version, timeout);
    }
    /// Watches whether all members agree on a value, or on a part of it.
    result<cluster_gossip::consensus> try_consensus(const agreement &on) const {
        return cluster_gossip::consensus::try_watch(self(), on);
    }
    /// Waits until members are proven to hold the entry that set() has written with this sequence
    /// number, or a newer version. Returns false on timeout, and then names in `missing` members
    /// that are not proven to hold it. GOSSIP_ERR_NOT_FOUND if a member in holders::members is
    /// unknown, banned or has left; GOSSIP_ERR_LIMIT if too many members refuse the entry. The
    /// number may also come from erase_seq(), append() or erase_journal_seq().
    result<bool> try_wait_held(std::uint64_t seq, const holders &by, milliseconds timeout,
                               std::string *missing = nullptr) const {
        if (by.has_nul_)
            return error(GOSSIP_ERR_INVALID_ARGUMENT, "a member's id contains a zero byte");
        const auto ids = by.is_named_ ? std::optional(bytes_view(by.ids_)) : std::nullopt;
        return detail::c::gossip_wait_held(self(), seq, by.number_, ids, timeout, missing);
    }

#define CLUSTER_GOSSIP_THROWING_WATCHING
#include "cluster_gossip/throwing.hpp"
#if CLUSTER_GOSSIP_EXCEPTIONS
    /// Sets an entry and waits until members hold it. The entry is set also after a timeout.
    template <class V>
    bool set_and_wait(std::string_view key, const V &content, const holders &by,
                      milliseconds timeout) {
        return wait_held(static_cast<N *>(this)->set(key, content), by, timeout);
    }
#endif

private:
    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
