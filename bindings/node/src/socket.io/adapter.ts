// Applies each operation of a namespace to the local clients, and sends it to the other servers.
//
// Socket.IO's ClusterAdapter is not the base class, for two reasons. It defers local delivery, so
// `io.to(room).emit("bye"); socket.leave(room)` would skip that socket, unlike with Redis. It also
// only counts responses, so a request would time out whenever a server stops.
import { randomUUID } from "node:crypto";
import type { Namespace, Socket } from "socket.io";
import { Adapter, type BroadcastOptions, type Room, type SocketId } from "socket.io-adapter";
import { invalid } from "../convert";
import type { Backplane } from "./backplane";
import { type Command, fromTarget, toTarget } from "./commands";
import type { Responses } from "./requests";

type Packet = { type: number; data: unknown[] };
type Callback = (response: unknown) => void;

const eventPacket = (data: unknown[]): Packet => ({ type: 2, data });

function describe({ id, handshake, rooms, ...socket }: Socket) {
  // express-session's store has circular references.
  const details = Object.entries(handshake).filter(([key]) => key !== "sessionStore");
  const data: unknown = socket.data;
  return { id, handshake: Object.fromEntries(details), rooms: [...rooms], data };
}

export class GossipAdapter extends Adapter {
  declare readonly nsp: Namespace;
  private readonly requests = new Set<Promise<Responses>>();
  private readonly ackRequests = new Map<string, Callback>();
  private counting?: Promise<number>;

  /** @internal */
  constructor(
    nsp: Namespace,
    private readonly backplane: Backplane,
  ) {
    super(nsp);
    backplane.attach(nsp.name, this);
    // A client must not connect before the other servers know to send to this server. Clients
    // retry after a closed transport, but not after a middleware error.
    nsp.use((socket, next) => {
      void backplane.waitListening().then((isListening) => {
        if (!isListening) socket.conn.close();
        next();
      });
    });
  }

  override async close(): Promise<void> {
    // io.close() closes the engine next, but a server that never listened has none.
    const server: { engine?: { close(): unknown } } = this.nsp.server;
    server.engine ??= { close: () => undefined };
    // Disconnect handlers often call fetchSockets() while the server closes.
    await this.backplane.detach(this.nsp.name, this, Promise.allSettled(this.requests));
  }

  /** @internal */
  waitSent(timeout: number): Promise<boolean> {
    return this.backplane.waitSent(timeout);
  }

  /** @internal */
  waitDelivered(): Promise<void> {
    return this.backplane.waitDelivered();
  }

  /** Calls within one tick share their result, on which `broadcastWithAck` relies. */
  override serverCount(): Promise<number> {
    return (this.counting ??= this.backplane.countOthers().then((others) => {
      this.counting = undefined;
      return others + 1;
    }));
  }

  override broadcast(packet: Packet, opts: BroadcastOptions): void {
    this.publish(opts, ["emit", toTarget(opts), packet.data]);
    super.broadcast(packet, opts);
  }

  override broadcastWithAck(
    packet: Packet,
    opts: BroadcastOptions,
    onClientCount: (count: number) => void,
    ack: Callback,
  ): void {
    if (this.backplane.writeOnly) invalid("acknowledgements need an adapter without writeOnly");
    const id = randomUUID();
    this.ackRequests.set(id, ack);
    setTimeout(() => this.ackRequests.delete(id), opts.flags?.timeout).unref();
    const remote = this.collect<number>(opts, ["emitWithAck", toTarget(opts), packet.data, id]);
    let local = 0;
    super.broadcastWithAck(packet, opts, (count) => (local = count), ack);
    Promise.all([remote, this.serverCount()]).then(
      ([counts, servers]) => {
        // Socket.IO expects exactly serverCount() calls, even if servers have come or gone since.
        onClientCount(counts.reduce((sum, count) => sum + count, local));
        for (let n = 1; n < servers; n++) onClientCount(0);
      },
      (error) => this.backplane.warn("a broadcast was not acknowledged", error),
    );
  }

