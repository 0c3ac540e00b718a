// A peer that knows the library from its header alone, through koffi: it reads every declaration
// from the header (../README.md).
"use strict";
const fs = require("fs");
const readline = require("readline");
const koffi = require("koffi");

// Written by header.py: the header as the C preprocessor leaves it, and its integer constants.
const header = JSON.parse(fs.readFileSync(process.env.GENERIC_FFI_HEADER, "utf8"));
const C = Object.fromEntries(
    Object.entries(header.constants).map(([name,
                                           number]) => [name.slice("GOSSIP_".length), number]));
const lib = declare(header.declarations);

/// Declares the header's types, then its functions, one by one.
function declare(text) {
  const library = koffi.load(process.env.CLUSTER_GOSSIP_LIBRARY);
  const functions = {};
  text = text.replace(/\s+/g, " ").replace(/extern "C" \{/, "");
  for (const [, name, field] of text.matchAll(/typedef struct (\w+) \{ uint64_t (\w+); \} \1;/g))
    koffi.struct(name, {[field]: "uint64_t"});
  for (const [, name] of text.matchAll(/typedef struct (\w+) \1;/g)) koffi.opaque(name);
  for (const [, type, name] of text.matchAll(/typedef (u?int\d+_t) (\w+);/g))
    koffi.alias(name, type);
  for (const [, result, name, parameters] of text.matchAll(
           /typedef (\w+) \(\*(\w+)\)\(([^)]*)\);/g))
    koffi.pointer(
        name, koffi.proto(`${result} ${name}_proto(${parameters.replace(/\bstruct /g, "")})`));
  text = text.replace(/typedef struct \w+ \{[^}]*\} \w+;|typedef [^;]*;/g, "")
             .replace(/\bstruct /g, "");
  for (const [, result, name, parameters] of text.matchAll(
           /((?:const )?\w+ \*?)(gossip_\w+)\(([^)]*)\);/g)) {
    const words = parameters.split(",").map((parameter) => direction(parameter.trim()));
    // A text that comes with its length may hold zero bytes: it is read by that length, not as a
    // JavaScript string.
    const counted = /^const char \*$/.test(result) && /size_t \*/.test(parameters);
    functions[name] =
        library.func(`${counted ? "const uint8_t *" : result}${name}(${words.join(", ")})`);
  }
  return functions;
}

/// Marks the parameters that the library writes, because koffi needs to know them. These are
/// pointers to non-const data, except text, user data and objects to free.
function direction(parameter) {
  const out = /^(?!const )(?!void )(?!char )\w+ \*(\*)?\w+$/.exec(parameter);
  const freed = /^gossip_(entries|members|events|table|topology) \*\w+$/.test(parameter);
  return out && !freed ? `_Out_ ${parameter}` : parameter;
}

const errbuf = Buffer.alloc(C.ERRBUF);
const withMessage = [errbuf, errbuf.length];
const TAG = 7;
const nodes = {};
const queues = {};
const subs = {};
const folds = {};
const watches = {};
const terms = {};

class Failed extends Error {}

function check(status) {
  if (status !== C.OK) throw new Failed(lib.gossip_status_name(status));
}

/// The one value that a function writes through its last parameter, or through the last before the
/// message buffer.
function written(call) {
  const out = [null];
  check(call(out));
  return out[0];
}

/// An id, which is a struct of one field.
function writtenId(call) {
  const out = {};
  check(call(out));
  return out;
}

/// Hands a list's items to `use`, and frees the list.
function withItems(kind, pointer, use) {
  const length = lib[`gossip_${kind}_len`](pointer);
  const answer = use(
      Array.from({length: Number(length)}, (_, index) => lib[`gossip_${kind}_at`](pointer, index)));
  lib[`gossip_${kind}_free`](pointer);
  return answer;
}

/// Copies the bytes of an accessor that returns a pointer and a length. They are valid only as long
/// as the list.
function sized(accessor, pointer) {
  const length = [0];
  const data = accessor(pointer, length);
  return data === null ? null : Buffer.from(koffi.decode(data, "uint8_t", Number(length[0])));
}

