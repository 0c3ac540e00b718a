// The chat application for Socket.IO on Node.js. See adapters.py.
import { randomBytes } from "node:crypto";
import { createServer } from "node:http";
import { createAdapter, waitDelivered, waitSent } from "cluster-gossip/socket.io";
import { Server } from "socket.io";

const [mode, room, count] = process.argv.slice(2);
if (mode === "publish") {
  const emitter = new Server({ adapter: createAdapter({ writeOnly: true }) });
  for (let n = 0; n < Number(count); n++) emitter.to(room).emit("said", String(n));
  process.exit();
}
if (mode === "fail") {
  const emitter = new Server({ adapter: createAdapter({ writeOnly: true }) });
  for (let n = 0; n < 100; n++) emitter.emit("said", `${n} ${randomBytes(50_000).toString("hex")}`);
  throw new Error("the job has failed");
}

const http = createServer();
const io = new Server(http);
io.adapter(createAdapter({ ordered: true, onGap: () => io.local.emit("said", "gap") }));
io.on("connection", (socket) => {
  socket.join("all");
  socket.on("join", (room, ack) => ack(socket.join(room)));
  socket.on("identify", (ack) => ack(socket.emit("said", socket.id)));
  socket.on("add", (room, id, ack) => ack(io.in(id).socketsJoin(room)));
  socket.on("remove", (room, id, ack) => ack(io.in(id).socketsLeave(room)));
  socket.on("flush", async (ack) => ack(socket.emit("said", await waitSent(io))));
  socket.on("poll", (text, ack) => io.timeout(100).emit("said", text, () => ack()));
  socket.on("say", async (room, text, ack) => {
    io.to(room).emit("said", text);
    await waitDelivered(io);
    ack();
  });
});
http.listen(0, "127.0.0.1", () => console.log(String(http.address().port)));
process.on("SIGTERM", () => io.close());
