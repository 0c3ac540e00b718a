// Carries the commands of one Socket.IO server over a node.
//
// All namespaces share one topic. Clients can create namespaces, and a topic for each would make
// those clients wait until the cluster knows of the new listener.
import type { Changes } from "../changes";
import type { AttachedNode } from "../cluster";
import { integer, invalid } from "../convert";
import { attempt, GossipError, tolerate } from "../errors";
import * as c from "../generated/calls";
import * as k from "../generated/constants";
import type { Change } from "../generated/records";
import { Node } from "../node";
import { wait } from "../wait";
import { type Command, validate } from "./commands";
import type { AdapterOptions } from "./options";
import { failAtExit, Outbox, READY_TIMEOUT_MS } from "./outbox";
import { jsonParser, type Parser } from "./parser";

/** `error` is set if a running server has not responded. */
export type Responses = { values: unknown[]; error?: Error };

interface Receiver {
  execute(command: Command, sender: string): unknown;
}

// The library's limit.
const REQUEST_MAX_MS = 60_000;
// Asynchronous disconnect handlers can emit for this long after io.close().
const LINGER_MS = 2_000;

export class Backplane {
  readonly writeOnly: boolean;
  private readonly node: AttachedNode;
  private readonly ownNode?: Node;
  private readonly topic: string;
  private readonly requestsTimeout: number;
  private readonly parser: Parser;
  private readonly logger: NonNullable<AdapterOptions["logger"]>;
  private readonly outbox: Outbox;
  private readonly receivers = new Map<string, Receiver>();
  private readonly subscriptions: Changes[] = [];
  private readonly warnings?: Changes;
  private listening?: Promise<boolean>;
  private hasDropped = false;

  constructor(options: AdapterOptions) {
    const { node, topic, writeOnly, requestsTimeout, parser, logger, ...settings } = options;
    const unused = node && Object.keys(settings).join(", ");
    if (unused) invalid(`pass either a node or settings, got a node and ${unused}`);
    this.topic = topic ?? "socket.io";
    this.writeOnly = writeOnly ?? false;
    this.requestsTimeout = requestsTimeout ?? 5_000;
    integer(this.requestsTimeout, 1, REQUEST_MAX_MS + 1, "requestsTimeout");
    this.parser = parser ?? jsonParser;
    this.logger = logger ?? console;
    this.node = node ?? (this.ownNode = new Node({ backplane: true, ...settings }, { env: true }));
    this.outbox = new Outbox(this.node.handle);
    this.warnings = this.ownNode?.changes({ kinds: ["warning"] });
    if (!this.writeOnly) this.listen();
  }

  attach(namespace: string, receiver: Receiver): void {
    this.receivers.set(namespace, receiver);
  }

  /** After the last namespace, waits for `requests` and for the delivery of all messages. */
  async detach(namespace: string, receiver: Receiver, requests: Promise<unknown>): Promise<void> {
    if (this.receivers.get(namespace) !== receiver) return;
    this.receivers.delete(namespace);
    if (this.receivers.size) return;
    this.subscriptions.forEach((subscription) => subscription.close());
    await requests;
    await this.outbox.drained;
    await this.node
      .waitSent({ timeout: this.requestsTimeout })
      .catch((error) => tolerate(error, "CLOSED", "LEFT"))
      .catch((error) => this.warn("closing before all events are delivered", error));
    setTimeout(() => void this.ownNode?.close(), LINGER_MS).unref();
  }

  /** Resolves to whether all events since the last call have left this process. */
  async waitSent(timeout: number): Promise<boolean> {
    await this.outbox.drained;
    const isComplete = !this.hasDropped;
    this.hasDropped = false;
    try {
      await this.node.waitSent({ timeout });
      return isComplete;
    } catch (error) {
      if (!(error instanceof GossipError)) throw error;
      this.warn("some events may not have been delivered", error);
      return false;
    }
  }

  /** Resolves to whether the other servers know of this server. */
  waitListening(): Promise<boolean> {
    return (this.listening ??= this.node.waitListening({ timeout: READY_TIMEOUT_MS }).then(
      () => true,
      (error) => {
        this.listening = undefined;
        this.warn("clients cannot connect yet", error);
        return false;
      },
    ));
  }

  /** Never rejects, because Socket.IO would leave the rejection unhandled. */
  countOthers(): Promise<number> {
    const count = () => this.node.listeners(this.topic).filter((id) => id !== this.node.id).length;
    return this.waitListening()
      .then(count)
      .catch(() => 0);
  }

