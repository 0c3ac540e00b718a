// Sends a command to the other servers, and collects their responses.
import type { AttachedNode } from "../cluster";
import { attempt, tolerate } from "../errors";
import * as c from "../generated/calls";
import * as k from "../generated/constants";
import type { Change } from "../generated/records";
import { wait } from "../wait";
import { type Command, withoutResponse } from "./commands";
import type { Outbox } from "./outbox";
import type { Parser } from "./parser";
import { decodeReply, EXTENDED, type LargeReply, REQUEST_MAX_MS } from "./replies";

/** `error` is set if a running server has not responded. */
export type Responses = { values: unknown[]; error?: Error };

type Reply = Pick<Change, "member" | "code" | "text" | "raw">;
type Outcome = Omit<Reply, "raw"> & { values: unknown[] };

interface Transport {
  readonly node: AttachedNode;
  readonly topic: string;
  readonly writeOnly: boolean;
  readonly waitForUnreachable: boolean;
  readonly parser: Parser;
  readonly outbox: Outbox;
  warn(what: string, cause: unknown): void;
}

export class Request {
  private deadline?: number;

  constructor(
    private readonly transport: Transport,
    private readonly namespace: string,
    private readonly timeout: number,
  ) {}

  /** Skips the servers that stop meanwhile, and by default those that are unreachable. */
  async run(command: Command): Promise<Responses> {
    const replies = await this.ask(command);
    return combine(await Promise.all(replies.map((reply) => this.read(reply))));
  }

  private async ask(command: Command, to?: string): Promise<Reply[]> {
    const watch = await this.start(command, to);
    if (watch === undefined) return [];
    try {
      this.deadline ??= performance.now() + this.timeout;
      const timeout = Math.max(0, Math.ceil(this.deadline - performance.now()));
      const ended = wait(watch, { timeout }, (brief) => c.gossip_watch_wait(watch, brief, 0));
      await ended.catch((error) => tolerate(error, "TIMEOUT"));
      return c.gossip_watch_replies(watch);
    } finally {
      c.gossip_watch_free(watch);
    }
  }

  /** Resolves to the request's watch, or to undefined if no server listens. */
  private start(command: Command, to?: string): Promise<number | undefined> {
    const { node, topic, writeOnly, waitForUnreachable, parser, outbox } = this.transport;
    const data = parser.encode([this.namespace, ...command, EXTENDED]);
    const event = withoutResponse(command);
    // A server skips expired requests, but an event must arrive even after the caller has given up.
    const ms = event ? REQUEST_MAX_MS : this.timeout;
    const flags = k.sendFlags({ noSelf: !writeOnly && !to, withGrace: waitForUnreachable });
    // Unlike node.requestAll(), this fails synchronously, so the outbox can keep the order.
    const send = () =>
      c.gossip_watch_request(node.handle, to, topic, k.VALUE_BYTES, "", data, flags, ms);
    return new Promise((resolve, reject) => {
      const sendAll = () => {
        const watch = attempt(send, "NOT_FOUND");
        resolve(watch);
        if (event) this.queueForUnreachable(event, watch);
      };
      outbox.add(data.length, sendAll, reject);
    });
  }

  /** A server that the request has skipped still gets its event after the outage. */
  private queueForUnreachable(event: Command, watch?: number): void {
    const { node, topic, parser } = this.transport;
    try {
      const asked = watch === undefined ? [] : c.gossip_watch_replies(watch);
      const skipped = new Set([node.id, ...asked.map(({ member }) => member)]);
      for (const to of node.listenersWithGrace(topic).filter((id) => !skipped.has(id))) {
        const data = parser.encode([this.namespace, ...event]);
        attempt(() => node.send(topic, data, { to, withGrace: true }), "NOT_FOUND");
      }
    } catch (error) {
      // The outbox would retry, and repeat the event on the other servers.
      this.transport.warn("an unreachable server will miss an event", error);
    }
  }

  private async read(first: Reply): Promise<Outcome> {
    let reply = first;
    let values = this.decode(reply);
    if (!Array.isArray(values)) {
      reply = await this.fetchPages(reply.member, values);
      values = this.decode(reply);
    }
    const { member, code, text } = reply;
    return { member, code, text, values: Array.isArray(values) ? values : [] };
  }

  private decode({ member, code, raw }: Reply): unknown[] | LargeReply {
    try {
      return code === k.ReplyStatus.ok ? decodeReply(this.transport.parser, raw) : [];
    } catch (error) {
      this.transport.warn(`dropped a malformed response from ${member}`, error);
      return [];
    }
  }

  private async fetchPages(member: string, { id, size }: LargeReply): Promise<Reply> {
    const pages: Buffer[] = [];
    for (let offset = 0; offset < size;) {
      const [page] = await this.ask(["page", id, offset], member);
      if (!page) return { member, code: k.ReplyStatus.departed, text: "", raw: Buffer.of() };
      if (page.code !== k.ReplyStatus.ok || !page.raw.length) return page;
      pages.push(page.raw);
      offset += page.raw.length;
    }
    return { member, code: k.ReplyStatus.ok, text: "", raw: Buffer.concat(pages) };
  }
}

function combine(outcomes: Outcome[]): Responses {
  const withStatus = (status: number) => outcomes.filter(({ code }) => code === status);
  const values = outcomes.flatMap((outcome) => outcome.values);
  const [failed] = withStatus(k.ReplyStatus.failed);
  if (failed) return { values, error: new Error(`${failed.member} failed: ${failed.text}`) };
  const received = withStatus(k.ReplyStatus.ok).length;
  const expected = received + withStatus(k.ReplyStatus.silent).length;
  if (received === expected) return { values };
  // Applications match this text, which the Redis adapter uses too.
  const text = `timeout reached: only ${received} responses received out of ${expected}`;
  return { values, error: new Error(text) };
}
