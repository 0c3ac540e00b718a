// A listener whose backlog can be handled synchronously, because `io.emit()` cannot wait for it.
//
// It waits on a second queue. Waiting on its own queue would leave messages inside a pending
// promise, where `catchUp` could not reach them.
import { Changes } from "../changes";
import { attempt, GossipError } from "../errors";
import * as c from "../generated/calls";
import { ErrorCode, subFlags } from "../generated/constants";
import type { Change } from "../generated/records";
import { Listener } from "../listener";

const BATCH = 256;
// Keeps a flood of messages from blocking the event loop indefinitely.
const CATCH_UP_MAX_MS = 250;

/** @internal */
export class Inbox extends Listener {
  private readonly wakeups: Changes;
  private isHandling = false;

  constructor(
    node: number,
    topic: string,
    private readonly handle: (message: Change) => void,
    private readonly onError: (error: unknown) => void,
  ) {
    const flags = subFlags({ noSelf: true, replies: true, waitLater: true });
    super(node, (queue) => c.gossip_listen_queue(node, topic, flags, queue, 0), {});
    // Counts as a running loop, so that a leaving node waits for the backlog.
    this[Symbol.asyncIterator]();
    let wakeupQueue = 0;
    const requestWakeup = () => c.gossip_queue_notify(this.queue, wakeupQueue, 0);
    this.wakeups = new Changes((queue) => (wakeupQueue = queue)).on(() => {
      try {
        this.handleBatch();
      } finally {
        attempt(requestWakeup, "CLOSED");
      }
    }, onError);
    requestWakeup();
  }

  /** Handles the messages that have arrived. Inside a handler, that would reorder them. */
  catchUp(): void {
    const deadline = performance.now() + CATCH_UP_MAX_MS;
    while (!this.isHandling && performance.now() < deadline) {
      if (!this.handleBatch()) return;
    }
  }

  override close(): void {
    this.wakeups.close();
    super.close();
  }

  /** Returns whether there were any messages. */
  private handleBatch(): boolean {
    const batch = attempt(() => c.gossip_queue_take.poll(this.queue, BATCH, 0), "CLOSED") ?? [];
    for (const message of batch) {
      this.isHandling = true;
      try {
        this.dispatch(message);
      } catch (error) {
        this.onError(error);
      } finally {
        this.isHandling = false;
      }
    }
    return batch.length > 0;
  }

  private dispatch(message: Change): void {
    if (message.kind === "closed") {
      this.close();
      if (message.code === ErrorCode.FAILED) throw new GossipError("FAILED", message.text);
    } else if (this.begin(message)) {
      this.handle(message);
    }
  }
}
