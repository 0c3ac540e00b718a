// Builds the native library into the npm package. npm runs this for a git URL and for `npm pack`.
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { bundledPaths, fileName } from "../bindings/node/lib/platform.js";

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
  if (process.platform === "linux" && !process.report.getReport().header.glibcVersionRuntime) {
    env.RUSTFLAGS = `${env.RUSTFLAGS ?? ""} -Ctarget-feature=-crt-static`;
  }
  run("cargo", ["build", "--release", "--locked", "--package", "cluster-gossip-capi"], env);
  return join(target, "release", fileName);
}

const bundled = bundledPaths.at(-1);
mkdirSync(dirname(bundled), { recursive: true });
copyFileSync(process.env.CLUSTER_GOSSIP_LIBRARY || build(), bundled);
// Stripping only saves space, so a failure does not matter.
if (process.platform === "linux") spawnSync("strip", ["--strip-unneeded", bundled]);
