// Starts the native CLI, because the `bin` field of package.json cannot name a file per platform.
import { spawn } from "node:child_process";
import { chmodSync, existsSync, readFileSync, statSync } from "node:fs";
import { constants } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { isatty } from "node:tty";
import { bundledPaths, cliName, isMusl } from "./platform";

const SIGNALS = ["SIGINT", "SIGQUIT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const;

/** Node.js has `execve` since version 22.15. */
type WithExecve = { execve?: (file: string, args: string[], env: NodeJS.ProcessEnv) => never };

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

function fail(message: string): never {
  console.error(`cluster-gossip: ${message}`);
  process.exit(127);
}

function findInPackage(): string | undefined {
  const folders = bundledPaths.map(dirname).filter((it) => !it.endsWith("-musl") || isMusl());
  folders.push(join(__dirname, "../../../target/release"));
  const path = folders.map((folder) => join(folder, cliName)).find(isFile);
  // Some package managers keep the execute permission only for the files in `bin`.
  if (path && process.platform !== "win32" && !(statSync(path).mode & 0o111)) {
    chmodSync(path, 0o755);
  }
  return path;
}

/** Skips scripts, because a package manager's wrapper would start this launcher again. */
function findInPath(): string | undefined {
  const folders = (process.env.PATH ?? "").split(delimiter).filter(Boolean);
  const paths = folders.map((folder) => join(folder, cliName)).filter(isFile);
  return paths.find((path) => readFileSync(path).toString("latin1", 0, 2) !== "#!");
}

/** Whether the child receives a signal directly. A second Ctrl-C would cut its shutdown short. */
function comesFromTerminal(signal: NodeJS.Signals): boolean {
  if (process.platform === "win32") return true;
  return (signal === "SIGINT" || signal === "SIGQUIT") && [0, 1, 2].some(isatty);
}

function runAsChild(path: string, args: string[]): void {
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      if (!comesFromTerminal(signal)) child.kill(signal);
    });
  }
  const child = spawn(path, args, { stdio: "inherit" });
  child.on("error", (error) => fail(`cannot run ${path}: ${error.message}`));
  child.on("exit", (status, signal) => {
    process.exit(signal ? 128 + constants.signals[signal] : status);
  });
}

/** Runs the CLI with this process's standard streams and signals, and exits with its status. */
export function runCli(args: string[]): void {
  const path = findInPackage() ?? findInPath();
  if (!path) {
    fail(
      `this package has no CLI for ${process.platform}-${process.arch}. Install the tarball from ` +
        "`make dist PARTS=node`, or install from git without CLUSTER_GOSSIP_LIBRARY.",
    );
  }
  const { execve } = process as WithExecve;
  if (execve && process.platform !== "win32") execve(path, [path, ...args], process.env);
  else runAsChild(path, args);
}
