import { addAbortListener } from "node:events";
import { inspect } from "node:util";
import { callable, named } from "./convert";
import { attempt, GossipError } from "./errors";
import * as c from "./generated/calls";
import { ErrorCode } from "./generated/constants";
import type { Change } from "./generated/records";
import { createPoller } from "./poller";
import * as waker from "./waker";

const take = createPoller() ?? waker.take;

export interface Abortable {
  signal?: AbortSignal;
}

// A reader that waits is reachable from `take`, so only abandoned subscriptions are collected.
const free = (queue: number) => attempt(() => c.gossip_queue_free(queue), "CLOSED");
const abandoned = new FinalizationRegistry(free);
export const warn = (error: unknown): void => process.emitWarning(inspect(error), "GossipWarning");

/** A subscription. It ends with `close`, `break`, its signal, or its node. */
export class Changes<T = Change> implements AsyncIterableIterator<T> {
  /** @internal */
  protected readonly queue = c.gossip_queue_new(0);
  private readonly abort?: Disposable;
  private batch: T[] = [];
  private filling?: Promise<void>;
  /** @internal */
  protected end?: Pick<Change, "code" | "text">;

  /** @internal */
  constructor(
    subscribe: (queue: number) => unknown,
    options: Abortable = {},
    private readonly select = (batch: Change[]) => batch as T[],
  ) {
    const { signal } = named(options);
    abandoned.register(this, this.queue);
    subscribe(this.queue);
    this.abort = signal && addAbortListener(signal, () => this.close());
  }

  /** Waits for the next change. Rejects with `FAILED` if the node has failed. */
  async next(): Promise<IteratorResult<T, undefined>> {
    while (this.batch.length || !this.end) {
      if (!this.batch.length) {
        await (this.filling ??= this.fill());
        continue;
      }
      const value = this.batch.shift() as T;
      if (this.begin?.(value) ?? true) return { done: false, value };
    }
    const end = this.end;
    this.close();
    if (end?.code === ErrorCode.FAILED) throw new GossipError("FAILED", end.text);
    return { done: true, value: undefined };
  }

  /** @internal Called before a change is handed out. Returns false to skip it. */
  protected begin?(change: T): boolean;

  /** @internal Takes the next changes without waiting. Do not combine it with `next`. */
  poll(): T[] {
    const batch = attempt(() => c.gossip_queue_take.poll(this.queue, 256, 0), "CLOSED") ?? [];
    return this.select(batch.filter(({ kind }) => kind !== "closed"));
  }

  private async fill(): Promise<void> {
    const batch = await take(this.queue);
    this.filling = undefined;
    if (this.end || !batch.length) return;
    if (batch.at(-1)?.kind === "closed") this.end = batch.pop();
    this.batch = this.select(batch);
  }

  /** Calls `callback` for each change and awaits its result. Errors do not end the subscription. */
  on(callback: (change: T) => unknown, onError: (error: unknown) => unknown = warn): this {
    callable(callback, "the callback");
    const loop = async () => {
      const changes = this[Symbol.asyncIterator]();
      for (let next; !next?.done;) {
        try {
          next = await changes.next();
          if (!next.done) await callback(next.value);
        } catch (error) {
          onError(error);
        }
      }
    };
    // The name tells this loop from all others in a stack trace; see listener.ts.
    Object.defineProperty(loop, "name", { value: `subscription${this.queue}` });
    void loop();
    return this;
  }

  /** Ends the subscription and discards its unread changes. Unread requests are refused. */
  close(): void {
    [this.batch, this.end] = [[], { code: 0, text: "" }];
    this.abort?.[Symbol.dispose]();
    free(this.queue);
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.close();
    return this.next();
  }

  [Symbol.asyncIterator] = (): this => this;
  [Symbol.dispose] = (): void => this.close();
}
