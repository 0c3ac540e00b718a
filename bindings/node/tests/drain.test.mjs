// A leaving node finishes the messages that it has received, and never waits in vain.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { next, start } from "./support.mjs";

const BACKLOG = 20;
const PATIENCE = { timeout: 60_000 };
// Waiting in vain outlasts the tests' patience.
const FOREVER = { leaveTimeout: "10m" };

async function awaitListeners(node, topic, count) {
  while (node.listeners(topic).length !== count) await sleep(1);
}

async function sendBacklog(node) {
  await awaitListeners(node, "jobs", 1);
  for (let number = 0; number < BACKLOG; number++) node.send("jobs", number);
  await node.waitSent();
}

const loops = {
  on: (listener, handle) => void listener.on(handle),
  "for await": async (listener, handle) => {
    for await (const message of listener) await handle(message);
  },
};

for (const [name, serve] of Object.entries(loops)) {
  test(`${name} finishes its backlog and can use the node`, PATIENCE, async (t) => {
    const [client, worker] = (await start(t, 2, FOREVER)).nodes;
    const done = [];
    client.onRequest("done", ({ value }) => void done.push(value));
    await awaitListeners(worker, "done", 1);
    void serve(worker.listen("jobs"), async ({ value }) => {
      await awaitListeners(client, "jobs", 0);
      worker.set("last", value);
      await worker.request("done", value);
    });
    await sendBacklog(client);
    await worker.close();
    assert.deepEqual(done, [...Array(BACKLOG).keys()]);
  });

  for (const method of ["close", "leave"]) {
    test(`${method} does not wait for the ${name} that awaits it`, PATIENCE, async (t) => {
      const [node] = (await start(t, 1, FOREVER)).nodes;
      const listener = node.listen("jobs");
      await sendBacklog(node);
      await new Promise((resolve) => {
        void serve(listener, async () => {
          await sleep(1);
          await node[method]();
          listener.close();
          resolve();
        });
      });
    });
  }
}

test("close in one handler still waits for another handler", PATIENCE, async (t) => {
  const [node] = (await start(t, 1, FOREVER)).nodes;
  let handled = 0;
  node.listen("jobs").on(async () => {
    await awaitListeners(node, "jobs", 0);
    await sleep(1);
    handled++;
  });
  await sendBacklog(node);
  await new Promise((resolve) => {
    node.listen("stop").on(async () => {
      await node.close();
      resolve();
    });
    node.send("stop", "");
  });
  assert.equal(handled, BACKLOG);
});

test("close does not wait for a listener without a loop", PATIENCE, async (t) => {
  const [node] = (await start(t, 1, FOREVER)).nodes;
  const [, readOnce, left] = [1, 2, 3].map(() => node.listen("jobs"));
  await sendBacklog(node);
  await next(readOnce);
  for await (const message of left) if (message) break;
  await node.close();
});

test("a node's own request completes during close", PATIENCE, async (t) => {
  const [client, worker] = (await start(t, 2, FOREVER)).nodes;
  client.onRequest("lookup", () => sleep(50, "found"));
  await awaitListeners(worker, "lookup", 1);
  const [reply] = await Promise.all([worker.request("lookup", "", PATIENCE), worker.close()]);
  assert.equal(reply.value, "found");
});

test("a closed listener refuses the requests of its batch", PATIENCE, async (t) => {
  const [client, worker] = (await start(t, 2)).nodes;
  const listener = worker.listen("jobs", { replies: true });
  await awaitListeners(client, "jobs", 1);
  const ask = () => client.request("jobs", "", { timeout: 20_000 }).catch((error) => error.code);
  const outcomes = Array.from({ length: 48 }, ask);
  await client.waitSent();
  const first = await next(listener);
  listener.close();
  worker.reply(first);
  assert.deepEqual((await Promise.all(outcomes)).slice(1), Array(47).fill("NOT_FOUND"));
});

test("unfinished work is reported once", PATIENCE, async () => {
  const program = `
    import { Node } from "cluster-gossip";
    const node = new Node({ bind: "127.0.0.1:0", leaveTimeout: "100ms" });
    const stall = (started) => new Promise(() => started());
    await new Promise((started) => node.runAsLeader("cron", { quorum: 0 }, () => stall(started)));
    await new Promise((started) => {
      node.listen("jobs").on(() => stall(started));
      for (let number = 0; number < 100; number++) node.send("jobs", number);
    });
    await node.close();
    process.exit();`;
  const options = { cwd: new URL(".", import.meta.url) };
  const command = ["--input-type=module", "-e", program];
  const { stderr } = await promisify(execFile)(process.execPath, command, options);
  assert.equal(stderr.match(/ 100 received messages .* within leave_timeout/g)?.length, 1, stderr);
  assert.equal(stderr.match(/did not stop within leave_timeout/g)?.length, 1, stderr);
});

test("a running handler can write beyond leaveTimeout", PATIENCE, async (t) => {
  const [client, worker] = (await start(t, 2)).nodes;
  let markStarted;
  const started = new Promise((resolve) => (markStarted = resolve));
  worker.onRequest("jobs", async () => {
    markStarted();
    await sleep(1500);
    worker.share("last", 1);
    return "done";
  });
  await awaitListeners(client, "jobs", 1);
  const reply = client.request("jobs", 1, { timeout: 30_000 });
  await started;
  await worker.close();
  assert.equal((await reply).value, "done");
});
