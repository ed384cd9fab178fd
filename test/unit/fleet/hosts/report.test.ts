import { describe, expect, test } from 'vitest';
import { groupByCause } from '../../../../src/fleet/hosts/causes.ts';
import { detailsFingerprint, HostDetailsSchema, storedDetails } from '../../../../src/fleet/hosts/details.ts';
import { joinHosts } from '../../../../src/fleet/hosts/join.ts';
import { buildReport } from '../../../../src/fleet/hosts/report.ts';
import { mayReadElsewhere, sensitiveSubtrees } from '../../../../src/fleet/hosts/resources.ts';
import { IgnoredRecord, parseRecord } from '../../../../src/fleet/records/parse.ts';
import { type DeepPartial, RenderStatusResponse } from '../../../../src/proto/generated/render.ts';
import {
  blocked,
  failed,
  paused,
  pending,
  reportedFile,
  UNVERIFIED,
  upToDate,
} from '../../../support/file-status.ts';
import { fakeRecords } from '../../../support/fleet-records.ts';

const report = (status: DeepPartial<RenderStatusResponse>) =>
  buildReport(RenderStatusResponse.fromPartial({ filesKnown: true, changedRevision: 7, ...status }));
const many = <Item>(length: number, create: (index: number) => Item) =>
  Array.from({ length }, (_, index) => create(index));
const parse = (value: object) =>
  parseRecord(HostDetailsSchema, { key: 'k', value: JSON.stringify(value), modRevision: 9 });

test.each<[string, DeepPartial<RenderStatusResponse>]>([
  ['up_to_date', { resources: [{ status: upToDate({ warnings: [UNVERIFIED] }) }] }],
  ['pending', { filesKnown: false }],
  ['pending', { hooks: [{ status: pending() }] }],
  ['blocked', { resources: [{ status: paused() }, { status: blocked() }] }],
  ['failed', { hooks: [{ status: failed() }] }],
  ['failed', { configErrors: ['bad'] }],
])('a host is %s with %j', (state, status) => {
  expect(report(status).summary).toMatchObject({ state, revision: 7 });
});

test('a list without a valid key fails the host, and no other warnings displace it', () => {
  const warnings = [...many(9, () => UNVERIFIED), { code: 'ListInvalid', isError: true }];
  const { summary, details } = report({ resources: [{ status: upToDate({ warnings }) }] });
  expect(summary).toMatchObject({ state: 'failed', problems: 0 });
  expect(details.list[0]?.reason.code).toBe('ListInvalid');
});

test('no revision is reported that may be of another history', () => {
  expect(report({ sourceError: 'lost' }).summary).toMatchObject({ state: 'failed', revision: 0 });
  const status = blocked({ code: 'SourceChanged' }, { appliedRevision: 100 });
  expect(report({ resources: [{ status }] }).details.list).toMatchObject([{ revision: 0 }]);
});

test("the details name only the files that aren't up to date, and the change that wasn't applied", () => {
  const author = { user: 'alice', certificate: '', member: 'm1', isInternal: false };
  const cause = { keys: [{ key: '/web/b', revision: 7, changedBy: author, changedAt: 5 }] };
  const { details } = report({
    resources: [
      { dest: '/a', status: upToDate() },
      { dest: '/b', name: 'b', subtrees: ['/web'], status: failed('broken', { appliedRevision: 3 }), cause },
    ],
  });
  expect(details.list).toEqual([
    reportedFile('/b', 'failed', '', '', {
      reason: { code: 'CheckFailed', message: 'broken', isError: true },
      subtrees: ['/web'],
      cause: { key: '/web/b', revision: 7, deleted: false, author, at: 5 },
    }),
  ]);
  expect(parse(details)).toEqual(details);
});

test('a failure and an unverified file are listed although many others are paused or have warnings', () => {
  const warnings = [{ code: 'Nondeterministic' }];
  const { details, summary } = report({
    resources: [
      ...many(100, () => ({ status: paused('', { warnings }) })),
      { dest: '/last', status: failed('', { warnings: [UNVERIFIED] }) },
    ],
  });
  expect([details.list[0]?.dest, details.list.find(({ state }) => state === 'warning')?.dest]).toEqual([
    '/last',
    '/last',
  ]);
  expect([details.counts.paused, summary.problems, summary.warnings]).toEqual([100, 101, 101]);
});

const invalid = { code: 'ListInvalid', isError: true };
const withStatus = (count: number, status: ReturnType<typeof failed>) => many(count, () => ({ status }));

