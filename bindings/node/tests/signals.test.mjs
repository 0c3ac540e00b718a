import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { waitUntil } from "cluster-gossip/testing";
import { start } from "./support.mjs";

const PACKAGE = createRequire(import.meta.url).resolve("cluster-gossip");
const options = { skip: process.platform === "win32" };

/** Runs `code` in a process whose node has joined. Checks that it leaves, and returns its end. */
async function run(t, code) {
  const [node] = (await start(t, 1, { cluster: "signals" })).nodes;
  const program = `
    const { Node, leaveOnSignals } = require(${JSON.stringify(PACKAGE)});
    const { setTimeout: sleep } = require("node:timers/promises");
    const raise = (signal) => process.kill(process.pid, signal);
    leaveOnSignals();
    leaveOnSignals();
    const node = new Node({ cluster: "signals", bind: "127.0.0.1:0", seeds: "${node.address}" });
    node.waitSynced().then(async () => { ${code} });`;
  const child = spawn(process.execPath, ["-e", program], {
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

for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"]) {
  test(`${signal} stops the leader job, leaves, and kills the process`, options, async (t) => {
    const code = `await node.runAsLeader("job", { quorum: 0 }, async (lead) => {
      raise("${signal}");
      await sleep(60_000, undefined, lead).catch(() => raise("SIGHUP"));
      await sleep(50);
      console.log("stopped");
    });
    process.exit(0);`;
    assert.deepEqual(await run(t, code), [signal, "stopped\n"]);
  });
}

test("an uncaught error is reported, and does not end the drain", options, async (t) => {
  const code = `const { GossipError } = require(${JSON.stringify(PACKAGE)});
    console.error = (error) => console.log(error.message);
    await node.runAsLeader("job", { quorum: 0 }, async (lead) => {
      raise("SIGTERM");
      await sleep(60_000, undefined, lead).catch(() => {});
      setTimeout(() => { throw new GossipError("LEFT", "a late send"); });
      setTimeout(() => { throw new Error("my bug"); });
      await sleep(50);
      console.log("stopped");
    });`;
  assert.deepEqual(await run(t, code), ["SIGTERM", "my bug\nstopped\n"]);
});

test("the program's own listener keeps its signal", options, async (t) => {
  const code = `process.on("SIGHUP", async () => {
      await sleep(100);
      node.set("k", 1);
      process.exit(7);
    });
    setInterval(() => raise("SIGHUP"), 10);`;
  assert.deepEqual(await run(t, code), [7, ""]);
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
