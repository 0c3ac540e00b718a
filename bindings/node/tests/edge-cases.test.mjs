// Runs the table of edge cases that all languages share.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { GossipError } from "cluster-gossip";
import { start } from "./support.mjs";

const TABLE = new URL("../../../tests/edge-cases.txt", import.meta.url);

const operations = (node) => ({
  set: (key) => node.set(key, 1),
  share: (key) => node.share(key, 1),
  append: (key) => node.append(key, 1),
  get: (key) => node.get(key),
  get_own: (key) => node.getOwn(key),
  get_shared: (key) => node.getShared(key),
  delete: (key) => node.delete(key),
  merge: (key) => node.merged(key, "sum"),
  journal: (key) => node.readJournal(node.id, key),
  set_ttl: (us) => node.set("ttl", 1, { ttl: us / 1000 }),
  share_ttl: (us) => node.share("ttl", 1, { ttl: us / 1000 }),
  keep: (count) => node.append("keep", 1, { keep: Number(count) }),
  owners: (tag) => node.owners("k", { tag }),
  owns: (tag) => node.owns("k", { tag }),
  owner_count: (count) => node.owners("k", { count: Number(count) }),
  owners_changes: (tag) => node.ownersChanges({ tag }).close(),
  consensus: (tag) => node.consensus("k", { tag }).close(),
  lead: (name) => node.leading(name, { quorum: 0 }, () => {}),
  lease: (us) => node.leading("lease", { quorum: 0, lease: us / 1000 }, () => {}),
  leader: (name) => node.leader(name),
  ban: (member) => node.ban(member),
  ban_for: (us) => node.ban("other", { duration: us / 1000 }),
  setting: (name) => node.setting(name),
  reset: (name) => node.resetSetting(name),
  members: () => node.members(),
  roster: () => node.nextRoster(),
  wait_synced: () => node.waitSynced(),
  close: () => node.close(),
});

const expand = (word) =>
  word
    .replace('""', "")
    .replaceAll("\\0", "\0")
    .replace(/x\*(\d+)/, (_, n) => "x".repeat(n));

test("the common edge cases", async (t) => {
  const run = operations((await start(t)).nodes[0]);
  for (const row of readFileSync(TABLE, "utf8").match(/^\w.*/gm)) {
    const [operation, argument, code, ...words] = row.trim().split(/ +/);
    let result = { code: "OK", message: "" };
    try {
      await run[operation](expand(argument));
    } catch (error) {
      assert(error instanceof GossipError, `${row}: ${error.stack}`);
      result = error;
    }
    assert.equal(result.code, code, `${row}: ${result.code} ${result.message}`);
    assert(result.message.includes(words.join(" ")), `${row}: ${result.message}`);
  }
});
