// The Node.js peer: reads one command per line and prints one response per line (../README.md).
import { createInterface } from "node:readline";
import { Any, Double, GossipError, Node } from "cluster-gossip";

const [nodes, feeds, watches, leads] = [{}, {}, {}, {}];

const decode = (word) => (word === "-" ? "" : decodeURIComponent(word));
const encode = (text) =>
  text.replace(/[^!-~]|%/gu, encodeURIComponent).replaceAll("-", "%2D") || "-";
const ids = (members) => members.map(({ id }) => encode(id)).join(" ");
const hex = (bytes) => bytes.toString("hex") || "-";

function parse(kind, word) {
  if (kind.startsWith("message:")) return new Any(kind.slice(8), Buffer.from(word, "hex"));
  return {
    bytes: () => Buffer.from(word, "hex"),
    text: () => word,
    bool: () => word === "true",
    int: () => BigInt(word),
    double: () => new Double(Number(word.replace("inf", "Infinity"))),
    json: () => JSON.parse(word),
  }[kind]();
}

function show(entry) {
  const { value = null, typeUrl = "" } = entry ?? {};
  if (value === null) return "none";
  if (value instanceof Any) return `message:${value.typeUrl} ${hex(value.value)}`;
  if (Buffer.isBuffer(value)) return `bytes ${hex(value)}`;
  if (typeof value === "object") return `json ${encode(JSON.stringify(value))}`;
  if (typeof value === "string") return `text ${encode(value)}`;
  if (typeof value === "boolean") return `bool ${value}`;
  const isWhole = typeof value === "bigint" || Number.isInteger(value);
  if (isWhole && !typeUrl.endsWith("DoubleValue")) return `int ${value}`;
  return `double ${Object.is(value, -0) ? "-0" : value}`;
}

function showEvent(change) {
  if (!change) return "closed";
  const { kind, topology } = change;
  const [member, key] = [encode(change.member), encode(change.key)];
  if (/entry_changed|appended/.test(kind)) return `${kind} ${member} ${key} ${show(change)}`;
  if (kind === "entry_deleted") return `${kind} ${member} ${key}`;
  if (kind === "merged") return `${kind} ${key} ${show(change)}`;
  if (topology) return `${kind} ${topology.members.length} ${topology.hash}`;
  return change.info ? `${kind} ${member}` : kind;
}

