import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { StoredLease } from '../../../../src/proto/generated/store.ts';
import { TABLES } from '../../../../src/store/mvcc/backend/backend.ts';
import { expireNode } from '../../../../src/store/v2/delete.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { put, query, remove } from '../mvcc/harness.ts';
import { type Options, V2Store } from './harness.ts';
import { V2Model } from './model.ts';

const ALL = { start: '', end: undefined, limit: 1_000 };

// Few names, so that files, directories and keys of v3 get in each other's way.
const path = fc.constantFrom('/', '/a', '/a/b', '/a/b/c', '/a/_h', '/a-', '/a-/b', '/b', '/b/a');
const key = fc.oneof(path, fc.constantFrom('x', '/a//b', '/a/', '/a/./b', '/b/..', '/b/a/'));
const value = fc.constantFrom('', '1', '2');

function rarely<T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> {
  return fc.option(arbitrary, { nil: undefined, freq: 3 });
}

const options = fc
  .record({
    value: rarely(value),
    dir: rarely(fc.constant(true)),
    recursive: rarely(fc.constant(true)),
    refresh: rarely(fc.constant(true)),
    prevExist: rarely(fc.boolean()),
    prevValue: rarely(fc.constantFrom('1', '2')),
    prevIndex: rarely(fc.integer({ min: 0, max: 20 })),
    ttl: rarely(fc.integer({ min: 0, max: 9 })),
  })
  .map(
    (all) => Object.fromEntries(Object.entries(all).filter(([, option]) => option !== undefined)) as Options,
  );

const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ do: fc.constantFrom('put', 'post', 'delete'), path, options }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('putKey'), key, value }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('deleteKeys'), key, end: key }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('expire'), which: fc.nat(5) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('reopen') }) },
);

type Step = typeof step extends fc.Arbitrary<infer S> ? S : never;

/** A store that is opened again from time to time. */
class Reopened {
  readonly #backend = new MemoryBackend();
  readonly #sliceRows: number | undefined;
  v2: V2Store;

  constructor(sliceRows?: number) {
    this.#sliceRows = sliceRows;
    this.v2 = this.#open();
  }

  #open(): V2Store {
    const sliceRows = this.#sliceRows;
    return new V2Store({ backend: this.#backend, ...(sliceRows === undefined ? {} : { sliceRows }) });
  }

  async reopen(): Promise<void> {
    await this.v2.store.flush();
    await this.v2.store.stopWithoutFlush();
    this.v2 = this.#open();
  }

  /** All rows, except those that say how far the state has been written. */
  async rows(): Promise<string[]> {
    await this.v2.store.flush();
    return TABLES.filter((table) => table !== 'meta').flatMap((table) =>
      this.#backend.range(table, ALL).map((row) => `${table} ${row.key} ${row.value.toString('latin1')}`),
    );
  }

  async run(step: Step): Promise<string> {
    const { v2 } = this;
    if ('options' in step) return await v2[step.do as 'put'](step.path, step.options);
    if (step.do === 'reopen') await this.reopen();
    if ('value' in step) put(v2.store, step.key, step.value);
    if ('end' in step) remove(v2.store, step.key, step.end);
    if ('which' in step) {
      const id = this.lease(step.which);
      if (id !== undefined) await v2.apply((context) => expireNode(context, id));
    }
    return '';
  }

  lease(which: number): bigint | undefined {
    const leases = this.v2.store.table('leases').range(ALL);
    const row = leases[which % leases.length];
    return row && StoredLease.decode(row.value).id;
  }
}

function runOnModel(model: V2Model, step: Step, lease: bigint | undefined): string {
  if ('options' in step) return model[step.do as 'put'](step.path, step.options);
  if ('value' in step) model.putKey(step.key, step.value);
  if ('end' in step) model.deleteKeys(step.key, step.end);
  if ('which' in step && lease !== undefined) model.expire(Number(BigInt.asUintN(48, lease)));
  return '';
}

test('random changes through both APIs match the model, in slices and after restarts', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 25 }), async (steps) => {
      const model = new V2Model();
      const plain = new Reopened();
      const sliced = new Reopened(1);
      for (const current of steps) {
        const expected = runOnModel(
          model,
          current,
          'which' in current ? plain.lease(current.which) : undefined,
        );
        if (current.do !== 'reopen') expect(await plain.run(current)).toBe(expected);
        expect(await sliced.run(current)).toBe(expected);
        for (const { v2 } of [plain, sliced]) {
          expect(v2.store.revision).toBe(model.revision);
          expect(await v2.get('/', true)).toBe(model.get('/'));
          if ('path' in current) expect(await v2.get(current.path, true)).toBe(model.get(current.path));
        }
        const { kvs } = await plain.v2.store.range(query('', '\0'));
        const pairs = kvs.map(
          (kv) => `${kv.key}=${kv.value.toString()} ${kv.createRevision}/${kv.modRevision}`,
        );
        expect(pairs).toEqual(model.pairs());
      }
      expect(await sliced.rows()).toEqual(await plain.rows());
    }),
    { numRuns: 60 },
  );
});
