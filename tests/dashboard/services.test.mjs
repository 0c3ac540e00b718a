// Registered services and schedules, with applications that hang, fail and never listen.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { Lab, PODS, firstLine, inRepository, launch } from "./lab.mjs";

const browser = await launch();
after(() => browser.close());

function drill(name, run) {
  test(name, async (t) => {
    const lab = new Lab(browser, { cluster: name.replaceAll(" ", "-") });
    t.after(() => lab.close());
    const nodes = await lab.members(2);
    await lab.open();
    await run(lab, nodes);
  });
}

/** Registers an endpoint, and blocks its event loop at SIGUSR2. */
const APPLICATION = `
  const { Node } = await import(process.argv[1]);
  const node = new Node(JSON.parse(process.argv[2]));
  node.registerService("web", "http://:82", { probe: false });
  process.on("SIGUSR2", () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0));
  setInterval(() => {}, 1000);
  console.log("ready");
`;

describe("services", { concurrency: 3 }, () => {
  drill("hung application", async (lab, [a]) => {
    a.registerService("web", "http://:81", { probe: false });
    const settings = JSON.stringify({ ...lab.settings, name: "web-2", seeds: [a.address] });
    const args = ["-e", APPLICATION, inRepository("bindings/node/lib/index.js"), settings];
    const application = lab.spawn(process.execPath, ["--input-type=module", ...args]);
    await firstLine(application);
    await lab.go("services");
    await lab.shows("tr", "web", "healthy", "2 of 2");
    application.kill("SIGUSR2");
    await lab.go("");
    await lab.shows(".finding", "Application hangs", "web-2", "restart it");
    await lab.headline("Unhealthy");
    await lab.exports(/service_endpoints{service_name="web",state="unresponsive",worker="\d+"} 1/);
    await lab.page.click("text=View service");
    await lab.shows("tr", "web-2", "http://127.0.0.1:82", "unresponsive", "has not responded");
    await lab.screenshot("service");
  });

  drill("database outage", async (lab, nodes) => {
    let isUp = true;
    const query = () => assert(isUp, "<b>database</b> is down");
    for (const [i, node] of nodes.entries()) {
      node.registerService("<i>web</i>", `http://:8${i}`, { check: query, probe: false });
      node.schedule("<i>invoices</i>", "2s", query);
    }
    await lab.shows("tr", "<i>web</i>", "2 of 2");
    isUp = false;
    await lab.shows(".finding", "<i>web</i>", "fail open", "<b>database</b>", "shared dependency");
    assert((await (await lab.fetch("/api/services")).json())[0].fails_open);
    await lab.shows(".finding", "Schedule is failing", "<i>invoices</i>", "<b>database</b>");
    await lab.screenshot("outage");
    await lab.page.click("text=View schedule");
    await lab.shows("pre", "<b>database</b> is down");
    await lab.screenshot("schedule");
    isUp = true;
    await lab.go("schedules");
    await lab.shows("tr", /waiting|running/, /succeeded.*ago.*ago/, "<b>database</b> is down");
    await lab.screenshot("schedules");
    assert.equal(await lab.page.locator("main b, main i").count(), 0);
    await lab.go("");
    await lab.headline("Healthy");
  });

  drill("server that never listens", async (lab, [a]) => {
    const closed = lab.add("closed", { seeds: [] });
    const { address } = closed;
    await closed.close();
    a.registerService("web", address);
    await lab.shows(".finding", "warning", "does not start", PODS[0], "accepts no connections");
  });
});
