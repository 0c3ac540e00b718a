// Runs work under a lease. The library decides when each term starts and ends.
import { addAbortListener } from "node:events";
import { awaitingCallers } from "./callers";
import { warn } from "./changes";
import { callable, errorText } from "./convert";
import { attempt } from "./errors";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import { checkOptions } from "./options";
import { wait, WAIT_OPTIONS, waitFor, type WaitOptions } from "./wait";

export interface LeaderOptions extends WaitOptions {
  /** The number of votes that a leader needs; 0 for no vote. The default is "auto". */
  quorum?: number | "auto";
  /** The lease period in milliseconds. */
  lease?: number;
  /**
   * Ends the term after this many milliseconds without `reportProgress`. Without it, the term ends
   * when the event loop has been blocked for 60 s.
   */
  watchdog?: number;
  /**
   * Keeps `runAsLeader` running when the work fails. The node logs the error, releases the lease,
   * and campaigns again after a backoff of 1 s that doubles up to 30 s. The default is true.
   */
  retry?: boolean;
}

const LEADER_OPTIONS = {
  ...WAIT_OPTIONS,
  quorum: true,
  lease: true,
  watchdog: true,
  retry: true,
} as const;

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

/**
 * `repeat` works in every term, `once` in one term unless another member leads, `wait` in one term,
 * and `schedule` in each slot that is due.
 */
type Mode = "repeat" | "once" | "wait" | "schedule";

/** The time between checks whether all remaining work awaits the node's departure. */
const STOP_SLICE_MS = 50;

/** The watches of all jobs, each with the handle of its node. */
const jobs = new Map<number, number>();

/** Ends a node's jobs without waiting for their work. */
export function abandonJobs(node: number): void {
  for (const [job, owner] of jobs) {
    if (owner === node && jobs.delete(job)) c.gossip_watch_free(job);
  }
}

/** The work that is running, by the name under which it appears in async stack traces. */
const running = new Map<string, { node: number; awaitsLeave: boolean }>();

const workOf = (node: number) => [...running].filter(([, work]) => work.node === node);

async function runWork<T>(node: number, job: number, work: () => T | Promise<T>): Promise<T> {
  const name = `leader_job_${job}`;
  const named = { [name]: async () => await work() };
  running.set(name, { node, awaitsLeave: false });
  try {
    return await named[name]!();
  } finally {
    running.delete(name);
  }
}

/** Keeps a leaving node from waiting for the work that awaits this call, directly or not. */
export async function excuseAwaitingWork(node: number): Promise<void> {
  if (!workOf(node).length) return;
  const callers = await awaitingCallers();
  for (const [name, work] of workOf(node)) {
    work.awaitsLeave ||= callers.some((caller) => caller.startsWith(`${name} `));
  }
}

/**
 * Stops a node's jobs, and waits for their work while `timeLeft` returns a positive number of
 * milliseconds. The lease of work that is still running then runs out instead of being released.
 */
export async function stopJobs(node: number, timeLeft: () => number): Promise<void> {
  while (!c.gossip_stop_jobs.poll(node, 0) && timeLeft() > 0) {
    const works = workOf(node);
    if (works.length && works.every(([, work]) => work.awaitsLeave)) return;
    await c.gossip_stop_jobs.async(node, Math.min(timeLeft(), STOP_SLICE_MS));
  }
}

/** Runs a job until it is over. A mode with a single term returns the work's result, if it ran. */
export async function campaign<T>(
  node: number,
  name: string,
  mode: Mode,
  options: LeaderOptions,
  work: Work<T>,
): Promise<{ value: T } | undefined> {
  const { timeout, signal } = checkOptions("a leader job", options, LEADER_OPTIONS);
  callable(work, "the work");
  const retry = options.retry ?? mode === "repeat";
  const job = startJob(node, name, mode, options);
  return await runTerms(node, job, mode, { timeout, signal, retry }, work);
}

