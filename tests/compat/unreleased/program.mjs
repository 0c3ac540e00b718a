// Checks what the declarations cannot: units, defaults and the types of values at run time.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Node } from "cluster-gossip";

const node = new Node({ id: "a", bind: "127.0.0.1:0", leaveTimeout: 7000 });
await node.waitSynced();
assert.equal(node.setting("leaveTimeout"), "7s");

const changes = node.changes({ key: "k" });
await node.waitHeld(node.set("k", 1));
const { kind, value, typeUrl } = (await changes.next()).value;
assert.deepEqual([kind, value, typeUrl.split(".").at(-1)], ["entry_changed", 1, "Int64Value"]);

node.set("k", 2, { ttl: 20 });
await sleep(100);
assert.equal(node.getOwn("k"), undefined);

node.ban("b", { duration: 3_600_000 });
assert.equal(Math.round(node.bans()[0].left / 600_000), 6);
assert.throws(() => node.unshare("missing"), { code: "NOT_FOUND" });
assert((await node.leading("job", { lease: 500 }, (lead) => lead.remaining())) <= 500);
await node.close();
