// Reads a feature flag, and reacts when it changes.
import { join } from "cluster-gossip";

const node = await join("default");

node.shareDefault("flags/checkout", false); // never overwrites an operator's change

node.view({ prefix: "flags/", shared: true }).on(() => {
  // A local read. It returns the default if the flag is missing.
  const isOn = node.sharedValue("flags/checkout", false);
  console.log("checkout is", isOn ? "on" : "off");
});
