// Run by test_signalr.py, which passes the ports and process IDs of three servers.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { FOREVER, connect } from "./signalr_client.mjs";

const [A, B, C] = JSON.parse(process.argv[2]);
const never = new Promise(() => {});

test("each audience reaches exactly its clients", async (t) => {
  const clients = {
    a: await connect(t, A, "chat?user=ann"),
    b: await connect(t, B, "chat?user=ann"),
    c: await connect(t, B, "chat?user=bob"),
    d: await connect(t, C),
  };
  const { a, b, c, d } = clients;
  const otherHub = await connect(t, B, "other?user=ann");
  for (const id of [a.id, b.id, b.id, c.id, "unknown"]) await a.invoke("add", id, "réd");
  await d.invoke("remove", c.id, "réd");
  await b.invoke("add", d.id, "blue");
  for (const [audience, names, expected] of [
    ["all", [], "abcd"],
    ["allExcept", [a.id, c.id], "bd"],
    ["client", [a.id], "a"],
    ["client", [c.id], "c"],
    ["clients", [a.id, d.id], "ad"],
    ["clients", [], ""],
    ["groups", ["réd", "blue"], "abd"],
    ["groups", ["RÉD", "ann"], ""],
    ["groupExcept", ["all", b.id], "acd"],
    ["user", ["ann"], "ab"],
    ["user", [null], ""],
    ["users", ["ann", "bob"], "abc"],
  ]) {
    await a.invoke("sayTo", audience, names);
    await a.invoke("say", "all", "end");
    let reached = "";
    for (const [name, client] of Object.entries(clients)) {
      while ((await client.next()) !== "end") reached += name;
    }
    assert.equal(reached, expected, `${audience} ${names}`);
  }
  await otherHub.invoke("say", "all", "first");
  assert.equal(await otherHub.next(), "first");
});

test("binary data reaches each client in its own protocol", async (t) => {
  const [a, json] = [await connect(t, A), await connect(t, B)];
  const pascal = await connect(t, B, "chat", "pascal");
  await assert.rejects(a.invoke("say", "all", "x".repeat(5 << 20)), /too.large/i);
  const bytes = randomBytes(1 << 20).toString("base64");
  await a.invoke("share", bytes);
  assert.deepEqual(await json.next(), { content: bytes });
  assert.deepEqual(await pascal.next(), { Content: bytes });
});

for (const [where, server] of Object.entries({ "the same": A, another: B })) {
  test(`client results on ${where} server`, async (t) => {
    const [caller, callee] = [await connect(t, A), await connect(t, server, "chat", "pascal")];
    const ask = (handler, timeout = FOREVER) => {
      callee.answer(handler);
      return caller.invoke("ask", callee.id, timeout);
    };
    const refuse = () => Promise.reject(new Error("no idea"));
    await assert.rejects(ask(refuse), /HubException: .*no idea/);
    const wrongType = () => "many";
    await assert.rejects(ask(wrongType), /deserialize result to Int32/);
    const stall = () => never;
    await assert.rejects(ask(stall, 100), /HubException: Invocation canceled/);
    assert.equal(await ask((n) => n + 1), 21);
    const leave = () => (callee.stop(), never);
    await assert.rejects(ask(leave), /Connection .*disconnected/);
    await assert.rejects(caller.invoke("ask", "x", FOREVER), /IOException: .*'x' does not exist/);
  });
}

test("an oversized client result fails the call", async (t) => {
  const [a, b] = [await connect(t, A), await connect(t, B)];
  b.answer(() => "x".repeat(5 << 20));
  await assert.rejects(a.invoke("ask", b.id, FOREVER), /Invocation canceled/);
});

test("a paused third server delays neither group changes nor results", async (t) => {
  const [a, b] = [await connect(t, A), await connect(t, B)];
  process.kill(C.pid, "SIGSTOP");
  t.after(() => process.kill(C.pid, "SIGCONT"));
  b.answer((n) => n);
  // Waiting for the paused server in each call would exceed the test's timeout.
  for (let n = 0; n < 10; n++) {
    await a.invoke("add", b.id, `room ${n}`);
    await a.invoke("say", `room ${n}`, "hello");
    assert.equal(await b.next(), "hello");
    assert.equal(await a.invoke("ask", b.id, FOREVER), 20);
  }
});

for (const [signal, server] of Object.entries({ SIGKILL: C, SIGTERM: B })) {
  test(`a pending result fails when the client's server gets ${signal}`, async (t) => {
    const [caller, callee] = [await connect(t, A), await connect(t, server)];
    callee.answer(async () => {
      // After this round trip, the caller knows the client's server.
      await caller.invoke("add", callee.id, "room");
      process.kill(server.pid, signal);
      return never;
    });
    await assert.rejects(caller.invoke("ask", callee.id, FOREVER), /Connection disconnected/);
  });
}
