import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { eventually, runConfetctl, scratch, waitForFile } from '../../support/daemon.ts';
import { LAN_TEST_TIMEOUT_MS, Page } from './lan.ts';

test('docs/how-to/cluster.md: three members on one machine render each put', {
  timeout: LAN_TEST_TIMEOUT_MS,
}, async () => {
  const root = scratch();
  for (const name of ['bin', 'conf.d', 'templates']) symlinkSync(resolve(name), join(root, name));
  const network = `127.${1 + Math.floor(Math.random() * 250)}.${Math.floor(Math.random() * 250)}`;
  const [definition = ''] = new Page('how-to/cluster.md').block('members').split(/^member a/m);
  const hosts = ['a', 'b', 'c'].map((name, at) => {
    // `exec`, so that the signal at the end reaches the daemon and not its shell.
    const command = `${definition.replace('&& node', '&& exec node')}member ${name} 127.0.0.${at + 1}`;
    return new Child('bash', ['-c', command.replaceAll('127.0.0.', `${network}.`)], { cwd: root });
  });
  const waitOptions = {
    timeoutMs: 60_000,
    what: (): string => hosts.map(({ output }) => output.slice(-2_000)).join('\n---\n'),
  };
  const ETCDCTL_ENDPOINTS = [1, 2, 3].map((host) => `${network}.${host}:2379`).join(',');
  const rendered = async (value: string, ...names: readonly string[]): Promise<void> => {
    await eventually(async () => {
      const { code } = await runConfetctl(['put', '/services/web/a', value], { env: { ETCDCTL_ENDPOINTS } });
      expect(code).toBe(0);
    }, waitOptions);
    for (const name of names)
      await waitForFile(
        join(root, 'out', name, 'out/nginx.conf'),
        (text) => text.includes(value),
        waitOptions,
      );
  };
  await rendered('127.0.0.9:8001', 'a', 'b', 'c');
  await hosts[0]?.end('SIGKILL');
  await rendered('127.0.0.9:8002', 'b', 'c');
});
