// The health headline, and the findings with their remedies.

/** @import { Content } from "./dom.mjs" */
/** @import { Finding, Health, Subject } from "./types" */
import { h } from "./dom.mjs";
import { badge, chips, icon, link, number, plural, tone } from "./format.mjs";

/** Further findings of a kind are collapsed, so that a mass failure does not hide other kinds. */
const EXPANDED_MAX = 3;

/** Number of members that are named on each side of a partition. */
const SIDE_NAMES_MAX = 12;

const HEADLINES = {
  healthy: ["Healthy", "M5 12.5l4.5 4.5L19 7.5"],
  degraded: ["Degraded", "M12 5v9m0 4.5v.01"],
  unhealthy: ["Unhealthy", "M6.5 6.5l11 11m0-11l-11 11"],
  unknown: ["Health unknown", "M8.5 8.5a3.5 3.5 0 1 1 5 3.2c-1 .5-1.5 1.2-1.5 2.3m0 4.5v.01"],
};

/** @param {Health} health */
function summary({ cluster, status, findings }) {
  if (status === "unknown") return cluster ? "Showing the last known state." : "Not connected yet.";
  const counts = ["problem", "warning", "notice"].flatMap((severity) => {
    const count = findings.filter((finding) => finding.severity === severity).length;
    return count ? [plural(count, severity)] : [];
  });
  return [...(status === "healthy" ? ["No problems found"] : []), ...counts].join(", ");
}

/** @param {Health} health @param {Content} details */
export function headline(health, details) {
  const [title, symbol] = HEADLINES[health.status];
  return h(
    `div.headline.${tone(health.status)}`,
    {},
    icon(symbol),
    h("div", {}, h("h1", {}, title), h("p", {}, summary(health))),
    details,
  );
}

/** Keeps trouble in sight on the other pages. @param {Health} health */
export function banner(health) {
  const open = health.findings.filter(({ severity }) => severity !== "notice");
  const titles = [...new Set(open.map(({ title }) => title))].join(" · ");
  return (
    titles &&
    h(`a.banner.${tone(health.status)}`, { href: "#/" }, h("strong", {}, summary(health)), titles)
  );
}

/** Shows `quoted` words as code. @param {string} text */
export const withCode = (text) =>
  text.split("`").map((part, i) => (i % 2 ? h("code", {}, part) : part));

/** @param {Subject} subject */
export const subjectLinks = ({ member, election, service, schedule }) => [
  member && link(["members", member], "View member"),
  " ",
  election && link(["elections", election], "View election"),
  service && link(["services", service], "View service"),
  schedule && link(["schedules", schedule], "View schedule"),
];

/** @param {string[]} names @param {number} index */
function side(names, index) {
  const more = names.length - SIDE_NAMES_MAX;
  return h(
    "div.side",
    {},
    h("h3", {}, `${index ? "Other side" : "Cut off"}: ${plural(names.length, "member")}`),
    chips([...names.slice(0, SIDE_NAMES_MAX), ...(more > 0 ? [`${number(more)} more`] : [])]),
  );
}

/** One card for all findings with the same title and remedy. @param {Finding[]} findings */
export function findingCards(findings, hasLinks = true) {
  /** @type {Map<string, Finding[]>} */
  const groups = new Map();
  for (const finding of findings) {
    const key = finding.severity + finding.title + finding.remedy + finding.sides;
    if (!groups.get(key)?.push(finding)) groups.set(key, [finding]);
  }
  const item = (/** @type {Finding} */ finding) =>
    h(
      "li",
      { key: finding.member ?? finding.election ?? finding.service ?? finding.schedule },
      finding.text,
      " ",
      hasLinks && subjectLinks(finding),
    );
  return [...groups].map(([key, group]) => {
    const [{ severity, title, remedy, sides }] = group;
    const expanded = sides ? 0 : EXPANDED_MAX;
    const rest = group.slice(expanded);
    return h(
      `article.card.finding.${tone(severity)}`,
      { key },
      h(
        "h2",
        {},
        title,
        !sides && group.length > 1 && ` (${number(group.length)})`,
        badge(severity),
      ),
      sides
        ? h("div.groups", {}, sides.map(side))
        : h("ul", {}, group.slice(0, expanded).map(item)),
      rest.length > 0 &&
        h(
          "details",
          {},
          h("summary", {}, sides ? "Details" : `${number(rest.length)} more`),
          h("ul", {}, rest.map(item)),
        ),
      h("p.remedy", {}, h("strong", {}, "What to do: "), withCode(remedy)),
    );
  });
}
