import { isPageToken } from '../authorization/page-token.ts';
import { HttpCaller } from './caller.ts';
import { json, NOT_FOUND, type Reply, text } from './response.ts';
import type { HttpRequest, Route } from './router.ts';

export interface PageFile {
  readonly content: Buffer;
  readonly gzipped: Buffer;
  readonly etag: string;
}

/** The files of the web page, by their names. */
export type PageFiles = ReadonlyMap<string, PageFile>;

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
};

const HEADERS = {
  // Only the page's own files are loaded and run, whatever keys and the output of commands contain.
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  // After an update of confetd, the page must not be put together from files of two versions.
  'Cache-Control': 'no-cache',
  Vary: 'Accept-Encoding',
};

/**
 * The web page, at `/ui` and for browsers also at `/`. It contains no data: its script calls the API like any other
 * client.
 */
export function pageRoutes(files: () => Promise<PageFiles>, pageToken?: string): Route[] {
  const serveFile = async (name: string, { headers: requestHeaders }: HttpRequest): Promise<Reply> => {
    const file = (await files()).get(name);
    if (file === undefined) return NOT_FOUND;
    const headers = { ...HEADERS, ETag: file.etag };
    if (requestHeaders['if-none-match'] === file.etag) return { status: 304, headers, body: '' };
    const contentType = CONTENT_TYPES[name.replace(/^.*\./, '')] ?? '';
    if (!/\bgzip\b/.test(String(requestHeaders['accept-encoding'])))
      return { status: 200, contentType, headers, body: file.content };
    return {
      status: 200,
      contentType,
      headers: { ...headers, 'Content-Encoding': 'gzip' },
      body: file.gzipped,
    };
  };
  return [
    {
      path: '/ui/token',
      verbs: ['POST'],
      serve: async (request) => {
        if (pageToken === undefined) return json(200, { state: 'none' });
        return json(200, {
          state: isPageToken(pageToken, new HttpCaller(request).pageToken) ? 'valid' : 'invalid',
        });
      },
    },
    {
      path: '/ui/',
      verbs: ['GET'],
      serve: (request) => serveFile(request.path.slice('/ui/'.length) || 'index.html', request),
    },
    {
      path: '/',
      // Other programs get the same response as from etcd.
      verbs: ['GET', 'PUT', 'POST', 'DELETE'],
      serve: async (request) => (isBrowser(request) ? serveFile('index.html', request) : NOT_FOUND),
    },
  ];
}

/** For daemons without the web page: responds with a hint about where to find it. */
export function noPageRoutes(hint: () => string): Route[] {
  const serve = async (): Promise<Reply> => text(404, `${hint()}\n`);
  return [
    { path: '/ui', verbs: ['GET'], serve },
    { path: '/', verbs: ['GET'], serve: async (request) => (isBrowser(request) ? serve() : NOT_FOUND) },
  ];
}

function isBrowser({ verb, headers }: HttpRequest): boolean {
  return (verb === 'GET' || verb === 'HEAD') && headers.accept?.includes('text/html') === true;
}
