// Cluster Gossip for C++17: parts that the classes for ids of the C interface share. Programs
// include cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_HANDLE_HPP
#define CLUSTER_GOSSIP_HANDLE_HPP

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

/// Pointer to a key. Never NULL, because NULL stands for any key in the C interface.
inline const char *data(std::string_view text) noexcept {
    return text.data() == nullptr ? "" : text.data();
}

/// Converts a count for the C interface, where a negative one would become a huge number.
inline result<std::size_t> not_negative(std::int64_t number, const char *what) {
    if (fits<std::size_t>(number)) return static_cast<std::size_t>(number);
    return cluster_gossip::error(GOSSIP_ERR_INVALID_ARGUMENT,
                                 what + (" is " + std::to_string(number)) + "; make it positive");
}

/// Copies the bytes into a string and frees them.
inline std::string take_text(gossip_bytes *raw) {
    const std::unique_ptr<gossip_bytes, void (*)(gossip_bytes *)> bytes(
        raw, [](gossip_bytes *it) { gossip_bytes_free(it); });
    std::size_t length = 0;
    const auto *data = gossip_bytes_data(raw, &length);
    return std::string(reinterpret_cast<const char *>(data), length);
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

/// The flags of a subscription that selects what gossip_get reads with these flags.
constexpr std::uint32_t filter_flags(std::uint32_t of_get) noexcept {
    return ((of_get & GOSSIP_GET_PREFIX) != 0 ? GOSSIP_SUB_PREFIX : 0) |
           ((of_get & GOSSIP_GET_SHARED) != 0 ? GOSSIP_SUB_SHARED : 0);
}

/// The error of a call without an errbuf. Names the argument that is wrong.
inline error argument_error(gossip_status status, std::uint32_t what, const char *member,
                            const char *key, std::size_t size, std::uint32_t flags) {
    char message[GOSSIP_ERRBUF];
    const auto found =
        gossip_filter_check(what, member, key, size, flags, message, sizeof message);
    return cluster_gossip::error(status, found == status ? message : "");
}

}  // namespace detail

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
