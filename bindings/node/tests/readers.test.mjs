import assert from "node:assert/strict";
import { test } from "node:test";
import { Any } from "cluster-gossip";
import { waitUntil } from "cluster-gossip/testing";
import { start } from "./support.mjs";

const Load = { typeName: "shop.Load", decode: (bytes) => JSON.parse(bytes) };
const load = (text) => new Any("type.googleapis.com/shop.Load", Buffer.from(text));

function record(calls) {
  const handler = (step) => [step, (name, message) => calls.push(`${step} ${name} ${message}`)];
  return Object.fromEntries(["added", "changed", "removed"].map(handler));
}

async function open(t) {
  const [node] = (await start(t)).nodes;
  const warnings = node.changes({ kinds: ["warning"] });
  return { node, nextWarning: async () => (await warnings.next()).value.text };
}

test("0 turns a switch off, and an unusable value does not turn it on", async (t) => {
  const { node, nextWarning } = await open(t);
  for (const value of [0, "0", "flase", 7]) {
    node.share("switch", value);
    assert.equal(node.sharedValue("switch", true), false);
  }
  assert.match(await nextWarning(), /"switch" is ignored: it is a string/);
  node.unshare("switch");
  assert.equal(node.sharedValue("switch", true), true);
});

test("a member's value of another type is omitted, and ends its message", async (t) => {
  const { node, nextWarning } = await open(t);
  const calls = [];
  node.onState("load", Load, record(calls));
  for (const [value, step, message, state] of [
    [load("1"), "added", 1, [1]],
    [load("2"), "changed", 2, [2]],
    [load("malformed"), "removed", 2, []],
    [load("3"), "added", 3, [3]],
  ]) {
    node.set("load", value);
    await waitUntil(() => calls.length);
    assert.equal(calls.pop(), `${step} ${node.id} ${message}`);
    assert.deepEqual([...node.getState("load", Load).values()], state);
  }
  assert.match(await nextWarning(), /"load" of member .* expects shop\.Load/);
});

test("a shared message outlasts a value of another type", async (t) => {
  const { node, nextWarning } = await open(t);
  const calls = [];
  node.share("load", load("1"));
  node.onShared("", Load, record(calls));
  await waitUntil(() => calls.length);
  assert.equal(node.sharedMessage("load", Load, 0), 1);
  node.share("load", new Any("type.googleapis.com/shop.Other", Buffer.from("2")));
  assert.match(await nextWarning(), /"load" is ignored/);
  assert.equal(node.sharedMessage("load", Load, 0), 1);
  node.unshare("load");
  await waitUntil(() => calls.length === 2);
  assert.deepEqual(calls, ["added load 1", "removed load 1"]);
});
