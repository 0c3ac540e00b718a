// Measures the dashboard with 1,000 members and 100,000 entries: node tests/dashboard/scale.mjs
//
// One machine cannot hold 1,000 replicas of that state. So 999 members join and stop at once, and
// the first member writes all entries. Its failure detection is slowed down so that the others stay
// in the member list.

import { setTimeout as sleep } from "node:timers/promises";
import { Lab, PODS, inRepository, launch } from "./lab.mjs";

const [MEMBERS, ENTRIES, RUNS] = [1000, 100_000, 5];
const SETTINGS = {
  rumors: false,
  suspicionRefused: "10m",
  probeInterval: "1h",
  probeRandomInterval: "24h",
  suspicionMin: "10m",
  suspicionSilent: "1h",
  suspicionStalled: "1h",
};

const VIEWS = [
  ["", ".tile", "100,000"],
  ["members", ".pager", "of 1,000"],
  ["entries", ".pager", "of 100,000"],
  ["entries?sort=-text", "td", "user-99999"],
  ["entries?q=user-77777", ".pager", "1 of 100,000"],
];

async function measure(lab) {
  const [first] = await lab.members(1);
  const joins = first.changes({ kinds: ["member_joined"] })[Symbol.asyncIterator]();
  for (let i = 1; i < MEMBERS; i++) {
    // A reused address would reveal that its previous member has stopped.
    const bind = `127.1.${Math.floor(i / 250)}.${1 + (i % 250)}:0`;
    const node = lab.add(PODS[i % PODS.length].slice(0, -3) + i, { bind });
    await joins.next();
    node.kill();
  }
  await joins.return();
  for (let i = 0; i < ENTRIES; i++) first.set(`sessions/user-${i}`, { cart: i, region: "eu" });
  console.log(`${first.members().length} members have joined`);
  const page = await lab.open();
  await lab.shows(".tile", "100,000");
  for (const [path, selector, text] of VIEWS) {
    const times = [];
    for (let run = 0; run < RUNS; run++) {
      await page.goto("about:blank");
      await lab.go(path);
      const shownAt = ([selector, text]) =>
        [...globalThis.document.querySelectorAll(selector)].some((element) =>
          element.innerText.includes(text),
        ) && performance.now();
      let time;
      while (!(time = await page.evaluate(shownAt, [selector, text]))) await sleep(10);
      times.push(Math.round(time));
    }
    console.log(`/#/${path}: median ${times.sort((a, b) => a - b)[RUNS >> 1]} ms of ${times}`);
    if (!path) await page.screenshot({ path: inRepository("build/dashboard-scale.png") });
  }
}

const lab = new Lab(await launch(), SETTINGS);
await measure(lab).finally(() => lab.close().finally(() => lab.browser.close()));
