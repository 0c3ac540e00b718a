// The Node.js member of the cluster of `make dist-test`. member.c says what it does.
import { Node } from "cluster-gossip";

const [name, members, seeds] = process.argv.slice(2);
const node = new Node({ cluster: "dist-test", bind: "127.0.0.1:0", seeds });
node.set("name", name);
console.log("at", node.address);
for await (const names of node.fold("name", (all) => [...all.values()].map((it) => it.value))) {
  if (names.length < Number(members)) continue;
  console.log("sees", ...names);
  break;
}
process.stdin.on("end", () => node.close()).resume();
