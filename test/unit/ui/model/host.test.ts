import { expect, test } from 'vitest';
import { Problem, RenderStatusResponse, Status_State } from '../../../../src/proto/generated/render.ts';
import { countBadges, gridColumns, gridRows } from '../../../../src/ui/model/grid.ts';
import { headline } from '../../../../src/ui/model/headline.ts';
import { fileBadge, hostBadge, isChanging } from '../../../../src/ui/model/host.ts';
import { copiesOf } from '../../../../src/ui/model/places.ts';
import { findingsOf } from '../../../../src/ui/model/problems.ts';
import { failed, findingsIn, host, viewOf, viewsOf, waitingHost } from './support.ts';

test('a file is pending if its host says so', () => {
  const view = waitingHost('a');
  expect([view.isBehind, fileBadge(view, '/web.conf')]).toEqual([true, 'pending']);
});

test("a file isn't up to date just because the details leave it out", () => {
  expect([1, 2].map((pending) => fileBadge(waitingHost('a', pending), '/a'))).toEqual([
    'up_to_date',
    'unknown',
  ]);
});

test("a host whose details weren't read still has a problem, and hasn't applied the change", () => {
  const unread = viewOf({ ...host('c', ['/x'], [failed('/x')]), details: undefined });
  const views = [host('a', ['/x'], [failed('/x')]), host('b', ['/x'], [failed('/x')]), unread];
  expect(headline(views, findingsIn(views))).toBe('Problems on 3 hosts');
  expect(countBadges(views)).toMatchObject({ failed: 2, unknown: 1, up_to_date: 0 });
  expect(gridRows(views, gridColumns(views), true)[2]).toMatchObject({
    badge: 'failed',
    cells: [{ badge: 'unknown' }],
  });
});

test("a stopped host has no problems, and its files don't count", () => {
  const views = [host('a', ['/x']), host('b', ['/x'], [failed('/x')], { presence: 'stopped' })];
  expect(headline(views, findingsIn(views))).toBe('The file is up to date on a');
  expect(headline(views.slice(1), findingsIn([]))).toBe('All hosts are stopped');
  expect(countBadges(views)).toMatchObject({ up_to_date: 1, failed: 0, unknown: 0 });
});

test('the items of a for_each belong to the column of its pattern, also in another directory on each host', () => {
  const views = ['a', 'b', 'c'].map((name) =>
    host(
      name,
      [`/srv/${name}/main.conf`, `/srv/${name}/sites/{{name}}.conf`],
      name === 'b' ? [failed('/srv/b/sites/shop.conf')] : [],
    ),
  );
  const columns = gridColumns(views);
  expect(columns.map(({ name }) => name)).toEqual(['main.conf', 'sites/{{name}}.conf']);
  expect(gridRows(views, columns, true).map(({ cells }) => cells[1]?.badge)).toEqual([
    'up_to_date',
    'failed',
    'up_to_date',
  ]);
  expect([...copiesOf(['/srv/b/sites/shop.conf'], views)].sort()).toEqual(
    ['a', 'b', 'c'].map((name) => `/srv/${name}/sites/shop.conf`),
  );
});

test('many hosts with the same problem share a row', () => {
  const views = Array.from({ length: 50 }, (_, at) => host(`h${at}`, ['/x'], [failed('/x')]));
  expect(gridRows(views, gridColumns(views), false)).toHaveLength(1);
});

const modified = { code: 'Modified', message: 'edited', severity: 'warning', isError: true };
const diskFull = { code: 'MemberDiskFull', message: 'no space', severity: 'critical' };
const status = RenderStatusResponse.fromPartial({
  host: 'a',
  filesKnown: true,
  configErrors: ['broken'],
  resources: [{ dest: '/x', status: { state: Status_State.BLOCKED, reason: modified } }],
  problems: [
    { reason: diskFull, scope: 'member' },
    { subject: '/x', reason: modified },
    { reason: { code: 'ConfigInvalid', message: 'broken', severity: 'warning', isError: true } },
  ].map((problem) => Problem.fromPartial(problem)),
});

test('the status of the serving host replaces its report, and each entry of its list is shown once', () => {
  const views = viewsOf({ reports: [host('a', ['/x']), host('b', ['/x'])], status, ownName: 'a' });
  expect(views.map((view) => [hostBadge(view), fileBadge(view, '/x')])).toEqual([
    ['critical', 'blocked'],
    [undefined, 'up_to_date'],
  ]);
  const codes = findingsOf(
    views.flatMap(({ problems }) => problems),
    views,
  ).problems.map(({ occurrences }) => occurrences.map(({ reason }) => reason.code));
  expect(codes).toEqual([['MemberDiskFull'], ['ConfigInvalid'], ['Modified']]);
});

test('without a majority, no report counts, even for a user who sees only some files in the status', () => {
  const reported = [host('a', ['/x']), host('b', ['/x']), host('c', ['/x'], [failed('/x')])];
  const views = viewsOf({
    reports: reported,
    status: { ...status, hidden: 1 },
    ownName: 'a',
    areOutdated: true,
  });
  expect(views.map((view) => fileBadge(view, '/x'))).toEqual(['blocked', 'unknown', 'unknown']);
  expect(views.flatMap(({ problems }) => problems).every((one) => one.host === 'a')).toBe(true);
});

test("a file is unknown if its host doesn't say that it has it", () => {
  const view = host('a', ['/x', '/sites/{{name}}']);
  expect(['/x', '/sites/{{name}}', '/sites/a', '/y'].map((dest) => fileBadge(view, dest))).toEqual([
    'up_to_date',
    'up_to_date',
    'unknown',
    'unknown',
  ]);
});

test.each([
  [{ state: Status_State.PENDING }, true],
  [{ state: Status_State.FAILED, triesNewerChange: true }, true],
  [{ state: Status_State.FAILED }, false],
  [{ state: Status_State.UP_TO_DATE }, false],
])('a file or a hook with the status %o is about to change: %s', (status, expected) => {
  expect(isChanging(RenderStatusResponse.fromPartial({ resources: [{ status }] }))).toBe(expected);
  expect(isChanging(RenderStatusResponse.fromPartial({ hooks: [{ status }] }))).toBe(expected);
});
