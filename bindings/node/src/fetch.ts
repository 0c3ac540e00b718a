// A `fetch` that sends each request to an instance of the service in its URL.
import type { AttachedNode } from "./cluster";
import { excluded, type PickOptions, type Service } from "./discovery";
import { attempt, GossipError } from "./errors";
import { Attempt, fetchError } from "./fetch-attempt";

export interface GossipRequestInit extends RequestInit {
  /** Selects the instances, as in `Service.pick`. */
  pick?: PickOptions;
}

export type GossipFetch = (
  input: string | URL | Request,
  init?: GossipRequestInit,
) => Promise<Response>;

/** A request that crashes its server must not reach every instance. */
const SENDS_MAX = 3;
const IDEMPOTENT = /^(GET|HEAD|OPTIONS|TRACE|PUT|DELETE|QUERY)$/i;

/**
 * Returns a `fetch` for URLs such as "http://orders/items". A request moves to another instance if
 * it cannot have been sent, or if it is idempotent and got no byte in reply.
 *
 * A URL with a port is an ordinary URL. So is one whose host is localhost or has a dot, unless a
 * service of that name has an endpoint.
 */
export function gossipFetch(node: AttachedNode): GossipFetch {
  return async (input, { pick = {}, ...init } = {}) => {
    const url = new URL(input instanceof Request ? input.url : input);
    const service = node.service(url.hostname);
    if (isOrdinary(url, service)) return fetch(input, init);
    const options = input instanceof Request ? await optionsOf(input, init) : init;
    return send(service, url, options, pick);
  };
}

function isOrdinary(url: URL, service: Service): boolean {
  if (url.port || !url.hostname) return true;
  if (!/^localhost$|[.:]/.test(url.hostname)) return false;
  return !attempt(() => service.endpoints(), "CLOSED", "INVALID_ARGUMENT")?.length;
}

/** A `Request` has its body only as a stream, so it is read into memory for the retries. */
async function optionsOf(input: Request, init: RequestInit): Promise<RequestInit> {
  const request = new Request(input, init);
  const { method, headers, redirect, signal, integrity, credentials } = request;
  const body = request.body && (await request.blob());
  return { ...init, method, headers, redirect, signal, integrity, credentials, body };
}

async function send(service: Service, url: URL, init: RequestInit, pick: PickOptions) {
  const upload = Upload.of(init.body);
  const canRepeat = IDEMPOTENT.test(init.method ?? "GET") && !upload;
  const exclude = excluded(pick.exclude);
  let failure: unknown;
  // The server may have closed an idle connection, or restarted one of its workers.
  let lastResort: string | undefined;
  for (let sends = 0; ;) {
    const endpoint = pickOr(service, { ...pick, exclude }, lastResort, failure);
    const target = resolve(url, endpoint);
    exclude.push(endpoint);
    if (!target) {
      [failure, lastResort] = [cannotServe(url, endpoint), undefined];
      continue;
    }
    const current = new Attempt();
    try {
      const isLost = canRepeat ? () => service.isLost(endpoint) : undefined;
      const body = upload ? upload.lend(current.whenSent()) : init.body;
      return await current.run(target, { ...init, body }, isLost);
    } catch (error) {
      const { isSent, hasReply, isAbandoned } = current;
      if (init.signal?.aborted) throw error;
      if (isSent && (!canRepeat || hasReply || ++sends === SENDS_MAX)) throw error;
      [failure, lastResort] = [error, isSent && !isAbandoned ? endpoint : undefined];
    }
  }
}

/** A body that can be read only once. */
class Upload {
  private constructor(private readonly chunks: AsyncIterable<Uint8Array>) {}

  static of(body: unknown): Upload | undefined {
    const isStream = Symbol.asyncIterator in Object(body);
    return isStream ? new Upload(body as AsyncIterable<Uint8Array>) : undefined;
  }

  /** `fetch` reads ahead while it connects, which would leave nothing for the next attempt. */
  async *lend(whenSent: Promise<void>): AsyncGenerator<Uint8Array> {
    await whenSent;
    yield* this.chunks;
  }
}

function pickOr(service: Service, pick: PickOptions, lastResort?: string, failure?: unknown) {
  try {
    return service.pick(pick);
  } catch (error) {
    if (!(error instanceof GossipError) || error.code === "INVALID_ARGUMENT") throw error;
    if (lastResort !== undefined) return lastResort;
    throw failure instanceof Error ? failure : fetchError(error);
  }
}

/** Replaces the service's name in a URL with an endpoint, if the endpoint can serve it. */
function resolve(url: URL, endpoint: string): string | undefined {
  const base = URL.parse(endpoint.includes("://") ? endpoint : `${url.protocol}//${endpoint}`);
  // An HTTPS request must never travel in plaintext.
  if (!base || (base.protocol !== "https:" && base.protocol !== url.protocol)) return undefined;
  return base.origin + base.pathname.replace(/\/$/, "") + url.pathname + url.search;
}

function cannotServe(url: URL, endpoint: string): TypeError {
  const problem = `the endpoint "${endpoint}" of the service "${url.hostname}" cannot serve`;
  const scheme = url.protocol.slice(0, -1);
  return fetchError(new Error(`${problem} an ${scheme} request; register an ${scheme}:// URL`));
}
