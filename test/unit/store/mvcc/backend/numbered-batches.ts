import type { Backend, Write } from '../../../../../src/store/mvcc/backend/backend.ts';

/** The batch with a number, from 1 on. Every fourth is larger than SQLite's cache, and causes a checkpoint. */
export function batchOf(batch: number): Write[] {
  const largeBytes = batch % 4 === 0 ? 1_500_000 : 9_000;
  const rows = Array.from({ length: 100 }, (_, row): Write => {
    const value = row % 5 === 0 ? undefined : Buffer.alloc(row % 31 === 0 ? largeBytes : 200, batch);
    return { table: 'latest', key: `key-${(row * 7 + batch * 31) % 300}`, value };
  });
  return [...rows, { table: 'meta', key: 'batch', value: Buffer.from(`${batch}`) }];
}

/** The number of the newest batch in a database; 0 if it has none. */
export function lastBatchIn(backend: Backend): number {
  return Number(backend.get('meta', 'batch') ?? 0);
}
