// Finds out which functions are running or awaiting the current call.
//
// `await node.close()` in a listener's loop or a leader job must not wait for that loop or job.
// AsyncLocalStorage would detect this too, but it slows down every promise of the process. Async
// stack traces are free until they are read. A runtime that lacks them reports fewer callers, so the
// node waits longer.
import timers from "node:timers";

// Read now, because an application's tests may install fake timers later.
const { setImmediate } = timers;

const FRAMES_MAX = 64;

function identify(site: NodeJS.CallSite): string {
  const start = `${site.getEnclosingLineNumber?.()}:${site.getEnclosingColumnNumber?.()}`;
  return `${site.getFunctionName()} ${site.getFileName()}:${start}`;
}

/** Identifies the functions that await this call, directly or not. */
export async function awaitingCallers(): Promise<string[]> {
  // The callers appear in the stack trace once they have reached their `await`.
  await new Promise((resolve) => setImmediate(resolve));
  return callersOf(callersOf);
}

/** Identifies the functions that have called or await `callee`, innermost first. */
export function callersOf(callee: (...args: never[]) => unknown, limit = FRAMES_MAX): string[] {
  const saved = {
    prepareStackTrace: Reflect.get(Error, "prepareStackTrace") as unknown,
    stackTraceLimit: Error.stackTraceLimit,
  };
  const trace: { stack?: unknown } = {};
  try {
    // Reflect.set does not throw under --frozen-intrinsics.
    Reflect.set(Error, "prepareStackTrace", (_: Error, sites: NodeJS.CallSite[]) => sites);
    Reflect.set(Error, "stackTraceLimit", limit);
    Error.captureStackTrace(trace, callee);
    return Array.isArray(trace.stack) ? (trace.stack as NodeJS.CallSite[]).map(identify) : [];
  } finally {
    Reflect.set(Error, "prepareStackTrace", saved.prepareStackTrace);
    Reflect.set(Error, "stackTraceLimit", saved.stackTraceLimit);
  }
}
