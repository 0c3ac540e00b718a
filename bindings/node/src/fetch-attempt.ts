// One attempt of `fetch`. Its errors do not say whether a request was sent, so this module passes a
// dispatcher that observes the request on its way to undici, which implements `fetch`.
import timers from "node:timers";

// Read now, because an application's tests may install fake timers later.
const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate } = timers;

/** Allows for one lost SYN packet, which is sent again after 1 s. */
const CONNECT_TIMEOUT_MS = 2000;
/** The time between two checks of whether the instance is lost. */
const POLL_INTERVAL_MS = 250;
/** Where all copies of undici in a process keep the result of `setGlobalDispatcher`. */
const GLOBAL_DISPATCHER = Symbol.for("undici.globalDispatcher.2");

type Handler = Record<string, ((...values: unknown[]) => unknown) | undefined>;

interface Dispatcher {
  readonly isMockActive?: boolean;
  dispatch(options: object, handler: Handler): boolean;
}

/** Calls `observer` before each call of a handler's method. */
function observe(handler: Handler, method: string, observer: () => void): void {
  const original = handler[method];
  handler[method] = function (...values) {
    observer();
    return original?.apply(this, values);
  };
}

export class Attempt {
  /** Whether a byte of the reply has arrived. A redirect is a reply too. */
  hasReply = false;
  /** Whether the attempt was given up because its instance is lost. */
  isAbandoned = false;
  // A replaced `fetch` may ignore the dispatcher, so "new" counts as sent.
  private stage: "new" | "connecting" | "sent" = "new";
  private resolveSent?: () => void;
  private connectTimer?: NodeJS.Timeout;
  private readonly controller = new AbortController();

  /** False only if the instance cannot have received the request. */
  get isSent(): boolean {
    return this.stage !== "connecting";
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
    const inner: unknown = init.dispatcher ?? Reflect.get(globalThis, GLOBAL_DISPATCHER);
    const dispatcher = inner && this.observing(inner as Dispatcher);
    const poll = isLost && setInterval(() => this.abandonIf(isLost), POLL_INTERVAL_MS);
    try {
      return await fetch(url, { ...init, signal, dispatcher } as RequestInit);
    } finally {
      clearInterval(poll);
      clearTimeout(this.connectTimer);
    }
  }

  private observing(inner: Dispatcher): Dispatcher {
    const dispatch = (options: object, handler: Handler) => {
      if (this.stage === "new" && handler.onRequestStart) {
        this.startConnecting();
        observe(handler, "onRequestStart", () => this.markSent());
      }
      observe(handler, "onResponseStarted", () => (this.hasReply = true));
      observe(handler, "onResponseStart", () => (this.hasReply = true));
      return inner.dispatch(options, handler);
    };
    return { dispatch, isMockActive: inner.isMockActive };
  }

  private startConnecting(): void {
    this.stage = "connecting";
    const expire = () => this.isSent || this.fail(`no connection within ${CONNECT_TIMEOUT_MS} ms`);
    // If the event loop was blocked, the connection may already be waiting for its turn.
    this.connectTimer = setTimeout(() => setImmediate(expire), CONNECT_TIMEOUT_MS);
  }

  private markSent(): void {
    // A connection that opens after the abort sends nothing, and the body has moved on.
    if (this.controller.signal.aborted) return;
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
