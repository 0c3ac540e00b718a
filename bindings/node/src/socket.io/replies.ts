// The replies to requests. A reply is normally a list of values.
//
// It has two other forms:
// `{ empty: true }` stands for `[undefined]`, which JSON turns into `[null]`, and `{ id, size }`
// stands for a list that exceeds the size limit. The caller fetches that list page by page.
import { randomUUID } from "node:crypto";
import type { Parser } from "./parser";

/** Ends every request. Servers of release 0.4 use the two other forms only if they see it. */
export const EXTENDED = "extended-replies";
/** The library's limit for the duration of a request. */
export const REQUEST_MAX_MS = 60_000;
// The library's limit for one message.
const PAGE_BYTES = 4 << 20;

export type LargeReply = { id: string; size: number };

export function decodeReply(parser: Parser, data: Buffer): unknown[] | LargeReply {
  const reply = parser.decode(data);
  if (Array.isArray(reply)) return reply as unknown[];
  const { empty, id, size } = (reply ?? {}) as Record<string, unknown>;
  if (empty === true) return [undefined];
  if (typeof id === "string" && typeof size === "number") return { id, size };
  throw new TypeError("it is not a list");
}

/** Encodes this server's replies, and keeps the large replies until they are fetched. */
export class Replies {
  private readonly large = new Map<string, Uint8Array>();

  constructor(private readonly parser: Parser) {}

  encode(values: unknown[]): Uint8Array {
    const isEmpty = values.length === 1 && values[0] === undefined;
    const data = this.parser.encode(isEmpty ? { empty: true } : values);
    if (data.length <= PAGE_BYTES) return data;
    const id = randomUUID();
    this.large.set(id, data);
    setTimeout(() => this.large.delete(id), REQUEST_MAX_MS).unref();
    return this.parser.encode({ id, size: data.length });
  }

  page(id: string, offset: number): Uint8Array {
    const data = this.large.get(id);
    if (!data) throw new Error("the reply has expired");
    if (offset + PAGE_BYTES >= data.length) this.large.delete(id);
    return data.subarray(offset, offset + PAGE_BYTES);
  }
}
