// Lets any number of readers wait on a single thread of libuv's pool. One reader, the holder,
// blocks on its own queue. The other queues notify a shared queue, which notifies the holder's.
import { setImmediate as nextTurn } from "node:timers/promises";
import { attempt, GossipError, tolerate } from "./errors";
import * as c from "./generated/calls";
import type { Change } from "./generated/records";

// Bounds how long a pending take delays worker.terminate(), which runs no exit handler.
const SLICE_MS = 200;
const BATCH = 256;

const waiters = new Map<number, () => void>();
const shared = c.gossip_queue_new(0);
let hasHolder = false;
process.on("exit", () => c.gossip_queue_wake(shared));

const poll = (queue: number) => attempt(() => c.gossip_queue_take.poll(queue, BATCH, 0), "CLOSED");
const withoutNotifications = (batch: Change[] = []) => batch.filter((event) => event.tag === 0);
// A reader that is busy or closed does not come back, so another must become the holder.
const handOver = () => nextTurn().then(() => hasHolder || waiters.values().next().value?.());

/** Waits for events, and may return none. Always yields to the event loop, and keeps it alive. */
export async function take(queue: number): Promise<Change[]> {
  if (hasHolder) {
    c.gossip_queue_notify(queue, shared, queue);
    await new Promise<void>((resolve) => waiters.set(queue, resolve));
    waiters.delete(queue);
    if (waiters.size) void handOver();
    return withoutNotifications(poll(queue));
  }
  c.gossip_queue_notify(shared, queue, shared);
  hasHolder = true;
  const all = await c.gossip_queue_take.async(queue, BATCH, SLICE_MS).catch((error) =>
    // koffi refuses the call while too many are pending, including those of other packages.
    error instanceof GossipError ? tolerate(error, "CLOSED") : nextTurn(poll(queue)),
  );
  const batch = withoutNotifications(all);
  hasHolder = false;
  if (batch.length !== all?.length) poll(shared)?.forEach(({ tag }) => waiters.get(tag)?.());
  // The holder gets events soonest, so an idle holder lets a reader that just got events take over.
  if (!batch.length) await nextTurn();
  if (waiters.size) void handOver();
  return batch;
}
