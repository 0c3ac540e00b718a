// The page's frame: navigation, polling and keyboard shortcuts.

/** @import { Context, Health, Params, Result } from "./types" */
/** @import { Table } from "./table.mjs" */
import * as details from "./details.mjs";
import { escapeText, h, render } from "./dom.mjs";
import { badge, icon, link } from "./format.mjs";
import { banner } from "./health.mjs";
import * as lists from "./lists.mjs";
import { overview } from "./overview.mjs";
import { currentRoute, href, hrefWith } from "./route.mjs";
import { table } from "./table.mjs";

const INTERVAL_MS = 2000;
/** Without a timeout, a paused server would leave the last state standing as true. */
const TIMEOUT_MS = 5000;

/** @type {[list: Table<any>, detail: details.Detail, icon: string][]} */
const SECTIONS = [
  [lists.members, details.member, "M4 4h16v6H4zM4 14h16v6H4zM7.5 7h.01M7.5 17h.01"],
  [lists.services, details.service, "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9"],
  [lists.schedules, details.schedule, "M4 6h16v14H4zM4 11h16M8 3v5M16 3v5"],
  [lists.shared, details.shared, "M5 21V4h14l-3 4.5 3 4.5H5"],
  [lists.changes, details.shared, "M4 20h4L19 9l-4-4L4 16zM13 7l4 4"],
  [lists.entries, details.entry, "M4 5h16v14H4zM4 10h16M10 5v14"],
  [lists.journals, details.journal, "M5 3h14v18H5zM9 8h6M9 12h6M9 16h3"],
  [lists.elections, details.election, "M5 18L3 7l5.5 4L12 5l3.5 6L21 7l-2 11z"],
  [lists.topics, details.topic, "M4 5h16v11H9l-5 4z"],
  [lists.events, details.event, "M12 3a9 9 0 1 0 .01 0zM12 7v5l3 2"],
];

const root = /** @type {HTMLElement} */ (document.getElementById("app"));

/** Saves the token of a sign-in URL for all tabs, and removes it from the address bar. */
function accessToken() {
  const name = `token:${location.pathname}`;
  const given = new URLSearchParams(location.search).get("token")?.match(/^\w+/)?.[0];
  try {
    if (!given) return localStorage.getItem(name) ?? "";
    localStorage.setItem(name, given);
    history.replaceState(null, "", location.pathname + location.hash);
  } catch {
    // Storage is blocked, so the token stays in the URL.
  }
  return given ?? "";
}

/** @typedef {Result<any> & { url: string, isLoading?: boolean, status?: number }} Feed */
/** @type {Feed} */
const healthFeed = { url: "api/health" };
/** The views that the current page shows. @type {Map<string, Feed>} */
let feeds = new Map();
/** Those of the previous page, so that Back can restore its focus and scroll position at once. */
let previous = { page: "", feeds, top: 0, link: "" };
let page = href(currentRoute().path);

