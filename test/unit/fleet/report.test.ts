import { expect, test } from 'vitest';
import { groupProblems, hostProgress, parseHosts } from '../../../src/fleet/hosts.js';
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
    troubled: 1,
    waiting: [{ dest: '/c', revision: 7, reason: 'waits' }],
    pending: 1,
    errors: [],
  });
  expect(parseReport(JSON.stringify(report))).toEqual(report);
});

test('a report says which change a file has failed to take', () => {
  const keys = [{ key: '/web/b', revision: 7, author: 'alice through m1', changedAt: 5 }];
  const failed = file('/b', { state: 'failed', lastError: 'broken', cause: { revision: 7, keys } });
  const report = buildReport(status([failed]), 7);
  expect(report.files[0]?.cause).toEqual({ key: '/web/b', revision: 7, author: 'alice through m1', at: 5 });
  expect(parseReport(JSON.stringify(report))).toEqual(report);
});

test.each([
  ["[ALERT]    (4711) : config : [/h.cfg:7] : 'server a(1)' : invalid port '80003'", '(4711)', '(4712)'],
  ['2026/12/24 04:36:46 [emerg] 4711#4711: unknown directive "foo" in /n.conf:2', '4711#4711', '4712#4712'],
  ['Dec 24 04:36:46 web1 named[4711]: loading configuration: failure', 'named[4711]', 'named[4712]'],
])('the process ID doesn’t make another failure, and other numbers do: %s', (line, id, otherId) => {
  const gist = (lastError: string) =>
    fingerprint(buildReport(status([file('/a', { state: 'failed', lastError })]), 7));
  const failure = `exit 1: \n${line}\nin servers[3] (17): weight (98)`;
  expect(gist(failure.replace(id, otherId))).toBe(gist(failure));
  for (const [number, other] of [
    ['[3]', '[4]'],
    ['(17)', '(18)'],
    ['(98)', '(99)'],
  ] as const)
    expect(gist(failure.replace(number, other))).not.toBe(gist(failure));
});

test('the list of a host’s files is sorted and has a limited size', () => {
  expect(listFiles(status([file('/b'), file('/a')]))).toEqual(['/a', '/b']);
  const many = Array.from({ length: 5_000 }, (_, at) => file(`/${at}${'x'.repeat(50)}`));
  expect(JSON.stringify(listFiles(status(many))).length).toBeLessThan(110_000);
  expect(parseFiles('["/a"]')).toEqual(['/a']);
  expect([parseFiles(), parseFiles('[1]'), parseFiles('{"')]).toEqual([[], [], []]);
});

test('a report names 200 waiting files, and only counts very many', () => {
  const waiting = 'waits for a slot in the rollout of nginx';
  const report = (length: number) =>
    buildReport(
      status(
        Array.from({ length }, (_, at) =>
          file(`/etc/nginx/sites-enabled/shop-${at}.example.com.conf`, { state: 'pending', waiting }),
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
  const resources = Array.from({ length: 2_000 }, (_, at) =>
    file(`/${at}`, { ...failed, subtrees: [`/${at}`] }),
  );
  const report = buildReport(status(resources, { configErrors: Array(1_000).fill(failed.lastError) }), 7);
  expect(JSON.stringify(report).length).toBeLessThan(30_000);
  expect(report).toMatchObject({ total: 2_000, troubled: 2_000, subtrees: [''] });
  expect(report.files[0]?.reason).toMatch(/^begin x+\n…\nx+ end$/);
});

test.each([
  '',
  '{}',
  'null',
  '[1]',
  '{"revision":"1"}',
  '{"revision":1,"total":1,"troubled":0,"subtrees":[1],"files":[],"errors":[]}',
])('what isn’t a report is ignored: %s', (text) => {
  expect(parseReport(text)).toBeUndefined();
});

const pairs = (values: Readonly<Record<string, string>>) => new Map(Object.entries(values));

const reportWith = (revision: number, files: readonly object[] = []) =>
  JSON.stringify({
    revision,
    total: 2,
    subtrees: [''],
    files,
    troubled: files.length,
    waiting: [],
    pending: 0,
    errors: [],
  });

test('a host is silent without its sign of life, and keeps its last report', () => {
  const hosts = parseHosts(
    pairs({
      '/_confetd/alive/web2': 'a',
      '/_confetd/files/web2': '["/a","/b"]',
      '/_confetd/hosts/web10': reportWith(5),
      '/_confetd/hosts/web2': reportWith(7),
    }),
  );
  expect(hosts.map(({ name, isAlive }) => [name, isAlive])).toEqual([
    ['web2', true],
    ['web10', false],
  ]);
  const [alive, silent] = hosts;
  if (alive === undefined || silent === undefined) throw new Error('two hosts');
  expect(alive.files).toEqual(['/a', '/b']);
  expect([hostProgress(alive, 7, []), hostProgress(alive, 8, [])]).toEqual(['up to date', 'pending']);
  expect([hostProgress(silent, 5, []), hostProgress(silent, 6, [])]).toEqual(['offline', 'offline']);
});

test('hosts with the same problem are shown together', () => {
  const broken = { dest: '/a', state: 'failed', revision: 3, reason: 'broken', subtrees: [''] };
  const hosts = parseHosts(
    pairs({
      ...Object.fromEntries(['1', '2', '3'].map((name) => [`/_confetd/alive/${name}`, 'a'])),
      '/_confetd/hosts/1': reportWith(7, [broken]),
      '/_confetd/hosts/2': reportWith(7),
      '/_confetd/hosts/3': reportWith(7, [broken, { ...broken, dest: '/b', state: 'held' }]),
    }),
  );
  expect(groupProblems(hosts)).toEqual([
    { dest: '/a', state: 'failed', reason: 'broken', hosts: ['1', '3'], others: 1 },
    { dest: '/b', state: 'held', reason: 'broken', hosts: ['3'], others: 2 },
  ]);
  const progress = hosts.map((host) => hostProgress(host, 7, host.report?.files ?? []));
  expect(progress).toEqual(['failed', 'up to date', 'failed']);
});

test('hosts have the same problem although nginx prints its time and process ID', () => {
  const broken = (reason: string) =>
    reportWith(7, [{ dest: '/a', state: 'failed', revision: 3, reason, subtrees: [''] }]);
  const first = '2026/12/24 04:36:46 [emerg] 47#47: unknown directive "foo"';
  const hosts = parseHosts(
    pairs({
      '/_confetd/hosts/1': broken(first),
      '/_confetd/hosts/2': broken('2026/12/24 04:36:47 [emerg] 812#812: unknown directive "foo"'),
    }),
  );
  expect(groupProblems(hosts)).toMatchObject([{ reason: first, hosts: ['1', '2'] }]);
});
