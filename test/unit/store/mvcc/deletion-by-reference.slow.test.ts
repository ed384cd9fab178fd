import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runToCompletion, type Sliced } from '../../../../src/lib/sliced.ts';
import { TABLES, type Write } from '../../../../src/store/mvcc/backend/backend.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import type { WriteTxn } from '../../../../src/store/mvcc/write-txn.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { entry, openStore, put, query, Recorder, show, slicedEntry } from './harness.ts';

const ALL = { key: '', end: '\0', startRevision: 0, noPut: false, noDelete: false };
/** An entry that has deleted this value keeps no further one. */
const LARGE = Buffer.alloc(1024 * 1024);

/** A backend that commits a batch, and then reports it, only when it is told to. */
class SteppedBackend extends MemoryBackend {
  #next: (() => void) | undefined;
  #isStepped = true;

  override async write(writes: Iterable<Write>): Promise<void> {
    await this.#wait();
    await super.write(writes);
    await this.#wait();
  }

  async step(): Promise<void> {
    this.#next?.();
    await new Promise(setImmediate);
  }

  release(): void {
    this.#isStepped = false;
    this.#next?.();
  }

  #wait(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isStepped) this.#next = resolve;
      else resolve();
    });
  }
}

/** Every row of the history and of the keys, in both directions and by its key. */
function rowsOf({ tables }: Store): string[] {
  return TABLES.filter((table) => table !== 'meta').flatMap((table) => {
    const rows = tables.range(table, { start: '', end: undefined, limit: 1e6 });
    const middle = rows[rows.length >> 1]?.key ?? '';
    const before = tables.range(table, { start: '', end: middle, limit: 1e6, reverse: true });
    const after = tables.range(table, { start: middle, end: undefined, limit: 1e6 });
    const found = rows.map(({ key }) => ({ key, value: tables.get(table, key) }));
    return [...before, ...after, ...found].map(
      ({ key, value }) => `${table} ${key} ${value?.length} ${value?.toString('hex', 0, 200)}`,
    );
  });
}

test('deletions by reference give the same rows and events, before, during and after the commit', async () => {
  const key = fc.constantFrom('a', 'a\0', 'a\0\0', 'ab', 'b', 'ba', 'c', '\u00ff');
  const op = fc.oneof(
    {
      weight: 4,
      arbitrary: fc.record({
        put: key,
        value: fc.string({ maxLength: 3 }),
        lease: fc.constantFrom(0n, 5n, 6n),
      }),
    },
    { weight: 2, arbitrary: fc.record({ from: key, end: fc.constantFrom('', '\0', 'b', 'c') }) },
    { weight: 1, arbitrary: fc.record({ revoke: fc.constant(5n) }) },
    { weight: 1, arbitrary: fc.record({ read: key }) },
  );
  const entries = fc.array(fc.record({ ops: fc.array(op, { maxLength: 8 }), steps: fc.nat(4) }), {
    minLength: 3,
    maxLength: 6,
  });
  const property = fc.property(entries, async (entries) => {
    const backend = new SteppedBackend();
    const [whole, sliced] = [openStore(), openStore(backend, undefined, 3)];
    const sinks = [new Recorder(), new Recorder()] as const;
    whole.watch(ALL, sinks[0]);
    sliced.watch(ALL, sinks[1]);
    for (const { ops, steps } of entries) {
      const results: [string[], string[]] = [[], []];
      function* run(txn: WriteTxn, into: string[]): Sliced<void> {
        const { revision } = txn;
        txn.delete('0');
        for (const op of ops) {
          if ('put' in op) txn.put(op.put, Buffer.from(op.value), op.lease);
          else if ('from' in op) yield* txn.deleteRange(op.from, op.end, (kv) => into.push(show(kv)));
          else if ('revoke' in op) yield* txn.deleteLeaseKeys(op.revoke);
          else into.push(...(yield* txn.range(query(op.read, '\0', { revision }))).kvs.map(show));
        }
      }
      for (const store of [whole, sliced]) entry(store, (txn) => txn.put('0', LARGE, 0n));
      entry(whole, (txn) => runToCompletion(run(txn, results[0])));
      await slicedEntry(sliced, (txn) => run(txn, results[1]));
      expect(results[1]).toEqual(results[0]);
      for (let step = 0; step <= steps; step++) {
        if (step > 0) await backend.step();
        expect(rowsOf(sliced)).toEqual(rowsOf(whole));
      }
    }
    backend.release();
    await Promise.all([whole.flush(), sliced.flush(), sinks[1].has(sinks[0].batches.length)]);
    expect(rowsOf(openStore(backend))).toEqual(rowsOf(whole));
    const replayed = new Recorder();
    sliced.watch({ ...ALL, startRevision: 1 }, replayed);
    await replayed.has(sinks[0].batches.length);
    const [expected, actual, past] = [...sinks, replayed].map(({ batches }) =>
      batches
        .flatMap(({ events }) => events.filter(({ kv }) => kv.key !== '0'))
        .map((event) => [event.type, event.kv, event.expired, event.previous()]),
    );
    expect(actual).toEqual(expected);
    expect(past).toEqual(expected);
  });
  await fc.assert(property, { numRuns: 60 });
});

test('an entry that waits for the backend holds only the first of the values that it has deleted', async () => {
  const backend = new SteppedBackend();
  const store = openStore(backend);
  for (let at = 0; at < 20; at++) put(store, `k${at}`, 'x'.repeat(500_000));
  const flushed = store.flush();
  while (store.flushedIndex < store.applied.index) await backend.step();
  await flushed;
  await slicedEntry(store, (txn) => txn.deleteRange('k', 'l'));
  expect(store.pendingBytes).toBeLessThan(2_000_000);
  backend.release();
  await store.close();
});
