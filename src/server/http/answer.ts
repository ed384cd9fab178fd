import type { ServerResponse } from 'node:http';
import { type GoJson, goJson } from '../../lib/text/index.js';

export interface HttpAnswer {
  readonly status: number;
  /** Undefined if there is no body. */
  readonly contentType?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string | Buffer;
}

export function json(status: number, body: GoJson): HttpAnswer {
  return { status, contentType: 'application/json', body: JSON.stringify(body) };
}

/** As Go's json.Encoder writes it. */
export function jsonLine(status: number, body: GoJson): HttpAnswer {
  return { status, contentType: 'application/json', body: `${goJson(body)}\n` };
}

export function text(status: number, body: string): HttpAnswer {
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
  { status, contentType, headers = {} }: Omit<HttpAnswer, 'body'>,
  bytes?: number,
): void {
  const list = [...presetHeaders(response)];
  for (const name in headers) list.push(name, headers[name] as string);
  if (contentType !== undefined) list.push('Content-Type', contentType);
  if (bytes !== undefined) list.push('Content-Length', String(bytes));
  response.writeHead(status, list);
}

/** Sends the response, unless it has already begun. */
export function send(response: ServerResponse, answer: HttpAnswer): void {
  if (response.headersSent || response.destroyed) return;
  // RFC 9110: a response with one of these statuses has no content.
  const isEmpty = answer.status === 204 || answer.status === 304;
  begin(response, answer, isEmpty ? undefined : Buffer.byteLength(answer.body));
  response.end(answer.body);
}
