// Appends a report to a file every second, on only one replica. See README.md.
import { appendFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { leaveOnSignals, Node } from "cluster-gossip";

const INTERVAL = 1000; // milliseconds
const path = process.argv[2];

const node = new Node({}, { env: true });
node.logTo(console);
leaveOnSignals(); // ends the term, and waits for a running report

await node.runAsLeader("reports", { retry: true }, async ({ term, signal, remaining }) => {
  while (true) {
    // Follows the wall clock, so that a new leader keeps the schedule. Timers can fire early.
    const due = (Math.floor(Date.now() / INTERVAL) + 1) * INTERVAL;
    while (Date.now() < due) await sleep(Math.max(due - Date.now(), 1), undefined, { signal });
    // After a blocked event loop, the timer can fire before the signal aborts.
    if (remaining() === 0) return;
    if (!node.sharedValue("reports/paused", false)) {
      await appendFile(path, `report in term ${term}\n`);
    }
  }
});
