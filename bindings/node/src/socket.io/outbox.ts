// `io.emit()` cannot wait, so this holds messages, in order, until the node accepts them.
import { GossipError } from "../errors";
import * as c from "../generated/calls";
import * as k from "../generated/constants";
import { waitOnce } from "../wait";

/** How long a message or a new client waits for the node. Exceeds the bootstrap timeout. */
export const READY_TIMEOUT_MS = 15_000;

interface Pending {
  size: number;
  deadline: number;
  send(): void;
  fail(error: unknown): void;
}

const waiting = new Set<Outbox>();
// Runs first, because the handler in node.ts leaves the cluster.
process.prependListener("exit", () => waiting.forEach((outbox) => outbox.drainBlocking()));

export class Outbox {
  /** Resolves when every message added so far is sent or has failed. */
  drained = Promise.resolve();
  private readonly queue = new Set<Pending>();

  constructor(private readonly node: number) {}

  /** Calls `send` now, and again later if the node is not synced or its buffer is full. */
  add(size: number, send: Pending["send"], fail: Pending["fail"]): void {
    this.queue.add({ size, send, fail, deadline: performance.now() + READY_TIMEOUT_MS });
    if (!waiting.has(this)) this.drained = this.drain();
  }

  /** After `process.exit()`, no promise settles any more. */
  drainBlocking(): void {
    for (const { watch, timeout } of this.sendAll()) {
      try {
        c.gossip_watch_wait(watch, 0, timeout);
      } catch {
        // The next attempt to send reports the cause.
      }
    }
  }

  private async drain(): Promise<void> {
    waiting.add(this);
    for (const { watch, timeout } of this.sendAll()) {
      await waitOnce(watch, { timeout }).catch(() => {});
    }
    waiting.delete(this);
  }

  /** Yields whatever the oldest message has to wait for. */
  private *sendAll(): Generator<{ watch: number; timeout: number }> {
    for (const message of this.queue) {
      try {
        for (let obstacle; (obstacle = this.trySend(message));) yield obstacle;
      } catch (error) {
        message.fail(error);
      }
      this.queue.delete(message);
    }
  }

  private trySend(message: Pending) {
    try {
      message.send();
    } catch (error) {
      const code = error instanceof GossipError && error.code;
      const timeout = Math.ceil(message.deadline - performance.now());
      if (timeout <= 0 && code === "NOT_READY") {
        // Throws an error that names the cause, such as an unreachable seed.
        c.gossip_wait_explain(this.node, k.WAIT_SYNCED, 0, READY_TIMEOUT_MS);
      }
      if (timeout <= 0 || (code !== "NOT_READY" && code !== "LIMIT")) throw error;
      const [goal, size] = code === "LIMIT" ? [k.WAIT_SEND_ROOM, message.size] : [k.WAIT_SYNCED, 0];
      return { watch: c.gossip_watch_node(this.node, goal, size, undefined), timeout };
    }
  }
}
