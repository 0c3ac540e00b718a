import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { invalid } from "./convert";
import { GossipError, Node, type Settings } from "./index";
import { checkOptions } from "./options";

const isRunning = (node: Node) => !node.closed && /starting|joined|alone/.test(node.state);

/** Real nodes on loopback in one process, for testing applications. */
export class Cluster {
  /** All nodes in start order, including closed ones. */
  readonly nodes: Node[] = [];
  private readonly defaults = { cluster: randomUUID(), bind: "127.0.0.1:0", profile: "local" };
  private groups: Node[][] = [];

  /** Starts `size` nodes. Call `waitConverged` before using them. */
  constructor(size = 3, settings: Settings = {}) {
    Object.assign(this.defaults, settings);
    while (this.nodes.length < size) this.add();
  }

  /** Starts another node. During a partition, it starts on the side of `beside`. */
  add(settings: Settings = {}, beside = this.nodes[0]): Node {
    const seeds = this.members(beside)[0]?.address;
    const own = { id: `node-${this.nodes.length}`, seeds, testCut: this.cut(beside) };
    const node = new Node({ ...own, ...this.defaults, ...settings });
    this.nodes.push(node);
    this.group(beside)?.push(node);
    this.partition(...this.groups);
    return node;
  }

  /** Drops all traffic between the groups. Nodes in no group form one more group. */
  partition(...groups: Node[][]): void {
    const known = new Set(this.nodes);
    if (!groups.flat().every((n) => known.delete(n))) invalid("a node is unknown or listed twice");
    this.groups = groups.map((group) => [...group]);
    for (const node of this.nodes.filter(isRunning)) node.reconfigure({ testCut: this.cut(node) });
  }

  /** Ends the partition. */
  heal(): void {
    this.partition();
  }

  /** Waits until each running node is synced and lists exactly the members on its side. */
  async waitConverged(options?: { timeout?: number }): Promise<void> {
    const hasConverged = (node: Node) => {
      const wanted = this.members(node).map(({ id }) => `${id} alive`);
      const found = node.members().map(({ id, status }) => `${id} ${status}`);
      return !wanted.length || (node.isSynced && found.sort().join() === wanted.sort().join());
    };
    await waitUntil(() => this.nodes.filter(isRunning).every(hasConverged), options);
  }

  /** Closes all nodes without leaving, because a leave would wait for partitioned peers. */
  close(): void {
    for (const node of this.nodes) node.kill();
  }

  private group = (node?: Node) => this.groups.find((group) => node && group.includes(node));

  private members(beside?: Node): Node[] {
    const side = this.nodes.filter((node) => this.group(node) === this.group(beside));
    return side.filter((node) => isRunning(node) && node.setting("observer") === "off");
  }

  private cut(beside?: Node): string[] {
    const others = this.nodes.filter((node) => this.group(node) !== this.group(beside));
    return others.map((node) => node.address);
  }
}

/** Polls `condition` until it is truthy. Rejects with `TIMEOUT` after `timeout` milliseconds. */
export async function waitUntil(condition: () => unknown, options: { timeout?: number } = {}) {
  checkOptions("a test wait", options, { timeout: true });
  const { timeout = 60_000 } = options;
  for (const end = performance.now() + timeout; !(await condition()); await sleep(10)) {
    if (performance.now() > end) throw new GossipError("TIMEOUT", `unmet: ${String(condition)}`);
  }
}
