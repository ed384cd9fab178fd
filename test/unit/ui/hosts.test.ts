import { describe, expect, test } from 'vitest';
import type { HostReport, ProblemFile } from '../../../src/fleet/report.js';
import { columnsOf, countsOf, rowsOf } from '../../../src/ui/model/grid.js';
import { revisionOf, viewOf } from '../../../src/ui/model/host.js';
import { adviceFor, few, headingOf, problemsOf, withoutExplained } from '../../../src/ui/model/problems.js';
import { reachOf } from '../../../src/ui/model/reach.js';
import { ago, clockTime } from '../../../src/ui/model/time.js';

const host = (
  name: string,
  files: readonly string[],
  troubled: readonly ProblemFile[] = [],
  more: object = {},
) =>
  viewOf({
    name,
    isAlive: true,
    files,
    report: {
      revision: 7,
      total: files.length,
      subtrees: [''],
      files: troubled,
      troubled: troubled.length,
      waiting: [],
      pending: 0,
      errors: [],
    },
    ...more,
  });
const failed = (dest: string, reason = 'broken') => ({
  dest,
  state: 'failed' as const,
  revision: 3,
  reason,
  subtrees: [''],
});
const edited = (dest: string) => ({
  ...failed(dest, 'edited by hand, and left unchanged'),
  state: 'held' as const,
});

const change = (key: string, revision: number) =>
  ({ key, revision, kind: 'put', value: '', previous: '', at: 0, author: '' }) as const;

const headingFor = (...views: ReturnType<typeof host>[]) => headingOf(views, problemsOf(views));

test.each([
  ['All 3 files are in sync on 2 hosts', [host('a', ['/x', '/y']), host('b', ['/x'])]],
  ['The file is in sync on a', [host('a', ['/x'])]],
  ['No files yet', [host('a', [])]],
  ['1 file failed on b', [host('a', ['/x']), host('b', ['/x'], [failed('/x')])]],
  [
    '2 files failed on 2 hosts, 1 was edited by hand on a',
    [host('a', ['/x', '/y'], [failed('/x'), edited('/y')]), host('b', ['/x', '/y'], [failed('/y')])],
  ],
  ['Host b is silent', [host('a', ['/x']), host('b', ['/x'], [], { isAlive: false })]],
])('the heading is the answer: %s', (heading, views) => {
  expect(headingFor(...views)).toBe(heading);
});

test('files aren’t in sync while a host has its turn, although no report says so yet', () => {
  expect(headingOf([host('a', ['/x'])], [], true)).toBe('A change is being applied on a');
});

test('what to do depends on whether other hosts have the problem', () => {
  const reason = 'Config check failed: exit 1: no such file\nsecond line';
  const [one] = problemsOf([host('a', ['/x']), host('b', ['/x'], [failed('/x', reason)])]);
  if (one === undefined) throw new Error('no problem');
  expect(one).toMatchObject({
    step: 'Config check failed: exit 1',
    output: 'no such file\nsecond line',
    others: ['a'],
  });
  expect(adviceFor(one)).toContain('1 other host takes this change, so look for what b lacks.');
  const [all] = problemsOf(['a', 'b'].map((name) => host(name, ['/x'], [failed('/x', reason)])));
  expect(all && adviceFor(all)).toContain('No host takes this change');
});

test('files that fail alike are one problem although nginx prints its time and process ID', () => {
  const files = [
    failed('/x', '04:36:46 [emerg] 47#47: bad /x'),
    failed('/y', '04:36:47 [emerg] 48#48: bad /y'),
  ];
  expect(problemsOf([host('a', ['/x', '/y'], files)])).toMatchObject([{ dests: ['/x', '/y'] }]);
});

