import { execFileSync } from 'node:child_process';
import { linkSync, mkdirSync, symlinkSync, truncateSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import type { NginxConfiguration } from '../../../../../src/services/drivers/nginx/configuration.ts';
import { FileCache } from '../../../../../src/services/drivers/nginx/files.ts';
import { findListens, socketKey } from '../../../../../src/services/drivers/nginx/listeners.ts';
import { linuxFiles } from '../../../../../src/services/os/linux/files.ts';
import { removeScratch, scratch, writeFiles } from '../../../../support/daemon.ts';
import { readNginx } from '../../../../support/nginx-configuration.ts';

let root: string;
let main: string;
beforeEach(() => {
  root = scratch();
  main = `${root}/nginx.conf`;
});
afterEach(removeScratch);

const site = (port: number): string => `server { listen ${port}; }`;
const ports = (configuration: NginxConfiguration) => findListens(configuration).map(({ port }) => port);

test('listeners have their protocol, and count only directly in a server', async () => {
  writeFiles(root, {
    'nginx.conf': `
      http {
        map $a $b { listen 1; include entries; }
        upstream u { server a:2; }
        server { listen 3; listen [0::1]:4 quic; listen 127.0.0.1; listen unix:/a; listen localhost:5; }
      }
      stream { server { listen *:6-7 udp; } }`,
    entries: 'listen 8;',
  });
  const listens = findListens(await readNginx(main));
  expect(listens.map(socketKey)).toEqual([
    'tcp 0.0.0.0 3',
    'udp ::1 4',
    'tcp 127.0.0.1 80',
    'tcp localhost 5',
    'udp 0.0.0.0 6',
    'udp 0.0.0.0 7',
  ]);
});

test('a changed file is found through links, also before it exists, but not through a hard link', async () => {
  writeFiles(root, {
    'nginx.conf': 'http { include enabled/*; include new/*/site.conf; }',
    'available/a': site(1),
    'available/hard': site(2),
    'enabled/removed': site(3),
  });
  symlinkSync('../available/a', `${root}/enabled/a`);
  symlinkSync('../available/b', `${root}/enabled/b`);
  symlinkSync('enabled', `${root}/alias`);
  linkSync(`${root}/available/hard`, `${root}/enabled/hard`);
  const changed = {
    'available/a': site(11),
    'available/b': site(12),
    'alias/c': site(13),
    'new/x/site.conf': site(14),
    'enabled/removed': undefined,
    'available/hard': site(15),
    'available/unlinked': site(16),
    'enabled/.hidden': site(17),
  };
  const entries = Object.entries(changed).map(([name, text]) => [`${root}/${name}`, text] as const);
  const configuration = await readNginx(main, Object.fromEntries(entries));
  expect(ports(configuration)).toEqual([11, 12, 13, 2, 14]);
  expect([...configuration.included.keys()].sort()).toEqual(
    entries
      .slice(0, 5)
      .map(([dest]) => dest)
      .sort(),
  );
  expect(configuration.isComplete).toBe(true);
});

test.each<[string, (path: string) => void]>([
  ['includes itself', () => writeFiles(root, { bad: 'include bad; include bad;' })],
  ['is a pipe', (path) => execFileSync('mkfifo', [path])],
  ['is a directory', (path) => mkdirSync(path)],
  ['is a loop of links', (path) => symlinkSync('bad', path)],
  ['has a class in a wildcard', () => writeFiles(root, { bad: 'include [[:digit:]];' })],
  [
    'is huge',
    (path) => {
      writeFiles(root, { bad: '' });
      truncateSync(path, 2 ** 30);
    },
  ],
])('a file that %s is left out, and the others are read', async (_what, create) => {
  writeFiles(root, { 'nginx.conf': `http { include bad; include none/*; ${site(1)} }` });
  create(`${root}/bad`);
  const configuration = await readNginx(main);
  expect([ports(configuration), configuration.isComplete]).toEqual([[1], false]);
});

test('includes that multiply are cut off', async () => {
  for (let level = 0; level < 40; level++)
    writeFiles(root, { [level]: `${'pid a;'.repeat(100)} include ${level + 1}; include ${level + 1};` });
  expect(await readNginx(`${root}/0`)).toMatchObject({ isComplete: false, hasAllChanges: false });
});

test('only files that have changed are read again', async () => {
  writeFiles(root, { 'nginx.conf': 'http { include *.site; }', 'a.site': site(1), 'b.site': site(2) });
  const read = vi.fn((path: string, maxBytes?: number) => linuxFiles.read(path, maxBytes));
  const clock = new NodeClock();
  clock.wallMs = () => Date.now() + 60_000;
  const host = { files: { ...linuxFiles, read }, clock };
  const cache = new FileCache(host);
  const before = await readNginx(main, {}, host, cache);
  read.mockClear();
  writeFiles(root, { 'b.site': site(22) });
  const after = await readNginx(main, {}, host, cache);
  expect(ports(after)).toEqual([1, 22]);
  expect(findListens(after)[0]?.statement).toBe(findListens(before)[0]?.statement);
  expect(read.mock.calls.map(([path]) => path)).toEqual([`${root}/b.site`]);
});