/** A feed has one request at a time, so fast typing cannot pile them up. @param {Feed} feed */
async function load(feed) {
  if (feed.isLoading) return;
  const { url } = feed;
  feed.isLoading = true;
  let status;
  try {
    const headers = { "X-Dashboard-Token": accessToken() };
    const response = await fetch(url, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
    status = response.status;
    if (!response.ok) throw new Error((await response.text()).trim() || `HTTP ${response.status}`);
    [feed.data, feed.error] = [await response.json(), undefined];
  } catch (error) {
    feed.error = /** @type {Error} */ (error).message;
  }
  [feed.isLoading, feed.status] = [false, status];
  if (feed.url !== url) load(feed);
  draw();
}

/** @param {string} view @param {Params} params */
function subscribe(view, params = {}) {
  const url = `ui/${view}?${new URLSearchParams(params)}`;
  const feed = feeds.get(view) ?? { url: "" };
  feeds.set(view, feed);
  if (feed.url !== url) load(Object.assign(feed, { url }));
  return feed;
}

/** Why the page cannot read the cluster's health. @param {Feed} feed */
function failure({ status, error }) {
  // A proxy sends these if it cannot reach the server.
  if (!status || [502, 503, 504].includes(status)) {
    return {
      title: "Dashboard server not responding",
      text: `The browser cannot reach ${location.host}: ${error}. The cluster itself may be fine.`,
      remedy: "Restart `cluster-gossip serve`, or your tunnel to it. This page keeps retrying.",
    };
  }
  return {
    title: status === 401 ? "Access token rejected" : "Dashboard server refuses the request",
    text: `${location.host} answers with status ${status}: ${error}`,
    remedy: "Correct the cause that the answer names. This page keeps retrying.",
  };
}

/** @returns {Health | undefined} */
function currentHealth() {
  const { data, error } = healthFeed;
  if (!error) return data;
  return {
    cluster: data?.cluster ?? "",
    status: "unknown",
    findings: [{ severity: "problem", ...failure(healthFeed) }],
  };
}

function signIn() {
  // Only a token from a file also protects the health route.
  const advice =
    healthFeed.status === 401
      ? "Reload the page, and enter the token from the server's token file as the password."
      : "Open the URL that cluster-gossip serve printed. Each start has a new token.";
  const cause = "The dashboard server has rejected this browser's access token.";
  return [h("h1", {}, "Sign in"), h("p.card", {}, `${cause} ${advice}`)];
}

/** @param {Context} context @param {string[]} path */
function content(context, [view, ...rest]) {
  if ([healthFeed, ...feeds.values()].some((feed) => feed.status === 401)) return signIn();
  if (!view) return overview(context);
  const [list, detail] = SECTIONS.find(([list]) => list.view === view) ?? [];
  if (!list || !detail) return [h("h1", {}, "Page not found"), link([], "Go to the overview")];
  const parts = rest.length
    ? [h("p.back", {}, link([view], `‹ ${list.title}`)), ...detail(context, rest)]
    : [h("h1", {}, list.title), table(context, list)];
  return [banner(context.health), ...parts];
}

/** @param {Health} health */
function sidebar({ cluster, status }, current = "") {
  const items = [
    ["", "Overview", "M3 12h4l3-7 4 14 3-7h4"],
    ...SECTIONS.map(([list, , symbol]) => [list.view, list.title, symbol]),
  ];
  const links = items.map(([view, title, symbol]) =>
    h("a", { href: href([view]), "aria-current": view === current && "page" }, icon(symbol), title),
  );
  return h(
    "header",
    {},
    h("button.skip", {}, "Skip to content"),
    h(
      "div.brand",
      {},
      h("small", {}, "Cluster Gossip"),
      h("strong", {}, cluster),
      h("span", { role: "status" }, badge(status)),
    ),
    h("nav", { "aria-label": "Views" }, links),
    h("small.hint", {}, "Press / to search · ", h("a", { href: "metrics" }, "Metrics")),
  );
}

function draw() {
  const [{ path, params }, health] = [currentRoute(), currentHealth()];
  // A response can arrive between a change of the URL and its event.
  if (!health || href(path) !== page) return;
  const context = { health, params, rows: subscribe, overview: () => subscribe("overview") };
  const attributes = { key: page, tabindex: -1, class: health.status === "unknown" && "stale" };
  render(root, [sidebar(health, path[0]), h("main", attributes, content(context, path))]);
  const heading = root.querySelector("h1")?.firstChild?.textContent;
  document.title = escapeText(`${heading} · ${health.cluster} · Cluster Gossip`);
}

function refresh() {
  load(healthFeed);
  if (!document.hidden) feeds.forEach(load);
}

const focusContent = () => root.querySelector("main")?.focus({ preventScroll: true });

function navigate() {
  // Sorting and paging must not keep selected rows in their places.
  getSelection()?.removeAllRanges();
  const target = href(currentRoute().path);
  if (target === page) return draw();
  const restored = previous.page === target ? previous : { feeds: new Map(), top: 0, link: "" };
  const link = document.activeElement?.getAttribute("href") ?? "";
  previous = { page, feeds, top: scrollY, link };
  [page, feeds] = [target, restored.feeds];
  draw();
  refresh();
  const opened = root.querySelector(`main a[href="${CSS.escape(restored.link)}"]`);
  if (opened instanceof HTMLElement) opened.focus({ preventScroll: true });
  else focusContent();
  scrollTo(0, restored.top);
}

/** @param {HTMLInputElement} input */
function search({ value, dataset: { scope } }) {
  history.replaceState(null, "", hrefWith({ [`${scope}q`]: value, [`${scope}offset`]: "" }));
  draw();
}

/** @param {KeyboardEvent} event */
function press(event) {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey || !(target instanceof Element)) return;
  const [row, isTyping] = [target.closest("tbody tr"), target instanceof HTMLInputElement];
  const below = isTyping
    ? target.closest("section")?.querySelector("tbody tr")
    : row?.nextElementSibling;
  const next = {
    "/": isTyping ? null : root.querySelector("input"),
    ArrowDown: below?.querySelector("a"),
    ArrowUp: row?.previousElementSibling?.querySelector("a"),
  }[key];
  if (!next) return;
  event.preventDefault();
  next.focus();
}

history.scrollRestoration = "manual";
addEventListener("hashchange", navigate);
addEventListener("keydown", press);
addEventListener("input", ({ target }) => target instanceof HTMLInputElement && search(target));
addEventListener("click", ({ target }) => target === root.querySelector(".skip") && focusContent());
document.addEventListener("visibilitychange", refresh);
setInterval(refresh, INTERVAL_MS);
refresh();
