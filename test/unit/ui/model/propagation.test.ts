import { expect, test } from 'vitest';
import { changePropagation } from '../../../../src/ui/model/propagation.js';
import { failed, host, waitingHost } from './support.js';

test('a change shows which hosts have applied it, and which have failed', () => {
  const failedFile = { ...failed('/x'), subtrees: ['/web'] };
  const views = [
    host('a', ['/x']),
    host('b', ['/x'], [failedFile]),
    // It has an earlier version of the file.
    host('c', ['/x'], [{ ...failedFile, state: 'blocked' }]),
    host('silent', ['/x'], [], { presence: 'offline' }),
  ];
  const resource = {
    dest: '/x',
    name: '',
    status: undefined,
    cause: undefined,
  };
  const local = { resources: [{ ...resource, subtrees: ['/web'] }] };
  const propagation = (key: string, revision: number) =>
    changePropagation({ keys: [key], revision }, local, views);
  expect(propagation('/web/a', 4)).toEqual({ files: ['/x'], hosts: 3, done: 1, failed: ['b'] });
  expect(propagation('/web/a', 3)).toEqual({ files: ['/x'], hosts: 3, done: 3, failed: [] });
  expect(propagation('/other', 4).files).toEqual([]);
});

test('a change hasn’t failed if the file began to fail with a later one', () => {
  const cause = { key: '/web/bad', revision: 6, deleted: false, at: 0 };
  const views = [host('a', ['/x'], [{ ...failed('/x'), subtrees: ['/web'], cause }])];
  const failedOn = (key: string, revision: number) =>
    changePropagation({ keys: [key], revision }, { resources: [] }, views).failed;
  expect([failedOn('/web/unused', 5), failedOn('/web/bad', 6)]).toEqual([[], ['a']]);
});

test('a host that waits for a rollout slot hasn’t applied the change, nor has one that hasn’t reported since', () => {
  const file = {
    dest: '/web.conf',
    name: '',
    status: undefined,
    cause: undefined,
  };
  const local = { resources: [{ ...file, subtrees: ['/web'] }] };
  const done = (revision: number) =>
    changePropagation({ keys: ['/web/a'], revision }, local, [waitingHost('a'), host('b', ['/web.conf'])])
      .done;
  expect([done(3), done(5), done(8)]).toEqual([2, 1, 0]);
});

test('a file has applied a change although another file of its host waits for a rollout slot', () => {
  const local = {
    resources: [{ dest: '/db.conf', name: '', status: undefined, cause: undefined, subtrees: ['/db'] }],
  };
  const done = (view: ReturnType<typeof host>) =>
    changePropagation({ keys: ['/db/a'], revision: 7 }, local, [view]).done;
  expect(done(waitingHost('a'))).toBe(1);
  // The file may be among the pending ones that the report leaves out.
  expect(done(waitingHost('a', 2))).toBe(0);
});
