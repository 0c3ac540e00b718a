// Cluster Gossip for C++17: lists of entries, members and events. Programs include
// cluster_gossip.hpp, not this file.
//
// A list (entries, members, events) owns its data and stays valid after its node is closed. An
// entry, member or event of a list, and every std::string_view of it, is valid as long as the list.
// An item taken from a temporary list, as in `auto first = node.owners(key)[0]`, keeps that list
// alive. Several threads may read one list at once.
#ifndef CLUSTER_GOSSIP_LISTS_HPP
#define CLUSTER_GOSSIP_LISTS_HPP

#include <chrono>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cluster_gossip/objects.hpp"
#include "cluster_gossip/value.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

constexpr event_kind operator|(event_kind a, event_kind b) noexcept {
    return static_cast<event_kind>(static_cast<std::uint32_t>(a) | static_cast<std::uint32_t>(b));
}
/// True if the mask contains the kind.
constexpr bool contains(event_kind mask, event_kind kind) noexcept {
    return (static_cast<std::uint32_t>(mask) & static_cast<std::uint32_t>(kind)) != 0;
}

namespace detail {

/// Keeps a temporary list alive for an item of it. Empty for the items of a named list.
using list_owner = std::shared_ptr<const void>;

template <class Accessor, class... A>
std::string_view text(Accessor read, A... arguments) noexcept {
    std::size_t length = 0;
    const auto *data = reinterpret_cast<const char *>(read(arguments..., &length));
    return data == nullptr ? std::string_view() : std::string_view(data, length);
}

}  // namespace detail

/// A view of one entry. Valid as long as its list or event.
class entry {
public:
    explicit entry(const gossip_entry *raw, detail::list_owner owner = {}) noexcept
        : raw_(raw), owner_(std::move(owner)) {}

    std::string_view member() const noexcept { return detail::text(gossip_entry_member, raw_); }
    std::string_view key() const noexcept { return detail::text(gossip_entry_key, raw_); }
    std::string_view type_url() const noexcept { return detail::text(gossip_entry_type_url, raw_); }
    /// The encoded value, for every kind; for plain values, their protobuf encoding.
    bytes_view data() const noexcept { return bytes_view(detail::text(gossip_entry_value, raw_)); }
    value_kind kind() const noexcept {
        return static_cast<value_kind>(gossip_entry_value_kind(raw_));
    }

    /// The value as text. Empty if it is of another kind, as in the three functions below.
    std::optional<std::string_view> text() const noexcept {
        const auto found = detail::text(gossip_entry_text, raw_);
        return found.data() == nullptr ? std::nullopt : std::optional(found);
    }
    /// The text of a JSON value, for any parser.
    std::optional<std::string_view> json() const noexcept {
        if (kind() != value_kind::json) return std::nullopt;
        return data().chars();
    }
    std::optional<bool> boolean() const noexcept {
        std::int32_t out = 0;
        if (gossip_entry_bool(raw_, &out) != GOSSIP_OK) return std::nullopt;
        return out != 0;
    }
    /// The value as a number without decimals. Members may write 1 and 0.7 under one key, so both
    /// functions read numbers of either kind, if no digit is lost.
    std::optional<std::int64_t> integer() const noexcept {
        std::int64_t out = 0;
        if (gossip_entry_int(raw_, &out) != GOSSIP_OK) return std::nullopt;
        return out;
    }
    std::optional<double> number() const noexcept {
        double out = 0;
        if (gossip_entry_double(raw_, &out) != GOSSIP_OK) return std::nullopt;
        return out;
    }
    /// Reads the value as a T: bool, std::string_view, float, double, or an integer type. A number
    /// can be read as each of these types that holds it exactly, and a double as the nearest float.
    /// GOSSIP_ERR_WRONG_TYPE for other values; the error names the value.
    template <class T>
    result<T> try_as() const {
        if constexpr (std::is_same_v<T, bool>) {
            if (const auto found = boolean()) return *found;
        } else if constexpr (std::is_integral_v<T>) {
            if (const auto found = integer(); found && detail::fits<T>(*found))
                return static_cast<T>(*found);
            if constexpr (std::is_unsigned_v<T> && sizeof(T) == sizeof(std::uint64_t))
                if (const auto found = number(); found && *found >= 0x1p63 && *found < 0x1p64)
                    return static_cast<T>(*found);
        } else if constexpr (std::is_same_v<T, double>) {
            if (const auto found = number()) return *found;
        } else if constexpr (std::is_same_v<T, float>) {
            const auto found = number();
            if (found && detail::fits_float(*found, kind() == value_kind::number))
                return static_cast<float>(*found);
        } else {
            static_assert(std::is_same_v<T, std::string_view>,
                          "the requested type must be bool, text, float, double or an integer");
            if (const auto found = text()) return *found;
        }
        return error(GOSSIP_ERR_WRONG_TYPE, "the entry \"" + std::string(key()) + "\" holds " +
                                                detail::shown(value()) +
                                                ", which the requested type cannot hold");
    }
#if CLUSTER_GOSSIP_EXCEPTIONS
    template <class T>
    T as() const { return try_as<T>().value(); }
#endif