// A command that returns no string responds with "ok".
const NODE_COMMANDS = {
  address: (node) => node.address,
  wait_members: (node, count) => node.waitForMembers(Number(count)),
  wait_synced: (node) => node.waitSynced(),
  state: (node) => node.state,
  member: (node, id) => node.members({ departed: true }).find((m) => m.id === id)?.status ?? "none",
  set: (node, key, kind, word) => node.set(key, parse(kind, word)),
  set_ttl: (node, key, kind, word, ms) => node.set(key, parse(kind, word), { ttl: Number(ms) }),
  set_same(node, key, kind, word) {
    const before = node.getOwn(key).seq;
    const after = node.set(key, parse(kind, word), { ifChanged: true });
    return after === before && node.getOwn(key).seq === before ? "ok" : "error SEQUENCE_CHANGED";
  },
  set_held: (node, key, kind, word) => node.waitHeld(node.set(key, parse(kind, word))),
  delete: (node, key) => node.delete(key),
  get: (node, id, key) =>
    show(id === "own" ? node.getOwn(key) : node.get(key, { member: id }).get(id)),
  count: (node, key) => String(node.get(key).size),
  merged: (node, key, how) => show({ value: node.merged(key, how) }),
  subscribe_merged: (node, feed, key, how) => (feeds[feed] = node.mergedChanges(key, how)),
  fold(node, feed, key) {
    feeds[feed] = node.fold(key, (all) => [...all.values()].reduce((n, it) => n * it.value, 1));
  },
  view(node, feed, what, key) {
    const filter = what === "key" ? { key } : { prefix: key, shared: what === "shared" };
    feeds[feed] = node.view(filter);
  },
  entries(node, what, prefix) {
    const found = what === "shared" ? node.sharedEntries(prefix) : node.entries(prefix);
    return found.map(({ member, key }) => `${encode(member)}/${encode(key)}`).join(" ") || "none";
  },
  append: (node, key, kind, word, n) => node.append(key, parse(kind, word), { keep: Number(n) }),
  echo: (node, topic) =>
    node.onRequest(topic, ({ value, typeUrl }) =>
      typeUrl.endsWith("DoubleValue") ? new Double(value) : value,
    ),
  request: (node, to, topic, kind, word) =>
    node.request(topic, parse(kind, word), { to, timeout: 60_000 }).then(show),
  async journal(node, member, key) {
    const entries = await node.readJournal(member, key);
    return entries.map((entry) => (entry.gap ? "gap " : "") + show(entry)).join(" ") || "none";
  },
  journal_delete: (node, key) => node.deleteJournal(key),
  async follow(node, feed, key, member, skip) {
    const last = (await node.readJournal(member, key, { max: Number(skip) })).at(-1);
    feeds[feed] = node.follow(key, { after: last && { [member]: last.seq } });
  },
  subscribe(node, feed, kinds, member, key, flags) {
    feeds[feed] = node.changes({
      kinds: [kinds],
      member: member || undefined,
      [flags.includes("prefix") ? "prefix" : "key"]: key || undefined,
      initial: flags.includes("initial"),
      noSelf: flags.includes("no_self"),
    });
  },
  reconfigure: (node, name, value) => node.reconfigure({ [name]: value }),
  ban: (node, id) => node.ban(id),
  ban_for: (node, id, reason, ms) => node.ban(id, { reason, duration: Number(ms) }),
  unban: (node, id) => node.unban(id),
  bans(node) {
    const bans = node.bans().map((ban) => [ban.member, ban.by, ban.reason].filter(Boolean));
    return bans.map((ban) => ban.join(":")).join(" ") || "none";
  },
  forget: (node, id) => node.forget(id),
  set_statistic: (node, name, n) =>
    n ? node.setStatistic(name, BigInt(n)) : node.deleteStatistic(name),
  statistic(node, member, name) {
    const statistics = node.heartbeats().get(member);
    return statistics ? String(statistics[name] ?? "none") : "no_heartbeat";
  },
  consensus(node, watch, key, part, ...also) {
    watches[watch] = node.consensus(key, { part, also: also[0] && Object.fromEntries([also]) });
  },
  topology: (node) => ids(node.topology().members),
  owners: (node, key, count) => ids(node.owners(key, { count: Number(count) })),
  owns: (node, key) => String(node.owns(key)),
  rank(node, key, count, tag, spread) {
    const how = { count: Number(count), tag: tag || undefined, zones: spread === "zones" };
    return `${ids(node.owners(key, how))} ${node.ownerPlace(key, how)} ${node.owns(key, how)}`;
  },
  lead: (node, name, quorum) =>
    new Promise((elected, failed) => {
      const work = (lead) =>
        new Promise((stop) => elected((leads[[node.id, name]] = { lead, stop, done })));
      const done = node.leading(name, { quorum: Number(quorum), lease: 500 }, work).catch(failed);
    }),
  leads: (node, name) => String(leads[[node.id, name]]?.lead.remaining() > 0),
  resign(node, name) {
    leads[[node.id, name]].stop();
    return leads[[node.id, name]].done;
  },
  leader: (node, name) => encode(node.leader(name)?.id ?? "none"),
  share: (node, key, kind, word) => node.share(key, parse(kind, word)),
  unshare: (node, key) => node.unshare(key),
  get_shared: (node, key) => show(node.getShared(key)),
  leave: (node) => node.leave(),
  close: (node) => node.close(),
  kill: (node) => node.kill(),
};

const OTHER_COMMANDS = {
  open(name, ...settings) {
    nodes[name] = new Node(Object.fromEntries(settings.map((pair) => pair.split(/=(.*)/s, 2))));
  },
  event: async (name) => showEvent((await feeds[name].next()).value),
  folded: async (name) => show(await feeds[name].next()),
  async viewed(name) {
    const { value: change } = await feeds[name].next();
    return `${change.view} ${encode(change.member)} ${encode(change.key)} ${show(change)}`;
  },
  unsubscribe: (name) => feeds[name].close(),
  agreed: (name) => show(watches[name].entry),
  wait_agreed: async (name) => show(await watches[name].wait()),
  next_agreed: (name, ms) =>
    watches[name].wait({ next: true, timeout: Number(ms) }).then(show, (error) => {
      if (error.code !== "TIMEOUT") throw error;
      return "none";
    }),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [command, name, ...words] = line.split(" ").map(decode);
  try {
    const response = await (command in OTHER_COMMANDS
      ? OTHER_COMMANDS[command](name, ...words)
      : NODE_COMMANDS[command](nodes[name], ...words));
    console.log(typeof response === "string" ? response : "ok");
  } catch (error) {
    if (!(error instanceof GossipError)) throw error;
    console.log(`error GOSSIP_ERR_${error.code}`);
  }
}
// A term that is still running would keep the process alive.
process.exit(0);
