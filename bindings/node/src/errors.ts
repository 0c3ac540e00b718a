import type { ErrorCode } from "./generated/constants";

/** A failed call. `canRetry` is true if the same call may succeed later. */
export class GossipError extends Error {
  override readonly name = "GossipError";

  constructor(
    readonly code: ErrorCode,
    message: string,
    readonly canRetry = false,
  ) {
    super(message);
  }
}

/** Rethrows an error unless it has one of these codes. */
export function tolerate(error: unknown, ...codes: ErrorCode[]): undefined {
  if (!(error instanceof GossipError && codes.includes(error.code))) throw error;
}

/** Returns the result of a call, or undefined if it fails with one of these codes. */
export function attempt<T>(call: () => T, ...codes: ErrorCode[]): T | undefined {
  try {
    return call();
  } catch (error) {
    return tolerate(error, ...codes);
  }
}