    /// The value in the C++ type of its kind. JSON is a message of the type "application/json".
    value_view value() const noexcept {
        using namespace std;
        switch (kind()) {
            case value_kind::none: return monostate{};
            case value_kind::bytes: return data();
            case value_kind::text: return text().value_or(string_view());
            case value_kind::boolean:
                return value_view(in_place_type<bool>, boolean().value_or(false));
            case value_kind::integer:
                return value_view(in_place_type<int64_t>, integer().value_or(0));
            case value_kind::number:
                return value_view(in_place_type<double>, number().value_or(0.0));
            case value_kind::json:
            case value_kind::message: break;
        }
        return message_view{type_url(), data()};
    }

    /// Starts at 1 in each life of the owner and grows with each set and delete. For an entry of a
    /// journal, its position.
    std::uint64_t sequence_number() const noexcept { return gossip_entry_seq(raw_); }
    /// Whether entries before this one are missing, because they have left their journal or never
    /// arrived.
    bool gap() const noexcept { return gossip_entry_gap(raw_) != 0; }
    std::uint64_t generation() const noexcept { return gossip_entry_generation(raw_); }
    /// Time between the arrival of the entry at this node (or its set) and the read.
    std::chrono::milliseconds age() const noexcept {
        return std::chrono::milliseconds(gossip_entry_age_ms(raw_));
    }
    member_status status() const noexcept {
        return static_cast<member_status>(gossip_entry_member_status(raw_));
    }

    const gossip_entry *raw() const noexcept { return raw_; }
    /// Allows `use(&*node.get_own(key))`. Valid until the end of the expression.
    const entry *operator&() const && noexcept { return this; }

private:
    const gossip_entry *raw_;
    detail::list_owner owner_;
};

/// A view of one member. Valid as long as its list or event.
class member {
public:
    explicit member(const gossip_member *raw, detail::list_owner owner = {}) noexcept
        : raw_(raw), owner_(std::move(owner)) {}

    std::string_view id() const noexcept { return detail::text(gossip_member_id, raw_); }
    /// The name for people, as "db1/4242" (setting name). Not unique, and may be empty.
    std::string_view name() const noexcept { return detail::text(gossip_member_name, raw_); }
    std::uint64_t generation() const noexcept { return gossip_member_generation(raw_); }
    /// The address at which other members reach it, as "10.0.0.7:4711" or "[::1]:4711".
    std::string_view address() const noexcept { return detail::text(gossip_member_address, raw_); }
    member_status status() const noexcept {
        return static_cast<member_status>(gossip_member_status(raw_));
    }
    bool is_self() const noexcept { return gossip_member_is_self(raw_) != 0; }
    /// Time for which this node had seen the member with its status when it was read.
    std::chrono::milliseconds status_age() const noexcept {
        return std::chrono::milliseconds(gossip_member_status_age_ms(raw_));
    }
    /// Smoothed round-trip time to the member. Empty if none was measured.
    std::optional<std::chrono::microseconds> round_trip() const noexcept {
        const auto us = gossip_member_rtt_us(raw_);
        if (us < 0) return std::nullopt;
        return std::chrono::microseconds(us);
    }
    std::vector<std::pair<std::string_view, std::string_view>> tags() const {
        std::vector<std::pair<std::string_view, std::string_view>> all;
        for (std::size_t i = 0; i < gossip_member_tag_count(raw_); ++i)
            all.emplace_back(tag_name(i), tag_value(i));
        return all;
    }
    /// Value of the tag with this name. Empty if there is none.
    std::optional<std::string_view> tag(std::string_view name) const noexcept {
        for (std::size_t i = 0; i < gossip_member_tag_count(raw_); ++i)
            if (tag_name(i) == name) return tag_value(i);
        return std::nullopt;
    }

