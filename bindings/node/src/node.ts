import { isMainThread } from "node:worker_threads";
import { AttachedNode } from "./cluster";
import { asPairs, open, snakeCase, type Sources } from "./config";
import { cStrings, millis, named } from "./convert";
import { attempt, GossipError, tolerate } from "./errors";
import { reportFailedExit } from "./exit-error";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import type { LiveSettings, Settings } from "./generated/settings";
import {
  abandonJobs,
  campaign,
  excuseAwaitingWork,
  type LeaderOptions,
  stopJobs,
  type Work,
} from "./leader";
import { releaseAllLoops, releaseAwaitingLoops } from "./listener";
import { stopPrinting } from "./log";
import { checkOptions } from "./options";
import { type Run, ScheduledJob, type ScheduleOptions } from "./schedules";
import { Registration, registrationsOf, type ServiceOptions, withdraw } from "./services";
import { WAIT_OPTIONS, waitFor, type WaitOptions } from "./wait";

/** @internal By handle. */
export const openNodes = new Map<number, Node>();
/** @internal By handle, what to call after a node has closed. */
export const closeHooks = new Map<number, () => void>();
reportFailedExit(openNodes);
// On other platforms the library leaves by itself, after all of the program's exit handlers.
if (process.platform === "win32") {
  process.on("exit", releaseAllLoops);
  process.on("exit", () => [...openNodes.keys()].forEach(leaveAtExit));
}

/** @internal Leaves when the event loop has stopped for good. */
export function leaveAtExit(node: number): void {
  function leave(): void {
    // No job can return any more, so the library would wait 25 s in vain.
    abandonJobs(node);
    c.gossip_leave_flush(node);
  }
  attempt(leave, "TIMEOUT", "FAILED");
}

/** The timeout of `leave` includes the wait for jobs, which could take 25 s. */
function startCountdown(timeout: number): (() => number) | undefined {
  if (!(timeout < 2 ** 31)) return undefined;
  const end = performance.now() + millis(timeout, "timeout");
  return () => Math.max(0, end - performance.now());
}

/** One member of a cluster. It stays open until `close` or process exit. */
export class Node extends AttachedNode {
  private closing?: Promise<void>;

  /** Binds the sockets, and joins the cluster in the background. Prefer `join`. */
  constructor(settings: Settings = {}, sources: Sources = {}) {
    // worker.terminate() runs no hook, so a worker's node would stay a member and keep leading.
    const advice = "open nodes on the main thread, and call Node.attach(node.handle) in workers";
    if (!isMainThread) throw new GossipError("NOT_SUPPORTED", advice);
    super(open(settings, named(sources)));
    openNodes.set(this.handle, this);
  }

  /** Gives a worker thread access to a node of the main thread. */
  static attach(handle: number): AttachedNode {
    return new AttachedNode(handle);
  }

  /** Returns the current value of a setting. */
  setting(name: keyof Settings): string {
    return c.gossip_setting_get(this.handle, snakeCase(name)).toString();
  }

  /** Changes settings. If one is refused, the others still change. */
  reconfigure(settings: LiveSettings): void {
    c.gossip_reconfigure_many(this.handle, cStrings(asPairs(settings).flat(), "a setting"));
  }

  /** Resets a setting to its default. */
  resetSetting(name: keyof LiveSettings): void {
    c.gossip_setting_reset(this.handle, snakeCase(name));
  }

  /**
   * Publishes `endpoint` under the service `name` while the event loop runs and `check` passes.
   *
   * An endpoint without a host, such as "http://:8080", gets this node's address. It is first
   * published when it accepts a connection.
   */
  registerService(name: string, endpoint: string, options: ServiceOptions = {}): Registration {
    return new Registration(this.handle, name, endpoint, options);
  }

