import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import type { ByteString } from '../../lib/index.js';
import type { HttpAnswer } from './answer.js';

export type Verb = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';

export interface HttpRequest {
  readonly verb: Verb;
  /** Clean and without percent-encoding. */
  readonly path: ByteString;
  /** As sent, without the question mark. */
  readonly query: string;
  readonly headers: IncomingHttpHeaders;
  /** Must be called in the turn in which the request arrived. Rejects if the body is too long or incomplete. */
  readonly body: () => Promise<Buffer>;
  /** For routes that respond themselves. */
  readonly response: ServerResponse;
}

/** What is served at a path. */
export interface Route {
  /** With a '/' at the end, the route serves the directory and everything below; a single '/' only itself. */
  readonly path: string;
  /** Other verbs get status 405, with this list in the header Allow. GET includes HEAD. */
  readonly verbs: readonly Verb[];
  /** For routes that read the body. */
  readonly maxBodyBytes?: number;
  /** Returns the response, or undefined if the route responds itself. */
  readonly serve: (request: HttpRequest) => Promise<HttpAnswer | undefined>;
}
