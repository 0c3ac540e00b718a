// The chat application for Socket.IO on Node.js. See adapters.py.
import { createServer } from "node:http";
import { createAdapter } from "cluster-gossip/socket.io";
import { Server } from "socket.io";

const [mode, room, count] = process.argv.slice(2);
if (mode === "publish") {
  const emitter = new Server({ adapter: createAdapter({ writeOnly: true }) });
  for (let n = 0; n < Number(count); n++) emitter.to(room).emit("said", String(n));
  process.exit();
}

const http = createServer();
const io = new Server(http);
io.adapter(createAdapter());
io.on("connection", (socket) => {
  socket.join("all");
  socket.on("join", (room, ack) => ack(socket.join(room)));
  socket.on("say", (room, text, ack) => ack(io.to(room).emit("said", text)));
});
http.listen(0, "127.0.0.1", () => console.log(String(http.address().port)));
process.on("SIGTERM", () => io.close());
