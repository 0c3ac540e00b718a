// The Node.js program of `make demo`. demo.py describes what every demo program does.
import { renameSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { Node } from "cluster-gossip";

const { values: options } = parseArgs({
  options: {
    language: { type: "string", default: "Node.js" },
    seeds: { type: "string", default: "" },
    seconds: { type: "string", default: "15" },
    expect: { type: "string", default: "1" },
    "print-address": { type: "string" },
  },
});
const { language, seeds, seconds, expect, "print-address": addressFile } = options;

const node = new Node({ cluster: "demo", bind: "127.0.0.1:0", seeds, tags: { language } });
const changes = node.changes({ kinds: ["entry_changed"], prefix: "demo:", initial: true });
const stop = () => changes.close();
process.on("SIGINT", stop).on("SIGTERM", stop).on("SIGHUP", stop);
setTimeout(stop, seconds * 1000).unref();

if (addressFile) {
  writeFileSync(`${addressFile}.tmp`, `${node.address}\n`);
  renameSync(`${addressFile}.tmp`, addressFile);
}
node.set("demo:greeting", `Hello from ${language}`);
let counter = 0;
const ticker = setInterval(() => node.set("demo:counter", ++counter), 250);

const seen = new Map();
for await (const { member, key, value } of changes) {
  if (!seen.has(member)) seen.set(member, { counters: 0 });
  if (key === "demo:greeting") seen.get(member).greeting = value;
  if (key === "demo:counter") seen.get(member).counters++;
}
clearInterval(ticker);
await node.close();

const complete = [...seen.values()].filter((it) => it.greeting && it.counters > 1).length;
console.log(`saw the greeting and the counter of ${complete} of ${expect} members`);
process.exitCode = complete >= Number(expect) ? 0 : 1;
