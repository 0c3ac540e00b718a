// Answers requests, and sends a request to any one replica.
import { join } from "cluster-gossip";

const node = await join("default");

// An exception fails this request, and the caller gets its text.
node.onRequest("square", ({ value }) => {
  if (!Number.isInteger(value)) throw new TypeError(`expected an integer, got ${value}`);
  return BigInt(value) ** 2n;
});

await node.waitListening();
try {
  const reply = await node.request("square", 7, { timeout: 5000 });
  console.log(`${reply.member} replied ${reply.value}`);
} catch (error) {
  console.error("the request failed:", error.message);
}
