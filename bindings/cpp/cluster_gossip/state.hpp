// Cluster Gossip for C++17: entries, shared and merged values, and journals. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_STATE_HPP
#define CLUSTER_GOSSIP_STATE_HPP

#include "cluster_gossip/calls.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

namespace detail {

/// Reads a shared value with `convert`, which returns a result, by the rules of try_shared_value.
template <class T, class F>
result<T> read_shared(gossip_node node, std::string_view key, T fallback, std::string_view expected,
                      F convert) {
    const auto found = c::gossip_get(node, std::nullopt, key, GOSSIP_GET_SHARED | GOSSIP_GET_TYPED);
    if (!found && found.status() != GOSSIP_ERR_NOT_READY) return found.error();
    if (!found || found->empty()) return fallback;
    if (auto typed = convert((*found)[0])) return T(std::move(*typed));
    const auto seq = (*found)[0].sequence_number();
    const auto reject = [&] {
        static_cast<void>(c::gossip_shared_reject(node, key, seq, expected));
    };
    const auto others =
        c::gossip_get(node, std::nullopt, key, GOSSIP_GET_SHARED | GOSSIP_GET_FALLBACKS);
    if (!others) return others.error();
    for (const auto other : *others) {
        auto typed = convert(other);
        if (!typed) continue;
        if (other.sequence_number() != seq) reject();
        return T(std::move(*typed));
    }
    reject();
    return fallback;
}

}  // namespace detail

/// Members whose entries or records a call reads.
enum class members_of : std::uint32_t {
    present = 0,                      ///< alive or suspect
    departed_too = GOSSIP_GET_DEPARTED,  ///< also dead, left and banned
};

/// Time to live of an entry or a ban: a duration of at least 1 ms, or {} or 0 ms for no limit.
/// Programs may compare it and calculate with it as milliseconds.
class time_to_live : public milliseconds {
public:
    constexpr time_to_live() noexcept : milliseconds(0) {}
    template <class D, class = std::enable_if_t<std::is_convertible_v<D, milliseconds>>>
    constexpr time_to_live(D limit) : milliseconds(limit), is_given_(true) {}

    /// Whether no duration was given.
    constexpr bool is_unlimited() const noexcept { return !is_given_ && count() == 0; }
    /// The duration; 0 if there is none.
    constexpr milliseconds limit() const noexcept { return *this; }

private:
    bool is_given_ = false;
};

/// Options of set().
struct set_options {
    time_to_live ttl{};
    bool if_changed = false;  ///< write nothing if type and value are the same
};

/// Methods of node that write and read state. N is node.
template <class N>
class keeping {
public:
    /// Sets one of this node's entries and returns its sequence number. The value is a bytes_view,
    /// text, bool, integer, floating-point number, message, value or value_view. Reads of this node
    /// see it at once, other members soon. Never waits for the network.
    template <class V>
    result<std::uint64_t> try_set(std::string_view key, const V &content,
                                  set_options options = {}) {
        return write(detail::c::gossip_set_plain, detail::c::gossip_set_with, key,
                     detail::view_of(content), options.ttl.count(), flags_of(options));
    }
    /// Deletes one of this node's entries. GOSSIP_ERR_NOT_FOUND if there is none. Not named delete,
    /// because that is a keyword.
    result<void> try_erase(std::string_view key) {
        if (const auto erased = try_erase_seq(key); !erased) return erased.error();
        return {};
    }
    /// Like try_erase. Returns the sequence number of the deletion, for wait_held.
    result<std::uint64_t> try_erase_seq(std::string_view key) {
        return detail::c::gossip_delete_seq(self(), key);
    }
    /// Reads the entries of all members under a key, from this node's copy. No try_get call waits
    /// for the network.
    result<entries> try_get(std::string_view key, members_of which = members_of::present) const {
        return read(std::nullopt, key, static_cast<std::uint32_t>(which));
    }
    /// Reads the entry of one member.
    result<maybe_entry> try_get(std::string_view member, std::string_view key,
                                members_of which = members_of::present) const {
        return detail::as<maybe_entry>(read(member, key, static_cast<std::uint32_t>(which)));
    }
    /// Reads one of this node's own entries.
    result<maybe_entry> try_get_own(std::string_view key) const {
        return detail::as<maybe_entry>(detail::c::gossip_get_own(self(), key));
    }
    /// Reads the entries of all members whose keys begin with the prefix. An empty prefix stands
    /// for all keys except reserved ones, which begin with "cluster:" and need a prefix that begins
    /// so.
    result<entries> try_get_prefix(std::string_view prefix,
                                   members_of which = members_of::present) const {
        return read(std::nullopt, prefix, static_cast<std::uint32_t>(which) | GOSSIP_GET_PREFIX);
    }
    /// Like the other try_get_prefix, for one member.
    result<entries> try_get_prefix(std::string_view member, std::string_view prefix,
                                   members_of which = members_of::present) const {
        return read(member, prefix, static_cast<std::uint32_t>(which) | GOSSIP_GET_PREFIX);
    }

    // ---- shared values ----

