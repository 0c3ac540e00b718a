// The WebSocket clients of socketio_adapters.py, one for each server: socketio_clients.mjs PORT...
//
// Reads lines of `WORKLOAD COUNT SIZE GAP_MS`, and prints the nanoseconds per operation for each.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { io } from "socket.io-client";

const connect = (port) => io(`ws://127.0.0.1:${port}`, { transports: ["websocket"] });
const clients = process.argv.slice(2).map(connect);
const [sender, ...readers] = clients;

/** Resolves when every reader has received all texts in order. */
function broadcast(texts) {
  const receive = (reader, resolve, expected = 0) =>
    reader.off("said").on("said", (number, text) => {
      assert(number === expected && text === texts[number]);
      if (++expected === texts.length) resolve();
    });
  texts.forEach((text, number) => sender.emit("say", number, text));
  return Promise.all(readers.map((reader) => new Promise((done) => receive(reader, done))));
}

async function timed(work) {
  const start = performance.now();
  await work();
  return (performance.now() - start) * 1e6;
}

async function median(texts, gap, work) {
  const times = [];
  for (const text of texts) {
    if (gap) await sleep(gap);
    times.push(await timed(() => work(text)));
  }
  return times.sort((a, b) => a - b)[times.length >> 1];
}

const countClients = async () => assert.equal(await sender.emitWithAck("count"), clients.length);
const workloads = {
  burst: async (texts) => (await timed(() => broadcast(texts))) / texts.length,
  latency: (texts, gap) => median(texts, gap, (text) => broadcast([text])),
  fetch: (texts, gap) => median(texts, gap, countClients),
};

await Promise.all(clients.map((client) => once(client, "connect")));
console.log("ready");
for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...numbers] = line.split(" ");
  const [length, size, gap] = numbers.map(Number);
  // Random text, so that compression gains nothing.
  const texts = Array.from({ length }, () => randomBytes(size).toString("base64").slice(0, size));
  console.log((await workloads[name](texts, gap)).toFixed());
}
