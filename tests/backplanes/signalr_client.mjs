// The official client, with shortcuts for the chat application.
import { EventEmitter, on } from "node:events";
import { HubConnectionBuilder, JsonHubProtocol, LogLevel } from "@microsoft/signalr";

export const FOREVER = -1;

export async function connect(t, server, path = "chat", protocol = "json") {
  const client = new HubConnectionBuilder()
    .withUrl(`http://${server.host ?? "127.0.0.1"}:${server.port}/${path}`)
    .withHubProtocol(Object.assign(new JsonHubProtocol(), { name: protocol }))
    .configureLogging(LogLevel.None)
    .withAutomaticReconnect(server.reconnects ? [0] : [])
    .build();
  const emitter = new EventEmitter();
  const said = on(emitter, "said");
  client.on("said", (value) => void emitter.emit("said", value));
  t.after(() => client.stop());
  await client.start();
  await client.invoke("join", "all");
  return Object.assign(client, {
    id: client.connectionId,
    next: async () => (await said.next()).value[0],
    answer: (handler) => (client.off("question"), client.on("question", handler)),
  });
}
