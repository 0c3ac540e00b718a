// The adapter's options.
import type { AttachedNode, Logger } from "../cluster";
import type { Settings } from "../generated/settings";
import type { Parser } from "./parser";

/** Node settings override the `CLUSTER_GOSSIP_*` variables. One of the two must set `cluster`. */
export interface AdapterOptions extends Settings {
  /** The application's own node, instead of settings. The adapter does not close it. */
  node?: AttachedNode;
  /** Separates Socket.IO applications in one cluster. The default is `socket.io`. */
  topic?: string;
  /** For a process without clients: it receives no events, and is not kept alive. */
  writeOnly?: boolean;
  /**
   * Handles the events that have arrived before each broadcast. See `waitDelivered`. The default is
   * true.
   */
  ordered?: boolean;
  /** Called when this server's clients may have missed events, as after a long outage. */
  onGap?: () => unknown;
  /** Milliseconds to wait for other servers' responses. The default is 5,000. */
  requestsTimeout?: number;
  /** Requests wait for a server behind a network outage, or time out, instead of skipping it. */
  waitForUnreachable?: boolean;
  /** Serializes messages between servers. The default is JSON with binary attachments. */
  parser?: Parser;
  /** Receives warnings and delivery failures. The default is `console`. */
  logger?: Pick<Logger, "warn" | "error">;
}
