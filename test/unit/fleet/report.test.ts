import { describe, expect, test } from 'vitest';
import { buildReport, fingerprint, listFiles, parseFiles, parseReport } from '../../../src/fleet/report.js';
import { Reason_Code, RenderStatusResponse } from '../../../src/proto/generated/render.js';
import { failed, paused, pending, UNVERIFIED, upToDate } from '../../support/file-status.js';

const file = (dest: string, more: object = {}) => ({
  dest,
  name: 'web',
  status: upToDate({ appliedRevision: 7 }),
  subtrees: ['/web'],
  ...more,
});

const status = (resources: readonly object[], more: object = {}) =>
  RenderStatusResponse.fromPartial({ resources: [...resources], ...more });

test('a host reads the keys among which a for_each finds its items, also before it has any', () => {
  expect(buildReport(status([file('/a')], { itemSubtrees: ['/acme'] }), 7).subtrees).toEqual([
    '/acme',
    '/web',
  ]);
});

test('a report names only the files that don’t match the keys', () => {
  const broken = {
    status: failed({ message: 'exit 1: broken', output: 'broken', rolledBack: true }, { appliedRevision: 3 }),
  };
  const report = buildReport(
    status([
      file('/a'),
      file('/b', broken),
      file('/c', { status: pending('waits', { appliedRevision: 7, warnings: [UNVERIFIED] }) }),
    ]),
    7,
  );
  expect(report).toEqual({
    caveats: [{ caveat: 'unconfirmed', subtrees: ['/web'] }],
    revision: 7,
    total: 3,
    subtrees: ['/web'],
    files: [
      {
        dest: '/b',
        name: 'web',
        state: 'failed',
        revision: 3,
        reason: { code: 'CheckFailed', message: 'exit 1: broken', rolledBack: true },
        subtrees: ['/web'],
      },
    ],
    problemCount: 1,
    waiting: [{ dest: '/c', name: 'web', revision: 7, reason: { code: 'Applying', message: 'waits' } }],
    warnings: [{ dest: '/c', reason: { code: 'Unverified', message: UNVERIFIED.message } }],
    pending: 1,
    errors: [],
  });
  expect(parseReport(JSON.stringify(report))).toEqual(report);
});

test('a report names the change that wasn’t applied to a file', () => {
  const author = { user: 'alice', certificate: '', member: 'm1', isInternal: false };
  const keys = [{ key: '/web/b', revision: 7, changedBy: author, changedAt: 5 }];
  const broken = file('/b', { status: failed('broken'), cause: { revision: 7, keys } });
  const report = buildReport(status([broken]), 7);
  expect(report.files[0]?.cause).toEqual({
    key: '/web/b',
    revision: 7,
    deleted: false,
    author,
    at: 5,
  });
  expect(parseReport(JSON.stringify(report))).toEqual(report);
});

test.each([
  ["[ALERT]    (4711) : config : [/h.cfg:7] : 'server a(1)' : invalid port '80003'", '(4711)', '(4712)'],
  ['2026/12/24 04:36:46 [emerg] 4711#4711: unknown directive "foo" in /n.conf:2', '4711#4711', '4712#4712'],
  ['Dec 24 04:36:46 web1 named[4711]: loading configuration: failure', 'named[4711]', 'named[4712]'],
])('the fingerprint ignores process IDs, but not other numbers: %s', (line, id, otherId) => {
  const fingerprintWith = (message: string) =>
    fingerprint(buildReport(status([file('/a', { status: failed(message) })]), 7));
  const failure = `exit 1: \n${line}\nin servers[3] (17): weight (98)`;
  expect(fingerprintWith(failure.replace(id, otherId))).toBe(fingerprintWith(failure));
  for (const [number, other] of [
    ['[3]', '[4]'],
    ['(17)', '(18)'],
    ['(98)', '(99)'],
  ] as const)
    expect(fingerprintWith(failure.replace(number, other))).not.toBe(fingerprintWith(failure));
});

test('the list of a host’s files is sorted and has a limited size', () => {
  expect(listFiles(status([file('/b'), file('/a')]))).toEqual(['/a', '/b']);
  const many = Array.from({ length: 5_000 }, (_, index) => file(`/${index}${'x'.repeat(50)}`));
  expect(JSON.stringify(listFiles(status(many))).length).toBeLessThan(110_000);
  expect(parseFiles('["/a"]')).toEqual(['/a']);
  expect([parseFiles(), parseFiles('[1]'), parseFiles('{"')]).toEqual([[], [], []]);
});

