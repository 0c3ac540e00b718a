// The detail pages. Each gets the parts of the URL's path after the section.

/** @import { Child, Content } from "./dom.mjs" */
/** @import { Context, Entry, Page, Result } from "./types" */
/** @typedef {(context: Context, path: string[]) => Child[]} Detail */
import { h } from "./dom.mjs";
import {
  NONE,
  badge,
  chips,
  dateTime,
  duration,
  formatJson,
  link,
  memberLink,
  plural,
  rate,
} from "./format.mjs";
import { findingCards, subjectLinks, withCode } from "./health.mjs";
import * as lists from "./lists.mjs";
import { summaryTable, table } from "./table.mjs";

/** @param {Content[]} content */
const title = (...content) => h("h1", {}, ...content);

/** Leaves out the facts without content. @param {Record<string, Content>} all */
function facts(all) {
  const items = Object.entries(all).map(
    ([name, value]) => value && h("div", { key: name }, h("dt", {}, name), h("dd", {}, value)),
  );
  return h("dl.card", {}, items);
}

/**
 * Shows the only row of a result, or why there is none.
 * @template Row
 * @param {Result<Page<Row>>} result
 * @param {string} name
 * @param {(row: Row) => Child[]} show
 */
function single({ data, error }, name, show) {
  const failure = error && h("p.card.error", {}, `Cannot update: ${error}`);
  if (data?.rows.length) return [failure, ...show(data.rows[0])];
  const note = data ? "Not found. It may have expired or been removed." : "Loading…";
  return [title(name), failure || h("p.card.empty", {}, note)];
}

/** @param {Entry} row @param {Record<string, Content>} more */
function value(row, more) {
  // A message that cannot be decoded is in hexadecimal.
  const isJson = row.type === "json" || (row.type === "message" && row.text.startsWith("{"));
  return [
    title(row.key),
    facts({
      Type: chips([row.type_url ?? row.type]),
      Age: duration(row.age),
      TTL: row.ttl === null ? "Never expires" : `Expires in ${duration(row.ttl)}`,
      Size: plural(row.size, "byte"),
      ...more,
    }),
    h(
      "section.card",
      {},
      h("h2", {}, "Value"),
      row.truncated && h("p.muted", {}, "This is only the start. The CLI prints the whole value."),
      h("pre", {}, isJson ? formatJson(row.text) : row.text),
    ),
  ];
}

/** @param {string} column */
const endpointsWithout = (column) => ({
  ...lists.endpoints,
  columns: lists.endpoints.columns.filter(([heading]) => heading !== column),
});

/** @type {Detail} */
export function member(context, [id]) {
  const [selection, { findings }] = [{ member: id }, context.health];
  const columns = lists.entries.columns.filter(([heading]) => heading !== "Member");
  return [
    ...single(context.rows("members", { key: id }), id, (row) => [
      title(row.name, badge(row.status), row.drain && badge(row.drain)),
      facts({
        ID: h("code", {}, row.member),
        Address: h("code", {}, row.address),
        "In this status for": row.since === null ? NONE : duration(row.since),
        Version: row.version,
        "Encryption (seal)": row.seal,
        "Writes per second": rate(row.rate),
        Tags: row.tags.length > 0 && chips(row.tags),
      }),
    ]),
    ...findingCards(
      findings.filter((finding) => finding.member === id),
      false,
    ),
    table(context, endpointsWithout("Member"), selection),
    table(context, lists.schedules, selection),
    table(context, { ...lists.entries, columns }, selection),
    table(context, lists.elections, selection),
    table(context, lists.journals, selection),
    table(context, lists.topics, selection),
    table(context, lists.events, selection),
  ];
}

/** @type {Detail} */
export function service(context, path) {
  const [key, { findings }] = [path.join("/"), context.health];
  return single(context.rows("services", { key }), key, (row) => [
    title(key, badge(row.status)),
    row.count > 0 && facts({ "Healthy replicas": `${row.healthy} of ${row.count}` }),
    ...findingCards(
      findings.filter((finding) => finding.service === key),
      false,
    ),
    table(context, endpointsWithout("Service"), { key }),
  ]);
}

/** @type {Detail} */
export function schedule(context, path) {
  const [key, { findings }] = [path.join("/"), context.health];
  return single(context.rows("schedules", { key }), key, (row) => [
    title(key, badge(row.status)),
    facts({
      Expression: h("code", {}, row.expression),
      "Time zone": row.timezone,
      "Registered by": row.members.length ? plural(row.members.length, "member") : "No live member",
      "Current run started": row.running_since && lists.scheduleTime(row, "running_since"),
      "Next run": lists.nextRun(row),
      "Last resumed": row.resumed &&
        !row.paused && [
          `by ${row.resumed.by} `,
          h("small", {}, dateTime(row.resumed.at, row.timezone)),
        ],
      "Last success": lists.scheduleTime(row, "last_success"),
      "Last failure": lists.scheduleTime(row, "last_failure"),
      "Attempts since the last success": row.attempts > 0 && `${row.attempts}`,
    }),
    ...findingCards(
      findings.filter((finding) => finding.schedule === key),
      false,
    ),
    row.error && h("section.card", {}, h("h2", {}, "Last error"), h("pre", {}, row.error)),
    summaryTable(lists.runs(row.timezone), { total: row.runs.length, rows: row.runs }),
    table(context, lists.candidates, { key }),
  ]);
}

/** @type {Detail} */
export function shared(context, path) {
  // A typed URL has plain slashes in the key.
  const key = path.join("/");
  const columns = lists.changes.columns.filter(([heading]) => heading !== "Key");
  return [
    ...single(context.rows("shared", { key }), key, (row) =>
      value(row, { Writer: memberLink(row) }),
    ),
    table(context, { ...lists.changes, columns }, { key }),
  ];
}

/** @type {Detail} */
export function entry(context, [key, member]) {
  if (!member) return [title(key), table(context, lists.entries, { key })];
  return single(context.rows("entries", { key, member }), key, (row) =>
    value(row, {
      Member: memberLink(row),
      "Sequence number": row.seq,
      Compare: link(["entries", key], "This key on all members"),
    }),
  );
}

/** @type {Detail} */
export function journal(context, [key, member, seq]) {
  if (!seq) return [title(key), table(context, lists.messages, member ? { key, member } : { key })];
  return single(context.rows("messages", { key, member, seq }), key, (row) =>
    value(row, {
      TTL: null,
      Publisher: memberLink(row),
      Position: row.seq,
      Journal: link(["journals", key, member], "All messages"),
    }),
  );
}

/** @type {Detail} */
export function election(context, path) {
  const [key, { findings }] = [path.join("/"), context.health];
  return single(context.rows("elections", { key }), key, (row) => [
    title(key, badge(row.status)),
    facts({ Leader: lists.leaderLink(row), Term: row.term, Options: row.options }),
    ...findingCards(
      findings.filter((finding) => finding.election === key),
      false,
    ),
    table(context, lists.candidates, { key }),
  ]);
}

/** @type {Detail} */
export function topic(context, path) {
  const key = path.join("/");
  return [title(key), table(context, lists.listeners, { key })];
}

/** @type {Detail} */
export function event(context, [key]) {
  return single(context.rows("events", { key }), "Event", (row) => [
    title("Event", badge(row.kind)),
    h("p.card", {}, row.text),
    facts({
      Time: dateTime(row.time),
      Age: duration(row.age),
      Subject: (row.member ?? row.election ?? row.service ?? row.schedule) && subjectLinks(row),
      Remedy: row.remedy && withCode(row.remedy),
    }),
  ]);
}
