import { expect, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon } from '../../support/daemon.ts';

test('confetctl put --ttl attaches the key to a new lease', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  const run = (...argv: string[]) => confetctl(['--endpoints', daemon.url, ...argv]);
  expect(await run('put', '/a', '1', '--ttl', '1m')).toEqual({ exitCode: 0, stdout: 'OK\n', stderr: '' });
  const [, lease = ''] = (await run('lease', 'list')).stdout.split('\n');
  expect((await run('lease', 'timetolive', '--keys', lease)).stdout).toMatch(/TTL\(60s\).*\[\/a\]/);

  for (const flags of [
    ['--ttl=5', `--lease=${lease}`],
    ['--ttl=5', '--ignore-lease'],
    ['--ttl=-1'],
    ['--timeout=2s'],
  ])
    expect(await run('put', '/a', '2', ...flags)).toMatchObject({ exitCode: 128, stdout: '' });
  expect((await run('get', '/a')).stdout).toBe('/a\n1\n');
  expect((await run('lease', 'list')).stdout).toBe(`found 1 leases\n${lease}\n`);
});
