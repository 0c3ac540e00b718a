// Lets any number of readers wait for their queues on a single thread of libuv's pool.
import * as c from "./generated/calls";

// Bounds how long a pending take delays worker.terminate(), which runs no exit handler.
const SLICE_MS = 200;
export const BATCH = 256;

const waiters = new Map<number, () => void>();
const shared = c.gossip_queue_new(0);
let isPumping = false;
process.on("exit", () => c.gossip_queue_wake(shared));

/** Resolves when the queue has events or is freed. Keeps the process alive until then. */
export function ready(queue: number): Promise<void> {
  c.gossip_queue_notify(queue, shared, queue);
  const woken = new Promise<void>((resolve) => waiters.set(queue, resolve));
  if (!isPumping) void pump();
  return woken;
}

async function pump(): Promise<void> {
  for (isPumping = true; waiters.size > 0;) {
    for (const { tag } of (await c.gossip_queue_take.async(shared, BATCH, SLICE_MS)) ?? []) {
      waiters.get(tag)?.();
      waiters.delete(tag);
    }
  }
  isPumping = false;
}
