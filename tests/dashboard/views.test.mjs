/* global axe, document, getSelection, scrollY */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import axeCore from "axe-core";
import { formatJson } from "../../cli/src/commands/serve/ui/format.mjs";
import { Lab, PODS, campaign, launch, shop } from "./lab.mjs";

const VIEWS = [
  "members",
  "services",
  "schedules",
  "shared",
  "changes",
  "entries",
  "journals",
  "elections",
  "topics",
  "events",
];

const lab = new Lab(await launch());
after(() => lab.close().finally(() => lab.browser.close()));
const [a, b] = await shop(lab);
a.registerService("checkout", "http://:8080", { probe: false });
a.schedule("invoices", "0 3 * * *", () => {});
const page = await lab.open();
const firstLink = "tbody tr:first-child td:first-child a";

async function openList(view) {
  await lab.go(view);
  await lab.shows(`nav [aria-current][href="#/${view.split("?")[0]}"]`);
  await page.locator(".back").waitFor({ state: "detached" });
  await lab.shows(firstLink);
}

test("values show their type, age and TTL", async () => {
  a.set("big", 9007199254740993n);
  a.set("nan", NaN);
  a.set("digest", Buffer.from([0, 255]));
  await lab.go("entries");
  for (const text of ["9007199254740993int", "NaNdouble", "00 ffbytes"])
    await lab.shows("tr", text);
  await lab.go("changes");
  await lab.shows("tr", "new-checkout", "truebool");
  await lab.shows("tr", "legacy-cart", '"true"text');
  await lab.go("shared");
  await lab.shows("tr", "new-checkout", "truebool");
  await lab.shows("tr", "legacy-cart", '"true"text');
  await lab.shows("tr", "banner", /[1-9] s1 h 5\d min/);
  await page.click("text=config/rate-limits");
  const expected = JSON.stringify(a.sharedValue("config/rate-limits", {}), null, 2);
  assert.equal(await page.textContent("pre"), expected);
});

test("formatting JSON keeps numbers and strings exact", () => {
  const parts = formatJson(String.raw`[12345678901234567890.10,"a\",{",{ }]`);
  const text = parts.map((part) => part.children?.[0] ?? part).join("");
  assert.equal(text, '[\n  12345678901234567890.10,\n  "a\\",{",\n  {}\n]');
});

test("a journal lists new messages first", async () => {
  await lab.go("journals");
  await page.click("text=orders/audit");
  await lab.shows("[aria-label=Messages] tr:first-child", "1043");
  b.append("orders/audit", { order: 1044 });
  await lab.shows("tbody tr:first-child", '"order":1044');
  await page.click(firstLink);
  await lab.shows("pre", '"order": 1044');
});

test("a topic lists its listeners", async () => {
  await lab.go("topics");
  await lab.shows("tr", /^cache.invalidate50$/);
  await page.click("text=stock/reserve");
  await lab.shows("tr", PODS[4], "messages and requests");
});

test("every view has search, and detail pages that survive a reload", async () => {
  for (const view of VIEWS) {
    await openList(view);
    await page.fill("input", "no such thing");
    await lab.shows(".empty", "Nothing matches");
    await page.fill("input", "");
    await page.click(firstLink);
    assert.match(page.url(), new RegExp(`#/${view}/.`));
    await page.reload();
    await lab.shows("main:has(.back) :is(dd, td)");
  }
  await lab.go("members/100%");
  await lab.shows(".empty", "Not found");
});

test("a search covers the type of a value", async () => {
  await openList("shared?q=flags/+bool");
  await lab.shows(".pager", /^1 of /);
  await lab.shows(firstLink, "flags/new-checkout");
});

test("the keyboard searches, sorts and opens a row", async () => {
  await openList("members");
  await page.keyboard.type("/APP=payments");
  await lab.shows(".pager", "2 of 5");
  for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
  await lab.shows("[aria-sort=ascending]", "Name");
  await page.keyboard.press("Enter");
  await lab.shows(firstLink, PODS[2]);
  for (const key of ["/", "ArrowDown", "ArrowDown", "Enter"]) await page.keyboard.press(key);
  await lab.shows("h1", PODS[3]);
});

