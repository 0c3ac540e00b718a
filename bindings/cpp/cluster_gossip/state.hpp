// Cluster Gossip for C++17: entries, shared and merged values, and journals. Programs include
// cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_STATE_HPP
#define CLUSTER_GOSSIP_STATE_HPP

#include "cluster_gossip/handle.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// Members whose entries or records a call reads.
enum class members_of : std::uint32_t {
    present = 0,                      ///< alive or suspect
    departed_too = GOSSIP_GET_DEPARTED,  ///< also dead, left and banned
};

/// Time to live of an entry or a ban: a duration of at least 1 ms, or {} for no limit. For an
/// entry, 0 ms means no limit too. Programs may compare it and calculate with it as milliseconds.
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
        return set_view(key, detail::view_of(content), options, false);
    }
    /// Deletes one of this node's entries. GOSSIP_ERR_NOT_FOUND if there is none. Not named delete,
    /// because that is a keyword.
    result<void> try_erase(std::string_view key) {
        char message[GOSSIP_ERRBUF];
        return detail::outcome(
            gossip_delete_with(self(), detail::data(key), key.size(), message, sizeof message),
            message);
    }
    /// Like try_erase. Returns the sequence number of the deletion, for wait_held.
    result<std::uint64_t> try_erase_seq(std::string_view key) {
        return erase_by(gossip_delete_seq, key);
    }
    /// Reads the entries of all members under a key, from this node's copy. No try_get call waits
    /// for the network.
    result<entries> try_get(std::string_view key, members_of which = members_of::present) const {
        return read(nullptr, key, static_cast<std::uint32_t>(which));
    }
    /// Reads the entry of one member.
    result<maybe_entry> try_get(std::string_view member, std::string_view key,
                                members_of which = members_of::present) const {
        const auto id = detail::without_nul(member, "the member's id");
        if (!id) return id.error();
        auto found = read(id->c_str(), key, static_cast<std::uint32_t>(which));
        if (!found) return found.error();
        return maybe_entry(std::move(*found));
    }
    /// Reads one of this node's own entries.
    result<maybe_entry> try_get_own(std::string_view key) const {
        gossip_entries *out = nullptr;
        if (const auto status = gossip_get_own(self(), detail::data(key), key.size(), &out))
            return error(status);
        return maybe_entry(entries(out));
    }
    /// Reads the entries of all members whose keys begin with the prefix. An empty prefix stands
    /// for all keys except reserved ones, which begin with "cluster:" and need a prefix that begins
    /// so.
    result<entries> try_get_prefix(std::string_view prefix,
                                   members_of which = members_of::present) const {
        return read(nullptr, prefix, static_cast<std::uint32_t>(which) | GOSSIP_GET_PREFIX);
    }
    /// Like the other try_get_prefix, for one member.
    result<entries> try_get_prefix(std::string_view member, std::string_view prefix,
                                   members_of which = members_of::present) const {
        const auto id = detail::without_nul(member, "the member's id");
        if (!id) return id.error();
        return read(id->c_str(), prefix, static_cast<std::uint32_t>(which) | GOSSIP_GET_PREFIX);
    }

    // ---- shared values ----

    /// Writes a value that belongs to the cluster: the last writer wins, and the value stays when
    /// its writer is gone. Otherwise like try_set, but keys are of another space and have up to 246
    /// bytes. Reads, writes and deletions fail with GOSSIP_ERR_NOT_READY until the node is synced.
    template <class V>
    result<std::uint64_t> try_share(std::string_view key, const V &content, set_options how = {}) {
        return set_view(key, detail::view_of(content), how, true);
    }
    /// Writes a default: a shared value that loses to every real write or deletion of the key. Does
    /// nothing if the key has a value or was deleted. A node that is not synced yet accepts the
    /// default, and writes it when it is. Returns 0 unless the call has published the value.
    template <class V>
    result<std::uint64_t> try_share_default(std::string_view key, const V &content) {
        return set_view(key, detail::view_of(content), {}, true, GOSSIP_SHARE_DEFAULT);
    }
    /// Waits until the shared values that this node holds now are in its shared_file. False if the
    /// timeout passes first. GOSSIP_ERR_NO_RESOURCES if the save fails, as on a full disk;
    /// GOSSIP_ERR_BAD_SETTING if the node has no file.
    result<bool> try_wait_saved(milliseconds timeout) const {
        char message[GOSSIP_ERRBUF];
        const auto status =
            gossip_wait_saved(self(), detail::timeout(timeout), message, sizeof message);
        if (status == GOSSIP_OK || status == GOSSIP_ERR_TIMEOUT) return status == GOSSIP_OK;
        return error(status, message);
    }
    /// Deletes a shared value, whoever has written it. Returns a sequence number for wait_held.
    /// GOSSIP_ERR_NOT_FOUND if there is none.
    result<std::uint64_t> try_unshare(std::string_view key) {
        return erase_by(gossip_unshare, key);
    }
    /// Reads a shared value. The member of the entry is its writer.
    result<maybe_entry> try_get_shared(std::string_view key) const {
        auto found = read(nullptr, key, GOSSIP_GET_SHARED);
        if (!found) return found.error();
        return maybe_entry(std::move(*found));
    }
    /// Reads the shared values whose keys begin with the prefix, ordered by key.
    result<entries> try_get_shared_prefix(std::string_view prefix) const {
        return read(nullptr, prefix, GOSSIP_GET_SHARED | GOSSIP_GET_PREFIX);
    }

    // ---- merged values ----

    /// Merges the values that all present members have under a key into one. Empty if there is no
    /// result.
    result<maybe_entry> try_merged(std::string_view key, merge how) const {
        gossip_entries *out = nullptr;
        const auto status = gossip_merge(self(), detail::data(key), key.size(),
                                         static_cast<std::int32_t>(how), &out);
        if (status == GOSSIP_OK) return maybe_entry(entries(out));
        return detail::argument_error(status, GOSSIP_EVENTS_ENTRIES, nullptr, detail::data(key),
                                      key.size(), 0);
    }

    // ---- journals ----

    /// Appends an entry to a journal of this node, and returns its position. A journal is a list
    /// under a key, to which its member only appends. Members keep the newest `keep` entries, up to
    /// 65536; 0 stands for 1000. Each of them counts as a key of this node. A journal and an entry
    /// under the same key do not affect each other. Fails like try_set.
    template <class V>
    result<std::uint64_t> try_append(std::string_view key, const V &content,
                                     std::size_t keep = 0) {
        return append_view(key, detail::view_of(content), keep);
    }
    /// Reads up to `max` entries of a member's journal, oldest first, behind the position `after`:
    /// the sequence_number() of an entry, or 0 for the beginning.
    result<entries> try_read_journal(std::string_view member, std::string_view key,
                                     std::uint64_t after = 0, std::size_t max = 1000) const {
        const auto id = detail::without_nul(member, "the member's id");
        if (!id) return id.error();
        gossip_entries *out = nullptr;
        const auto status = gossip_journal_get(self(), id->c_str(), detail::data(key),
                                               key.size(), after, max, &out);
        if (status == GOSSIP_OK) return entries(out);
        return detail::argument_error(status, GOSSIP_EVENT_APPENDED, id->c_str(), detail::data(key),
                                      key.size(), 0);
    }
    /// Deletes a journal of this node with all its entries. GOSSIP_ERR_NOT_FOUND if there is none.
    result<void> try_erase_journal(std::string_view key) {
        char message[GOSSIP_ERRBUF];
        return detail::outcome(gossip_journal_delete(self(), detail::data(key), key.size(),
                                                     message, sizeof message),
                               message);
    }
    /// Like try_erase_journal. Returns the sequence number of the deletion, for wait_held.
    result<std::uint64_t> try_erase_journal_seq(std::string_view key) {
        return erase_by(gossip_journal_delete_seq, key);
    }

