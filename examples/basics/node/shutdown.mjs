// Saves orders to a file, and finishes the accepted orders before it exits.
import { open } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { join } from "cluster-gossip";

const stopping = new Promise((resolve) => {
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, resolve);
});
const file = await open(process.argv[2], "a");
const node = await join("default");

// An async handler serves one request at a time.
node.onRequest("orders", async ({ value: order }) => {
  if (typeof order !== "string") throw new TypeError("an order must be a string");
  console.log("saving", order);
  await sleep(200); // simulates slow work
  await file.appendFile(`${order}\n`);
  return "saved";
});
console.log("ready");

await stopping;
// The node closes first, because it waits for the handler, which still needs the file.
await node.close();
await file.close();
console.log("stopped");
