import { existsSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Daemon, eventually, scratch } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startCheckedHaproxy, startUpstream } from './checked-haproxy.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { NGINX } from './proxies.ts';

/** `settings` are for a resource, whose change `putAndKill` then interrupts between the swap and the reload. */
function interruption() {
  const marker = `${scratch()}/pause`;
  return {
    settings: `verify_cmd = "if rm ${marker}; then while kill -0 $PPID; do sleep 0.05; done; fi 2>/dev/null"`,
    putAndKill: async (daemon: Daemon, key: string, value: string): Promise<void> => {
      writeFileSync(marker, '');
      await daemon.confetctl('put', key, value);
      await eventually(() => expect(existsSync(marker)).toBe(false));
      await daemon.kill();
    },
  };
}

const failure = (text: RegExp) => ({ code: 1, stderr: expect.stringMatching(text) });

describe.skipIf(peer('nginx') === undefined)('after a kill between the swap and the reload of nginx', () => {
  async function start() {
    const { settings, putAndKill } = interruption();
    const proxy = await startManagedProxy(NGINX, {
      settings,
      sites: (port) => `upstream app {
    server 127.0.0.1:9 {{getv "/main/state" "weight=1"}};
  }
  server {
    listen 127.0.0.1:${port} {{getv "/main/option" "rcvbuf=64k"}};
    gzip_types {{getv "/main/type" "text/css"}};
    location /app { proxy_pass http://app; }
    location / { return 200 "hello"; }
  }`,
    });
    return { ...proxy, putAndKill };
  }

  test('a change that needs a restart is not in effect', async () => {
    const { daemon, put, putAndKill } = await start();
    await putAndKill(daemon, '/main/option', 'backlog=100');
    await daemon.restart();
    expect(await put('/main/option', 'backlog=100')).toMatchObject(failure(/not in effect/));
  });

  test('such a change is in effect if nginx has started since', async () => {
    const { daemon, directory, master, page, put, putAndKill } = await start();
    await putAndKill(daemon, '/main/option', 'backlog=100');
    await master.end('SIGTERM');
    const next = NGINX.start(directory);
    onTestFinished(async () => {
      await next.end('SIGTERM');
    });
    await eventually(() => page());
    await daemon.restart();
    expect(await put('/main/option', 'backlog=100')).toMatchObject({ code: 0, stderr: '' });
  });

  test("a new warning of nginx is the change's, and so is the loss of the last server", async () => {
    const { daemon, put, putAndKill } = await start();
    await putAndKill(daemon, '/main/type', 'text/html');
    await daemon.restart();
    expect(await daemon.confetctl('wait', '--strict')).toMatchObject(failure(/duplicate MIME type/));

    await putAndKill(daemon, '/main/state', 'down');
    await daemon.restart();
    expect(await put('/main/state', 'down')).toMatchObject(failure(/upstream app/));
  });
});

test.skipIf(peer('haproxy') === undefined)(
  'after a kill between the swap and the reload of HAProxy, a change that takes a backend down fails',
  async () => {
    const { settings, putAndKill } = interruption();
    const { address } = await startUpstream();
    const { directory } = await startCheckedHaproxy(peer('haproxy') ?? '', [address], { settings });
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    await daemon.confetctl('wait', '--local');
    await putAndKill(daemon, '/check', '/helth');
    const down = failure(/every server of the backend web/);
    await daemon.restart();
    expect(await daemon.confetctl('put', '--wait', '/check', '/helth')).toMatchObject(down);
    await daemon.stop();
    await daemon.restart();
    expect(await daemon.confetctl('put', '--wait', '/check', '/helth')).toMatchObject(down);
  },
);
