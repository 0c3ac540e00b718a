import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { join } from "cluster-gossip";
import { waitUntil } from "cluster-gossip/testing";
import { INVALID, slowTest, start } from "./support.mjs";

const PACKAGE = createRequire(import.meta.url).resolve("cluster-gossip");
const options = { skip: process.platform === "win32" };
const bind = "127.0.0.1:0";

/** Runs `code` in a process that has called `join`. Checks that it leaves, and returns its end. */
async function run(t, code) {
  const [node] = (await start(t, 1, { cluster: "shop" })).nodes;
  const program = `
    const { once } = require("node:events");
    const { setTimeout: sleep } = require("node:timers/promises");
    const raise = (signal) => process.kill(process.pid, signal);
    const { join } = require(${JSON.stringify(PACKAGE)});
    join("shop", { bind: "${bind}" }).then(async (node) => { ${code} });`;
  const child = spawn(process.execPath, ["-e", program], {
    env: { ...process.env, CLUSTER_GOSSIP_SEEDS: node.address },
    stdio: ["ignore", "pipe", "inherit"],
    timeout: 60_000,
    killSignal: "SIGKILL",
  });
  const [output, [status, signal]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  const statuses = () => node.members({ departed: true }).map((member) => member.status);
  await waitUntil(() => statuses().includes("left") || statuses().includes("dead"));
  assert.ok(statuses().includes("left"), String(statuses()));
  return [signal ?? status, output];
}

test("join returns a synced node, and removes its listeners at the end", async (t) => {
  const count = () => ["SIGTERM", "exit"].map((event) => process.listenerCount(event));
  const before = count();
  const node = await join("shop", { bind });
  t.after(() => node.kill());
  assert.ok(node.isSynced);
  assert.equal(node.setting("cluster"), "shop");
  await node.close();
  assert.deepEqual(count(), before);
  await assert.rejects(join(undefined, { bind }), INVALID);
});

test("join prints warnings until the program calls logTo", async (t) => {
  const [printed, logged] = [[], []];
  t.mock.method(console, "warn", (line) => printed.push(line));
  const node = await join("shop", { bind });
  t.after(() => node.kill());
  const misread = (key) => node.share(key, {}) && node.sharedValue(key, false);
  misread("first");
  await waitUntil(() => /first/.test(printed));
  node.logTo({ warn: (line) => logged.push(line), info() {}, debug() {}, error() {} });
  misread("second");
  await waitUntil(() => /second/.test(logged));
  await node.close();
  assert.doesNotMatch(printed.join(), /second/);
});

slowTest("join explains why it is not synced", async (t) => {
  const [other] = (await start(t, 1, { cluster: "other" })).nodes;
  t.mock.method(console, "warn", () => {});
  const settings = { bind, seeds: other.address, bootstrapTimeout: "1m" };
  await assert.rejects(join("shop", settings), { code: "TIMEOUT", message: /127\.0\.0\.1/ });
  assert.equal(process.listenerCount("SIGTERM"), 0);
});

test("a node with nothing to do lets the process exit", options, async (t) => {
  assert.deepEqual(await run(t, `console.log(node.members().length + "");`), [0, "2\n"]);
});

slowTest(
  "a schedule keeps the process alive, and a signal waits for its run",
  options,
  async (t) => {
    const code = `node.schedule("job", "1s", async ({ signal }) => {
    raise("SIGTERM");
    await sleep(2500, undefined, { signal }); // longer than leaveTimeout
    console.log("finished");
  });`;
    assert.deepEqual(await run(t, code), ["SIGTERM", "finished\n"]);
  },
);

// The event loop becomes empty once the withdrawal has begun, while the library holds the signal.
// The program bypasses `registerService`, whose timer would keep the loop alive for longer.
const CALLS = createRequire(PACKAGE).resolve("./generated/calls");
const IDLE_DURING_SIGNAL = `const calls = require(${JSON.stringify(CALLS)});
  calls.gossip_service_register(node.handle, "web", "endpoint", 0);
  while (!node.getOwn("service:web")) await sleep(10);
  raise("SIGTERM");
  while (node.getOwn("service:web"));`;

test("a held signal ends a process whose event loop is empty", options, async (t) => {
  assert.deepEqual(await run(t, IDLE_DURING_SIGNAL), ["SIGTERM", ""]);
});

for (const [when, prelude] of [
  ["is empty", ""],
  ["is empty for the second time", `await once(process, "beforeExit");`],
]) {
  test(`a held signal reaches its listener if the event loop ${when}`, options, async (t) => {
    const listen = `process.on("SIGTERM", () => console.log("cleaned up"));`;
    const code = `${listen} ${prelude} await sleep(50); ${IDLE_DURING_SIGNAL}`;
    assert.deepEqual(await run(t, code), [0, "cleaned up\n"]);
  });
}

test("a signal ends a service that has no code for a shutdown", options, async (t) => {
  const code = `node.registerService("web", "endpoint"); setInterval(() => raise("SIGHUP"), 10);`;
  assert.deepEqual(await run(t, code), ["SIGHUP", ""]);
});

test(
  "a program that awaits withdrawn finishes its requests and its cleanup",
  options,
  async (t) => {
    const code = `const server = require("node:http").createServer(async (_, response) => {
      raise("SIGTERM");
      raise("SIGINT");
      await web.withdrawn;
      await sleep(300);
      node.share("sale", true);
      response.setHeader("connection", "close").end(node.state);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const web = node.registerService("web", "http://:" + server.address().port);
    const { withdrawn } = web;
    while (!node.getOwn("service:web")) await sleep(10);
    const reply = fetch(node.service("web").pick()).then((it) => it.text());
    await withdrawn;
    await new Promise((done) => server.close(done));
    await node.close();
    await sleep(50);
    console.log(await reply);`;
    assert.deepEqual(await run(t, code), [0, "joined\n"]);
  },
);

slowTest("the signal ends a program that stays alive after it has closed", options, async (t) => {
  const code = `setInterval(() => {}, 100);
    const { withdrawn } = node.registerService("web", "endpoint");
    raise("SIGTERM");
    await withdrawn;
    await node.close();
    console.log("closed");`;
  assert.deepEqual(await run(t, code), ["SIGTERM", "closed\n"]);
});

/** A program that never finishes its drain, as with a client that holds a silent connection. */
const STUCK = `setInterval(() => {}, 100);
  const { withdrawn } = node.registerService("web", "endpoint");
  raise("SIGTERM");
  await withdrawn;`;

slowTest("a drain that never finishes is cut short", options, async (t) => {
  const code = `${STUCK} await sleep(2000); console.log(node.state);`;
  assert.deepEqual(await run(t, code), ["SIGTERM", "joined\n"]);
});

test("a check that notices the withdrawal first does not cut the drain", options, async (t) => {
  const code = `const { withdrawn } = node.registerService("web", "endpoint");
    raise("SIGTERM");
    while (!node.getOwn("cluster:service/web").value.startsWith("stopping"));
    await withdrawn;
    await sleep(500);
    console.log(node.state);
    await node.close();`;
  assert.deepEqual(await run(t, code), [0, "joined\n"]);
});

test("a second signal ends the drain", options, async (t) => {
  const code = `${STUCK} setInterval(() => raise("SIGINT"), 100);`;
  assert.deepEqual(await run(t, code), ["SIGINT", ""]);
});

test("a signal withdraws the endpoint while the event loop is blocked", options, async (t) => {
  const code = `node.registerService("web", "endpoint");
    while (!node.getOwn("service:web")) await sleep(10);
    raise("SIGTERM");
    while (node.getOwn("service:web"));`;
  assert.deepEqual(await run(t, code), ["SIGTERM", ""]);
});

test("the program's own listener runs once, and decides about the end", options, async (t) => {
  const code = `node.registerService("web", "endpoint");
    process.on("SIGTERM", async () => {
      console.log(String(node.getOwn("service:web")));
      await sleep(500);
      node.set("k", 1);
      process.exitCode = 7;
    });
    while (!node.getOwn("service:web")) await sleep(10);
    raise("SIGTERM");`;
  assert.deepEqual(await run(t, code), [7, "undefined\n"]);
});

test("the program's own listener for SIGHUP keeps the endpoint published", options, async (t) => {
  const code = `node.registerService("web", "endpoint");
    process.on("SIGHUP", () => {
      console.log(node.getOwn("service:web").value);
      raise("SIGTERM");
    });
    while (!node.getOwn("service:web")) await sleep(10);
    raise("SIGHUP");`;
  assert.deepEqual(await run(t, code), ["SIGTERM", "endpoint\n"]);
});

test("a listener that raises the signal again if it is alone still works", options, async (t) => {
  const code = `process.on("SIGTERM", function cleanUp() {
      if (process.listenerCount("SIGTERM") > 1) return;
      process.off("SIGTERM", cleanUp);
      console.log("cleaned up");
      raise("SIGTERM");
    });
    raise("SIGTERM");
    await sleep(60_000);`;
  assert.deepEqual(await run(t, code), ["SIGTERM", "cleaned up\n"]);
});