    const gossip_member *raw() const noexcept { return raw_; }
    /// Allows `use(&*node.leader(name))`. Valid until the end of the expression.
    const member *operator&() const && noexcept { return this; }

private:
    std::string_view tag_name(std::size_t index) const noexcept {
        return detail::text(gossip_member_tag_name, raw_, index);
    }
    std::string_view tag_value(std::size_t index) const noexcept {
        return detail::text(gossip_member_tag_value, raw_, index);
    }

    const gossip_member *raw_;
    detail::list_owner owner_;
};

/// A view of one event. Valid as long as its list; in a callback, until the callback returns.
class event {
public:
    explicit event(const gossip_event *raw, detail::list_owner owner = {}) noexcept
        : raw_(raw), owner_(std::move(owner)) {}

    event_kind kind() const noexcept { return static_cast<event_kind>(gossip_event_kind(raw_)); }
    /// The tag given to node::subscribe with a queue; in a callback, subscription_number().
    std::uint64_t tag() const noexcept { return gossip_event_tag(raw_); }
    /// Equals node::id_number() of the node from which the event comes.
    std::uint64_t node_number() const noexcept { return gossip_event_node(raw_); }
    std::uint64_t subscription_number() const noexcept { return gossip_event_sub(raw_); }
    /// Number of changes that the event stands for, at least 1.
    std::uint64_t conflated() const noexcept { return gossip_event_conflated(raw_); }
    /// The code, for the kinds of event that have one; otherwise 0.
    ///
    /// - entry_changed and entry_deleted of a view: a view_change
    /// - node_state: a node_state
    /// - warning: a status
    /// - log: GOSSIP_LOG_*
    /// - topology: the number of members
    /// - consensus: a consensus_change
    /// - closed: GOSSIP_ERR_LEFT, GOSSIP_ERR_FAILED or GOSSIP_ERR_CLOSED
    std::int32_t code() const noexcept { return gossip_event_code(raw_); }
    /// What has happened to the entry, in a view's events of entries; otherwise empty.
    std::optional<view_change> view() const noexcept {
        if (code() == 0 || !contains(event_kind::entry_changed | event_kind::entry_deleted, kind()))
            return std::nullopt;
        return static_cast<view_change>(code());
    }
    /// The event in words, for node_state, warning, log, entry_refused and closed. For topology 16
    /// hex digits, the same at every member that sees the same members. Otherwise empty.
    std::string_view text() const noexcept { return detail::text(gossip_event_text, raw_); }
    /// For log and warning the part of the library that writes, for entry_refused the key;
    /// otherwise empty.
    std::string_view target() const noexcept { return detail::text(gossip_event_target, raw_); }
    /// The entry. Empty if the kind has none.
    std::optional<cluster_gossip::entry> entry() const noexcept {
        const auto *raw = gossip_event_entry(raw_);
        if (raw == nullptr) return std::nullopt;
        return cluster_gossip::entry(raw, owner_);
    }
    std::optional<cluster_gossip::member> member() const noexcept {
        const auto *raw = gossip_event_member(raw_);
        if (raw == nullptr) return std::nullopt;
        return cluster_gossip::member(raw, owner_);
    }

