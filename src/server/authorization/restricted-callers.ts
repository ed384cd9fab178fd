import { ConfetdError } from '../../lib/index.js';
import type { Caller } from '../../store/auth/index.js';

/**
 * A proxy sets this header on the requests of a restricted client. Only the member knows whether authentication is
 * enabled at the moment at which it serves them.
 */
export const REQUIRE_AUTHENTICATION = 'confetd-require-authentication';

const refusals = new WeakMap<object, string>();

/** Marks a connection that may be served only while authentication is enabled. */
export function restrict(socket: object, refusal: string): void {
  refusals.set(socket, refusal);
}

/**
 * The message with which a request is refused unless authentication is enabled; undefined if it isn't restricted.
 * `header` is the request's {@link REQUIRE_AUTHENTICATION}.
 */
export function restrictionOf(socket: object, header?: unknown): string | undefined {
  if (header === undefined) return refusals.get(socket);
  return 'confetd: authentication is disabled, so the proxy serves only root and members of its --admin-group';
}

/** To be called before a request runs without authentication. Throws `permission_denied` for a restricted caller. */
export function denyIfRestricted({ restriction }: Caller): void {
  if (restriction !== undefined) throw new ConfetdError('permission_denied', restriction);
}
