// The columns of each table.

/** @import { Column, Table } from "./table.mjs" */
/** @import { Election, Entry, Schedule, ScheduleTime, Service } from "./types" */
import { h } from "./dom.mjs";
import {
  NONE,
  badge,
  chips,
  dateTime,
  duration,
  link,
  memberLink,
  number,
  preview,
  rate,
  tone,
} from "./format.mjs";
import { href } from "./route.mjs";

/** @type {Column<Entry>[]} */
const VALUE = [
  ["Value", "text", preview, "wide"],
  ["Type", "type", (row) => chips([row.type])],
  ["Age", "age", (row) => duration(row.age), "time"],
];

/** @type {Column<Entry>} */
const TTL = ["TTL", "ttl", (row) => (row.ttl === null ? NONE : duration(row.ttl)), "time"];

/** @param {Election} election */
export const leaderLink = ({ member, name }) =>
  member && name ? memberLink({ member, name }) : NONE;

/** @type {Table<"members">} */
export const members = {
  view: "members",
  title: "Members",
  empty: "No members.",
  sort: "urgency",
  key: (row) => row.member,
  columns: [
    [
      "Name",
      "name",
      (row) => [memberLink(row), row.finding && h("small", {}, row.finding)],
      "name",
    ],
    [
      "Status",
      "urgency",
      (row) => [badge(row.status), row.drain && [" ", badge(row.drain)]].flat(),
    ],
    ["Since", "since", (row) => (row.since === null ? NONE : duration(row.since)), "time"],
    ["Address", "address", (row) => h("code", {}, row.address)],
    ["Tags", "", (row) => chips(row.tags), "wide"],
    ["Version", "version", (row) => row.version ?? NONE],
    ["Writes/s", "rate", (row) => rate(row.rate)],
  ],
};

/** The members that run a service, colored by the state of their endpoint. @param {Service} row */
function replicas({ replicas: { total, rows } }) {
  const cells = rows.map(({ member, name, known, state }) =>
    h(
      `${known ? "a" : "span"}.replica.${tone(state)}`,
      { key: `${member} ${state}`, href: known && href(["members", member]) },
      state === "healthy" ? name : `${name} (${state})`,
    ),
  );
  const more = total > rows.length && h("span.muted", {}, `${number(total - rows.length)} more`);
  return total ? h("span.chips", {}, cells, more) : NONE;
}

/** @type {Table<"services">} */
export const services = {
  view: "services",
  title: "Services",
  empty: "No member has registered a service.",
  sort: "urgency",
  key: (row) => row.key,
  columns: [
    ["Service", "key", (row) => link(["services", row.key], row.key), "name"],
    ["Status", "urgency", (row) => badge(row.status)],
    [
      "Healthy",
      "healthy",
      (row) => (row.count ? `${number(row.healthy)} of ${number(row.count)}` : NONE),
    ],
    ["Runs on", "", replicas, "wide"],
    ["Problem", "reason", (row) => row.reason ?? NONE, "wide"],
  ],
};

/** @type {Table<"endpoints">} */
export const endpoints = {
  view: "endpoints",
  title: "Endpoints",
  empty: "No endpoints.",
  sort: "urgency",
  key: (row) => `${row.member} ${row.key}`,
  columns: [
    ["Service", "key", (row) => link(["services", row.key], row.key), "name"],
    ["Member", "name", memberLink, "name"],
    ["Endpoint", "endpoint", (row) => (row.endpoint ? h("code", {}, row.endpoint) : NONE), "name"],
    ["State", "urgency", (row) => badge(row.state)],
    ["Since", "since", (row) => duration(row.since), "time"],
    ["Reason", "reason", (row) => row.reason ?? NONE, "wide"],
  ],
};

/** @param {Schedule} schedule @param {ScheduleTime} field */
export function scheduleTime(schedule, field) {
  const time = schedule[field];
  if (!time) return NONE;
  return [schedule.relative[field], " ", h("small", {}, dateTime(time, schedule.timezone))];
}

