// Converts arguments to C types. koffi alone would silently truncate them or wrap them around.
import { inspect } from "node:util";
import { GossipError } from "./errors";
import type { Integer } from "./generated/calls";

export function invalid(message: string): never {
  throw new GossipError("INVALID_ARGUMENT", message);
}

// String errors omit the value, which may be a secret.
export function utf8(value: unknown, label: string): string {
  if (typeof value !== "string") invalid(`${label} must be a string, got ${typeof value}`);
  return value.isWellFormed() ? value : invalid(`${label} contains a lone surrogate`);
}

export const cString = (value: string, label: string): string =>
  utf8(value, label).includes("\0") ? invalid(`${label} contains a zero byte`) : value;
export const cStrings = (values: readonly string[], label: string): string =>
  values.map((value) => `${cString(value, label)}\0`).join("");
export const bytes = (value: string | Uint8Array, label: string): Uint8Array =>
  ArrayBuffer.isView(value) ? value : Buffer.from(utf8(value, label));

export function integer<T extends Integer>(n: T, min: number, end: number, label: string): T {
  if ((Number.isInteger(n) || typeof n === "bigint") && n >= min && n < end) return n;
  const range = `${BigInt(min)} to ${BigInt(end) - 1n}`;
  return invalid(`${label} must be an integer from ${range}, got ${inspect(n)}`);
}

/** Rounds away from zero, because a duration of 0 means "no limit". */
export function millis(ms: number, label: string): number {
  if (typeof ms === "number" && !Number.isNaN(ms)) return ms < 0 ? Math.floor(ms) : Math.ceil(ms);
  return invalid(`${label} must be a number of milliseconds, got ${inspect(ms)}`);
}

export function choice<K extends string>(table: Record<K, number>, name: K, label: string): number {
  if (Object.hasOwn(table, name)) return table[name];
  return invalid(`${label} must be one of ${Object.keys(table).join(", ")}, got ${inspect(name)}`);
}

export function callable(value: unknown, label: string): void {
  if (typeof value !== "function") invalid(`${label} must be a function, got ${inspect(value)}`);
}

/** Describes anything that can be thrown. */
export const errorText = (error: unknown): string =>
  error instanceof Error ? String(error) : inspect(error);

export const typeOf = (of: unknown): string => Object.prototype.toString.call(of).slice(8, -1);

/** Rejects what would be read as no options, as in `set(key, 1, 5000)` or `waitSynced(signal)`. */
export const named = <T>(it: T): T =>
  /Object|AbortController/.test(typeOf(it)) ? it : invalid(`expected an object, got ${typeOf(it)}`);