    const gossip_event *raw() const noexcept { return raw_; }

private:
    const gossip_event *raw_;
    detail::list_owner owner_;
};

namespace detail {

/// Owns a list of the C interface. C is one of the structs in objects.hpp.
template <class C>
class list {
public:
    using value_type = typename C::view;

    class iterator {
    public:
        using iterator_category = std::input_iterator_tag;
        using value_type = typename C::view;
        using difference_type = std::ptrdiff_t;
        using pointer = void;
        using reference = value_type;

        /// Not part of any list. Ranges of C++20 need it.
        iterator() noexcept = default;
        iterator(const typename C::list *raw, std::size_t index, list_owner owner = {}) noexcept
            : raw_(raw), index_(index), owner_(std::move(owner)) {}
        value_type operator*() const noexcept { return value_type(C::at(raw_, index_), owner_); }
        iterator &operator++() noexcept {
            ++index_;
            return *this;
        }
        iterator operator++(int) noexcept {
            auto before = *this;
            ++index_;
            return before;
        }
        bool operator==(const iterator &other) const noexcept { return index_ == other.index_; }
        bool operator!=(const iterator &other) const noexcept { return index_ != other.index_; }

    private:
        const typename C::list *raw_ = nullptr;
        std::size_t index_ = 0;
        list_owner owner_;
    };

    list() noexcept = default;
    /// Takes ownership of the list.
    explicit list(typename C::list *raw) noexcept : raw_(raw) {}

    std::size_t size() const noexcept { return raw() ? C::len(raw()) : 0; }
    bool empty() const noexcept { return size() == 0; }
    iterator begin() const noexcept { return {raw(), 0}; }
    iterator end() const noexcept { return {raw(), size()}; }
    /// Requires index < size().
    value_type operator[](std::size_t index) const noexcept { return *iterator(raw(), index); }
    // Templates, because C++17 cannot otherwise overload a method that has no ref-qualifier.
    template <class = void>
    value_type operator[](std::size_t index) && { return *owning_iterator(index); }
    template <class = void>
    iterator begin() && { return owning_iterator(0); }
    /// The whole list as packed bytes; docs/protocol/packed.md has the format. Valid as long as the
    /// list.
    bytes_view packed() const noexcept {
        return raw() ? bytes_view(text(C::packed, raw())) : bytes_view();
    }
    const typename C::list *raw() const noexcept { return raw_ ? raw_.get() : shared_.get(); }

private:
    /// Sharing costs an allocation, so a list is shared only when an item may outlive it.
    iterator owning_iterator(std::size_t index) {
        if (raw_) shared_ = std::move(raw_);
        return {raw(), index, shared_};
    }

    owned<typename C::list> raw_;
    std::shared_ptr<typename C::list> shared_;
};

}  // namespace detail

using entries = detail::list<detail::entries_of_c>;
using members = detail::list<detail::members_of_c>;
using events = detail::list<detail::events_of_c>;

/// One entry with the list that owns it, or none:
///
///     if (auto e = node.get_own("key")) use(e->text());
class maybe_entry {
public:
    explicit maybe_entry(entries found) noexcept
        : list_(std::move(found)), first_(list_.empty() ? nullptr : list_[0].raw()) {}
    /// Leaves `other` without a value.
    maybe_entry(maybe_entry &&other) noexcept
        : list_(std::move(other.list_)), first_(std::exchange(other.first_, entry(nullptr))) {}
    maybe_entry &operator=(maybe_entry &&other) noexcept {
        list_ = std::move(other.list_);
        first_ = std::exchange(other.first_, entry(nullptr));
        return *this;
    }

    bool has_value() const noexcept { return first_.raw() != nullptr; }
    explicit operator bool() const noexcept { return has_value(); }
    /// Requires has_value(). Valid as long as this object.
    const entry &operator*() const noexcept { return first_; }
    template <class = void>
    entry operator*() && { return std::move(list_)[0]; }
    const entry *operator->() const noexcept { return &first_; }

private:
    entries list_;
    entry first_;
};

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
