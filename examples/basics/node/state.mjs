// Publishes this replica's region, and follows the regions of all replicas.
import { join } from "cluster-gossip";

const node = await join("default");

node.set("region", process.argv[2]); // disappears when this process does

// An exception is logged, and the view continues.
node.view({ key: "region" }).on(({ view, member, value }) => {
  if (view === "removed") return console.log(`${member} is gone`);
  if (typeof value !== "string") throw new TypeError(`the region of ${member} must be a string`);
  console.log(`${member} runs in ${value}`);
});
