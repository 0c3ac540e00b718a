// The Socket.IO adapter within one process. tests/backplanes covers separate workers.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { EventEmitter, on, once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { promisify } from "node:util";
import { deserialize, serialize } from "node:v8";
import { Worker } from "node:worker_threads";
import { createAdapter, waitSent } from "cluster-gossip/socket.io";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { INVALID, next, slowTest, start } from "./support.mjs";

/** Starts a server with one client. */
async function serve(t, options) {
  const lines = new EventEmitter();
  const log = on(lines, "line");
  const write = (line) => lines.emit("line", line);
  const http = createServer().listen(0, "127.0.0.1");
  const adapter = createAdapter({ ...options, logger: { warn: write, error: write } });
  const io = new Server(http, { adapter, cleanupEmptyChildNamespaces: true });
  await once(http, "listening");
  const client = connect(`ws://127.0.0.1:${http.address().port}`, { transports: ["websocket"] });
  t.after(() => (client.close(), io.close()));
  const [[socket]] = await Promise.all([once(io, "connection"), once(client, "connect")]);
  const news = on(client, "news");
  const logged = async () => (await next(log))[0];
  return { io, client, socket, node: options.node, next: () => next(news), logged };
}

async function servers(t, count, options = {}, settings = {}) {
  const { nodes } = await start(t, count, settings);
  return Promise.all(nodes.map((node) => serve(t, { node, requestsTimeout: 60_000, ...options })));
}

test("remote clients receive the same values as local clients", async (t) => {
  const [a, b] = await servers(t, 2);
  const user = { password: "secret", toJSON: () => ({ name: "Ann" }) };
  const plain = ["\0é\ud800", undefined, new Date(0), user, { type: "Buffer", data: [1] }];
  const view = new Uint16Array([1, 2, 3]).subarray(1);
  const binary = [
    { deep: [randomBytes(500_000), Buffer.alloc(0)] },
    view,
    view.buffer,
    new Date(0),
  ];
  for (const values of [plain, binary]) {
    a.io.emit("news", ...values);
    assert.deepEqual(await b.next(), await a.next());
  }
});

test("invalid options are reported", async (t) => {
  const [{ node }] = await servers(t, 1);
  assert.throws(() => new Server({ adapter: createAdapter() }), /needs a cluster name/);
  for (const [options, message] of [
    [{ node, cluster: "chat" }, /got a node and cluster/],
    [{ node, requestsTimeout: 0 }, /requestsTimeout/],
    [{ node, onGap: "reload" }, /onGap/],
    [{ node, ordered: "no" }, /ordered must be true or false, got "no"/],
    [{ node, waitForUnreachable: 1 }, /waitForUnreachable must be true or false, got 1/],
    [{ node }, /already listens/],
  ]) {
    assert.throws(() => new Server({ adapter: createAdapter(options) }), { ...INVALID, message });
  }
});

test("an emitter flushes, reports a dropped event, and closes", async (t) => {
  const [server] = await servers(t, 1);
  const logger = { warn() {}, error() {} };
  const adapter = createAdapter({ node: server.node, topic: "other", logger });
  const unattached = new Server({ adapter });
  unattached.emit("news", "x".repeat(5 << 20));
  assert.deepEqual([await waitSent(unattached), await waitSent(unattached)], [false, true]);
  await unattached.close();
  const emitter = new Server({ adapter: createAdapter({ node: server.node, writeOnly: true }) });
  await emitter.close();
});

test("waitSent refuses an unknown option", async (t) => {
  const [{ io }] = await servers(t, 1);
  assert.equal(await waitSent(io, { timeout: 60_000 }), true);
  const suggestion = /"timeoutMs" for waitSent\. Did you mean "timeout"/;
  await assert.rejects(waitSent(io, { timeoutMs: 1 }), suggestion);
});

slowTest("a server handles received events before its own broadcast", async (t) => {
  const [a, b] = await servers(t, 2);
  b.io.on("fail", () => {
    b.io.local.emit("news", "handler");
    throw new Error("the handler has failed");
  });
  const received = () => b.node.metrics().direct_messages_received;
  const expected = received() + 301;
  a.io.serverSideEmit("fail");
  for (let n = 0; n < 300; n++) a.io.emit("news", n);
  // Blocks the event loop that would read the events. A frozen clock lifts the catch-up's limit.
  const deadline = Date.now() + 60_000;
  while (received() < expected || a.node.metrics().direct_message_send_buffer_bytes) {
    assert.ok(Date.now() < deadline);
  }
  const now = performance.now();
  const clock = t.mock.method(performance, "now", () => now);
  b.io.emit("news", "done");
  clock.mock.restore();
  assert.deepEqual(await b.next(), ["handler"]);
  for (let n = 0; n < 300; n++) assert.deepEqual(await b.next(), [n]);
  assert.deepEqual(await b.next(), ["done"]);
  assert.match(await b.logged(), /the handler has failed/);
  assert.equal((await a.io.fetchSockets()).length, 2);
});