/// The constant with this number, as in GOSSIP_STATE_JOINED, without its prefix.
function nameOf(prefix, number) {
  return Object.keys(C)
      .find((name) => name.startsWith(prefix) && C[name] === number)
      .slice(prefix.length)
      .toLowerCase();
}

function encode(bytes) {
  const visible = (b) => b > 32 && b < 127 && b !== 37 && b !== 45;
  const escaped = (b) => "%" + b.toString(16).toUpperCase().padStart(2, "0");
  return [...bytes].map((b) => (visible(b) ? String.fromCharCode(b) : escaped(b))).join("") || "-";
}

function decode(word) {
  if (word === "-") return Buffer.alloc(0);
  return Buffer.from(
      word.replace(/%(..)/g, (_, digits) => String.fromCharCode(parseInt(digits, 16))), "latin1");
}

function show(entry) {
  switch (lib.gossip_entry_value_kind(entry)) {
    case C.VALUE_NONE:
      return "none";
    case C.VALUE_TEXT:
      return "text " + encode(sized(lib.gossip_entry_text, entry));
    case C.VALUE_BOOL:
      return "bool " + (written((out) => lib.gossip_entry_bool(entry, out)) !== 0);
    case C.VALUE_INT:
      return "int " + written((out) => lib.gossip_entry_int(entry, out));
    case C.VALUE_DOUBLE: {
      const number = written((out) => lib.gossip_entry_double(entry, out));
      return "double " +
          (Object.is(number, -0) ? "-0.0" : String(number).replace("Infinity", "inf"));
    }
    case C.VALUE_JSON:
      return "json " + encode(sized(lib.gossip_entry_value, entry));
    default: {
      const typeUrl = sized(lib.gossip_entry_type_url, entry).toString();
      return (typeUrl ? "message:" + typeUrl : "bytes") + " " +
          (sized(lib.gossip_entry_value, entry).toString("hex") || "-");
    }
  }
}

/// Sets an entry and returns its sequence number. With `keep` appends it to a journal.
function set(node, key, kind, text, ttlMs = 0, flags = 0, keep = null, shared = false) {
  const plain = {
    text: [C.VALUE_TEXT, () => text],
    json: [C.VALUE_JSON, () => text],
    bool: [C.VALUE_BOOL, () => Buffer.from([text === "true" ? 1 : 0])],
    int: [C.VALUE_INT, () => Buffer.from(new BigInt64Array([BigInt(text)]).buffer)],
    double: [
      C.VALUE_DOUBLE,
      () => Buffer.from(new Float64Array([Number(text.replace("inf", "Infinity"))]).buffer)
    ],
  }[kind];
  const value = plain ? Buffer.from(plain[1]()) : Buffer.from(String(text), "hex");
  const options = keep === null ? [Number(ttlMs), flags] : [keep];
  const rest = (out) => [value, value.length, ...options, out, ...withMessage];
  const form = plain ? plain[0] : kind.slice("message:".length);
  const call = shared ? (plain ? lib.gossip_share_plain : lib.gossip_share) :
      keep === null ? (plain ? lib.gossip_set_plain : lib.gossip_set_with) :
      (plain ? lib.gossip_append_plain : lib.gossip_append);
  return written((out) => call(node, key, key.length, form, ...rest(out)));
}

function entries(node, member, key, use) {
  const own = member === "own";
  const read = (out) =>
      (own ? lib.gossip_get_own(node, key, key.length, out) :
             lib.gossip_get(node, member, key, key.length, 0, out));
  return withItems("entries", written(read), use);
}

function journal(node, member, key, max, use) {
  return withItems(
      "entries",
      written((out) => lib.gossip_journal_get(node, member, key, key.length, 0, max, out)), use);
}

function follow(node, name, key, member, skip) {
  const positions = journal(
      node, String(member), key, Number(skip),
      (read) => (read.length ? `${lib.gossip_entry_seq(read.at(-1))} ${member}` : null));
  queues[name] = writtenId((out) => lib.gossip_queue_new(0, out));
  subs[name] = writtenId(
      (out) => lib.gossip_subscribe_queue_with(
          node, C.EVENT_APPENDED, null, key, key.length, C.SUB_INITIAL, positions, queues[name],
          TAG, out, ...withMessage));
}

