// The nginx recipe's handler must keep the running backends while its agent is partitioned.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Lab, cut, inRepository, temporaryDirectory, until } from "./lab.mjs";

const BACKENDS = 8;
/** Longer than an agent takes to notice that it is no longer isolated. */
const RECOVERY_MS = 8000;
const RECIPE = ["--prefix", "web/", "--report-isolation"];

/** Starts the backends, and an agent with the recipe's handler. */
async function start(t, options) {
  const lab = new Lab(null, { cluster: t.name.replaceAll(" ", "-"), departedGrace: "30s" });
  t.after(() => lab.close());
  const nodes = Array.from({ length: BACKENDS }, (_, i) => lab.add(`web-${i}`));
  nodes.forEach((node, i) => node.set("web/address", `127.0.0.1:${8001 + i}`));
  await Promise.all(nodes.map((node) => node.waitForMembers(BACKENDS)));

  // Each reload records the flag, the number of live entries and the number of upstreams.
  const folder = temporaryDirectory();
  const entries = "tail -1 states | jq '.entries | length'";
  const reload = `echo $NODE_ISOLATED $(${entries}) $(wc -l <list) >>runs`;
  writeFileSync(`${folder}/nginx`, `#!/bin/sh\n${reload}\n`, { mode: 0o755 });
  for (const name of ["runs", "states", "config"]) writeFileSync(`${folder}/${name}`, "");
  const lines = (name) => readFileSync(`${folder}/${name}`, "utf8").trim().split("\n");
  const untilRun = (line) => until(`the last run is ${line}`, () => lines("runs").at(-1) === line);
  const handler = `cd "${folder}"; PATH="$PWD:$PATH:${inRepository("build/nginx/bin")}"
    tee -a states | "${inRepository("examples/nginx/update-upstreams.sh")}" list`;
  const snapshots = ["--shared", "--snapshot", "--on-change", handler];
  const agent = lab.cli("--config", `${folder}/config`, "agent", ...options, ...snapshots);
  agent.stdout.resume();
  const keepOnly = (reachable) => {
    const far = nodes.slice(reachable);
    cut(nodes.slice(0, reachable), far);
    writeFileSync(`${folder}/config`, `test_cut=${far.map((node) => node.address)}`);
    agent.kill("SIGHUP");
  };
  await untilRun("0 8 8");
  return { lab, nodes, lines, untilRun, keepOnly };
}

describe("partitioned agent", { concurrency: 3 }, () => {
  for (const reachable of [0, 2]) {
    test(`with ${reachable} backends on its side`, async (t) => {
      const { nodes, lines, untilRun, keepOnly } = await start(t, RECIPE);
      const first = lines("runs").length;
      keepOnly(reachable);
      await untilRun(`1 ${reachable} 8`);
      await until("the grace ends", () => /"unreachable": ?\[\]/.test(lines("states").at(-1)));
      await setTimeout(RECOVERY_MS);
      keepOnly(BACKENDS);
      await untilRun("0 8 8");
      const runs = lines("runs").slice(first);
      assert.deepEqual(
        runs.filter((line) => !line.endsWith(" 8")),
        [],
      );
      nodes.at(-1).kill();
      await untilRun("0 7 7");
    });
  }

  test("on the majority side", async (t) => {
    const { untilRun, keepOnly } = await start(t, RECIPE);
    keepOnly(7);
    await untilRun("0 7 8");
    await untilRun("0 7 7");
  });

  test("after the majority is retired", async (t) => {
    const { lab, nodes, untilRun, keepOnly } = await start(t, RECIPE);
    keepOnly(2);
    await until("the grace ends", () => nodes[0].metrics().departed_records === 6);
    await untilRun("1 2 8");
    for (const node of nodes.slice(2)) {
      const { id } = node;
      node.kill();
      assert.equal(await lab.run("retire", id), 0);
    }
    await untilRun("0 2 2");
  });

  test("without the option", async (t) => {
    const { lines, untilRun, keepOnly } = await start(t, ["--prefix", "web/"]);
    keepOnly(0);
    await untilRun("1 0 8");
    keepOnly(BACKENDS);
    await until("the backends return", () => lines("runs").at(-1).endsWith(" 8 8"));
    await setTimeout(RECOVERY_MS);
    const states = lines("states");
    assert.doesNotMatch(states.join(), /isolated|unreachable/);
    assert(states.every((state, i) => state !== states[i - 1]));
  });
});
