import { expect, test } from 'vitest';
import { headline } from '../../../../src/ui/model/headline.ts';
import { failed, findingsIn, halted, host, viewOf, waitingHost } from './support.ts';

const failedHook = {
  name: 'notify#1',
  state: 'failed',
  reason: { code: 'HookFailed', message: 'exit 1' },
} as const;
const stopped = { dest: '/x', reason: { code: 'NotRunning', message: 'stopped', caveat: 'unconfirmed' } };
const invalid = { dest: '/x', reason: { code: 'ListInvalid', message: 'no key is valid', isError: true } };
const withEntry = (code: string, summary: string, severity: string) => {
  const reason = { code, summary, message: summary, severity };
  return host('a', ['/x'], [], {
    details: { problems: [{ dest: '', state: 'warning', subject: '', reason }] },
  });
};
const broken = { details: { errors: ['x.hbs:1:1: an open block'] } };
const counts = { failed: 300, blocked: 0, paused: 0, pending: 0 };

test.each([
  ['All 3 files are up to date on 2 hosts', [host('a', ['/x', '/y']), host('b', ['/x'])]],
  ['The file is up to date on a', [host('a', ['/x'])]],
  ['No files yet', [host('a', [])]],
  ['A change is being applied on a', [waitingHost('a')]],
  ['1 file failed on b', [host('a', ['/x']), host('b', ['/x'], [failed('/x')])]],
  ['1 file failed on c', [host('a', ['/x'], [halted('/x', 'c')]), host('c', ['/x'], [failed('/x')])]],
  ['1 hook failed on a', [host('a', ['/x'], [], { details: { hooks: [failedHook] } })]],
  ['The configuration has an error on a', [host('a', ['/x'], [], broken)]],
  ['1 file has a problem on a', [host('a', ['/x'], [], { details: { warnings: [invalid] } })]],
  ['The disk is full on a', [withEntry('MemberDiskFull', 'the disk is full', 'critical')]],
  [
    'The file is up to date on a, with warnings',
    [withEntry('BackupOverdue', 'a backup is overdue', 'warning')],
  ],
  ['Host b is offline', [host('a', ['/x']), host('b', ['/x'], [], { presence: 'offline' })]],
  [
    '2 problems on 3 hosts',
    [host('a', ['/x'], [failed('/x')], broken), host('b', ['/x'], [], broken), host('c', ['/x'], [], broken)],
  ],
  [
    'Problems on a',
    [host('a', ['/x'], [failed('/x')], { details: { counts, unlisted: { count: 299, state: 'failed' } } })],
  ],
  ['Problems on b', [viewOf({ ...host('b', ['/x'], [failed('/x')]), details: undefined })]],
  [
    'The file is up to date on a, but a service is stopped or unverified',
    [host('a', ['/x'], [], { details: { warnings: [stopped] } })],
  ],
  ['The file is up to date on a, with warnings', [host('a', ['/x'], [], { details: { skipped: ['/a'] } })]],
])('%s', (expected, views) => {
  expect(headline(views, findingsIn(views))).toBe(expected);
});

test("files aren't up to date while a host holds a rollout slot, although no report says so yet", () => {
  expect(headline([host('a', ['/x'])], findingsIn([]), true)).toBe('A change is being applied on a');
});
