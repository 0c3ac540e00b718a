// Prints the warnings of a node that has no logger.
import timers from "node:timers";
import type { Changes } from "./changes";

// A reader that waits would keep the process alive, so an unreferenced timer polls instead.
const POLL_INTERVAL_MS = 500;
// Read now, because an application's tests may install fake timers later.
const { setInterval, clearInterval } = timers;

/** By the handle of the node. */
const stoppers = new Map<number, () => void>();

/** Writes the warnings and errors of `log` to the console until `stopPrinting`. */
export function printWarnings(node: number, log: Changes): void {
  function flush(): void {
    for (let batch; (batch = log.poll()).length;) {
      for (const { level, key, text } of batch) {
        if (level === "warn" || level === "error") console[level](`${key}: ${text}`);
      }
    }
  }
  const timer = setInterval(flush, POLL_INTERVAL_MS).unref();
  process.on("exit", flush);
  stoppers.set(node, () => {
    clearInterval(timer);
    process.off("exit", flush);
    flush();
    log.close();
  });
}

export function stopPrinting(node: number): void {
  const stop = stoppers.get(node);
  stoppers.delete(node);
  stop?.();
}
