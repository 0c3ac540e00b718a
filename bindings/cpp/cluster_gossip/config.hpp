// Cluster Gossip for C++17: configurations. Programs include cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_CONFIG_HPP
#define CLUSTER_GOSSIP_CONFIG_HPP

#include "cluster_gossip/calls.hpp"
#include "cluster_gossip/settings.hpp"

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

/// The settings for node::open. Each is checked when it is set. Settings are checked against each
/// other when a node is opened.
///
///     auto settings = cluster_gossip::config::create();
///     settings.cluster("shop").seeds({"10.0.0.1:4711"}).leave_timeout(500ms);
///
/// try_set and set take every setting by its name, also those of a newer library.
class config : public detail::typed_settings<config> {
public:
    /// Makes a configuration with all settings at their defaults.
    static result<config> try_create() {
        return detail::as<config>(detail::c::gossip_config_new());
    }
    config(config &&) noexcept = default;
    config &operator=(config &&other) noexcept {
        config(std::move(other)).id_.swap(id_);
        return *this;
    }
    ~config() { gossip_config_free(id_.get()); }

    /// Sets a setting. A failure changes nothing. GOSSIP_ERR_UNKNOWN_SETTING,
    /// GOSSIP_ERR_BAD_SETTING.
    result<void> try_set(std::string_view name, std::string_view text) {
        return detail::c::gossip_config_set(raw(), name, text);
    }
    /// Reads the value of a setting; "(secret)" for a secret that is set.
    /// GOSSIP_ERR_UNKNOWN_SETTING.
    result<std::string> try_get(std::string_view name) const {
        return detail::c::gossip_config_get(raw(), name);
    }

#define CLUSTER_GOSSIP_THROWING_CONFIG
#include "cluster_gossip/throwing.hpp"

    /// Lays the settings of a file over the present ones. A failure changes nothing, and its
    /// message names the file and the line.
    result<void> try_read_file(std::string_view path) {
        return detail::c::gossip_config_read_file(raw(), path);
    }
    /// Like try_read_file, for a TOML, YAML, JSON or .env file. `section` is a dotted path such as
    /// "tool.gossip". `format` is "toml", "yaml", "json" or "dotenv"; by default the name decides.
    result<void> try_load(std::string_view path, std::string_view section = {},
                          std::string_view format = {}) {
        return detail::c::gossip_config_load(raw(), path, section, format);
    }
    /// Like try_read_file, for the variables CLUSTER_GOSSIP_* of the process.
    result<void> try_read_env() {
        return detail::outcome(gossip_config_read_env(raw(), nullptr, 0, nullptr, 0));
    }
    /// Like try_read_file, for a text in the form of such a file.
    result<void> try_read_text(std::string_view settings) {
        return detail::c::gossip_config_read_text(raw(), settings);
    }

#if CLUSTER_GOSSIP_EXCEPTIONS
    // These can be chained.
    config &read_file(std::string_view path) { return try_read_file(path).value(), *this; }
    config &load(std::string_view path, std::string_view section = {},
                 std::string_view format = {}) {
        return try_load(path, section, format).value(), *this;
    }
    config &read_env() { return try_read_env().value(), *this; }
    config &read_text(std::string_view settings) { return try_read_text(settings).value(), *this; }
#endif

    gossip_config raw() const noexcept { return id_.get(); }

private:
    template <class T, class U>
    friend result<T> detail::as(result<U> &&);
    explicit config(gossip_config raw) noexcept : id_(raw) {}
    detail::id<gossip_config> id_;
};

/// Makes a random key for the setting keys. All members of a sealed cluster need it.
inline result<std::string> try_new_key() { return detail::c::gossip_key_new(); }
#if CLUSTER_GOSSIP_EXCEPTIONS
inline std::string new_key() { return try_new_key().value(); }
#endif

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