function members(read, use) {
  return withItems("members", written(read), use);
}

function subscribe(node, name, kinds, member, key, flags) {
  const bits = String(flags).split(",").reduce(
      (sum, flag) => sum | (C[`SUB_${flag.toUpperCase()}`] || 0), 0);
  const mask = C[`EVENTS_${String(kinds).toUpperCase()}`];
  queues[name] = writtenId((out) => lib.gossip_queue_new(0, out));
  subs[name] = writtenId(
      (out) => lib.gossip_subscribe_queue(
          node, mask, String(member) || null, key.length ? key : null, key.length, bits,
          queues[name], TAG, out));
}

async function event(name) {
  // Call on a worker thread of koffi, so that Node's event loop is not blocked.
  const out = [null];
  check(await new Promise((done, failed) => {
    lib.gossip_queue_take.async(
        queues[name], 1, -1, out, (error, status) => (error ? failed(error) : done(status)));
  }));
  return withItems("events", out[0], ([taken]) => {
    if (Number(lib.gossip_event_tag(taken)) !== TAG)
      throw new Error("the event carries another subscription's tag");
    const words = [nameOf("EVENT_", lib.gossip_event_kind(taken))];
    const entry = lib.gossip_event_entry(taken);
    const member = lib.gossip_event_member(taken);
    if (words[0] === "merged")
      return `merged ${encode(sized(lib.gossip_entry_key, entry))} ${show(entry)}`;
    if (entry)
      words.push(
          encode(sized(lib.gossip_entry_member, entry)),
          encode(sized(lib.gossip_entry_key, entry)));
    if (["entry_changed", "appended"].includes(words[0])) words.push(show(entry));
    if (member) words.push(encode(sized(lib.gossip_member_id, member)));
    if (words[0] === "topology")
      words.push(lib.gossip_event_code(taken), sized(lib.gossip_event_text, taken));
    return words.join(" ");
  });
}

/// The rows of a table, each with its first three texts and its number.
function rows(read) {
  const table = written(read);
  const text = (row, column) => {
    const accessor = (of, length) => lib.gossip_table_text(of, row, column, length);
    return String(sized(accessor, table) ?? "");
  };
  const all = [];
  for (let row = 0; row < lib.gossip_table_len(table); row++)
    all.push([text(row, 0), text(row, 1), text(row, 2), lib.gossip_table_number(table, row)]);
  lib.gossip_table_free(table);
  return all;
}

function bans(node) {
  const word = (row) => row.slice(0, 3).filter(Boolean).join(":");
  return rows((out) => lib.gossip_bans_get(node, out)).map(word).join(" ") || "none";
}

function merged(node, key, how) {
  const merge = C[`MERGE_${String(how).toUpperCase()}`];
  const list = written((out) => lib.gossip_merge(node, key, key.length, merge, out));
  return withItems("entries", list, ([entry]) => (entry ? show(entry) : "none"));
}

function subscribeMerged(node, name, key, how) {
  const merge = C[`MERGE_${String(how).toUpperCase()}`];
  queues[name] = writtenId((out) => lib.gossip_queue_new(0, out));
  subs[name] = writtenId(
      (out) => lib.gossip_merge_queue(
          node, key, key.length, merge, queues[name], TAG, out, ...withMessage));
}

async function folded(name) {
  const fold = folds[name];
  const times = (product, entry) => product * written((out) => lib.gossip_entry_int(entry, out));
  for (const before = fold.last; fold.last === before;) {
    await event(name);
    fold.last = entries(fold.node, null, fold.key, (all) => all.reduce(times, 1));
  }
  return `int ${fold.last}`;
}

function statistic(heartbeat, name) {
  const all = rows((out) => lib.gossip_statistics_read(heartbeat, heartbeat.length, out));
  const found = all.find(([each]) => each === String(name));
  return found ? String(found[3]) : "none";
}

