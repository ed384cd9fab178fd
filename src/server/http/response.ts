import type { Clock } from '../../lib/io/index.ts';
import { type GoJson, goJson } from '../../lib/text/index.ts';
import type { OutgoingResponse } from './messages.ts';

/** A complete response, which {@link send} writes. */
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

/** JSON followed by a line feed, as Go's json.Encoder writes it. */
export function jsonLine(status: number, body: GoJson): Reply {
  return { status, contentType: 'application/json', body: `${goJson(body)}\n` };
}

export function text(status: number, body: string): Reply {
  return { status, contentType: 'text/plain; charset=utf-8', body };
}

/** The response of Go's HTTP server, and so of etcd, to an unknown path. */
export const NOT_FOUND = text(404, '404 page not found\n');

const PRESET = Symbol('preset headers');

type PresetResponse = OutgoingResponse & { [PRESET]?: readonly string[] };

/** Adds alternating names and values to the headers that {@link writeHead} will send. */
export function addPresetHeaders(response: PresetResponse, ...headers: readonly string[]): void {
  response[PRESET] = [...presetHeaders(response), ...headers];
}

/** The names and values from {@link addPresetHeaders}. */
export function presetHeaders(response: PresetResponse): readonly string[] {
  return response[PRESET] ?? [];
}

/** Sends the headers as one list, which is much faster in Node.js than calls of `setHeader`. */
export function writeHead(
  response: PresetResponse,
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
export function send(response: OutgoingResponse, reply: Reply): void {
  if (response.headersSent || response.destroyed) return;
  // RFC 9110: a response with one of these statuses has no content.
  const isEmpty = reply.status === 204 || reply.status === 304;
  writeHead(response, reply, isEmpty ? undefined : Buffer.byteLength(reply.body));
  response.end(reply.body);
}

/** A client that doesn't read what has been sent for this long is disconnected. */
const STALL_TIMEOUT_MS = 60_000;

/**
 * Sends a body that is generated in chunks, with backpressure. If the client disconnects, no more chunks are generated.
 */
export async function sendChunked(
  response: OutgoingResponse,
  reply: Omit<Reply, 'body'>,
  chunks: Iterator<string, void>,
  clock: Clock,
): Promise<void> {
  const first = chunks.next();
  let next = chunks.next();
  if (next.done === true) {
    send(response, { ...reply, body: first.value ?? '' });
    return;
  }
  if (response.destroyed) return;
  writeHead(response, reply);
  let canWrite = response.write(first.value);
  for (; next.done !== true; next = chunks.next()) {
    await (canWrite ? clock.yield() : drainOrDisconnect(response, clock));
    if (response.destroyed) return;
    canWrite = response.write(next.value);
  }
  response.end();
}

async function drainOrDisconnect(response: OutgoingResponse, clock: Clock): Promise<void> {
  const timer = clock.schedule(STALL_TIMEOUT_MS, () => response.destroy());
  await drained(response);
  timer.cancel();
}

/** Resolves when the response can be written to again, or the client has disconnected. */
export function drained(response: OutgoingResponse): Promise<void> {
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
