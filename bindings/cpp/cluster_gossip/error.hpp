// Cluster Gossip for C++17: errors and results, and the library's tables of statuses and settings.
// Programs include cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_ERROR_HPP
#define CLUSTER_GOSSIP_ERROR_HPP

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "cluster_gossip.h"

#if defined(__cpp_exceptions) || defined(__EXCEPTIONS) || defined(_CPPUNWIND)
#define CLUSTER_GOSSIP_EXCEPTIONS 1
#else
#define CLUSTER_GOSSIP_EXCEPTIONS 0
#endif

// One program may contain files compiled with and without exceptions, and with and without
// CLUSTER_GOSSIP_DLOPEN. Their inline functions differ, so each form has its own namespace.
// Otherwise the linker would keep one version of each function for all files.
#if CLUSTER_GOSSIP_EXCEPTIONS && defined(CLUSTER_GOSSIP_DLOPEN)
#define CLUSTER_GOSSIP_FORM throwing_loaded
#elif CLUSTER_GOSSIP_EXCEPTIONS
#define CLUSTER_GOSSIP_FORM throwing_linked
#elif defined(CLUSTER_GOSSIP_DLOPEN)
#define CLUSTER_GOSSIP_FORM plain_loaded
#else
#define CLUSTER_GOSSIP_FORM plain_linked
#endif

#ifdef CLUSTER_GOSSIP_DLOPEN
#include "cluster_gossip/dlopen.hpp"
#define CLUSTER_GOSSIP_C(name) loaded_functions::name
#else
#define CLUSTER_GOSSIP_C(name) ::name
#endif

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

namespace detail {

inline const char *status_name(gossip_status status) noexcept {
#ifdef CLUSTER_GOSSIP_DLOPEN
    // Before the library is loaded the pointers are null, and only loading can have failed.
    if (gossip_status_name == nullptr) return "GOSSIP_ERR_NOT_SUPPORTED";
#endif
    return gossip_status_name(status);
}

inline const char *status_text(gossip_status status) noexcept {
#ifdef CLUSTER_GOSSIP_DLOPEN
    if (gossip_status_text == nullptr) return "the library is not loaded";
#endif
    return gossip_status_text(status);
}

inline std::string describe(gossip_status status, std::string_view message) {
    std::string text = status_name(status);
    text += ": ";
    text += message.empty() ? std::string_view(status_text(status)) : message;
    return text;
}

}  // namespace detail

/// The error of a failed call: a status, its name and a message. The throwing forms throw it, the
/// try_ forms return it in their result.
class error : public std::runtime_error {
public:
    /// Without a message, uses the meaning of the status.
    explicit error(gossip_status status, std::string_view message = {})
        : std::runtime_error(detail::describe(status, message)), status_(status) {}

    /// GOSSIP_ERR_*, never GOSSIP_OK.
    gossip_status status() const noexcept { return status_; }
    /// The name of the status, as "GOSSIP_ERR_TIMEOUT". Static.
    const char *name() const noexcept { return detail::status_name(status_); }
    /// The message without the name of the status. Valid as long as this error.
    std::string_view message() const noexcept {
        return std::string_view(what()).substr(std::string_view(name()).size() + 2);
    }
    /// True if the same call may succeed later without a change by the caller.
    bool can_retry() const noexcept {
#ifdef CLUSTER_GOSSIP_DLOPEN
        if (gossip_status_can_retry == nullptr) return false;
#endif
        return gossip_status_can_retry(status_) != 0;
    }

private:
    gossip_status status_;
};

/// The result of a call: a T or an error.
template <class T>
class [[nodiscard]] result {
public:
    result(T value) : content_(std::in_place_index<0>, std::move(value)) {}
    result(cluster_gossip::error error) : content_(std::in_place_index<1>, std::move(error)) {}

    bool ok() const noexcept { return content_.index() == 0; }
    explicit operator bool() const noexcept { return ok(); }
    /// GOSSIP_OK, or the status of the error.
    gossip_status status() const noexcept { return ok() ? GOSSIP_OK : error().status(); }
    /// Requires !ok().
    const cluster_gossip::error &error() const noexcept { return *std::get_if<1>(&content_); }