function agreed(name, timeoutMs, flags = 0) {
  const out = [null];
  const status = lib.gossip_watch_wait(watches[name], flags, timeoutMs, out, null, 0);
  if (status === C.ERR_TIMEOUT) return "none";
  check(status);
  return withItems("entries", out[0], ([entry]) => show(entry));
}

function topology(node) {
  const made = written((out) => lib.gossip_topology_get(node, out));
  const members = lib.gossip_topology_members(made);
  const ids = [];
  for (let i = 0; i < lib.gossip_members_len(members); i++)
    ids.push(encode(sized(lib.gossip_member_id, lib.gossip_members_at(members, i))));
  lib.gossip_topology_free(made);
  return ids.join(" ");
}

function ids(read) {
  const id = (member) => encode(sized(lib.gossip_member_id, member));
  return members(read, (all) => all.map(id).join(" ") || "none");
}

function termOf(watch) {
  return BigInt(written((out) => lib.gossip_leads(watch, out, [null])));
}

function lead(node, name, quorum) {
  const watch = writtenId(
      (out) => lib.gossip_watch_leader(
          node, name, name.length, Number(quorum), 500, out, ...withMessage));
  let term;
  while (!(term = termOf(watch))) check(lib.gossip_watch_wait(watch, 0, -1, null, ...withMessage));
  terms[name] = {watch, term};
}

/// A node has left even if too few members acknowledged it in time: one of them may be dead.
function leave(node) {
  const status = lib.gossip_leave(node, -1);
  if (status !== C.ERR_TIMEOUT) check(status);
}

