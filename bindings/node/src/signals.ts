// Leaves the cluster before a signal ends the process.
import { constants } from "node:os";
import { isMainThread } from "node:worker_threads";
import { attempt, GossipError } from "./errors";
import * as c from "./generated/calls";
import { openNodes } from "./node";

const SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
type Signal = (typeof SIGNALS)[number];

let isInstalled = false;
let isStopping = false;

/**
 * Makes all nodes of this process leave before SIGTERM, SIGINT or SIGHUP kills it. The program keeps
 * running meanwhile, so that leader jobs and handlers can finish.
 *
 * A signal does not change while the program has its own listener for it.
 */
export function leaveOnSignals(): void {
  if (!isMainThread) throw new GossipError("NOT_SUPPORTED", "only the main thread gets signals");
  if (isInstalled) return;
  isInstalled = true;
  process.on("newListener", updateSoon).on("removeListener", update);
  SIGNALS.forEach(update);
}

// Listens only while nobody else does. Packages such as signal-exit raise a signal again if theirs
// is the only listener, so a listener that merely did nothing would make the process ignore it.
function update(event: string | symbol): void {
  const signal = SIGNALS.find((name) => name === event);
  if (!signal || !isInstalled) return;
  const count = process.listenerCount(signal);
  if (count === 0) process.on(signal, stop);
  if (count > 1) process.off(signal, stop);
}

// "newListener" is emitted before the listener is added.
const updateSoon = (event: string | symbol): void => process.nextTick(update, event);

function stop(signal: Signal): void {
  // One stop often sends several signals: a closed terminal sends SIGHUP twice.
  if (isStopping) return;
  isStopping = true;
  // The program may exit first, because leaving ends its loops.
  process.on("exit", () => die(signal));
  process.on("uncaughtException", reportWhileStopping);
  const closing = [...openNodes.values()].map((node) => node.close());
  void Promise.allSettled(closing).then(() => die(signal));
}

// An uncaught error must not cut the drain short. A timer that still uses a leaving node is
// expected to fail, so that error is not printed.
function reportWhileStopping(error: unknown): void {
  const isExpected = error instanceof GossipError && ["LEFT", "CLOSED"].includes(error.code);
  const hasOwnListener = process.listenerCount("uncaughtException") > 1;
  if (!isExpected && !hasOwnListener) console.error(error);
}

function die(signal: Signal): void {
  isInstalled = false;
  try {
    // A signal skips the library's exit hook.
    for (const node of openNodes.keys()) {
      attempt(() => c.gossip_leave_flush(node), "TIMEOUT", "FAILED");
    }
    process.removeAllListeners(signal).kill(process.pid, signal);
  } finally {
    // The first process of a container is immune to signals that it does not handle, and Windows
    // cannot raise SIGHUP.
    process.exit(128 + constants.signals[signal]);
  }
}