#if CLUSTER_GOSSIP_EXCEPTIONS
    template <class V>
    std::uint64_t set(std::string_view key, const V &content, set_options options = {}) {
        return try_set(key, content, options).value();
    }
    void erase(std::string_view key) { try_erase(key).value(); }
    std::uint64_t erase_seq(std::string_view key) { return try_erase_seq(key).value(); }
    entries get(std::string_view key, members_of which = members_of::present) const {
        return try_get(key, which).value();
    }
    maybe_entry get(std::string_view member, std::string_view key,
                    members_of which = members_of::present) const {
        return try_get(member, key, which).value();
    }
    maybe_entry get_own(std::string_view key) const { return try_get_own(key).value(); }
    entries get_prefix(std::string_view prefix, members_of which = members_of::present) const {
        return try_get_prefix(prefix, which).value();
    }
    entries get_prefix(std::string_view member, std::string_view prefix,
                       members_of which = members_of::present) const {
        return try_get_prefix(member, prefix, which).value();
    }
    template <class V>
    std::uint64_t append(std::string_view key, const V &content, std::size_t keep = 0) {
        return try_append(key, content, keep).value();
    }
    entries read_journal(std::string_view member, std::string_view key, std::uint64_t after = 0,
                         std::size_t max = 1000) const {
        return try_read_journal(member, key, after, max).value();
    }
    void erase_journal(std::string_view key) { try_erase_journal(key).value(); }
    std::uint64_t erase_journal_seq(std::string_view key) {
        return try_erase_journal_seq(key).value();
    }
    template <class V>
    std::uint64_t share(std::string_view key, const V &content, set_options how = {}) {
        return try_share(key, content, how).value();
    }
    template <class V>
    std::uint64_t share_default(std::string_view key, const V &content) {
        return try_share_default(key, content).value();
    }
    bool wait_saved(milliseconds timeout) const { return try_wait_saved(timeout).value(); }
    std::uint64_t unshare(std::string_view key) { return try_unshare(key).value(); }
    maybe_entry get_shared(std::string_view key) const { return try_get_shared(key).value(); }
    entries get_shared_prefix(std::string_view prefix) const {
        return try_get_shared_prefix(prefix).value();
    }
    maybe_entry merged(std::string_view key, merge how) const {
        return try_merged(key, how).value();
    }
