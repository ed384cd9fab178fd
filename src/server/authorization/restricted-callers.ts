import { ConfetdError } from '../../lib/index.ts';
import type { Caller } from '../../store/auth/index.ts';

// A restricted caller is a local Unix account outside --admin-group. It is served only while authentication is enabled.

/**
 * A proxy sets this header on the requests of a restricted client. Only the member knows whether authentication is
 * enabled at the moment at which it serves them.
 */
export const REQUIRE_AUTHENTICATION = 'confetd-require-authentication';

const restrictions = new WeakMap<object, string>();

/** Marks a connection that may be served only while authentication is enabled. */
export function restrict(socket: object, message: string): void {
  restrictions.set(socket, message);
}

/**
 * Returns the message with which a request is denied unless authentication is enabled, or undefined if the request
 * isn't restricted. `header` is the value of its {@link REQUIRE_AUTHENTICATION} header.
 */
export function restrictionMessage(socket: object, header?: unknown): string | undefined {
  if (header === undefined) return restrictions.get(socket);
  return 'confetd: authentication is disabled, so the proxy serves only root, its own account and members of its --admin-group';
}

const exemptRequests = new WeakSet<object>();

/** Lifts the restriction for one request. A reverse proxy may send those of other clients on the same connection. */
export function exempt(request: object): void {
  exemptRequests.add(request);
}

/** Like {@link restrictionMessage}, for an HTTP request. */
export function requestRestriction(
  request: { readonly socket: object },
  header?: unknown,
): string | undefined {
  return header === undefined && exemptRequests.has(request)
    ? undefined
    : restrictionMessage(request.socket, header);
}

/**
 * Must be called before a request runs without authentication.
 * @throws `permission_denied` for a restricted caller.
 */
export function denyIfRestricted({ restriction }: Caller): void {
  if (restriction !== undefined) throw new ConfetdError('permission_denied', restriction);
}
