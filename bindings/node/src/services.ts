// Services: the library decides when an endpoint is published. This module only runs the checks.
import timers from "node:timers";
import { warn } from "./changes";
import { callable, errorText } from "./convert";
import { attempt, tolerate } from "./errors";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import { checkOptions } from "./options";

// Read now, because an application's tests may install fake timers later.
const { setTimeout, clearTimeout } = timers;

/** Fails by throwing, rejecting or returning `false`. `signal` aborts when its time is up. */
export type HealthCheck = (context: { readonly signal: AbortSignal }) => unknown;

export interface ServiceOptions {
  /** Runs every 2 s. The endpoint is withdrawn while no call has succeeded for 10 s. */
  check?: HealthCheck;
  /** `false` publishes the endpoint without connecting to it first, as is necessary behind NAT. */
  probe?: boolean;
}

/** The registrations that have not ended, each with the handle of its node. */
const registrations = new Map<Registration, number>();

/** @internal */
export function registrationsOf(node: number): Registration[] {
  return [...registrations].filter(([, owner]) => owner === node).map(([it]) => it);
}

/** This node's endpoint of a service. It keeps the process alive until it is withdrawn. */
export class Registration {
  /** @internal Whether the program has read `withdrawn`, and therefore has code for a shutdown. */
  isAwaited = false;
  private readonly watch: number;
  private readonly check?: HealthCheck;
  private readonly ended: Promise<void>;
  private resolveEnded?: () => void;
  private isEnding = false;
  private runningCheck?: AbortController;
  private timer?: NodeJS.Timeout;

  /** @internal */
  constructor(node: number, name: string, endpoint: string, options: ServiceOptions) {
    const { check, probe } = checkOptions("registerService", options, { check: true, probe: true });
    if (check !== undefined) callable(check, "the check");
    // Reports come from the event loop even without a check, so that a blocked loop is detected.
    const flags = k.SERVICE_CHECKED | ((probe ?? true) ? 0 : k.SERVICE_NO_PROBE);
    this.watch = c.gossip_service_register(node, name, endpoint, flags);
    this.check = check;
    this.ended = new Promise((resolve) => (this.resolveEnded = resolve));
    registrations.set(this, node);
    this.checkAfter(0);
  }

  /**
   * Resolves when the endpoint is withdrawn for good, and clients have stopped using it: after a
   * termination signal, `close`, or the end of the node. A failing check does not resolve it.
   *
   * A program that reads this property must close the node itself after a signal.
   */
  get withdrawn(): Promise<void> {
    this.isAwaited = true;
    return this.ended;
  }

  /** Withdraws the endpoint, and waits up to 1 s until clients have stopped using it. */
  close(): Promise<void> {
    return this.end(() => c.gossip_service_withdraw.async(this.watch));
  }

  [Symbol.asyncDispose] = (): Promise<void> => this.close();

  /** @internal Stops the checks, and frees the watch after `withdraw`. The first call wins. */
  end(withdraw: () => Promise<unknown>): Promise<void> {
    if (this.isEnding) return this.ended;
    this.isEnding = true;
    clearTimeout(this.timer);
    void withdraw()
      .catch((error: unknown) => tolerate(error, "CLOSED", "LEFT", "FAILED"))
      .catch(warn)
      .finally(() => {
        registrations.delete(this);
        attempt(() => c.gossip_watch_free(this.watch), "CLOSED");
        this.resolveEnded?.();
      });
    this.runningCheck?.abort();
    return this.ended;
  }

  private checkAfter(delay: number): void {
    this.timer = setTimeout(() => void this.checkOnce(), delay);
  }

  private async checkOnce(): Promise<void> {
    const failure = this.check ? await this.runCheck(this.check) : "";
    if (this.isEnding) return;
    clearTimeout(this.timer);
    try {
      c.gossip_service_report(this.watch, Buffer.from(failure));
      this.checkAfter(k.CHECK_INTERVAL_MS);
    } catch {
      // Every error means that the endpoint is withdrawn for good.
      void this.close();
    }
  }

  /** Resolves to the reason for a failure, or to "" for a success. */
  private runCheck(check: HealthCheck): Promise<string> {
    const tooSlow = `the check has not returned within ${k.CHECK_TIMEOUT_MS} ms`;
    // A check may ignore its signal, and further calls would pile up behind it.
    if (this.runningCheck) return Promise.resolve(tooSlow);
    const running = (this.runningCheck = new AbortController());
    return new Promise((resolve) => {
      this.timer = setTimeout(() => {
        resolve(tooSlow);
        running.abort(new DOMException(tooSlow, "TimeoutError"));
      }, k.CHECK_TIMEOUT_MS);
      void failureOf(check, running.signal).then((failure) => {
        this.runningCheck = undefined;
        resolve(failure);
      });
    });
  }
}

async function failureOf(check: HealthCheck, signal: AbortSignal): Promise<string> {
  try {
    return (await check({ signal })) === false ? "the check returned false" : "";
  } catch (error) {
    return errorText(error) || "the check failed";
  }
}

/** @internal Withdraws all endpoints, stops all jobs, and waits for the clients only. */
export async function withdraw(node: number): Promise<void> {
  // This takes effect now, even if the thread pool is busy.
  c.gossip_stop_jobs.poll(node, 0);
  let waiting: Promise<unknown> | undefined;
  const waitForClients = () => (waiting ??= c.gossip_withdraw.async(node));
  await Promise.all(registrationsOf(node).map((it) => it.end(waitForClients)));
}