#endif

private:
    template <class F>
    result<std::uint64_t> erase_by(F function, std::string_view key) {
        char message[GOSSIP_ERRBUF];
        std::uint64_t seq = 0;
        const auto done = detail::outcome(
            function(self(), detail::data(key), key.size(), &seq, message, sizeof message),
            message);
        if (!done) return done.error();
        return seq;
    }

    result<std::uint64_t> set_view(std::string_view key, const value_view &view,
                                   set_options options, bool is_shared, std::uint32_t flags = 0) {
        const auto put_plain = is_shared ? gossip_share_plain : gossip_set_plain;
        const auto put_typed = is_shared ? gossip_share : gossip_set_with;
        if (options.if_changed) flags |= GOSSIP_SET_IF_CHANGED;
        const std::int64_t ttl = options.ttl.limit().count();
        if (ttl < 0)
            return error(GOSSIP_ERR_INVALID_ARGUMENT,
                         "a time to live of " + std::to_string(ttl) +
                             " ms is negative: omit it for no expiry");
        std::uint64_t seq = 0;
        const auto plain = [&](std::int32_t kind, const void *data, std::size_t size, char *why) {
            return put_plain(self(), detail::data(key), key.size(), kind, data, size, ttl, flags,
                             &seq, why, GOSSIP_ERRBUF);
        };
        const auto typed = [&](const char *url, const void *data, std::size_t size, char *why) {
            return put_typed(self(), detail::data(key), key.size(), url, data, size, ttl, flags,
                             &seq, why, GOSSIP_ERRBUF);
        };
        if (const auto done = write(view, plain, typed); !done) return done.error();
        return seq;
    }

    result<std::uint64_t> append_view(std::string_view key, const value_view &view,
                                      std::size_t keep) {
        std::uint64_t position = 0;
        const auto plain = [&](std::int32_t kind, const void *data, std::size_t size, char *why) {
            return gossip_append_plain(self(), detail::data(key), key.size(), kind, data, size,
                                       keep, &position, why, GOSSIP_ERRBUF);
        };
        const auto typed = [&](const char *url, const void *data, std::size_t size, char *why) {
            return gossip_append(self(), detail::data(key), key.size(), url, data, size, keep,
                                 &position, why, GOSSIP_ERRBUF);
        };
        if (const auto done = write(view, plain, typed); !done) return done.error();
        return position;
    }

    /// Passes a value to plain(kind, data, size, errbuf) or typed(type_url, data, size, errbuf).
    template <class P, class T>
    static result<void> write(const value_view &view, P &&plain, T &&typed) {
        char message[GOSSIP_ERRBUF] = "";
        gossip_status status = GOSSIP_ERR_INVALID_ARGUMENT;
        if (const auto *raw = std::get_if<bytes_view>(&view)) {
            status = plain(GOSSIP_VALUE_BYTES, raw->data(), raw->size(), message);
        } else if (const auto *text = std::get_if<std::string_view>(&view)) {
            status = plain(GOSSIP_VALUE_TEXT, text->data(), text->size(), message);
        } else if (const auto *boolean = std::get_if<bool>(&view)) {
            const std::uint8_t one = *boolean ? 1 : 0;
            status = plain(GOSSIP_VALUE_BOOL, &one, sizeof one, message);
        } else if (const auto *integer = std::get_if<std::int64_t>(&view)) {
            status = plain(GOSSIP_VALUE_INT, integer, sizeof *integer, message);
        } else if (const auto *number = std::get_if<double>(&view)) {
            status = plain(GOSSIP_VALUE_DOUBLE, number, sizeof *number, message);
        } else if (const auto *content = std::get_if<message_view>(&view);
                   content != nullptr && content->type_url == detail::json_type) {
            const auto &json = content->data;
            status = plain(GOSSIP_VALUE_JSON, json.data(), json.size(), message);
        } else if (content != nullptr) {
            const auto type_url = detail::without_nul(content->type_url, "the type URL");
            if (!type_url) return type_url.error();
            status = typed(type_url->c_str(), content->data.data(), content->data.size(), message);
        } else {
            return error(status, "no value given: use erase to delete an entry");
        }
        return detail::outcome(status, message);
    }

    result<entries> read(const char *member, std::string_view key, std::uint32_t flags) const {
        gossip_entries *out = nullptr;
        const auto status =
            gossip_get(self(), member, detail::data(key), key.size(), flags, &out);
        if (status == GOSSIP_OK) return entries(out);
        return detail::argument_error(status, GOSSIP_EVENTS_ENTRIES, member, detail::data(key),
                                      key.size(), detail::filter_flags(flags));
    }

    gossip_node self() const noexcept { return static_cast<const N *>(this)->raw(); }
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