slowTest("operations apply in order, locally and remotely", async (t) => {
  const [a, b] = await servers(t, 2);
  const disconnected = once(b.client, "disconnect");
  a.io.socketsJoin(7);
  a.io.to(7).emit("news", "inside");
  a.io.except(7).emit("news", "excluded");
  a.io.socketsLeave(7);
  a.io.to(7).emit("news", "outside");
  a.io.emit("news", "bye");
  a.io.local.emit("news", "local");
  a.socket.disconnect();
  a.io.emit("news", "remote");
  a.io.disconnectSockets();
  for (const text of ["inside", "bye", "local"]) assert.deepEqual(await a.next(), [text]);
  for (const text of ["inside", "bye", "remote"]) assert.deepEqual(await b.next(), [text]);
  await disconnected;
});

slowTest("queries and acknowledgements cover all servers", async (t) => {
  const all = await servers(t, 3);
  const [{ io }, b] = all;
  all.forEach(({ client }, n) => client.on("ask", (ack) => ack(Buffer.of(n))));
  const answers = await io.timeout(100_000).emitWithAck("ask");
  assert.deepEqual(answers.sort(), [Buffer.of(0), Buffer.of(1), Buffer.of(2)]);
  assert.deepEqual(await io.local.timeout(60_000).emitWithAck("ask"), [Buffer.of(0)]);
  const ids = new Set(all.map(({ socket }) => socket.id));
  assert.deepEqual(await io.allSockets(), ids);
  assert.deepEqual(await io.sockets.adapter.allRooms(), ids);
  assert.equal(await io.sockets.adapter.serverCount(), 3);
  b.socket.data = { name: "Bob" };
  const [remote] = await io.in(b.socket.id).fetchSockets();
  assert.deepEqual(remote.data, { name: "Bob" });
  assert.deepEqual(await remote.timeout(60_000).emitWithAck("ask"), Buffer.of(1));
  b.socket.data = 1n;
  await assert.rejects(io.fetchSockets(), /BigInt/);
});

slowTest("a request skips a server that stops, and reports a silent server", async (t) => {
  const [a, b, c] = await servers(t, 3);
  b.io.on("ask", (ack) => ack(["b"]));
  c.io.on("ask", () => c.node.kill());
  assert.deepEqual(await a.io.serverSideEmitWithAck("ask"), [["b"]]);
  const [impatient] = await servers(t, 2, { requestsTimeout: 50 });
  await assert.rejects(impatient.io.serverSideEmitWithAck("ask"), /only 0 responses .* of 1/);
});

slowTest("with waitForUnreachable, an outage gives no partial result", async (t) => {
  const cluster = await start(t, 2, { messageGrace: "5m" });
  const options = { waitForUnreachable: true, requestsTimeout: 60_000 };
  const [a, b] = await Promise.all(cluster.nodes.map((node) => serve(t, { node, ...options })));
  for (const { client } of [a, b]) client.on("poll", (answer) => answer("yes"));
  cluster.partition([a.node], [b.node]);
  const early = a.io.fetchSockets();
  await cluster.waitConverged();
  assert.deepEqual(a.node.listeners("socket.io"), [a.node.id]);
  const late = a.io.timeout(60_000).emitWithAck("poll");
  await assert.rejects(a.io.timeout(50).fetchSockets(), /only 0 responses received out of 1/);
  cluster.heal();
  assert.equal((await early).length, 2);
  assert.deepEqual(await late, ["yes", "yes"]);
});

slowTest("dynamic namespaces may be long, and missing on some servers", async (t) => {
  const [a, b] = await servers(t, 3);
  b.io.of(/^\/x+$/);
  const name = `/${"x".repeat(1000)}`;
  for (let round = 0; round < 2; round++) {
    const client = b.client.io.socket(name);
    await once(client, "connect");
    a.io.of(name).emit("news", round);
    assert.deepEqual(await once(client, "news"), [round]);
    assert.equal((await a.io.of(name).fetchSockets()).length, 1);
    a.io.of(name).disconnectSockets();
    await once(client, "disconnect");
  }
  a.io.emit("news", "main");
  assert.deepEqual(await b.next(), ["main"]);
});

slowTest("a burst that exceeds the sender's buffer arrives in order", async (t) => {
  const [b] = await servers(t, 1);
  const settings = { cluster: b.node.setting("cluster"), seeds: b.node.address };
  const options = { bind: "127.0.0.1:0", maxMessageBuffer: 8 << 20, writeOnly: true };
  const io = new Server({ adapter: createAdapter({ ...settings, ...options }) });
  const bytes = randomBytes(500_000);
  for (let n = 0; n < 60; n++) io.emit("news", n, bytes);
  for (let n = 0; n < 60; n++) assert.deepEqual(await b.next(), [n, bytes]);
  assert.equal((await io.fetchSockets()).length, 1);
});

