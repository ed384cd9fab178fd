import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { onTestFinished } from 'vitest';

/** One request and its response, as they went over the wire. */
export interface Exchange {
  /** `GET /v1/kv/app?recurse=true` */
  readonly request: string;
  /** Headers that the request must have. */
  readonly requestHeaders?: Readonly<Record<string, string>>;
  /** The JSON body that the request must have. */
  readonly requestBody?: unknown;
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  /** A response that JSON.stringify can't write. */
  readonly text?: string;
  /** Delays the response until this resolves, as in a blocking query. */
  readonly after?: Promise<void>;
  /** Whether it is replayed only once. */
  readonly isOnce?: boolean;
}

export interface ReplayServer {
  /** `127.0.0.1:PORT` */
  readonly node: string;
  /** Requests so far, as `METHOD /path`. */
  readonly requests: readonly string[];
  /** Replaces the recording. An exchange may be replayed any number of times, unless it says otherwise. */
  play(exchanges: readonly Exchange[]): void;
  /** Closes its connections, as a restart does. */
  disconnect(): void;
}

/** Starts a server that replays recorded responses. Any other request gets the status `otherwise`. */
export async function replayServer(exchanges: readonly Exchange[], otherwise = 501): Promise<ReplayServer> {
  let playing = exchanges;
  const requests: string[] = [];
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const line = `${request.method} ${request.url}`;
    requests.push(line);
    const text = (await request.toArray()).map(String).join('');
    const matches = (exchange: Exchange): boolean =>
      exchange.request === line &&
      Object.entries(exchange.requestHeaders ?? {}).every(
        ([name, value]) => request.headers[name] === value,
      ) &&
      (exchange.requestBody === undefined || text === JSON.stringify(exchange.requestBody));
    const found = playing.find(matches);
    if (found === undefined) {
      response.writeHead(otherwise).end(`not recorded: ${line} ${text}`);
      return;
    }
    if (found.isOnce) playing = playing.filter((exchange) => exchange !== found);
    await found.after;
    response.writeHead(found.status ?? 200, { ...found.headers });
    response.end(found.text ?? (found.body === undefined ? '' : JSON.stringify(found.body)));
  };
  const server = createServer((request, response) => void respond(request, response));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return {
    node: `127.0.0.1:${address.port}`,
    requests,
    disconnect: () => server.closeAllConnections(),
    play: (next) => {
      playing = next;
    },
  };
}
