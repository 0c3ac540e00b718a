import assert from "node:assert/strict";
import { test } from "node:test";
import { Node } from "cluster-gossip";
import { waitUntil } from "cluster-gossip/testing";
import { start } from "./support.mjs";

test("an unknown option is an error with the nearest name, and nothing happens", async (t) => {
  const [node] = (await start(t)).nodes;
  const refused = (message) => ({ code: "INVALID_ARGUMENT", message });
  const listsAll = /^unknown option "EX" for share\. Valid options: ttl, ifChanged, default\.$/;
  assert.throws(() => node.share("k", 1, { EX: 5 }), refused(listsAll));
  assert.equal(node.getShared("k"), undefined);
  const schedule = () => node.schedule("report", "0 3 * * *", () => {}, { timeZone: "Asia/Tokyo" });
  assert.throws(schedule, refused(/Did you mean "timezone"/));
  assert.throws(() => node.set("k", 1, { tll: 5 }), refused(/"ttl"/));
  assert.throws(() => node.set("k", 1, { if_changed: true }), refused(/"ifChanged"/));
  await assert.rejects(node.leave({ timeoutMs: 1 }), refused(/"timeout"/));
  await assert.rejects(waitUntil(Boolean, 1), refused(/expected an object/));
  assert.ok(node.set("k", 1), "the node has not left");
});

test("each call refuses an unknown option, and accepts its own", async (t) => {
  const [node] = (await start(t)).nodes;
  const consensus = node.consensus("k");
  t.after(() => consensus.close());
  const timeout = 60_000;
  const calls = {
    sources: (more) => new Node({ bind: "127.0.0.1:0" }, { text: "", ...more }).kill(),
    set: (more) => node.set("k", 1, { ifChanged: true, ...more }),
    share: (more) => node.share("s", 1, { default: true, ...more }),
    get: (more) => node.get("k", { departed: true, ...more }),
    entries: (more) => node.entries("", more),
    append: (more) => node.append("j", 1, { keep: 1, ...more }),
    readJournal: (more) => node.readJournal(node.id, "j", { max: 1, ...more }),
    changes: (more) => node.changes({ prefix: "k", ...more }),
    view: (more) => node.view({ shared: true, ...more }),
    follow: (more) => node.follow("j", { initial: false, ...more }),
    mergedChanges: (more) => node.mergedChanges("k", "sum", more),
    fold: (more) => node.fold("k", () => 1, more),
    listen: (more) => node.listen("other", { noSelf: true, ...more }),
    onRequest: (more) => node.onRequest("t", () => 1, more),
    send: (more) => node.send("t", 1, { any: true, ...more }),
    request: (more) => node.request("t", 1, { timeout, ...more }),
    requestAll: (more) => node.requestAll("t", 1, { timeout, ...more }),
    members: (more) => node.members(more),
    owners: (more) => node.owners("k", { count: 2, ...more }),
    owns: (more) => node.owns("k", { zones: true, ...more }),
    ownersChanges: (more) => node.ownersChanges(more),
    ban: (more) => node.ban("other", { reason: "test", ...more }),
    consensus: (more) => node.consensus("k", { minMembers: 1, ...more }).close(),
    consensusWait: (more) => consensus.wait({ next: false, ...more }),
    consensusChanges: (more) => consensus.changes(more),
    waitHeld: (more) => node.waitHeld(node.set("k", 1), { holders: "all", ...more }),
    leading: (more) => node.leading("job", { quorum: 0, ...more }, () => {}),
    waitUntil: (more) => waitUntil(() => true, { timeout, ...more }),
    leave: (more) => node.leave({ timeout, ...more }),
  };
  for (const [name, call] of Object.entries(calls)) {
    await assert.rejects(async () => call({ bad: true }), /unknown option "bad"/, name);
    await call({});
  }
});
