// Real clusters on loopback, `cluster-gossip serve`, and Chromium.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { chromium } from "playwright-core";
import { Node } from "../../bindings/node/lib/index.js";

export const TIMEOUT = 120_000;
export const inRepository = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
export const CLI = process.env.DASHBOARD_CLI ?? inRepository("target/release/cluster-gossip");

export const PODS = [
  "checkout-api-7d9f8b6c54-x2k4q",
  "checkout-api-7d9f8b6c54-m8vzt",
  "payments-gateway-5c6b7f9d88-qw7hn",
  "payments-gateway-5c6b7f9d88-b4jlp",
  "inventory-reservation-worker-6f4d9c7b5-t9rsd",
];

export function launch() {
  const found = () =>
    execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
  return chromium.launch({
    executablePath: process.env.CHROMIUM ?? found(),
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ],
  });
}

const snakeCase = (name) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

export const firstLine = async (child) => (await once(createInterface(child.stdout), "line"))[0];

/** Drops the packets between two groups of members, or heals the partition if `to` is empty. */
export const cut = (from, to) =>
  from.forEach((node) => node.reconfigure({ testCut: to.map((peer) => peer.address) }));

/** A directory that is removed when the tests end. */
export function temporaryDirectory() {
  const folder = mkdtempSync(`${tmpdir()}/drill-`);
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Polls until `probe` returns a truthy value, and returns that value. */
export async function until(what, probe) {
  for (const start = Date.now(); Date.now() - start < TIMEOUT; await setTimeout(200)) {
    const result = await probe();
    if (result) return result;
  }
  assert.fail(`timed out waiting until ${what}`);
}

/** One cluster with its dashboard. */
export class Lab {
  nodes = [];
  children = [];
  errors = [];

  constructor(browser, settings = {}) {
    this.browser = browser;
    this.settings = { cluster: "shop-production", bind: "127.0.0.1:0", ...settings };
  }

  /** Opens a member in this process. */
  add(name, settings = {}) {
    const seeds = this.nodes
      .filter((node) => !node.closed)
      .slice(0, 1)
      .map((node) => node.address);
    const node = new Node({ ...this.settings, name, seeds, ...this.#labels(name), ...settings });
    this.nodes.push(node);
    return node;
  }

  #labels(name) {
    const zone = `eu-west-1${"abc"[this.nodes.length % 3]}`;
    return { zone, tags: { app: name.split("-")[0] } };
  }

  async members(count) {
    const nodes = PODS.slice(0, count).map((name) => this.add(name));
    await Promise.all(nodes.map((node) => node.waitSynced({ timeout: TIMEOUT })));
    return nodes;
  }

  spawn(program, args) {
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
    this.children.push(child);
    return child;
  }

  cli(...args) {
    const options = Object.entries(this.settings).flatMap(([name, value]) => [
      "-o",
      `${snakeCase(name)}=${value}`,
    ]);
    return this.spawn(CLI, ["-a", this.nodes[0].address, ...options, ...args]);
  }

  /** Starts a member in its own process, which can be killed or paused. */
  async agent(name) {
    const child = this.cli(
      "-o",
      `name=${name}`,
      "-o",
      `zone=${this.#labels(name).zone}`,
      "-o",
      `tags=app=${this.#labels(name).tags.app}`,
      "--json",
      "agent",
    );
    const lines = createInterface(child.stdout);
    await new Promise((resolve) =>
      lines.on("line", (line) => line.includes('"synced"') && resolve()),
    );
    return child;
  }

  /** Starts the dashboard, and opens it. */
  async open(...args) {
    this.server = this.cli("serve", ...args, "--listen", "127.0.0.1:0");
    const login = new URL(await firstLine(this.server));
    [this.url, this.token] = [login.origin, login.searchParams.get("token")];
    const page = (this.page = await this.browser.newPage({
      viewport: { width: 1280, height: 800 },
    }));
    page.setDefaultTimeout(TIMEOUT);
    page.on("pageerror", (error) => this.errors.push(error));
    page.on(
      "request",
      (request) => request.url().startsWith(this.url) || this.errors.push(request.url()),
    );
    if (process.env.UI_FROM_SOURCE) {
      await page.route(/\.(m?js|css)$/, (route) => {
        const file = route.request().url().split("/").pop().replace("page.js", "main.mjs");
        return route.fulfill({ path: inRepository(`cli/src/commands/serve/ui/${file}`) });
      });
    }
    await page.goto(login.href);
    return page;
  }

  /** Replaces the dashboard by one that has seen nothing of the past. */
  async reopen(...args) {
    await this.page.close();
    this.server.kill("SIGKILL");
    await this.open(...args);
  }

  /** Runs a command, and returns its exit status. */
  async run(...args) {
    return (await once(this.cli(...args), "exit"))[0];
  }

  /** Requests a path of the dashboard with its token. */
  fetch(path) {
    return fetch(this.url + path, { headers: { Authorization: `Bearer ${this.token}` } });
  }

  /** Waits for a line in the dashboard's metrics. */
  exports(pattern) {
    const scrape = async () => (await fetch(`${this.url}/metrics`)).text();
    return until(`the metrics match ${pattern}`, async () => pattern.test(await scrape()));
  }

  /** Saves the page for review, if SCREENSHOTS names a directory. */
  async screenshot(name) {
    const folder = process.env.SCREENSHOTS;
    if (folder) await this.page.screenshot({ path: `${folder}/${name}.png` });
  }

  go(path) {
    return this.page.goto(`${this.url}/#/${path}`);
  }

  /** Waits for an element that contains all of these strings or patterns. */
  async shows(selector, ...texts) {
    const found = texts.reduce(
      (all, hasText) => all.filter({ hasText }),
      this.page.locator(selector),
    );
    await found
      .first()
      .waitFor()
      .catch(async () => {
        assert.fail(`no ${selector} with ${texts} in:\n${await this.page.innerText("body")}`);
      });
  }

  headline(text) {
    return this.shows("h1", new RegExp(`^${text}$`));
  }

  async close() {
    await this.page?.close();
    for (const child of this.children) child.kill("SIGKILL");
    for (const node of this.nodes) node.kill();
    assert.deepEqual(this.errors, []);
  }
}

/** Campaigns until the node closes. */
export function campaign(node, name, options = {}) {
  const work = ({ signal }) => once(signal, "abort");
  node
    .runAsLeader(name, { lease: 3000, ...options }, work)
    .catch((error) => assert(node.closed, error));
}

/** Fills a cluster with the data of a small shop. */
export async function shop(lab) {
  const nodes = await lab.members(5);
  for (const [i, node] of nodes.entries()) {
    node.set("load", 0.25 + i / 8);
    node.set("service/http", { url: `http://10.42.${i}.17:8080`, ready: true });
    node.set("sessions/active", 120 + i, { ttl: 3_600_000 });
    node.listen("cache/invalidate").on(() => {});
    if (i < 3) campaign(node, "invoice-scheduler");
  }
  nodes[4].onRequest("stock/reserve", () => true);
  nodes[0].share("flags/new-checkout", true);
  nodes[0].share("flags/legacy-cart", "true");
  nodes[1].share("banner", "Free shipping until midnight", { ttl: 7_200_000 });
  nodes[2].share("config/rate-limits", { default: 100, burst: [200, 400], plan: { name: "pro" } });
  for (const order of [1041, 1042, 1043]) nodes[1].append("orders/audit", { order, state: "paid" });
  return nodes;
}
