// Runs work under a lease. The library decides when each term starts and ends.
import { addAbortListener } from "node:events";
import { callable } from "./convert";
import { attempt } from "./errors";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import { wait, waitFor, type WaitOptions } from "./wait";

export interface LeaderOptions extends WaitOptions {
  /** The number of votes that a leader needs; 0 for no vote. The default is "auto". */
  quorum?: number | "auto";
  /** The lease period in milliseconds. */
  lease?: number;
  /** Ends the term after this many milliseconds without `reportProgress`. */
  watchdog?: number;
}

/** One term of leadership. */
export interface Lead {
  /** The fencing token, which grows from one leader to the next. */
  readonly term: bigint;
  /** Aborts when the work must stop. */
  readonly signal: AbortSignal;
  /** Milliseconds of guaranteed leadership, or 0. Correct even after a blocked event loop. */
  readonly remaining: () => number;
  /** Restarts the watchdog. */
  readonly reportProgress: () => void;
}

export type Work<T = unknown> = (lead: Lead) => T | Promise<T>;
type Campaign = LeaderOptions & { once?: boolean; single?: boolean };

/** Runs a job until it is over, or for one term if `single`. Returns its last term's result. */
export async function campaign<T>(node: number, name: string, how: Campaign, work: Work<T>) {
  const { quorum = "auto", lease = 0, watchdog = 0, timeout, signal, single = how.once } = how;
  callable(work, "the work");
  const votes = quorum === "auto" ? k.QUORUM_AUTO : quorum;
  const job = c.gossip_watch_job(node, name, votes, lease, watchdog, k.jobFlags(how));
  const nextTerm = () => wait(job, { timeout }, (flags) => c.gossip_term_wait(job, flags, 0));
  let abort, term, last: { value?: T } | undefined;
  try {
    abort = signal && addAbortListener(signal, () => c.gossip_job_stop(job));
    while ((term = await nextTerm()) && !signal?.aborted) {
      const ended = new AbortController();
      const lead = guardedLead(node, job, term, ended);
      last = {};
      try {
        last.value = await work(lead);
        if (single) break;
      } catch (error) {
        const isCanceled = !lead.remaining() && (error as Error | null)?.name === "AbortError";
        if (single || (!isCanceled && !c.gossip_term_failed(job, term, String(error)))) throw error;
      } finally {
        ended.abort();
      }
    }
    return last;
  } finally {
    abort?.[Symbol.dispose]();
    c.gossip_watch_free(job);
  }
}

function guardedLead(node: number, job: number, term: bigint, ended: AbortController): Lead {
  const remaining = () => {
    const lease = attempt(() => c.gossip_leads(job), "CLOSED");
    return lease?.[0] === term ? lease[1] : 0;
  };
  // A busy thread pool can delay the library's notification, so a timer watches the lease too.
  const [{ signal }, end] = [ended, () => ended.abort()];
  const check = () => (remaining() ? setTimeout(check, remaining()).unref() : end());
  check();
  waitFor(node, k.WAIT_TERM_END, term, { signal }).then(end, end);
  const reportProgress = () => attempt(() => c.gossip_term_progress(job, term), "CLOSED");
  return { term, signal, remaining, reportProgress };
}
