import type { Sliced } from '../../../lib/index.js';
import { byteStringToUtf8, ConfetdError, etcdError } from '../../../lib/index.js';
import { Permission_Type } from '../../../proto/generated/etcd_auth.js';
import type * as rpc from '../../../proto/generated/etcd_rpc.js';
import type { MemberAuthenticator, TokenLog } from '../../auth/index.js';
import { ANONYMOUS, getRole, ROOT, type UserChange } from '../../auth/index.js';
import { scanChunks } from '../../mvcc/index.js';
import type { AppliedAuthChange } from '../apply/apply.js';
import { revisionHeader } from '../apply/convert.js';
import type { RequestKind } from '../log/entry-codec.js';
import type { UserService } from '../member-service.js';
import type { Serving } from '../serving.js';

/** Names read in one step of a listing. */
const CHUNK_ROWS = 250;

/** What the role root permits, whatever permissions it was given. */
const EVERYTHING = { permType: Permission_Type.Readwrite, key: Buffer.alloc(0), rangeEnd: Buffer.from([0]) };

export interface UsersParts extends Serving {
  readonly authenticator: MemberAuthenticator;
}

/** Handles requests that concern users and roles. */
export class Users implements UserService {
  readonly #parts: UsersParts;

  constructor(parts: UsersParts) {
    this.#parts = parts;
  }

  async authenticate(
    { name, password }: rpc.AuthenticateRequest,
    address: string,
  ): Promise<rpc.AuthenticateResponse> {
    const { authenticator, loop } = this.#parts;
    const client = { user: name, address };
    await authenticator.rejectIfOverloaded(client, password);
    await loop.readIndex();
    const token = await authenticator.logIn(client, password);
    return this.#respond({ token });
  }

  async change(change: UserChange, author = ANONYMOUS) {
    const { proposer, log } = this.#parts;
    const kind: RequestKind = { $case: 'auth', value: { change: await this.#hashed(change) } };
    try {
      const { header } = await proposer.propose<AppliedAuthChange>(kind, author);
      return { header };
    } catch (error) {
      // The outcome of a change that has timed out is unknown.
      if (error instanceof ConfetdError && error.code !== 'unavailable') {
        const fields = { change: change.$case, by: author.user };
        log.warn(fields, `users and roles were not changed: ${reasonOf(error, change)}`);
      }
      throw error;
    }
  }

  async status(): Promise<rpc.AuthStatusResponse> {
    const { loop, auth } = this.#parts;
    await loop.readIndex();
    return this.#respond({ enabled: auth.isEnabled, authRevision: auth.revision });
  }

  async user(name: string): Promise<rpc.AuthUserGetResponse> {
    const { loop, auth } = this.#parts;
    await loop.readIndex();
    const user = auth.user(name);
    if (user === undefined) throw etcdError('userNotFound');
    return this.#respond({ roles: user.roles });
  }

  async role(name: string): Promise<rpc.AuthRoleGetResponse> {
    const { loop, store } = this.#parts;
    await loop.readIndex();
    const role = getRole(store, name);
    if (role === undefined) throw etcdError('roleNotFound');
    return this.#respond({ perm: name === ROOT ? [EVERYTHING] : role.keyPermission });
  }

  async users(): Promise<rpc.AuthUserListResponse> {
    return this.#respond({ users: await this.#names('users') });
  }

  async roles(): Promise<rpc.AuthRoleListResponse> {
    return this.#respond({ roles: await this.#names('roles') });
  }

  async #names(table: 'users' | 'roles'): Promise<string[]> {
    const { loop, store } = this.#parts;
    await loop.readIndex();
    return await store.withReadView(function* (view): Sliced<string[]> {
      const names: string[] = [];
      const range = { start: '', end: undefined, limit: CHUNK_ROWS, keysOnly: true };
      for (const { rows } of scanChunks(view.table(table), range)) {
        for (const { key } of rows) names.push(byteStringToUtf8(key));
        if (view.pace.consume(rows.length)) yield;
      }
      return names;
    });
  }

  /** Replaces a password by its hash, because the log must not contain passwords. */
  async #hashed(change: UserChange): Promise<UserChange> {
    const { passwords } = this.#parts.logins;
    if (change.$case === 'userAdd') {
      const { name, password, options, hashedPassword } = change.value;
      const hashes = options?.noPassword !== true && (password !== '' || hashedPassword === '');
      const hash = hashes ? await passwords.hash(name, password) : hashedPassword;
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
    const { headers, store } = this.#parts;
    return headers.complete({ header: revisionHeader(store.revision), ...fields });
  }
}

/** Clients get etcd's words, which are the same for two different mistakes and explain neither. */
function reasonOf({ message }: ConfetdError, { $case }: UserChange): string {
  if (message !== etcdError('invalidAuthManagement').message) return message;
  return $case === 'roleGrantPermission'
    ? 'the end of a range must come after its key'
    : 'root and its role must stay while authentication is enabled';
}

/** Passes tokens through the log, so that they are valid on all members. */
export function tokenLog({ loop, proposer }: Serving): TokenLog {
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
