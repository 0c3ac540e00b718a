// Outages that outlast `departed_grace`. The operator arrives late, and may start the dashboard
// only then. The page and the metrics must still show the cause.

import assert from "node:assert/strict";
import { once } from "node:events";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { after, describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Lab, PODS, campaign, cut, launch, temporaryDirectory, until } from "./lab.mjs";

const browser = await launch();
after(() => browser.close());

const VICTIM = "checkout-api-7d9f8b6c54-h6wcz";
/** How long a member publishes a warning that is not repeated. */
const WARNING_HOLD_MS = 60_000;

function drill(name, run) {
  test(name, async (t) => {
    const cluster = name.replaceAll(" ", "-");
    const lab = new Lab(browser, { cluster, departedGrace: "6s", suspicionStalled: "4s" });
    t.after(() => lab.close());
    await run(lab, await lab.members(3));
    await lab.headline("Healthy");
  });
}

const untilForgotten = (node) => until("the grace ends", () => node.metrics().departed_records > 0);

describe("outages", { concurrency: 4 }, () => {
  drill("hung member", async (lab, [a]) => {
    const victim = await lab.agent(VICTIM);
    await lab.open();
    await lab.shows(".group", "checkout: 3 of 3 alive");
    victim.kill("SIGSTOP");
    await untilForgotten(a);
    await lab.shows(".finding", "problem", VICTIM, "port was still open");
    await lab.reopen();
    await lab.shows(".finding", "problem", VICTIM, "port was still open");
    await lab.shows(".headline", "Unhealthy", "checkout: 2 of 3");
    await lab.exports(new RegExp(`level="problem",kind="stalled",.*culprit="${VICTIM}"} 1`));
    await lab.exports(/service_members_expected{service="checkout"} 3/);
    assert.equal(await lab.run("-o", "departed_grace=10m", "check"), 0);
    victim.kill("SIGKILL");
    await lab.shows(".finding", "notice", "still missing", VICTIM);
    await lab.exports(/level="notice",kind="lost"/);
    await lab.shows(".tile", "1 dead");
    await lab.screenshot("lost");
    assert.equal(await lab.run("retire", VICTIM), 0);
    await lab.shows(".group", "checkout: 2 of 2 alive");
    await lab.reopen();
    await lab.shows(".group", "checkout: 2 of 2 alive");
  });

  drill("late replacement", async (lab, [a, b]) => {
    await lab.open();
    await lab.shows(".group", "checkout: 2 of 2 alive");
    b.kill();
    await untilForgotten(a);
    await lab.shows(".finding", "still missing", PODS[1]);
    lab.add(VICTIM);
    await lab.shows(".group", "checkout: 2 of 2 alive");
  });

  drill("death before a rollout", async (lab, [a, b, c]) => {
    c.kill();
    await untilForgotten(a);
    await lab.add(VICTIM).waitSynced();
    await Promise.all([a.close(), b.close()]);
    lab.nodes.reverse();
    await lab.open();
    await lab.shows(".finding", "still missing", PODS[2]);
    await lab.shows(".group", "payments: 0 of 1 alive");
  });

  drill("partition seen from the minority", async (lab, [a, b, c]) => {
    cut([a], [b, c]);
    cut([b, c], [a]);
    await until("the grace ends", () => a.metrics().departed_records === 2);
    await lab.open();
    await lab.shows(".side", "Cut off: 1 member", PODS[0]);
    await lab.shows(".side", "Other side: 2 members", PODS[1], PODS[2]);
    await lab.exports(new RegExp(`kind="split",.*culprit="${PODS[0]}"`));
    await lab.shows(".node", `${PODS[1]} (partitioned)`);
    await until("`isolated` ends with the grace", () => a.metrics().isolated === 0);
    assert.equal(a.metrics().partitioned, 1);
    await lab.screenshot("partition");
    cut([a, b, c], []);
  });

  drill("partition that outlasts the grace", async (lab, [a, b, c]) => {
    await lab.open();
    cut([c], [a, b]);
    cut([a, b], [c]);
    await lab.shows(".finding", "Network partition");
    await lab.shows(".finding", "Split brain");
    const cleared = async () => (await lab.fetch("/ui/events?q=cleared+reach")).json();
    assert.deepEqual((await cleared()).rows, []);
    cut([a, b, c], []);
    await until("the repair is logged", async () => (await cleared()).matching > 0);
  });

  drill("registry", async (lab, [a, b, c]) => {
    const path = `${temporaryDirectory()}/registry`;
    const list = (...addresses) => {
      writeFileSync(`${path}.new`, addresses.join("\n"));
      renameSync(`${path}.new`, path);
    };
    const stranger = lab.add("stranger", { cluster: "other", seeds: [] });
    const unjoined = stranger.address;
    await stranger.close();
    list(a.address, b.address, c.address, unjoined);
    b.kill();
    await untilForgotten(a);
    // Without the registry, this would count as the dead member's restart.
    await lab.add(PODS[1], { registry: `file+${path}` }).waitSynced();
    await lab.open();
    await lab.shows(".finding", "Registry not compared", path);
    await lab.reopen("--registry", `file+${path}`);
    await lab.shows(".finding", "problem", PODS[1], "registry still lists it");
    await lab.shows(".finding", "problem", "Listed, but not a member", unjoined);
    await lab.shows(".tile", "1 dead, 1 missing");
    await lab.screenshot("registry");
    await lab.nodes.at(-1).close();
    rmSync(path);
    await lab.shows(".finding", "Registry not readable");
    await lab.headline("Unhealthy");
    list(a.address, c.address);
    await lab.shows(".group", "checkout: 1 of 1 alive");
  });

  drill("full restart", async (lab, nodes) => {
    const bind = nodes[0].address;
    for (const key of ["sale", "obsolete"]) nodes[0].share(key, true);
    await lab.open();
    await lab.shows(".tile", "Shared values2");
    nodes[0].unshare("obsolete");
    await lab.shows(".tile", "Shared values1");
    for (const node of nodes.toReversed()) await node.close();
    await lab.headline("Health unknown");
    const restarted = lab.add(PODS[0], { bind });
    await lab.shows(".finding", "sale: a restart lost or rolled back 1 shared value");
    await lab.exports(/level="warning",kind="values_lost"/);
    assert.doesNotMatch(await (await lab.fetch("/ui/events")).text(), /Split brain/);
    await lab.go("shared/sale");
    await lab.shows("tr", "lost", "true");
    await lab.go("");
    restarted.share("sale", true);
    assert.equal(restarted.metrics().shared_values_permanent, 1);
  });

  drill("abandoned election", async (lab, [a, b, c]) => {
    await lab.open();
    for (const node of [b, c]) campaign(node, "billing");
    await lab.shows(".feed li:has-text('leads') small", /\d\d s/);
    await Promise.all([b.close(), c.close()]);
    await lab.shows(".finding", "warning", /no candidates for \d\d s/);
    campaign(a, "billing");
  });

  drill("leader work that ignores the end of its term", async (lab, [a]) => {
    const repair = new AbortController();
    const options = { lease: 3000, watchdog: 1000 };
    const work = async () => {
      await once(repair.signal, "abort");
    };
    a.runAsLeader("billing", { ...options, signal: repair.signal }, work).catch(() => {});
    await lab.open();
    await lab.shows(".finding", "outlived its term", PODS[0]);
    await setTimeout(WARNING_HOLD_MS + 5000);
    assert.match(await (await fetch(`${lab.url}/metrics`)).text(), /kind="leader_overrun"/);
    await lab.screenshot("overrun");
    repair.abort();
  });

  drill("stranger that retries from several ports", async (lab) => {
    const stranger = lab.add("stranger", { cluster: "staging" });
    await lab.open();
    await lab.shows(".finding", "wrong cluster name");
    const metrics = await (await fetch(`${lab.url}/metrics`)).text();
    assert.match(metrics, /kind="cluster",.*culprit="127\.0\.0\.1"/);
    stranger.kill();
  });

  drill("who changed a flag", async (lab, [a]) => {
    const as = (name, ...args) => lab.run("-o", `name=${name}`, ...args);
    await as("alice-laptop", "share", "sale", "spring");
    await untilForgotten(a);
    await lab.open();
    await lab.go("shared/sale");
    await lab.shows("dd", "alice-laptop");
    await as("bob-laptop", "share", "sale", "summer", "--ttl", "3s");
    await lab.shows("tr", "expired");
    a.share("sale", "autumn");
    await lab.shows("pre", "autumn");
    await lab.screenshot("changes");
    await as("carol-laptop", "unshare", "sale");
    const rows = [/deleted.*carol/, /autumn.*checkout/, /expired/, /summer.*bob/, /spring.*alice/];
    for (const [i, row] of rows.entries()) await lab.shows(`tr:nth-child(${i + 1})`, row, "ago");
    await lab.reopen();
    await lab.go("changes");
    await lab.shows("tr", "sale", "deleted", "carol-laptop");
    await lab.go("");
  });
});
