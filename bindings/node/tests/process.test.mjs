import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { test } from "node:test";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import { waitUntil } from "cluster-gossip/testing";
import { slowTest, start, temporaryFile } from "./support.mjs";

const PACKAGE = createRequire(import.meta.url).resolve("cluster-gossip");
const program = (code) => `const { Node } = require(${JSON.stringify(PACKAGE)}); ${code}`;
const worker = (code) => new Worker(program(code), { eval: true });

function run(code, env) {
  const options = { env: { ...process.env, ...env }, timeout: 60_000 };
  return promisify(execFile)(process.execPath, ["--expose-gc", "-e", program(code)], options);
}

async function terminateBusyWorker(node, key) {
  const thread = worker(`
    const node = Node.attach(${node.handle});
    node.view({ key: "${key}" }).on(({ value }) => node.set("${key}", value + 1));
    node.waitForMembers(9);`);
  node.set(key, 0);
  await waitUntil(() => node.getOwn(key).value > 3);
  await thread.terminate();
}

test("an exit during leading does not wait for the work", async () => {
  const began = performance.now();
  await run(
    `new Node({ bind: "127.0.0.1:0" }).leading("job", { quorum: 0 }, () => process.exit())`,
  );
  // A wait for the work would take 25 s.
  assert(performance.now() - began < 15_000);
});

test("a worker thread uses an attached node until it is terminated", async (t) => {
  const [node] = (await start(t)).nodes;
  await terminateBusyWorker(node, "k");
  assert.equal(node.state, "alone");
});

slowTest("more workers than pool threads can be terminated at any time", async (t) => {
  const [node] = (await start(t)).nodes;
  for (let round = 0; round < 4; round++) {
    await Promise.all([..."abcdef"].map((key) => terminateBusyWorker(node, key)));
  }
});

slowTest("terminating a worker during a read does not abort the process", async (t) => {
  const [node] = (await start(t)).nodes;
  for (let round = 0; round < 300; round++) {
    node.set("k", "waiting");
    const thread = worker(`
      const node = Node.attach(${node.handle});
      node.set("k", "reading");
      for (;;) node.getOwn("k");`);
    await waitUntil(() => node.getOwn("k").value === "reading");
    assert.equal(await thread.terminate(), 1);
  }
});

test("a worker thread cannot open a node", async () => {
  const [error] = await once(worker(`new Node({ bind: "127.0.0.1:0" })`), "error");
  assert.match(error.message, /Node\.attach/);
});

test("a missing library is explained", async () => {
  const stderr = /\/missing\.so.*make dist.*from git/;
  await assert.rejects(run("", { CLUSTER_GOSSIP_LIBRARY: "/missing.so" }), { stderr });
});

test("an exit inside leader work flushes shared values and leaves", async (t) => {
  const [node] = (await start(t, 1, { cluster: "exit" })).nodes;
  await run(`
    const node = new Node({ id: "a", cluster: "exit", bind: "127.0.0.1:0", seeds: "${node.address}" });
    node.runAsLeader("job", { quorum: 0 }, () => (node.share("k", 1), process.exit(0)));`);
  await waitUntil(() => node.members({ departed: true })[0].status === "left");
  assert.equal(node.sharedValue("k", 0), 1);
});

if (process.platform === "linux") {
  test("events arrive while libuv's thread pool is blocked", async (t) => {
    const { stdout } = await run(
      `const [fs, fifo] = [require("node:fs"), process.env.FIFO];
      require("node:child_process").execFileSync("mkfifo", [fifo]);
      fs.open(fifo, "r", () => {});
      const node = new Node({ bind: "127.0.0.1:0" });
      node.changes().on(({ value }) => (console.log(value), fs.openSync(fifo, "w"), node.close()));
      node.set("k", "seen");`,
      { UV_THREADPOOL_SIZE: "1", UV_USE_IO_URING: "0", FIFO: temporaryFile(t, "fifo") },
    );
    assert.equal(stdout, "seen\n");
  });
}

test("a callback survives garbage collection, and closing its node ends the process", async () => {
  const { stdout } = await run(`
    const node = new Node({ bind: "127.0.0.1:0" });
    node.changes().on(({ value }) => (console.log(value), node.close()));
    setTimeout(() => (gc(), setTimeout(() => node.set("k", "seen"), 10)));`);
  assert.equal(stdout, "seen\n");
});

test("events arrive with a koffi version that cannot poll", async () => {
  const withoutPoll = `
    const path = require("node:module").createRequire(${JSON.stringify(PACKAGE)}).resolve("koffi");
    const koffi = require(path);
    require.cache[path].exports = { ...koffi, node: {} };`;
  const code = program(`
    const node = new Node({ bind: "127.0.0.1:0" });
    node.changes({ key: "k" }).next().then((next) => console.log(next.value.value));
    setImmediate(() => node.set("k", "arrived"));`);
  const args = ["-e", withoutPoll + code];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 60_000 });
  assert.equal(stdout, "arrived\n");
});
