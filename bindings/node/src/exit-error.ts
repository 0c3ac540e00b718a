// Tells the cluster which error ends the program, so that it does not look like a clean stop.
import * as c from "./generated/calls";

/** Higher statuses conventionally stand for a signal, which is a deliberate stop. */
const FAILURE_STATUS_MAX = 128;

/** @internal Reports a failed exit on all nodes that are still open then. */
export function reportFailedExit(nodes: ReadonlyMap<number, unknown>): void {
  let uncaught: string | undefined;
  process.on("uncaughtExceptionMonitor", (error: unknown) => {
    uncaught = error instanceof Error ? `${error.name}: ${error.message}` : undefined;
    // A program that handles the error keeps running, and may fail later for another reason.
    setImmediate(() => (uncaught = undefined)).unref();
  });
  process.on("exit", (status) => {
    if (!status || status > FAILURE_STATUS_MAX) return;
    for (const node of nodes.keys()) {
      try {
        c.gossip_exit_error(node, Buffer.from(uncaught ?? `exit status ${status}`));
      } catch {
        // The node has failed or is closing, and the program's own error matters more.
      }
    }
  });
}
