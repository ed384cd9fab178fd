import { afterEach, expect, test, vi } from 'vitest';
import { shownError, shownPath } from '../../../../../src/cli/confetctl/files/renderer.js';

afterEach(() => vi.restoreAllMocks());

const ERROR = '/srv/out/a.conf: no answer from http://10.0.0.1:2379';

test('paths below the working directory are shortened', () => {
  vi.spyOn(process, 'cwd').mockReturnValue('/srv');
  expect([shownPath('/srv/out/a.conf'), shownPath('/etc/a.conf')]).toEqual(['out/a.conf', '/etc/a.conf']);
  expect(shownError(ERROR)).toBe('out/a.conf: no answer from http://10.0.0.1:2379');
});

test('in the root directory, where services and containers start, nothing is shortened', () => {
  vi.spyOn(process, 'cwd').mockReturnValue('/');
  expect(shownPath('/etc/a.conf')).toBe('/etc/a.conf');
  expect(shownError(ERROR)).toBe(ERROR);
});

test('the working directory is removed only from the beginning of a path', () => {
  vi.spyOn(process, 'cwd').mockReturnValue('/srv');
  expect(shownError(`can't back up /srv/out/a to /srv/data/backup/srv/out/a.1: open '/srv/data/x'`)).toBe(
    "can't back up out/a to data/backup/srv/out/a.1: open 'data/x'",
  );
  for (const error of ['/mnt/srv/a is missing', 'no answer from http://srv/health', '/srv/ is read-only'])
    expect(shownError(error)).toBe(error);
});
