import { describe, expect, test } from 'vitest';
import { buildReport, fingerprint, listFiles, parseFiles, parseReport } from '../../../src/fleet/report.js';
import { RenderStatusResponse } from '../../../src/proto/generated/render.js';

const file = (dest: string, more: object = {}) => ({
  dest,
  state: 'in_sync',
  appliedRevision: 7,
  subtrees: ['/web'],
  ...more,
});

const status = (resources: readonly object[], more: object = {}) =>
  RenderStatusResponse.fromPartial({ resources: [...resources], ...more });

test('a report names only the files that don’t match the keys', () => {
  const failed = { state: 'failed', appliedRevision: 3, lastError: 'exit 1: broken' };
  const report = buildReport(
    status([file('/a'), file('/b', failed), file('/c', { state: 'pending', waiting: 'waits' })]),
    7,
  );
  expect(report).toEqual({
    revision: 7,
    total: 3,
    subtrees: ['/web'],
    files: [{ dest: '/b', state: 'failed', revision: 3, reason: 'exit 1: broken', subtrees: ['/web'] }],
    problemCount: 1,
    waiting: [{ dest: '/c', revision: 7, reason: 'waits' }],
    pending: 1,
    errors: [],
  });
  expect(parseReport(JSON.stringify(report))).toEqual(report);
});

test('a report names the change that wasn’t applied to a file', () => {
  const keys = [{ key: '/web/b', revision: 7, author: 'alice through m1', changedAt: 5 }];
  const failed = file('/b', { state: 'failed', lastError: 'broken', cause: { revision: 7, keys } });
  const report = buildReport(status([failed]), 7);
  expect(report.files[0]?.cause).toEqual({
    key: '/web/b',
    revision: 7,
    author: 'alice through m1',
    at: 5,
  });
  expect(parseReport(JSON.stringify(report))).toEqual(report);
});

test.each([
  ["[ALERT]    (4711) : config : [/h.cfg:7] : 'server a(1)' : invalid port '80003'", '(4711)', '(4712)'],
  ['2026/12/24 04:36:46 [emerg] 4711#4711: unknown directive "foo" in /n.conf:2', '4711#4711', '4712#4712'],
  ['Dec 24 04:36:46 web1 named[4711]: loading configuration: failure', 'named[4711]', 'named[4712]'],
])('the fingerprint ignores process IDs, but not other numbers: %s', (line, id, otherId) => {
  const fingerprintWith = (lastError: string) =>
    fingerprint(buildReport(status([file('/a', { state: 'failed', lastError })]), 7));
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
          file(`/etc/nginx/sites-enabled/shop-${index}.example.com.conf`, { state: 'pending', waiting }),
        ),
      ),
      7,
    );
  expect(report(200).waiting).toHaveLength(200);
  expect(report(5_000).pending).toBe(5_000);
  expect(JSON.stringify(report(5_000)).length).toBeLessThan(31_000);
});

test('a report has a limited size', () => {
  const failed = { state: 'failed', lastError: `begin ${'x'.repeat(100_000)} end` };
  const resources = Array.from({ length: 2_000 }, (_, index) =>
    file(`/${index}`, { ...failed, subtrees: [`/${index}`] }),
  );
  const report = buildReport(status(resources, { configErrors: Array(1_000).fill(failed.lastError) }), 7);
  expect(JSON.stringify(report).length).toBeLessThan(30_000);
  expect(report).toMatchObject({ total: 2_000, problemCount: 2_000, subtrees: [''] });
  expect(report.files[0]?.reason).toMatch(/^begin x+\n…\nx+ end$/);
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
  const valid = buildReport(status([file('/a', { state: 'failed', lastError: 'broken' })]), 7);
  const parseWith = (fields: object) => parseReport(JSON.stringify({ ...valid, ...fields }));

  test('may have unknown fields, and null for its sensitive keys', () => {
    expect(parseWith({ added: 1, sensitive: null })).toMatchObject(valid);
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
