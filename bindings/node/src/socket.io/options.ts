// The adapter's options, and the node that they describe.
import type { AttachedNode, Logger } from "../cluster";
import { resolve } from "../config";
import { invalid } from "../convert";
import type { Settings } from "../generated/settings";
import { Node } from "../node";
import type { Parser } from "./parser";

/** Node settings override the `CLUSTER_GOSSIP_*` variables. One of the two must set `cluster`. */
export interface AdapterOptions extends Settings {
  /** The application's own node, instead of settings. The adapter does not close it. */
  node?: AttachedNode;
  /** Separates Socket.IO applications in one cluster. The default is `socket.io`. */
  topic?: string;
  /** For a process without clients: it receives no events, and is not kept alive. */
  writeOnly?: boolean;
  /** Milliseconds to wait for other servers' responses. The default is 5,000. */
  requestsTimeout?: number;
  /** Serializes messages between servers. The default is JSON with binary attachments. */
  parser?: Parser;
  /** Receives warnings and delivery failures. The default is `console`. */
  logger?: Pick<Logger, "warn" | "error">;
}

// Workers on one host find each other within this range.
const PORTS = "4711-4774";

/** @internal */
export function openNode(settings: Settings): Node {
  if (!settings.cluster && !process.env.CLUSTER_GOSSIP_CLUSTER) {
    invalid(
      "the adapter needs a cluster name, which keeps applications on one host apart: " +
        'call createAdapter({ cluster: "chat" }), or set CLUSTER_GOSSIP_CLUSTER',
    );
  }
  const host = resolve("seeds", settings, { env: true }) ? "" : "127.0.0.1";
  const bootstrap = host ? "500ms" : "2s";
  const text = `bind=${host}:${PORTS}\nbootstrap_timeout=${bootstrap}\nleave_timeout=5s`;
  return new Node(settings, { text, env: true });
}
