// Reads a feature flag, and reacts when it changes.
import { leaveOnSignals, Node } from "cluster-gossip";

leaveOnSignals();
const node = new Node({}, { env: true });
node.logTo(console);

node.shareDefault("flags/checkout", false); // never overwrites an operator's change
await node.waitSynced(); // until then, reads return the default

node.view({ prefix: "flags/", shared: true }).on(() => {
  // A local read. It returns the default if the flag is missing or is not a boolean.
  const isOn = node.sharedValue("flags/checkout", false);
  console.log("checkout is", isOn ? "on" : "off");
});
