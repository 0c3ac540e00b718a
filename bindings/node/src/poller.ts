// Lets readers wait in the event loop itself. Compared with waker.ts, this saves a thread handoff
// per event, and a busy thread pool delays nothing.
import { node } from "koffi";
import timers from "node:timers";
import { isMainThread } from "node:worker_threads";
import { attempt } from "./errors";
import * as c from "./generated/calls";
import type { Change } from "./generated/records";

const BATCH = 256;
// Read now, because an application's tests may install fake timers later.
const { setImmediate } = timers;

type PollHandle = ReturnType<typeof node.poll>;

/** koffi does not document `node.poll`, so any version may remove or change it. */
function watchDescriptor(fd: number, onReadable: () => void): PollHandle | undefined {
  try {
    const handle = node.poll(fd, onReadable);
    handle.unref();
    return handle;
  } catch {
    return undefined;
  }
}

/** Returns undefined unless this is Node.js's main thread, and koffi can poll a queue. */
export function createPoller(): ((queue: number) => Promise<Change[]>) | undefined {
  // koffi aborts the process when a worker thread with a poll handle ends.
  if (!isMainThread || "bun" in process.versions || "deno" in process.versions) return undefined;
  const shared = c.gossip_queue_new(0);
  const fd = attempt(() => c.gossip_queue_fd(shared), "NOT_SUPPORTED", "NO_RESOURCES");
  if (fd === undefined) return void c.gossip_queue_free(shared);

  const waiters = new Map<number, (batch: Change[]) => void>();
  const poll = (queue: number) => c.gossip_queue_take.poll(queue, BATCH, 0);
  const dispatch = () => {
    for (const { tag } of poll(shared) ?? []) {
      waiters.get(tag)?.(attempt(() => poll(tag), "CLOSED") ?? []);
      waiters.delete(tag);
    }
    if (!waiters.size) handle?.unref();
  };
  // Promise continuations would not run after a callback from koffi.
  const handle = watchDescriptor(fd, () => setImmediate(dispatch));
  if (!handle) return void c.gossip_queue_free(shared);

  return (queue) =>
    new Promise((resolve) => {
      c.gossip_queue_notify(queue, shared, queue);
      waiters.set(queue, resolve);
      handle.ref();
    });
}
