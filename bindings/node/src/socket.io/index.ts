// The Socket.IO adapter: `io.adapter(createAdapter({ cluster: "chat" }))`.
import type { Namespace, Server } from "socket.io";
import { named } from "../convert";
import { GossipAdapter } from "./adapter";
import { Backplane } from "./backplane";
import type { AdapterOptions } from "./options";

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
