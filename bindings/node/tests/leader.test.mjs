import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "cluster-gossip/testing";
import { slowTest, start } from "./support.mjs";

const NO_VOTE = { quorum: 0 };
const untilAborted = ({ signal }) => sleep(2 ** 30, undefined, { signal });

for (const ending of ["abort", "close"]) {
  test(`after ${ending}, the successor starts once the work has stopped`, async (t) => {
    const [a, b] = (await start(t, 2, { leaveTimeout: "30s" })).nodes;
    const [stop, steps] = [new AbortController(), []];
    const job = a.runAsLeader("job", { ...NO_VOTE, signal: stop.signal }, async (lead) => {
      steps.push(lead.term);
      await untilAborted(lead).finally(async () => steps.push(await sleep(50, "stopped")));
    });
    await waitUntil(() => steps.length && b.leader("job"));
    assert.equal(await b.runIfElected("job", NO_VOTE, assert.fail), false);
    const successor = b.leading("job", NO_VOTE, ({ term }) => [term > steps[0], steps[1]]);
    await (ending === "abort" ? stop.abort() : a.close());
    assert.deepEqual(await successor, [true, "stopped"]);
    await job;
  });
}

// A shutdown that waits for work in vain takes 25 s.
const PROMPT_MS = 15_000;

for (const ending of ["leave", "close"]) {
  test(`${ending} waits for the work of leading`, async (t) => {
    const [a, b] = (await start(t, 2)).nodes;
    const steps = [];
    const first = a.leading("job", NO_VOTE, async (lead) => {
      await untilAborted(lead).catch(() => sleep(300));
      steps.push("stopped");
    });
    await waitUntil(() => b.leader("job"));
    const second = b.leading("job", NO_VOTE, () => steps.push("successor"));
    await a[ending]();
    assert.equal(steps[0], "stopped");
    await Promise.all([first, second]);
    assert.deepEqual(steps, ["stopped", "successor"]);
  });

  const works = {
    returns: (node) => node[ending](),
    awaits: async (node) => {
      await sleep(1);
      await node[ending]();
    },
  };
  for (const [verb, work] of Object.entries(works)) {
    test(`work that ${verb} ${ending} waits only for other work`, async (t) => {
      const [node] = (await start(t)).nodes;
      const states = [];
      const other = node.runAsLeader("other", NO_VOTE, async (lead) => {
        states.push(node.state);
        await untilAborted(lead).catch(() => sleep(300));
        states.push(node.state);
      });
      await waitUntil(() => states.length);
      const began = performance.now();
      await node.leading("job", NO_VOTE, () => work(node));
      assert(performance.now() - began < PROMPT_MS);
      assert.deepEqual(states, ["alone", "alone"]);
      await other;
    });
  }

  test(`work that only starts ${ending} is awaited`, async (t) => {
    const [node] = (await start(t)).nodes;
    let ended;
    const state = await node.leading("job", NO_VOTE, async () => {
      ended = node[ending]();
      await sleep(300);
      return node.state;
    });
    assert.equal(state, "alone");
    await ended;
  });
}

test("a job campaigns again after its work returns, and ends when the work fails", async (t) => {
  const [node] = (await start(t)).nodes;
  const leads = [];
  const work = (lead) => assert(leads.push(lead) < 2, "on purpose");
  await assert.rejects(node.runAsLeader("job", { ...NO_VOTE, retry: false }, work), /on purpose/);
  assert(leads.every((lead) => lead.signal.aborted && lead.remaining() === 0));
  assert.equal(await node.runIfElected("job", NO_VOTE, () => {}), true);
});

test("failures are counted, and only a repeating job is retried", async (t) => {
  const [node] = (await start(t)).nodes;
  const stop = new AbortController();
  const options = { ...NO_VOTE, retry: true, signal: stop.signal };
  const fail = () => assert.fail("on purpose");
  await assert.rejects(node.runIfElected("job", options, fail), /on purpose/);
  await assert.rejects(node.leading("job", options, fail), /on purpose/);
  const runs = [() => Promise.reject(Object.create(null)), () => stop.abort()];
  await node.runAsLeader("job", options, () => runs.shift()());
  assert.deepEqual([runs.length, node.metrics().job_failures], [0, 2]);
});

test("work may use the job's own signal", async (t) => {
  const [node] = (await start(t)).nodes;
  const stop = new AbortController();
  const work = () => Promise.all([untilAborted(stop), stop.abort()]);
  await node.runAsLeader("job", { ...NO_VOTE, signal: stop.signal }, work);
});

test("a campaign ends with its timeout, its signal or its node", async (t) => {
  const [node] = (await start(t)).nodes;
  const lead = (options) => node.leading("job", { quorum: 2, ...options }, assert.fail);
  await assert.rejects(lead({ timeout: 5 }), { code: "TIMEOUT" });
  await assert.rejects(lead({ signal: AbortSignal.timeout(5) }), { name: "TimeoutError" });
  await assert.rejects(lead({ signal: AbortSignal.abort() }), { name: "AbortError" });
  await Promise.all([assert.rejects(lead(), { code: "CLOSED" }), node.close()]);
});

test("the watchdog ends a term while the event loop is blocked", async (t) => {
  const [node] = (await start(t)).nodes;
  const work = (lead) => {
    lead.reportProgress();
    while (lead.remaining() > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    return untilAborted(lead);
  };
  await assert.rejects(node.leading("job", { ...NO_VOTE, watchdog: 300 }, work), /aborted/);
});

slowTest("a leader reports a blocked event loop", async (t) => {
  const [node] = (await start(t)).nodes;
  const isReported = () =>
    node.entries("cluster:warnings").some((it) => /job_blocked/.test(it.value));
  await node.leading("job", NO_VOTE, () => {
    const end = Date.now() + 60_000;
    while (!isReported() && Date.now() < end) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    }
    assert.ok(isReported());
  });
});

slowTest("the majority replaces a partitioned leader", async (t) => {
  const cluster = await start(t, 3);
  const working = new Set();
  const jobs = cluster.nodes.map((node) =>
    node.runAsLeader("job", { quorum: 2, lease: 1000 }, (lead) => {
      working.add(node);
      return untilAborted(lead).finally(() => working.delete(node));
    }),
  );
  await waitUntil(() => working.size);
  const [first] = working;
  cluster.partition([first]);
  await waitUntil(() => working.size === 1 && !working.has(first));
  const added = cluster.add({}, first);
  await cluster.waitConverged();
  assert.equal(added.members().length, 2);
  cluster.heal();
  await cluster.waitConverged();
  cluster.close();
  await Promise.all(jobs);
});

slowTest("the roster excludes a minority", async (t) => {
  const cluster = await start(t, 3, { rosterKey: "worker", rosterTimeout: "2s" });
  const rosterOf = async (node, size) => {
    let roster;
    while (roster?.entries.length !== size) roster = await node.nextRoster(roster?.version);
  };
  for (const node of cluster.nodes) node.set("worker", node.id);
  await Promise.all(cluster.nodes.map((node) => rosterOf(node, 3)));
  const [a, , c] = cluster.nodes;
  cluster.partition([c]);
  await Promise.all([rosterOf(a, 2), assert.rejects(rosterOf(c, 1), { code: "EXCLUDED" })]);
});
