import { METHODS } from 'node:http';
import { constants } from 'node:http2';
import type { Clock, Timer } from '../../lib/io/index.ts';
import type { HttpHandler } from '../http/messages.ts';
import { send, text } from '../http/response.ts';
import { Http2Request, Http2Response } from '../http2/http-messages.ts';
import type { RequestHeaders } from '../http2/request-headers.ts';
import type { InterceptStream } from '../http2/server.ts';
import type { Http2Stream } from '../http2/stream.ts';

interface HttpLimits {
  /** Time for the complete request. */
  readonly requestMs: number;
  readonly maxHeaderBytes: number;
  readonly maxConnections: number;
}

/** What Node.js accepts over HTTP/1.1. A proxy must not receive requests that it couldn't forward unchanged. */
const VALID_METHODS = new Set(METHODS.filter((method) => method !== 'CONNECT'));
const VALID_TARGET = /^\/[\x21-\x7e\x80-\xff]*$/;

/**
 * Takes the requests that aren't gRPC calls from HTTP/2 connections, and passes them to the handler of HTTP/1.1, with the
 * limits that Node.js enforces there.
 */
export function httpOverHttp2(serve: HttpHandler, limits: HttpLimits, clock: Clock): InterceptStream {
  let active = 0;
  return (stream) => {
    if (isGrpc(stream.headers)) return false;
    // Over HTTP/1.1, each request needs a connection, so the limit of connections also bounds the memory for responses.
    if (active >= limits.maxConnections) {
      stream.reset(constants.NGHTTP2_REFUSED_STREAM);
      return true;
    }
    active++;
    serveStream(stream, serve, limits, clock).once('close', () => active--);
    return true;
  };
}

/** A request with an origin is from a browser, and must pass the browser policy whatever its content type is. */
function isGrpc(headers: RequestHeaders): boolean {
  return (
    headers.get('content-type')?.startsWith('application/grpc') === true &&
    headers.get('origin') === undefined
  );
}

function serveStream(
  stream: Http2Stream,
  serve: HttpHandler,
  limits: HttpLimits,
  clock: Clock,
): Http2Response {
  const request = new Http2Request(stream);
  const response = new Http2Response(stream, request);
  const timer: Timer | undefined = stream.hasBody
    ? clock.schedule(limits.requestMs, () => stream.fail(constants.NGHTTP2_CANCEL))
    : undefined;
  response.on('error', () => {});
  response.on('close', () => timer?.cancel());
  let isStarted = false;
  const start = (): void => {
    if (isStarted || stream.isClosed || stream.isBackpressured()) return;
    isStarted = true;
    if (stream.headers.bytes > limits.maxHeaderBytes) {
      send(response, text(431, '431 Request Header Fields Too Large'));
    } else if (!VALID_METHODS.has(request.method) || !VALID_TARGET.test(request.url)) {
      send(response, text(400, '400 Bad Request'));
    } else {
      if (request.headers.expect === '100-continue') stream.sendContinue();
      serve(request, response);
    }
  };
  stream.setReceiver({
    onData(bytes) {
      if (stream.isRequestComplete) timer?.cancel();
      request.receive(bytes);
    },
    onReady: () => (isStarted ? response.onReady() : queueMicrotask(start)),
    onAbort: () => response.destroy(),
  });
  // The frames that arrived with the headers are read first: they may complete the request, or cancel it.
  setImmediate(start);
  return response;
}
