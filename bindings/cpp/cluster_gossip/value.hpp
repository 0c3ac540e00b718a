// Cluster Gossip for C++17: the types of values. Programs include cluster_gossip.hpp, not this
// file.
#ifndef CLUSTER_GOSSIP_VALUE_HPP
#define CLUSTER_GOSSIP_VALUE_HPP

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "cluster_gossip/enums.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

using bytes = std::vector<std::uint8_t>;

/// A view of bytes that it does not own. C++17 has no std::span.
class bytes_view {
public:
    constexpr bytes_view() noexcept = default;
    bytes_view(const void *data, std::size_t size) noexcept
        : data_(static_cast<const std::uint8_t *>(data)), size_(size) {}
    bytes_view(const bytes &owned) noexcept : data_(owned.data()), size_(owned.size()) {}
    bytes_view(const std::vector<std::byte> &owned) noexcept
        : bytes_view(owned.data(), owned.size()) {}
    /// Explicit, because a string as a value is a text.
    explicit bytes_view(std::string_view text) noexcept : bytes_view(text.data(), text.size()) {}

    const std::uint8_t *data() const noexcept { return data_; }
    std::size_t size() const noexcept { return size_; }
    bool empty() const noexcept { return size_ == 0; }
    const std::uint8_t *begin() const noexcept { return data_; }
    const std::uint8_t *end() const noexcept { return data_ + size_; }
    std::uint8_t operator[](std::size_t index) const noexcept { return data_[index]; }
    std::string_view chars() const noexcept {
        return {reinterpret_cast<const char *>(data_), size_};
    }
    bytes copy() const { return bytes(begin(), end()); }

    friend bool operator==(bytes_view a, bytes_view b) noexcept { return a.chars() == b.chars(); }
    friend bool operator!=(bytes_view a, bytes_view b) noexcept { return !(a == b); }

private:
    const std::uint8_t *data_ = nullptr;
    std::size_t size_ = 0;
};

/// A value with a type URL, such as a protobuf message.
struct message {
    std::string type_url;
    bytes data;
    friend bool operator==(const message &a, const message &b) {
        return a.type_url == b.type_url && a.data == b.data;
    }
    friend bool operator!=(const message &a, const message &b) { return !(a == b); }
};

/// A structured value, as JSON text. Other languages read it as their own maps and lists.
///
///     node.set("limits", json{R"({"cpu": 4})"});
struct json {
    std::string text;
};

struct message_view {
    std::string_view type_url;
    bytes_view data;
    friend bool operator==(message_view a, message_view b) noexcept {
        return a.type_url == b.type_url && a.data == b.data;
    }
    friend bool operator!=(message_view a, message_view b) noexcept { return !(a == b); }
};

/// The value of an entry: none (deleted), bytes, text, bool, integer, double or message.
using value = std::variant<std::monostate, bytes, std::string, bool, std::int64_t, double, message>;
/// A view of a value. Valid as long as the object from which it was read.
using value_view = std::variant<std::monostate, bytes_view, std::string_view, bool, std::int64_t,
                                double, message_view>;

