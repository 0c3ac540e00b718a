// The messages that Socket.IO servers exchange. Each travels as `[namespace, ...command]`.
import type { BroadcastFlags, BroadcastOptions, Room } from "socket.io-adapter";

export type Target = [rooms: Room[], except: Room[], flags: BroadcastFlags];
export type Command =
  | ["emit", Target, args: unknown[]]
  | ["emitWithAck", Target, args: unknown[], id: string]
  | ["ack", id: string, response?: unknown]
  | ["page", id: string, offset: number]
  | ["join" | "leave", Target, Room[]]
  | ["disconnect", Target, close: boolean]
  | ["fetchSockets" | "socketIds", Target]
  | ["rooms"]
  | ["serverSideEmit" | "serverSideEmitWithAck", args: unknown[]];

export const toTarget = ({ rooms, except = new Set(), flags = {} }: BroadcastOptions): Target => [
  [...rooms],
  [...except],
  flags,
];

export const fromTarget = ([rooms, except, flags]: Target): BroadcastOptions => ({
  rooms: new Set(rooms),
  except: new Set(except),
  flags,
});

/** If a request carries an event, returns the command for a server whose response is not awaited. */
export function withoutResponse(command: Command): Command | undefined {
  // Handlers still get their callback. No caller has the empty ID, so late responses are ignored.
  if (command[0] === "emitWithAck") return ["emitWithAck", command[1], command[2], ""];
  return command[0] === "serverSideEmitWithAck" ? command : undefined;
}

const isList = (value: unknown): value is unknown[] => Array.isArray(value);
const isString = (value: unknown) => typeof value === "string";
// A target without its room list would select every client.
const isTarget = (value: unknown) => isList(value) && isList(value[0]) && isList(value[1]);
// Clients disconnect when they receive an event without a name.
const isEvent = (value: unknown) =>
  isList(value) && (isString(value[0]) || typeof value[0] === "number");

const SHAPES: Record<Command[0], ((value: unknown) => boolean)[]> = {
  emit: [isTarget, isEvent],
  emitWithAck: [isTarget, isEvent, isString],
  ack: [isString],
  page: [isString, Number.isSafeInteger],
  join: [isTarget, isList],
  leave: [isTarget, isList],
  disconnect: [isTarget],
  fetchSockets: [isTarget],
  socketIds: [isTarget],
  rooms: [],
  serverSideEmit: [isEvent],
  serverSideEmitWithAck: [isEvent],
};

export function validate(message: unknown): [namespace: string, ...Command] {
  if (isList(message) && isString(message[0]) && Object.hasOwn(SHAPES, message[1] as string)) {
    const shape = SHAPES[message[1] as Command[0]];
    if (shape.every((fits, n) => fits(message[n + 2]))) return message as [string, ...Command];
  }
  throw new TypeError("it is not a Socket.IO adapter command");
}
