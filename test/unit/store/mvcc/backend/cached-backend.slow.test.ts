// The cache as a member has it: between a store and SQLite, whose other thread commits whenever it is ready.
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.ts';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { sqliteStateDeps, withRowCache } from '../../../../../src/main/adapters/sqlite-state.ts';
import type { Backend, BackendCopy } from '../../../../../src/store/mvcc/backend/backend.ts';
import type { Store } from '../../../../../src/store/mvcc/store.ts';
import { repeats } from '../../../../support/nightly.ts';
import { entry, openStore, put, query, remove } from '../harness.ts';
import { temporaryDirectory } from './databases.ts';

const key = fc.constantFrom('a', 'a\0', 'ab', 'b', 'c', 'd');
const end = fc.constantFrom('', '', '\0', 'b', 'd');
const change = fc.oneof(
  { weight: 3, arbitrary: fc.record({ put: key, value: fc.string({ maxLength: 3 }) }) },
  { weight: 1, arbitrary: fc.record({ remove: key, end }) },
);
const step = fc.oneof(
  { weight: 8, arbitrary: change },
  { weight: 12, arbitrary: fc.record({ read: key, end, limit: fc.nat(2) }) },
  { weight: 8, arbitrary: fc.record({ do: fc.constantFrom('flush', 'start a flush', 'yield', 'compact') }) },
  { weight: 1, arbitrary: fc.oneof(fc.record({ do: fc.constant('defrag') }), fc.record({ missed: change })) },
);

function apply(store: Store, what: typeof change extends fc.Arbitrary<infer Change> ? Change : never): void {
  if ('put' in what) put(store, what.put, what.value);
  else remove(store, what.remove, what.end);
}

test('a store with the cache reads as one without, also across compactions, defrag and snapshots', {
  timeout: 600_000,
}, async () => {
  const root = await temporaryDirectory();
  const plain = sqliteStateDeps(new NodeDisk());
  const cached = withRowCache(plain, new NodeClock());
  let databases = 0;
  const newPath = () => join(root, `${++databases}`);
  const receive = (copy: BackendCopy): Promise<Backend> =>
    cached.importBackend(newPath(), copy.chunks()).finally(() => copy.close());

  const property = fc.property(fc.array(step, { maxLength: 120, size: 'max' }), async (steps) => {
    let backend = await cached.openBackend(newPath());
    const [store, reference] = [openStore(backend), openStore(await plain.openBackend(newPath()))];
    try {
      for (const next of steps) {
        if ('read' in next) {
          const request = query(next.read, next.end, { limit: next.limit });
          expect(await store.range(request)).toEqual(await reference.range(request));
        } else if ('missed' in next) {
          apply(reference, next.missed);
          backend = await receive(await reference.copy());
          await store.restore(backend);
        } else if (!('do' in next)) for (const each of [store, reference]) apply(each, next);
        else if (next.do === 'flush') await store.flush();
        // A snapshot may make this flush fail.
        else if (next.do === 'start a flush') store.flush().catch(() => {});
        else if (next.do === 'yield') await setImmediate();
        else if (next.do === 'defrag')
          await store.replaceBackend(async () => (backend = await receive(await backend.copy())));
        else if (store.revision > store.compactedRevision)
          for (const each of [store, reference]) void entry(each, (txn) => txn.compact(each.revision));
      }
      await store.flush();
      expect(await store.range(query('', '\0'))).toEqual(await reference.range(query('', '\0')));
      expect(await store.hash(0)).toEqual(await reference.hash(0));
    } finally {
      await Promise.all([store.close(), reference.close()]);
    }
  });
  await fc.assert(property, { numRuns: repeats(60) });
});
