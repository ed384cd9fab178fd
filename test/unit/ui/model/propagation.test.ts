import { expect, test } from 'vitest';
import { changePropagation, describePropagation } from '../../../../src/ui/model/propagation.js';
import { failed, host, waitingHost } from './support.js';

const failedAt = (revision: number) => ({
  ...failed('/x'),
  subtrees: ['/web'],
  cause: { key: '/web/bad', revision, deleted: false, at: 0 },
});
const change = (revision: number) => ({ keys: ['/web/a'], revision });

test('a change shows which hosts have applied it, and which have failed', () => {
  const views = [
    host('a', ['/x']),
    host('b', ['/x'], [failedAt(4)]),
    host('c', ['/x'], [{ ...failedAt(4), state: 'blocked' }]),
    host('silent', ['/x'], [], { presence: 'offline' }),
  ];
  expect(changePropagation(change(4), ['/x'], views)).toEqual({ hosts: 3, done: 1, failed: ['b'] });
  expect(changePropagation(change(3), ['/x'], views)).toEqual({ hosts: 3, done: 3, failed: [] });
});

test("a change hasn't failed if the file began to fail with another one", () => {
  const views = [host('a', ['/x'], [failedAt(6)])];
  expect([5, 6, 7].map((revision) => changePropagation(change(revision), [], views).failed)).toEqual([
    [],
    ['a'],
    [],
  ]);
});

test("a file that is in place, but whose reload has failed, hasn't applied a change", () => {
  const views = [host('a', ['/x'], [{ ...failedAt(6), revision: 7 }])];
  expect(changePropagation(change(7), ['/x'], views).done).toBe(0);
});

test("a host that waits for a rollout slot hasn't applied the change, nor has one that hasn't reported since", () => {
  const views = [waitingHost('a'), host('b', ['/web.conf'])];
  expect([3, 5, 8].map((revision) => changePropagation(change(revision), ['/web.conf'], views).done)).toEqual(
    [2, 1, 0],
  );
});

test('a file has applied a change although another file of its host waits for a rollout slot', () => {
  expect(changePropagation(change(7), ['/db.conf'], [waitingHost('a')]).done).toBe(1);
  // The file may be among the pending ones that the report leaves out.
  expect(changePropagation(change(7), ['/db.conf'], [waitingHost('a', 2)]).done).toBe(0);
});

test.each([
  ['x.conf on 3 hosts', 3, 3],
  ['x.conf on 2 of 3 hosts', 3, 2],
  ['x.conf', 1, 1],
  ['not yet in x.conf', 1, 0],
  ['', 0, 0],
])('claims only what is known: %s', (text, hosts, done) => {
  expect(describePropagation({ hosts, done, failed: [] }, ['/etc/x.conf'])).toBe(text);
});

test("nothing is said about a change whose files aren't known", () => {
  expect(describePropagation(changePropagation(change(3), [], [host('a', ['/x'])]), [])).toBe('');
});
