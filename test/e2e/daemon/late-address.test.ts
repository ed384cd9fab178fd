import { execFileSync, spawnSync } from 'node:child_process';
import { afterEach, describe, expect, test } from 'vitest';
import { Child, killChildren } from '../../support/child.ts';
import { scratch } from '../../support/daemon.ts';
import { CONFETD } from '../../support/programs.ts';

const WAIT_MS = 30_000;
const hasNamespaces = process.getuid?.() === 0 && spawnSync('unshare', ['--net', 'ip', 'link']).status === 0;

/** A daemon in a network namespace that has only loopback. */
function start(...args: string[]): Child {
  const command = [...CONFETD, '--no-render', ...args];
  const script = 'ip link set lo up && exec "$@"';
  return new Child('unshare', ['--net', 'sh', '-c', script, '-', ...command], { cwd: scratch() });
}

describe.skipIf(!hasNamespaces)("a listen address that isn't assigned yet", { timeout: 2 * WAIT_MS }, () => {
  afterEach(killChildren);

  test('is awaited by the peer, client and metrics listeners', async () => {
    const daemon = start(
      ...['--listen-peer-urls', 'http://10.0.0.1:2380', '--metrics-addr', '10.0.0.3:9100'],
      ...['--listen-client-urls', 'http://10.0.0.2:2379', '--advertise-client-urls', 'http://10.0.0.2:2379'],
    );
    for (const address of ['10.0.0.1', '10.0.0.2', '10.0.0.3']) {
      await daemon.printed(
        new RegExp(`can't listen on ${address}:\\d+: no network interface.*waiting`),
        WAIT_MS,
      );
      execFileSync('nsenter', [
        '-t',
        String(daemon.pid),
        '-n',
        'ip',
        'address',
        'add',
        `${address}/32`,
        'dev',
        'lo',
      ]);
    }
    await daemon.printed('serving clients', WAIT_MS);
    await daemon.printed('Starting metrics server', WAIT_MS);
  });

  test('is awaited by a proxy, also as a host name, until SIGTERM', async () => {
    const daemon = start(
      ...['--proxy', 'on', '--initial-cluster', 'a=http://127.0.0.1:2380'],
      ...['--listen-client-urls', 'http://late.invalid:2379'],
    );
    await daemon.printed(/late\.invalid:2379: this host name does not resolve; waiting/, WAIT_MS);
    expect(await daemon.end('SIGTERM')).toEqual({ code: 0, signal: null });
  });
});