  override addSockets(opts: BroadcastOptions, rooms: Room[]): void {
    this.publish(opts, ["join", toTarget(opts), rooms]);
    super.addSockets(opts, rooms);
  }

  override delSockets(opts: BroadcastOptions, rooms: Room[]): void {
    this.publish(opts, ["leave", toTarget(opts), rooms]);
    super.delSockets(opts, rooms);
  }

  override disconnectSockets(opts: BroadcastOptions, close: boolean): void {
    this.publish(opts, ["disconnect", toTarget(opts), close]);
    super.disconnectSockets(opts, close);
  }

  override async fetchSockets(opts: BroadcastOptions): Promise<unknown[]> {
    const remote = this.collect(opts, ["fetchSockets", toTarget(opts)]);
    return (await Promise.all([super.fetchSockets(opts), remote])).flat() as unknown[];
  }

  override async sockets(rooms: Set<Room>): Promise<Set<SocketId>> {
    const remote = await this.collect<SocketId>({}, ["socketIds", toTarget({ rooms })]);
    return new Set([...(await super.sockets(rooms)), ...remote]);
  }

  /** Returns the rooms of all servers. */
  async allRooms(): Promise<Set<Room>> {
    return new Set([...this.rooms.keys(), ...(await this.collect<Room>({}, ["rooms"]))]);
  }

  override serverSideEmit(args: unknown[]): void {
    if (typeof args.at(-1) !== "function") return this.publish({}, ["serverSideEmit", args]);
    const ack = args.pop() as (error: unknown, responses: unknown[]) => void;
    this.request(["serverSideEmitWithAck", args]).then(
      ({ error, values }) => ack(error ?? null, values),
      (error) => ack(error, []),
    );
  }

  /** @internal Runs another server's command. The result of a request is a list. */
  execute(command: Command, sender: string): void | unknown[] | Promise<unknown[]> {
    switch (command[0]) {
      case "emit":
        return super.broadcast(eventPacket(command[2]), fromTarget(command[1]));
      case "emitWithAck": {
        const [, target, args, id] = command;
        const counts: number[] = [];
        const ack: Callback = (response) => {
          // JSON would turn undefined into null.
          const reply: Command = response === undefined ? ["ack", id] : ["ack", id, response];
          if (id) this.backplane.send(this.nsp.name, reply, sender);
        };
        super.broadcastWithAck(eventPacket(args), fromTarget(target), (n) => counts.push(n), ack);
        return counts;
      }
      case "ack":
        return this.ackRequests.get(command[1])?.(command[2]);
      case "join":
        return super.addSockets(fromTarget(command[1]), command[2]);
      case "leave":
        return super.delSockets(fromTarget(command[1]), command[2]);
      case "disconnect":
        return super.disconnectSockets(fromTarget(command[1]), command[2]);
      case "fetchSockets":
        return super.fetchSockets(fromTarget(command[1])).then((all) => all.map(describe));
      case "socketIds":
        return super.sockets(fromTarget(command[1]).rooms).then((ids) => [...ids]);
      case "rooms":
        return [...this.rooms.keys()];
      case "serverSideEmit":
        return this.nsp._onServerSideEmit(command[1] as [string]);
      case "serverSideEmitWithAck":
        return new Promise((resolve) => {
          const ack: Callback = (response) => resolve([response]);
          this.nsp._onServerSideEmit([...(command[1] as [string]), ack]);
        });
    }
  }

  private publish({ flags }: Partial<BroadcastOptions>, command: Command): void {
    this.backplane.catchUp();
    if (!flags?.local) this.backplane.send(this.nsp.name, command);
  }

  private request(command: Command, timeout?: number): Promise<Responses> {
    const request = this.backplane.request(this.nsp.name, command, timeout);
    this.requests.add(request);
    return request.finally(() => this.requests.delete(request));
  }

  private async collect<T>({ flags }: Partial<BroadcastOptions>, command: Command): Promise<T[]> {
    this.backplane.catchUp();
    if (flags?.local) return [];
    const { error, values } = await this.request(command, flags?.timeout);
    if (error) throw error;
    return values as T[];
  }
}
