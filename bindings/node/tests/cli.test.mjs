import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { temporaryFile } from "./support.mjs";

const UNIX_ONLY = { skip: process.platform === "win32" };

/** Returns the launcher of a package whose CLI is a shell script without execute permission. */
function installLauncher(t, script) {
  const folder = join(temporaryFile(t, "package"), "bindings/node");
  for (const file of ["bin/cluster-gossip.mjs", "lib/cli.js", "lib/platform.js"]) {
    cpSync(new URL(`../${file}`, import.meta.url), join(folder, file));
  }
  const native = join(folder, "native", `${process.platform}-${process.arch}`);
  mkdirSync(native, { recursive: true });
  if (script) writeFileSync(join(native, "cluster-gossip"), `#!/bin/sh\n${script}`);
  return join(folder, "bin/cluster-gossip.mjs");
}

test("the launcher passes on arguments, streams and the exit status", UNIX_ONLY, (t) => {
  const launcher = installLauncher(t, 'cat; echo "$1" >&2; exit 3');
  const result = spawnSync(process.execPath, [launcher, "a b"], { input: "in", encoding: "utf8" });
  assert.deepEqual([result.stdout, result.stderr, result.status], ["in", "a b\n", 3]);
});

test("the launcher passes on SIGTERM, and waits for the CLI", UNIX_ONLY, async (t) => {
  const script = 'trap "exit 7" TERM; echo ready; for n in $(seq 600); do sleep 0.1; done';
  const child = spawn(process.execPath, [installLauncher(t, script)]);
  await once(child.stdout, "data");
  child.kill();
  assert.deepEqual(await once(child, "exit"), [7, null]);
});

test("a package without the CLI searches the PATH, and skips its own launcher", UNIX_ONLY, (t) => {
  const launcher = installLauncher(t);
  const link = temporaryFile(t, "cluster-gossip");
  const installed = temporaryFile(t, "cluster-gossip");
  const options = { env: { PATH: `${dirname(link)}:${dirname(installed)}` }, encoding: "utf8" };
  const run = () => spawnSync(process.execPath, [launcher, "--version"], options);
  symlinkSync(launcher, link);
  assert.match(run().stderr, /this package has no CLI/);
  symlinkSync(process.execPath, installed);
  assert.equal(run().stdout.trim(), process.version);
});
