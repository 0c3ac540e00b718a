// A program written against what this release has added to the npm package. Never edit.
import assert from "node:assert/strict";
import { hasValue, leaveOnSignals } from "cluster-gossip";
import { Cluster, waitUntil } from "cluster-gossip/testing";

const WAIT = { timeout: 60_000 };
leaveOnSignals();
const secret = "0123456789abcdef".repeat(2);
const cluster = new Cluster(2, { secret, messageGrace: 90_000, registryTtl: 7000 });
await cluster.waitConverged();
const [a, b] = cluster.nodes;
const settings = ["messageGrace", "registryTtl", "seal"].map((name) => a.setting(name));
assert.deepEqual(settings, ["90s", "7s", "require"]);

const news = b.listen("news");
b.onRequest("positive", ({ value }) => (value >= 0 ? value : undefined));
await b.waitListening(WAIT);
await waitUntil(() => a.listenersWithGrace("positive").includes(b.id));
await waitUntil(() => a.send("news", "keyed", { key: "user-7" }) === 1);
assert.equal(b.send("news", "own", { key: Buffer.from("user-7"), noSelf: true }), 0);
assert.equal(a.send("news", "named", { to: b.id, withGrace: true }), 1);
await a.waitDelivered(WAIT);
for (const text of ["keyed", "named"]) assert.equal((await news.next()).value.value, text);

const ask = async (value) => (await a.request("positive", value, { key: "k", ...WAIT })).value;
assert.deepEqual([hasValue(await ask(0)), hasValue(await ask(-1))], [true, false]);

const [stop, terms] = [new AbortController(), []];
await a.runAsLeader("cron", { quorum: 0, retry: true, signal: stop.signal }, ({ term }) => {
  if (terms.push(term) === 1) throw new Error("disk full");
  stop.abort();
});
assert(terms[0] < terms[1]);
cluster.close();
