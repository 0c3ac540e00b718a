// Cluster Gossip for C++17: parts that the classes for ids of the C interface share. Programs
// include cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_HANDLE_HPP
#define CLUSTER_GOSSIP_HANDLE_HPP

#include <tuple>

#include "cluster_gossip/error.hpp"
#include "cluster_gossip/lists.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

using milliseconds = std::chrono::milliseconds;

/// Timeout without a limit: the call waits until it succeeds or its object is closed.
inline constexpr milliseconds forever = milliseconds::max();

namespace detail {

/// Converts a timeout for the C interface. Those above INT32_MAX ms (24 days) wait for ever.
/// Negative ones do not wait: a deadline that is over gives them.
inline std::int32_t timeout(milliseconds wanted) noexcept {
    if (wanted.count() > INT32_MAX) return -1;
    return wanted.count() < 0 ? 0 : static_cast<std::int32_t>(wanted.count());
}

/// Whether a wait has ended without a result. `why`, unless null, receives the explanation.
inline bool has_timed_out(gossip_status status, std::string *why) {
    if (why != nullptr) *why = status == GOSSIP_OK ? "" : gossip_last_error(status);
    return status == GOSSIP_ERR_TIMEOUT || status == GOSSIP_ERR_INTERRUPTED;
}

/// Pointer to a key. Never NULL, because NULL stands for any key in the C interface.
inline const char *data(std::string_view text) noexcept { return text.empty() ? "" : text.data(); }
inline const char *data(bytes_view raw) noexcept { return data(raw.chars()); }
template <class T>
const char *data(std::optional<T> given) noexcept { return given ? data(*given) : nullptr; }
template <class T>
std::size_t length(T given) noexcept { return given.size(); }
template <class T>
std::size_t length(std::optional<T> given) noexcept { return given ? given->size() : 0; }

/// A NUL-terminated argument, or NULL. It must not contain a NUL, at which C would cut it.
struct c_string {
    std::optional<std::string> copy;
    template <class T>
    c_string(const T &given) : copy(given) {}
    bool is_valid() const noexcept { return !copy || copy->find('\0') == std::string::npos; }
    const char *get() const noexcept { return copy ? copy->c_str() : nullptr; }
    error refusal(const std::string &what) const {
        return error(GOSSIP_ERR_INVALID_ARGUMENT, what + " contains a zero byte");
    }
};

/// A count or duration argument. It must fit the C type T, in which it would wrap around.
template <class T>
struct c_number {
    std::int64_t number;
    bool is_exact;
    template <class U>
    c_number(U given) : number(static_cast<std::int64_t>(given)), is_exact(std::is_same_v<T, U>) {}
    bool is_valid() const noexcept { return is_exact || fits<T>(number); }
    T get() const noexcept { return static_cast<T>(number); }
    error refusal(const std::string &what) const {
        return error(GOSSIP_ERR_INVALID_ARGUMENT,
                     what + " is " + std::to_string(number) + ", which is out of range");
    }
};

/// Copies the bytes into a string and frees them.
inline std::string take_text(gossip_bytes *raw) {
    return std::string(text(gossip_bytes_data, owned<gossip_bytes>(raw).get()));
}

/// Applies a function to the value of a result, or passes its error on.
template <class T, class F>
auto then(result<T> &&from, F convert) -> result<decltype(convert(std::move(*from)))> {
    if (!from) return from.error();
    return convert(std::move(*from));
}

/// Constructs a T from the value of a result, or passes its error on.
template <class T, class U>
result<T> as(result<U> &&from) {
    if (!from) return from.error();
    return T(std::move(*from));
}

/// Holds an id of the C interface; 0 after a move.
template <class Raw>
class id {
public:
    explicit id(Raw raw) noexcept : raw_(raw) {}
    id(id &&other) noexcept : raw_(std::exchange(other.raw_, Raw{0})) {}
    Raw get() const noexcept { return raw_; }
    void swap(id &other) noexcept { std::swap(raw_, other.raw_); }

private:
    Raw raw_;
};

}  // namespace detail

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
