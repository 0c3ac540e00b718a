// Turns the library's watches into promises.
import { type Abortable, Changes } from "./changes";
import { millis, named } from "./convert";
import { attempt } from "./errors";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import { checkOptions } from "./options";

export interface WaitOptions extends Abortable {
  /** Rejects with `TIMEOUT` after this many milliseconds. The default is no limit. */
  timeout?: number;
}

/** @internal */
export const WAIT_OPTIONS = { timeout: true, signal: true } as const;

/** Calls `look` after each event of the watch, until it no longer fails with `TIMEOUT`. */
export async function wait<T>(watch: number, options: WaitOptions, look: (flags: number) => T) {
  const timeout = Math.max(0, millis(named(options).timeout ?? Infinity, "timeout"));
  options.signal?.throwIfAborted();
  const subscribe = (to: number) => c.gossip_watch_subscribe_queue(watch, k.EVENTS_WAIT, to, 0);
  const events = attempt(() => new Changes(subscribe, options), "CLOSED", "LEFT");
  // setTimeout would fire at once for a delay that exceeds 31 bits.
  const timer = timeout < 2 ** 31 ? setTimeout(() => events?.close(), timeout) : undefined;
  try {
    do {
      const result = attempt(() => look(k.WATCH_BRIEF), "TIMEOUT");
      if (result !== undefined) return result;
    } while (events && !(await events.next()).done);
    options.signal?.throwIfAborted();
    return look(0);
  } finally {
    clearTimeout(timer);
    events?.close();
  }
}

/** Waits until the condition of a watch holds, and frees the watch. */
export async function waitOnce(watch: number, options: WaitOptions = {}): Promise<void> {
  const held = wait(watch, options, (flags) => c.gossip_watch_wait(watch, flags, 0));
  await held.finally(() => c.gossip_watch_free(watch));
}

/** Like `waitFor`, for a goal that concerns the listeners of a topic. */
export const waitForTopic = async (node: number, goal: number, topic: string): Promise<void> =>
  waitOnce(c.gossip_watch_node(node, goal, 0, topic));

export async function waitFor(node: number, goal: number, n: c.Integer, options: WaitOptions = {}) {
  checkOptions("a wait", options, WAIT_OPTIONS);
  return waitOnce(c.gossip_watch_node(node, goal, n, undefined), options);
}
