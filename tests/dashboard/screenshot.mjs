// Renews the screenshot in the README: node tests/dashboard/screenshot.mjs

import { Lab, inRepository, launch, shop } from "./lab.mjs";

const lab = new Lab(await launch());
try {
  const nodes = await shop(lab);
  const victim = lab.add("checkout-api-7d9f8b6c54-h6wcz");
  await victim.waitSynced();
  for (const node of [...nodes, victim]) {
    const service = node.setting("name").split("-")[0];
    node.registerService(service, "http://:8080", { probe: false });
    if (service === "payments") {
      node.schedule("invoices", "0 3 * * *", () => {}, { timezone: "Europe/Berlin" });
    }
  }
  nodes[4].schedule("release-reservations", "10s", () => {});
  const page = await lab.open();
  await page.setViewportSize({ width: 1280, height: 960 });
  await lab.shows("tr", "checkout", "3 of 3");
  await lab.shows("tr", "release-reservations", "ago");
  victim.kill();
  await lab.shows(".finding", /dead for [3-9]/);
  await page.screenshot({ path: inRepository("docs/images/serve.png") });
} finally {
  await lab.close();
  await lab.browser.close();
}