describe('a rollout that was halted', () => {
  const held = (dest: string) => ({
    ...failed(dest, 'the rollout was halted at c; `confetctl rollout resume web` continues it'),
    state: 'held' as const,
  });
  const views = [
    host('a', ['/x']),
    host('b', ['/x']),
    host('c', ['/x'], [failed('/x', 'refused')]),
    host('d', ['/x'], [held('/x')]),
    host('e', ['/x'], [held('/x')]),
  ];

  test('is one problem, which says who has the new file and who the previous one', () => {
    const problems = problemsOf(views);
    const [one, ...more] = withoutExplained(problems);
    expect(more).toEqual([]);
    expect(one).toMatchObject({ hosts: ['c'], others: ['a', 'b'], kept: ['d', 'e'] });
    expect(one && adviceFor(one)).toBe(
      'a and b have the new file; c, d and e have the previous one. Look for what c lacks, or undo the change.',
    );
    expect(headingOf(views, problems)).toBe('1 file failed on c and stopped the rollout');
  });

  test('at the first host has changed nothing', () => {
    const [one] = problemsOf(views.slice(2));
    expect(one && adviceFor(one)).toBe(
      'No host has the new file. Correct what the output names, or undo the change.',
    );
  });

  test('is still a problem of the hosts that keep their files, also if the host that failed is gone', () => {
    const [gone] = withoutExplained(problemsOf(views.filter(({ host: { name } }) => name !== 'c')));
    expect(gone).toMatchObject({ mark: 'held', hosts: ['d', 'e'] });
    expect(gone && adviceFor(gone)).toBe(
      'd and e keep the previous file. Undo or correct the change, or resume the rollout.',
    );
  });
});

test('hosts that are up to date show the same revision', () => {
  const changes = [change('/other', 9), change('/web/a', 5)];
  const at = (revision: number, isBehind = false) => {
    const view = host('a', ['/x']);
    const report = { ...view.host.report, revision, subtrees: ['/web'] } as HostReport;
    return revisionOf({ ...view, isBehind, host: { ...view.host, report } }, changes);
  };
  expect([at(4), at(5), at(40), at(3, true), at(8, true)]).toEqual([4, 9, 9, 3, 5]);
});

test('a host shows the revision of its oldest file that has failed or is held', () => {
  const changes = [change('/web/a', 7), change('/web/a', 2)];
  const at = (revision: number) => revisionOf(host('a', ['/x'], [{ ...failed('/x'), revision }]), changes);
  // Revision 0: there is no file yet.
  expect([at(3), at(1), at(0)]).toEqual([2, 1, 7]);
});

describe('the table', () => {
  test('has a column for each file, or for each folder if there are many', () => {
    const names = (files: readonly string[]) =>
      columnsOf([host('a', files)]).map(({ group, name }) => [group, name]);
    expect(names(['/etc/nginx/sites/a', '/etc/motd'])).toEqual([
      ['/etc', 'motd'],
      ['/etc/nginx', 'sites/a'],
    ]);
    const many = Array.from({ length: 20 }, (_, at) => `/etc/nginx/sites/${at}`);
    expect(names([...many, '/etc/motd'])).toEqual([
      ['/etc', 'motd'],
      ['/etc/nginx', 'sites/'],
    ]);
    const wide = Array.from({ length: 20 }, (_, at) => `/srv/${at}/conf/a`);
    const columns = columnsOf([host('a', wide, [failed('/srv/9/conf/a')])]);
    expect(columns).toHaveLength(8);
    expect(columns.map(({ name }) => name)).toContain('conf/a');
    expect(columns.some(({ group }) => group === '/srv/9')).toBe(true);
    expect(columns.flatMap(({ files }) => files).sort()).toEqual(wide.sort());
  });

  test('has one row for hosts that look alike, if there are many', () => {
    const views = Array.from({ length: 50 }, (_, at) =>
      host(`h${at}`, ['/x'], at === 7 ? [failed('/x')] : []),
    );
    const columns = columnsOf(views);
    expect(rowsOf(views, columns, false).map((row) => row.hosts.length)).toEqual([1, 49]);
    expect(rowsOf(views, columns, true)).toHaveLength(50);
    expect(countsOf(views)).toMatchObject({ ok: 49, bad: 1 });
  });
});

