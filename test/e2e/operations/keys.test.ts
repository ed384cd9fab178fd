import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { canEnterMachine } from '../../support/new-machine.ts';
import { peers } from '../../support/peers.ts';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from './lan.ts';
import { manageNginx } from './nginx.ts';

const UPSTREAM = `  upstream web {
    {{#each (validGets "/web/*" "ip:port")}}
    server {{value}};
    {{else}}
    server 127.0.0.1:9 down;
    {{/each}}
  }`;

describe.skipIf(!canEnterMachine())('docs/how-to: keys', { timeout: LAN_TEST_TIMEOUT_MS }, () => {
  let lan: Lan;
  beforeAll(async () => {
    lan = await Lan.start('a');
  });
  afterAll(() => lan?.close());

  test.skipIf(!peers('nginx'))('the author of a change can be found, and the change undone', async () => {
    const page = new Page('how-to/keys.md');
    await lan.cluster(['a']);
    await manageNginx(lan, 'a', UPSTREAM);
    for (const user of ['root', 'alice'])
      await lan.run('a', `confetctl user add ${user}:secret; confetctl user grant-role ${user} root`);
    await lan.run('a', 'confetctl auth enable');
    const adapt = (script: string): string => `export ETCDCTL_USER=alice:secret\n${script}`;
    for (const change of ['put /web/a 10.0.1.1:8080', 'put /web/b 10.0.1.2:8080', 'del /web/b'])
      await lan.run('a', adapt(`confetctl ${change} --wait`));
    for (const label of ['why', 'history', 'last', 'preview', 'undo', 'log'])
      await lan.follow('a', page, label, { adapt });
    expect(await lan.run('a', 'cat /etc/nginx/nginx.conf')).toContain('server 10.0.1.2:8080;');
  });

  test('the metrics port serves metrics and health checks', async () => {
    const page = new Page('how-to/troubleshoot.md');
    await lan.cluster(['a'], page.block('metrics port'));
    for (const label of ['metrics', 'ready']) await lan.followUntilShown('a', page, label);
  });

  test.each(['space', 'space with etcdctl'])(
    'a store over its quota accepts writes again after the commands in "%s"',
    async (block) => {
      if (block !== 'space' && !peers('etcdctl')) return;
      const page = new Page('how-to/recover.md');
      await lan.cluster(['a'], 'ETCD_QUOTA_BACKEND_BYTES=500000\n');
      const fill = `value=$(head -c 100000 /dev/zero | tr '\\0' x)
      for at in 1 2 3 4 5 6 7 8 9 10; do confetctl put /old/$at "$value" || exit 0; done 2>&1`;
      expect(await lan.run('a', fill)).toContain('database space exceeded');
      // How many of the values fit depends on when the database is flushed.
      expect(await lan.run('a', page.block('delete'))).toMatch(/^[1-9]\d*\n$/);
      expect(page.outputOf('delete')).toMatch(/^[1-9]\d*\n$/);
      // The guide sets a timeout with a flag, and the hosts of these tests have that variable, unlike a reader's.
      const adapt = (script: string) =>
        script.replace(/^(?=.*--command-timeout)/gm, 'env -u ETCDCTL_COMMAND_TIMEOUT ');
      for (const label of [block, 'disarm', 'defrag']) await lan.follow('a', page, label, { adapt });
      expect(
        await lan.run(
          'a',
          'confetctl put /new "$(head -c 100000 /dev/zero | tr "\\0" x)"; confetctl alarm list',
        ),
      ).toBe('OK\n');
    },
  );
});
