// The client's side of service discovery.
import { Changes, type Abortable } from "./changes";
import { callable, cStrings, invalid, named, utf8 } from "./convert";
import { attempt } from "./errors";
import * as c from "./generated/calls";
import { checkOptions } from "./options";

/** One member's endpoint of a service, as it was when it was read. */
export interface Instance {
  /** The endpoint. Workers that share a port have the same URL. */
  readonly url: string;
  /** The member's ID, which leads to its entries. */
  readonly member: string;
  /** The member's display name. */
  readonly name: string;
  /** The member's zone, or "". */
  readonly zone: string;
  /** The member's tags, including `zone`. */
  readonly tags: Readonly<Record<string, string>>;
  /** Any state but "healthy" means that the client is failing open. */
  readonly state: "healthy" | "failing" | "unresponsive" | "unreachable";
}

export interface PickOptions {
  /** All nodes pick the same endpoint for a key. If an endpoint goes away, only its keys move. */
  key?: string | Uint8Array;
  /** The tags that the member must have, such as `{ zone: "a" }`. */
  tags?: Readonly<Record<string, string>>;
  /** The endpoints to skip, such as those that have just failed. */
  exclude?: Iterable<string>;
}

function readInstance(texts: string[]): Instance {
  const [url = "", member = "", name = "", zone = "", state, ...rest] = texts;
  const pairs = rest.flatMap((text, at) => (at % 2 ? [] : [[text, rest[at + 1]!] as const]));
  const tags = Object.fromEntries(pairs);
  return { url, member, name, zone, tags, state: state as Instance["state"] };
}

/** @internal */
export function excluded(urls: Iterable<string> = []): string[] {
  if (typeof urls === "object" && Symbol.iterator in Object(urls)) return [...urls];
  return invalid(`exclude must be a list of endpoints, got ${typeof urls}`);
}

/** A client's view of a service. Its calls read local memory. */
export class Service {
  /** @internal */
  constructor(
    private readonly node: number,
    private readonly name: string,
  ) {}

  /**
   * Returns one of the `endpoints` that meet the options, round robin unless there is a `key`.
   * Throws `NOT_FOUND` if there is none.
   */
  pick(options: PickOptions = {}): string {
    const known = { key: true, tags: true, exclude: true } as const;
    const { key, tags = {}, exclude } = checkOptions("pick", options, known);
    const pairs = Object.entries(named(tags));
    const wanted = pairs.map(([name, value]) => `${name}=${utf8(value, "a tag's value")}`);
    const lists = [cStrings(wanted, "a tag"), cStrings(excluded(exclude), "an endpoint")] as const;
    return c.gossip_service_pick_with(this.node, this.name, key, ...lists).toString();
  }

  /** Lists the healthy endpoints. If there are none, it lists the failing or last known ones. */
  endpoints(): string[] {
    return c.gossip_service_endpoints(this.node, this.name).map(([, endpoint = ""]) => endpoint);
  }

  /** Returns one record for each member behind the `endpoints`, ordered by URL. */
  instances(): Instance[] {
    const rows = c.gossip_service_instances(this.node, this.name);
    return rows.map(([, ...texts]) => readInstance(texts));
  }

  /**
   * Calls `callback` with the `instances`: once at the start, and then after each change. Each call
   * is awaited, and a slow callback gets only the latest list. Close the result to end the calls.
   */
  onChange(callback: (instances: Instance[]) => unknown, options: Abortable = {}): Changes {
    callable(callback, "the callback");
    checkOptions("onChange", options, { signal: true });
    const subscribe = (queue: number) => c.gossip_service_queue(this.node, this.name, queue, 0);
    return new Changes(subscribe, options).on(() => {
      const instances = attempt(() => this.instances(), "CLOSED");
      return instances && callback(instances);
    });
  }

  /** @internal Whether a client should stop waiting for this endpoint, and ask another instance. */
  isLost(url: string): boolean {
    const ask = () => c.gossip_service_lost(this.node, this.name, url);
    return Boolean(attempt(ask, "CLOSED", "ID_TAKEN"));
  }
}
