/// <reference types="node" preserve="true" />
import * as c from "./generated/calls";

export type { Abortable, Changes } from "./changes";
export type * from "./cluster";
export type { Sources } from "./config";
export type * from "./consensus";
export type { Instance, PickOptions, Service } from "./discovery";
export { GossipError } from "./errors";
export type { ErrorCode, Kind, MemberStatus, Merge, NodeState } from "./generated/constants";
export type { Change, Entry, Member, Topology } from "./generated/records";
export * from "./generated/settings";
export { join } from "./join";
export type { Lead, LeaderOptions, Work } from "./leader";
export { hasValue } from "./messages";
export type {
  ListenOptions,
  Reply,
  ReplyOf,
  RequestHandler,
  RequestOptions,
  SendOptions,
} from "./messages";
export { Node } from "./node";
export type { MessageHandlers, MessageType } from "./readers";
export type { Run, ScheduledJob, ScheduleOptions } from "./schedules";
export type { HealthCheck, Registration, ServiceOptions } from "./services";
export { leaveOnSignals } from "./signals";
export type { Filter, ReadOptions, WriteOptions } from "./state";
export type * from "./typed";
export { Any, Double, type Value } from "./values";
export type { WaitOptions } from "./wait";

/** The version of the native library. */
export const version: string = c.gossip_version();
/** Generates a random encryption key for the `keys` setting. */
export const newKey = (): string => c.gossip_key_new().toString();
