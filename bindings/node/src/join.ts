// Opens a node the way that a service needs it.
import { named, utf8 } from "./convert";
import * as k from "./generated/constants";
import type { Settings } from "./generated/settings";
import { printWarnings } from "./log";
import { Node } from "./node";
import { withdrawOnSignals } from "./signals";

/**
 * Opens a node with the `CLUSTER_GOSSIP_*` variables, and waits until it is synced with the cluster
 * `name`. Rejects with `TIMEOUT` and an explanation after 15 s.
 *
 * Warnings go to the console until you call `logTo`. At SIGTERM, SIGINT or SIGHUP, the node
 * withdraws its endpoints and stops its jobs. It then leaves and ends the process, unless the
 * program has its own listener for the signal, or waits for a registration's `withdrawn`.
 */
export async function join(name: string, settings: Settings = {}): Promise<Node> {
  const cluster = utf8(name, "the cluster name");
  const node = new Node({ ...named(settings), cluster }, { env: true });
  try {
    printWarnings(node.handle, node.changes({ kinds: ["log"] }));
    withdrawOnSignals(node);
    await node.waitSynced({ timeout: k.JOIN_TIMEOUT_MS });
    return node;
  } catch (error) {
    await node.close();
    throw error;
  }
}
