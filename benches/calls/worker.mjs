// Times the calls that run.py asks for, in Node.js. README.md has the protocol.
import { createInterface } from "node:readline";
import { createClient } from "@redis/client";
import { join } from "cluster-gossip";

const node = await join(process.argv[2]);
const redis = await createClient({ url: "redis://127.0.0.1" }).connect();

async function readEvents(prefix) {
  for await (const change of node.changes({ prefix, initial: true })) {
    if (change.kind === "initial_done") return;
  }
}

function prepare(operation, key, text) {
  const value = Buffer.from(text);
  const document = text.startsWith("{") ? JSON.parse(text) : {};
  const command = text ? [...key.split(" "), value] : key.split(" ");
  const service = operation.startsWith("pick") ? node.service(key) : undefined;
  return {
    redis: () => redis.sendCommand(command),
    encode: () => Buffer.from(JSON.stringify(document)),
    decode: () => JSON.parse(value.toString()),
    set: () => node.set(key, value),
    "set-delete": () => [node.set(key, value), node.delete(key)],
    "set-json": () => node.set(key, document),
    get: () => node.get(key, { member: "peer" }),
    "get-all": () => node.get(key),
    "get-json": () => node.sharedValue(key, document),
    share: () => node.share(key, value),
    flag: () => node.sharedValue(key, false),
    prefix: () => node.entries(key),
    "shared-prefix": () => node.sharedEntries(key),
    events: () => readEvents(key),
    append: () => node.append(key, value, { keep: 10 }),
    journal: () => node.readJournal("peer", key),
    send: () => node.send(key, value),
    request: () => node.request(key, value, { to: "peer" }),
    merged: () => node.merged(key, "sum"),
    members: () => node.members(),
    owns: () => node.owns(key),
    leader: () => node.leader(key),
    pick: () => service.pick(),
    "pick-key": () => service.pick({ key: text }),
    metrics: () => node.metricsText(),
  }[operation];
}

for await (const line of createInterface({ input: process.stdin })) {
  const [operation, key, text, count] = line.split("\t");
  const call = prepare(operation, key, text);
  const start = process.hrtime.bigint();
  for (let left = Number(count); left > 0; left--) {
    const result = call();
    if (result instanceof Promise) await result;
  }
  console.log(String(process.hrtime.bigint() - start));
}
await redis.close();
await node.close();
