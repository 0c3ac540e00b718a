// Leaves the cluster before a signal ends the process.
import { constants } from "node:os";
import { setImmediate } from "node:timers";
import { isMainThread } from "node:worker_threads";
import { attempt, GossipError } from "./errors";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import { closeHooks, leaveAtExit, type Node, openNodes } from "./node";
import { registrationsOf, withdraw, withdrawnWhileAwaited } from "./services";

const SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
type Signal = NodeJS.Signals;

// Time for a program's own cleanup after it has closed its nodes. The signal then ends the process,
// because a forgotten socket or the channel of a cluster worker would keep it alive.
const CLEANUP_MS = 5000;

// Time for a program to close its servers and nodes. One silent client can keep a server open, and
// the node must still leave within the 30 s that Kubernetes and ECS allow by default.
const DRAIN_MS = 25_000;

// One stop often sends several signals: a closed terminal sends SIGHUP twice. A signal that comes
// later than this ends the process at once.
const SAME_STOP_MS = 1000;

/** The open nodes of `join`, each with a promise for its end. */
const joined = new Map<Node, Promise<void>>();
/** The joined nodes that have not had a signal yet. */
const serving = new Set<Node>();
/** The joined nodes whose program waits for `withdrawn`, and then closes the node itself. */
const draining = new Set<Node>();

let isInstalled = false;
let leavesAlways = false;
/** When the signal that ends the process arrived. */
let stoppingSince: number | undefined;
/** Whether the event loop is running its extra turn for a held signal. */
let isInLastTurn = false;

/**
 * Makes all nodes of this process leave before SIGTERM, SIGINT or SIGHUP kills it. The program keeps
 * running meanwhile, so that leader jobs and handlers can finish.
 *
 * A signal does not change while the program has its own listener for it.
 */
export function leaveOnSignals(): void {
  if (!isMainThread) throw new GossipError("NOT_SUPPORTED", "only the main thread gets signals");
  leavesAlways = true;
  install();
}

/** @internal Handles signals while `node` is open, and withdraws it at the first one. */
export function withdrawOnSignals(node: Node): void {
  const closed = new Promise<void>((resolve) =>
    closeHooks.set(node.handle, () => {
      for (const nodes of [joined, serving, draining]) nodes.delete(node);
      SIGNALS.forEach(update);
      resolve();
    }),
  );
  joined.set(node, closed);
  serving.add(node);
  install();
  holdSignals(node);
}

const holdSignals = (node: Node): void =>
  c.gossip_withdraw_on_signals(node.handle, k.SIGNALS_INTERRUPT);

// A signal ends registrations and jobs, which can leave the event loop empty before it has read the
// signal. The process would then exit without running the signal's listeners, or the signal would
// kill it in the middle of its exit, before the node has left.
function receiveHeldSignal(): void {
  isInLastTurn = !isInLastTurn && serving.size > 0;
  if (!isInLastTurn) return;
  // This call returns only after the library has sent a held signal again.
  for (const node of serving) attempt(() => holdSignals(node), "FAILED");
  // The inner callback runs only if the program has found new work during this turn.
  setImmediate(() => setImmediate(() => (isInLastTurn = false)).unref());
}

function install(): void {
  if (!isInstalled) {
    process.on("newListener", updateSoon).on("removeListener", update);
    process.on("beforeExit", receiveHeldSignal);
  }
  isInstalled = true;
  SIGNALS.forEach(update);
}

const hasOtherListeners = (signal: Signal) => process.listeners(signal).some((it) => it !== handle);

// Packages such as signal-exit raise a signal again if theirs is the only listener, so a listener
// that merely did nothing would make the process ignore it. Beside other listeners, this one
// therefore runs first, and has removed itself by the time that they count.
function update(event: string | symbol): void {
  const signal = SIGNALS.find((name) => name === event);
  if (!signal || !isInstalled) return;
  // A program that listens for SIGHUP usually reloads or ignores it, and keeps serving.
  const isNeeded = hasOtherListeners(signal)
    ? serving.size > 0 && signal !== "SIGHUP"
    : leavesAlways || stoppingSince !== undefined || joined.size > 0;
  const isListening = process.listeners(signal).includes(handle);
  if (isNeeded && !isListening) process.prependListener(signal, handle);
  if (!isNeeded && isListening) process.off(signal, handle);
}

// "newListener" is emitted before the listener is added.
const updateSoon = (event: string | symbol): void => process.nextTick(update, event);

function handle(signal: Signal): void {
  for (const node of serving) {
    const isAwaited = registrationsOf(node.handle).some((it) => it.isAwaited);
    if (withdrawnWhileAwaited.delete(node.handle) || isAwaited) draining.add(node);
    // A node that has failed has nothing to withdraw.
    withdraw(node.handle).catch(() => {});
  }
  serving.clear();
  SIGNALS.forEach(update);
  if (hasOtherListeners(signal)) return;
  if (stoppingSince !== undefined) {
    if (performance.now() - stoppingSince > SAME_STOP_MS) die(signal);
    return;
  }
  stoppingSince = performance.now();
  if (draining.size === 0) return stop(signal);
  setTimeout(stop, DRAIN_MS, signal).unref();
  const closed = [...draining].map((node) => joined.get(node)!);
  void Promise.all(closed).then(() => setTimeout(stop, CLEANUP_MS, signal).unref());
}

function stop(signal: Signal): void {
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
    for (const node of openNodes.keys()) leaveAtExit(node);
    process.removeAllListeners(signal).kill(process.pid, signal);
  } finally {
    // The first process of a container is immune to signals that it does not handle, and Windows
    // cannot raise SIGHUP.
    process.exit(128 + constants.signals[signal]);
  }
}
