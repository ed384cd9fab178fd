import type { Sliced } from '../../lib/index.js';
import { AssertionError, etcdError } from '../../lib/index.js';
import type { User } from '../../proto/generated/etcd_auth.js';
import type { AuthChange } from '../../proto/generated/member.js';
import type { WriteTxn } from '../mvcc/index.js';
import { applyUserChange, ROOT } from './changes.js';
import { KeyPermissions } from './permissions.js';
import { type AuthTables, getRole, getUser, readEnabled, readRevision } from './rows.js';
import type { Logins } from './tokens.js';
import type { Access, AuthRules } from './types.js';

/** What a user's roles permit. */
interface Rights {
  readonly isRoot: boolean;
  readonly roles: readonly string[];
  readonly keys: KeyPermissions;
  readonly passwordTag: string;
}

/** Users, roles and permissions. They are replicated, and only log entries change them. */
export class AuthState implements AuthRules {
  readonly #tables: AuthTables;
  #enabled = false;
  #revision = 0;
  /** Rights by user, for as long as they are valid. */
  readonly #rights = new Map<string, Rights>();
  readonly #listeners = new Set<() => void>();
  readonly #logins: Logins;

  constructor(tables: AuthTables, logins: Logins) {
    this.#tables = tables;
    this.#logins = logins;
    this.load();
  }

  get isEnabled(): boolean {
    return this.#enabled;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Called when a snapshot has replaced the state. */
  restored(): void {
    this.load();
    this.#forgetLogins(undefined);
  }

  /** Must be called after {@link apply}, once its entry has ended. */
  load(): void {
    const enabled = readEnabled(this.#tables);
    const revision = readRevision(this.#tables);
    if (enabled === this.#enabled && revision === this.#revision) return;
    this.#enabled = enabled;
    this.#revision = revision;
    this.#rights.clear();
    for (const listener of this.#listeners) listener();
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  allows(user: string, accesses: readonly Access[]): boolean {
    const rights = this.#rightsOf(user);
    if (rights === undefined) return false;
    return rights.isRoot || accesses.every((access) => rights.keys.allows(access));
  }

  isRoot(user: string): boolean {
    return this.#rightsOf(user)?.isRoot === true;
  }

  hasRole(user: string, role: string): boolean {
    return this.#rightsOf(user)?.roles.includes(role) === true;
  }

  passwordTag(user: string): string {
    return this.#rightsOf(user)?.passwordTag ?? '';
  }

  user(name: string): User | undefined {
    return getUser(this.#tables, name);
  }

  /** Applies the change of the log entry with this index. Throws etcd's errors; then nothing has changed. */
  *apply(txn: WriteTxn, { change }: AuthChange, index: number): Sliced<void> {
    if (change === undefined) {
      throw new AssertionError('the log holds a change of users that this version does not know: upgrade it');
    }
    if (change.$case !== 'tokenGrant') {
      yield* applyUserChange(txn, change);
      if (change.$case === 'disable') this.#forgetLogins(undefined);
      if (change.$case === 'rootPassword') this.#forgetLogins(ROOT);
      if (change.$case === 'userDelete' || change.$case === 'userChangePassword')
        this.#forgetLogins(change.value.name);
      return;
    }
    const { user, tokenDigest, authRevision } = change.value;
    if (!this.#enabled) throw etcdError('authNotEnabled');
    // Otherwise the password may have been changed since it was checked.
    if (authRevision === this.#revision) this.#logins.tokens.add({ digest: tokenDigest, user, index });
  }

  #forgetLogins(user: string | undefined): void {
    this.#logins.tokens.invalidate(user);
    this.#logins.passwords.invalidate(user);
  }

  #rightsOf(name: string): Rights | undefined {
    const known = this.#rights.get(name);
    if (known !== undefined) return known;
    const user = this.user(name);
    if (user === undefined) return undefined;
    const { roles, password } = user;
    const permissions = roles.flatMap((role) => getRole(this.#tables, role)?.keyPermission ?? []);
    const rights: Rights = {
      isRoot: roles.includes(ROOT),
      roles,
      keys: new KeyPermissions(permissions),
      // The hash has another salt each time.
      passwordTag: password.toString('latin1'),
    };
    this.#rights.set(name, rights);
    return rights;
  }
}