    /// Writes a value that belongs to the cluster: the last writer wins, and the value stays when
    /// its writer is gone. Otherwise like try_set, but keys are of another space and have up to 246
    /// bytes. Reads, writes and deletions fail with GOSSIP_ERR_NOT_READY until the node is synced.
    template <class V>
    result<std::uint64_t> try_share(std::string_view key, const V &content, set_options how = {}) {
        return write(detail::c::gossip_share_plain, detail::c::gossip_share, key,
                     detail::view_of(content), how.ttl.count(), flags_of(how));
    }
    /// Writes a default: a shared value that loses to every real write or deletion of the key. Does
    /// nothing if the key has a value or was deleted. A node that is not synced yet accepts the
    /// default, and writes it when it is. Returns 0 unless the call has published the value.
    template <class V>
    result<std::uint64_t> try_share_default(std::string_view key, const V &content) {
        return write(detail::c::gossip_share_plain, detail::c::gossip_share, key,
                     detail::view_of(content), 0, std::uint32_t{GOSSIP_SHARE_DEFAULT});
    }
    /// Waits until the shared values that this node holds now are in its shared_file. False if the
    /// timeout passes first. GOSSIP_ERR_NO_RESOURCES if the save fails, as on a full disk;
    /// GOSSIP_ERR_BAD_SETTING if the node has no file.
    result<bool> try_wait_saved(milliseconds timeout) const {
        return detail::c::gossip_wait_saved(self(), timeout);
    }
    /// Deletes a shared value, whoever has written it. Returns a sequence number for wait_held.
    /// GOSSIP_ERR_NOT_FOUND if there is none.
    result<std::uint64_t> try_unshare(std::string_view key) {
        return detail::c::gossip_unshare(self(), key);
    }
    /// Reads a shared value. The member of the entry is its writer.
    result<maybe_entry> try_get_shared(std::string_view key) const {
        return detail::as<maybe_entry>(read(std::nullopt, key, GOSSIP_GET_SHARED));
    }
    /// Reads a shared value as the type of `fallback`: bool, an integer type, float, double, or a
    /// string, which is returned as std::string. Returns the fallback if there is no value, or if
    /// the node is not synced yet.
    ///
    /// A text counts as the boolean or number that it spells, and 0 and 1 count as booleans. A
    /// value that does not fit the type causes a warning. The call then returns the last value that
    /// it has read and that fits, or else the fallback.
    template <class V, class T = std::conditional_t<std::is_arithmetic_v<V>, V, std::string>>
    result<T> try_shared_value(std::string_view key, const V &fallback) const {
        using stored = std::conditional_t<std::is_arithmetic_v<T>, T, std::string_view>;
        const char *expected = "a string";
        if (std::is_arithmetic_v<T>) expected = "a number that fits its type";
        if (std::is_same_v<T, bool>) expected = "a boolean";
        const auto convert = [](const entry &from) { return from.template try_as<stored>(); };
        return detail::read_shared(self(), key, T(fallback), expected, convert);
    }
    /// Reads the shared values whose keys begin with the prefix, ordered by key.
    result<entries> try_get_shared_prefix(std::string_view prefix) const {
        return read(std::nullopt, prefix, GOSSIP_GET_SHARED | GOSSIP_GET_PREFIX);
    }

    // ---- merged values ----

    /// Merges the values that all present members have under a key into one. Empty if there is no
    /// result.
    result<maybe_entry> try_merged(std::string_view key, merge how) const {
        return detail::as<maybe_entry>(
            detail::c::gossip_merge(self(), key, static_cast<std::int32_t>(how)));
    }

    // ---- journals ----

    /// Appends an entry to a journal of this node, and returns its position. A journal is a list
    /// under a key, to which its member only appends. Members keep the newest `keep` entries, up to
    /// 65536; 0 stands for 1000. Each of them counts as a key of this node. A journal and an entry
    /// under the same key do not affect each other. Fails like try_set.
    template <class V>
    result<std::uint64_t> try_append(std::string_view key, const V &content,
                                     std::size_t keep = 0) {
        return write(detail::c::gossip_append_plain, detail::c::gossip_append, key,
                     detail::view_of(content), keep);
    }
    /// Reads up to `max` entries of a member's journal, oldest first, behind the position `after`:
    /// the sequence_number() of an entry, or 0 for the beginning.
    result<entries> try_read_journal(std::string_view member, std::string_view key,
                                     std::uint64_t after = 0, std::size_t max = 1000) const {
        return detail::c::gossip_journal_get(self(), member, key, after, max);
    }
    /// Deletes a journal of this node with all its entries. GOSSIP_ERR_NOT_FOUND if there is none.
    result<void> try_erase_journal(std::string_view key) {
        if (const auto erased = try_erase_journal_seq(key); !erased) return erased.error();
        return {};
    }
    /// Like try_erase_journal. Returns the sequence number of the deletion, for wait_held.
    result<std::uint64_t> try_erase_journal_seq(std::string_view key) {
        return detail::c::gossip_journal_delete_seq(self(), key);
    }

#define CLUSTER_GOSSIP_THROWING_KEEPING
#include "cluster_gossip/throwing.hpp"

private:
    static auto flags_of(set_options how) { return how.if_changed ? GOSSIP_SET_IF_CHANGED : 0; }

    /// Passes a message to the call `typed`, and any other value to the call `plain`.
    template <class P, class T, class... A>
    result<std::uint64_t> write(P plain, T typed, std::string_view key, const value_view &view,
                                A... rest) {
        if (std::holds_alternative<std::monostate>(view))
            return error(GOSSIP_ERR_INVALID_ARGUMENT,
                         "no value given: use erase to delete an entry");
        return detail::encoded(view, [&](int kind, std::string_view type_url, bytes_view data) {
            return kind == GOSSIP_VALUE_MESSAGE ? typed(self(), key, type_url, data, rest...)
                                                : plain(self(), key, kind, data, rest...);
        });
    }

    result<entries> read(const detail::c_string &of, std::string_view key, unsigned flags) const {
        return detail::c::gossip_get(self(), of, key, flags);
    }

    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