/** @param {Schedule} schedule */
export function scheduleMembers({ leader, members }) {
  const others = members.length - Number(Boolean(leader));
  if (!members.length) return NONE;
  return [leader && memberLink(leader), others > 0 && h("small", {}, `${others} on standby`)];
}

/** @param {Schedule} schedule */
export function nextRun(schedule) {
  const { paused, requests, is_retry, next_run, relative, timezone } = schedule;
  const requested = requests.map(({ by }) => h("small", {}, `A run is requested by ${by}`));
  if (paused) return [`Paused by ${paused.by}`, h("small", {}, paused.reason), ...requested];
  if (!next_run) return requested.length ? requested : NONE;
  const when = `${is_retry ? "retry " : ""}${relative.next_run}`;
  return [when, " ", h("small", {}, dateTime(next_run, timezone)), ...requested];
}

/** A mark for each recent run, the newest last. @param {Schedule} schedule */
function outcomes({ runs }) {
  if (!runs.length) return NONE;
  const marks = runs
    .toReversed()
    .map(({ outcome, relative }) =>
      h(`span.square.${tone(outcome)}`, { title: `${outcome} ${relative}` }),
    );
  const failed = runs.filter(({ outcome }) => tone(outcome) === "bad").length;
  const [{ outcome, relative }] = runs;
  return [
    h("span.map", { "aria-hidden": "true" }, marks),
    h("small", {}, `${outcome === "running" ? "started" : outcome} ${relative}`),
    failed > 0 && h("small", {}, `${failed} of ${runs.length} failed`),
  ];
}

/** @param {string} timezone @returns {Table<"runs">} */
export const runs = (timezone) => ({
  view: "runs",
  title: "Recent runs",
  empty: "",
  sort: "",
  key: (row) => `${row.started} ${row.slot}`,
  columns: [
    ["Started", "", (row) => [row.relative, " ", h("small", {}, dateTime(row.started, timezone))]],
    ["Outcome", "", (row) => badge(row.outcome)],
    ["Duration", "", (row) => (row.duration === null ? NONE : duration(row.duration))],
    ["Member", "", (row) => row.member || NONE, "wide"],
    [
      "Slot",
      "",
      (row) =>
        row.requested_by ? `Requested by ${row.requested_by}` : dateTime(row.slot, timezone),
      "wide",
    ],
    ["Error", "", (row) => row.error ?? NONE, "wide"],
  ],
});

/** @type {Table<"schedules">} */
export const schedules = {
  view: "schedules",
  title: "Schedules",
  empty: "No member has registered a schedule.",
  sort: "urgency",
  key: (row) => row.key,
  columns: [
    [
      "Schedule",
      "key",
      (row) => [
        link(["schedules", row.key], row.key),
        h("small", {}, `${row.expression} (${row.timezone})`),
      ],
      "name",
    ],
    ["Status", "urgency", (row) => badge(row.status)],
    ["Runs on", "", scheduleMembers, "wide"],
    ["Next run", "next_run", nextRun, "wide"],
    ["Recent runs", "last_success", outcomes],
    [
      "Last failure",
      "last_failure",
      (row) => (row.last_failure ? [row.relative.last_failure, h("small", {}, row.error)] : NONE),
      "wide",
    ],
  ],
};

/** @type {Table<"shared">} */
export const shared = {
  view: "shared",
  title: "Shared values",
  empty: "No shared values. Write one with: cluster-gossip share KEY VALUE",
  sort: "key",
  key: (row) => row.key,
  columns: [
    ["Key", "key", (row) => link(["shared", row.key], row.key), "name"],
    ...VALUE,
    TTL,
    ["Writer", "name", memberLink, "name"],
  ],
};

/** @type {Table<"changes">} */
export const changes = {
  view: "changes",
  title: "Recent changes",
  empty: "No changes are known.",
  sort: "-id",
  key: (row) => `${row.id}`,
  columns: [
    ["Key", "key", (row) => link(["changes", row.key], row.key), "name"],
    ["Time", "id", (row) => [dateTime(row.time), h("small", {}, `${duration(row.age)} ago`)]],
    ["Change", "action", (row) => badge(row.action)],
    ["Value", "text", preview, "wide"],
    ["Type", "type", (row) => (row.type ? chips([row.type]) : NONE)],
    [
      "Writer",
      "name",
      ({ member, name, ...rest }) =>
        member && name ? memberLink({ ...rest, member, name }) : NONE,
      "name",
    ],
  ],
};