/** Runs `work` each time that the library offers a term, and frees the job. */
export async function runTerms<T>(
  node: number,
  job: number,
  mode: Mode,
  { timeout, signal, retry }: LeaderOptions,
  work: Work<T>,
): Promise<{ value: T } | undefined> {
  jobs.set(job, node);
  let abortListener: Disposable | undefined;
  // The library notices a blocked event loop by the absence of these calls.
  const sendHeartbeat = () => attempt(() => c.gossip_job_heartbeat(job), "CLOSED", "FAILED");
  const heartbeat = setInterval(sendHeartbeat, k.CHECK_INTERVAL_MS).unref();
  try {
    sendHeartbeat();
    abortListener = signal && addAbortListener(signal, () => c.gossip_job_stop(job));
    while (true) {
      // This also releases the lease of the previous term, or records the previous slot.
      const term = await wait(job, { timeout }, (flags) => c.gossip_term_wait(job, flags, 0));
      if (!term || signal?.aborted) return undefined;

      const termEnd = new AbortController();
      const lead = createLead(node, job, term, termEnd);
      try {
        const value = await runWork(node, job, () => work(lead));
        if (mode === "once" || mode === "wait") return { value };
      } catch (error) {
        if (mode === "wait") throw error;
        if (mode === "schedule") {
          // A run that is not reported counts as a success. No failure ends a schedule.
          if (!isCancellation(error, lead)) warn(error);
          reportFailure(job, term, error);
          continue;
        }
        if (isCancellation(error, lead)) {
          if (mode === "once") throw error;
          continue;
        }
        if (!reportFailure(job, term, error)) throw error;
        // The library's warning has no stack trace, and no caller gets this error.
        if (retry) warn(error);
      } finally {
        termEnd.abort();
      }
    }
  } finally {
    clearInterval(heartbeat);
    abortListener?.[Symbol.dispose]();
    if (jobs.delete(job)) c.gossip_watch_free(job);
  }
}

function startJob(node: number, name: string, mode: Mode, options: LeaderOptions): number {
  const { quorum = "auto", lease = 0, watchdog = 0, retry } = options;
  const votes = quorum === "auto" ? k.QUORUM_AUTO : quorum;
  const flags = k.jobFlags({ once: mode === "once", noRetry: retry != null && !retry });
  return c.gossip_watch_job(node, name, votes, lease, watchdog, flags);
}

/** Whether the work has stopped because it was asked to. */
function isCancellation(error: unknown, lead: Lead): boolean {
  return lead.remaining() === 0 && (error as Error | null)?.name === "AbortError";
}

/** Logs a failure of the work, and returns whether the job goes on. */
function reportFailure(job: number, term: bigint, error: unknown): boolean {
  // Buffer accepts text that is not valid Unicode.
  const message = Buffer.from(errorText(error));
  return Boolean(attempt(() => c.gossip_term_failed(job, term, message), "CLOSED"));
}

/** Creates the work's view of a term, and aborts `termEnd` when the term ends. */
function createLead(node: number, job: number, term: bigint, termEnd: AbortController): Lead {
  const { signal } = termEnd;
  const abort = () => termEnd.abort();
  // A schedule keeps its term, so the timer of a finished run would go on watching the next runs.
  let timer: NodeJS.Timeout | undefined;
  signal.addEventListener("abort", () => clearTimeout(timer));

  function remaining(): number {
    const lease = attempt(() => c.gossip_leads(job), "CLOSED");
    if (!lease) return 0;
    const [currentTerm, milliseconds] = lease;
    return currentTerm === term ? milliseconds : 0;
  }

  function reportProgress(): void {
    attempt(() => c.gossip_term_progress(job, term), "CLOSED");
  }

  // A busy thread pool can delay the library's notification, so a timer watches the lease too.
  function watchLease(): void {
    const milliseconds = remaining();
    if (milliseconds > 0) timer = setTimeout(watchLease, milliseconds).unref();
    else abort();
  }

  watchLease();
  waitFor(node, k.WAIT_TERM_END, term, { signal }).then(abort, abort);
  return { term, signal, remaining, reportProgress };
}
