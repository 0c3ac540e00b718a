// The first screen: what runs where, what is wrong, and when each job runs next.

/* global document */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { after, describe, test } from "node:test";
import { Lab, PODS, firstLine, inRepository, launch, temporaryDirectory } from "./lab.mjs";

const browser = await launch();
after(() => browser.close());

const SERVICES = "[aria-label=Services] tr";
const SCHEDULES = "[aria-label=Schedules] tr";

function drill(name, run) {
  test(name, async (t) => {
    const lab = new Lab(browser, { cluster: name.replaceAll(" ", "-") });
    t.after(() => lab.close());
    const nodes = await lab.members(2);
    await lab.open();
    await run(lab, nodes);
  });
}

const NODE_APPLICATION = `
  const { Node } = await import(process.argv[1]);
  const node = new Node(JSON.parse(process.argv[2]));
  await node.waitSynced();
  node.registerService("orders", "http://:8000", { probe: false });
  node.schedule("invoices", "2s", () => Promise.reject(new Error("the mail server is down")));
  process.stdin.on("data", (line) => {
    if (String(line).trim() !== "raise") process.exit(0);
    throw new Error("<b>disk</b> is full at postgres://shop:hunter2@db");
  });
`;

const PYTHON = ["python3", inRepository("tests/dashboard/application.py")];
const PROGRAMS = {
  "Python block": [...PYTHON, "block"],
  "Python module": [...PYTHON, "module"],
  Node: [
    process.execPath,
    "--input-type=module",
    "-e",
    NODE_APPLICATION,
    inRepository("bindings/node/lib/index.js"),
  ],
};

/** Starts replicas in their own processes, and waits until the overview shows them. */
async function replicas(lab, [program, ...args], count) {
  const env = {
    CLUSTER_GOSSIP_LIBRARY: inRepository("target/release/libcluster_gossip.so"),
    ...process.env,
    PYTHONPATH: inRepository("bindings/python/src"),
  };
  const children = Array.from({ length: count }, (_, i) => {
    const settings = { ...lab.settings, name: `orders-${i}`, seeds: [lab.nodes[0].address] };
    const stdio = ["pipe", "ignore", "ignore"];
    return spawn(program, [...args, JSON.stringify(settings)], { env, stdio });
  });
  lab.children.push(...children);
  await lab.shows(SERVICES, "orders", "healthy", `${count} of ${count}`, "orders-0");
  return children;
}

const events = async (lab, q) => (await (await lab.fetch(`/ui/events?q=${q}`)).json()).rows;

