// Checks the installed Socket.IO adapter: an event from one server reaches a client of another.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { Node } from "cluster-gossip";
import { createAdapter } from "cluster-gossip/socket.io";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";

const commonJs = createRequire(import.meta.url)("cluster-gossip/socket.io");
const signal = AbortSignal.timeout(60_000);
const settings = { cluster: "chat", bind: "127.0.0.1:0" };
const node = new Node(settings);
const http = createServer().listen(0, "127.0.0.1");
const io = new Server(http, { adapter: createAdapter({ node }) });
await once(http, "listening");
const client = connect(`http://127.0.0.1:${http.address().port}`);
await once(client, "connect", { signal });

const adapter = commonJs.createAdapter({ ...settings, seeds: node.address, writeOnly: true });
new Server({ adapter }).emit("news", "hello");
assert.deepEqual(await once(client, "news", { signal }), ["hello"]);
client.close();
await io.close();
