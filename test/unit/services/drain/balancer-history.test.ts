import { expect, test } from 'vitest';
import { BalancerHistory } from '../../../../src/services/drain/balancer-history.ts';

function add(changes: BalancerHistory, revision: number, before: Buffer, role = 'main'): void {
  const files = [{ dest: `/${role}`, role, before, after: Buffer.alloc(0) }];
  changes.add({ files, revision, purpose: 'change', checkMs: 0 });
}

test('returns each file as it was before a revision, but no certificate', () => {
  const changes = new BalancerHistory();
  for (const revision of [3, 5, 7]) add(changes, revision, Buffer.from(`before ${revision}`));
  add(changes, 8, Buffer.from('key'), 'certificate');
  const texts = (since?: number) => changes.before(since).files.map(({ before }) => before?.toString());
  expect([texts(4), texts(7), texts(8), texts()]).toEqual([['before 5'], ['before 7'], [], []]);
});

test.each([
  [1, 37],
  [5 << 20, 97],
])('of 100 versions of %d bytes, the oldest that is kept is number %d', (bytes, oldest) => {
  const changes = new BalancerHistory();
  for (let revision = 1; revision <= 100; revision++)
    add(changes, revision, Buffer.alloc(bytes).fill(revision, 0, 1));
  expect(changes.before(1).files[0]?.before?.[0]).toBe(oldest);
});

test("doesn't keep the larger buffer that a file's content is a part of", () => {
  const changes = new BalancerHistory();
  add(changes, 1, Buffer.alloc(64 * 1024).subarray(0, 10));
  expect(changes.before(1).files[0]?.before?.buffer.byteLength).toBe(10);
});

test("a revision that has changed no file isn't attributed to the next change", () => {
  const changes = new BalancerHistory();
  changes.add({ files: [], purpose: 'change', checkMs: 0, since: 5, revision: 6 });
  expect([4, 5, 6, 7].filter((revision) => changes.causedBy(revision) !== undefined)).toEqual([5, 6]);
});
