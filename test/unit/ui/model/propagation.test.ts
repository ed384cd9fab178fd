import { expect, test } from 'vitest';
import { changePropagation, describePropagation } from '../../../../src/ui/model/propagation.ts';
import { reportedFile } from '../../../support/file-status.ts';
import { failed, host, waitingHost } from './support.ts';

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
    host('silent', ['/x'], [], { presence: 'offline', revision: 3 }),
  ];
  expect(changePropagation(change(4), ['/x'], views)).toEqual({
    hosts: 4,
    done: 1,
    failed: ['b'],
    findings: [],
  });
  expect(changePropagation(change(3), ['/x'], views)).toEqual({
    hosts: 4,
    done: 4,
    failed: [],
    findings: [],
  });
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
  ['LastServerRemoved', {}, true],
  ['ServedNameLost', {}, true],
  ['BackendDown', { isError: true }, true],
  ['NotIncluded', { caveat: 'unconfirmed' }, true],
  ['BackendDown', {}, false],
  ['KeysSkipped', {}, false],
  ['NotRunning', { caveat: 'unconfirmed', isExpected: true }, false],
])('the table of success decides whether the warning %s %j qualifies a change', (code, fields, isNamed) => {
  const warnings = [{ dest: '/x', reason: { code, message: '', ...fields } }];
  const views = [host('a', ['/x', '/y'], [], { details: { warnings } })];
  const counts = ['/x', '/y'].map((file) => changePropagation(change(7), [file], views).findings.length);
  expect(counts).toEqual([Number(isNamed), 0]);
});

test('a change is no success while its service has crashed, or its hook has failed', () => {
  const crashed = reportedFile('/x', 'failed', 'ServiceCrashed', '', { revision: 7 });
  const hook = { name: 'purge#1', state: 'failed', reason: { code: 'HookFailed', message: '' } } as const;
  const view = host('a', ['/x'], [crashed], { details: { hooks: [hook], hookCount: 1 } });
  const findings = (subtree: string) => {
    const resources = view.resources && {
      ...view.resources,
      hooks: [{ name: hook.name, subtrees: [subtree] }],
    };
    return changePropagation(change(7), ['/x'], [{ ...view, resources }]).findings.map(({ dest }) => dest);
  };
  expect([findings('/web'), findings('/db')]).toEqual([['/x', 'purge#1'], ['/x']]);
});

test.each([
  ['x.conf on 3 hosts', 3, 3],
  ['x.conf on 2 of 3 hosts', 3, 2],
  ['x.conf', 1, 1],
  ['not yet in x.conf', 1, 0],
  ['', 0, 0],
])('claims only what is known: %s', (text, hosts, done) => {
  expect(describePropagation({ hosts, done }, ['/etc/x.conf'])).toBe(text);
});

test("nothing is said about a change whose files aren't known", () => {
  expect(describePropagation(changePropagation(change(3), [], [host('a', ['/x'])]), [])).toBe('');
});

test("a stopped host hasn't applied a change that its running service lacks", () => {
  const stopped = (name: string, served: readonly string[]) => {
    const view = host(name, ['/x'], [], { presence: 'stopped' });
    const summary = view.host.summary && { ...view.host.summary, served };
    return { ...view, host: { ...view.host, summary } };
  };
  const views = [stopped('a', ['/web']), stopped('b', ['/db']), stopped('c', [])];
  expect([7, 8].map((revision) => changePropagation(change(revision), ['/x'], views))).toEqual([
    { hosts: 1, done: 1, failed: [], findings: [] },
    { hosts: 1, done: 0, failed: [], findings: [] },
  ]);
});