test.each<[string, string | undefined, DeepPartial<RenderStatusResponse>]>([
  ['21 failed files', 'failed', { resources: withStatus(21, failed()) }],
  [
    '20 failed and a pending file',
    'pending',
    { resources: [{ status: pending() }, ...withStatus(20, failed())] },
  ],
  ['10 failed and a paused hook', 'paused', { hooks: [{ status: paused() }, ...withStatus(10, failed())] }],
  [
    '21 paused files and 11 blocked hooks',
    'blocked',
    { resources: withStatus(21, paused()), hooks: withStatus(11, blocked()) },
  ],
  ['6 invalid lists', 'failed', { resources: withStatus(6, upToDate({ warnings: [invalid] })) }],
  [
    '5 invalid lists and 5 other warnings',
    undefined,
    { resources: withStatus(5, upToDate({ warnings: [UNVERIFIED, invalid] })) },
  ],
])('with %s, the most severe entry that the details leave out is %s', (_, state, status) => {
  expect(report(status).details.unlisted?.state).toBe(state);
});

test('the records have a limited size, and a host whose resources are truncated may read any key', () => {
  const message = `begin ${'x'.repeat(100_000)} end`;
  const { details, resources } = report({
    resources: many(2_000, (index) => ({ dest: `/${index}`, status: failed(message) })),
    declared: many(2_000, (index) => ({ dest: `/etc/${index}`, subtrees: [`/${index}`] })),
    sensitiveSubtrees: many(2_000, (index) => `/${index}`),
    configErrors: many(1_000, () => message),
  });
  expect(JSON.stringify(details).length).toBeLessThan(30_000);
  expect(details.list[0]?.reason.message).toMatch(/^begin x+\n…\nx+ end$/);
  expect(JSON.stringify(resources).length).toBeLessThan(40_000);
  expect(resources.sensitive).toEqual(['']);
  const secrets = many(2_000, (index) => `/app/db/${index}`);
  expect(report({ sensitiveSubtrees: secrets }).resources.sensitive).toEqual(['/app/db']);
  expect(mayReadElsewhere([{ ...fakeRecords({ name: 'b' }), resources }], 'a', '/other')).toBe(true);
});

test.each([
  ["[ALERT]    (4711) : config : [/h.cfg:7] : 'server a(1)' : invalid port '80003'", '(4711)', '(4712)'],
  ['2026/12/24 04:36:46 [emerg] 4711#4711: unknown directive "foo" in /n.conf:2', '4711#4711', '4712#4712'],
  ['Dec 24 04:36:46 web1 named[4711]: loading configuration: failure', 'named[4711]', 'named[4712]'],
])('the fingerprint ignores process IDs, but not other numbers: %s', (line, id, otherId) => {
  const fingerprintWith = (message: string) =>
    detailsFingerprint(report({ resources: [{ status: failed(message) }] }).details);
  const failure = `exit 1: \n${line}\nin servers[3] (17): weight (98)`;
  expect(fingerprintWith(failure.replace(id, otherId))).toBe(fingerprintWith(failure));
  for (const [number, other] of [
    ['[3]', '[4]'],
    ['(17)', '(18)'],
    ['(98)', '(99)'],
  ] as const)
    expect(fingerprintWith(failure.replace(number, other))).not.toBe(fingerprintWith(failure));
});

describe('the details of another host', () => {
  const { details } = report({ resources: [{ dest: '/a', status: failed('broken') }] });
  const [file] = details.list;

  test("may have fields and reasons that this version doesn't know", () => {
    const list = [{ ...file, reason: { code: 'Novel', message: 'new' } }];
    expect(parse({ ...details, added: 1, list })).toMatchObject({
      list: [{ reason: { code: 'Novel', message: 'new' } }],
    });
  });

  test.each([
    { counts: undefined },
    { list: [null] },
    { list: [{ ...file, state: 'unknown' }] },
    { list: [{ ...file, cause: { key: '/a' } }] },
  ])('are ignored with %j', (fields) => {
    expect(parse({ ...details, ...fields })).toBeInstanceOf(IgnoredRecord);
  });

  test.each([1e20, -1, 0.5])('keep a problem whose time is %d, without that time', (at) => {
    const cause = { key: '/a', revision: 1, deleted: false, at };
    expect(parse({ ...details, list: [{ ...file, cause }] })).toMatchObject({
      list: [{ cause: { key: '/a', at: 0 } }],
    });
  });
});

test('hosts have the same problem although nginx prints its time and process ID', () => {
  const hosts = ['04:36:46 [emerg] 47#47: bad', '04:36:47 [emerg] 812#812: bad', 'other'].map(
    (message, index) =>
      fakeRecords({
        name: `h${index}`,
        problemFiles: [reportedFile('/a', 'failed', 'CheckFailed', message)],
      }),
  );
  const causes = groupByCause(joinHosts({ reports: hosts }).problems);
  expect(causes.map(({ occurrences }) => occurrences.map(({ host }) => host))).toEqual([
    ['h0', 'h1'],
    ['h2'],
  ]);
});

