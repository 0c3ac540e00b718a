// Schedules: the library decides when a slot is due, and the loop of leader jobs runs it.
import { warn } from "./changes";
import { callable, millis } from "./convert";
import * as c from "./generated/calls";
import { type Lead, runTerms } from "./leader";
import { checkOptions } from "./options";

export interface ScheduleOptions {
  /** The IANA time zone of a cron expression, such as "Europe/Berlin". The default is UTC. */
  timezone?: string;
  /** A run that takes more milliseconds than this fails, and its node loses the lease. */
  timeout?: number;
  /** A slot is skipped if no attempt can start within this many milliseconds of it. */
  deadline?: number;
}

/** One run of a schedule. Its signal aborts if the lease is lost, but not at a shutdown. */
export interface Run extends Omit<Lead, "reportProgress"> {
  /** The scheduled time. A repeated run has the same slot, so use it as an idempotency key. */
  readonly slot: Date;
  /** The last successful slot. Missed slots become one run, so cover the time up to `slot`. */
  readonly since: Date;
}

const SCHEDULE_OPTIONS = { timezone: true, timeout: true, deadline: true } as const;

/** A schedule that runs in the background. It keeps the process alive until it stops. */
export class ScheduledJob {
  private readonly stopping = new AbortController();
  private readonly job: number;
  private readonly ended: Promise<unknown>;

  /** @internal */
  constructor(
    node: number,
    name: string,
    when: string | number,
    work: (run: Run) => unknown,
    options: ScheduleOptions,
  ) {
    callable(work, "the work");
    checkOptions("schedule", options, SCHEDULE_OPTIONS);
    const { timezone = "", timeout = 0, deadline = 0 } = options;
    const expression = typeof when === "number" ? `${millis(when, "the interval")}ms` : when;
    const job = c.gossip_watch_schedule(node, name, expression, timezone, timeout, deadline);
    this.job = job;
    const runSlot = ({ term, signal, remaining }: Lead) => {
      const slot = new Date(c.gossip_term_slot(job));
      return work({ slot, since: new Date(c.gossip_term_since(job)), term, signal, remaining });
    };
    const { signal } = this.stopping;
    this.ended = runTerms(node, job, "schedule", { signal }, runSlot).catch(warn);
  }

  /**
   * Requests one extra run on the schedule's leader, even during a pause, and returns its slot.
   * It does not wait for the run, which is not retried and does not advance the schedule.
   */
  runNow(): Date {
    return new Date(c.gossip_schedule_run_now(this.job));
  }

  /** Starts no further run on this node. Resolves when a running slot has returned. */
  async stop(): Promise<void> {
    this.stopping.abort();
    await this.ended;
  }

  /** Leaves the wait for a running slot to the node's `close`, which has a time limit. */
  [Symbol.dispose] = (): void => this.stopping.abort();
}
