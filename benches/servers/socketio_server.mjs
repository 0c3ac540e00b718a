// One server of socketio_adapters.py: socketio_server.mjs [REDIS ADDRESS]
import { createServer } from "node:http";
import { createClient } from "@redis/client";
import { createAdapter as createRedisAdapter } from "@socket.io/redis-adapter";
import { createAdapter } from "cluster-gossip/socket.io";
import { Server } from "socket.io";

const address = process.argv[2];
const redis = () => createClient({ url: `redis://${address}` }).connect();
const adapter = address
  ? createRedisAdapter(await redis(), await redis())
  : createAdapter({ cluster: "bench" });

const http = createServer();
const io = new Server(http, { adapter });
io.on("connection", (socket) => {
  socket.on("say", (number, text) => socket.broadcast.emit("said", number, text));
  socket.on("count", async (ack) => ack((await io.fetchSockets()).length));
});
http.listen(0, "127.0.0.1", () => console.log(String(http.address().port)));