slowTest("disconnect handlers can query and emit while the server closes", async (t) => {
  const [b] = await servers(t, 1);
  const cluster = b.node.setting("cluster");
  const a = await serve(t, { cluster, seeds: b.node.address, bind: "127.0.0.1:0" });
  a.socket.on("disconnect", async () => a.io.emit("news", (await a.io.fetchSockets()).length));
  const departures = b.node.changes({ kinds: ["member_left"] });
  await a.io.close();
  assert.deepEqual(await b.next(), [1]);
  await next(departures);
});

slowTest("malformed and oversized messages are logged and dropped", async (t) => {
  const [a, b] = await servers(t, 2);
  for (const text of [
    '["/","constructor"]',
    '["/","disconnect",[]]',
    '["/","emit",[[],[]],[]]',
    '["/","emit",[[],[]],["news",{"m":[0,9]}]]\0m\0short',
  ]) {
    a.node.send("socket.io", Buffer.from(text), { noSelf: true });
    assert.match(await b.logged(), /malformed/);
  }
  b.io.on("fail", () => assert.fail("in the handler"));
  a.io.serverSideEmit("fail");
  assert.match(await b.logged(), /in the handler/);
  a.socket.broadcast.emit("news", "x".repeat(5 << 20));
  assert.match(await a.logged(), /emit was not sent/);
  a.io.emit("news", "valid");
  assert.deepEqual(await b.next(), ["valid"]);
});

slowTest("an event that cannot be sent is logged, and fails a script", async (t) => {
  const seed = createSocket("udp4").bind(0, "127.0.0.1");
  t.after(() => seed.close());
  await once(seed, "listening");
  const seeds = `127.0.0.1:${seed.address().port}`;
  const options = { cluster: "chat", bind: "127.0.0.1:0", seeds, writeOnly: true };
  const script = `const { createAdapter } = require("cluster-gossip/socket.io");
    const { Server } = require("socket.io");
    new Server({ adapter: createAdapter(${JSON.stringify(options)}) }).emit("news");`;
  const cwd = new URL(".", import.meta.url);
  const run = (end) => promisify(execFile)(process.execPath, ["-e", script + end], { cwd });
  const failure = { code: 1, stderr: new RegExp(`emit was not sent: .*seed ${seeds}`) };
  await Promise.all(["", "process.exit(0)"].map((end) => assert.rejects(run(end), failure)));
});

slowTest("a custom parser keeps other types", async (t) => {
  const [a, b] = await servers(t, 2, { parser: { encode: serialize, decode: deserialize } });
  a.io.serverSideEmit("when", new Date(0));
  assert.deepEqual(await once(b.io, "when"), [new Date(0)]);
});

slowTest("an empty acknowledgement is undefined, and null stays null", async (t) => {
  const [a, b] = await servers(t, 2);
  for (const emitter of [a.client, b.client, b.io]) emitter.on("ask", (args, ack) => ack(...args));
  for (const args of [[], [null]]) {
    assert.deepEqual(await a.io.timeout(60_000).emitWithAck("ask", args), [args[0], args[0]]);
    assert.deepEqual(await a.io.serverSideEmitWithAck("ask", args), [args[0]]);
  }
});

slowTest("replies may exceed the message limit and the send buffer", async (t) => {
  const [a, b] = await servers(t, 2, {}, { maxMessageBuffer: 8 << 20 });
  b.socket.data = randomBytes(9_000_000);
  const emitter = new Server({ adapter: createAdapter({ node: a.node, writeOnly: true }) });
  const fetch = (io) => io.timeout(60_000).in(b.socket.id).fetchSockets();
  for (const [socket] of await Promise.all([a.io, a.io, emitter].map(fetch))) {
    assert.ok(socket.data.equals(b.socket.data));
  }
});

slowTest("emitters in worker threads share a node that outlives them", async (t) => {
  const [b] = await servers(t, 1);
  const cluster = b.node.setting("cluster");
  const options = { cluster, seeds: b.node.address, bind: "127.0.0.1:0", writeOnly: true };
  const script = `const { parentPort, workerData } = require("node:worker_threads");
    const load = require("node:module").createRequire(${JSON.stringify(import.meta.url)});
    const { createAdapter, waitSent } = load("cluster-gossip/socket.io");
    const { Server } = load("socket.io");
    const io = new Server({ adapter: createAdapter(${JSON.stringify(options)}) });
    io.emit("news", workerData);
    if (workerData === "exit") process.exit();
    if (workerData === "terminate") waitSent(io).then(() => parentPort.postMessage("sent"));`;
  for (const workerData of ["exit", "terminate", "return"]) {
    const worker = new Worker(script, { eval: true, workerData });
    worker.on("message", () => worker.terminate());
    await once(worker, "exit");
    assert.deepEqual(await b.next(), [workerData]);
  }
  assert.equal(b.node.members({ departed: true }).length, 2);
});