test('a change shows which hosts have taken it, and which have failed', () => {
  const refused = { ...failed('/x'), subtrees: ['/web'] };
  const views = [
    host('a', ['/x']),
    host('b', ['/x'], [refused]),
    // It has an earlier version of the file.
    host('c', ['/x'], [{ ...refused, state: 'held' }]),
    host('silent', ['/x'], [], { isAlive: false }),
  ];
  const resource = {
    dest: '/x',
    state: 'in_sync',
    appliedRevision: 7,
    lastError: '',
    waiting: '',
    cause: undefined,
  };
  const local = { resources: [{ ...resource, subtrees: ['/web'] }] };
  const reach = (key: string, revision: number) => reachOf({ key, revision }, local, views);
  expect(reach('/web/a', 4)).toEqual({ files: ['/x'], hosts: 3, done: 1, failed: ['b'] });
  expect(reach('/web/a', 3)).toEqual({ files: ['/x'], hosts: 3, done: 3, failed: [] });
  expect(reach('/other', 4).files).toEqual([]);
});

test('a list is shortened', () => {
  expect([few(['a']), few(['a', 'b']), few(['a', 'b', 'c', 'd', 'e'])]).toEqual([
    'a',
    'a and b',
    'a, b, c and 2 more',
  ]);
});

test('times are relative to the serving host, and clocks may differ', () => {
  const now = new Date(2026, 11, 23, 14, 36, 8).getTime();
  const before = (ms: number) => now - ms;
  expect([0, 40_000, 300_000, 7_200_000, 86_400_000].map((ms) => ago(before(ms), now))).toEqual([
    'just now',
    '40 s ago',
    '5 min ago',
    '2 h ago',
    '1 day ago',
  ]);
  expect([ago(now + 5_000, now), ago(now + 3_600_000, now)]).toEqual(['just now', 'at 15:36:08']);
  expect(clockTime(before(86_400_000), now)).toBe('Tue 14:36');
  expect(clockTime(new Date(2026, 10, 12, 10, 41).getTime(), now)).toBe('12 Nov 10:41');
  expect(clockTime(new Date(2025, 10, 12, 10, 41).getTime(), now)).toBe('12 Nov 2025');
});

describe('a host that waits for its turn', () => {
  const late = (name: string, pending = 1) => {
    const view = host(name, ['/a', '/b', '/db.conf', '/web.conf']);
    const waiting = [{ dest: '/web.conf', revision: 3, reason: 'waits for a slot in the rollout of web' }];
    return viewOf({ ...view.host, report: { ...view.host.report, waiting, pending } as HostReport });
  };

  test('has no tick at the files that it names, and no problem', () => {
    expect([...late('a').marks]).toEqual([['/web.conf', 'wait']]);
    expect(problemsOf([late('a')])).toEqual([]);
    expect(headingFor(late('a'))).toBe('A change is being applied on a');
  });

  test('counts the files that its report has no room for', () => {
    expect(countsOf([late('a', 3)])).toMatchObject({ ok: 1, wait: 3 });
  });

  test('shares a row with the others that do', () => {
    const views = Array.from({ length: 50 }, (_, at) => late(`h${at}`));
    expect(rowsOf(views, columnsOf(views), false)).toMatchObject([{ mark: 'wait' }]);
  });

  test('hasn’t taken the change, nor has one that hasn’t reported since', () => {
    const file = {
      dest: '/web.conf',
      state: '',
      appliedRevision: 0,
      lastError: '',
      waiting: '',
      cause: undefined,
    };
    const local = { resources: [{ ...file, subtrees: ['/web'] }] };
    const done = (revision: number) =>
      reachOf({ key: '/web/a', revision }, local, [late('a'), host('b', ['/web.conf'])]).done;
    expect([done(3), done(5), done(8)]).toEqual([2, 1, 0]);
  });
});

test('a change hasn’t failed if the file began to fail with a later one', () => {
  const cause = { key: '/web/bad', revision: 6, author: '', at: 0 };
  const views = [host('a', ['/x'], [{ ...failed('/x'), subtrees: ['/web'], cause }])];
  const failedOn = (key: string, revision: number) =>
    reachOf({ key, revision }, { resources: [] }, views).failed;
  expect([failedOn('/web/unused', 5), failedOn('/web/bad', 6)]).toEqual([[], ['a']]);
});
