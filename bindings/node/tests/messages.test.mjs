import assert from "node:assert/strict";
import { test } from "node:test";
import { Any, hasValue } from "cluster-gossip";
import { waitUntil } from "cluster-gossip/testing";
import { INVALID, next, start } from "./support.mjs";

const PATIENT = { timeout: 60_000 };

async function announce(a, b) {
  await Promise.all([a.waitListening(), b.waitListening()]);
  await waitUntil(() => a.listeners("t").join() === b.listeners("t").join());
}

test("messages reach the selected listeners in order", async (t) => {
  const [a, b] = (await start(t, 2)).nodes;
  const [atA, atB] = [a.listen("t"), b.listen("t", { noSelf: true })];
  await announce(a, b);
  assert.deepEqual(a.listeners("t"), [a.id, b.id]);
  b.send("t", "from b");
  assert.equal((await next(atA)).member, b.id);
  const values = ["é", 1, 0.5, true, { a: [1] }, Buffer.of(0), new Any("x/T", Buffer.of(1))];
  for (const value of values) assert.equal(a.send("t", value, { to: b.id }), 1);
  for (const value of values) assert.deepEqual((await next(atB)).value, value);
  assert.equal(a.send("t", "others", { noSelf: true }), 1);
  assert.equal(a.send("t", "all"), 2);
  assert.equal((await next(atA)).value, "all");
  assert.equal(a.send("t", "any", { any: true }), 1);
  assert.throws(() => a.send("t", 1, { to: "nobody" }), { code: "NOT_FOUND" });
  assert.throws(() => a.send("t", 1, b.id), INVALID);
  assert.throws(() => a.listeners(), INVALID);
  await assert.rejects(a.request("t", 1, { timeout: Infinity }), /1 to 60000, got Infinity/);
  await assert.rejects(a.request("t", 1, { timeout: null }), /the timeout must be a number/);
});

test("a delivered message precedes a later one", async (t) => {
  const [a, b] = (await start(t, 2)).nodes;
  const messages = b.listen("t");
  await announce(a, b);
  assert.deepEqual(a.listenersWithGrace("t"), [b.id]);
  a.send("t", "result");
  await a.waitDelivered();
  b.send("t", "done");
  assert.equal((await next(messages)).value, "result");
});

test("a slow listener gets a gap", async (t) => {
  const [a, b] = (await start(t, 2)).nodes;
  b.reconfigure({ maxMessageBuffer: "8MiB" });
  const messages = b.listen("t");
  await announce(a, b);
  await a.waitSendRoom(1 << 20);
  for (let count = 0; count < 9; count++) a.send("t", Buffer.alloc(1 << 20));
  await a.waitSent();
  const { gap, member, value } = await next(messages);
  assert.deepEqual([gap, member, value], [true, a.id, null]);
});

test("requests report replies, failures and silence", async (t) => {
  const [a, b] = (await start(t, 2)).nodes;
  const warnings = t.mock.method(process, "emitWarning", () => {});
  await assert.rejects(a.request("t", 1), { code: "NOT_FOUND" });
  a.onRequest("t", async ({ value }) => (value < 0 ? assert.fail("negative") : 2 * value));
  const requests = b.listen("t", { replies: true });
  await announce(a, b);
  const ask = (n) => b.request("t", n, { ...PATIENT, noSelf: true }).then(({ value }) => value);
  await assert.rejects(ask(-1), { code: "REQUEST_FAILED", message: /negative/ });
  assert.deepEqual(await Promise.all([1, 2, 3].map(ask)), [2, 4, 6]);
  assert.equal(warnings.mock.callCount(), 1);

  const everyone = a.requestAll("t", 4, PATIENT);
  const request = await next(requests);
  assert.deepEqual([b.replyError(request, "busy"), b.reply(request, 1)], [true, false]);
  assert.deepEqual(await everyone, [
    { member: a.id, status: "ok", value: 8, reason: "" },
    { member: b.id, status: "failed", value: null, reason: "busy" },
  ]);

  await assert.rejects(a.request("t", 1, { to: b.id, timeout: 20 }), { code: "TIMEOUT" });
  assert.equal((await a.requestAll("t", 1, { timeout: 20 }))[1].status, "silent");
  const stop = new AbortController();
  const aborted = a.request("t", 1, { ...PATIENT, to: b.id, signal: stop.signal });
  stop.abort();
  await assert.rejects(aborted, { name: "AbortError" });
});

test("a key reaches its owner, and then the next one", async (t) => {
  const [a, b] = (await start(t, 2)).nodes;
  a.onRequest("t", ({ value }) => value);
  const atB = b.listen("t", { replies: true });
  await announce(a, b);
  const key = Array.from({ length: 100 }, (_, n) => String(n)).find((it) => !a.owns(it));
  assert.equal(a.send("t", 1, { key }), 1);
  assert.equal(a.send("t", 2, { key: Buffer.from(key) }), 1);
  assert.deepEqual([(await next(atB)).value, (await next(atB)).value], [1, 2]);
  const asked = a.request("t", 3, { key, ...PATIENT });
  atB.close();
  assert.equal((await asked).member, a.id);
  assert.throws(() => a.send("t", 1, { key, to: a.id }), /either to or key/);
  assert.throws(() => a.send("t", 1, { key: 7 }), INVALID);
});

test("a request that expires within a batch is skipped", async (t) => {
  const [node] = (await start(t, 1)).nodes;
  const seen = [];
  node.onRequest("t", async ({ value }) => {
    seen.push(value);
    await expiry;
  });
  node.send("t", "slow");
  const expired = node.request("t", "expired", { timeout: 100 });
  const expiry = assert.rejects(expired, { code: "TIMEOUT" });
  await node.request("t", "fresh", PATIENT);
  assert.deepEqual(seen, ["slow", "fresh"]);
});

test("hasValue tells a reply of nothing from falsy values", async (t) => {
  const [node] = (await start(t)).nodes;
  const results = [undefined, null, 0, false, "", [], Buffer.from([0])];
  node.onRequest("cache", ({ value }) => results[value]);
  const replies = await Promise.all(results.map((_, index) => node.request("cache", index)));
  const found = replies.map((reply) => hasValue(reply.value));
  assert.deepEqual(found, [false, false, true, true, true, true, true]);
});
