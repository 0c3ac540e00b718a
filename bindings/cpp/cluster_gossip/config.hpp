// Cluster Gossip for C++17: configurations. Programs include cluster_gossip.hpp, not this file.
#ifndef CLUSTER_GOSSIP_CONFIG_HPP
#define CLUSTER_GOSSIP_CONFIG_HPP

#include "cluster_gossip/handle.hpp"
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
        if (auto r = detail::ready(); !r) return r.error();
        gossip_config raw{0};
        if (const auto status = gossip_config_new(&raw)) return error(status);
        return config(raw);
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
        const auto n = detail::without_nul(name, "the setting's name");
        if (!n) return n.error();
        const auto v = detail::without_nul(text, "the setting's value");
        if (!v) return v.error();
        char message[GOSSIP_ERRBUF];
        return detail::outcome(
            gossip_config_set(id_.get(), n->c_str(), v->c_str(), message, sizeof message), message);
    }
    /// Lays the settings of a file over the present ones. A failure changes nothing, and its
    /// message names the file and the line.
    result<void> try_read_file(std::string_view path) {
        const auto p = detail::without_nul(path, "the path");
        if (!p) return p.error();
        char message[GOSSIP_ERRBUF];
        return detail::outcome(
            gossip_config_read_file(id_.get(), p->c_str(), message, sizeof message), message);
    }
    /// Like try_read_file, for the variables CLUSTER_GOSSIP_* of the process.
    result<void> try_read_env() {
        char message[GOSSIP_ERRBUF];
        return detail::outcome(
            gossip_config_read_env(id_.get(), nullptr, 0, message, sizeof message), message);
    }
    /// Like try_read_file, for a text in the form of such a file.
    result<void> try_read_text(std::string_view settings) {
        const auto text = detail::without_nul(settings, "the settings");
        if (!text) return text.error();
        char message[GOSSIP_ERRBUF];
        return detail::outcome(
            gossip_config_read_text(id_.get(), text->c_str(), message, sizeof message), message);
    }
    /// Reads the value of a setting; "(secret)" for a secret that is set.
    /// GOSSIP_ERR_UNKNOWN_SETTING.
    result<std::string> try_get(std::string_view name) const {
        const auto n = detail::without_nul(name, "the setting's name");
        if (!n) return n.error();
        // Suggests similar names if there is no such setting.
        std::size_t index = 0;
        char message[GOSSIP_ERRBUF];
        if (const auto status = gossip_setting_find(n->c_str(), &index, message, sizeof message))
            return error(status, message);
        gossip_bytes *out = nullptr;
        if (const auto status = gossip_config_get(id_.get(), n->c_str(), &out))
            return error(status);
        return detail::take_text(out);
    }

#if CLUSTER_GOSSIP_EXCEPTIONS
    static config create() { return try_create().value(); }
    void set(std::string_view name, std::string_view text) { try_set(name, text).value(); }
    config &read_file(std::string_view path) { return try_read_file(path).value(), *this; }
    config &read_env() { return try_read_env().value(), *this; }
    config &read_text(std::string_view settings) { return try_read_text(settings).value(), *this; }
    std::string get(std::string_view name) const { return try_get(name).value(); }
#endif

    gossip_config raw() const noexcept { return id_.get(); }

private:
    explicit config(gossip_config raw) noexcept : id_(raw) {}
    detail::id<gossip_config> id_;
};

/// Makes a random key for the setting keys. All members of a sealed cluster need it.
inline result<std::string> try_new_key() {
    if (auto r = detail::ready(); !r) return r.error();
    gossip_bytes *out = nullptr;
    if (const auto status = gossip_key_new(&out)) return error(status);
    return detail::take_text(out);
}
#if CLUSTER_GOSSIP_EXCEPTIONS
inline std::string new_key() { return try_new_key().value(); }
#endif

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
