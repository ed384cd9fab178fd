import type { IncomingMessage } from 'node:http';
import { hasBody } from './body.js';

// They match the target as sent, so that no decoding or cleaning of the path, here or behind a proxy, leads elsewhere.
const MONITORING = /^\/(?:health|metrics|(?:livez|readyz)(?:\/\w+)?)(?:\?|$)/;
const PAGE_FILE = /^\/(?:ui(?:\/(?:\w[\w.-]*)?)?)?(?:\?|$)/;

/** Whether a request asks for health or metrics. */
export function isMonitoring(request: IncomingMessage): boolean {
  return isRead(request) && MONITORING.test(request.url ?? '');
}

/** Whether a request asks for a static file of the web page. */
export function isPageFile(request: IncomingMessage): boolean {
  return isRead(request) && PAGE_FILE.test(request.url ?? '');
}

function isRead(request: IncomingMessage): boolean {
  return (request.method === 'GET' || request.method === 'HEAD') && !hasBody(request);
}
