// Serializes what Socket.IO can send to a client: JSON, with binary data at any depth.
//
// A message without binary data is plain JSON. Any other message is `JSON NUL MARKER NUL BYTES`,
// where `{MARKER: [start, end]}` in the JSON stands for a range of the bytes. The marker is random,
// so that application data cannot be mistaken for a placeholder.
import { randomUUID } from "node:crypto";
import { types } from "node:util";

export interface Parser {
  encode(message: unknown): Uint8Array;
  decode(data: Buffer): unknown;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;
const isBinary = (value: unknown) => ArrayBuffer.isView(value) || types.isArrayBuffer(value);

function afterToJson(value: unknown): unknown {
  const hasMethod = isObject(value) && typeof value.toJSON === "function" && !isBinary(value);
  return hasMethod ? (value as { toJSON(): unknown }).toJSON() : value;
}

function hasBinary(original: unknown): boolean {
  const value = afterToJson(original);
  if (Array.isArray(value)) return value.some(hasBinary);
  return isObject(value) && (isBinary(value) || Object.values(value).some(hasBinary));
}

function encode(message: unknown): Uint8Array {
  if (!hasBinary(message)) return Buffer.from(JSON.stringify(message));
  const marker = randomUUID();
  const parts: Uint8Array[] = [];
  let size = 0;
  // A replacer function would run only after Buffer.toJSON has copied each byte into an array.
  const detach = (original: unknown): unknown => {
    const value = afterToJson(original);
    if (isBinary(value)) {
      const view = ArrayBuffer.isView(value) ? value : new Uint8Array(value);
      parts.push(new Uint8Array(view.buffer, view.byteOffset, view.byteLength));
      return { [marker]: [size, (size += view.byteLength)] };
    }
    if (Array.isArray(value)) return value.map(detach);
    if (!isObject(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, detach(item)]));
  };
  const head = Buffer.from(`${JSON.stringify(detach(message))}\0${marker}\0`);
  return Buffer.concat([head, ...parts]);
}

function decode(data: Buffer): unknown {
  const jsonEnd = data.indexOf(0);
  if (jsonEnd < 0) return JSON.parse(data.toString());
  const markerEnd = data.indexOf(0, jsonEnd + 1);
  if (markerEnd < 0) throw new RangeError("the binary attachments are missing");
  const marker = data.toString("utf8", jsonEnd + 1, markerEnd);
  const bytes = data.subarray(markerEnd + 1);
  return JSON.parse(data.toString("utf8", 0, jsonEnd), (_key, value: unknown) => {
    if (!isObject(value) || !Object.hasOwn(value, marker)) return value;
    const [start, end] = value[marker] as [number, number];
    if (!(end <= bytes.length)) throw new RangeError("a binary attachment is truncated");
    return bytes.subarray(start, end);
  });
}

export const jsonParser: Parser = { encode, decode };
