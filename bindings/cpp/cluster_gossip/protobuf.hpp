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

#include <map>
#include <string>
#include <type_traits>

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

/// Reads the messages of all members under a key, by member id. Fails like try_unpack if a member
/// has set another type.
template <class M>
result<std::map<std::string, M>> try_get_state(const node &from, std::string_view key) {
    const auto found = from.try_get(key);
    if (!found) return found.error();
    std::map<std::string, M> state;
    for (const auto each : *found) {
        auto content = try_unpack<M>(each);
        if (!content) return content.error();
        state.emplace(each.member(), std::move(*content));
    }
    return state;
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
#endif

}  // namespace CLUSTER_GOSSIP_FORM
}  // namespace cluster_gossip

#endif
