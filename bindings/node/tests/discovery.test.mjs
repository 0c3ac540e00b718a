import assert from "node:assert/strict";
import { test } from "node:test";
import { waitUntil } from "cluster-gossip/testing";
import { INVALID, start } from "./support.mjs";

test("instances are listed, watched and picked by conditions", async (t) => {
  const cluster = await start(t);
  const first = cluster.add({ zone: "a", name: "first", tags: { model: "large" } });
  const [second] = cluster.nodes;
  const web = second.service("web");
  const lists = [];
  web.onChange((instances) => lists.push(instances));
  await waitUntil(() => lists.length);
  first.registerService("web", "first");
  await waitUntil(() => lists.length === 2);
  const tags = { model: "large", zone: "a" };
  const expected = { url: "first", member: first.id, name: "first", zone: "a", tags };
  assert.deepEqual(lists, [[], [{ ...expected, state: "healthy" }]]);

  second.registerService("web", "second");
  await waitUntil(() => web.instances().length === 2);
  const picks = (options) => [...new Set([1, 2, 3, 4].map(() => web.pick(options)))];
  assert.deepEqual(picks({ tags }), ["first"]);
  assert.deepEqual(picks({ exclude: new Set(["first"]) }), ["second"]);
  assert.equal(picks({ key: "" }).length, 1);
  assert.throws(() => web.pick({ tags: { zone: "b" } }), { code: "NOT_FOUND" });
});

test("invalid conditions fail at the call", async (t) => {
  const web = (await start(t)).nodes[0].service("web");
  const mistakes = ["alice", { tag: "a" }, { exclude: "a" }, { tags: "a=b" }, { tags: { n: 1 } }];
  for (const options of mistakes) assert.throws(() => web.pick(options), INVALID);
  assert.throws(() => web.onChange(), INVALID);
});
