// The C++ peer: one command a line on its standard input, one answer a line (../README.md).
// It uses the try_ forms, so that it also compiles with -fno-exceptions -fno-rtti.
#include <cluster_gossip.hpp>

#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <queue>
#include <string>
#include <string_view>
#include <vector>

namespace cg = cluster_gossip;
using std::string;
using words = std::vector<string>;
// Empty means "ok".
using answer = cg::result<string>;

namespace {

struct feed {
    cg::queue queue;
    cg::subscription subscription;
};
// The answers that the callbacks of a fold or a view have produced.
struct mailbox {
    std::mutex mutex;
    std::condition_variable arrived;
    std::queue<string> unread;
    // Last, so that the callbacks end before the other fields do.
    std::shared_ptr<void> source;

    void put(string text) {
        const std::lock_guard lock(mutex);
        unread.push(std::move(text));
        arrived.notify_one();
    }
    string take() {
        std::unique_lock lock(mutex);
        arrived.wait(lock, [&] { return !unread.empty(); });
        string text = std::move(unread.front());
        unread.pop();
        return text;
    }
    template <class T>
    answer fill_from(cg::result<T> made) {
        if (!made) return made.error();
        source = std::make_shared<T>(std::move(*made));
        return string();
    }
};
std::map<string, cg::node> nodes;
std::map<string, feed> feeds;
std::map<string, mailbox> mailboxes;
std::map<string, cg::consensus> watches;
std::optional<cg::leadership> term;

[[noreturn]] void malformed(const string &what) {
    std::cerr << "peer.cpp: malformed: " << what << std::endl;
    std::exit(1);
}

string from_hex(std::string_view digits) {
    string out;
    for (std::size_t i = 0; i + 1 < digits.size(); i += 2)
        out += static_cast<char>(std::strtol(string(digits.substr(i, 2)).c_str(), nullptr, 16));
    return out;
}

template <class Bytes>
string to_hex(const Bytes &bytes) {
    static const char digits[] = "0123456789abcdef";
    string out;
    for (const unsigned char byte : bytes) (out += digits[byte >> 4]) += digits[byte & 15];
    return out.empty() ? "-" : out;
}

string decode(std::string_view word) {
    string out;
    if (word == "-") return out;
    for (std::size_t i = 0; i < word.size(); ++i) {
        if (word[i] != '%') {
            out += word[i];
        } else {
            out += from_hex(word.substr(i + 1, 2));
            i += 2;
        }
    }
    return out;
}

string encode(std::string_view text) {
    string out;
    for (const unsigned char c : text) {
        char escaped[4];
        std::snprintf(escaped, sizeof escaped, "%%%02X", c);
        out +=
            c > ' ' && c < 127 && c != '%' && c != '-' ? string(1, static_cast<char>(c)) : escaped;
    }
    return out.empty() ? "-" : out;
}

words split(std::string_view line) {
    words all;
    for (std::size_t from = 0, to; from <= line.size(); from = to + 1) {
        to = std::min(line.find(' ', from), line.size());
        all.push_back(decode(line.substr(from, to - from)));
    }
    return all;
}

cg::value parse(const string &kind, const string &word) {
    if (kind == "json")
        return cg::message{"application/json", cg::bytes(word.begin(), word.end())};
    const string data = kind == "bytes" || kind.rfind("message:", 0) == 0 ? from_hex(word) : word;
    if (kind == "bytes") return cg::bytes(data.begin(), data.end());
    if (kind.rfind("message:", 0) == 0)
        return cg::message{kind.substr(8), cg::bytes(data.begin(), data.end())};
    if (kind == "text") return word;
    if (kind == "bool") return cg::value(std::in_place_type<bool>, word == "true");
    if (kind == "int")
        return cg::value(std::in_place_type<std::int64_t>, std::strtoll(word.c_str(), nullptr, 10));
    if (kind == "double")
        return cg::value(std::in_place_type<double>, std::strtod(word.c_str(), nullptr));
    malformed(kind);
}

struct show {
    string operator()(std::monostate) const { return "none"; }
    string operator()(cg::bytes_view value) const { return "bytes " + to_hex(value); }
    string operator()(std::string_view value) const { return "text " + encode(value); }
    string operator()(bool value) const { return value ? "bool true" : "bool false"; }
    string operator()(std::int64_t value) const { return "int " + std::to_string(value); }
    string operator()(double value) const {
        char digits[32];
        std::snprintf(digits, sizeof digits, "double %.17g", value);
        return digits;
    }
    string operator()(cg::message_view value) const {
        if (value.type_url == "application/json") return "json " + encode(value.data.chars());
        return "message:" + string(value.type_url) + " " + to_hex(value.data);
    }
};

template <class T>
answer done(const cg::result<T> &result) {
    if (!result) return result.error();
    return string();
}

answer open(const words &w) {
    auto config = cg::config::try_create();
    if (!config) return config.error();
    for (std::size_t i = 2; i < w.size(); ++i) {
        const auto split = w[i].find('=');
        if (auto set = config->try_set(w[i].substr(0, split), w[i].substr(split + 1)); !set)
            return set.error();
    }
    auto node = cg::node::try_open(*config);
    if (!node) return node.error();
    nodes.insert_or_assign(w[1], std::move(*node));
    return string();
}

answer state(const cg::node &node) {
    static const char *const names[] = {"",        "starting", "joined", "alone",
                                        "leaving", "left",     "banned", "failed"};
    const auto state = node.try_state();
    if (!state) return state.error();
    return string(names[static_cast<int>(*state)]);
}

answer member(const cg::node &node, const string &id) {
    static const char *const names[] = {"",        "alive", "suspect", "dead",
                                        "leaving", "left",  "banned"};
    const auto members = node.try_get_members(cg::members_of::departed_too);
    if (!members) return members.error();
    for (const auto each : *members)
        if (each.id() == id) return string(names[static_cast<int>(each.status())]);
    return string("none");
}

answer subscribe(cg::node &node, const words &w) {
    static const std::map<string, cg::event_kind> kinds = {{"entries", cg::event_kind::entries},
                                                           {"members", cg::event_kind::members},
                                                           {"node", cg::event_kind::node},
                                                           {"all", cg::event_kind::all}};
    const auto has = [&](const char *flag) { return w[6].find(flag) != string::npos; };
    cg::filter filter(kinds.at(w[3]));
    if (!w[4].empty()) filter.member(w[4]);
    if (!w[5].empty()) filter.key(w[5], has("prefix") ? cg::filter::prefix : cg::filter::exact);
    filter.initial(has("initial")).no_self(has("no_self"));
    auto queue = cg::queue::try_create();
    if (!queue) return queue.error();
    auto subscription = node.try_subscribe(filter, *queue);
    if (!subscription) return subscription.error();
    feeds.insert_or_assign(w[2], feed{std::move(*queue), std::move(*subscription)});
    return string();
}

answer event(feed &from) {
    using kind = cg::event_kind;
    static const std::map<kind, string> names = {{kind::entry_changed, "entry_changed"},
                                                 {kind::entry_deleted, "entry_deleted"},
                                                 {kind::appended, "appended"},
                                                 {kind::merged, "merged"},
                                                 {kind::member_joined, "member_joined"},
                                                 {kind::member_dead, "member_dead"},
                                                 {kind::member_left, "member_left"},
                                                 {kind::member_updated, "member_updated"},
                                                 {kind::member_banned, "member_banned"},
                                                 {kind::member_unbanned, "member_unbanned"},
                                                 {kind::initial_done, "initial_done"},
                                                 {kind::topology, "topology"},
                                                 {kind::closed, "closed"}};
    const auto events = from.queue.try_take(1, cg::forever);
    if (!events) return events.error();
    const cg::event taken = *events->begin();
    const auto name = names.find(taken.kind());
    string out = name == names.end() ? "other" : name->second;
    if (const auto entry = taken.entry()) {
        if (taken.kind() != kind::merged) out += " " + encode(entry->member());
        out += " " + encode(entry->key());
        if (taken.kind() != kind::entry_deleted) out += " " + std::visit(show{}, entry->value());
    }
    if (const auto member = taken.member()) out += " " + encode(member->id());
    if (taken.kind() == kind::topology)
        out += " " + std::to_string(taken.code()) + " " + string(taken.text());
    return out;
}

answer journal(const cg::node &node, const string &member, const string &key) {
    const auto entries = node.try_read_journal(member, key);
    if (!entries) return entries.error();
    string out;
    for (const auto entry : *entries)
        out += (out.empty() ? "" : " ") + string(entry.gap() ? "gap " : "") +
               std::visit(show{}, entry.value());
    return out.empty() ? "none" : out;
}

answer follow(cg::node &node, const words &w) {
    const auto read = node.try_read_journal(w[4], w[3], 0, std::stoul(w[5]));
    if (!read) return read.error();
    std::map<string, std::uint64_t> after;
    for (const auto entry : *read) after[w[4]] = entry.sequence_number();
    auto queue = cg::queue::try_create();
    if (!queue) return queue.error();
    auto subscription = node.try_follow(w[3], *queue, after);
    if (!subscription) return subscription.error();
    feeds.insert_or_assign(w[2], feed{std::move(*queue), std::move(*subscription)});
    return string();
}

answer set_same(cg::node &node, const words &w) {
    const auto before = node.try_get_own(w[2]);
    if (!before) return before.error();
    const auto seq = node.try_set(w[2], parse(w[3], w[4]), {{}, true});
    if (!seq) return seq.error();
    return string(*seq == (*before)->sequence_number() ? "" : "error SEQUENCE_CHANGED");
}

answer get(const cg::node &node, const string &member, const string &key) {
    const auto entry = member == "own" ? node.try_get_own(key) : node.try_get(member, key);
    if (!entry) return entry.error();
    return *entry ? std::visit(show{}, (**entry).value()) : "none";
}

answer count(const cg::node &node, const string &key) {
    const auto entries = node.try_get(key);
    if (!entries) return entries.error();
    return std::to_string(entries->size());
}

const std::map<string, cg::merge> merges = {
    {"union", cg::merge::set_union}, {"max", cg::merge::max},     {"min", cg::merge::min},
    {"sum", cg::merge::sum},         {"count", cg::merge::count}, {"version", cg::merge::version},
    {"max_real", cg::merge::max_real}, {"min_real", cg::merge::min_real},
    {"sum_real", cg::merge::sum_real}};

answer merged(const cg::node &node, const string &key, const string &how) {
    const auto entry = node.try_merged(key, merges.at(how));
    if (!entry) return entry.error();
    return *entry ? std::visit(show{}, (**entry).value()) : "none";
}

answer subscribe_merged(cg::node &node, const words &w) {
    auto queue = cg::queue::try_create();
    if (!queue) return queue.error();
    auto subscription = node.try_subscribe_merged(w[3], merges.at(w[4]), *queue);
    if (!subscription) return subscription.error();
    feeds.insert_or_assign(w[2], feed{std::move(*queue), std::move(*subscription)});
    return string();
}

answer fold(cg::node &node, mailbox &to, const string &key) {
    const auto multiply = [](const cg::entries &entries) noexcept {
        std::int64_t product = 1;
        for (const auto entry : entries) product *= std::get<std::int64_t>(entry.value());
        return product;
    };
    return to.fill_from(node.try_on_fold(
        key, multiply, [&to](std::int64_t product) noexcept { to.put(show{}(product)); }));
}

answer view(cg::node &node, mailbox &to, const string &what, const string &key) {
    const auto note = [&to](string step) {
        return [&to, step](const cg::event &change) {
            const auto entry = *change.entry();
            to.put(step + " " + encode(entry.member()) + " " + encode(entry.key()) + " " +
                   std::visit(show{}, entry.value()));
        };
    };
    const cg::view_handlers handlers{note("added"), note("changed"), note("removed")};
    if (what == "key") return to.fill_from(node.try_view(key, handlers));
    if (what == "prefix") return to.fill_from(node.try_view_prefix(key, handlers));
    return to.fill_from(node.try_view_shared(key, cg::filter::prefix, handlers));
}

answer entries(const cg::node &node, const string &what, const string &prefix) {
    const auto found =
        what == "shared" ? node.try_get_shared_prefix(prefix) : node.try_get_prefix(prefix);
    if (!found) return found.error();
    string out;
    for (const auto each : *found)
        out += (out.empty() ? "" : " ") + encode(each.member()) + "/" + encode(each.key());
    return out.empty() ? "none" : out;
}

// The library gives [{"by":"a","id":"b"},{"by":"a","id":"c","left_ms":9,"reason":"r"}].
answer bans(const cg::node &node) {
    const auto json = node.try_bans();
    if (!json) return json.error();
    string out;
    char by[64], id[64], reason[64];
    for (auto at = json->find('{'); at != string::npos; at = json->find('{', at + 1)) {
        const int read = std::sscanf(
            json->c_str() + at, R"({"by":"%63[^"]","id":"%63[^"]","left_ms":%*d,"reason":"%63[^"])",
            by, id, reason);
        if (read >= 2) out += (out.empty() ? "" : " ") + string(id) + ":" + by;
        if (read == 3) out += ":" + string(reason);
    }
    return out.empty() ? "none" : out;
}

answer statistic(const cg::node &node, const string &member, const string &name) {
    const auto heartbeats = node.try_heartbeats();
    if (!heartbeats) return heartbeats.error();
    const auto heartbeat = heartbeats->find(member);
    if (heartbeat == heartbeats->end()) return string("no_heartbeat");
    const auto found = heartbeat->second.find(name);
    return found == heartbeat->second.end() ? "none" : std::to_string(found->second);
}

answer consensus(const cg::node &node, const words &w) {
    auto on = w.size() > 4 ? cg::agreement(w[3], w[4]) : cg::agreement(w[3]);
    if (w.size() > 6) on.also(w[5], w[6]);
    auto watch = node.try_consensus(on);
    if (!watch) return watch.error();
    watches.insert_or_assign(w[2], std::move(*watch));
    return string();
}

answer agreed(const cg::result<cg::maybe_entry> &entry) {
    if (!entry) return entry.error();
    return *entry ? std::visit(show{}, (**entry).value()) : "none";
}

answer set_held(cg::node &node, const words &w) {
    const auto seq = node.try_set(w[2], parse(w[3], w[4]));
    if (!seq) return seq.error();
    return done(node.try_wait_held(*seq, cg::holders::all(), cg::forever));
}

answer topology(const cg::node &node) {
    const auto found = node.try_topology();
    if (!found) return found.error();
    string out;
    for (const auto each : found->present())
        out += (out.empty() ? "" : " ") + encode(each.id());
    return out;
}

answer owners(const cg::node &node, const words &w, cg::owner_options how = {}) {
    const auto found = node.try_owners(w[2], std::stoll(w[3]), how);
    if (!found) return found.error();
    string out;
    for (const auto each : *found) out += (out.empty() ? "" : " ") + encode(each.id());
    return out;
}

answer truth(const cg::result<bool> &found) {
    if (!found) return found.error();
    return string(*found ? "true" : "false");
}

answer rank(const cg::node &node, const words &w) {
    const cg::owner_options how{w[4], w[5] == "zones"};
    const auto ids = owners(node, w, how);
    if (!ids) return ids;
    return *ids + " " + std::to_string(*node.try_owner_place(w[2], std::stoll(w[3]), how)) + " " +
           *truth(node.try_owns(w[2], std::stoll(w[3]), how));
}

answer lead(cg::node &node, const words &w) {
    auto begun = node.try_leading(w[2], {std::stoll(w[3]), cg::milliseconds(500)}, cg::forever);
    if (begun) term = std::move(*begun);
    return done(begun);
}

answer leader(const cg::node &node, const string &name) {
    const auto found = node.try_leader(name);
    if (!found) return found.error();
    return *found ? encode((*found)->id()) : "none";
}

answer run(const words &w) {
    const string &verb = w[0];
    if (verb == "open") return open(w);
    if (verb == "event") return event(feeds.at(w[1]));
    if (verb == "agreed") return agreed(watches.at(w[1]).try_wait(cg::milliseconds(0)));
    if (verb == "wait_agreed") return agreed(watches.at(w[1]).try_wait(cg::forever));
    if (verb == "next_agreed")
        return agreed(watches.at(w[1]).try_wait_next(cg::milliseconds(std::stol(w[2]))));
    if (verb == "folded" || verb == "viewed") return mailboxes.at(w[1]).take();
    if (verb == "unsubscribe") return done(feeds.at(w[1]).subscription.try_unsubscribe());
    cg::node &node = nodes.at(w[1]);
    if (verb == "address") return node.try_address();
    if (verb == "wait_members")
        return done(node.try_wait_for_members(std::stoul(w[2]), cg::forever));
    if (verb == "wait_synced") return done(node.try_wait_synced(cg::forever));
    if (verb == "state") return state(node);
    if (verb == "member") return member(node, w[2]);
    if (verb == "subscribe") return subscribe(node, w);
    if (verb == "set") return done(node.try_set(w[2], parse(w[3], w[4])));
    if (verb == "append")
        return done(node.try_append(w[2], parse(w[3], w[4]), std::stoul(w[5])));
    if (verb == "echo") {
        auto handler = node.try_on_request(w[2], [](const cg::entry &it) { return it.value(); });
        if (handler) handler->detach();
        return done(handler);
    }
    if (verb == "request") {
        const auto reply = node.try_request(cg::send_to::member(w[2]), w[3], parse(w[4], w[5]),
                                            std::chrono::seconds(60));
        if (!reply) return done(reply);
        return std::visit(show{}, reply->value());
    }
    if (verb == "journal") return journal(node, w[2], w[3]);
    if (verb == "journal_delete") return done(node.try_erase_journal(w[2]));
    if (verb == "follow") return follow(node, w);
    if (verb == "set_ttl")
        return done(
            node.try_set(w[2], parse(w[3], w[4]), {cg::milliseconds(std::stol(w[5])), false}));
    if (verb == "set_same") return set_same(node, w);
    if (verb == "delete") return done(node.try_erase(w[2]));
    if (verb == "get") return get(node, w[2], w[3]);
    if (verb == "count") return count(node, w[2]);
    if (verb == "reconfigure") return done(node.try_reconfigure(w[2], w[3]));
    if (verb == "ban") return done(node.try_ban(w[2]));
    if (verb == "ban_for") return done(node.try_ban(w[2], w[3], cg::milliseconds(std::stol(w[4]))));
    if (verb == "forget") return done(node.try_forget(w[2]));
    if (verb == "merged") return merged(node, w[2], w[3]);
    if (verb == "subscribe_merged") return subscribe_merged(node, w);
    if (verb == "fold") return fold(node, mailboxes[w[2]], w[3]);
    if (verb == "view") return view(node, mailboxes[w[2]], w[3], w[4]);
    if (verb == "entries") return entries(node, w[2], w[3]);
    if (verb == "rank") return rank(node, w);
    if (verb == "unban") return done(node.try_unban(w[2]));
    if (verb == "bans") return bans(node);
    if (verb == "set_statistic")
        return done(w[3].empty() ? node.try_delete_statistic(w[2])
                                 : node.try_set_statistic(w[2], std::stoll(w[3])));
    if (verb == "statistic") return statistic(node, w[2], w[3]);
    if (verb == "consensus") return consensus(node, w);
    if (verb == "set_held") return set_held(node, w);
    if (verb == "topology") return topology(node);
    if (verb == "owners") return owners(node, w);
    if (verb == "owns") return truth(node.try_owns(w[2]));
    if (verb == "lead") return lead(node, w);
    if (verb == "leads") return truth(term && term->left().count() > 0);
    if (verb == "resign") return term.reset(), string();
    if (verb == "leader") return leader(node, w[2]);
    if (verb == "share") return done(node.try_share(w[2], parse(w[3], w[4])));
    if (verb == "unshare") return done(node.try_unshare(w[2]));
    if (verb == "get_shared") return agreed(node.try_get_shared(w[2]));
    if (verb == "leave") return done(node.try_leave(cg::forever));
    if (verb == "kill") return done(node.try_kill());
    if (verb == "close") return done(node.try_close());
    malformed(verb);
}

}  // namespace

int main() {
    for (string line; std::getline(std::cin, line);) {
        const answer result = run(split(line));
        std::cout << (!result           ? "error " + string(result.error().name())
                      : result->empty() ? "ok"
                                        : *result)
                  << std::endl;
    }
}
