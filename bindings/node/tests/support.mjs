import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "cluster-gossip/testing";

export const INVALID = { name: "GossipError", code: "INVALID_ARGUMENT" };

/** Declares a test that only `make test-all` runs. */
export const slowTest = process.env.TEST_ALL ? test : () => {};

/** Starts a converged cluster that is closed after the test. */
export async function start(t, size = 1, settings = {}) {
  const cluster = new Cluster(size, settings);
  t.after(() => cluster.close());
  await cluster.waitConverged();
  return cluster;
}

export function temporaryFile(t, name) {
  const folder = mkdtempSync(join(tmpdir(), "gossip-node-"));
  t.after(() => rmSync(folder, { recursive: true, maxRetries: 3 }));
  return join(folder, name);
}

export const next = async (changes) => (await changes.next()).value;
