import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { waitUntil } from "cluster-gossip/testing";
import { INVALID, slowTest, start } from "./support.mjs";

const isPublished = (node, name) => node.getOwn(`service:${name}`) !== undefined;
const states = (node) => node.entries("cluster:service/").map((entry) => entry.raw.toString());
const hasReason = (node, text) => states(node).some((state) => state.includes(text));

/** Collects process warnings instead of printing them. */
function warnings(t) {
  const texts = [];
  t.mock.method(process, "emitWarning", (text) => texts.push(text));
  return texts;
}

test("a client picks endpoints until they are closed", async (t) => {
  const [a, b] = (await start(t, 2)).nodes;
  const service = b.service("web");
  assert.throws(() => service.pick(), { code: "NOT_FOUND" });
  const first = a.registerService("web", "http://:1", { probe: false, check: async () => {} });
  b.registerService("web", "queue-b");
  await waitUntil(() => service.endpoints().length === 2);
  assert.deepEqual([service.pick(), service.pick()].sort(), ["http://127.0.0.1:1", "queue-b"]);
  await Promise.all([first.withdrawn, first.close(), first.close()]);
  await waitUntil(() => service.endpoints().join() === "queue-b");
  await a.registerService("web", "again").close();
});

test("invalid arguments fail at the call", async (t) => {
  const [node] = (await start(t)).nodes;
  const work = () => {};
  node.registerService("web", "a");
  assert.throws(() => node.registerService("web", "b"), INVALID);
  assert.throws(() => node.registerService("api", "a", { check: true }), INVALID);
  assert.throws(() => node.registerService("api", "a", work), INVALID);
  assert.throws(() => node.schedule("job", "0 25 * * *", work), /hour/);
  assert.throws(() => node.schedule("job", "1s", work, { timezone: "Mars/Base" }), /time zone/);
  assert.throws(() => node.schedule("job", "1s", work, { timeout: -1 }), INVALID);
  assert.throws(() => node.schedule("job", "1s", {}, work), INVALID);
  assert.throws(() => node.schedule("job", NaN, work), INVALID);
});

test("a check that throws, rejects or returns false keeps the endpoint unpublished", async (t) => {
  const [node] = (await start(t)).nodes;
  const checks = {
    "returned false": async () => false,
    "returned 0": () => 0,
    "no database": () => Promise.reject(new Error("no database")),
    "a bug": () => assert.fail("a bug"),
  };
  for (const [reason, check] of Object.entries(checks)) {
    const name = reason.replace(" ", "-").toUpperCase();
    node.registerService(name, "endpoint", { check });
    await waitUntil(() => hasReason(node, reason));
    assert.ok(!isPublished(node, name));
  }
});

slowTest("a check that hangs is aborted, and is not called again until it settles", async (t) => {
  const [node] = (await start(t)).nodes;
  const [signals, hung] = [[], new AbortController()];
  const check = ({ signal }) => signals.push(signal) > 1 || once(hung.signal, "abort");
  node.registerService("web", "endpoint", { check });
  await waitUntil(() => hasReason(node, "has not returned within"));
  assert.equal(signals[0].reason.name, "TimeoutError");
  let ticks = 0;
  node.registerService("clock", "endpoint", { check: () => ++ticks });
  await waitUntil(() => ticks > 2);
  assert.equal(signals.length, 1);
  hung.abort();
  await waitUntil(() => isPublished(node, "web"));
});

test("the end of a node resolves withdrawn, and aborts a running check", async (t) => {
  const { nodes } = await start(t, 2);
  for (const end of ["close", "kill"]) {
    const node = nodes.pop();
    let running;
    const check = ({ signal }) => once((running = signal), "abort");
    const web = node.registerService("web", "endpoint", { check });
    await waitUntil(() => running);
    await node[end]();
    await web.withdrawn;
    assert.ok(running.aborted);
  }
});

slowTest("a schedule survives an exception, and stop waits for an uncanceled run", async (t) => {
  const [node] = (await start(t)).nodes;
  const [runs, logged, release] = [[], warnings(t), new AbortController()];
  const job = node.schedule("job", 1000, async (run) => {
    if (runs.push(run) === 1) throw new Error("no database");
    if (runs.length === 4) await once(release.signal, "abort");
  });
  await waitUntil(() => runs.length === 4);
  assert.match(logged.join(), /no database\n +at /);
  assert.ok(runs.every(({ slot, term }) => slot.getTime() % 1000 === 0 && term > 0n));
  assert.ok(runs[3].slot > runs[2].slot);
  let isStopped = false;
  const stopped = job.stop().then(() => (isStopped = true));
  await node.waitAnnounced();
  assert.ok(!isStopped && !runs[3].signal.aborted && runs[3].remaining() > 0);
  release.abort();
  await stopped;
  assert.equal(runs.length, 4);
});

test("a schedule replaces a stopped schedule, and runs on request", async (t) => {
  const [node] = (await start(t)).nodes;
  const runs = [];
  const stopped = node.schedule("job", "@yearly", () => {}).stop();
  const slot = node.schedule("job", "@yearly", (run) => runs.push(run)).runNow();
  await stopped;
  await waitUntil(() => runs.length > 0);
  assert.deepEqual(runs[0].slot, slot);
  assert.equal(runs[0].since.getTime(), Date.UTC(slot.getUTCFullYear()));
});

slowTest("the timeout of a schedule aborts the run", async (t) => {
  const [node] = (await start(t)).nodes;
  let aborts = 0;
  const work = ({ signal }) => once(signal, "abort").then(() => aborts++);
  node.schedule("job", "1s", work, { timeout: 50 });
  await waitUntil(() => aborts > 0);
});

test("a leader job is retried, unless retry is false", async (t) => {
  const [node] = (await start(t)).nodes;
  const [logged, options] = [warnings(t), { quorum: 0, lease: 500 }];
  const fail = () => assert.fail("no database");
  await assert.rejects(node.runAsLeader("a", { ...options, retry: false }, fail), /no database/);
  assert.deepEqual(logged, []);
  const job = node.runAsLeader("b", options, fail);
  await waitUntil(() => logged.length > 0);
  await node.close();
  await job;
});

test("a shared text is read as the boolean or number that it spells", async (t) => {
  const [node] = (await start(t)).nodes;
  node.share("flag", "false");
  node.share("limit", "42");
  const read = (key, fallback) => node.sharedValue(key, fallback);
  const values = [read("flag", true), read("limit", 1), read("flag", ""), read("flag", 1)];
  assert.deepEqual(values, [false, 42, "false", 1]);
});

test("the defaults setting accepts only 2", async (t) => {
  const cluster = await start(t, 1, { defaults: 2 });
  assert.throws(() => cluster.add({ defaults: 1 }), { code: "BAD_SETTING" });
});

test("the timeout of leave also ends the wait for jobs and handlers", async (t) => {
  const [node, peer] = (await start(t, 2, { leaveTimeout: "50s" })).nodes;
  let started = 0;
  const hang = () => new Promise(() => started++);
  node.listen("topic").on(hang);
  node.send("topic", 1);
  void node.runAsLeader("job", { quorum: 0, lease: 500 }, hang);
  await waitUntil(() => started === 2);
  await node.leave({ timeout: 50 });
  await waitUntil(() => peer.members().length === 1, { timeout: 30_000 });
});
