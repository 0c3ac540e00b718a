// The first screen: is the cluster healthy, and if not, why?

/** @import { Context, Finding, MemberBrief, Overview, Service } from "./types" */
import { h } from "./dom.mjs";
import { badge, duration, link, number, tone } from "./format.mjs";
import { findingCards, headline } from "./health.mjs";
import { href } from "./route.mjs";

/** A larger cluster is drawn as squares without names. */
const NAMED_MEMBERS_MAX = 24;
const HEADLINE_SERVICES_MAX = 6;

/** @param {Context} context */
export function overview(context) {
  const { data } = context.overview();
  return [
    headline(context.health, data && shortServices(data)),
    ...findingCards(context.health.findings),
    data && serviceMap(data, context.health.findings),
    data && tiles(data),
    data && h("div.columns", {}, recentEvents(data), propagation(data)),
  ];
}

/** @param {Overview} data */
function tiles({ members, services, entries, shared, elections, leaders }) {
  const statuses = [
    ...members.map(({ status }) => status),
    ...Object.values(services).flatMap(({ missing }) => missing.map(() => "missing")),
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

/** @param {Service} [service] */
const isShort = (service) => service !== undefined && service.alive < service.expected;

/** Stale data has no counts. @param {string} name @param {Service} [service] */
const serviceTitle = (name, service) =>
  service ? `${name}: ${number(service.alive)} of ${number(service.expected)}` : name;

/** Stays in sight if findings fill the screen. @param {Overview} data */
function shortServices({ services }) {
  const short = Object.entries(services).filter(([, service]) => isShort(service));
  const badges = short
    .slice(0, HEADLINE_SERVICES_MAX)
    .map(([name, service]) => h("span.badge.bad", { key: name }, serviceTitle(name, service)));
  return h("div.chips", {}, badges);
}

/**
 * Groups the members by service, starting with the services that lack members.
 * @param {Overview} data
 * @param {Finding[]} findings
 */
function serviceMap(data, findings) {
  const running = new Set(findings.flatMap(({ sides }) => sides?.flat() ?? []));
  const services = new Map(Object.entries(data.services));
  const members = data.members.filter(({ status }) => !["left", "replaced"].includes(status));
  // This order makes a zone outage obvious.
  members.sort((a, b) => (a.zone ?? "").localeCompare(b.zone ?? ""));
  const cell = (/** @type {MemberBrief} */ { member, name, status, zone }) => {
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
  const names = [...new Set([...services.keys(), ...members.map(({ service }) => service)])].sort();
  names.sort((a, b) => Number(isShort(services.get(b))) - Number(isShort(services.get(a))));
  const group = (/** @type {string} */ name) =>
    h(
      isShort(services.get(name)) ? "div.service.short" : "div.service",
      { key: name },
      h("h3", {}, serviceTitle(name, services.get(name))),
      h(
        "div.map",
        {},
        members.filter(({ service }) => service === name).map(cell),
        services.get(name)?.missing.map(absent),
      ),
    );
  return h(
    "section.card",
    {},
    h("h2", {}, "Members by service"),
    h("div.groups", {}, names.map(group)),
  );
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
