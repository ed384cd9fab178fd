import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, scratch } from '../../support/daemon.ts';

test('a command that lacks a login says once how to give one', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const errorsOf = async (line: string) => (await daemon.confetctl(...line.split(' '))).stderr;
  for (const line of ['user add root:pw', 'auth enable']) expect(await errorsOf(line)).toBe('');

  const snapshot = `snapshot save ${join(scratch(), 'a.db')}`;
  for (const line of ['put a b', 'put --wait a b', 'watch a', 'lease grant 9', 'endpoint health', snapshot])
    expect((await errorsOf(line)).match(/--user NAME.*ETCDCTL_USER=/g), line).toHaveLength(1);
  expect(await errorsOf('ls /')).toMatch(/--username NAME.*ETCDCTL_USERNAME=/);
  expect(await errorsOf('--user root:wrong put a b')).not.toContain('ETCDCTL_USER');
});
