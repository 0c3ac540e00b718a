// Appends a report to a file every second, on only one replica. See README.md.
import { appendFile } from "node:fs/promises";
import { join } from "cluster-gossip";

const path = process.argv[2];
const node = await join("default"); // at SIGTERM, it waits for a running report, and leaves

node.schedule("reports", "1s", async ({ since, slot, term }) => {
  const [from, to] = [since, slot].map((time) => Math.floor(time.getTime() / 1000));
  await appendFile(path, `report from ${from} to ${to} in term ${term}\n`);
});
