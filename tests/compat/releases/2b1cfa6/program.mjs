// A program written against the npm package of this release. Never edit.
//
// Checks what the declarations cannot: units, defaults and the types of values at run time.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Node } from "cluster-gossip";
import { Cluster, waitUntil } from "cluster-gossip/testing";

const node = new Node({ id: "a", bind: "127.0.0.1:0", leaveTimeout: 7000 });
await node.waitSynced();
assert.equal(node.setting("leaveTimeout"), "7s");

const changes = node.changes({ key: "k" });
await node.waitHeld(node.set("k", 1));
const { kind, value, typeUrl } = (await changes.next()).value;
assert.deepEqual([kind, value, typeUrl.split(".").at(-1)], ["entry_changed", 1, "Int64Value"]);

node.set("k", 2, { ttl: 20 });
await sleep(100);
assert.equal(node.getOwn("k"), undefined);

node.ban("b", { duration: 3_600_000 });
assert.equal(Math.round(node.bans()[0].left / 600_000), 6);
assert.throws(() => node.unshare("missing"), { code: "NOT_FOUND" });
assert((await node.leading("job", { lease: 500 }, (lead) => lead.remaining())) <= 500);
await node.close();

const WAIT = { timeout: 60_000 };
const cluster = new Cluster(2);
await cluster.waitConverged();
const [a, b] = cluster.nodes;

a.reconfigure({ weight: 3 });
await a.waitAnnounced(WAIT);
a.resetSetting("weight");
assert.equal(a.setting("weight"), "1");
assert.equal(a.owners("key", { count: 2 }).length, 2);

const values = { text: "é", big: 2n ** 60n, real: 0.5, bytes: Buffer.of(0), json: { a: [null] } };
for (const [key, value] of Object.entries(values)) await a.waitHeld(a.set(key, value), WAIT);
for (const [key, value] of Object.entries(values)) {
  assert.deepEqual(b.get(key).get(a.id).value, value);
}
assert.equal(b.merged("real", "sum_real"), 0.5);
await a.waitHeld(a.append("orders", 1), WAIT);
assert.equal(typeof (await b.readJournal(a.id, "orders"))[0].seq, "bigint");

const news = b.listen("news");
b.onRequest("double", ({ value }) =>
  value < 0 ? Promise.reject(new Error("negative")) : value * 2,
);
b.listen("silent", { replies: true });
await b.waitListening(WAIT);
await waitUntil(() => a.listeners("silent").includes(b.id));
await a.waitSendRoom(100, WAIT);
assert.equal(b.send("news", "own", { noSelf: true }), 0);
assert.equal(a.send("news", "hello", { to: b.id }), 1);
await a.waitSent(WAIT);
const message = (await news.next()).value;
assert.deepEqual([message.member, message.key, message.value], [a.id, "news", "hello"]);
assert.equal((await a.request("double", 21, WAIT)).value, 42);
await assert.rejects(a.request("double", -1, WAIT), { code: "REQUEST_FAILED" });
const [reply] = await a.requestAll("silent", 1, { timeout: 20 });
assert.deepEqual([reply.member, reply.status], [b.id, "silent"]);

const terms = [];
assert(await a.runIfElected("once", { lease: 1000, ...WAIT }, ({ term }) => terms.push(term)));
assert(terms[0] > 0n);
const stop = new AbortController();
// The watchdog ends a term without progress.
await a.runAsLeader("stuck", { quorum: 0, watchdog: 100, signal: stop.signal }, async (lead) => {
  lead.reportProgress();
  await waitUntil(() => lead.signal.aborted);
  stop.abort();
});
cluster.close();

writeFileSync("app.toml", "[gossip]\nbind = '127.0.0.1:0'\nshared_file = 'node.db'\n");
for (const start of [1, 2]) {
  const saving = new Node({}, { load: { path: "app.toml", section: "gossip" } });
  await saving.waitSynced(WAIT);
  saving.shareDefault("starts", 0);
  assert.equal(saving.sharedValue("starts", -1), start - 1);
  saving.share("starts", start);
  await saving.waitSaved(WAIT);
  await saving.close();
}
