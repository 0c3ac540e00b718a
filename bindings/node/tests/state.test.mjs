import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { Any, Double, newKey, Node, settings, version } from "cluster-gossip";
import { INVALID, start, temporaryFile } from "./support.mjs";

test("values read back as they were written", async (t) => {
  const [node] = (await start(t)).nodes;
  const values = ["", "a\0🔑", true, false, 0, -0, 0.5, NaN, 1e300, 2 ** 53, 2n ** 53n, null];
  values.push(-(2n ** 63n), [], { a: [1, null] }, Buffer.alloc(0), Buffer.alloc(2e6, 7));
  for (const value of [...values, new Any("example.org/A", Buffer.from([8, 1]))]) {
    node.set("k", value);
    assert.deepEqual(node.getOwn("k").value, value);
  }
  node.set("k", new Uint8Array([1, 2, 3]).subarray(1));
  assert.deepEqual([...node.getOwn("k").value], [2, 3]);
  node.set("k", new Double(1));
  assert.match(node.getOwn("k").typeUrl, /DoubleValue$/);
});

test("arguments that would lose data are refused", async (t) => {
  const [node] = (await start(t)).nodes;
  const values = [undefined, Symbol(), () => {}, 2n ** 63n, "\ud800", new Map(), [NaN], { a: 1n }];
  for (const value of [...values, Promise.resolve(), new ArrayBuffer(1), { a: new Set() }]) {
    assert.throws(() => node.set("k", value), INVALID);
  }
  for (const key of [undefined, 1, "\ud800"]) assert.throws(() => node.get(key), INVALID);
  for (const ttl of ["1s", NaN, Infinity]) assert.throws(() => node.set("k", 1, { ttl }), INVALID);
  for (const holders of [0, -1, [], "most", 1.5, true]) {
    await assert.rejects(node.waitHeld(node.set("k", 1), { holders }), INVALID);
  }
  assert.throws(() => node.merged("k", "toString"), /one of union, max/);
  assert.throws(() => node.changes({ key: "a", prefix: "b" }), INVALID);
});

test("a positional argument is not mistaken for options", async (t) => {
  const [node] = (await start(t)).nodes;
  const calls = { set: ["k", 1, 5], share: ["k", 1, 5], append: ["k", 1, 5], get: ["a", "k"] };
  Object.assign(calls, { owners: ["k", 2], ban: ["b", "why"], changes: ["k"], view: ["k"] });
  Object.assign(calls, { waitSynced: [5], readJournal: ["a", "k", 1n], consensus: ["k", "1"] });
  for (const [name, values] of Object.entries(calls)) {
    await assert.rejects(async () => node[name](...values), /expected an object/, name);
  }
});

test("sharedValue falls back unless the value has the fallback's type", async (t) => {
  const cluster = await start(t);
  const [node] = cluster.nodes;
  const samples = [
    [true, false],
    [2, 0.5],
    ["a", ""],
    [[1], []],
    [{ a: 1 }, {}],
  ];
  for (const [value, own] of samples) {
    const key = JSON.stringify(value);
    node.share(key, value);
    for (const [, fallback] of samples) {
      assert.deepEqual(node.sharedValue(key, fallback), fallback === own ? value : fallback);
    }
  }
  node.share("k", { a: 1 });
  assert.equal(node.sharedValue("missing", 1), 1);
  assert.equal(node.sharedValue("missing", null), null);
  assert.deepEqual(node.sharedValue("k", null), { a: 1 });
  const isolated = cluster.add({ testCut: node.address, bootstrapTimeout: 0 });
  assert.throws(() => isolated.getShared("k"), { code: "NOT_READY", canRetry: true });
  assert.deepEqual(isolated.sharedValue("k", {}), {});
});

test("a saved shared value survives a restart and beats a default", async (t) => {
  const options = { bind: "127.0.0.1:0", sharedFile: temporaryFile(t, "shared.db") };
  for (const expected of [1, 2]) {
    const node = new Node(options);
    await node.waitSynced();
    node.shareDefault("a/k", 1);
    assert.deepEqual(
      node.sharedEntries("a/").map((entry) => entry.value),
      [expected],
    );
    node.share("a/k", 2);
    await node.waitSaved();
    await node.close();
  }
});