    /// Requires ok(). Moves the value out of a temporary result, so that no reference to it
    /// dangles.
    T &operator*() & noexcept { return *std::get_if<0>(&content_); }
    const T &operator*() const & noexcept { return *std::get_if<0>(&content_); }
    T operator*() && { return std::move(*std::get_if<0>(&content_)); }
    T *operator->() noexcept { return std::get_if<0>(&content_); }
    const T *operator->() const noexcept { return std::get_if<0>(&content_); }

#if CLUSTER_GOSSIP_EXCEPTIONS
    /// Returns the value, or throws the error.
    T value() && {
        if (!ok()) throw error();
        return std::move(*std::get_if<0>(&content_));
    }
    const T &value() const & {
        if (!ok()) throw error();
        return *std::get_if<0>(&content_);
    }
#endif

private:
    std::variant<T, cluster_gossip::error> content_;
};

/// The result of a call without a value: success or an error.
template <>
class [[nodiscard]] result<void> {
public:
    result() = default;
    result(cluster_gossip::error error) : error_(std::move(error)) {}

    bool ok() const noexcept { return !error_.has_value(); }
    explicit operator bool() const noexcept { return ok(); }
    gossip_status status() const noexcept { return ok() ? GOSSIP_OK : error_->status(); }
    const cluster_gossip::error &error() const noexcept { return *error_; }

#if CLUSTER_GOSSIP_EXCEPTIONS
    void value() const {
        if (error_) throw *error_;
    }
#endif

private:
    std::optional<cluster_gossip::error> error_;
};

/// A status of the library. The texts are static.
struct status_info {
    gossip_status number;
    const char *name;
    const char *text;
    bool can_retry;
};

/// A setting of the library. The texts are static.
struct setting_info {
    const char *name;
    const char *type;
    const char *unit;
    const char *default_value;
    const char *bounds;
    const char *text;
    bool live;    ///< node::reconfigure can change it
    bool secret;  ///< its value is never shown
};

namespace detail {

/// The error of the call that has just failed on this thread.
inline error last_error(gossip_status status) { return error(status, gossip_last_error(status)); }

inline result<void> outcome(gossip_status status) {
    return status == GOSSIP_OK ? result<void>() : last_error(status);
}

/// Loads the library if necessary, and checks that its interface version is that of this header.
inline result<void> ready() {
#ifdef CLUSTER_GOSSIP_DLOPEN
    std::string problem;
    if (!loading::load_once(nullptr, problem))
        return cluster_gossip::error(GOSSIP_ERR_NOT_SUPPORTED, problem);
#endif
    const auto found = gossip_abi_version();
    if (found == GOSSIP_ABI_VERSION) return {};
    return cluster_gossip::error(GOSSIP_ERR_NOT_SUPPORTED, "the library has ABI version " +
                                                               std::to_string(found) +
                                                               ", this program was compiled for " +
                                                               std::to_string(GOSSIP_ABI_VERSION));
}

}  // namespace detail

/// Version of the loaded library, as "1.2.3". With CLUSTER_GOSSIP_DLOPEN, call load() before this
/// and the functions below.
inline std::string_view version() noexcept { return gossip_version(); }
inline std::uint32_t abi_version() noexcept { return gossip_abi_version(); }

/// All statuses, GOSSIP_OK included.
inline std::vector<status_info> statuses() {
    std::vector<status_info> all;
    for (std::size_t i = 0; i < gossip_status_count(); ++i) {
        const auto number = gossip_status_at(i);
        all.push_back({number, gossip_status_name(number), gossip_status_text(number),
                       gossip_status_can_retry(number) != 0});
    }
    return all;
}

/// All settings.
inline std::vector<setting_info> settings() {
    std::vector<setting_info> all;
    for (std::size_t i = 0; i < gossip_setting_count(); ++i) {
        const auto flags = gossip_setting_flags(i);
        all.push_back({gossip_setting_name(i), gossip_setting_type(i), gossip_setting_unit(i),
                       gossip_setting_default(i), gossip_setting_bounds(i), gossip_setting_text(i),
                       (flags & GOSSIP_SETTING_LIVE) != 0, (flags & GOSSIP_SETTING_SECRET) != 0});
    }
    return all;
}

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
