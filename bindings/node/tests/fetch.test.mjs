// The retry rules of `gossipFetch`, against servers that fail in each way.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { gossipFetch } from "cluster-gossip/fetch";
import { waitUntil } from "cluster-gossip/testing";
import { start } from "./support.mjs";

const FAILED = { name: "TypeError", message: "fetch failed" };
const echo = (request, response, body) => response.end(`${request.method} ${request.url} ${body}`);
const hangUp = (bytes) => (request) => request.socket.end(bytes);

async function serve(t, handler) {
  const calls = [];
  const server = http.createServer(async (request, response) => {
    const body = await text(request);
    calls.push(request.method);
    handler(request, response, body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const { port } = server.address();
  return { url: `http://127.0.0.1:${port}`, port, calls };
}

/** An endpoint whose port is taken by an outgoing connection, so that nothing listens on it. */
async function refusing(t) {
  const { port } = await serve(t, echo);
  const socket = net.connect({ port, host: "127.0.0.1", localAddress: "127.0.0.1" });
  await once(socket, "connect");
  socket.on("error", () => {});
  return `http://127.0.0.1:${socket.localPort}`;
}

/** Starts a service. `call` tries its first endpoint first. */
async function fleet(t, ...endpoints) {
  const cluster = await start(t, endpoints.length + 1);
  endpoints.forEach((url, n) => cluster.nodes[n].registerService("web", url, { probe: false }));
  const client = cluster.nodes.at(-1);
  const web = client.service("web");
  await waitUntil(() => web.endpoints().length === endpoints.length);
  let key = "";
  while (web.pick({ key }) !== endpoints[0]) key += "k";
  const fetch = gossipFetch(client);
  const call = async (init, input = "http://web/") =>
    (await fetch(input, { ...init, pick: { key } })).text();
  return { cluster, call };
}

test("the URL is joined with the endpoint, and ordinary URLs pass through", async (t) => {
  const web = await serve(t, echo);
  const { call } = await fleet(t, `${web.url}/v1/`);
  assert.equal(await call({}, "http://web/a%2Fb?c=%26"), "GET /v1/a%2Fb?c=%26 ");
  assert.equal(await call({}, `${web.url}/direct`), "GET /direct ");
  await assert.rejects(call({}, "http://missing/"), (error) => error.cause.code === "NOT_FOUND");
});

test("every request moves on from a refused connection", async (t) => {
  const { call } = await fleet(t, await refusing(t), (await serve(t, echo)).url);
  const post = { method: "POST", body: "fixed" };
  assert.equal(await call(post), "POST / fixed");
  assert.equal(await call({}, new Request("http://web/", post)), "POST / fixed");
  const body = ReadableStream.from(["stream", "ed"].map((chunk) => Buffer.from(chunk)));
  assert.equal(await call({ method: "POST", body, duplex: "half" }), "POST / streamed");
});

test("the connect time is bounded", async (t) => {
  // It never answers the TLS handshake.
  const sockets = [];
  const silent = net.createServer((socket) => sockets.push(socket.resume()));
  await once(silent.listen(0, "127.0.0.1"), "listening");
  t.after(() => [silent.close(), sockets.forEach((socket) => socket.destroy())]);
  const url = `https://127.0.0.1:${silent.address().port}`;
  const { call } = await fleet(t, url, (await serve(t, echo)).url);
  const alone = await fleet(t, url);
  const isTimeout = (error) => error.cause.message.startsWith("no connection within");
  // undici queues further requests behind a handshake, and does not even try to connect.
  const queued = { dispatcher: { dispatch: () => false } };
  const failures = [{}, queued].map((init) => assert.rejects(alone.call(init), isTimeout));
  assert.equal(await call({ method: "POST" }), "POST / ");
  await Promise.all(failures);
});

test("only idempotent requests are sent again", async (t) => {
  const [crashing, web] = [await serve(t, hangUp("")), await serve(t, echo)];
  const { call } = await fleet(t, crashing.url, web.url);
  assert.equal(await call({ method: "PUT", body: "fixed" }), "PUT / fixed");
  await assert.rejects(call({ method: "POST", body: "fixed" }), FAILED);
  const body = ReadableStream.from([Buffer.from("streamed")]);
  await assert.rejects(call({ method: "PUT", body, duplex: "half" }), FAILED);
  assert.deepEqual([crashing.calls, web.calls], [["PUT", "POST", "PUT"], ["PUT"]]);
});

test("a request is sent at most three times", async (t) => {
  for (const length of [1, 4]) {
    const servers = await Promise.all(Array.from({ length }, () => serve(t, hangUp(""))));
    const { call } = await fleet(t, ...servers.map(({ url }) => url));
    await assert.rejects(call(), FAILED);
    assert.equal(servers.flatMap(({ calls }) => calls).length, 3);
  }
});

test("a request is not retried after a reply or a redirect", async (t) => {
  const redirect = `HTTP/1.1 303 Moved\r\nLocation: ${await refusing(t)}\r\n\r\n`;
  for (const reply of ["HTTP/1.1 2", redirect]) {
    const web = await serve(t, echo);
    const { call } = await fleet(t, (await serve(t, hangUp(reply))).url, web.url);
    for (const method of ["GET", "POST"]) await assert.rejects(call({ method }), FAILED);
    assert.deepEqual(web.calls, []);
  }
});

test("an HTTPS request never becomes plaintext", async (t) => {
  const web = await serve(t, echo);
  const { call } = await fleet(t, web.url);
  await assert.rejects(call({}, "https://web/"), (error) => /an https/.test(error.cause.message));
  assert.deepEqual(web.calls, []);
});

test("the caller's signal ends the request without a retry", async (t) => {
  const controller = new AbortController();
  const web = await serve(t, echo);
  const { call } = await fleet(t, (await serve(t, () => controller.abort())).url, web.url);
  await assert.rejects(call({ signal: controller.signal }), { name: "AbortError" });
  assert.deepEqual(web.calls, []);
});

test("only idempotent requests move when their member is declared dead", async (t) => {
  const waiting = [];
  const slow = await serve(t, (_, response) => waiting.push(response));
  const { cluster, call } = await fleet(t, slow.url, (await serve(t, echo)).url);
  const [get, post] = [call(), call({ method: "POST" })];
  await waitUntil(() => waiting.length === 2);
  cluster.partition(cluster.nodes.slice(0, 1), cluster.nodes.slice(1));
  assert.equal(await get, "GET / ");
  waiting.forEach((response) => response.end("slow"));
  assert.equal(await post, "slow");
});
