// Cluster Gossip for C++17: protobuf messages as values of entries.
//
//     #include <cluster_gossip/protobuf.hpp>
//
//     node.set("order", pack(order));
//     for (const auto &[member, order] : get_state<shop::Order>(node, "order")) ...
//
// Works with the classes that protoc generates, and compiles without protobuf too.
#ifndef CLUSTER_GOSSIP_PROTOBUF_HPP
#define CLUSTER_GOSSIP_PROTOBUF_HPP

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "cluster_gossip.hpp"

#if __has_include(<google/protobuf/message_lite.h>)
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>
#endif

namespace cluster_gossip {
inline namespace CLUSTER_GOSSIP_FORM {

namespace detail {

template <class M>
std::string serialize(const M &content) {
#if __has_include(<google/protobuf/message_lite.h>)
    if constexpr (std::is_base_of_v<google::protobuf::MessageLite, M>) {
        std::string data;
        {
            // The text is complete when the streams have ended.
            google::protobuf::io::StringOutputStream sink(&data);
            google::protobuf::io::CodedOutputStream out(&sink);
            out.SetSerializationDeterministic(true);
            if (!content.SerializeToCodedStream(&out)) return {};  // as SerializeAsString does
        }
        return data;
    }
#endif
    return content.SerializeAsString();
}

}  // namespace detail

/// Encodes a message as a value for node::set and node::append. Maps are sorted, so that equal
/// messages have equal bytes within one program.
template <class M>
message pack(const M &content) {
    const std::string data = detail::serialize(content);
    return {"type.googleapis.com/" + std::string(M::descriptor()->full_name()),
            bytes(data.begin(), data.end())};
}

/// Decodes the value of an entry. GOSSIP_ERR_WRONG_TYPE if it has another type; the error names
/// both. Plain values are messages too: a text is a google.protobuf.StringValue.
template <class M>
result<M> try_unpack(const entry &from) {
    const std::string wanted(M::descriptor()->full_name());
    const std::string_view url = from.type_url();
    const auto slash = url.rfind('/');
    M content;
    if (slash == std::string_view::npos || url.substr(slash + 1) != wanted)
        return error(GOSSIP_ERR_WRONG_TYPE,
                     "the entry \"" + std::string(from.key()) + "\" of " +
                         std::string(from.member()) + " is " +
                         (url.empty() ? "plain bytes" : std::string(url)) + ", not " + wanted);
    if (!content.ParseFromArray(from.data().data(), static_cast<int>(from.data().size())))
        return error(GOSSIP_ERR_WRONG_TYPE, "the entry \"" + std::string(from.key()) + "\" of " +
                                                std::string(from.member()) + " is not a valid " +
                                                wanted);
    return content;
}

/// The callbacks of on_state and on_shared, which get a member id or a shared key, and its message.
/// Each may be empty. They run as those of a view do.
template <class M>
struct message_handlers {
    std::function<void(const std::string &, const M &)> added = nullptr;
    std::function<void(const std::string &, const M &)> changed = nullptr;
    /// Gets the last message that was delivered.
    std::function<void(const std::string &, const M &)> removed = nullptr;
    /// Gets their exceptions. Without it, they are printed to standard error.
    std::function<void(std::exception_ptr)> on_error = nullptr;
};

namespace detail {

/// Makes the node warn. That fails only if the node was closed meanwhile.
template <class M>
void reject(gossip_node owner, const entry &unusable, bool is_shared) {
    const std::string wanted(M::descriptor()->full_name());
    const auto seq = unusable.sequence_number();
    static_cast<void>(
        is_shared ? c::gossip_shared_reject(owner, unusable.key(), seq, wanted)
                  : c::gossip_reject(owner, unusable.member(), unusable.key(), seq, wanted));
}

template <class M>
view_handlers typed_handlers(gossip_node owner, message_handlers<M> to, bool is_shared) {
    auto on_error = std::move(to.on_error);
    auto delivered = std::make_shared<std::map<std::string, M>>();
    const auto call = [owner, is_shared, delivered, to = std::move(to)](const event &change) {
        const auto found = change.entry();
        if (!found) return;
        const std::string name(is_shared ? found->key() : found->member());
        if (change.view() != view_change::removed) {
            if (auto content = try_unpack<M>(*found)) {
                const auto [place, is_new] = delivered->insert_or_assign(name, std::move(*content));
                const auto &report = is_new ? to.added : to.changed;
                if (report) report(name, place->second);
                return;
            }
            reject<M>(owner, *found, is_shared);
            if (is_shared) return;
        }
        const auto last = delivered->extract(name);
        if (last && to.removed) to.removed(name, last.mapped());
    };
    // The three steps share one copy of the callbacks, which may have state.
    const auto one = std::make_shared<decltype(call)>(call);
    const auto step = [one](const event &change) { (*one)(change); };
    return {step, step, step, std::move(on_error)};
}

}  // namespace detail

/// Reads the messages of all members under a key, by member id. A value that has another type or is
/// malformed is omitted, and the node warns.
template <class M>
result<std::map<std::string, M>> try_get_state(const node &from, std::string_view key) {
    const auto found = from.try_get(key);
    if (!found) return found.error();
    std::map<std::string, M> state;
    for (const auto each : *found) {
        if (auto content = try_unpack<M>(each)) {
            state.emplace(each.member(), std::move(*content));
        } else {
            detail::reject<M>(from.raw(), each, false);
        }
    }
    return state;
}

/// Reads a shared value as a message, by the rules of node::try_shared_value.
template <class M>
result<M> try_shared_message(const node &from, std::string_view key, M fallback = M()) {
    const std::string wanted(M::descriptor()->full_name());
    return detail::read_shared(from.raw(), key, std::move(fallback), wanted, try_unpack<M>);
}

/// Reports the changes of try_get_state, starting with the existing messages. If a member replaces
/// its message with a value of another type, the message is reported as removed.
template <class M>
result<key_view> try_on_state(node &from, std::string_view key, message_handlers<M> handlers) {
    return from.try_view(key, detail::typed_handlers(from.raw(), std::move(handlers), false));
}

/// Like try_on_state, for the shared values under a prefix. A value of another type causes a
/// warning and no call, so you keep the last good message.
template <class M>
result<shared_view> try_on_shared(node &from, std::string_view prefix,
                                  message_handlers<M> handlers) {
    return from.try_view_shared(prefix, filter::prefix,
                                detail::typed_handlers(from.raw(), std::move(handlers), true));
}

#if CLUSTER_GOSSIP_EXCEPTIONS
template <class M>
M unpack(const entry &from) {
    return try_unpack<M>(from).value();
}
template <class M>
std::map<std::string, M> get_state(const node &from, std::string_view key) {
    return try_get_state<M>(from, key).value();
}
template <class M>
M shared_message(const node &from, std::string_view key, M fallback = M()) {
    return try_shared_message(from, key, std::move(fallback)).value();
}
template <class M>
key_view on_state(node &from, std::string_view key, message_handlers<M> handlers) {
    return try_on_state(from, key, std::move(handlers)).value();
}
template <class M>
shared_view on_shared(node &from, std::string_view prefix, message_handlers<M> handlers) {
    return try_on_shared(from, prefix, std::move(handlers)).value();
}
#endif

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
