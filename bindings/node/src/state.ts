import { isDeepStrictEqual } from "node:util";
import { type Abortable, Changes } from "./changes";
import { callable, choice, invalid, named } from "./convert";
import { attempt } from "./errors";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import { Methods } from "./generated/methods";
import type { Change, Entry } from "./generated/records";
import { checkOptions } from "./options";
import type { EntryOf, ViewChangeOf } from "./typed";
import { Any, encode, type Value } from "./values";

export interface WriteOptions extends k.SetFlags {
  /** Deletes the value after this many milliseconds. */
  ttl?: number;
}

export type ReadOptions = Pick<k.GetFlags, "departed" | "synced"> & { member?: string };

export interface Filter
  extends Abortable, Omit<k.SubFlags, "prefix" | "replies" | "noWait" | "waitLater"> {
  /** The default is all entry events. */
  kinds?: readonly k.Kind[];
  key?: string;
  prefix?: string;
  member?: string;
  /** Resumes journals: the last handled position of each member. */
  after?: Record<string, bigint>;
}

const WRITE_OPTIONS = { ttl: true, ifChanged: true } as const;
const SHARE_OPTIONS = { ...WRITE_OPTIONS, default: true } as const;
const READ_OPTIONS = {
  member: true,
  departed: true,
  synced: true,
  prefix: true,
  shared: true,
} as const;
const FILTER_OPTIONS = {
  kinds: true,
  key: true,
  prefix: true,
  member: true,
  after: true,
  initial: true,
  noSelf: true,
  view: true,
  shared: true,
  signal: true,
} as const;

/** Entries, shared values, journals, and subscriptions to them. */
export class State extends Methods {
  private lastRead = Promise.resolve<Entry[]>([]);

  /** Writes one of this node's entries. Returns its sequence number, for `waitHeld`. */
  set(key: string, value: Value, options: WriteOptions = {}): bigint {
    checkOptions("set", options, WRITE_OPTIONS);
    const [ttl, flags] = [options.ttl ?? 0, k.setFlags(options)];
    return value instanceof Any
      ? c.gossip_set_with(this.handle, key, value.typeUrl, value.value, ttl, flags)
      : c.gossip_set_plain(this.handle, key, ...encode(value), ttl, flags);
  }

  /** Reads the entries under a key, by member ID. */
  get(key: string, options?: ReadOptions): Map<string, Entry>;
  get<T extends Value>(key: string, options?: ReadOptions): Map<string, EntryOf<T>>;
  get(key: string, options: ReadOptions = {}): Map<string, Entry> {
    checkOptions("get", options, READ_OPTIONS);
    const entries = c.gossip_get(this.handle, options.member, key, k.getFlags(options));
    return new Map(entries.map((entry) => [entry.member, entry]));
  }

  /** Reads all entries whose key starts with a prefix. */
  entries(prefix?: string, options?: ReadOptions): Entry[];
  entries<T extends Value>(prefix?: string, options?: ReadOptions): EntryOf<T>[];
  entries(prefix = "", options: ReadOptions = {}): Entry[] {
    checkOptions("entries", options, READ_OPTIONS);
    return c.gossip_get(this.handle, options.member, prefix, k.getFlags(options) | k.GET_PREFIX);
  }

  /** Reads one of this node's entries. */
  override getOwn(key: string): Entry | undefined;
  override getOwn<T extends Value>(key: string): EntryOf<T> | undefined;
  override getOwn(key: string): Entry | undefined {
    return super.getOwn(key);
  }

  /** Reads a shared value. Throws `NOT_READY` until the node is synced. */
  override getShared(key: string): Entry | undefined;
  override getShared<T extends Value>(key: string): EntryOf<T> | undefined;
  override getShared(key: string): Entry | undefined {
    return super.getShared(key);
  }

  /** Reads all shared values whose key starts with a prefix. */
  override sharedEntries(prefix?: string): Entry[];
  override sharedEntries<T extends Value>(prefix?: string): EntryOf<T>[];
  override sharedEntries(prefix?: string): Entry[] {
    return super.sharedEntries(prefix);
  }

  /** Writes a shared value, which outlives this node. Throws `NOT_READY` until it is synced. */
  share(key: string, value: Value, options: WriteOptions & k.ShareFlags = {}): bigint {
    checkOptions("share", options, SHARE_OPTIONS);
    const [ttl, flags] = [options.ttl ?? 0, k.setFlags(options) | k.shareFlags(options)];
    return value instanceof Any
      ? c.gossip_share(this.handle, key, value.typeUrl, value.value, ttl, flags)
      : c.gossip_share_plain(this.handle, key, ...encode(value), ttl, flags);
  }

