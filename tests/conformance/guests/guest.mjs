// The Node.js program of test_situations.py: guest.mjs SITUATION SETTINGS (../README.md).
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { Node } from "cluster-gossip";
import { waitUntil } from "cluster-gossip/testing";

const ANOTHER = { cluster: "another", bind: "127.0.0.1:0" };
const never = () => sleep(2 ** 30);

/** Keeps all kinds of calls running until the node ends. */
function keepBusy(node) {
  const repeat = async (call) => {
    try {
      for (; ; await sleep(1)) await call();
    } catch (error) {
      assert.match(error.code, /CLOSED|LEFT/);
    }
  };
  node.changes({ initial: true }).on(() => {});
  repeat(() => [node.set("n", 1), node.get("n"), node.describe()]);
  repeat(() => node.changes({ initial: true }).close());
  repeat(() => node.waitForMembers(1000));
}

function openAndClose() {
  const other = new Node(ANOTHER);
  other.set("n", 1);
  return other.close();
}

async function openBeside(seed, id) {
  const node = new Node({ ...ANOTHER, id, seeds: seed.address });
  await node.waitSynced();
  return node;
}

async function collect(changes) {
  const all = [];
  for await (const change of changes) all.push(change);
  return all;
}

function exitInCallback(node) {
  node.changes({ initial: true }).on(() => process.exit(3));
  return never();
}

const SITUATIONS = {
  exit: () => process.exit(3),
  "exit-in-callback": exitInCallback,
  "exit-handlers": (node) => process.on("exit", () => node.close()).exit(3),
  "exit-in-callback-closes"(node) {
    process.on("exit", () => node.close());
    return exitInCallback(node);
  },
  "exit-unnoticed": (node) => process.on("exit", () => node.set("last", 1)).exit(3),
  "open-at-exit": () => process.on("exit", openAndClose).exit(3),
  "exit-on-signal": never,
  sigterm: never,
  sigint: never,
  uncaught: () => assert.fail("on purpose"),

  async "interrupted-read"(node) {
    const [changes, seen] = [node.changes({ key: "k", member: node.id }), []];
    for (let n = 0; n < 100; n++) {
      const [next, stop] = [changes.next(), new AbortController()];
      const aborted = node.changes({ key: "k", signal: stop.signal }).next();
      node.set("k", n);
      if (n % 2) await nextTurn();
      stop.abort();
      await aborted;
      seen.push((await next).value.value);
    }
    assert.deepEqual(seen, [...Array(100).keys()]);
  },

  async "interrupted-close"() {
    for (let round = 0; round < 20; round++) {
      const node = new Node(ANOTHER);
      await assert.rejects(node.leave({ signal: AbortSignal.abort() }), { name: "AbortError" });
      await node.close();
      assert.throws(() => node.state, { code: "CLOSED" });
    }
  },

  async "close-everywhere"(node) {
    await new Promise((resolve) =>
      node.changes({ initial: true }).on(() => resolve([node.close()])),
    );
    await Promise.all([node.close(), node.close()]);
  },

  async "subscribe-at-close"() {
    for (let round = 0; round < 20; round++) {
      const node = new Node(ANOTHER);
      for (let n = 0; n < 200; n++) node.set(String(n), n);
      await Promise.all([collect(node.changes({ initial: true })), node.close()]);
    }
  },

  async "failing-callback"(node) {
    let calls = 0;
    const fail = () => assert.fail("on purpose");
    node.logTo({ error: fail, warn: fail, info: fail, debug: fail });
    node.changes({ key: "fails", member: node.id }).on(() => fail(calls++));
    for (let n = 1; n <= 3; n++) {
      node.set("fails", n);
      await waitUntil(() => calls === n);
    }
  },

  async "no-descriptors"(node) {
    execFileSync("prlimit", [`--pid=${process.pid}`, "--nofile=128"]);
    const files = [];
    assert.throws(() => {
      for (;;) files.push(openSync("/dev/null"));
    }, /EMFILE/);
    assert.throws(openAndClose, { code: "NO_RESOURCES" });
    const changes = node.changes({ key: "m" });
    node.set("m", 1);
    await changes.next();
    files.forEach((file) => closeSync(file));
    await openAndClose();
  },

  async "hopeless-waits"() {
    const seed = new Node(ANOTHER);
    const leaves = await openBeside(seed, "leaves");
    await leaves.leave({ timeout: 0 });
    await assert.rejects(leaves.waitForMembers(1000), { code: "LEFT" });
    const banned = await openBeside(seed, "banned");
    seed.ban("banned");
    await assert.rejects(banned.waitForMembers(1000), { code: "BANNED" });
    const first = await openBeside(seed, "twin");
    const changes = first.changes();
    await openBeside(seed, "twin");
    await assert.rejects(first.waitForMembers(1000), { code: "FAILED" });
    await assert.rejects(collect(changes), { code: "FAILED" });
  },

  async "odd-timeouts"(node) {
    for (const timeout of [0, -1, -1e300]) {
      await assert.rejects(node.waitForMembers(1000, { timeout }), { code: "TIMEOUT" });
    }
    await assert.rejects(node.waitSynced({ timeout: NaN }), { code: "INVALID_ARGUMENT" });
    for (const timeout of [2 ** 31, 1e300, Infinity]) {
      const signal = AbortSignal.timeout(20);
      await assert.rejects(node.waitForMembers(1000, { timeout, signal }), {
        name: "TimeoutError",
      });
    }
  },

  async "slow-reader"() {
    const seed = new Node(ANOTHER);
    const [slow, quick] = ["members", "member_left"].map((kind) => seed.changes({ kinds: [kind] }));
    for (const id of "abc") {
      await (await openBeside(seed, id)).close();
      await quick.next();
    }
    seed.kill();
    const kinds = (await collect(slow)).map((change) => change.kind);
    for (const kind of ["member_joined", "member_left"]) {
      assert.equal(kinds.filter((each) => each === kind).length, 3);
    }
  },

  async context(node) {
    const [user, seen] = [new AsyncLocalStorage(), []];
    for (const name of "ab") {
      const changes = node.changes({ key: "k", member: node.id });
      user.run(name, () => changes.on(() => seen.push(name + user.getStore())));
    }
    user.run("writer", () => node.set("k", 1));
    await waitUntil(() => seen.length === 2);
    assert.deepEqual(seen.sort(), ["aa", "bb"]);
  },
};

async function main(situation, text) {
  if (situation === "exit-handlers") process.on("exit", () => node.close());
  if (situation === "exit-on-signal") process.on("SIGTERM", () => process.exit(3));
  const node = new Node({}, { text });
  await node.waitForMembers(2);
  if (situation === "scope-ends") return 3;
  const worker = new Worker(new URL(import.meta.url), { workerData: node.handle });
  await once(worker, "message");
  worker.unref();
  // A reader on the main thread would keep the process alive.
  if (situation === "return") return 3;
  keepBusy(node);
  console.log("ready");
  await SITUATIONS[situation](node);
  await node.close();
  return 0;
}

if (isMainThread) {
  process.exitCode = await main(...process.argv.slice(2));
} else {
  keepBusy(Node.attach(workerData));
  parentPort.postMessage("busy");
}
