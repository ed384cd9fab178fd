import { describe, expect, test } from 'vitest';
import type { HostDetails } from '../../../../src/fleet/hosts/details.js';
import { hostBadge, hostsThatSkip } from '../../../../src/ui/model/host.js';
import {
  findProblems,
  findWarnings,
  problemAdvice,
  summarizeFleet,
  withoutHaltedRollouts,
} from '../../../../src/ui/model/problems.js';
import { reportedFile } from '../../../support/file-status.js';
import { failed, host, waitingHost } from './support.js';

const edited = (dest: string) => reportedFile(dest, 'blocked', 'Modified', 'any wording');

const headingFor = (...views: ReturnType<typeof host>[]) => summarizeFleet(views, findProblems(views));

test.each([
  ['All 3 files are up to date on 2 hosts', [host('a', ['/x', '/y']), host('b', ['/x'])]],
  ['The file is up to date on a', [host('a', ['/x'])]],
  ['No files yet', [host('a', [])]],
  ['1 file failed on b', [host('a', ['/x']), host('b', ['/x'], [failed('/x')])]],
  [
    '2 files failed on 2 hosts, 1 is blocked on a',
    [host('a', ['/x', '/y'], [failed('/x'), edited('/y')]), host('b', ['/x', '/y'], [failed('/y')])],
  ],
  ['Host b is offline', [host('a', ['/x']), host('b', ['/x'], [], { presence: 'offline' })]],
])('the heading summarizes all hosts: %s', (heading, views) => {
  expect(headingFor(...views)).toBe(heading);
});

test('a failed hook is a problem of its host, but not an error of the configuration', () => {
  const reason = { code: 'HookFailed', message: 'exit 1' } as const;
  const view = host('a', ['/x'], [], { details: { hooks: [{ name: 'notify#1', state: 'failed', reason }] } });
  expect([headingFor(view), hostBadge(view)]).toEqual(['A hook fails on a', 'failed']);
});

test('files aren’t up to date while a host holds a rollout slot, although no report says so yet', () => {
  expect(summarizeFleet([host('a', ['/x'])], [], true)).toBe('A change is being applied on a');
});

test('the advice depends on whether other hosts have the problem', () => {
  const reason = 'Config check failed: exit 1: no such file\nsecond line';
  const [problem] = findProblems([host('a', ['/x']), host('b', ['/x'], [failed('/x', reason)])]);
  if (problem === undefined) throw new Error('no problem');
  expect(problem).toMatchObject({
    reason: { code: 'CheckFailed', message: reason },
    updatedHosts: ['a'],
  });
  expect(problemAdvice(problem)).toContain(
    '1 other host has applied this change, so check what is different on b.',
  );
  const [all] = findProblems(['a', 'b'].map((name) => host(name, ['/x'], [failed('/x', reason)])));
  expect(all && problemAdvice(all)).toContain('No host has applied this change');
});

test('files that fail with the same error are one problem although nginx prints its time and process ID', () => {
  const files = [
    failed('/x', '04:36:46 [emerg] 47#47: bad /x'),
    failed('/y', '04:36:47 [emerg] 48#48: bad /y'),
  ];
  expect(findProblems([host('a', ['/x', '/y'], files)])).toMatchObject([{ dests: ['/x', '/y'] }]);
});

describe('a rollout that was halted', () => {
  const halted = (dest: string) => reportedFile(dest, 'blocked', 'RolloutHalted', 'any wording');
  const views = [
    host('a', ['/x']),
    host('b', ['/x']),
    host('c', ['/x'], [failed('/x', 'rejected')]),
    host('d', ['/x'], [halted('/x')]),
    host('e', ['/x'], [halted('/x')]),
  ];

  test('is one problem, which says who has the new file and who the previous one', () => {
    const problems = findProblems(views);
    const [problem, ...others] = withoutHaltedRollouts(problems);
    expect(others).toEqual([]);
    expect(problem).toMatchObject({ hosts: ['c'], updatedHosts: ['a', 'b'], blockedHosts: ['d', 'e'] });
    expect(problem && problemAdvice(problem)).toBe(
      'a and b have the new file; c, d and e have the previous one. Check what is different on c, or undo the change.',
    );
    expect(summarizeFleet(views, problems)).toBe('1 file failed on c and stopped the rollout');
  });

  test('is blamed only on the files that it blocks', () => {
    const all = [...views, host('f', ['/y'], [failed('/y')])];
    expect(summarizeFleet(all, findProblems(all))).toBe(
      '2 files failed on 2 hosts, and 1 of them stopped the rollout',
    );
  });

  test('at the first host has changed nothing', () => {
    const [problem] = findProblems(views.slice(2));
    expect(problem && problemAdvice(problem)).toBe(
      'No host has the new file. Fix the error in the output, or undo the change.',
    );
  });

  test('is still a problem of the hosts that keep their files, also if the host that failed is gone', () => {
    const [gone] = withoutHaltedRollouts(findProblems(views.filter(({ host: { name } }) => name !== 'c')));
    expect(gone).toMatchObject({ badge: 'blocked', hosts: ['d', 'e'] });
    expect(gone && problemAdvice(gone)).toBe(
      'd and e keep the previous file. Undo or correct the change, or resume the rollout.',
    );
  });
});

test('a host that waits for a rollout slot shows the reported files as waiting, and has no problem', () => {
  expect([...waitingHost('a').badges]).toEqual([['/web.conf', 'pending']]);
  expect(findProblems([waitingHost('a')])).toEqual([]);
  expect(headingFor(waitingHost('a'))).toBe('A change is being applied on a');
});

test('warnings qualify the heading, and are listed once for all hosts', () => {
  const withReport = (name: string, details: Partial<HostDetails>) => host(name, ['/x'], [], { details });
  const stopped = {
    warnings: [{ dest: '/x', reason: { code: 'NotRunning', caveat: 'unconfirmed', message: 'stopped' } }],
  } as const;
  const views = [withReport('a', stopped), withReport('b', stopped)];
  expect(headingFor(...views)).toBe(
    'All 2 files are up to date on 2 hosts, but a service is stopped or unverified',
  );
  expect(findWarnings(views)).toEqual([{ dest: '/x', message: 'stopped', hosts: ['a', 'b'] }]);

  const skipping = withReport('c', { skipped: ['/sites/a b/'] });
  expect(headingFor(skipping)).toBe('The file is up to date on c, with warnings');
  expect(findWarnings([skipping])).toMatchObject([{ message: expect.stringContaining('/sites/a b/') }]);
  expect(hostsThatSkip([...views, skipping], '/sites/a b/port')).toEqual(['c']);
});