test("a key that one host doesn't read may be read by a host with other resources or templates", () => {
  const local = fakeRecords({ name: 'a', files: ['/x'] });
  const mayRead = (other: Parameters<typeof mayReadElsewhere>[0][number]) =>
    mayReadElsewhere([local, other], 'a', '/web/typo');
  expect([
    mayRead(fakeRecords({ name: 'b', files: ['/x'] })),
    mayRead(fakeRecords({ name: 'b', files: ['/y'], subtrees: ['/db'] })),
    mayRead(fakeRecords({ name: 'b', files: ['/y'] })),
    mayRead(fakeRecords({ name: 'b', files: ['/x'], summary: { digest: 'other' } })),
    mayRead({ ...fakeRecords({ name: 'b' }), resources: undefined }),
  ]).toEqual([false, false, true, true, true]);
});

test("every key is sensitive if the resources of a host weren't read", () => {
  const host = fakeRecords({ name: 'a', sensitive: ['/db'] });
  expect(sensitiveSubtrees([host, host])).toEqual(['/db']);
  expect(sensitiveSubtrees([{ ...host, resources: undefined }])).toEqual(['']);
});

test('the list has each problem once, and only what all readers may see', () => {
  const { details, summary } = report({
    resources: [{ dest: '/x', status: failed() }],
    problems: [
      { subject: '/x', reason: { code: 'CheckFailed' } },
      { scope: 'member', reason: { code: 'MemberDiskFull' } },
      { scope: 'cluster', reason: { code: 'NoLeader' } },
      { reason: { code: 'HostWarning' } },
    ],
  });
  expect(details.list.map(({ reason }) => reason.code)).toEqual(['MemberDiskFull', 'CheckFailed']);
  expect(summary.warnings).toBe(0);
});

test('each error of conf.d, and that of the source, is an entry with a code and steps', () => {
  const steps = [{ text: 'Repair it' }];
  const { details } = report({
    configErrors: ['a', 'b'],
    sourceError: 'refused',
    problems: [
      { reason: { code: 'ConfigInvalid', message: 'a\nb', steps } },
      { reason: { code: 'SourceLost', message: 'lost: refused', steps } },
    ],
  });
  expect(details.list.map(({ reason }) => reason)).toEqual([
    { code: 'ConfigInvalid', message: 'a', steps },
    { code: 'ConfigInvalid', message: 'b', steps },
    { code: 'SourceLost', message: 'lost: refused', steps },
  ]);
});

test('the previous release finds its lists empty, and learns of a failure all the same', () => {
  const { details } = report({ problems: [{ subject: '/web/', reason: { code: 'ListSyncGone' } }] });
  const empty = { files: [], hooks: [], errors: [], warnings: [], skipped: [] };
  expect(storedDetails(details)).toMatchObject({ ...empty, unlistedProblem: 'failed' });
});

test('of a host of the previous release, only the summary counts', () => {
  const records = fakeRecords({ name: 'a', summary: { state: 'blocked' } });
  const details = parse({ counts: {}, files: [], hooks: [], errors: ['bad'], warnings: [], skipped: [] });
  if (details instanceof IgnoredRecord) throw new Error(details.message);
  const { hosts } = joinHosts({ reports: [{ ...records, details }] });
  expect(hosts).toMatchObject([{ problems: [], omitted: { state: 'blocked' } }]);
});

test("a hook's warning is reported if it is in the gauge", () => {
  const withGap = (name: string, severity: string) => ({
    name,
    status: upToDate({ warnings: [{ code: 'HookGap', severity }] }),
  });
  const { summary, details } = report({ hooks: [withGap('purge', 'warning'), withGap('batch', '')] });
  expect(summary).toMatchObject({ state: 'up_to_date', warnings: 1 });
  expect(details.list).toMatchObject([{ dest: 'purge', state: 'warning' }]);
});

test('the failure of an optional hook is a warning of its host, and displaces no other failure', () => {
  const status = { ...failed(), reason: { code: 'HookFailed', isOptional: true } };
  const optional = many(12, (index) => ({ name: `chat#${index}`, status }));
  const { summary, details } = report({ hooks: optional });
  expect(summary).toMatchObject({ state: 'up_to_date', warnings: 12 });
  expect(details.unlisted).toEqual({ count: 2, state: 'warning' });
  expect(details.list[0]).toMatchObject({ dest: 'chat#0', state: 'warning' });
  expect(parse(details)).toMatchObject({ list: details.list });
  const mixed = report({ hooks: [...optional, { name: 'purge#1', status: blocked() }] });
  expect(mixed).toMatchObject({ summary: { state: 'blocked' } });
});
