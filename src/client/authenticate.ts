import { ConfetdError } from '../lib/index.js';

/** Credentials of an etcd user. */
export interface Login {
  readonly username: string;
  readonly password: string;
}

/**
 * Whether the server doesn't accept the token, or no longer does; a new login may help. The user is empty if
 * authentication was enabled after the login.
 */
export function isTokenRefused(error: unknown): boolean {
  return (
    error instanceof ConfetdError &&
    (error.code === 'unauthenticated' ||
      /invalid auth token|revision of auth store is old|user name is empty/.test(error.message))
  );
}

export function isAuthenticationOff(error: unknown): boolean {
  return error instanceof ConfetdError && /authentication is not enabled/.test(error.message);
}