namespace detail {

/// The type URL of JSON texts.
inline constexpr std::string_view json_type = "application/json";

struct to_view {
    value_view operator()(std::monostate) const noexcept { return std::monostate{}; }
    value_view operator()(const bytes &v) const noexcept { return bytes_view(v); }
    value_view operator()(const std::string &v) const noexcept { return std::string_view(v); }
    value_view operator()(bool v) const noexcept { return value_view(std::in_place_type<bool>, v); }
    value_view operator()(std::int64_t v) const noexcept {
        return value_view(std::in_place_type<std::int64_t>, v);
    }
    value_view operator()(double v) const noexcept {
        return value_view(std::in_place_type<double>, v);
    }
    value_view operator()(const message &v) const noexcept {
        return message_view{v.type_url, bytes_view(v.data)};
    }
};

struct to_owned {
    value operator()(std::monostate) const { return std::monostate{}; }
    value operator()(bytes_view v) const { return v.copy(); }
    value operator()(std::string_view v) const { return std::string(v); }
    value operator()(bool v) const { return value(std::in_place_type<bool>, v); }
    value operator()(std::int64_t v) const { return value(std::in_place_type<std::int64_t>, v); }
    value operator()(double v) const { return value(std::in_place_type<double>, v); }
    value operator()(message_view v) const {
        return message{std::string(v.type_url), v.data.copy()};
    }
};

/// Whether an integer type can hold a number.
template <class T>
constexpr bool fits(std::int64_t number) noexcept {
    return (std::is_signed_v<T> || number >= 0) &&
           static_cast<std::int64_t>(static_cast<T>(number)) == number;
}

/// Whether a float can hold a number: exactly, or rounded if the number is within its range.
inline bool fits_float(double number, bool may_round) noexcept {
    if (!std::isfinite(number)) return true;
    if (std::fabs(number) > static_cast<double>((std::numeric_limits<float>::max)())) return false;
    const auto rounded = static_cast<double>(static_cast<float>(number));
    const auto is_zero = [](double of) { return std::fpclassify(of) == FP_ZERO; };
    return is_zero(rounded - number) || (may_round && !is_zero(rounded));
}

/// The value in words, for errors.
struct to_words {
    std::string operator()(std::monostate) const { return "no value"; }
    std::string operator()(bytes_view v) const { return std::to_string(v.size()) + " bytes"; }
    std::string operator()(std::string_view v) const {
        return "the text \"" + std::string(v.substr(0, 100)) + "\"";
    }
    std::string operator()(bool v) const { return v ? "true" : "false"; }
    std::string operator()(std::int64_t v) const { return "the number " + std::to_string(v); }
    std::string operator()(double v) const {
        char digits[32];
        std::snprintf(digits, sizeof digits, "%.17g", v);
        return std::string("the number ") + digits;
    }
    std::string operator()(message_view v) const {
        return "a message of type " + std::string(v.type_url);
    }
};
inline std::string shown(const value_view &v) { return std::visit(to_words{}, v); }

/// Whether a type stands for a character. As numbers they surprise: 'x' would be 120.
template <class V>
inline constexpr bool is_character = std::is_same_v<V, char> || std::is_same_v<V, wchar_t> ||
#ifdef __cpp_char8_t
                                     std::is_same_v<V, char8_t> ||
#endif
                                     std::is_same_v<V, char16_t> || std::is_same_v<V, char32_t>;

/// Makes a view, with a kind that depends only on the C++ type. The conversion of std::variant
/// would turn a string literal into true before C++20. A null pointer gives no value.
template <class V>
value_view view_of(const V &v) {
    static_assert(!std::is_null_pointer_v<V>, "no value given: use erase to delete an entry");
    static_assert(!is_character<V>,
                  "a character is neither text nor a number: use a string, or cast it to int");
    if constexpr (std::is_same_v<V, value_view>) {
        return v;
    } else if constexpr (std::is_same_v<V, value>) {
        return std::visit(to_view{}, v);
    } else if constexpr (std::is_same_v<V, bool>) {
        return to_view{}(v);
    } else if constexpr (std::is_integral_v<V>) {
        static_assert(sizeof(V) < sizeof(std::int64_t) || std::is_signed_v<V>,
                      "an unsigned 64-bit number may not fit: cast it to std::int64_t");
        return to_view{}(static_cast<std::int64_t>(v));
    } else if constexpr (std::is_floating_point_v<V>) {
        return to_view{}(static_cast<double>(v));
    } else if constexpr (std::is_pointer_v<V> && std::is_convertible_v<V, const char *>) {
        return v == nullptr ? value_view() : value_view(std::string_view(v));
    } else if constexpr (std::is_convertible_v<const V &, std::string_view>) {
        return std::string_view(v);
    } else if constexpr (std::is_same_v<V, message>) {
        return to_view{}(v);
    } else if constexpr (std::is_same_v<V, message_view>) {
        return v;
    } else if constexpr (std::is_same_v<V, json>) {
        return message_view{json_type, bytes_view(std::string_view(v.text))};
    } else {
        static_assert(
            std::is_convertible_v<const V &, bytes_view>,
            "the value must be bytes, text, bool, a number, json or a message");
        return bytes_view(v);
    }
}

/// Calls use(kind, type URL, bytes) with a value in the form that the C API takes.
template <class F>
auto encoded(const value_view &view, F use) {
    auto plain = [&](int kind, bytes_view data) { return use(kind, std::string_view(""), data); };
    if (auto *v = std::get_if<bytes_view>(&view)) return plain(GOSSIP_VALUE_BYTES, *v);
    if (auto *v = std::get_if<std::string_view>(&view))
        return plain(GOSSIP_VALUE_TEXT, bytes_view(*v));
    if (auto *v = std::get_if<bool>(&view)) return plain(GOSSIP_VALUE_BOOL, {v, sizeof *v});
    if (auto *v = std::get_if<std::int64_t>(&view)) return plain(GOSSIP_VALUE_INT, {v, sizeof *v});
    if (auto *v = std::get_if<double>(&view)) return plain(GOSSIP_VALUE_DOUBLE, {v, sizeof *v});
    if (auto *v = std::get_if<message_view>(&view))
        return v->type_url == json_type ? plain(GOSSIP_VALUE_JSON, v->data)
                                        : use(GOSSIP_VALUE_MESSAGE, v->type_url, v->data);
    return plain(GOSSIP_VALUE_NONE, {});
}

}  // namespace detail

/// Copies the value, so that it stays valid without the object from which the view was read.
inline value copy(const value_view &view) { return std::visit(detail::to_owned{}, view); }

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
