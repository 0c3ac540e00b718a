// The server's responses, for the type checker. This file is not served.

export interface Finding {
  severity: "problem" | "warning" | "notice";
  title: string;
  text: string;
  remedy: string;
  /** The member names on each side of a partition, the smaller side first. */
  sides?: string[][];
  member?: string | null;
  election?: string | null;
  service?: string | null;
  schedule?: string | null;
}

export type Subject = Pick<Finding, "member" | "election" | "service" | "schedule">;

export interface Health {
  cluster: string;
  status: "healthy" | "degraded" | "unhealthy" | "unknown";
  findings: Finding[];
}

export interface MemberRef {
  member: string;
  name: string;
  /** False for the departed writer of a value, which has no page. */
  known?: boolean;
  /** True for a CLI command, whose name is its author. */
  command?: boolean;
}

export interface MemberBrief extends MemberRef {
  status: string;
  /** "draining" or "drained". */
  drain: string | null;
  zone: string | null;
  group: string;
}

export interface Member extends MemberBrief {
  finding: string | null;
  since: number | null;
  address: string;
  tags: string[];
  version: string | null;
  seal: string | null;
  rate: number;
}

export interface Entry extends MemberRef {
  key: string;
  type: string;
  type_url: string | null;
  text: string;
  truncated: boolean;
  size: number;
  age: number;
  ttl: number | null;
  seq: string;
  rate: number;
}

export interface Change extends Pick<Election, "key" | "member" | "name"> {
  id: number;
  action: string;
  type: string | null;
  text: string;
  time: string;
  age: number;
  known: boolean;
  command: boolean;
}

export interface Group {
  alive: number;
  expected: number;
  missing: string[];
}

export interface Service {
  key: string;
  status: string;
  healthy: number;
  count: number;
  reason: string | null;
  replicas: Excerpt<Endpoint>;
}

export interface Endpoint extends MemberRef {
  key: string;
  endpoint: string;
  state: string;
  reason: string | null;
  since: number;
}

export type ScheduleTime = "running_since" | "next_run" | "last_success" | "last_failure";

export interface Order {
  by: string;
  reason: string | null;
  at: string;
}

export interface Run {
  slot: string;
  started: string;
  /** The start in words, by the server's clock. */
  relative: string;
  duration: number | null;
  outcome: string;
  error: string | null;
  member: string;
  requested_by: string | null;
}

export interface Schedule extends Record<ScheduleTime, string | null> {
  key: string;
  expression: string;
  timezone: string;
  status: string;
  members: { id: string; name: string }[];
  leader: MemberRef | null;
  error: string | null;
  attempts: number;
  /** Whether the next run repeats a failed slot. */
  is_retry: boolean;
  paused: Order | null;
  resumed: Order | null;
  requests: Order[];
  /** The newest run is the first. */
  runs: Run[];
  /** The times in words, by the server's clock. */
  relative: Record<ScheduleTime, string | null>;
}

export interface Election {
  key: string;
  status: string;
  member: string | null;
  name: string | null;
  term: string | null;
  count: number;
  options: string;
}

export interface ClusterEvent extends Subject {
  id: string;
  kind: string;
  text: string;
  time: string;
  age: number;
  remedy?: string;
}

/** The row type of each table. */
export interface Rows {
  members: Member;
  services: Service;
  endpoints: Endpoint;
  schedules: Schedule;
  /** Part of a schedule, and not a view of the server. */
  runs: Run;
  entries: Entry;
  shared: Entry;
  changes: Change;
  journals: Entry & { count: number };
  messages: Entry;
  elections: Election;
  candidates: MemberRef & { status: string; role: string; options: string };
  topics: { key: string; count: number; responders: number };
  listeners: MemberRef & { role: string };
  events: ClusterEvent;
}

export interface Page<Row> {
  total: number;
  matching: number;
  offset: number;
  size: number;
  rows: Row[];
}

/** The first rows of a list. */
export type Excerpt<Row> = Pick<Page<Row>, "total" | "rows">;

export interface Overview {
  members: MemberBrief[];
  groups: Record<string, Group>;
  services: Excerpt<Service>;
  schedules: Excerpt<Schedule>;
  entries: number | null;
  shared: number | null;
  elections: number | null;
  leaders: number;
  events: ClusterEvent[];
  spread: { median: number; max: number; changes: { key: string; delay: number }[] };
}

export type Params = Record<string, string>;

/** A view's last response, and the error if the last request failed. */
export interface Result<Data> {
  data?: Data;
  error?: string;
}

/** What a page is rendered from. Its functions subscribe the page to a view's updates. */
export interface Context {
  health: Health;
  params: Params;
  overview(): Result<Overview>;
  rows<View extends keyof Rows>(view: View, params: Params): Result<Page<Rows[View]>>;
}