test("peers read acknowledged writes, journals and tags", async (t) => {
  const [a, b] = (await start(t, 2)).nodes;
  const after = a.append("log", 1);
  await a.waitHeld(a.append("log", 2), { holders: [b.id] });
  assert.equal((await b.readJournal(a.id, "log", { after }))[0].value, 2);
  await a.waitHeld(a.set("p/k", 3), { holders: "majority" });
  assert.equal(b.entries("p/")[0].member, a.id);
  a.reconfigure({ tags: { url: "/?a=b" } });
  await a.waitAnnounced();
  assert.deepEqual(b.members()[0].tags, { url: "/?a=b" });
  const ranking = a.owners("k", { count: 2 }).map(({ id }) => id);
  assert.equal(b.ownerPlace("k", { count: 2 }), ranking.indexOf(b.id) + 1);
  const changed = b.waitTopology(b.topology().version);
  assert.equal(await a.leave(), true);
  await changed;
  assert.equal(b.get("p/k").size, 0);
  assert.equal(b.get("p/k", { departed: true }).get(a.id).memberStatus, "left");
});

test("settings are layered, changed and reset", (t) => {
  const [file, path] = [temporaryFile(t, "gossip.conf"), temporaryFile(t, "app.json")];
  writeFileSync(file, "cluster=file\nname=file\nid=file");
  writeFileSync(path, JSON.stringify({ gossip: { name: "load", id: "load" } }));
  process.env.CLUSTER_GOSSIP_ID = "env";
  const sources = { file, load: { path, section: "gossip" }, env: true };
  const node = new Node({ bind: "127.0.0.1:0", leaveTimeout: 1500, seeds: undefined }, sources);
  t.after(() => node.close());
  assert.deepEqual([node.setting("cluster"), node.me.name, node.id], ["file", "load", "env"]);
  assert.match(node.setting("leaveTimeout"), /^(1500ms|1.5s)$/);
  node.reconfigure({ weight: 3 });
  assert.equal(node.setting("weight"), "3");
  node.resetSetting("weight");
  assert.equal(node.setting("weight"), settings().find(({ name }) => name === "weight").default);
  for (const tags of [{ a: "b,c=d" }, { "a=b": "c" }, { a: undefined }, Promise.resolve()]) {
    assert.throws(() => node.reconfigure({ tags }), INVALID);
  }
});

test("reports describe the node", async (t) => {
  const [node] = (await start(t, 1, { seal: "require", keys: [newKey()] })).nodes;
  node.set("needle", 1);
  assert(node.snapshot().includes("needle"));
  assert.match(JSON.stringify(node.snapshotJson()), /needle/);
  assert.equal(typeof node.offsets(), "object");
  assert.match(node.describe(), /node-0/);
  assert.match(node.metricsText(), /^# TYPE/m);
  assert.equal(node.metrics().dropped_forged, 0);
});

test("the package has the library's version", () => {
  const manifest = readFileSync(new URL("../../../package.json", import.meta.url));
  assert.equal(JSON.parse(manifest).version, version);
});

test("objects whose content would be ignored are rejected", async (t) => {
  const [node] = (await start(t)).nodes;
  const [signal, work] = [AbortSignal.abort(), () => {}];
  const calls = [
    () => node.reconfigure(Promise.resolve({ weight: 0 })),
    () => node.waitSynced(signal),
    () => node.changes(["members"]),
    () => node.follow("j", { after: 1n }),
    () => node.follow("j", { after: new Map([[node.id, 1n]]) }),
    () => node.fold("k", work, signal),
    () => node.leading("job", signal, work),
    () => node.runIfElected("job", signal, work),
    () => node.runAsLeader("job", signal, assert.fail),
    () => node.set("k", { error: new Error("lost") }),
    () => node.set("k", /lost/),
  ];
  for (const call of calls) await assert.rejects(async () => call(), INVALID, String(call));
});
