import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../../src/lib/node/random.ts';
import { runToCompletion } from '../../../../src/lib/sliced.ts';
import { Permission_Type } from '../../../../src/proto/generated/etcd_auth.ts';
import type { AuthChange } from '../../../../src/proto/generated/member.ts';
import { AuthState } from '../../../../src/store/auth/state.ts';
import type { AuthProviders } from '../../../../src/store/auth/tokens.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import { quickAuthProviders, quickHash } from '../../../support/auth-providers.ts';
import { entry, openStore } from '../mvcc/harness.ts';

type Change = NonNullable<AuthChange['change']>;

/** Users and roles in a store, changed as by log entries. */
export class Cluster {
  readonly store: Store = openStore();
  readonly authProviders: AuthProviders;
  readonly state: AuthState;

  constructor(authProviders: AuthProviders = quickAuthProviders(new NodeClock(), new NodeRandom())) {
    this.authProviders = authProviders;
    this.state = new AuthState(this.store, authProviders);
  }

  /** Returns the index of the entry. Throws what apply throws. */
  apply(change: Change): number {
    const index = this.store.applied.index + 1;
    let rejection: unknown;
    entry(this.store, (txn) => {
      try {
        runToCompletion(this.state.apply(txn, { change }, index));
      } catch (error) {
        rejection = error;
      }
    });
    this.state.load();
    if (rejection !== undefined) throw rejection;
    return index;
  }

  addUser(name: string, password = name, ...roles: readonly string[]): void {
    const hashedPassword = Buffer.from(quickHash(password)).toString('base64');
    const value = { name, password: '', options: undefined, hashedPassword };
    this.apply({ $case: 'userAdd', value });
    for (const role of roles) this.apply({ $case: 'userGrantRole', value: { user: name, role } });
  }

  addRole(
    name: string,
    key: string,
    rangeEnd = '',
    permType: Permission_Type = Permission_Type.Readwrite,
  ): void {
    this.apply({ $case: 'roleAdd', value: { name } });
    const perm = { permType, key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
    this.apply({ $case: 'roleGrantPermission', value: { name, perm } });
  }

  enable(): void {
    this.addUser('root', 'root', 'root');
    this.apply({ $case: 'enable', value: {} });
  }
}
