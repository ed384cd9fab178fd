import { hasBody } from './body.ts';
import type { IncomingRequest } from './messages.ts';

// These patterns match the raw request target, so that no decoding or normalization, here or behind a proxy, can make a
// matching request reach another path.
const MONITORING = /^\/(?:health|metrics|(?:livez|readyz)(?:\/\w+)?)(?:\?|$)/;
const PAGE_FILE = /^\/(?:ui(?:\/(?:\w[\w.-]*)?)?)?(?:\?|$)/;

/** Whether a request is for health or metrics. */
export function isMonitoring(request: IncomingRequest): boolean {
  return isRead(request) && MONITORING.test(request.url ?? '');
}

/** Whether a request is for a static file of the web page. */
export function isPageFile(request: IncomingRequest): boolean {
  return isRead(request) && PAGE_FILE.test(request.url ?? '');
}

function isRead(request: IncomingRequest): boolean {
  return (request.method === 'GET' || request.method === 'HEAD') && !hasBody(request);
}
