import type { IncomingHttpHeaders } from 'node:http';
import { type ByteString, ConfetdError } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import type { RequestBudget } from '../connection/request-budget.ts';
import { RequestBody } from './body.ts';
import type { HttpHandler, IncomingRequest, OutgoingResponse } from './messages.ts';
import { cleanPath, escapePath, parseTarget } from './request-target.ts';
import { json, NOT_FOUND, type Reply, send, text } from './response.ts';

export type Verb = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';

export interface HttpRequest {
  readonly verb: Verb;
  /** Normalized, and without percent-encoding. */
  readonly path: ByteString;
  /** As sent, without the question mark. */
  readonly query: string;
  readonly headers: IncomingHttpHeaders;
  /** Must be called synchronously when the request arrives. Rejects if the body is too long or incomplete. */
  readonly body: () => Promise<Buffer>;
  /** For routes that respond themselves. */
  readonly response: OutgoingResponse;
}

/** The handler of a path. */
export interface Route {
  /** With a '/' at the end, the route serves the directory and everything below; a single '/' only itself. */
  readonly path: string;
  /** Other verbs get status 405, with this list in the header Allow. GET includes HEAD. */
  readonly verbs: readonly Verb[];
  /** Must be set by routes that read the body. */
  readonly maxBodyBytes?: number;
  /** Returns the response, or undefined if the route responds itself. */
  readonly serve: (request: HttpRequest) => Promise<Reply | undefined>;
}

export interface RouterOptions {
  /** The limit for routes that don't read the body. */
  readonly maxBodyBytes: number;
  /** Needed if a route reads its body. */
  readonly requestBudget?: RequestBudget;
  readonly log: Log;
}

/** Serves the routes. Requests for which there is no route get the same responses as from etcd. */
export function httpRouter(routes: readonly Route[], options: RouterOptions): HttpHandler {
  const { maxBodyBytes, requestBudget, log } = options;
  const exact = new Map(routes.map((route) => [route.path, route]));
  const prefixRoutes = routes.filter(({ path }) => path.endsWith('/') && path !== '/');
  const findRoute = (path: string) =>
    exact.get(path) ?? prefixRoutes.find((route) => path.startsWith(route.path) || `${path}/` === route.path);

  return (request, response) => {
    response.on('error', () => {});
    const target = parseTarget(request.url ?? '/');
    const path = target && cleanPath(target.path);
    const route = path === undefined ? undefined : findRoute(path);
    const body = new RequestBody(request, response, route?.maxBodyBytes ?? maxBodyBytes, requestBudget);
    if (route?.maxBodyBytes === undefined && body.rejectIfTooLong()) return;
    if (target === undefined || path === undefined) {
      send(response, { ...text(400, '400 Bad Request'), headers: { Connection: 'close' } });
    } else if (path !== target.path) {
      redirect(request, response, path, target.query);
    } else if (route === undefined) {
      send(response, NOT_FOUND);
    } else if (!allowsVerb(route, request.method)) {
      send(response, { ...text(405, 'Method Not Allowed\n'), headers: { Allow: route.verbs.join(',') } });
    } else {
      const { method, headers } = request;
      const { query } = target;
      route.serve({ verb: method as Verb, path, query, headers, body: () => body.read(), response }).then(
        (reply) => reply && send(response, reply),
        (error: unknown) => sendError(response, error, path, log),
      );
    }
    body.discard();
  };
}

/** HEAD is served wherever GET is, as HTTP requires. */
function allowsVerb({ verbs }: Route, verb = ''): boolean {
  return (verbs as readonly string[]).includes(verb === 'HEAD' ? 'GET' : verb);
}

function redirect(request: IncomingRequest, response: OutgoingResponse, path: string, query: string): void {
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

function sendError(response: OutgoingResponse, error: unknown, path: string, log: Log): void {
  if (error instanceof ConfetdError && error.code === 'unavailable') {
    send(response, json(503, { error: error.message }));
    return;
  }
  log.error({ err: error, path }, 'unexpected error in an HTTP request');
  send(response, json(500, { error: "internal error; see the daemon's log for details" }));
}