  /** Sends to all other servers, or to one. Failures are logged, because `emit` has no result. */
  send(namespace: string, command: Command, to?: string): void {
    const data = this.parser.encode([namespace, ...command]);
    this.outbox.add(
      data.length,
      () => {
        // Waiting for warnings would keep a script alive.
        if (this.writeOnly) this.warnings?.poll().forEach(this.logWarning);
        this.node.send(this.topic, data, to ? { to } : { noSelf: !this.writeOnly });
      },
      (error) => {
        this.hasDropped = true;
        if (this.writeOnly) failAtExit();
        this.logger.error(`cluster-gossip: ${command[0]} was not sent: ${String(error)}`);
      },
    );
  }

  /** Collects the responses of all other servers, except for servers that stop meanwhile. */
  async request(namespace: string, command: Command, timeout?: number): Promise<Responses> {
    const data = this.parser.encode([namespace, ...command]);
    const ms = Math.min(timeout || this.requestsTimeout, REQUEST_MAX_MS);
    const [{ handle }, flags] = [this.node, k.sendFlags({ noSelf: !this.writeOnly })];
    // Unlike node.requestAll(), this fails synchronously, so the outbox can keep the order.
    const start = () =>
      c.gossip_watch_request(handle, undefined, this.topic, k.VALUE_BYTES, "", data, flags, ms);
    const watch = await new Promise<number | undefined>((resolve, reject) => {
      this.outbox.add(data.length, () => resolve(attempt(start, "NOT_FOUND")), reject);
    });
    if (watch === undefined) return { values: [] };
    try {
      await wait(watch, {}, (brief) => c.gossip_watch_wait(watch, brief, 0));
      return this.combine(c.gossip_watch_replies(watch));
    } finally {
      c.gossip_watch_free(watch);
    }
  }

  warn(what: string, cause: unknown): void {
    // A parser error can quote bytes that a peer has sent.
    this.logger.warn(`cluster-gossip: ${what}: ${String(cause)}`.replace(/\p{Cc}/gu, " "));
  }

  private combine(replies: Change[]): Responses {
    const withStatus = (status: number) => replies.filter(({ code }) => code === status);
    const lists = withStatus(k.ReplyStatus.ok).map((reply) => this.readResponse(reply));
    const values = lists.flat();
    const [failed] = withStatus(k.ReplyStatus.failed);
    if (failed) return { values, error: new Error(`${failed.member} failed: ${failed.text}`) };
    const expected = lists.length + withStatus(k.ReplyStatus.silent).length;
    if (lists.length === expected) return { values };
    // Applications match this text, which the Redis adapter uses too.
    const text = `timeout reached: only ${lists.length} responses received out of ${expected}`;
    return { values, error: new Error(text) };
  }

  private readResponse({ member, raw }: Change): unknown[] {
    try {
      const list = this.parser.decode(raw);
      if (!Array.isArray(list)) throw new TypeError("it is not a list");
      return list;
    } catch (error) {
      this.warn(`dropped a malformed response from ${member}`, error);
      return [];
    }
  }

  private listen(): void {
    if (this.node.listeners(this.topic).includes(this.node.id)) {
      invalid(`the node already listens to "${this.topic}": give each server its own node`);
    }
    const messages = this.node.listen(this.topic, { noSelf: true, replies: true });
    this.subscriptions.push(messages.on((message) => this.receive(message), this.report));
    if (this.warnings) this.subscriptions.push(this.warnings.on(this.logWarning));
    // Starts now, so that the first client does not have to wait.
    void this.waitListening();
  }

  private receive(message: Change): void {
    const { member, raw, gap, seq } = message;
    if (gap) return this.warn("clients may have missed events", `lost messages from ${member}`);
    let parsed;
    try {
      parsed = validate(this.parser.decode(raw));
    } catch (error) {
      this.warn(`dropped a malformed message from ${member}`, error);
      if (seq) this.node.replyError(message, String(error));
      return;
    }
    const [namespace, ...command] = parsed;
    const execute = () => this.receivers.get(namespace)?.execute(command, member);
    const result = seq ? this.respond(message, execute) : execute();
    if (result instanceof Promise) result.catch(this.report);
  }

  private async respond(request: Change, execute: () => unknown): Promise<void> {
    try {
      this.node.reply(request, this.parser.encode((await execute()) ?? []));
    } catch (error) {
      this.node.replyError(request, String(error));
      throw error;
    }
  }

  private readonly logWarning = ({ text }: Change) => this.warn("warning", text);

  private readonly report = (error: unknown) => {
    const details = error instanceof Error ? error.stack : String(error);
    this.logger.error(`cluster-gossip: failed to handle another server's message: ${details}`);
  };
}
