// Sends a message to all replicas, and prints the messages that arrive.
import { join } from "cluster-gossip";

const node = await join("default");

// An exception is logged, and the listener continues.
node.listen("news").on(({ gap, member, value }) => {
  if (gap) return console.log("some messages were lost");
  if (typeof value !== "string") throw new TypeError(`news from ${member} must be a string`);
  console.log(`${member} says ${value}`);
});

await node.waitListening();
node.send("news", process.argv[2]);
