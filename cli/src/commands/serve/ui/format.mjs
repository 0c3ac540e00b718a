// Formats times, numbers, statuses and values.

/** @import { MemberRef } from "./types" */
import { h } from "./dom.mjs";
import { href } from "./route.mjs";

export const NONE = h("span.muted", {}, "–");

/** @type {[number, string][]} */
const UNITS = [
  [86400, "d"],
  [3600, "h"],
  [60, "min"],
  [1, "s"],
];

const TONES = Object.entries({
  good: ["healthy", "alive", "joined", "elected", "leader", "cleared", "unbanned", "succeeded"],
  warn: [
    "degraded",
    "warning",
    "suspect",
    "joining",
    "refused",
    "rolled back",
    "unavailable",
    "paused",
    "draining",
    "drained",
  ],
  bad: [
    "down",
    "failed",
    "interrupted",
    "unhealthy",
    "problem",
    "dead",
    "banned",
    "no leader",
    "lost",
    "failing",
    "unresponsive",
    "overdue",
  ],
});

/** @type {Intl.DateTimeFormatOptions} */
const TIME_FIELDS = {
  year: "numeric",
  month: "2-digit",
  day: "2-digit",
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  hourCycle: "h23",
  timeZoneName: "shortOffset",
};

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"?|\[\s*\]|\{\s*\}|[[\]{},:]|[^\s"[\]{},:]+/g;
/** Deeper levels are not indented further, so the output stays proportional to the input. */
const INDENT_MAX = 24;
/** A longer document is formatted without colors, which would need too many elements. */
const COLORED_TOKENS_MAX = 5000;

/** A duration in its two largest units. @param {number} seconds */
export function duration(seconds) {
  const at = UNITS.findIndex(([size]) => seconds >= size || size === 1);
  const [[size, unit], smaller] = UNITS.slice(at);
  const rest = smaller ? Math.floor((seconds % size) / smaller[0]) : 0;
  return `${Math.floor(seconds / size)} ${unit}${rest ? ` ${rest} ${smaller[1]}` : ""}`;
}

/** Creating a formatter is slow. @type {Map<string | undefined, Intl.DateTimeFormat>} */
const timeFormats = new Map();

/**
 * A time with its date and UTC offset, such as "2030-01-31 03:00:00 UTC+1".
 * @param {string} time
 * @param {string} [timeZone] by default the browser's
 * @returns {string}
 */
export function dateTime(time, timeZone) {
  try {
    const format =
      timeFormats.get(timeZone) ?? new Intl.DateTimeFormat("en-US", { ...TIME_FIELDS, timeZone });
    timeFormats.set(timeZone, format);
    const parts = format.formatToParts(new Date(time)).map(({ type, value }) => [type, value]);
    const { year, month, day, hour, minute, second, timeZoneName } = Object.fromEntries(parts);
    const offset = timeZoneName.replace("GMT", "UTC").replace(/\+0$/, "");
    return `${year}-${month}-${day} ${hour}:${minute}:${second} ${offset}`;
  } catch {
    // The browser may not know a zone that the members know.
    return time;
  }
}

/** @param {number} value */
export const number = (value) => value.toLocaleString("en-US");

/** @param {number} count @param {string} noun */
export const plural = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;

/** @param {number} perSecond */
export const rate = (perSecond) => (perSecond < 0.05 ? NONE : perSecond.toFixed(1));

/** The CSS class with a status's color. @param {string} status */
export const tone = (status) => TONES.find(([, words]) => words.includes(status))?.[0] ?? "neutral";

/** Its key makes a status change even while it is selected. @param {string} status */
export const badge = (status) => h(`span.badge.${tone(status)}`, { key: status }, status);

/** @param {string[]} texts */
export const chips = (texts) =>
  h(
    "span.chips",
    {},
    texts.map((text) => h("span.chip", {}, text)),
  );

/** @param {string[]} path @param {string} text */
export const link = (path, text) => h("a", { href: href(path) }, text);

/** @param {MemberRef} row */
export function memberLink({ member, name, known, command }) {
  if (command) return name;
  return known === false
    ? h("span.muted", {}, `${name} (departed)`)
    : link(["members", member], name);
}

/** @param {string} path SVG path data on a 24-unit grid */
export const icon = (path) =>
  h("svg.icon", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: path }));

/**
 * A value in a table. Quotes distinguish the string "true" from a boolean.
 * @param {{ type: string | null, text: string }} value
 */
export function preview({ type, text }) {
  if (type === "json") return h("code", {}, text.replace(/\s*[\n\r\t]\s*/g, " "));
  return h("code", {}, type === "text" ? `"${text}"` : text);
}

/** Indents JSON without parsing it, which would round large numbers. @param {string} text */
export function formatJson(text) {
  const tokens = text.match(JSON_TOKEN) ?? [];
  const isColored = tokens.length <= COLORED_TOKENS_MAX;
  let depth = 0;
  const newline = (step = 0) =>
    `\n${"  ".repeat(Math.max(0, Math.min((depth += step), INDENT_MAX)))}`;
  const parts = tokens.map((token, i) => {
    if (token === "{" || token === "[") return token + newline(1);
    if (token === "}" || token === "]") return newline(-1) + token;
    if (token === ",") return token + newline();
    if (token === ":") return ": ";
    if ("[{".includes(token[0])) return token.replace(/\s/g, "");
    const kind = tokens[i + 1] === ":" ? "name" : token[0] === '"' ? "string" : "literal";
    return isColored ? h(`span.json-${kind}`, {}, token) : token;
  });
  return isColored ? parts : parts.join("");
}
