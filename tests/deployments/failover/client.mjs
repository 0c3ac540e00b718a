// A client of test_failover.py. client.py describes the input and the output.
import { createInterface } from "node:readline";
import { join } from "cluster-gossip";
import { gossipFetch } from "cluster-gossip/fetch";

const fetch = gossipFetch(await join("shop"));

async function send(method, call, key) {
  const options = method === "POST" ? { body: call, signal: AbortSignal.timeout(20_000) } : {};
  const pick = key === "-" ? {} : { key };
  try {
    console.log(call, await (await fetch("http://web/", { method, pick, ...options })).text());
  } catch (error) {
    console.log(call, "!", String(error.cause ?? error));
  }
}

for await (const line of createInterface(process.stdin)) void send(...line.split(" "));
