// `put --check` judges a file as the running service would: with its options, and under its account.
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { peers } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, NGINX } from './proxies.ts';

test.skipIf(!CAN_ISOLATE || !peers('haproxy'))('with -dW, a warning of HAProxy fails the check', async () => {
  const start = (directory: string) =>
    new Child('haproxy', ['-W', '-dW', '-p', `${directory}/haproxy.pid`, '-f', `${directory}/haproxy.cfg`]);
  const { daemon } = await startManagedProxy(
    { ...HAPROXY, start },
    { sites: (port) => `frontend web\n  bind 127.0.0.1:${port}\n  {{getv "/main/line" "maxconn 10"}}\n` },
  );
  const put = (line: string) => daemon.confetctl('put', '--check', '/main/line', line);
  expect(await put('timeout server 1s')).toMatchObject({ code: 1 });
  expect(await put('timeout client 1s')).toMatchObject({ code: 0 });
});

test.skipIf(!CAN_ISOLATE || !peers('nginx'))(
  'an nginx without root can open its PID file beside a mount',
  async () => {
    const start = (directory: string): Child => {
      // Like /run, the directory of the PID file has a mount below it.
      const mounted = `${directory}/run/mounted`;
      execFileSync('mount', ['--mkdir', '-t', 'tmpfs', 'none', mounted]);
      onTestFinished(() => void execFileSync('umount', ['-l', mounted]));
      chownSync(`${directory}/run`, 65534, 65534);
      chmodSync(directory, 0o1777);
      const nginx = ['nginx', '-p', directory, '-c', `${directory}/nginx.conf`, '-g', 'daemon off;'];
      return new Child('setpriv', ['--reuid=65534', '--regid=65534', '--clear-groups', ...nginx]);
    };
    const { daemon } = await startManagedProxy(
      { ...NGINX, start },
      {
        sites: (port) => `server { listen 127.0.0.1:${port}; return {{getv "/main/status" "200"}}; }`,
      },
    );
    const { code, stdout, stderr } = await daemon.confetctl('put', '--check', '/main/status', '204');
    expect(code, stdout + stderr).toBe(0);
  },
);
