import { expect, onTestFinished, test } from 'vitest';
import { eventually, spawnConfetctl } from '../../support/daemon.ts';
import { eachStore } from '../../support/stores.ts';

const KEY = '/services/web/a';

test.each(eachStore())(
  'in $name, a registered key returns after a deletion, passes to a successor without a gap, and is removed at the end',
  async ({ start }) => {
    const store = await start();
    onTestFinished(async () => {
      await store.stop();
    });
    const register = async (ttl: string, value: string) => {
      const child = spawnConfetctl(['--endpoints', store.endpoint, 'register', '--ttl', ttl, KEY, value]);
      onTestFinished(async () => {
        await child.end('SIGKILL');
      });
      await child.printed(`${KEY}: registered`);
      return child;
    };
    const stored = async () => JSON.parse((await store.confetctl('get', '-w', 'json', KEY)).stdout).kvs?.[0];

    await (await register('60s', 'first')).end('SIGKILL');
    const successor = await register('6s', 'second');
    expect(await stored()).toMatchObject({ version: 2 });
    await store.confetctl('del', KEY);
    await eventually(async () => expect(await stored()).toMatchObject({ version: 1 }));
    await successor.end('SIGTERM');
    expect(await stored()).toBeUndefined();
  },
);
