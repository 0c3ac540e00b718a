// Publishes this replica's URL, and follows the URLs of all replicas.
import { leaveOnSignals, Node } from "cluster-gossip";

leaveOnSignals();
const node = new Node({}, { env: true });
node.logTo(console);

node.set("service:orders", process.argv[2]); // disappears when this process does

// An exception is logged, and the view continues.
node.view({ key: "service:orders" }).on(({ view, member, value }) => {
  if (view === "removed") return console.log(`${member} is gone`);
  if (typeof value !== "string") throw new TypeError(`the URL of ${member} must be a string`);
  console.log(`${member} serves orders at ${value}`);
});
