import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ConfetdError, messageOf } from '../../../../src/lib/errors.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { Permission_Type } from '../../../../src/proto/generated/etcd_auth.ts';
import { applyUserChange, type UserChange } from '../../../../src/store/auth/changes.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { openStore, slicedEntry } from '../mvcc/harness.ts';

const name = fc.constantFrom('', 'root', 'u', 'v');
const key = fc.constantFrom('', '\0', 'a', 'b').map((text) => Buffer.from(text));
const perm = fc.record({
  permType: fc.constantFrom(Permission_Type.Read, Permission_Type.Readwrite),
  key,
  rangeEnd: key,
});
const change: fc.Arbitrary<UserChange> = fc.oneof(
  fc.constantFrom<UserChange>({ $case: 'enable', value: {} }, { $case: 'disable', value: {} }),
  name.map((name) => ({
    $case: 'userAdd' as const,
    value: { name, password: '', hashedPassword: 'aGFzaA==', options: undefined },
  })),
  name.map((name) => ({ $case: 'userDelete' as const, value: { name } })),
  fc.record({ user: name, role: name }).map((value) => ({ $case: 'userGrantRole' as const, value })),
  fc.record({ name, role: name }).map((value) => ({ $case: 'userRevokeRole' as const, value })),
  name.map((name) => ({ $case: 'roleAdd' as const, value: { name } })),
  name.map((role) => ({ $case: 'roleDelete' as const, value: { role } })),
  fc.record({ name, perm }).map((value) => ({ $case: 'roleGrantPermission' as const, value })),
  fc
    .record({ role: name, key, rangeEnd: key })
    .map((value) => ({ $case: 'roleRevokePermission' as const, value })),
);

function contents(store: Store): unknown {
  return (['auth', 'users', 'roles'] as const).map((table) =>
    store
      .table(table)
      .range({ start: '', end: undefined, limit: 100 })
      .map(({ key, value }) => [key, value.toString('latin1')]),
  );
}

test('the same changes yield the same rows and errors in slices of any size, and a rejected change has no effect', async () => {
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 40 }), async (changes) => {
      const members = [1, 1_000].map((rows) => openStore(new MemoryBackend(), new NodeClock(), rows));
      for (const next of changes) {
        const results: unknown[] = [];
        for (const store of members) {
          const before = contents(store);
          let rejection = '';
          await slicedEntry(store, function* (txn) {
            try {
              yield* applyUserChange(txn, next);
            } catch (error) {
              if (!(error instanceof ConfetdError)) throw error;
              rejection = messageOf(error);
            }
          });
          if (rejection !== '') expect(contents(store)).toEqual(before);
          results.push([rejection, contents(store)]);
        }
        expect(results[0]).toEqual(results[1]);
      }
    }),
    { numRuns: 100 },
  );
});
