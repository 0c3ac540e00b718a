import type { Abortable, Changes } from "./changes";
import { callable, integer, millis, utf8 } from "./convert";
import { attempt } from "./errors";
import * as c from "./generated/calls";
import * as k from "./generated/constants";
import type { Change, Entry } from "./generated/records";
import { Listener } from "./listener";
import { checkOptions } from "./options";
import { Readers } from "./readers";
import type { ChangeOf, EntryOf, MessageOf } from "./typed";
import { Any, encode, type Value } from "./values";
import { wait } from "./wait";

export type ListenOptions = Abortable & Pick<k.SubFlags, "noSelf" | "replies">;
/**
 * `to` is the ID of the only member to send to. `key` selects the listening member that owns this
 * routing key. If it stops listening before it has started a request, the next owner gets it.
 */
export type SendOptions = k.SendFlags & { to?: string; key?: string | Uint8Array };
/** `timeout` is in milliseconds: 5,000 by default, and at most 60,000. */
export type RequestOptions = Abortable &
  Omit<SendOptions, "any" | "withGrace"> & { timeout?: number };
/** One member's outcome in `requestAll`: a value, or the reason why it has none. */
export type Reply = { member: string; status: k.ReplyStatus; value: Value; reason: string };
/** An outcome whose value has type `T` if `status` is "ok". */
export type ReplyOf<T extends Value> =
  | (Omit<Reply, "value"> & { status: "ok"; value: T })
  | (Reply & { status: Exclude<k.ReplyStatus, "ok"> });
export type RequestHandler = (request: Change) => Value | void | Promise<Value | void>;

const SEND_OPTIONS = { to: true, key: true, any: true, noSelf: true, withGrace: true } as const;
const REQUEST_OPTIONS = { to: true, key: true, noSelf: true, timeout: true, signal: true } as const;

/**
 * Tests the value of a reply. Returns false for `null`, and for the empty `Buffer` that arrives
 * when a handler in any language returns nothing. Returns true for `0`, `false` and `""`.
 */
export function hasValue<T extends Value>(value: T | undefined): value is NonNullable<T> {
  return value != null && !(ArrayBuffer.isView(value) && value.byteLength === 0);
}

function payload(value: Value): [kind: number, typeUrl: string, data: string | Uint8Array] {
  if (value instanceof Any) return [k.VALUE_MESSAGE, value.typeUrl, value.value];
  const [kind, data] = encode(value);
  return [kind, "", data];
}

function routingKey({ to, key }: SendOptions): SendOptions["key"] {
  if (to != null && key != null) throw new TypeError("pass either to or key, not both");
  return key ?? undefined;
}

const inTime = (reply: () => void) => attempt(() => (reply(), true), "TIMEOUT") ?? false;

/** Direct messages and requests. */
export class Messaging extends Readers {
  /**
   * Subscribes to a topic's messages. `member` is the sender, and `gap` reports a loss.
   * A leaving node waits up to `leaveTimeout` for `on` or `for await` to handle the backlog.
   */
  listen(topic: string, options?: ListenOptions): Changes;
  listen<T extends Value>(topic: string, options?: ListenOptions): Changes<MessageOf<T>>;
  listen(topic: string, options: ListenOptions = {}): Changes {
    checkOptions("listen", options, { noSelf: true, replies: true, signal: true });
    const flags = k.subFlags({ ...options, noWait: true });
    const subscribe = (queue: number) => c.gossip_listen_queue(this.handle, topic, flags, queue, 0);
    return new Listener(this.handle, subscribe, options);
  }

  /**
   * Replies to each request with the handler's result, one request at a time. An exception fails
   * the request. To reply with "nothing", return `null`; see `hasValue`.
   */
  onRequest(topic: string, handler: RequestHandler, options?: Abortable): Changes;
  onRequest<T extends Value>(
    topic: string,
    handler: (request: ChangeOf<T>) => ReturnType<RequestHandler>,
    options?: Abortable,
  ): Changes;
  onRequest(topic: string, handler: RequestHandler, options: Abortable = {}): Changes {
    checkOptions("onRequest", options, { signal: true });
    callable(handler, "the handler");
    return this.listen(topic, { signal: options.signal, replies: true }).on(async (it) => {
      if (it.gap) return;
      try {
        const result = (await handler(it)) as Value | undefined;
        if (it.seq) this.reply(it, result);
      } catch (error) {
        if (it.seq) attempt(() => this.replyError(it, String(error)), "LIMIT", "LEFT", "CLOSED");
        throw error;
      }
    });
  }

