import { type Abortable, Changes, warn } from "./changes";
import { attempt } from "./errors";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import type { Entry } from "./generated/records";
import { checkOptions } from "./options";
import { wait, WAIT_OPTIONS, type WaitOptions } from "./wait";

type Part = (entry: Entry) => string | Uint8Array | undefined;

export interface ConsensusOptions {
  /** What must agree: a protobuf field path such as "1.3", or a function of the entry. */
  part?: string | Part;
  /** Further keys that must have the same value, each with a field path or "". */
  also?: Record<string, string>;
  minMembers?: number;
  /** Only members with this tag count, for example "role=web". */
  tag?: string;
}

/** Watches whether all members have the same value. Close it after use. */
export class Consensus {
  private readonly watch: number;

  /** @internal */
  constructor(node: number, key: string | undefined, options: ConsensusOptions = {}) {
    checkOptions("consensus", options, { part: true, also: true, minMembers: true, tag: true });
    const { part, also = {}, minMembers = 0, tag } = options;
    const field = typeof part === "function" ? "?" : part;
    this.watch = c.gossip_watch_consensus(node, key, field, minMembers, tag);
    try {
      for (const [other, path] of Object.entries(also)) c.gossip_watch_key(this.watch, other, path);
      if (typeof part === "function") this.subscribe(k.EVENT_ASKED).on(() => this.answer(part));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** An entry with the agreed value, or undefined if the members disagree. */
  get entry(): Entry | undefined {
    return c.gossip_watch_wait.poll(this.watch, k.WATCH_BRIEF, 0)?.[0];
  }

  /** Waits for agreement. With `next`, waits for an agreement that was not returned before. */
  async wait(how: WaitOptions & { next?: boolean } = {}): Promise<Entry> {
    checkOptions("consensus.wait", how, { ...WAIT_OPTIONS, next: true });
    const look = (brief: number) => c.gossip_watch_wait(this.watch, brief | k.watchFlags(how), 0);
    return (await wait(this.watch, how, look))[0] as Entry;
  }

  /** Subscribes to agreement being reached, changed or lost. */
  changes(options: Abortable = {}): Changes {
    checkOptions("consensus.changes", options, { signal: true });
    return this.subscribe(k.Kind.consensus, options);
  }

  close(): void {
    attempt(() => c.gossip_watch_free(this.watch), "CLOSED");
  }

  [Symbol.dispose] = (): void => this.close();

  private subscribe(kinds: number, options?: Abortable): Changes {
    return new Changes((to) => c.gossip_watch_subscribe_queue(this.watch, kinds, to, 0), options);
  }

  private answer(part: Part): void {
    const answerOne = (entry: Entry, index: number, list: bigint) => {
      try {
        c.gossip_watch_answer(this.watch, list, index, part(entry));
      } catch (error) {
        c.gossip_watch_answer(this.watch, list, index, undefined);
        warn(error);
      }
    };
    attempt(() => c.gossip_watch_asked(this.watch, answerOne), "CLOSED");
  }
}
