import { AssertionError, etcdError, type Sliced } from '../../lib/index.ts';
import type { User } from '../../proto/generated/etcd_auth.ts';
import type { AuthChange } from '../../proto/generated/member.ts';
import type { WriteTxn } from '../mvcc/index.ts';
import { applyUserChange, ROOT } from './changes.ts';
import { KeyPermissions } from './permissions.ts';
import { type AuthTables, getRole, getUser, readEnabled, readRevision } from './rows.ts';
import type { AuthProviders } from './tokens.ts';
import type { Access, AuthRules } from './types.ts';

/** What a user's roles permit. */
interface UserPermissions {
  readonly isRoot: boolean;
  readonly roles: readonly string[];
  readonly keys: KeyPermissions;
  /** Changes whenever the user's password is set. */
  readonly passwordTag: string;
}

/** Users, roles and permissions. They are replicated, and only log entries change them. */
export class AuthState implements AuthRules {
  readonly #tables: AuthTables;
  #enabled = false;
  #revision = 0;
  /** Cache by user, valid for the current auth revision. */
  readonly #permissions = new Map<string, UserPermissions>();
  readonly #listeners = new Set<() => void>();
  readonly #authProviders: AuthProviders;

  constructor(tables: AuthTables, authProviders: AuthProviders) {
    this.#tables = tables;
    this.#authProviders = authProviders;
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
    this.#invalidateCredentials(undefined);
  }

  /** Reloads the cached state from the tables. Must be called after {@link apply}, once its transaction has ended. */
  load(): void {
    const enabled = readEnabled(this.#tables);
    const revision = readRevision(this.#tables);
    if (enabled === this.#enabled && revision === this.#revision) return;
    this.#enabled = enabled;
    this.#revision = revision;
    this.#permissions.clear();
    for (const listener of this.#listeners) listener();
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  allows(user: string, accesses: readonly Access[]): boolean {
    const granted = this.#userPermissions(user);
    if (granted === undefined) return false;
    return granted.isRoot || accesses.every((access) => granted.keys.allows(access));
  }

  isRoot(user: string): boolean {
    return this.#userPermissions(user)?.isRoot === true;
  }

  hasRole(user: string, role: string): boolean {
    return this.#userPermissions(user)?.roles.includes(role) === true;
  }

  passwordTag(user: string): string {
    return this.#userPermissions(user)?.passwordTag ?? '';
  }

  user(name: string): User | undefined {
    return getUser(this.#tables, name);
  }

  /** Applies the auth change in the log entry at `index`. If it is invalid, throws etcd's error and changes nothing. */
  *apply(txn: WriteTxn, { change }: AuthChange, index: number): Sliced<void> {
    if (change === undefined) {
      throw new AssertionError(
        'the log contains a change to users that this version does not know: upgrade it',
      );
    }
    if (change.$case !== 'tokenGrant') {
      yield* applyUserChange(txn, change);
      if (change.$case === 'disable') this.#invalidateCredentials(undefined);
      if (change.$case === 'rootPassword') this.#invalidateCredentials(ROOT);
      if (change.$case === 'userDelete' || change.$case === 'userChangePassword')
        this.#invalidateCredentials(change.value.name);
      return;
    }
    const { user, tokenDigest, authRevision } = change.value;
    if (!this.#enabled) throw etcdError('authNotEnabled');
    // A grant for another revision is a revocation, or the password may have changed since it was verified.
    if (authRevision === this.#revision) this.#authProviders.tokens.add({ digest: tokenDigest, user, index });
    else this.#authProviders.tokens.remove({ digest: tokenDigest, user });
  }

  #invalidateCredentials(user: string | undefined): void {
    this.#authProviders.tokens.invalidate(user);
    this.#authProviders.passwords.invalidate(user);
  }

  #userPermissions(name: string): UserPermissions | undefined {
    const cached = this.#permissions.get(name);
    if (cached !== undefined) return cached;
    const user = this.user(name);
    if (user === undefined) return undefined;
    const { roles, password } = user;
    const permissions = roles.flatMap((role) => getRole(this.#tables, role)?.keyPermission ?? []);
    const granted: UserPermissions = {
      isRoot: roles.includes(ROOT),
      roles,
      keys: new KeyPermissions(permissions),
      // Every hash has a new salt, so the tag changes even if the same password is set again.
      passwordTag: password.toString('latin1'),
    };
    this.#permissions.set(name, granted);
    return granted;
  }
}