/** @type {Table<"entries">} */
export const entries = {
  view: "entries",
  title: "Entries",
  empty: "No member has set an entry.",
  sort: "key",
  key: (row) => `${row.member} ${row.key}`,
  columns: [
    ["Key", "key", (row) => link(["entries", row.key, row.member], row.key), "name"],
    ["Member", "name", memberLink, "name"],
    ...VALUE,
    TTL,
    ["Writes/s", "rate", (row) => rate(row.rate)],
  ],
};

/** @type {Table<"journals">} */
export const journals = {
  view: "journals",
  title: "Journals",
  empty: "No member has appended to a journal.",
  sort: "key",
  key: entries.key,
  columns: [
    ["Journal", "key", (row) => link(["journals", row.key, row.member], row.key), "name"],
    ["Publisher", "name", memberLink, "name"],
    ["Messages", "count", (row) => number(row.count)],
    ["Last message", "text", preview, "wide"],
    ["Age", "age", (row) => duration(row.age), "time"],
  ],
};

/** @type {Table<"messages">} */
export const messages = {
  view: "messages",
  title: "Messages",
  empty: "This journal has no messages.",
  sort: "-seq",
  key: (row) => `${row.member} ${row.seq}`,
  columns: [
    ["Position", "seq", (row) => link(["journals", row.key, row.member, row.seq], row.seq)],
    ...VALUE,
    ["Publisher", "name", memberLink, "name"],
  ],
};

/** @type {Table<"elections">} */
export const elections = {
  view: "elections",
  title: "Elections",
  empty: "No member is a candidate in an election.",
  sort: "-status",
  key: (row) => row.key,
  columns: [
    ["Election", "key", (row) => link(["elections", row.key], row.key), "name"],
    ["Status", "status", (row) => badge(row.status)],
    ["Leader", "name", leaderLink, "name"],
    ["Term", "term", (row) => row.term ?? NONE],
    ["Candidates", "count", (row) => number(row.count)],
    ["Options", "options", (row) => row.options, "wide"],
  ],
};

/** @type {Table<"candidates">} */
export const candidates = {
  view: "candidates",
  title: "Candidates",
  empty: "No candidates.",
  sort: "role",
  key: (row) => row.member,
  columns: [
    ["Member", "name", memberLink, "name"],
    ["Role", "role", (row) => badge(row.role)],
    ["Status", "status", (row) => badge(row.status)],
    ["Options", "options", (row) => row.options, "wide"],
  ],
};

/** @type {Table<"topics">} */
export const topics = {
  view: "topics",
  title: "Topics",
  empty: "No member listens to a topic.",
  sort: "key",
  key: (row) => row.key,
  columns: [
    ["Topic", "key", (row) => link(["topics", row.key], row.key), "name"],
    ["Listening members", "count", (row) => number(row.count)],
    ["Answering requests", "responders", (row) => number(row.responders)],
  ],
};

/** @type {Table<"listeners">} */
export const listeners = {
  view: "listeners",
  title: "Listeners",
  empty: "No member listens to this topic.",
  sort: "name",
  key: (row) => row.member,
  columns: [
    ["Member", "name", memberLink, "name"],
    ["Receives", "role", (row) => row.role],
  ],
};

/** @type {Table<"events">} */
export const events = {
  view: "events",
  title: "Events",
  empty: "Nothing has happened since the dashboard started.",
  sort: "-id",
  key: (row) => row.id,
  columns: [
    ["Time", "id", (row) => link(["events", row.id], dateTime(row.time))],
    ["Age", "age", (row) => duration(row.age), "time"],
    ["Kind", "kind", (row) => badge(row.kind)],
    ["Event", "text", (row) => row.text, "wide"],
  ],
};
