// What the HTTP API needs of a request and a response. Node.js implements both for HTTP/1.1, and
// ../http2/http-messages.ts for HTTP/2, so routes and access rules exist only once.

import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';

/** A request, whose body is read as a stream. A body of unknown length has the header Transfer-Encoding. */
export interface IncomingRequest extends Readable {
  readonly method?: string | undefined;
  /** The target as sent, with its query. */
  readonly url?: string | undefined;
  readonly headers: IncomingHttpHeaders;
  /** Alternating names and values, as sent. */
  readonly rawHeaders: readonly string[];
  /** Identifies the client. It may carry other requests too, so only destroy the request or its response. */
  readonly socket: Socket;
  /** Whether the whole body has arrived. */
  readonly complete: boolean;
}

/** A response, whose body is written as a stream. Destroying it shows the client that it is incomplete. */
export interface OutgoingResponse extends Writable {
  readonly req: IncomingRequest;
  readonly statusCode: number;
  /** The reason phrase, which only HTTP/1.1 has. */
  statusMessage?: string | undefined;
  readonly headersSent: boolean;
  /**
   * Must precede the body. `headers` are alternating names and values. With `Connection: close`, the client has to
   * connect again for further requests.
   */
  writeHead(status: number, headers: string[]): unknown;
  /** Sends the headers without waiting for the body. */
  flushHeaders(): void;
}

export type HttpHandler = (request: IncomingRequest, response: OutgoingResponse) => void;
