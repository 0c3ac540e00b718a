// Uses each command of the Socket.IO adapter in the checkout ROOT: socketio_peer.mjs ROOT MODE
//
// `serve` runs a server with one client, and prints a line. `drive` controls that client from a
// second server, and exits. `extended` does so with the replies that need the extended format.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";

const [root, mode] = process.argv.slice(2);
const load = createRequire(`${root}/package.json`);
const { createAdapter } = load("cluster-gossip/socket.io");
const { waitUntil } = load("cluster-gossip/testing");
const http = createServer();
const io = new Server(http, { adapter: createAdapter({ requestsTimeout: 60_000 }) });

function rememberNotes(emitter) {
  let last;
  emitter.on("note", (note) => (last = note));
  emitter.on("last", (ack) => ack(last));
}

async function serve() {
  io.on("connection", (socket) => {
    socket.data.user = "ann";
    socket.join("room");
  });
  await once(http.listen(0, "127.0.0.1"), "listening");
  const client = connect(`http://127.0.0.1:${http.address().port}`, { transports: ["websocket"] });
  rememberNotes(client);
  rememberNotes(io);
  io.on("nothing", (ack) => ack());
  io.on("repeat", (count, ack) => ack("x".repeat(count)));
  await once(client, "connect");
  console.log("ready");
}

async function drive() {
  await waitUntil(async () => (await io.fetchSockets()).length === 1);
  const [socket] = await io.in("room").fetchSockets();
  assert.deepEqual([socket.data, socket.rooms.has("room")], [{ user: "ann" }, true]);

  const note = { text: "é", files: [Buffer.of(0, 255)] };
  io.to("room").emit("note", note);
  io.except("room").emit("note", "excluded");
  assert.deepEqual(await io.timeout(60_000).emitWithAck("last"), [note]);
  io.serverSideEmit("note", note);
  assert.deepEqual(await io.serverSideEmitWithAck("last"), [note]);

  const { adapter } = io.of("/");
  io.socketsJoin("other");
  io.socketsLeave("room");
  assert.deepEqual(await adapter.allRooms(), new Set([socket.id, "other"]));
  assert.deepEqual(await adapter.sockets(new Set(["other"])), new Set([socket.id]));
  io.disconnectSockets();
  assert.deepEqual(await io.fetchSockets(), []);
  process.exit();
}

async function extended() {
  await waitUntil(async () => (await io.fetchSockets()).length === 1);
  assert.deepEqual(await io.serverSideEmitWithAck("nothing"), [undefined]);
  // More than one message holds, so the reply is fetched in pages.
  const [large] = await io.serverSideEmitWithAck("repeat", 5 << 20);
  assert(large === "x".repeat(5 << 20));
  process.exit();
}

await { serve, drive, extended }[mode]();
