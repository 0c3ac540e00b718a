// The Node.js side of run.py, which describes the arguments.
import { Node } from "cluster-gossip";

const [seeds, count] = process.argv.slice(2);
const now = () => Number(process.hrtime.bigint());
const node = new Node({ bind: "127.0.0.1:0", seeds });

if (seeds) {
  const delays = [];
  node.changes({ key: "sent" }).on(({ value }) => {
    delays.push(now() - Number(value));
    if (delays.length !== Number(count)) return;
    console.log(JSON.stringify(delays));
    return node.close();
  });
} else {
  const time = async (work) => {
    const start = now();
    await work();
    return (now() - start) / count;
  };
  const value = Buffer.alloc(64);
  const [sets, bursts] = [[], []];
  for (let round = 0; round < 20; round++) {
    const write = () => {
      for (let n = 0; n < count; n++) node.set("bench", value);
    };
    sets.push(await time(write));
  }
  for (let n = 0; n < count; n++) node.set(`event:${n}`, value);
  for (let round = 0; round < 20; round++) {
    const read = (done) => {
      const changes = node.changes({ prefix: "event:", initial: true });
      changes.on(({ kind }) => kind === "initial_done" && done(changes.close()));
    };
    bursts.push(await time(() => new Promise(read)));
  }
  console.log(JSON.stringify([Math.min(...sets), Math.min(...bursts)]));
}