test('a report lists 200 pending files, and only counts the rest of very many', () => {
  const waiting = 'waits for a slot in the rollout of nginx';
  const report = (length: number) =>
    buildReport(
      status(
        Array.from({ length }, (_, index) =>
          file(`/etc/nginx/sites-enabled/shop-${index}.example.com.conf`, {
            name: `sites[/sites/shop-${index}]`,
            status: pending({ code: Reason_Code.ROLLOUT_WAIT, message: waiting, rollout: 'nginx' }),
          }),
        ),
      ),
      7,
    );
  expect(report(200).waiting).toHaveLength(200);
  expect(report(5_000).pending).toBe(5_000);
  expect(JSON.stringify(report(5_000)).length).toBeLessThan(51_000);
});

test('a file that has failed is reported although many others are paused', () => {
  const many = Array.from({ length: 50 }, (_, index) => file(`/${index}`, { status: paused() }));
  const { files } = buildReport(status([...many, file('/z', { status: failed() })]), 7);
  expect(files[0]).toMatchObject({ dest: '/z', state: 'failed' });
});

test('an unverified file is reported although many others have warnings', () => {
  const warnings = [{ code: Reason_Code.KEYS_SKIPPED }];
  const many = Array.from({ length: 50 }, (_, index) =>
    file(`/${index}`, { status: upToDate({ warnings }) }),
  );
  const report = buildReport(
    status([...many, file('/z', { status: upToDate({ warnings: [UNVERIFIED] }) })]),
    7,
  );
  expect(report.warnings?.map(({ dest }) => dest)).toEqual(['/z', '/0', '/1', '/2', '/3']);
});

test('a report has a limited size', () => {
  const message = `begin ${'x'.repeat(100_000)} end`;
  const resources = Array.from({ length: 2_000 }, (_, index) =>
    file(`/${index}`, { status: failed(message), subtrees: [`/${index}`] }),
  );
  const report = buildReport(status(resources, { configErrors: Array(1_000).fill(message) }), 7);
  expect(JSON.stringify(report).length).toBeLessThan(30_000);
  expect(report).toMatchObject({ total: 2_000, problemCount: 2_000, subtrees: [''] });
  expect(report.files[0]?.reason.message).toMatch(/^begin x+\n…\nx+ end$/);
});

test.each([
  '',
  '{}',
  'null',
  '[1]',
  '{"revision":"1"}',
  '{"revision":1,"total":1,"problemCount":0,"subtrees":[1],"files":[],"errors":[]}',
])('an invalid report is ignored: %s', (text) => {
  expect(parseReport(text)).toBeUndefined();
});

describe('a report of another host', () => {
  const valid = buildReport(status([file('/a', { status: failed('broken') })]), 7);
  const parseWith = (fields: object) => parseReport(JSON.stringify({ ...valid, ...fields }));

  test('may have unknown fields, and null for its sensitive keys', () => {
    expect(parseWith({ added: 1, sensitive: null })).toMatchObject(valid);
  });

  test('may have a reason that this version doesn’t know', () => {
    const files = [{ ...valid.files[0], reason: { code: 'Novel', message: 'new' } }];
    expect(parseWith({ files })?.files[0]?.reason).toEqual({ code: 'Unspecified', message: 'new' });
  });

  test.each([
    { total: '1' },
    { pending: undefined },
    { sensitive: '/web' },
    { errors: [null] },
    { waiting: [{ dest: '/a', revision: 1 }] },
    { files: [{ ...valid.files[0], state: 'unknown' }] },
    { files: [{ ...valid.files[0], cause: null }] },
    { files: [{ ...valid.files[0], cause: { key: '/a' } }] },
  ])('is ignored with %j', (fields) => {
    expect(parseWith(fields)).toBeUndefined();
  });
});

describe('the subtrees of hooks', () => {
  const paths = (count: number) => Array.from({ length: count }, (_, at) => `/app/${at}`);
  const reported = (...lists: readonly string[][]) => {
    const hooks = lists.map((subtrees, at) => ({ name: `h#${at}`, status: upToDate(), subtrees }));
    return buildReport(status([], { hooks }), 7).hooks?.map(({ subtrees }) => subtrees);
  };

  test.each([6, 51, 1_000])(
    'are exact for %i keys, so that nobody waits for a change of another key',
    (count) => {
      expect(reported(paths(count))).toEqual([paths(count)]);
    },
  );

  test('have a bounded size, and a hook that exceeds it doesn’t affect the others', () => {
    expect(reported(paths(6_000), paths(6_000), paths(6))).toEqual([paths(6_000), [''], paths(6)]);
  });
});
