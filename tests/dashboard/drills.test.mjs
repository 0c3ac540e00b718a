// Each drill breaks a real cluster. The first screen must name the cause and the remedy, and must
// return to healthy after the repair.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { after, describe, test } from "node:test";
import {
  Lab,
  PODS,
  campaign,
  cut,
  firstLine,
  inRepository,
  launch,
  temporaryDirectory,
} from "./lab.mjs";

const browser = await launch();
after(() => browser.close());

const newKey = () => randomBytes(32).toString("base64");

function drill(name, run, settings) {
  test(name, async (t) => {
    const lab = new Lab(browser, { cluster: name.replaceAll(" ", "-"), ...settings });
    t.after(() => lab.close());
    const nodes = await lab.members(3);
    await lab.open();
    await lab.headline("Healthy");
    await run(lab, nodes);
    await lab.headline("Healthy");
  });
}

/** The exit status of `check`, and the kinds of its problems and warnings. */
async function check(lab) {
  const child = lab.cli("--json", "--timeout", "3", "check");
  const [line, [status]] = await Promise.all([firstLine(child), once(child, "exit")]);
  const { problems, warnings = [] } = JSON.parse(line);
  return [status, ...[...problems, ...warnings].map(({ kind }) => kind)];
}

describe("drills", { concurrency: 4 }, () => {
  drill("limits", async (lab, [a, b, c]) => {
    b.reconfigure({ maxKeysPerMember: 1 });
    b.set("first", 1);
    assert.throws(() => b.set("second", 2));
    await lab.shows(".finding", PODS[1], "max_keys_per_member is 1", "Raise the named limit");
    c.reconfigure({ maxValueSize: 1024 });
    a.set("catalog", "x".repeat(2000));
    await lab.shows(".finding", PODS[2], "catalog", "max_value_size", "same limits");
    a.reconfigure({ maxMembers: 3, maxSharedSize: 1024 });
    assert.throws(() => a.share("big", "x".repeat(2000)));
    await lab.shows(".finding", PODS[0], "max_shared_size");
    lab.add(PODS[3]);
    await lab.shows(".finding", "Member limit reached", "Raise max_members");
    a.delete("catalog");
    a.reconfigure({ maxMembers: 100 });
  });

  drill("duplicate id", async (lab) => {
    for (const start of [1, 2, 3, 4]) {
      lab.add(`cart-${start}`, { id: "cart" });
      // A finding about this process proves that the diagnosis has seen it.
      lab.nodes.at(-1).reconfigure({ maxValueSize: 1024 });
      assert.throws(() => lab.nodes.at(-1).set(`key-${start}`, "x".repeat(2000)));
      await lab.shows(".finding", `key-${start}`);
      const loops = lab.page.locator(".finding", { hasText: "Duplicate ID" });
      if (start < 4) assert.equal(await loops.count(), 0);
    }
    await lab.shows(".finding", "Duplicate ID", '"cart" restarted 3 times', "its own id");
  });

  const keys = newKey();
  drill(
    "lasting file errors",
    async (lab, [a]) => {
      const folder = temporaryDirectory();
      writeFileSync(`${folder}/keys`, keys);
      lab.add(PODS[3], { keys: "", keysFile: `${folder}/keys`, sharedFile: `${folder}/shared` });
      renameSync(folder, `${folder}-moved`);
      a.share("flag", true);
      const titles = ["Shared values file", "Keys file"];
      for (const title of titles) await lab.shows(".finding", title, PODS[3]);
      assert.equal(lab.nodes.at(-1).metrics().shared_file_failing, 1);
      // Both must outlast a later warning that is raised only once.
      a.reconfigure({ maxValueSize: 1024 });
      assert.throws(() => a.set("big", "x".repeat(2000)));
      await lab.shows(".finding", "Writes fail");
      await lab.shows(".feed li", "cleared", "Writes fail");
      assert.deepEqual(await check(lab), [0, "shared_file", "keys_file"]);
      renameSync(`${folder}-moved`, folder);
    },
    { keys, seal: "require" },
  );

  drill(
    "command that has only the keys",
    async (lab, [a]) => {
      lab.settings.seal = "off";
      assert.deepEqual(await once(lab.cli("share", "banner", "Sale"), "exit"), [0, null]);
      // A warning about the command would be published no later than this one.
      const stranger = lab.add(PODS[3], { keys: newKey(), seal: "require" });
      const bind = stranger.address;
      await lab.shows(".finding", "wrong encryption key", a.id.slice(0, 8));
      assert.deepEqual(await check(lab), [0, "key"]);
      await stranger.close();
      lab.add(PODS[3], { bind, seal: "require" });
    },
    { keys, seal: "require" },
  );

  drill("one of two dead members restarts", async (lab) => {
    const victims = ["cart-0", "cart-1"].map((name) => lab.add(name));
    const binds = victims.map((node) => node.address);
    for (const [i, node] of victims.entries()) {
      await lab.shows(".node.good", `cart-${i}`);
      node.kill();
      await lab.shows(".node", `cart-${i} (dead)`);
    }
    lab.add("cart-0", { bind: binds[0] });
    await lab.shows(".finding", "Replaced by cart-0");
    await lab.shows(".finding", "Member crashed", /cart-1 \S+ at/);
    lab.add("cart-1", { bind: binds[1] });
  });

  // Each row has the dead member, its sibling, and the sibling after a graceful restart.
  for (const [kind, names, { ids = ["", "", ""], keepsPort } = {}] of [
    ["ordinals", ["db-0", "db-1", "db-1"]],
    ["host names", ["ip-10-0-1-5/811", "ip-10-0-2-77/902", "ip-10-0-2-77/1450"]],
    ["process IDs", ["web/811", "web/902", "web/1450"]],
    ["pod names", ["cart-6f4d9c7b5-x2k4q", "cart-6f4d9c7b5-m8vzt", "cart-6f4d9c7b5-qw7hn"]],
    ["fixed IDs", ["web/811", "web/902", "web/1450"], { ids: ["alice", "bob", "bob"] }],
    ["fixed ports", ["web/811", "web/902", "web/1450"], { keepsPort: true }],
  ]) {
    drill(`restart beside a dead member with ${kind}`, async (lab) => {
      const add = (i, bind = "127.0.0.1:0") => lab.add(names[i], { id: ids[i], tags: {}, bind });
      const [victim, sibling] = [add(0), add(1)];
      for (const i of [0, 1]) await lab.shows(".node.good", names[i]);
      victim.kill();
      await lab.shows(".finding", "Member crashed", names[0], /dead for ([2-9]|\d\d)/);
      const bind = keepsPort && sibling.address;
      await sibling.close();
      const restarted = add(2, bind);
      await restarted.waitSynced();
      // A finding about the new process proves that the diagnosis has seen it.
      restarted.reconfigure({ testCut: victim.address });
      await lab.shows(".finding", "Clear test_cut", names[2]);
      await lab.shows(".finding", "Member crashed", names[0]);
      // A dashboard that starts now has not seen the sibling leave.
      await lab.page.close();
      await lab.open();
      await lab.shows(".finding", "Clear test_cut", names[2]);
      await lab.shows(".finding", "Member crashed", names[0]);
      await restarted.close();
      add(2);
      add(0);
    });
  }

  drill("crash during a rolling restart", async (lab) => {
    const add = async (name) => {
      const node = lab.add(name, { tags: {} });
      await lab.shows(".node.good", name);
      return node;
    };
    const [victim, sibling] = [await add("web/811"), await add("web/902")];
    await sibling.close();
    victim.kill();
    await lab.shows(".finding", "Member crashed", "web/811", /dead for ([2-9]|\d\d)/);
    let recycled;
    for (const name of ["web/1001", "web/1002", "web/1003"]) {
      await recycled?.close();
      recycled = await add(name);
      recycled.reconfigure({ testCut: victim.address });
      await lab.shows(".finding", "Clear test_cut", name);
      await lab.shows(".finding", "Member crashed", "web/811");
    }
    await recycled.close();
    await add("web/1004");
    await add("web/1005");
  });

  drill("passing processes beside a dead worker", async (lab) => {
    const add = (name) => lab.add(name, { tags: {}, weight: 0 });
    const [victim, sibling] = [add("web/811"), add("web/902")];
    for (const name of ["web/811", "web/902"]) await lab.shows(".node.good", name);
    victim.kill();
    await lab.shows(".finding", "Member crashed", "web/811");
    const commands = [
      ["listen", "orders"],
      ["set", "debug", "on"],
      ["lead", "cron", "--", "sleep", "600"],
    ];
    for (const [i, command] of commands.entries()) {
      const name = `web/100${i}`;
      lab.cli("-o", `name=${name}`, "-o", `test_cut=${victim.address}`, ...command);
      // A finding about the command proves that the diagnosis has seen it.
      await lab.shows(".finding", "Clear test_cut", name);
      await lab.shows(".finding", "Member crashed", "web/811");
    }
    for (const child of lab.children.slice(-commands.length)) child.kill("SIGTERM");
    add("web/1450");
    await lab.shows(".finding", "web/811", "Replaced by web/1450");
    await lab.go("members");
    await lab.shows("tr", "web/1450", /alive\d\d s/);
    await lab.go("");
    // The new process turns out to be the successor of the sibling.
    await sibling.close();
    await lab.shows(".finding", "Fewer replicas", "web/811", "1 of 2 replicas");
    await lab.headline("Degraded");
    add("web/1451");
  });

  drill("rollout that kills the old pod", async (lab, [, old]) => {
    const next = "checkout-api-66b8c7d5f9-tpth4";
    await lab.go("members");
    await lab.shows("tr", PODS[1], /alive([3-9]|\d\d) s/);
    lab.add(next);
    await lab.shows("tr", next, /alive\d\d s/);
    old.kill();
    await lab.go("");
    await lab.shows(".finding", PODS[1], `Replaced by ${next}`);
  });

  drill("all candidates exit", async (lab, [a, b, c]) => {
    for (const node of [b, c]) campaign(node, "billing");
    campaign(c, "nightly");
    await lab.shows(".feed li:has-text('leads'):has-text('billing') small", /\d\d s/);
    await Promise.all([b.close(), c.close()]);
    await lab.shows(".finding", "no candidates", "warning", "billing", "restart them");
    await lab.shows(".finding", "no candidates", "notice", "nightly");
    await lab.go("elections");
    await lab.shows("tr", "billing", "no candidates");
    await lab.go("");
    campaign(a, "billing");
  });

  test("failing leader job and mistyped flag", async (t) => {
    const lab = new Lab(browser);
    t.after(() => lab.close());
    const [node] = await lab.members(1);
    await lab.open();
    const fail = () => Promise.reject(new Error("<b>database</b> is down"));
    await assert.rejects(node.runAsLeader("billing", { quorum: 0, retry: false }, fail));
    await lab.shows(".finding", "has ended a leader job", "billing", "<b>database</b> is down");
    await assert.rejects(node.runIfElected("nightly", { quorum: 0 }, fail));
    await lab.shows(".finding", "leader job is failing", "nightly");
    node.share("sale", "ture");
    node.sharedValue("sale", false);
    await lab.shows(".finding", "shared value is ignored", "sale", "a string");
  });

  test("dashboard that starts before its cluster", async (t) => {
    const lab = new Lab(browser);
    t.after(() => lab.close());
    const other = lab.add(PODS[0], { cluster: "staging" });
    const bind = other.address;
    await lab.open("--retry", "--timeout", "3");
    await lab.shows(".finding", "Cluster not reachable", 'is named "staging"');
    assert.equal((await fetch(`${lab.url}/healthz`)).status, 503);
    await other.close();
    lab.add(PODS[0], { bind });
    await lab.headline("Healthy");
  });

  drill("killed member", async (lab) => {
    const victim = await lab.agent(PODS[3]);
    await lab.shows(".node", PODS[3]);
    victim.kill("SIGKILL");
    await lab.shows(".finding", "Member crashed", PODS[3], "dead for", "restart it");
    lab.add("unrelated-0");
    await lab.shows(".node.good", "unrelated-0");
    assert.deepEqual(await check(lab), [5, "crashed"]);
    await lab.headline("Unhealthy");
    await lab.agent("payments-gateway-5c6b7f9d88-zz9kd");
    await lab.shows(".finding", PODS[3], "Replaced by payments-gateway-5c6b7f9d88-zz9kd");
  });

  drill("crash loop", async (lab) => {
    let victim = await lab.agent("worker");
    for (const title of ["Dead member replaced", "Dead member replaced (2)", "keeps crashing"]) {
      await lab.shows(".node.good", "worker");
      victim.kill("SIGKILL");
      victim = await lab.agent("worker");
      await lab.shows(".finding", title, "Check its log");
    }
    await lab.headline("Degraded");
  });

  drill("paused member", async (lab) => {
    const victim = await lab.agent(PODS[3]);
    victim.kill("SIGSTOP");
    await lab.shows(".finding", "paused or stalled", PODS[3], "dead for", "Resume");
    victim.kill("SIGCONT");
  });

  drill("hung member that is restarted", async (lab) => {
    const victim = await lab.agent(PODS[3]);
    await lab.shows(".node.good", PODS[3]);
    victim.kill("SIGSTOP");
    await lab.shows(".finding", PODS[3], /suspect for ([6-9]|\d\d)|dead for/);
    await lab.agent("payments-gateway-5c6b7f9d88-zz9kd");
    await lab.shows(".finding", PODS[3], "Replaced by payments-gateway-5c6b7f9d88-zz9kd");
  });

  drill(
    "partition that outlasts the death records",
    async (lab, [a, b, c]) => {
      cut([a, b], [c]);
      cut([c], [a, b]);
      await lab.shows(".finding", "Network partition", PODS[2], "Repair the network");
      await lab.shows(".finding", "Split brain", c.address);
      cut([a, b, c], []);
    },
    { departedGrace: "20s" },
  );

  drill("one-way cut", async (lab, [, b, c]) => {
    cut([b], [c]);
    await lab.shows(".finding", "Clear test_cut", PODS[1]);
    await lab.shows(".finding", "Blocked path", PODS[1], PODS[2], "both directions");
    cut([b], []);
  });

  drill("election without quorum", async (lab, [a, b]) => {
    campaign(a, "billing", { quorum: 2 });
    await lab.shows(".finding", "no quorum", "billing", "Start 1 more");
    await lab.headline("Unhealthy");
    campaign(b, "billing", { quorum: 2 });
  });

  drill("election without a majority of voters", async (lab, [a, b, c]) => {
    for (const node of [a, b, c]) campaign(node, "billing");
    await lab.shows(".tile", "1 with a leader");
    cut([a], [b, c]);
    cut([b, c], [a]);
    await lab.shows(".finding", "has no leader", "billing", "cannot lead", "majority");
    cut([a, b, c], []);
  });

  for (const [kind, title, wrong, settings] of [
    ["cluster", "wrong cluster name", { cluster: "staging" }],
    ["key", "wrong encryption key", { keys: newKey() }, { keys: newKey(), seal: "require" }],
    ["plain", "no encryption key", { keys: "", seal: "off" }, { keys: newKey(), seal: "require" }],
  ]) {
    drill(
      title,
      async (lab) => {
        const stranger = lab.add(PODS[3], wrong);
        const bind = stranger.address;
        await lab.shows(".finding", title, bind, "sender");
        await lab.headline("Degraded");
        assert.deepEqual(await check(lab), [0, kind]);
        await stranger.close();
        lab.add(PODS[3], { bind });
      },
      settings,
    );
  }

  drill("member that cannot sync", async (lab) => {
    const node = lab.add(PODS[3], { maxMembers: 2 });
    await lab.shows(".finding", "Member not synced", PODS[3]);
    await lab.shows(".finding", "Member limit reached", PODS[3]);
    await node.close();
  });

  drill("unfinished upgrade", async (lab, [a]) => {
    const options = ["-a", a.address, "-o", "bind=127.0.0.1:0"];
    const releases = readFileSync(inRepository("tests/compat/releases/order.txt"), "utf8");
    const current = releases.trim().split("\n").at(-1);
    const released = inRepository(`build/releases/${current}/cluster-gossip`);
    lab.spawn(released, [...options, "-o", "name=old", "agent"]);
    await lab.shows(".finding", "different versions", /old on \d+\.\d+/);
  });

  drill("ban", async (lab, [a, b]) => {
    a.ban(b.id, { reason: "disk full" });
    await lab.shows(".finding", "Member banned", PODS[1], "disk full", "unban");
    a.unban(b.id);
  });

  drill("lost cluster", async (lab, nodes) => {
    const bind = nodes[0].address;
    for (const node of nodes.toReversed()) await node.close();
    await lab.headline("Health unknown");
    await lab.shows(".finding", "Cluster not reachable", bind);
    const renamed = lab.add(PODS[0], { bind, cluster: "renamed" });
    await lab.shows(".finding", 'is named "renamed"');
    await renamed.close();
    lab.add(PODS[0], { bind });
  });

  drill("crash of all members", async (lab, nodes) => {
    const bind = nodes[0].address;
    for (const node of nodes) node.kill();
    await lab.headline("Health unknown");
    await lab.shows(".node", "(unknown)");
    await lab.shows(".tile", /Entries–/);
    nodes.forEach((_, i) => lab.add(PODS[i], i ? {} : { bind }));
    await lab.shows(".finding", "Dead member replaced (3)");
  });

  drill("paused dashboard server", async (lab) => {
    lab.server.kill("SIGSTOP");
    await lab.shows(".finding", "Dashboard server not responding", "Restart");
    await lab.headline("Health unknown");
    lab.server.kill("SIGCONT");
  });

  drill("rollout", async (lab, nodes) => {
    for (const node of nodes) campaign(node, "billing");
    await lab.shows(".tile", "1 with a leader");
    for (const [i, old] of nodes.entries()) {
      campaign(lab.add(`next-${i}`), "billing");
      await lab.shows(".node.good", `next-${i}`);
      await old.close();
    }
    await lab.shows(".finding", "Seed not available", "notice");
    const { rows } = await (await lab.fetch("/ui/events")).json();
    assert.deepEqual(
      rows.filter(({ kind }) => kind === "problem"),
      [],
    );
  });

  test("members that wait for a silent seed", async (t) => {
    const lab = new Lab(browser, { bootstrapTimeout: 0 });
    t.after(() => lab.close());
    const tcp = createServer((socket) => socket.unref().on("error", () => {}))
      .listen(0, "127.0.0.1")
      .unref();
    await once(tcp, "listening");
    const udp = createSocket("udp4").bind(tcp.address().port, "127.0.0.1").unref();
    const bind = `127.0.0.1:${tcp.address().port}`;
    lab.add(PODS[0], { seeds: bind });
    lab.add(PODS[1]);
    await lab.open("--timeout", "3");
    await lab.shows(".finding", "Member not synced", PODS[0], PODS[1], "Start that seed");
    assert.deepEqual(await check(lab), [5, "unsynced", "unsynced"]);
    tcp.close();
    await once(udp.close(), "close");
    lab.add(PODS[2], { bind, seeds: [] });
    await lab.headline("Healthy");
  });
});