describe("overview", { concurrency: 2 }, () => {
  for (const [kind, program] of Object.entries(PROGRAMS)) {
    drill(`uncaught exception in ${kind}`, async (lab) => {
      const children = await replicas(lab, program, 2);
      await lab.shows(".finding", "Schedule is failing");
      for (const child of children) child.stdin.write("raise\n");
      await lab.shows(".finding", "Service is down", "orders-0, orders-1", "<b>disk</b> is full");
      await lab.shows(".finding", "Schedule has lost its members", "invoices");
      await lab.shows(SERVICES, "orders", "down", "0 of 2", "orders-1 (failed)");
      await lab.shows(SCHEDULES, "invoices", "down");
      await lab.headline("Unhealthy");
      assert.doesNotMatch(await lab.page.content(), /hunter2|<b>/);
      assert.deepEqual(await events(lab, "cleared+mail"), []);
      await lab.screenshot("down");
      assert.equal(await lab.run("check"), 5);
      await lab.reopen();
      await lab.shows(".finding", "Service is down", "<b>disk</b> is full");
    });

    drill(`clean exit in ${kind}`, async (lab) => {
      const [child] = await replicas(lab, program, 1);
      await lab.shows(".finding", "Schedule is failing");
      child.stdin.write("exit\n");
      await lab.shows(SERVICES, "orders", "stopped");
      await lab.shows(SCHEDULES, "invoices", "unregistered");
      await lab.headline("Healthy");
      assert.equal(await lab.run("check"), 0);
    });
  }

  drill("two of three replicas are killed", async (lab) => {
    const children = await replicas(lab, PROGRAMS.Node, 3);
    for (const child of children.slice(1)) child.kill("SIGKILL");
    await lab.shows(SERVICES, "degraded", "1 of 3", "orders-2 (dead)");
    await lab.shows(".headline", "orders: 1 of 3");
    await lab.screenshot("short");
    await lab.go("services/orders");
    await lab.shows("tr", "orders-1", "dead", "crashed");
  });

  drill("services and schedules are not counted twice", async (lab, [a, b]) => {
    a.registerService("checkout", "http://:8080", { probe: false });
    for (const node of [a, b]) {
      node.schedule("invoices", "0 3 * * *", () => {}, { timezone: "Asia/Kolkata" });
    }
    a.share("flag", true);
    await lab.shows(SERVICES, "checkout", "1 of 1", PODS[0]);
    await lab.shows(SCHEDULES, "invoices", "1 on standby", /\d{4}-\d\d-\d\d 03:00:00 UTC\+5:30/);
    for (const tile of [/^Elections0/, /^Shared values1/, /^Entries0/]) {
      await lab.shows(".tile", tile);
    }
    await lab.go("events");
    await lab.shows("td", /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC/);
  });

  drill("service that never starts", async (lab, [a]) => {
    const closed = lab.add("closed", { seeds: [] });
    const { address } = closed;
    await closed.close();
    a.registerService("web", address);
    await lab.shows(SERVICES, "web", "unavailable", "0 of 1", /connection/);
    await lab.page.setViewportSize({ width: 390, height: 800 });
    await lab.go("services/web");
    await lab.shows("td", "starting");
    const gaps = await lab.page.evaluate(() =>
      [...document.querySelectorAll("td + td")].map((cell) => {
        const { gridTemplateColumns } = cell.ownerDocument.defaultView.getComputedStyle(cell);
        const labelEnd = cell.getBoundingClientRect().left + parseFloat(gridTemplateColumns);
        return cell.firstChild.getBoundingClientRect().left - labelEnd;
      }),
    );
    assert(gaps.length > 0 && gaps.every((gap) => gap >= 8), `${gaps}`);
  });

  drill("retries and their outcome", async (lab, [a]) => {
    let isUp = false;
    a.schedule("invoices", "1h", () => assert(isUp, "<b>database</b> is down"));
    await lab.shows(SCHEDULES, "invoices", PODS[0]);
    await lab.run("schedules", "run", "invoices");
    await lab.shows(SCHEDULES, "invoices", "1 of 1 failed");
    await lab.go("schedules/invoices");
    await lab.shows("[aria-label='Recent runs'] tr", "failed", /Requested by \S+@/, "<b>database");

    a.schedule("reports", "5s", () => assert(isUp, "no disk"));
    await lab.go("");
    await lab.shows(SCHEDULES, "reports", "failing", /retry in \d/, /[2-9] of \d+ failed/);
    isUp = true;
    await lab.go("schedules/reports");
    await lab.shows("[aria-label='Recent runs']", /succeeded.*failed.*failed/, "no disk");
    await lab.screenshot("runs");
  });

  drill("pause and drain", async (lab, nodes) => {
    for (const node of nodes) {
      node.registerService("checkout", "http://:8080", { probe: false });
      node.schedule("invoices", "2s", () => assert.fail("no disk"));
    }
    await lab.headline("Unhealthy");
    assert.equal(await lab.run("schedules", "pause", "invoices", "--reason", "<i>audit</i>"), 0);
    assert.equal(await lab.run("drain", PODS[1], "--reason", "<i>disk swap</i>"), 0);
    await lab.shows(SCHEDULES, "paused", /Paused by \S+@/, "<i>audit</i>");
    await lab.shows(SERVICES, "healthy", "1 of 2", `${PODS[1]} (drained)`);
    await lab.shows(".finding", "notice", "Drained", PODS[1], "<i>disk swap</i>");
    await lab.shows(".node", `${PODS[1]} (drained)`);
    await lab.headline("Healthy");
    await lab.screenshot("orders");
    assert.equal(await lab.run("check"), 0);
    assert.deepEqual(await events(lab, "cleared+failing"), []);
    assert.equal(await lab.run("undrain", PODS[1]), 0);
    assert.equal(await lab.run("schedules", "resume", "invoices"), 0);
    await lab.go("events");
    for (const kind of ["undrained", "resumed"]) await lab.shows(".badge", kind);
  });

  drill("members that disagree on a schedule", async (lab, [a, b]) => {
    a.schedule("invoices", "0 3 * * *", () => {});
    b.schedule("invoices", "0 4 * * *", () => {});
    await lab.shows(".finding", "differs", `"0 3 * * *" (UTC) on ${PODS[0]}`, '"0 4 * * *"');
  });

  drill("change by a command", async (lab) => {
    await lab.run("share", "limits", '{\n\t"burst": [1,\r\n 2]\n}', "--type", "json");
    await lab.reopen();
    await lab.go("changes");
    await lab.shows("td[data-label=Writer]", /^[^@]+@\S+$/);
    const shown = await lab.page.textContent("td[data-label=Value]");
    assert.deepEqual(JSON.parse(shown), { burst: [1, 2] });
  });

  drill("token that has been replaced", async (lab) => {
    const file = `${temporaryDirectory()}/token`;
    writeFileSync(file, "the-current-token-of-the-server");
    const server = lab.cli("serve", "--token-file", file, "--listen", "127.0.0.1:0");
    const url = await firstLine(server);
    // The page stays open while its server starts to demand another token.
    await lab.page.route(/\/(api|ui)\//, async (route) => {
      const answer = await fetch(url + new URL(route.request().url()).pathname);
      await route.fulfill({ status: answer.status, body: await answer.text() });
    });
    await lab.shows("main", "rejected this browser's access token", "token file");
    assert.doesNotMatch(await lab.page.innerText("body"), /not responding/);
    await lab.page.unrouteAll({ behavior: "wait" });
  });
});
