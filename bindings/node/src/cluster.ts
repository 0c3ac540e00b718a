import { type Abortable, Changes } from "./changes";
import { Consensus, type ConsensusOptions } from "./consensus";
import { choice, cStrings, integer } from "./convert";
import { Service } from "./discovery";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import type { Entry, Member } from "./generated/records";
import { stopPrinting } from "./log";
import { Messaging } from "./messages";
import { checkOptions } from "./options";
import type { ReadOptions } from "./state";
import { WAIT_OPTIONS, waitFor, waitOnce, type WaitOptions } from "./wait";

export type OwnerOptions = k.OwnersFlags & { count?: number; tag?: string };
export type Holders = "all" | "majority" | "present" | number | readonly string[];
export type Logger = Record<"error" | "warn" | "info" | "debug", (message: string) => unknown>;
export type Roster = { version: bigint; entries: Entry[] };
/** `left` is the remaining time in milliseconds, or 0 for a ban without a duration. */
export type Ban = { member: string; by: string; reason: string; left: number };

const OWNER_OPTIONS = { count: true, tag: true, zones: true } as const;

const byName = (rows: c.Row[]) => Object.fromEntries(rows.map(([n, name = ""]) => [name, n]));

/** Everything that a node offers on any thread. */
export class AttachedNode extends Messaging {
  /** This node's member ID. */
  readonly id = this.me.id;
  /** The address that this node advertised when it opened. Others can use it as a seed. */
  readonly address = this.me.address;

  /** Lists the members, including this node. */
  members(options: Pick<k.GetFlags, "departed"> = {}): Member[] {
    checkOptions("members", options, { departed: true });
    return c.gossip_members_get(this.handle, k.getFlags(options));
  }

  /** Finds the endpoints that members have registered under a service name. */
  service(name: string): Service {
    return new Service(this.handle, name);
  }

  /** Waits until `holders` (default: all members) have the write with this sequence number. */
  async waitHeld(seq: bigint, options: WaitOptions & { holders?: Holders } = {}): Promise<void> {
    checkOptions("waitHeld", options, { ...WAIT_OPTIONS, holders: true });
    let { holders = "all" } = options;
    const ids = typeof holders === "object" ? cStrings(holders, "a holder") : undefined;
    if (typeof holders === "number") integer(holders, 1, 2 ** 31, "holders");
    else holders = typeof holders === "object" ? k.Held.all : choice(k.Held, holders, "holders");
    return waitOnce(c.gossip_watch_held(this.handle, seq, holders, ids), options);
  }

  /** Waits for a roster whose version is not `after`. Rejects with `EXCLUDED` after a removal. */
  async nextRoster(after = 0n, options?: WaitOptions): Promise<Roster> {
    await waitFor(this.handle, k.WAIT_ROSTER, after, options);
    const [version, entries] = c.gossip_roster(this.handle);
    return { version, entries };
  }

  /** Watches whether all members agree on a key's value or, without a key, on the topology. */
  consensus(key?: string, options?: ConsensusOptions): Consensus {
    return new Consensus(this.handle, key, options);
  }

  /** Returns the `count` owners of a key, primary first. Throws `NOT_READY` until synced. */
  owners(key: string | Uint8Array, how: OwnerOptions = {}): Member[] {
    checkOptions("owners", how, OWNER_OPTIONS);
    return c.gossip_owners(this.handle, key, how.count ?? 1, how.tag, k.ownersFlags(how));
  }

  /** Whether this node is among the owners of a key. */
  owns(key: string | Uint8Array, how: OwnerOptions = {}): boolean {
    return this.ownerPlace(key, how) > 0;
  }

  /** This node's rank among the owners of a key, starting at 1, or 0 if it is not an owner. */
  ownerPlace(key: string | Uint8Array, how: OwnerOptions = {}): number {
    checkOptions("owns or ownerPlace", how, OWNER_OPTIONS);
    return c.gossip_owns(this.handle, key, how.count ?? 1, how.tag, k.ownersFlags(how));
  }

  /** Subscribes to notifications that some keys may have new owners. */
  ownersChanges(options: Abortable & { tag?: string } = {}): Changes {
    checkOptions("ownersChanges", options, { tag: true, signal: true });
    return new Changes((to) => c.gossip_owners_queue(this.handle, options.tag, to, 0), options);
  }

  /** Bans a member ID for `duration` milliseconds, or until `unban`. */
  ban(member: string, options: { reason?: string; duration?: number } = {}): void {
    checkOptions("ban", options, { reason: true, duration: true });
    c.gossip_ban_with(this.handle, member, options.reason ?? "", options.duration ?? 0);
  }

  /** Lists the active bans. */
  bans(): Ban[] {
    const rows = c.gossip_bans_get(this.handle);
    return rows.map(([left, member, by, reason]) => ({ member, by, reason, left }) as Ban);
  }

  /** Reads the statistics that members publish with `setStatistic`, by member ID. */
  heartbeats(options?: ReadOptions): Map<string, Record<string, c.Integer>> {
    const entries = [...this.get("cluster:heartbeat", options)];
    return new Map(entries.map(([id, { raw }]) => [id, byName(c.gossip_statistics_read(raw))]));
  }

  /** Returns counters and gauges by name. */
  metrics(): Record<string, c.Integer> {
    return byName(c.gossip_metrics_get(this.handle));
  }

  /** Forwards log lines and warnings to a logger such as `console`, pino or winston. */
  logTo(logger: Logger = console): Changes {
    stopPrinting(this.handle);
    return this.changes({ kinds: ["log"] }).on(({ level = "info", key, text }) =>
      logger[level === "trace" ? "debug" : level](`${key}: ${text}`),
    );
  }
}