  /**
   * Runs `work` on one node of the cluster at each time that `when` names: a cron expression such
   * as "0 3 * * *", or an interval such as "30s" or a number of milliseconds. Returns immediately.
   *
   * A failed run is retried. Missed slots become one run, for the time from `since` to `slot`.
   */
  schedule(
    name: string,
    when: string | number,
    work: (run: Run) => unknown,
    options: ScheduleOptions = {},
  ): ScheduledJob {
    return new ScheduledJob(this.handle, name, when, work, options);
  }

  /**
   * Runs `work` whenever this node leads. Resolves once the signal aborts or the node leaves. For
   * periodic work, prefer `schedule`.
   */
  async runAsLeader(name: string, options: LeaderOptions, work: Work): Promise<void> {
    await campaign(this.handle, name, "repeat", options, work);
  }

  /** Runs `work` once, unless another member leads. Resolves to whether it ran. */
  async runIfElected(name: string, options: LeaderOptions, work: Work): Promise<boolean> {
    const ran = await campaign(this.handle, name, "once", options, work);
    if (!ran) options.signal?.throwIfAborted();
    return ran !== undefined;
  }

  /**
   * Waits until this node leads, runs `work` once, resigns, and returns the work's result. To lead
   * repeatedly, prefer `runAsLeader`.
   */
  async leading<T>(name: string, options: LeaderOptions, work: Work<T>): Promise<T> {
    const ran = await campaign(this.handle, name, "wait", options, work);
    if (ran) return ran.value;
    options.signal?.throwIfAborted();
    throw c.failure(this.closed ? k.ErrorCode.CLOSED : k.ErrorCode.LEFT);
  }

  /**
   * Withdraws endpoints, stops jobs, and leaves. Resolves to whether the cluster has confirmed the
   * departure.
   *
   * The loops and handlers of listeners, and this node's open requests, get `leaveTimeout` to
   * finish, and can use the whole API meanwhile. A warning counts the messages that remain. The
   * node does not wait for a job, loop or handler that awaits this call.
   */
  async leave(options?: WaitOptions): Promise<boolean> {
    checkOptions("leave", options ?? {}, WAIT_OPTIONS);
    const timeLeft = startCountdown(options?.timeout ?? Infinity);
    if (registrationsOf(this.handle).length) await withdraw(this.handle);
    if (!c.gossip_stop_jobs.poll(this.handle, 0)) {
      await excuseAwaitingWork(this.handle);
      await stopJobs(this.handle, timeLeft ?? (() => Infinity));
    }
    c.gossip_leave_nowait(this.handle);
    await releaseAwaitingLoops(this.handle);
    const limits = timeLeft ? { ...options, timeout: timeLeft() } : options;
    const left = waitFor(this.handle, k.WAIT_LEFT, 0, limits).then(() => true);
    return left.catch((error: unknown) => {
      tolerate(error, "TIMEOUT", "LEFT");
      if ((error as GossipError).code === "TIMEOUT") {
        attempt(() => c.gossip_leave_timed_out(this.handle), "CLOSED", "LEFT", "FAILED");
      }
      return false;
    });
  }

  /** Leaves as `leave` does and closes the node, even if it has failed. Safe to call repeatedly. */
  async close(): Promise<void> {
    const kill = () => this.kill();
    this.closing ??= this.leave().then(kill, kill);
    await excuseAwaitingWork(this.handle);
    await releaseAwaitingLoops(this.handle);
    await this.closing;
  }

  /** Closes the node without leaving, so that other members see a crash. For tests. */
  kill(): void {
    if (!openNodes.delete(this.handle)) return;
    try {
      c.gossip_close(this.handle);
    } finally {
      for (const it of registrationsOf(this.handle)) void it.end(() => Promise.resolve());
      stopPrinting(this.handle);
      closeHooks.get(this.handle)?.();
      closeHooks.delete(this.handle);
    }
  }

  /** Whether the node is closed or closing. */
  get closed(): boolean {
    return this.closing !== undefined || !openNodes.has(this.handle);
  }

  [Symbol.asyncDispose] = (): Promise<void> => this.close();
}
