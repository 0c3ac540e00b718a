// The Socket.IO adapter: `io.adapter(createAdapter({ cluster: "chat" }))`.
import type { Namespace, Server } from "socket.io";
import { invalid, named } from "../convert";
import { checkOptions } from "../options";
import { GossipAdapter } from "./adapter";
import { Backplane } from "./backplane";
import type { AdapterOptions } from "./options";
import { READY_TIMEOUT_MS } from "./outbox";

export type { AdapterOptions, GossipAdapter };

/** Returns the adapter constructor for `io.adapter()`, or for the server's `adapter` option. */
export function createAdapter(options: AdapterOptions = {}): (nsp: Namespace) => GossipAdapter {
  named(options);
  const backplanes = new WeakMap<Server, Backplane>();
  // Socket.IO calls this with `new`, which an arrow function does not allow.
  return function (nsp) {
    const backplane = backplanes.get(nsp.server) ?? new Backplane(options);
    backplanes.set(nsp.server, backplane);
    return new GossipAdapter(nsp, backplane);
  };
}

/**
 * Waits until the events emitted so far no longer depend on this process. The server remains usable.
 * Resolves to false if an event could not be sent since the last call, or if a receiver has not
 * acknowledged its events within `timeout` milliseconds. The reason is logged.
 */
export async function waitSent(io: Server, options: { timeout?: number } = {}): Promise<boolean> {
  const { timeout } = checkOptions("waitSent", options, { timeout: true });
  return adapterOf(io).waitSent(timeout ?? READY_TIMEOUT_MS);
}

/**
 * Waits until every responsive server has queued the events emitted so far. If the servers use
 * `ordered`, these events then precede every later broadcast. A paused server is skipped.
 */
export async function waitDelivered(io: Server): Promise<void> {
  return adapterOf(io).waitDelivered();
}

function adapterOf(io: Server): GossipAdapter {
  const { adapter } = io.sockets;
  return adapter instanceof GossipAdapter ? adapter : invalid("the server has another adapter");
}
