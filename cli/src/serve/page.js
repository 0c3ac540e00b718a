"use strict";

const INTERVAL_MS = 2000;
const ENTRIES_MAX = 200;
const RING_RADIUS = 75;
// More names would overlap. Each dot also has its name as a tooltip.
const RING_NAMES_MAX = 16;
// Members with a problem come first.
const RANKS = ["suspect", "dead", "banned", "alive", "left"];

const element = (id) => document.getElementById(id);
const rate = (perSecond) => (perSecond < 0.05 ? "" : perSecond.toFixed(1));

function time(seconds) {
  const units = [[86400, "d"], [3600, "h"], [60, "min"]];
  const [size, unit] = units.find(([size]) => seconds >= size) ?? [1, "s"];
  return `${Math.floor(seconds / size)} ${unit}`;
}

async function read(path) {
  const answer = await fetch(path);
  if (!answer.ok) throw new Error((await answer.text()).trim());
  return answer.json();
}

// A cell is a text, or a text with a class.
function fill(id, rows) {
  const lines = rows.map((cells) => {
    const line = document.createElement("tr");
    for (const cell of cells) {
      const [text, name] = [cell].flat();
      const place = line.insertCell();
      place.textContent = place.title = text;
      if (name) place.className = name;
    }
    return line;
  });
  element(id).tBodies[0].replaceChildren(...lines);
}

function showMembers(members) {
  const rank = (member) => RANKS.indexOf(member.status);
  members.sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name));
  fill("members", members.map((member) => [
    member.name,
    [member.status, member.status],
    time(member.since),
    rate(member.changes_per_second),
    member.address,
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
    shapes.push(shape("circle", { cx, cy, r: 6, class: status }, shape("title", {}, name || id)));
    if (ring.length > RING_NAMES_MAX) continue;
    const anchor = { "text-anchor": x < 0 ? "end" : "start", "dominant-baseline": "middle" };
    shapes.push(shape("text", { x, y, ...anchor }, name || id));
  }
  element("ring").replaceChildren(...shapes);
}

function showAccused(accused, members) {
  const names = new Map([...members, ...accused].map((member) => [member.id, member.name]));
  fill("accused", accused.map((member) => [
    member.name || member.id,
    [member.status, member.status],
    time(member.since),
    names.get(member.by) || member.by || "",
    member.cause,
  ]));
}

function showEntries(entries, members) {
  const names = new Map(members.map((member) => [member.id, member.name]));
  const text = (value) => (typeof value === "string" ? value : JSON.stringify(value));
  fill("entries", entries.map((entry) => [
    entry.key,
    names.get(entry.member) || entry.member,
    rate(entry.changes_per_second),
    time(entry.age),
    text(entry.value),
  ]));
}

// Draws one bar for each change. The newest one is on the right.
function showSpread({ median, max, changes }, members) {
  const names = new Map(members.map((member) => [member.id, member.name]));
  const label = ({ key, member }) => `${key} of ${names.get(member) || member}`;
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

async function update() {
  const prefix = encodeURIComponent(element("prefix").value);
  const [cluster, members, entries, spread] = await Promise.all([
    read("api/cluster"),
    read("api/members"),
    read(`api/entries?limit=${ENTRIES_MAX}&prefix=${prefix}`),
    read("api/spread"),
  ]);
  document.title = element("cluster").textContent = cluster.cluster;
  const count = members.filter((member) => member.status === "alive").length;
  element("state").textContent = `${cluster.state}, ${count} members alive`;
  element("state").className = cluster.state;
  showRing(cluster, members);
  showAccused(cluster.accused, members);
  showSpread(spread, members);
  showMembers(members);
  showEntries(entries, members);
  fill("events", cluster.events.map((event) => [time(event.age), event.text]));
}

async function run() {
  try {
    await update();
  } catch (error) {
    element("state").textContent = `no answer: ${error.message}`;
    element("state").className = "failed";
  }
}

async function repeat() {
  await run();
  setTimeout(repeat, INTERVAL_MS);
}

element("prefix").addEventListener("input", run);
repeat();
