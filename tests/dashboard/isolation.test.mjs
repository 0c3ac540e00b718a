// The nginx recipe's handler must keep the running backends while its agent is partitioned.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { Lab, cut, inRepository, temporaryDirectory, until } from "./lab.mjs";

const BACKENDS = 8;

describe("partitioned agent", { concurrency: 2 }, () => {
  for (const reachable of [0, 2]) {
    test(`with ${reachable} backends on its side`, async (t) => {
      const lab = new Lab(null, { cluster: `upstreams-${reachable}` });
      t.after(() => lab.close());
      const nodes = Array.from({ length: BACKENDS }, (_, i) => lab.add(`web-${i}`));
      nodes.forEach((node, i) => node.set("web/address", `127.0.0.1:${8001 + i}`));
      await Promise.all(nodes.map((node) => node.waitForMembers(BACKENDS)));

      // Each reload records the flag, the number of live entries and the number of upstreams.
      const folder = temporaryDirectory();
      const reload = `echo $NODE_ISOLATED $(jq '.entries | length' state) $(wc -l <list) >>runs`;
      writeFileSync(`${folder}/nginx`, `#!/bin/sh\n${reload}\n`, { mode: 0o755 });
      for (const name of ["runs", "config"]) writeFileSync(`${folder}/${name}`, "");
      const runs = () => readFileSync(`${folder}/runs`, "utf8").trim().split("\n");
      const untilRun = (line) => until(`the last run is ${line}`, () => runs().at(-1) === line);
      const handler = `cd "${folder}"; PATH="$PWD:$PATH:${inRepository("build/nginx/bin")}"
        tee state | "${inRepository("examples/nginx/update-upstreams.sh")}" list`;
      const options = ["--prefix", "web/", "--shared", "--snapshot", "--on-change", handler];
      const agent = lab.cli("--config", `${folder}/config`, "agent", ...options);
      agent.stdout.resume();
      const partition = (far) => {
        cut(nodes.slice(0, reachable), far);
        writeFileSync(`${folder}/config`, `test_cut=${far.map((node) => node.address)}`);
        agent.kill("SIGHUP");
      };

      await untilRun("0 8 8");
      const start = runs().length;
      partition(nodes.slice(reachable));
      await untilRun(`1 ${reachable} 8`);
      partition([]);
      await untilRun("0 8 8");
      const shortened = runs()
        .slice(start)
        .filter((line) => !line.endsWith(" 8"));
      t.diagnostic(runs().join(", "));
      if (reachable === 0) assert.deepEqual(shortened, []);
      nodes.at(-1).kill();
      await untilRun("0 7 7");
    });
  }
});
