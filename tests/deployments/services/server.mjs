// The Node.js replica of test_services.py. Files in the current directory stand for a database.
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { join } from "cluster-gossip";

const check = () => !existsSync("down");

async function report({ slot, term, signal }) {
  if (!check()) throw new Error("the database is down");
  const log = (event) => appendFileSync("runs", `${event} ${+slot} ${term} 3 ${process.pid}\n`);
  log("start");
  await sleep(1000 * Number(readFileSync("seconds", "utf8")), undefined, { signal });
  log("end");
}

setInterval(() => {
  while (existsSync("hang-3")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
}, 50).unref();

const node = await join("shop");
const web = node.registerService("web", "http://:8000", { check });
node.schedule("report", process.env.SCHEDULE, report, { timeout: 30_000 });
const server = createServer((_, response) => {
  response.end(String(node.sharedValue("checkout", true)));
}).listen(8000);
await web.withdrawn;
await new Promise((done) => server.close(done));
await node.close();
