import { byteStringToUtf8, ConfetdError, etcdError, etcdMessage, type Sliced } from '../../../lib/index.ts';
import type { Log } from '../../../lib/io/index.ts';
import { Permission_Type } from '../../../proto/generated/etcd_auth.ts';
import type * as rpc from '../../../proto/generated/etcd_rpc.ts';
import {
  ANONYMOUS,
  type AuthProviders,
  type AuthState,
  getRole,
  type MemberAuthenticator,
  ROOT,
  type TokenReplicator,
  type UserChange,
} from '../../auth/index.ts';
import { type Store, scanChunks } from '../../mvcc/index.ts';
import type { AppliedAuthChange } from '../apply/apply.ts';
import { revisionHeader } from '../apply/convert.ts';
import type { Proposer } from '../consensus/proposer.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';
import type { ResponseHeaders } from '../consensus/response-headers.ts';
import type { RequestKind } from '../log/entry-codec.ts';

/** Names read in one step of a listing. */
const CHUNK_ROWS = 250;

/** The role root permits everything, whichever permissions it was granted. */
const ROOT_PERMISSION = {
  permType: Permission_Type.Readwrite,
  key: Buffer.alloc(0),
  rangeEnd: Buffer.from([0]),
};

export interface UsersDeps {
  readonly log: Log;
  readonly store: Store;
  readonly auth: Pick<AuthState, 'isEnabled' | 'revision' | 'user'>;
  readonly authenticator: MemberAuthenticator;
  readonly authProviders: Pick<AuthProviders, 'passwords'>;
  readonly loop: Pick<RaftLoop, 'readIndex'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly headers: Pick<ResponseHeaders, 'complete'>;
}

export type UserService = Pick<Users, keyof Users>;

/** Handles requests that concern users and roles. Reads are linearizable. */
export class Users {
  readonly #deps: UsersDeps;

  constructor(deps: UsersDeps) {
    this.#deps = deps;
  }

  /** Checks a password, which comes from this address, and returns a token. */
  async authenticate(
    { name, password }: rpc.AuthenticateRequest,
    address: string,
  ): Promise<rpc.AuthenticateResponse> {
    const { authenticator, loop } = this.#deps;
    const client = { user: name, address };
    await authenticator.rejectIfOverloaded(client, password);
    await loop.readIndex();
    const token = await authenticator.logIn(client, password);
    return this.#respond({ token });
  }

  /** Ends a token of this user on all members, unless it is a JWT. */
  async signOut(token: string, user: string): Promise<void> {
    if (this.#deps.auth.isEnabled) await this.#deps.authenticator.logOut(token, user);
  }

  async change(
    change: UserChange,
    principal = ANONYMOUS,
  ): Promise<{ header: rpc.ResponseHeader | undefined }> {
    const { proposer, log } = this.#deps;
    const kind: RequestKind = { $case: 'auth', value: { change: await this.#hashPassword(change) } };
    try {
      const { header } = await proposer.propose<AppliedAuthChange>(kind, principal);
      return { header };
    } catch (error) {
      // The outcome of a change that has timed out is unknown.
      if (error instanceof ConfetdError && error.code !== 'unavailable') {
        const fields = { change: change.$case, by: principal.user };
        log.warn(fields, `users and roles were not changed: ${explainError(error, change)}`);
      }
      throw error;
    }
  }

  async status(): Promise<rpc.AuthStatusResponse> {
    const { loop, auth } = this.#deps;
    await loop.readIndex();
    return this.#respond({ enabled: auth.isEnabled, authRevision: auth.revision });
  }

  async user(name: string): Promise<rpc.AuthUserGetResponse> {
    const { loop, auth } = this.#deps;
    await loop.readIndex();
    const user = auth.user(name);
    if (user === undefined) throw etcdError('userNotFound');
    return this.#respond({ roles: user.roles });
  }

  async role(name: string): Promise<rpc.AuthRoleGetResponse> {
    const { loop, store } = this.#deps;
    await loop.readIndex();
    const role = getRole(store, name);
    if (role === undefined) throw etcdError('roleNotFound');
    return this.#respond({ perm: name === ROOT ? [ROOT_PERMISSION] : role.keyPermission });
  }

  async users(): Promise<rpc.AuthUserListResponse> {
    return this.#respond({ users: await this.#listNames('users') });
  }

  async roles(): Promise<rpc.AuthRoleListResponse> {
    return this.#respond({ roles: await this.#listNames('roles') });
  }

  async #listNames(table: 'users' | 'roles'): Promise<string[]> {
    const { loop, store } = this.#deps;
    await loop.readIndex();
    return await store.withReadView(function* (view): Sliced<string[]> {
      const names: string[] = [];
      const range = { start: '', end: undefined, limit: CHUNK_ROWS, keysOnly: true };
      for (const { rows } of scanChunks(view.table(table), range)) {
        for (const { key } of rows) names.push(byteStringToUtf8(key));
        if (view.budget.consume(rows.length)) yield;
      }
      return names;
    });
  }

  /** Replaces a password by its hash, because the log must not contain passwords. */
  async #hashPassword(change: UserChange): Promise<UserChange> {
    const { passwords } = this.#deps.authProviders;
    if (change.$case === 'userAdd') {
      const { name, password, options, hashedPassword } = change.value;
      const needsHash = options?.noPassword !== true && (password !== '' || hashedPassword === '');
      const hash = needsHash ? await passwords.hash(name, password) : hashedPassword;
      return { $case: 'userAdd', value: { ...change.value, password: '', hashedPassword: hash } };
    }
    if (change.$case === 'userChangePassword') {
      const { name, password, hashedPassword } = change.value;
      const hash = password === '' ? hashedPassword : await passwords.hash(name, password);
      return { $case: 'userChangePassword', value: { name, password: '', hashedPassword: hash } };
    }
    if (change.$case === 'rootPassword')
      return { $case: 'rootPassword', value: await passwords.hash(ROOT, change.value) };
    return change;
  }

  #respond<T>(fields: T): T & { header: rpc.ResponseHeader } {
    const { headers, store } = this.#deps;
    return headers.complete({ header: revisionHeader(store.revision), ...fields });
  }
}

/**
 * Explains an error for the log. Clients get etcd's `invalid auth management`, which covers two different mistakes and
 * explains neither.
 */
function explainError({ message }: ConfetdError, { $case }: UserChange): string {
  if (message !== etcdMessage('invalidAuthManagement')) return message;
  return $case === 'roleGrantPermission'
    ? 'the end of a range must come after its key'
    : 'root and its role must stay while authentication is enabled';
}

export interface TokenReplicatorDeps {
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'readIndex'>;
  readonly proposer: Pick<Proposer, 'propose'>;
}

/** Replicates tokens through the raft log, so that they are valid on all members. */
export function createTokenReplicator({ loop, proposer }: TokenReplicatorDeps): TokenReplicator {
  return {
    get appliedIndex() {
      return loop.appliedIndex;
    },
    async grant(value) {
      const change = { $case: 'tokenGrant', value } as const;
      return (await proposer.propose<AppliedAuthChange>({ $case: 'auth', value: { change } })).index;
    },
    linearizable: () => loop.readIndex(),
  };
}
