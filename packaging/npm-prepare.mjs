// Builds the library and the CLI into the npm package, for a git URL and for `npm pack`.
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { bundledPaths, cliName, fileName, isMusl } from "../bindings/node/lib/platform.js";

function run(command, words, env) {
  const { status, error } = spawnSync(command, words, { stdio: "inherit", env });
  if (error) console.error(`cluster-gossip needs Rust (https://rustup.rs): ${error.message}`);
  if (status !== 0) process.exit(1);
}

function build() {
  if (process.platform !== "win32") run("sh", ["packaging/check-rust.sh"]);
  const target = resolve(process.env.CARGO_TARGET_DIR || "target");
  const env = { ...process.env, CARGO_TARGET_DIR: target, CARGO_BUILD_TARGET: undefined };
  // On musl, rustc builds a shared library only if it links the C library dynamically.
  if (isMusl()) {
    env.RUSTFLAGS = `${env.RUSTFLAGS ?? ""} -Ctarget-feature=-crt-static`;
  }
  const packages = ["--package", "cluster-gossip-capi", "--package", "cluster-gossip-cli"];
  run("cargo", ["build", "--release", "--locked", ...packages], env);
  return { library: join(target, "release", fileName), cli: join(target, "release", cliName) };
}

function bundle(source, destination) {
  copyFileSync(source, destination);
  // Stripping only saves space, so a failure does not matter.
  if (process.platform === "linux") spawnSync("strip", ["--strip-unneeded", destination]);
}

const prebuilt = {
  library: process.env.CLUSTER_GOSSIP_LIBRARY,
  cli: process.env.CLUSTER_GOSSIP_COMMAND,
};
const { library, cli } = prebuilt.library ? prebuilt : build();
const folder = dirname(bundledPaths.at(-1));
mkdirSync(folder, { recursive: true });
bundle(library, join(folder, fileName));
if (cli) bundle(cli, join(folder, cliName));
else rmSync(join(folder, cliName), { force: true });
