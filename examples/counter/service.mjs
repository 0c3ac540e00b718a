// Counts hits per key at the key's owner. README.md explains how it survives a reload.
import cluster from "node:cluster";
import { once } from "node:events";
import { createServer } from "node:http";
import { Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Node } from "cluster-gossip";

// Other members of the cluster, such as a script, have no handler and must not own keys.
const TAG = "service=counter";
const ATTEMPTS = 3;

// With a weight of 0, this worker owns no keys until the others know its handler.
const node = new Node({ tags: TAG, weight: 0, leaveTimeout: "10s" }, { env: true });
node.logTo(console);

const counts = new Map();
node.onRequest("count", async ({ value: hit }) => {
  await sleep(1); // stands for a database write
  counts.set(hit.key, (counts.get(hit.key) ?? 0) + 1);
  node.send("counted", hit);
  return counts.get(hit.key);
});

async function count(hit) {
  for (let attempt = 1; ; attempt++) {
    const [owner] = node.owners(hit.key, { tag: TAG });
    try {
      return (await node.request("count", hit, { to: owner.id, timeout: 10_000 })).value;
    } catch (error) {
      // The owner left after the lookup. No handler has run, so a retry cannot count twice.
      if (error.code !== "NOT_FOUND" || attempt === ATTEMPTS) throw error;
    }
  }
}

const server = createServer(async (request, response) => {
  try {
    const hit = { key: request.url.slice(1), id: request.headers["x-request-id"] };
    const total = await count(hit);
    node.send("served", hit);
    response.end(`${total}\n`);
  } catch (error) {
    response.writeHead(error.canRetry ? 503 : 500).end(`${error.message}\n`);
  }
});

async function shutDown() {
  // The HTTP server first, because its requests need the node.
  // Its own close() would reset a new connection whose request is still on its way.
  setInterval(() => server.closeIdleConnections(), 1000);
  await new Promise((resolve) => Server.prototype.close.call(server, resolve));
  await node.close();
  // The primary may have passed on one more connection, which would hang if this worker exited.
  if (cluster.worker?.isConnected()) await once(cluster.worker.disconnect(), "disconnect");
  process.exit(0);
}
let stopping;
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) {
  process.on(name, () => (stopping ??= shutDown()));
}

try {
  await node.waitListening({ timeout: 30_000 });
  node.reconfigure({ weight: 1 });
  server.listen(process.env.PORT ?? 8080, process.env.HOST ?? "127.0.0.1");
  await once(server, "listening");
  process.send?.("ready");
} catch (error) {
  if (!stopping) throw error;
}
