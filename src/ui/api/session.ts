import type { Permission as PermissionMessage } from '../../proto/generated/etcd_auth.js';
import type {
  AuthenticateResponse,
  AuthRoleGetResponse,
  AuthStatusResponse,
  AuthUserGetResponse,
} from '../../proto/generated/etcd_rpc.js';
import { fromBase64 } from '../model/bytes.js';
import { EVERYTHING, type Permission, READ_ONLY, type Rights, rightsFrom } from '../model/rights.js';
import { CallError, CODE, call, type Json, useToken } from './gateway.js';

export interface Session {
  /** Whether the cluster has users. */
  readonly isSecured: boolean;
  /** Undefined if nobody is signed in; empty for a certificate, whose name the browser doesn't tell the page. */
  readonly user: string | undefined;
  readonly rights: Rights;
  /** Somebody was signed in until now. */
  readonly hasEnded?: boolean;
  /** Why the host refuses this browser, if signing in wouldn't help. */
  readonly refusal?: CallError;
}

/** The browser forgets it when the tab is closed. */
const STORED = 'confetd';

interface Login {
  readonly user: string;
  readonly token: string;
}

function stored(): Login | undefined {
  const text = sessionStorage.getItem(STORED);
  return text === null ? undefined : (JSON.parse(text) as Login);
}

export function signOut(): void {
  sessionStorage.removeItem(STORED);
  useToken('');
}

/** Fails with a {@link CallError} if the password is wrong. */
export async function signIn(user: string, password: string): Promise<void> {
  const { token = '' } = await call<AuthenticateResponse>('/auth/authenticate', { name: user, password });
  sessionStorage.setItem(STORED, JSON.stringify({ user, token } satisfies Login));
}

/** Finds out who the page's requests come from, and what they may do. */
export async function currentSession(): Promise<Session> {
  const login = stored();
  const user = login?.user;
  useToken(login?.token ?? '');
  // Only root may ask this, or anybody while authentication is off.
  const auth = call<AuthStatusResponse>('/auth/status');
  auth.catch(() => {});
  try {
    await call('/maintenance/status');
  } catch (error) {
    if (!(error instanceof CallError) || error.code === CODE.unavailable) throw error;
    signOut();
    const signedOut = { isSecured: true, user: undefined, rights: rightsFrom([]) };
    // A missing or expired token has other codes.
    if (error.code === CODE.permissionDenied) return { ...signedOut, refusal: error };
    return { ...signedOut, hasEnded: login !== undefined };
  }
  try {
    const { enabled = false } = await auth;
    if (!enabled) return { isSecured: false, user: undefined, rights: READ_ONLY };
    return { isSecured: true, user: user ?? '', rights: EVERYTHING };
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    if (error.code === CODE.permissionDenied)
      return { isSecured: true, user: user ?? '', rights: await rightsOf(user) };
    // Without a majority of the members, nobody can change a key, but this member still shows what it knows.
    return { isSecured: user !== undefined, user, rights: READ_ONLY };
  }
}

async function rightsOf(user: string | undefined): Promise<Rights> {
  if (user === undefined) return rightsFrom([]);
  const { roles = [] } = await call<AuthUserGetResponse>('/auth/user/get', { name: user });
  const answers = await Promise.all(
    roles.map((role) => call<AuthRoleGetResponse>('/auth/role/get', { role })),
  );
  return rightsFrom(answers.flatMap(({ perm = [] }) => perm.map(permissionOf)));
}

function permissionOf({ permType = 'READ', key, range_end }: Json<PermissionMessage>): Permission {
  return {
    key: fromBase64(key),
    end: fromBase64(range_end),
    read: permType !== 'WRITE',
    write: permType !== 'READ',
  };
}
