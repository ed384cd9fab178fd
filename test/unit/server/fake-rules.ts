import { type ByteString, prefixEnd } from '../../../src/lib/bytes.ts';
import { etcdError } from '../../../src/lib/etcd-errors.ts';
import {
  type Access,
  ANONYMOUS,
  type Authenticator,
  type AuthRules,
  type Credentials,
  type Principal,
} from '../../../src/store/auth/types.ts';

/**
 * Users whose token is their name, and who may access the keys that begin with one of their prefixes. Authentication is
 * off until there is a user.
 */
export class FakeRules implements AuthRules, Authenticator {
  revision = 0;
  readonly #prefixes = new Map<string, readonly string[]>();
  readonly #listeners = new Set<() => void>();
  /** If set, `identify` waits for it; otherwise it is synchronous. */
  delay: Promise<void> | undefined;

  get isEnabled(): boolean {
    return this.revision > 0;
  }

  /** `root` may do everything; without prefixes, a user may do nothing with keys. */
  set(user: string, prefixes: readonly string[] | undefined): void {
    if (prefixes === undefined) this.#prefixes.delete(user);
    else this.#prefixes.set(user, prefixes);
    this.revision++;
    for (const listener of this.#listeners) listener();
  }

  disable(): void {
    this.revision = 0;
    for (const listener of this.#listeners) listener();
  }

  identify({ token, certificate, login }: Credentials): Principal | Promise<Principal> {
    const user = login?.user ?? (token || certificate);
    const principal = { ...ANONYMOUS, user, certificate, authRevision: this.revision };
    if (user !== '' && !this.#prefixes.has(user)) throw etcdError('invalidAuthToken');
    return this.delay === undefined ? principal : this.delay.then(() => principal);
  }

  allows(user: string, accesses: readonly Access[]): boolean {
    const prefixes = this.#prefixes.get(user);
    if (prefixes === undefined) return false;
    const coversRange = (key: ByteString, end: ByteString) =>
      prefixes.some(
        (prefix) => key.startsWith(prefix) && (end === '' || (end !== '\0' && end <= prefixEnd(prefix))),
      );
    const covers = (access: Access): boolean => {
      if (!('next' in access)) return coversRange(access.key, access.end);
      for (let key = access.next(''); key !== undefined; key = access.next(`${key}\0`))
        if (!coversRange(key, '')) return false;
      return true;
    };
    return this.isRoot(user) || accesses.every(covers);
  }

  isRoot(user: string): boolean {
    return user === 'root' && this.#prefixes.has(user);
  }

  hasRole(user: string, role: string): boolean {
    return this.#prefixes.has(user) && user === role;
  }

  passwordTag(): string {
    return '';
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}
