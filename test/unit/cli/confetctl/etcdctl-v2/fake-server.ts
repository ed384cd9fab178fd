import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

/** Handles a request, which is summarized like `PUT /v2/keys/a?dir=true ttl=5`. */
export type RequestHandler = (request: string, response: ServerResponse, message: IncomingMessage) => void;

export interface FakeV2 {
  readonly url: string;
  /** All requests except those for the list of members. */
  readonly requests: readonly string[];
}

/** An HTTP server in this process that passes v2 requests to `handler`, until the test ends. */
export async function serveV2(handler: RequestHandler, members: object = { members: [] }): Promise<FakeV2> {
  const requests: string[] = [];
  const server = createServer((message, response) => {
    void text(message).then((body) => {
      const request = `${message.method} ${message.url} ${body}`.trimEnd();
      if (request === 'GET /v2/members') {
        response.end(JSON.stringify(members));
        return;
      }
      requests.push(request);
      handler(request, response, message);
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return { url: `http://127.0.0.1:${address.port}`, requests };
}

/** A response of the keys API for `/k`. */
export function event(action: string, fields: object = {}, prevNode?: object): string {
  const node = { key: '/k', createdIndex: 7, modifiedIndex: 7, ...fields };
  return `${JSON.stringify({ action, node, prevNode })}\n`;
}
