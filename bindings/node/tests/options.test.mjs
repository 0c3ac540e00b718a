import assert from "node:assert/strict";
import { test } from "node:test";
import { Node } from "cluster-gossip";
import { waitUntil } from "cluster-gossip/testing";
import { start } from "./support.mjs";

function collectWarnings(t) {
  const warnings = [];
  t.mock.method(process, "emitWarning", (message) => warnings.push(message));
  return warnings;
}

test("a misspelled option warns once with the nearest name, and the call proceeds", async (t) => {
  const [node] = (await start(t)).nodes;
  const warnings = collectWarnings(t);
  const messages = node.listen("t");
  assert.equal(node.send("t", 1, { anyOne: true }), 1);
  node.send("t", 2, { anyOne: true });
  node.set("k", 1, { tll: 5, if_changed: true, color: "red" });
  await node.waitSynced({ timeoutMs: 1 });
  messages.close();

  assert.match(warnings[0], /^unknown option "anyOne" for send\..* Valid options: to, key, any/);
  const suggestions = warnings.map((text) => /Did you mean "(\w+)"/.exec(text)?.[1]);
  assert.deepEqual(suggestions, ["any", "ttl", "ifChanged", undefined, "timeout"]);
});

test("each call warns about an unknown option, and about nothing else", async (t) => {
  const [node] = (await start(t)).nodes;
  const warnings = collectWarnings(t);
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
  for (const [name, call] of Object.entries(calls)) await call({ [`bad_${name}`]: true });
  const reported = warnings.map((text) => /unknown option "bad_(\w+)"/.exec(text)?.[1]);
  assert.deepEqual(reported, Object.keys(calls));
});
