import { afterEach, expect, test, vi } from 'vitest';
import { shortenPath, shortenPathsIn } from '../../../../../src/cli/confetctl/files/paths.ts';

afterEach(() => vi.restoreAllMocks());

const ERROR = '/srv/out/a.conf: no response from http://10.0.0.1:2379';

test('paths below the working directory are shortened', () => {
  vi.spyOn(process, 'cwd').mockReturnValue('/srv');
  expect([shortenPath('/srv/out/a.conf'), shortenPath('/etc/a.conf')]).toEqual(['out/a.conf', '/etc/a.conf']);
  expect(shortenPathsIn(ERROR)).toBe('out/a.conf: no response from http://10.0.0.1:2379');
});

test('in the root directory, where services and containers start, nothing is shortened', () => {
  vi.spyOn(process, 'cwd').mockReturnValue('/');
  expect(shortenPath('/etc/a.conf')).toBe('/etc/a.conf');
  expect(shortenPathsIn(ERROR)).toBe(ERROR);
});

test('the working directory is removed only from the beginning of a path', () => {
  vi.spyOn(process, 'cwd').mockReturnValue('/srv');
  expect(shortenPathsIn(`can't back up /srv/out/a to /srv/data/backup/srv/out/a.1: open '/srv/data/x'`)).toBe(
    "can't back up out/a to data/backup/srv/out/a.1: open 'data/x'",
  );
  for (const error of ['/mnt/srv/a is missing', 'no response from http://srv/health', '/srv/ is read-only'])
    expect(shortenPathsIn(error)).toBe(error);
});

test('quoted lines stay as they are', () => {
  vi.spyOn(process, 'cwd').mockReturnValue('/srv');
  const quoted = '\n  7 | bind :443 ssl crt /srv/pem/';
  expect(shortenPathsIn(`/srv/out/a.cfg: check failed${quoted}`)).toBe(`out/a.cfg: check failed${quoted}`);
});
