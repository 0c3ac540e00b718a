// One attempt of `fetch`. Its errors do not say whether a request was sent, so this module follows
// each attempt through the diagnostics channels of undici, which implements `fetch`.
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import timers from "node:timers";

// Read now, because an application's tests may install fake timers later.
const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate } = timers;

/** Allows for one lost SYN packet, which is sent again after 1 s. */
const CONNECT_TIMEOUT_MS = 2000;
/** The time between two checks of whether the instance is lost. */
const POLL_INTERVAL_MS = 250;

const current = new AsyncLocalStorage<Attempt>();
const attempts = new WeakMap<object, Attempt>();

subscribe("undici:request:create", (message) => {
  const attempt = current.getStore();
  if (attempt?.onRequest()) attempts.set((message as { request: object }).request, attempt);
});
subscribe("undici:client:sendHeaders", (message) => {
  const { request, socket } = message as { request: object; socket: Socket };
  attempts.get(request)?.onSend(socket);
});

export class Attempt {
  /** Whether the attempt was given up because its instance is lost. */
  isAbandoned = false;
  // A replaced `fetch` publishes nothing, so its requests count as sent.
  private stage: "new" | "connecting" | "sent" | "redirected" = "new";
  private hasReadMore?: () => boolean;
  private resolveSent?: () => void;
  private connectTimer?: NodeJS.Timeout;
  private readonly controller = new AbortController();

  /** False only if the instance cannot have received the request. */
  get isSent(): boolean {
    return this.stage !== "connecting";
  }

  get hasReply(): boolean {
    return this.stage === "redirected" || (this.hasReadMore?.() ?? false);
  }

  /** Resolves once the attempt counts as sent for good. Call it before `run`. */
  whenSent(): Promise<void> {
    setImmediate(() => this.stage === "new" && this.markSent());
    return new Promise((resolve) => (this.resolveSent = resolve));
  }

  /** `isLost` is undefined for a request that must wait, because it cannot be repeated. */
  async run(url: string, init: RequestInit, isLost?: () => boolean): Promise<Response> {
    const own = this.controller.signal;
    const signal = init.signal ? AbortSignal.any([init.signal, own]) : own;
    const poll = isLost && setInterval(() => this.abandonIf(isLost), POLL_INTERVAL_MS);
    try {
      return await current.run(this, () => fetch(url, { ...init, signal }));
    } finally {
      clearInterval(poll);
      clearTimeout(this.connectTimer);
    }
  }

  /** Returns whether this is the attempt's first request. A second one follows a redirect. */
  onRequest(): boolean {
    if (this.stage !== "new") {
      if (this.hasReply) this.stage = "redirected";
      return false;
    }
    this.stage = "connecting";
    const expire = () => this.isSent || this.fail(`no connection within ${CONNECT_TIMEOUT_MS} ms`);
    // If the event loop was blocked, the connection may already be waiting for its turn.
    this.connectTimer = setTimeout(() => setImmediate(expire), CONNECT_TIMEOUT_MS);
    return true;
  }

  onSend(socket: Socket): void {
    const { bytesRead } = socket;
    this.hasReadMore = () => socket.bytesRead > bytesRead;
    this.markSent();
  }

  private markSent(): void {
    this.stage = "sent";
    this.resolveSent?.();
  }

  private abandonIf(isLost: () => boolean): void {
    if (this.hasReply || !isLost()) return;
    this.isAbandoned = true;
    this.fail("the instance's member was declared dead");
  }

  private fail(reason: string): void {
    this.controller.abort(fetchError(new Error(reason)));
  }
}

/** The form in which `fetch` reports network errors. */
export const fetchError = (cause: unknown): TypeError => new TypeError("fetch failed", { cause });
