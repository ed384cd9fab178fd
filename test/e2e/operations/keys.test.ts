import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { canEnterMachine } from '../../support/new-machine.js';
import { peers } from '../../support/peers.js';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from './lan.js';

describe.skipIf(!canEnterMachine())('docs/how-to: keys', { timeout: LAN_TEST_TIMEOUT_MS }, () => {
  let lan: Lan;
  beforeAll(async () => {
    lan = await Lan.start('a');
  });
  afterAll(() => lan?.close());

  test('the author of a change can be found, and the change undone', async () => {
    const page = new Page('how-to/undo.md');
    await lan.cluster(['a']);
    await lan.run('a', 'confetctl put /app/a 1; confetctl put /app/b 2; confetctl del --prefix /app/a');
    await lan.expectOutput('a', 'cat /etc/app.conf', /^2 \n$/);
    const here = (script: string): string =>
      script
        .replace('/etc/nginx/nginx.conf', '/etc/app.conf')
        .replace('/web/servers/3', '/app/a')
        .replaceAll('/web', '/app');
    expect(await lan.run('a', here(page.block('why')))).toMatch(
      /^ +delete +\/app\/a +revision 4, by anonymous/m,
    );
    const history = await lan.run('a', here(page.block('history')));
    expect(history).toMatch(/^4 {2}\S+ \S+ {2}anonymous through a {2}deleted: "1"$/m);
    expect(history.match(/ through a /g)).toHaveLength(5);
    const undo = page.block('undo').replaceAll('56', '3');
    await lan.run('a', here(undo));
    await lan.expectOutput('a', 'cat /etc/app.conf', /^1 2 \n$/);
  });

  test.each(['space', 'space with etcdctl'])(
    'a store over its quota accepts writes again after the commands in "%s"',
    async (block) => {
      if (block !== 'space' && !peers('etcdctl')) return;
      const page = new Page('how-to/space.md');
      await lan.cluster(['a'], 'ETCD_QUOTA_BACKEND_BYTES=500000\n');
      const fill = `value=$(head -c 100000 /dev/zero | tr '\\0' x)
      for at in 1 2 3 4 5 6 7 8 9 10; do confetctl put /old/$at "$value" || exit 0; done 2>&1`;
      expect(await lan.run('a', fill)).toContain('database space exceeded');
      if (block !== 'space') await lan.run('a', 'confetctl del --prefix /old/');
      await lan.run('a', page.block(block));
      if (block !== 'space') await lan.run('a', 'confetctl alarm disarm');
      const defrag = page.block('defrag');
      expect(await lan.run('a', defrag)).toContain('Finished defragmenting etcd member');
      expect(
        await lan.run(
          'a',
          'confetctl put /new "$(head -c 100000 /dev/zero | tr "\\0" x)"; confetctl alarm list',
        ),
      ).toBe('OK\n');
    },
  );
});
