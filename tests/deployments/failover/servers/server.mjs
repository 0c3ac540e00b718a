// The Node.js server of test_deploys.py. It logs the ID of each POST, and answers with its name.
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { join } from "cluster-gossip";

const node = await join("shop");
const server = createServer(async (request, response) => {
  const call = await text(request);
  if (call) appendFileSync("posts", `${call} ${process.env.NAME}\n`);
  await sleep(20);
  response.end(process.env.NAME);
}).listen(8000);
await node.registerService("web", "http://:8000").withdrawn;
await new Promise((done) => server.close(done));
await node.close();
