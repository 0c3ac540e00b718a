// The first screen: what is wrong, what runs where, and when each job runs next.

/** @import { Context, Finding, Group, MemberBrief, Overview } from "./types" */
import { h } from "./dom.mjs";
import { badge, duration, link, number, tone } from "./format.mjs";
import { findingCards, headline } from "./health.mjs";
import * as lists from "./lists.mjs";
import { href } from "./route.mjs";
import { summaryTable } from "./table.mjs";

/** A larger cluster is drawn as squares without names. */
const NAMED_MEMBERS_MAX = 24;
const SHORTAGES_MAX = 6;

/** @param {Context} context */
export function overview(context) {
  const [{ data }, { findings }] = [context.overview(), context.health];
  return [
    headline(context.health, data && shortages(data)),
    ...findingCards(findings.filter(({ severity }) => severity !== "notice")),
    data && summaryTable(lists.services, data.services),
    data && summaryTable(lists.schedules, data.schedules),
    // A lasting notice must not push the services off the first screen.
    ...findingCards(findings.filter(({ severity }) => severity === "notice")),
    data && memberMap(data, findings),
    data && tiles(data),
    data && h("div.columns", {}, recentEvents(data), propagation(data)),
  ];
}

/** @param {Overview} data */
function tiles({ members, groups, entries, shared, elections, leaders }) {
  const statuses = [
    ...members.map(({ status }) => status),
    ...Object.values(groups).flatMap(({ missing }) => missing.map(() => "missing")),
  ];
  const count = (/** @type {string} */ wanted) =>
    statuses.filter((status) => status === wanted).length;
  const others = ["dead", "missing", "suspect", "banned", "joining", "unknown"].filter(count);
  /** @type {(view: string, name: string, figure: number | null, note: string) => ReturnType<h>} */
  const tile = (view, name, figure, note) =>
    h(
      "a.card.tile",
      { href: href([view]) },
      name,
      h("strong", {}, figure === null ? "–" : number(figure)),
      h("small", {}, note),
    );
  const trouble = others.map((status) => `${number(count(status))} ${status}`).join(", ");
  return h(
    "div.tiles",
    {},
    tile(
      "members",
      "Members alive",
      count("unknown") ? null : count("alive"),
      trouble || "all responding",
    ),
    tile(
      "elections",
      "Elections",
      elections,
      elections === null ? "unknown" : `${number(leaders)} with a leader`,
    ),
    tile("shared", "Shared values", shared, "owned by the cluster"),
    tile("entries", "Entries", entries, "owned by members"),
  );
}

/** @param {Group} [group] */
const isShort = (group) => group !== undefined && group.alive < group.expected;

/** Stale data has no counts. @param {string} name @param {Group} [group] */
const groupTitle = (name, group) =>
  group ? `${name}: ${number(group.alive)} of ${number(group.expected)} alive` : name;

/**
 * Stays in sight if findings fill the screen. Member groups stand in for services only if none is
 * registered, because both may have the same name.
 * @param {Overview} data
 */
function shortages({ services, groups }) {
  const texts = services.total
    ? services.rows
        .filter(({ status }) => ["down", "unhealthy", "degraded"].includes(status))
        .map(({ key, status, healthy, count }) =>
          status === "down" ? `${key}: down` : `${key}: ${number(healthy)} of ${number(count)}`,
        )
    : Object.entries(groups)
        .filter(([, group]) => isShort(group))
        .map(([name, group]) => groupTitle(name, group));
  const badges = texts.slice(0, SHORTAGES_MAX).map((text) => h("span.badge.bad", {}, text));
  return h("div.chips", {}, badges);
}

/**
 * Groups the members by tag or name, starting with the groups that lack members.
 * @param {Overview} data
 * @param {Finding[]} findings
 */
function memberMap(data, findings) {
  const running = new Set(findings.flatMap(({ sides }) => sides?.flat() ?? []));
  const groups = new Map(Object.entries(data.groups));
  const members = data.members.filter(({ status }) => !["left", "replaced"].includes(status));
  // This order makes a zone outage obvious.
  members.sort((a, b) => (a.zone ?? "").localeCompare(b.zone ?? ""));
  const cell = (/** @type {MemberBrief} */ { member, name, zone, ...row }) => {
    const status = (row.status === "alive" && row.drain) || row.status;
    const attributes = {
      key: member,
      href: href(["members", member]),
      title: `${name}${zone ? ` in ${zone}` : ""}: ${status}`,
    };
    // Keyboard users reach the members of a large cluster through the table instead.
    return members.length > NAMED_MEMBERS_MAX
      ? h(`a.square.${tone(status)}`, { ...attributes, tabindex: -1 })
      : h(
          `a.node.${tone(status)}`,
          { ...attributes, tabindex: null },
          name,
          status !== "alive" &&
            ` (${status === "dead" && running.has(name) ? "partitioned" : status})`,
          zone && h("small", {}, zone),
        );
  };
  const absent = (/** @type {string} */ address) =>
    members.length > NAMED_MEMBERS_MAX
      ? h("span.square.bad", { key: address, title: `${address}: missing` })
      : h("span.node.bad", { key: address }, `${address} (missing)`);
  const names = [...new Set([...groups.keys(), ...members.map(({ group }) => group)])].sort();
  names.sort((a, b) => Number(isShort(groups.get(b))) - Number(isShort(groups.get(a))));
  const group = (/** @type {string} */ name) =>
    h(
      isShort(groups.get(name)) ? "div.group.short" : "div.group",
      { key: name },
      h("h3", {}, groupTitle(name, groups.get(name))),
      h(
        "div.map",
        {},
        members.filter((member) => member.group === name).map(cell),
        groups.get(name)?.missing.map(absent),
      ),
    );
  return h("section.card", {}, h("h2", {}, "Members"), h("div.groups", {}, names.map(group)));
}

/** @param {Overview} data */
function recentEvents({ events }) {
  const items = events.map(({ id, kind, text, age }) =>
    h("li", { key: id }, badge(kind), link(["events", id], text), h("small", {}, duration(age))),
  );
  return h(
    "section.card",
    {},
    h("h2", {}, "Recent events"),
    items.length ? h("ul.feed", {}, items) : h("p.muted", {}, "None since the dashboard started."),
  );
}

/** @param {Overview} data */
function propagation({ spread: { median, max, changes } }) {
  const ms = (/** @type {number} */ seconds) => `${number(Math.round(seconds * 1000))} ms`;
  const bars = changes.map(({ key, delay }, i) => {
    const height = Math.max(2, (100 * delay) / (max || 1));
    return h(
      "rect",
      { x: 99 - i, y: 100 - height, width: 0.7, height },
      h("title", {}, `${key}: ${ms(delay)}`),
    );
  });
  const chart = { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" };
  return h(
    "section.card",
    {},
    h("h2", {}, "Propagation delay"),
    bars.length
      ? [
          h("p", {}, `Median ${ms(median)}, slowest ${ms(max)}`),
          h("svg.chart", chart, bars),
          h("small", {}, "From a write until this dashboard saw it, excluding network transit."),
        ]
      : h("p.muted", {}, "No entry has changed since the dashboard started."),
  );
}
