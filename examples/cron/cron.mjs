// Appends a report to a file every second, on only one replica. See README.md.
import { appendFile } from "node:fs/promises";
import { join } from "cluster-gossip";

const path = process.argv[2];
const node = await join("default"); // at SIGTERM, it waits for a running report, and leaves

node.schedule("reports", "1s", async ({ term }) => {
  if (node.sharedValue("reports/paused", false)) return;
  await appendFile(path, `report in term ${term}\n`);
});
