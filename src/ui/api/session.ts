import { ALL_KEYS } from '../../lib/index.ts';
import type { Permission as PermissionMessage } from '../../proto/generated/etcd_auth.ts';
import type {
  AuthenticateResponse,
  AuthRoleGetResponse,
  AuthStatusResponse,
  AuthUserGetResponse,
  StatusResponse,
} from '../../proto/generated/etcd_rpc.ts';
import {
  type Access,
  accessFromPermissions,
  FULL_ACCESS,
  type Permission,
  READ_ONLY_ACCESS,
} from './access.ts';
import { fromBase64 } from './bytes.ts';
import { call, type GatewayJson, hasCode, RpcError, setAnonymousHeaders, setUser } from './gateway.ts';
import { readRange } from './kv.ts';
import { pageTokenHeader, verifyPageToken } from './page-token.ts';

export interface Session {
  readonly isAuthEnabled: boolean;
  /**
   * Undefined if nobody is signed in; '' for a client certificate, whose name the browser doesn't expose to the page.
   */
  readonly user: string | undefined;
  readonly access: Access;
  /** Why nothing can be changed, unless that is due to the user's roles. */
  readonly readOnlyReason?: 'needs link' | 'needs users' | 'no quorum';
  /** Whether a stored token has just been rejected. */
  readonly isExpired?: boolean;
  /** Set if the host denies access to this browser in a way that signing in wouldn't fix. */
  readonly deniedError?: RpcError;
}

/** The key of the user's token in sessionStorage, which the browser clears when the tab is closed. */
const STORAGE_KEY = 'confetd';

interface StoredToken {
  readonly user: string;
  readonly token: string;
}

function readStoredToken(): StoredToken | undefined {
  const text = sessionStorage.getItem(STORAGE_KEY);
  return text === null ? undefined : (JSON.parse(text) as StoredToken);
}

/** The author of what the page writes into the fleet's records. */
export function pageAuthor(): string {
  return readStoredToken()?.user ?? 'a user of the web page';
}

/** Removes the user's token from the browser, and returns it. */
export function forgetToken(): string {
  const token = readStoredToken()?.token ?? '';
  sessionStorage.removeItem(STORAGE_KEY);
  setUser(undefined);
  return token;
}

/** Asks the store to end a token. Returns false if the host or its cluster doesn't respond. */
export async function endToken(token: string): Promise<boolean> {
  const response = await fetch('/ui/sign-out', {
    method: 'POST',
    headers: { authorization: token },
    // The user may close the tab at once.
    keepalive: true,
    signal: AbortSignal.timeout(10_000),
  }).catch(() => undefined);
  return response !== undefined && ![502, 503, 504].includes(response.status);
}

/** @throws {RpcError} If the user name or the password is wrong. */
export async function signIn(user: string, password: string): Promise<void> {
  const { token = '' } = await call<AuthenticateResponse>('/auth/authenticate', { name: user, password });
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ user, token } satisfies StoredToken));
}

/** Determines as which user the page's requests are authenticated, and that user's permissions. */
export async function fetchSession(): Promise<Session> {
  const stored = readStoredToken();
  const user = stored?.user;
  setUser(stored);
  setAnonymousHeaders(pageTokenHeader());
  // While authentication is on, only root may call this method, except in etcd 3.7.
  const authStatus = call<AuthStatusResponse>('/auth/status');
  authStatus.catch(() => {});
  const pageToken = verifyPageToken();
  let status: GatewayJson<StatusResponse>;
  try {
    status = await call<StatusResponse>('/maintenance/status');
  } catch (error) {
    if (!(error instanceof RpcError) || error.code === 'unavailable') throw error;
    forgetToken();
    const signedOut = { isAuthEnabled: true, user: undefined, access: accessFromPermissions([]) };
    // A missing or expired token has other codes.
    if (error.code === 'permission_denied') return { ...signedOut, deniedError: error };
    return { ...signedOut, isExpired: stored !== undefined };
  }
  if (status.leader === undefined) return await sessionWithoutQuorum(user);
  try {
    const { enabled = false } = await authStatus;
    if (enabled) return { isAuthEnabled: true, user: user ?? '', access: await fetchAccess(user) };
    const state = await pageToken;
    if (state === 'valid') return { isAuthEnabled: false, user: undefined, access: FULL_ACCESS };
    const readOnlyReason = state === 'invalid' ? 'needs link' : 'needs users';
    return { isAuthEnabled: false, user: undefined, access: READ_ONLY_ACCESS, readOnlyReason };
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    if (error.code === 'permission_denied')
      return { isAuthEnabled: true, user: user ?? '', access: await fetchAccess(user) };
    return await sessionWithoutQuorum(user);
  }
}

/**
 * Without a quorum, roles can't be read and no key can be changed, but the member still serves its own state. A user who
 * may not read all keys gets only the status of the serving host.
 */
async function sessionWithoutQuorum(user: string | undefined): Promise<Session> {
  const readOnlyReason = 'no quorum';
  try {
    await readRange(ALL_KEYS, 1, true);
    return { isAuthEnabled: user !== undefined, user, access: READ_ONLY_ACCESS, readOnlyReason };
  } catch (error) {
    if (!hasCode(error, 'permission_denied')) throw error;
    return { isAuthEnabled: true, user: user ?? '', access: accessFromPermissions([]), readOnlyReason };
  }
}

async function fetchAccess(user: string | undefined): Promise<Access> {
  if (user === undefined) return accessFromPermissions([]);
  const { roles = [] } = await call<AuthUserGetResponse>('/auth/user/get', { name: user });
  if (roles.includes('root')) return FULL_ACCESS;
  const responses = await Promise.all(
    roles.map((role) => call<AuthRoleGetResponse>('/auth/role/get', { role })),
  );
  return accessFromPermissions(responses.flatMap(({ perm = [] }) => perm.map(toPermission)));
}

function toPermission({ permType = 'READ', key, range_end }: GatewayJson<PermissionMessage>): Permission {
  return {
    key: fromBase64(key),
    end: fromBase64(range_end),
    read: permType !== 'WRITE',
    write: permType !== 'READ',
  };
}