  /** Returns the IDs of the members that listen to a topic. */
  listeners(topic: string): string[] {
    const rows = c.gossip_listeners(this.handle, utf8(topic, "the topic"));
    return rows.map(([, , member = ""]) => member);
  }

  /** Like `listeners`, but includes dead members within their `messageGrace`. */
  listenersWithGrace(topic: string): string[] {
    const rows = c.gossip_listeners_with_grace(this.handle, utf8(topic, "the topic"));
    return rows.map(([, , member = ""]) => member);
  }

  /**
   * Sends to all listeners, to any one, or to a member, and returns the number of receivers.
   * Never waits. If it throws `LIMIT`, await `waitSendRoom` and send again.
   */
  send(topic: string, value: Value, options: SendOptions = {}): number {
    checkOptions("send", options, SEND_OPTIONS);
    const flags = k.sendFlags(options);
    const key = routingKey(options);
    return key === undefined
      ? c.gossip_send(this.handle, options.to, topic, ...payload(value), flags)
      : c.gossip_send_by_key(this.handle, key, topic, ...payload(value), flags);
  }

  /**
   * Sends a request to any one listener, or to a member, and resolves to the reply. Rejects with
   * `NOT_FOUND` if no handler received it, `REQUEST_FAILED` if the handler failed, or `TIMEOUT`.
   */
  request(topic: string, value: Value, options?: RequestOptions): Promise<Entry>;
  request<T extends Value>(
    topic: string,
    value: Value,
    options?: RequestOptions,
  ): Promise<EntryOf<T>>;
  async request(topic: string, value: Value, options: RequestOptions = {}): Promise<Entry> {
    checkOptions("request", options, REQUEST_OPTIONS);
    const any = options.to == null;
    return (await this.ask(topic, value, options, any, c.gossip_watch_reply))[0] as Entry;
  }

  /** Sends a request to all listeners. Resolves to each one's outcome, also after the timeout. */
  requestAll(topic: string, value: Value, options?: RequestOptions): Promise<Reply[]>;
  requestAll<T extends Value>(
    topic: string,
    value: Value,
    options?: RequestOptions,
  ): Promise<ReplyOf<T>[]>;
  async requestAll(topic: string, value: Value, options: RequestOptions = {}): Promise<Reply[]> {
    checkOptions("requestAll", options, REQUEST_OPTIONS);
    const outcomes = await this.ask(topic, value, options, false, c.gossip_watch_replies);
    return outcomes.map(({ member, code, value, text }) => {
      return { member, status: k.ReplyStatusNames.get(code) ?? "failed", value, reason: text };
    });
  }

  /** Replies to a request. Returns false if it has expired or was already answered. */
  reply(request: Change, value: Value = new Uint8Array()): boolean {
    return inTime(() => c.gossip_reply(this.handle, request.seq, ...payload(value)));
  }

  /** Like `reply`, but fails the request. */
  replyError(request: Change, reason: string): boolean {
    return inTime(() => c.gossip_reply_error(this.handle, request.seq, Buffer.from(reason)));
  }

  private async ask<T>(
    topic: string,
    value: Value,
    options: RequestOptions,
    any: boolean,
    read: (watch: number) => T,
  ): Promise<T> {
    const { to, noSelf, signal, timeout = 5000 } = options;
    signal?.throwIfAborted();
    const flags = k.sendFlags({ any, noSelf });
    const ms = integer(millis(timeout, "the timeout"), 1, 60_001, "the timeout in milliseconds");
    const key = routingKey(options);
    const watch =
      key === undefined
        ? c.gossip_watch_request(this.handle, to, topic, ...payload(value), flags, ms)
        : c.gossip_watch_request_by_key(this.handle, key, topic, ...payload(value), flags, ms);
    try {
      await wait(watch, { signal }, (brief) => c.gossip_watch_wait(watch, brief, 0));
      return read(watch);
    } finally {
      c.gossip_watch_free(watch);
    }
  }
}
