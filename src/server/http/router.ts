import type { IncomingHttpHeaders, IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { ByteString } from '../../lib/index.js';
import { ConfetdError } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import type { RequestBudget } from '../listener/request-budget.js';
import { RequestBody } from './body.js';
import { cleanPath, escapePath, parseTarget } from './request-target.js';
import type { Reply } from './response.js';
import { json, NOT_FOUND, send, text } from './response.js';

export interface RouterOptions {
  /** For routes that don't read the body. */
  readonly maxBodyBytes: number;
  /** Needed if a route reads its body. */
  readonly requests?: RequestBudget;
  readonly log: Log;
}

/** The HTTP/1.1 handler. Requests for which there is no route get the same responses as from etcd. */
export function httpRouter(routes: readonly Route[], options: RouterOptions): RequestListener {
  const { maxBodyBytes, requests, log } = options;
  const exact = new Map(routes.map((route) => [route.path, route]));
  const below = routes.filter(({ path }) => path.endsWith('/') && path !== '/');
  const routeOf = (path: string) =>
    exact.get(path) ?? below.find((route) => path.startsWith(route.path) || `${path}/` === route.path);

  return (request, response) => {
    response.on('error', () => {});
    const target = parseTarget(request.url ?? '/');
    const path = target && cleanPath(target.path);
    const route = path === undefined ? undefined : routeOf(path);
    const body = new RequestBody(request, response, route?.maxBodyBytes ?? maxBodyBytes, requests);
    if (route?.maxBodyBytes === undefined && body.refuse()) return;
    if (target === undefined || path === undefined) {
      send(response, { ...text(400, '400 Bad Request'), headers: { Connection: 'close' } });
    } else if (path !== target.path) {
      redirect(request, response, path, target.query);
    } else if (route === undefined) {
      send(response, NOT_FOUND);
    } else if (!serves(route, request.method)) {
      send(response, { ...text(405, 'Method Not Allowed\n'), headers: { Allow: route.verbs.join(',') } });
    } else {
      const { method, headers } = request;
      const { query } = target;
      route.serve({ verb: method as Verb, path, query, headers, body: () => body.read(), response }).then(
        (answer) => answer && send(response, answer),
        (error: unknown) => fail(response, error, path, log),
      );
    }
    body.discard();
  };
}

/** HEAD is served wherever GET is, as HTTP requires. */
function serves({ verbs }: Route, verb = ''): boolean {
  return (verbs as readonly string[]).includes(verb === 'HEAD' ? 'GET' : verb);
}

function redirect(request: IncomingMessage, response: ServerResponse, path: string, query: string): void {
  const location = escapePath(path) + (query === '' ? '' : `?${query}`);
  const isRead = request.method === 'GET' || request.method === 'HEAD';
  send(response, {
    status: 301,
    headers: { Location: location },
    ...(isRead
      ? {
          contentType: 'text/html; charset=utf-8',
          body: `<a href="${escapeHtml(location)}">Moved Permanently</a>.\n\n`,
        }
      : { body: '' }),
  });
}

function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (char) => `&#${char.charCodeAt(0)};`);
}

function fail(response: ServerResponse, error: unknown, path: string, log: Log): void {
  if (error instanceof ConfetdError && error.code === 'unavailable') {
    send(response, json(503, { error: error.message }));
    return;
  }
  log.error({ err: error, path }, 'unexpected error in an HTTP request');
  send(response, json(500, { error: "internal error; see the daemon's log for details" }));
}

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
  readonly serve: (request: HttpRequest) => Promise<Reply | undefined>;
}
