import { expect, test } from 'vitest';
import { groupProblems, hostProgress, parseHosts } from '../../../src/fleet/hosts.js';
import { reportedFile } from '../../support/file-status.js';

const pairs = (values: Readonly<Record<string, string>>) => new Map(Object.entries(values));

const reportWith = (revision: number, files: readonly object[] = []) =>
  JSON.stringify({
    revision,
    total: 2,
    subtrees: [''],
    files,
    problemCount: files.length,
    waiting: [],
    pending: 0,
    errors: [],
  });

test('a host without its alive key is offline, and keeps its last report', () => {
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
  const [alive, offline] = hosts;
  if (alive === undefined || offline === undefined) throw new Error('two hosts');
  expect(alive.files).toEqual(['/a', '/b']);
  expect([hostProgress(alive, 7, []), hostProgress(alive, 8, [])]).toEqual(['up_to_date', 'pending']);
  expect([hostProgress(offline, 5, []), hostProgress(offline, 6, [])]).toEqual(['offline', 'offline']);
});

test('hosts with the same problem are grouped', () => {
  const broken = reportedFile('/a', 'failed', 'CheckFailed', 'broken');
  const hosts = parseHosts(
    pairs({
      ...Object.fromEntries(['1', '2', '3'].map((name) => [`/_confetd/alive/${name}`, 'a'])),
      '/_confetd/hosts/1': reportWith(7, [broken]),
      '/_confetd/hosts/2': reportWith(7),
      '/_confetd/hosts/3': reportWith(7, [broken, { ...broken, dest: '/b', state: 'blocked' }]),
    }),
  );
  expect(groupProblems(hosts)).toEqual([
    { dest: '/a', state: 'failed', name: 'a', reason: broken.reason, hosts: ['1', '3'], others: 1 },
    { dest: '/b', state: 'blocked', name: 'a', reason: broken.reason, hosts: ['3'], others: 2 },
  ]);
  const progress = hosts.map((host) => hostProgress(host, 7, host.report?.files ?? []));
  expect(progress).toEqual(['failed', 'up_to_date', 'failed']);
});

test('hosts have the same problem although nginx prints its time and process ID', () => {
  const broken = (reason: string) => reportWith(7, [reportedFile('/a', 'failed', 'CheckFailed', reason)]);
  const first = '2026/12/24 04:36:46 [emerg] 47#47: unknown directive "foo"';
  const hosts = parseHosts(
    pairs({
      '/_confetd/hosts/1': broken(first),
      '/_confetd/hosts/2': broken('2026/12/24 04:36:47 [emerg] 812#812: unknown directive "foo"'),
    }),
  );
  expect(groupProblems(hosts)).toMatchObject([{ reason: { message: first }, hosts: ['1', '2'] }]);
});