/// Words are buffers, since they may hold any byte. A command that returns no text answers "ok".
const commands = {
  open(_, name, ...settings) {
    nodes[name] =
        writtenId((out) => lib.gossip_open_text(settings.join("\n"), out, ...withMessage));
  },
  address: (node) => members(
      (out) => lib.gossip_self(node, out), ([me]) => String(sized(lib.gossip_member_address, me))),
  wait_members: (node, count) => check(lib.gossip_wait_for_members(node, Number(count), -1)),
  wait_synced: (node) => check(lib.gossip_wait_synced(node, -1)),
  state: (node) => nameOf("STATE_", written((out) => lib.gossip_state(node, out))),
  member: (node, id) => members(
      (out) => lib.gossip_members_get(node, C.GET_DEPARTED, out),
      (all) => {
        const found = all.find((each) => sized(lib.gossip_member_id, each).equals(id));
        return found ? nameOf("MEMBER_", lib.gossip_member_status(found)) : "none";
      }),
  subscribe,
  unsubscribe(_, name) {
    check(lib.gossip_unsubscribe(subs[name]));
    check(lib.gossip_queue_free(queues[name]));
  },
  event: (_, name) => event(name),
  append: (node, key, kind, text, keep) =>
      void set(node, key, String(kind), String(text), 0, 0, Number(keep)),
  journal: (node, member, key) => journal(
      node, String(member), key, 100,
      (all) =>
          all.map((each) => (lib.gossip_entry_gap(each) ? "gap " : "") + show(each)).join(" ") ||
          "none"),
  journal_delete: (node, key) =>
      check(lib.gossip_journal_delete(node, key, key.length, ...withMessage)),
  follow,
  set: (node, key, kind, text) => void set(node, key, String(kind), String(text)),
  set_ttl: (node, key, kind, text, ms) => void set(node, key, String(kind), String(text), ms),
  set_same(node, key, kind, text) {
    const before = entries(node, "own", key, ([entry]) => lib.gossip_entry_seq(entry));
    return set(node, key, String(kind), String(text), 0, C.SET_IF_CHANGED) === before ?
        "ok" :
        "error SEQUENCE_CHANGED";
  },
  delete: (node, key) => check(lib.gossip_delete_with(node, key, key.length, ...withMessage)),
  get: (node, member, key) =>
      entries(node, String(member), key, ([entry]) => (entry ? show(entry) : "none")),
  count: (node, key) => entries(node, null, key, (all) => String(all.length)),
  reconfigure: (node, name, value) =>
      check(lib.gossip_reconfigure(node, String(name), String(value), ...withMessage)),
  ban: (node, id) => check(lib.gossip_ban(node, String(id), ...withMessage)),
  ban_for: (node, id, reason, ms) =>
      check(lib.gossip_ban_with(node, String(id), String(reason), Number(ms), ...withMessage)),
  forget: (node, id) => check(lib.gossip_forget(node, String(id), ...withMessage)),
  merged,
  subscribe_merged: subscribeMerged,
  fold(node, name, key) {
    subscribe(node, name, "all", "", key, "initial");
    folds[name] = {node, key, last: null};
  },
  folded: (_, name) => folded(name),
  unban: (node, id) => check(lib.gossip_unban(node, String(id), ...withMessage)),
  bans,
  set_statistic: (node, name, value) => check(
      value.length ?
          lib.gossip_statistic_set(node, String(name), BigInt(String(value)), ...withMessage) :
          lib.gossip_statistic_delete(node, String(name), ...withMessage),
      ),
  statistic: (node, member, name) => entries(
      node, String(member), Buffer.from("cluster:heartbeat"),
      ([entry]) => entry ? statistic(sized(lib.gossip_entry_value, entry), name) : "no_heartbeat"),
  consensus(node, name, key, field, other, otherField) {
    watches[name] = writtenId(
        (out) => lib.gossip_watch_consensus(
            node, key, key.length, field ? String(field) : null, 0, null, out, ...withMessage));
    if (other)
      check(lib.gossip_watch_key(
          watches[name], other, other.length, String(otherField), ...withMessage));
  },
  agreed: (_, name) => agreed(name, 0),
  wait_agreed: (_, name) => agreed(name, -1),
  next_agreed: (_, name, ms) => agreed(name, Number(ms), C.WATCH_NEXT),
  set_held(node, key, kind, text) {
    const seq = set(node, key, String(kind), String(text));
    check(lib.gossip_wait_held(node, seq, C.HELD_ALL, null, 0, -1, ...withMessage));
  },
  topology,
  owners: (node, key, count) =>
      ids((out) => lib.gossip_owners(node, key, key.length, Number(count), null, 0, out)),
  owns: (node, key) =>
      String(written((out) => lib.gossip_owns(node, key, key.length, 1, null, 0, out)) > 0),
  lead,
  leads: (_, name) => String(name in terms && termOf(terms[name].watch) === terms[name].term),
  resign(_, name) {
    check(lib.gossip_watch_free(terms[name].watch));
    delete terms[name];
  },
  leader: (node, name) => ids((out) => lib.gossip_leader(node, name, name.length, out)),
  share: (node, key, kind, text) =>
      void set(node, key, String(kind), String(text), 0, 0, null, true),
  unshare: (node, key) => check(lib.gossip_unshare(node, key, key.length, null, ...withMessage)),
  get_shared: (node, key) => withItems(
      "entries", written((out) => lib.gossip_get(node, null, key, key.length, C.GET_SHARED, out)),
      ([entry]) => (entry ? show(entry) : "none")),
  leave,
  kill: (node) => check(lib.gossip_close(node)),
  close(node) {
    leave(node);
    check(lib.gossip_close(node));
  },
};

/// Commands on a new node, a subscription or a watch, whose name stands where others have a node's.
const ofName = ["open", "event", "unsubscribe", "folded", "agreed", "wait_agreed", "next_agreed"];

async function main() {
  if (lib.gossip_abi_version() !== C.ABI_VERSION)
    throw new Error("the library has another ABI version than the header");
  for await (const line of readline.createInterface({input: process.stdin})) {
    const [command, name, ...words] = line.split(" ").map(decode);
    try {
      const known =
          ofName.includes(String(command)) ? [null, name] : [nodes[name]];
      console.log((await commands[command](...known, ...words)) ?? "ok");
    } catch (error) {
      if (!(error instanceof Failed)) throw error;
      console.log(`error ${error.message}`);
    }
  }
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
