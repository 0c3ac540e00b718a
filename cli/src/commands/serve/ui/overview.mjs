// The first screen: is the cluster healthy, and if not, why?

/** @import { Context, MemberBrief, Overview } from "./types" */
import { h } from "./dom.mjs";
import { badge, duration, link, number, tone } from "./format.mjs";
import { findingCards, headline } from "./health.mjs";
import { href } from "./route.mjs";

/** A larger cluster is drawn as squares without names. */
const NAMED_MEMBERS_MAX = 24;

/** @param {Context} context */
export function overview(context) {
  const { data } = context.overview();
  return [
    headline(context.health),
    ...findingCards(context.health.findings),
    data && tiles(data),
    data && memberMap(data.members.filter(({ status }) => !["left", "replaced"].includes(status))),
    data && h("div.columns", {}, recentEvents(data), propagation(data)),
  ];
}

/** @param {Overview} data */
function tiles({ members, entries, shared, elections, leaders }) {
  const count = (/** @type {string} */ wanted) =>
    members.filter(({ status }) => status === wanted).length;
  const others = ["dead", "suspect", "banned", "joining", "unknown"].filter(count);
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

/** Groups the members by zone, which makes a zone outage obvious. @param {MemberBrief[]} members */
function memberMap(members) {
  const cell = (/** @type {MemberBrief} */ { member, name, status }) => {
    const attributes = {
      key: member,
      href: href(["members", member]),
      title: `${name}: ${status}`,
    };
    // Keyboard users reach the members of a large cluster through the table instead.
    return members.length > NAMED_MEMBERS_MAX
      ? h(`a.square.${tone(status)}`, { ...attributes, tabindex: -1 })
      : h(
          `a.node.${tone(status)}`,
          { ...attributes, tabindex: null },
          name,
          status !== "alive" && ` (${status})`,
        );
  };
  const zones = [...new Set(members.map(({ zone }) => zone))].sort();
  const group = (/** @type {string | null} */ zone) =>
    h(
      "div",
      { key: zone },
      (zone || zones.length > 1) && h("h3", {}, zone ?? "No zone"),
      h("div.map", {}, members.filter((member) => member.zone === zone).map(cell)),
    );
  return h("section.card", {}, h("h2", {}, "Members"), h("div.zones", {}, zones.map(group)));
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
