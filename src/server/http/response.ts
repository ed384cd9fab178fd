import type { ServerResponse } from 'node:http';
import type { Clock } from '../../lib/io/index.js';
import { type GoJson, goJson } from '../../lib/text/index.js';

export interface Reply {
  readonly status: number;
  /** Undefined if there is no body. */
  readonly contentType?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string | Buffer;
}

export function json(status: number, body: GoJson): Reply {
  return { status, contentType: 'application/json', body: JSON.stringify(body) };
}

/** As Go's json.Encoder writes it. */
export function jsonLine(status: number, body: GoJson): Reply {
  return { status, contentType: 'application/json', body: `${goJson(body)}\n` };
}

export function text(status: number, body: string): Reply {
  return { status, contentType: 'text/plain; charset=utf-8', body };
}

/** The response of Go's HTTP server, and so of etcd, to an unknown path. */
export const NOT_FOUND = text(404, '404 page not found\n');

const PRESET = Symbol('headers of the response, whoever begins it');

type Response = ServerResponse & { [PRESET]?: readonly string[] };

/** Adds names and values to the headers that {@link begin} sends. */
export function preset(response: Response, ...headers: readonly string[]): void {
  response[PRESET] = [...presetHeaders(response), ...headers];
}

/** The names and values from {@link preset}. */
export function presetHeaders(response: Response): readonly string[] {
  return response[PRESET] ?? [];
}

/** Sends the headers. Node needs much longer if `setHeader` has set any of them. */
export function begin(
  response: Response,
  { status, contentType, headers = {} }: Omit<Reply, 'body'>,
  bytes?: number,
): void {
  const list = [...presetHeaders(response)];
  for (const name in headers) list.push(name, headers[name] as string);
  if (contentType !== undefined) list.push('Content-Type', contentType);
  if (bytes !== undefined) list.push('Content-Length', String(bytes));
  response.writeHead(status, list);
}

/** Sends the response, unless it has already begun. */
export function send(response: ServerResponse, answer: Reply): void {
  if (response.headersSent || response.destroyed) return;
  // RFC 9110: a response with one of these statuses has no content.
  const isEmpty = answer.status === 204 || answer.status === 304;
  begin(response, answer, isEmpty ? undefined : Buffer.byteLength(answer.body));
  response.end(answer.body);
}

/** How long a client may take to receive what has been sent; then it is disconnected. */
const STALLED_MS = 60_000;

/**
 * Sends a body that is built piece by piece, as fast as the client receives it. If the client leaves, no more pieces
 * are built.
 */
export async function sendPieces(
  response: ServerResponse,
  answer: Omit<Reply, 'body'>,
  pieces: Iterator<string, void>,
  clock: Clock,
): Promise<void> {
  const first = pieces.next();
  let next = pieces.next();
  if (next.done === true) {
    send(response, { ...answer, body: first.value ?? '' });
    return;
  }
  if (response.destroyed) return;
  begin(response, answer);
  let accepts = response.write(first.value);
  for (; next.done !== true; next = pieces.next()) {
    await (accepts ? clock.yield() : receivedInTime(response, clock));
    if (response.destroyed) return;
    accepts = response.write(next.value);
  }
  response.end();
}

async function receivedInTime(response: ServerResponse, clock: Clock): Promise<void> {
  const timer = clock.schedule(STALLED_MS, () => response.destroy());
  await received(response);
  timer.cancel();
}

/** Resolves when the client has received enough, or has left. */
export function received(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      response.off('drain', done);
      response.off('close', done);
      resolve();
    };
    if (response.destroyed) {
      resolve();
      return;
    }
    response.on('drain', done);
    response.on('close', done);
  });
}
