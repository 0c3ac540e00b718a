"use strict";

const INTERVAL_MS = 2000;
// Without it, a stopped server would leave the last rows standing as true.
const TIMEOUT_MS = 10000;
const ENTRIES_MAX = 200;
const RING_RADIUS = 75;
// More names would overlap. Each dot also has its name as a tooltip.
const RING_NAMES_MAX = 16;
// Members with a problem come first.
const RANKS = ["suspect", "dead", "banned", "alive", "unknown", "left"];
// Characters that reorder or break a line, or hide in a name. `text.rs` has the same list.
const UNSAFE = /[\p{Cc}\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu;
const ESCAPES = { "\t": "\\t", "\n": "\\n", "\r": "\\r" };

const element = (id) => document.getElementById(id);
const safe = (text) =>
  text.replace(UNSAFE, (c) => ESCAPES[c] ?? `\\u{${c.codePointAt(0).toString(16)}}`);
const rate = (perSecond) => (perSecond < 0.05 ? "" : perSecond.toFixed(1));

function time(seconds) {
  const units = [[86400, "d"], [3600, "h"], [60, "min"]];
  const [size, unit] = units.find(([size]) => seconds >= size) ?? [1, "s"];
  return `${Math.floor(seconds / size)} ${unit}`;
}

async function read(path) {
  const answer = await fetch(path, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!answer.ok) throw new Error((await answer.text()).trim().replace(/\s+/g, " "));
  return answer.json();
}

// A cell is a text, or a text with a class.
function fill(id, rows) {
  const lines = rows.map((cells) => {
    const line = document.createElement("tr");
    for (const cell of cells) {
      const [text, name] = [cell].flat();
      const place = line.insertCell();
      place.textContent = place.title = safe(text);
      if (name) place.className = name;
    }
    return line;
  });
  element(id).tBodies[0].replaceChildren(...lines);
}

// Returns a function from an id to the name and short id of its member.
function labels(members) {
  const label = ({ name, short_id }) =>
    (name && name !== short_id ? `${name} (${short_id})` : short_id);
  const known = new Map(members.map((member) => [member.id, label(member)]));
  return (id) => known.get(id) ?? id ?? "";
}

function showMembers(members) {
  const rank = (member) => RANKS.indexOf(member.status);
  members.sort((a, b) => rank(a) - rank(b));
  fill("members", members.map((member) => [
    member.name,
    [member.status, member.status],
    ["unknown", "banned"].includes(member.status) ? "" : time(member.since),
    rate(member.changes_per_second),
    member.address,
    member.version ?? "-",
    Object.entries(member.tags).map((tag) => tag.join("=")).join(" "),
    member.id,
  ]));
}

function shape(kind, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", kind);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

// Draws the members clockwise in the order of their probes, and a line for each suspicion.
function showRing({ ring, accused }, members) {
  const angles = new Map(ring.map((id, i) => [id, (2 * Math.PI * (i + 0.25)) / ring.length]));
  const place = (id, radius = RING_RADIUS) =>
    [radius * Math.sin(angles.get(id)), -radius * Math.cos(angles.get(id))];
  const shapes = [shape("circle", { r: RING_RADIUS, class: "track" })];
  for (const { id, by } of accused.filter(({ id, by }) => angles.has(id) && angles.has(by))) {
    const [[x1, y1], [x2, y2]] = [place(by), place(id)];
    shapes.push(shape("line", { x1, y1, x2, y2 }));
  }
  for (const { id, name, status } of members.filter(({ id }) => angles.has(id))) {
    const [[cx, cy], [x, y]] = [place(id), place(id, RING_RADIUS + 14)];
    shapes.push(shape("circle", { cx, cy, r: 6, class: status }, shape("title", {}, safe(name || id))));
    if (ring.length > RING_NAMES_MAX) continue;
    const anchor = { "text-anchor": x < 0 ? "end" : "start", "dominant-baseline": "middle" };
    shapes.push(shape("text", { x, y, ...anchor }, safe(name || id)));
  }
  element("ring").replaceChildren(...shapes);
}

function showAccused(accused, labelOf) {
  fill("accused", accused.map((member) => [
    labelOf(member.id),
    [member.status, member.status],
    time(member.since),
    labelOf(member.by),
    member.cause,
  ]));
}

function showBans(bans, labelOf) {
  fill("bans", bans.map((ban) => [
    [labelOf(ban.member), "banned"],
    labelOf(ban.by),
    ban.left === null ? "never" : time(ban.left),
    ban.reason,
    ban.member,
  ]));
}

function showEntries({ rows, note }, labelOf) {
  element("entries-note").textContent = safe(note);
  fill("entries", rows.map((entry) => [
    entry.key,
    labelOf(entry.member),
    rate(entry.changes_per_second),
    time(entry.age),
    entry.text,
  ]));
}

function showLeaders({ rows, note }, labelOf) {
  const options = ({ quorum, auto_quorum, lease }) =>
    `${quorum ? `quorum ${auto_quorum ? "auto" : quorum}` : "no quorum"}, lease ${lease} s`;
  element("leaders-note").textContent = safe(note);
  fill("leaders", rows.map(({ name, leader, candidates }) => {
    const all = [...new Set(candidates.map(options))];
    const conflict = all.length > 1 && !candidates.every(({ auto_quorum }) => auto_quorum);
    return [
      name,
      leader ? labelOf(leader.id) : ["nobody", "failed"],
      `${leader?.term ?? ""}`,
      [all.join("; "), conflict ? "failed" : ""],
      `${candidates.length}: ${candidates.map(({ id }) => labelOf(id)).join(", ")}`,
    ];
  }));
}

function showShared({ rows, note }, labelOf) {
  element("shared-note").textContent = safe(note);
  fill("shared", rows.map(({ key, member, age, text }) => [key, labelOf(member), time(age), text]));
}

// Draws one bar for each change. The newest one is on the right.
function showSpread({ median, max, changes }, labelOf) {
  const label = ({ key, member }) => safe(`${key} of ${labelOf(member)}`);
  const ms = (seconds) => `${Math.round(seconds * 1000)} ms`;
  element("spread").replaceChildren(...changes.map((change) => {
    const bar = document.createElement("div");
    bar.title = `${label(change)}: ${ms(change.delay)}, ${time(change.age)} ago`;
    bar.style.height = `${(100 * change.delay) / (max || 1)}%`;
    return bar;
  }));
  const slowest = changes.find((change) => change.delay === max);
  element("delays").textContent = slowest
    ? `Median ${ms(median)}, slowest ${ms(max)} (${label(slowest)}).`
    : "No entry has changed yet.";
}

// A failure concerns only one table: an ambiguous member, or an observer that is not synced.
async function readTable(path, noteIfCut = "") {
  try {
    const rows = await read(path);
    return { rows, note: rows.length === ENTRIES_MAX ? noteIfCut : "" };
  } catch (error) {
    return { rows: [], note: error.message };
  }
}

function readShared() {
  const query = new URLSearchParams({ limit: ENTRIES_MAX, prefix: element("shared-prefix").value });
  return readTable(`api/shared?${query}`, `Showing the first ${ENTRIES_MAX} values.`);
}

function readEntries() {
  const query = new URLSearchParams({ limit: ENTRIES_MAX, prefix: element("prefix").value });
  if (element("member").value) query.set("member", element("member").value);
  return readTable(`api/entries?${query}`, `Showing the ${ENTRIES_MAX} most active entries.`);
}

// `trouble` says why the answers are only what was known last.
function show([cluster, known, entries, spread, leaders, shared], trouble) {
  const isPresent = ({ status }) => status === "alive" || status === "suspect";
  const members = known.map((member) =>
    (trouble && isPresent(member) ? { ...member, status: "unknown" } : member));
  const labelOf = labels(members);
  document.title = element("cluster").textContent = safe(cluster.cluster);
  document.body.className = trouble ? "stale" : "";
  const count = members.filter((member) => member.status === "alive").length;
  if (trouble) showState(`${trouble}: showing the last known state`, "failed");
  else showState(`${cluster.state}, ${count} members alive`, cluster.state);
  showRing(cluster, members);
  showAccused(cluster.accused, labelOf);
  showSpread(spread, labelOf);
  showMembers(members);
  showBans(cluster.bans, labelOf);
  showLeaders(leaders, labelOf);
  showShared(shared, labelOf);
  showEntries(entries, labelOf);
  fill("events", cluster.events.map((event) => [time(event.age), event.text]));
}

function showState(text, name) {
  element("state").textContent = safe(text);
  element("state").className = name;
}

let lastAnswers;
let runs = 0;

async function run() {
  const number = ++runs;
  let answers = lastAnswers;
  let trouble;
  try {
    answers = await Promise.all([
      read("api/cluster"),
      read("api/members"),
      readEntries(),
      read("api/spread"),
      readTable("api/leaders"),
      readShared(),
    ]);
    if (answers[0].state !== "joined") trouble = "no member responds";
  } catch (error) {
    trouble = `no response from cluster-gossip serve (${error.message})`;
  }
  // The answers to an earlier input may come later.
  if (number !== runs) return;
  lastAnswers = answers;
  if (answers) show(answers, trouble);
  else showState(trouble, "failed");
}

async function repeat() {
  await run();
  setTimeout(repeat, INTERVAL_MS);
}

for (const id of ["prefix", "member", "shared-prefix"]) element(id).addEventListener("input", run);
repeat();
