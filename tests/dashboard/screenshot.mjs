// Renews the screenshot in the README: node tests/dashboard/screenshot.mjs

import { Lab, inRepository, launch, shop } from "./lab.mjs";

const lab = new Lab(await launch());
try {
  const nodes = await shop(lab);
  const victim = await lab.agent("checkout-api-7d9f8b6c54-h6wcz");
  const page = await lab.open();
  await page.setViewportSize({ width: 1280, height: 960 });
  for (let i = 0; i < 120; i++) {
    nodes[i % nodes.length].set("load", Math.random());
    await page.waitForTimeout(50);
  }
  victim.kill("SIGKILL");
  await lab.shows(".finding", /dead for [3-9]/);
  await page.screenshot({ path: inRepository("docs/images/serve.png") });
} finally {
  await lab.close();
  await lab.browser.close();
}