test("updates keep selection, focus and scroll position while rows move", async () => {
  for (let i = 0; i < 120; i++) a.set(`queue/${i}`, i);
  await openList("entries?q=queue/&sort=text");
  await lab.shows(".pager", "1–50 of 120");
  await page.getByText("queue/30", { exact: true }).evaluate((link) => {
    link.focus();
    getSelection().selectAllChildren(link);
  });
  const state = () =>
    page.evaluate(() => [`${getSelection()}`, document.activeElement.textContent, scrollY]);
  const [, , top] = await state();
  assert(top > 0);
  for (const [value, place] of [
    [35.5, 36],
    [27.5, 29],
  ]) {
    a.set("queue/30", value);
    await lab.shows(`tr:nth-child(${place})`, "queue/30", `${value}`);
    assert.deepEqual(await state(), ["queue/30", "queue/30", top]);
  }
  await page.keyboard.press("Enter");
  await lab.shows("pre", "27.5");
  await page.goBack();
  await lab.shows(".pager");
  assert.deepEqual((await state()).slice(1), ["queue/30", top]);
  await page.click("text=Next");
  await lab.shows(firstLink, "queue/50");
});

test("only the printed URL signs a browser in, and its token leaves the address bar", async () => {
  const visitor = await lab.browser.newPage();
  for (const query of ["", "?token=wrong"]) {
    await visitor.goto(`${lab.url}/${query}#/members`);
    await visitor.waitForSelector("h1:text-is('Sign in')");
  }
  await visitor.goto(`${lab.url}/?token=${lab.token}#/members`);
  await visitor.waitForSelector(firstLink);
  assert.equal(visitor.url(), `${lab.url}/#/members`);
  await visitor.reload();
  await visitor.waitForSelector(firstLink);
  await visitor.close();
});

test("users' text stays text", async () => {
  const text = "<b>bold</b>?#%/\u202e";
  const node = lab.add(text);
  await node.waitSynced();
  for (const write of ["set", "share", "append"]) node[write](text, text);
  node.listen(text).on(() => {});
  campaign(node, text, { quorum: 2 });
  node.registerService(text, text);
  a.schedule(`${text}s`, "1h", () => {});
  for (const view of VIEWS) {
    await openList(`${view}?q=bold`);
    await lab.shows("td", String.raw`<b>bold</b>?#%/\u{202e}`);
    await page.click(firstLink);
    await lab.shows("main:has(.back):has(dd, td)", "<b>bold</b>");
    assert.equal(await page.locator("b").count(), 0);
    assert(!(await page.content()).includes("\u202e"));
  }
});

for (const [width, colorScheme] of [
  [1280, "light"],
  [390, "dark"],
]) {
  test(`nothing is cut off or inaccessible at ${width} px in ${colorScheme} mode`, async () => {
    for (const write of ["share", "set"]) a[write]("k".repeat(200), "v".repeat(5000));
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    await page.evaluate(axeCore.source);
    for (const path of ["", ...VIEWS, `members/${b.id}`, `shared/${"k".repeat(200)}`]) {
      await lab.go(path);
      await lab.shows("td, .tile, pre");
      const faults = await page.evaluate(async () => {
        const all = [...document.querySelectorAll("html, main, .card, td, .node")];
        const cut = all.filter((element) => element.scrollWidth > element.clientWidth + 1);
        const { violations } = await axe.run(
          { exclude: "tr:nth-child(n+4)" },
          { runOnly: ["wcag2a", "wcag2aa"], preload: false },
        );
        return [
          ...cut.map((element) => element.cloneNode().outerHTML),
          ...violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`),
        ];
      });
      assert.deepEqual(faults, [], path);
    }
  });
}
