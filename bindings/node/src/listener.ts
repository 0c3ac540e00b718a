// Subscriptions to messages. They report each message that they hand out, so that the library can
// refuse the requests that are still in their batch, and a leaving node can wait for their loops.
import { awaitingCallers, callersOf } from "./callers";
import { type Abortable, Changes } from "./changes";
import { attempt, tolerate } from "./errors";
import * as c from "./generated/calls";
import { READER_CALLBACKS, READER_SERVING, READER_TRACKED } from "./generated/constants";
import type { Change } from "./generated/records";

/** By queue, the node of each running loop, and the function that contains the loop. */
const loops = new Map<number, { node: number; runner?: string }>();
const abandoned = new FinalizationRegistry((queue: number) => loops.delete(queue));

function setReader(queue: number, mode: number): void {
  attempt(() => c.gossip_queue_set_reader(queue, mode), "CLOSED");
}

/** @internal */
export class Listener extends Changes {
  constructor(
    private readonly node: number,
    subscribe: (queue: number) => unknown,
    options: Abortable,
  ) {
    super(subscribe, options);
    abandoned.register(this, this.queue);
    setReader(this.queue, READER_TRACKED);
  }

  override [Symbol.asyncIterator] = (): this => {
    if (!this.end) {
      const [runner] = callersOf(this[Symbol.asyncIterator], 1);
      loops.set(this.queue, { node: this.node, runner });
      setReader(this.queue, READER_SERVING);
    }
    return this;
  };

  override on(...parameters: Parameters<Changes["on"]>): this {
    super.on(...parameters);
    if (loops.has(this.queue)) setReader(this.queue, READER_CALLBACKS);
    return this;
  }

  override close(): void {
    loops.delete(this.queue);
    super.close();
  }

  protected override begin(message: Change): boolean {
    try {
      c.gossip_queue_begin(this.queue, message.seq || 0);
      return true;
    } catch (error) {
      return tolerate(error, "TIMEOUT", "CLOSED") ?? false;
    }
  }
}

/** Keeps a leaving node from waiting for the loops that await this call, directly or not. */
export async function releaseAwaitingLoops(node: number): Promise<void> {
  if (![...loops.values()].some((loop) => loop.node === node)) return;
  const callers = new Set<string | undefined>(await awaitingCallers());
  for (const [queue, loop] of loops) {
    if (loop.node === node && callers.has(loop.runner)) setReader(queue, READER_TRACKED);
  }
}

/** Keeps all nodes from waiting for loops, because the event loop has stopped. */
export function releaseAllLoops(): void {
  for (const queue of loops.keys()) setReader(queue, READER_TRACKED);
}
