import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { waitUntil } from "cluster-gossip/testing";
import { library } from "../lib/library.js";
import { next, start } from "./support.mjs";

test("break, a signal and the node's end each finish a subscription", async (t) => {
  const [node] = (await start(t)).nodes;
  const stop = new AbortController();
  const broken = node.changes({ initial: true, signal: stop.signal });
  for await (const change of broken) if (change.kind === "initial_done") break;
  assert.equal(getEventListeners(stop.signal, "abort").length, 0);
  const [aborted, closed] = [next(node.changes(stop)), next(node.changes())];
  stop.abort();
  assert.equal(await aborted, undefined);
  assert.equal(await next(broken), undefined);
  assert.equal(await next(node.changes(stop)), undefined);
  await node.close();
  assert.equal(await closed, undefined);
});

test("concurrent reads get each change once", async (t) => {
  const [node] = (await start(t)).nodes;
  const [changes, numbers] = [node.changes(), [...Array(600).keys()]];
  const reads = numbers.map(() => next(changes));
  for (const n of numbers) node.set(`k${n}`, n);
  assert.deepEqual(
    (await Promise.all(reads)).map((change) => change.value),
    numbers,
  );
});

test("no reader misses an event while others are busy, stuck or closed", async (t) => {
  const [node] = (await start(t)).nodes;
  const count = async (key, pace) => {
    let changes = node.changes({ key });
    for (let n = 0; n < 60; n++) {
      const pending = next(changes);
      if (n % pace === 1) await sleep(1);
      node.set(key, n);
      assert.equal((await pending).value, n);
      if (n % pace === 2) await Promise.all([next(changes), changes.close()]);
      if (n % pace >= 2) changes = node.changes({ key });
    }
  };
  const round = () => Promise.all([1, 2, 3, 5, 7].map((pace) => count(`k${pace}`, pace)));
  node.changes().on(() => new Promise(() => {}));
  await round();
  const busy = node.changes({ prefix: "busy" }).on(({ key }) => node.set(key, 0));
  for (let n = 0; n < 300; n++) node.set(`busy${n}`, 0);
  await node.leading("job", { quorum: 0 }, () => busy.close());
});

test("a slow callback gets the latest value and survives its errors", async (t) => {
  const [node] = (await start(t)).nodes;
  const errors = [];
  const callback = async ({ value, conflated }) => {
    for (const n of value === 0 ? [1, 2, 3] : []) await sleep(1, node.set("k", n));
    throw new Error(`${value} x${conflated}`);
  };
  node.changes().on(callback, (error) => errors.push(error.message));
  node.set("k", 0);
  await waitUntil(() => errors.length === 2);
  assert.deepEqual(errors, ["0 x1", "3 x3"]);
});

test("a callback that triggers itself lets timers run", async (t) => {
  const [node] = (await start(t)).nodes;
  const changes = node.changes().on(({ value }) => node.set("k", value + 1));
  node.set("k", 0);
  await waitUntil(() => node.getOwn("k").value > 10);
  changes.close();
});

test("a wait ends with its timeout, its signal or its node", async (t) => {
  const [node] = (await start(t)).nodes;
  await assert.rejects(node.waitForMembers(3, { timeout: 5 }), {
    code: "TIMEOUT",
    message: /1 of 3/,
  });
  const stop = new AbortController();
  const [aborted, killed] = [node.waitForMembers(3, stop), node.waitForMembers(3)];
  stop.abort(new Error("enough"));
  await assert.rejects(aborted, /enough/);
  node.kill();
  await assert.rejects(killed, { code: "CLOSED" });
});

test("members agree on a computed part, even an empty one", async (t) => {
  const [a, b] = (await start(t, 2)).nodes;
  a.set("k", { schema: "", host: "a" });
  const consensus = a.consensus("k", { part: (entry) => entry.value.schema });
  const changes = consensus.changes();
  b.set("k", { schema: "", host: "b" });
  assert.equal((await consensus.wait()).value.host, "a");
  assert.equal((await next(changes)).consensus, "reached");
  b.set("k", { host: "b" });
  assert.equal((await next(changes)).consensus, "lost");
  consensus.close();
  await assert.rejects(consensus.wait(), { code: "CLOSED" });
});

test("a fold reports its first result and then only different results", async (t) => {
  const [node] = (await start(t)).nodes;
  let calls = 0;
  const results = node.fold("k", (entries) => ++calls && [...entries.keys()]);
  assert.deepEqual(await next(results), []);
  node.set("k", 1);
  assert.deepEqual(await next(results), [node.id]);
  const [pending, before] = [next(results), calls];
  node.set("k", 2);
  await waitUntil(() => calls > before);
  node.delete("k");
  assert.deepEqual(await pending, []);
});

test("a fold forgets an entry that it has read before the entry's event", async (t) => {
  const [node] = (await start(t)).nodes;
  const results = node.fold("k", (entries) => entries.size);
  // The first batch is taken already, so the fold reads the entry without an event for it.
  const get = t.mock.method(node, "get");
  get.mock.mockImplementationOnce((...parameters) => {
    node.set("k", 1);
    const entries = node.get(...parameters);
    node.delete("k");
    return entries;
  });
  assert.equal(await next(results), 1);
  assert.equal(await next(results), 0);
});

test("a logger gets log lines and warnings", async (t) => {
  const [node] = (await start(t, 1, { logLevel: "info" })).nodes;
  const levels = new Set();
  node.logTo({ info: () => levels.add("info"), warn: () => levels.add("warn") });
  node.set("k", "many");
  node.merged("k", "sum");
  await waitUntil(() => levels.size === 2);
});

test("concurrent journal reads all succeed, even after a failed one", async (t) => {
  const [node] = (await start(t)).nodes;
  const after = node.append("j", 1);
  node.append("j", 2);
  await assert.rejects(node.readJournal(node.id, "j", { after, max: -1 }));
  const reads = Array.from({ length: 300 }, () => node.readJournal(node.id, "j", { after }));
  for (const [entry] of await Promise.all(reads)) assert.equal(entry.value, 2);
});

test("a subscription survives koffi's limit on pending calls", async (t) => {
  const [node] = (await start(t)).nodes;
  const changes = node.changes({ key: "k" });
  const call = promisify(library.func("uint32_t gossip_abi_version()").async);
  const calls = Promise.allSettled(Array.from({ length: 300 }, () => call()));
  const change = next(changes);
  assert.equal((await calls).at(-1).status, "rejected");
  node.set("k", 1);
  assert.equal((await change).value, 1);
});