  /** Writes a default, which loses to every real write or deletion. Works before the sync too. */
  shareDefault(key: string, value: Value): bigint {
    return this.share(key, value, { default: true });
  }

  /** Appends to a journal that retains `keep` entries, and returns the new position. */
  append(key: string, value: Value, options: { keep?: number } = {}): bigint {
    const { keep = 0 } = checkOptions("append", options, { keep: true });
    return value instanceof Any
      ? c.gossip_append(this.handle, key, value.typeUrl, value.value, keep)
      : c.gossip_append_plain(this.handle, key, ...encode(value), keep);
  }

  /** Reads up to `max` entries of a member's journal that follow the position `after`. */
  async readJournal(member: string, key: string, options: { after?: bigint; max?: number } = {}) {
    const { after = 0n, max = 1000 } = checkOptions("readJournal", options, {
      after: true,
      max: true,
    });
    if (!after) return c.gossip_journal_get(this.handle, member, key, after, max);
    // Resuming can block. One read at a time leaves the thread pool and koffi free for events.
    const read = () => c.gossip_journal_get.async(this.handle, member, key, after, max);
    return (this.lastRead = this.lastRead.then(read, read));
  }

  /** Subscribes to events. */
  changes(filter: Filter = {}): Changes {
    checkOptions("changes", filter, FILTER_OPTIONS);
    return this.subscribe(filter);
  }

  /** Subscribes to entries being added, changed and removed, starting with the existing ones. */
  view(filter?: Omit<Filter, "kinds">): Changes;
  view<T extends Value>(filter?: Omit<Filter, "kinds">): Changes<ViewChangeOf<T>>;
  view(filter: Omit<Filter, "kinds"> = {}): Changes {
    checkOptions("view", filter, FILTER_OPTIONS);
    return this.subscribe({ ...filter, view: true }, (all) => all.filter((it) => it.view));
  }

  /** Subscribes to a journal: its retained entries, `initial_done`, and then new entries. */
  follow(key: string, filter: Omit<Filter, "kinds" | "key" | "prefix"> = {}): Changes {
    checkOptions("follow", filter, FILTER_OPTIONS);
    return this.subscribe({ initial: true, ...filter, key, kinds: ["appended"] });
  }

  /** Aggregates all members' values under a key. Returns null if there is no result. */
  merged(key: string, merge: k.Merge): Value {
    return c.gossip_merge(this.handle, key, choice(k.Merge, merge, "merge"))[0]?.value ?? null;
  }

  /** Subscribes to a merged value: the current result, `initial_done`, and then new results. */
  mergedChanges(key: string, merge: k.Merge, options: Abortable = {}): Changes {
    checkOptions("mergedChanges", options, { signal: true });
    const rule = choice(k.Merge, merge, "merge");
    return new Changes((queue) => c.gossip_merge_queue(this.handle, key, rule, queue, 0), options);
  }

  /** Subscribes to a custom aggregate of the entries under a key, and skips unchanged results. */
  fold<T>(key: string, fold: (entries: Map<string, Entry>) => T, options: Abortable = {}) {
    checkOptions("fold", options, { signal: true });
    callable(fold, "the fold");
    let last: T[] = [];
    // Not a view, which omits an entry that the fold has read if it is deleted before its event.
    const kinds: Filter["kinds"] = ["entries", "members", "synced"];
    return this.subscribe({ ...options, key, initial: true, kinds }, () => {
      const entries = attempt(() => this.get(key, { synced: true }), "NOT_READY", "CLOSED");
      const result = entries ? [fold(entries)] : last;
      return isDeepStrictEqual(result, last) ? [] : [...(last = result)];
    });
  }

  private subscribe<T>(filter: Filter, select?: (batch: Change[]) => T[]): Changes<T> {
    const { kinds = ["entries"], prefix, key = prefix, member, after = {} } = filter;
    if (prefix !== undefined && key !== prefix) invalid("pass either key or prefix, not both");
    const mask = [kinds].flat().reduce((all, kind) => all | choice(k.Kind, kind, "the kind"), 0);
    const flags = k.subFlags({ ...filter, prefix: prefix !== undefined });
    const lines = Object.entries(named(after)).map(([id, at]) => `${at} ${id}\n`);
    const subscribe = (to: number) =>
      c.gossip_subscribe_queue_with(this.handle, mask, member, key, flags, lines.join(""), to, 0);
    return new Changes(subscribe, filter, select);
  }
}
