import { expect, test, vi } from 'vitest';
import { keysInUse } from '../../../../../src/cli/confetctl/keys/in-use.ts';
import type { Client } from '../../../../../src/client/index.ts';
import type { HostWithResources } from '../../../../../src/fleet/index.ts';

const OTHER = {
  host: { name: 'other' },
  resources: { files: [{ dest: '/out', subtrees: [''] }], hooks: [] },
} as unknown as HostWithResources;

test.each([
  ['another host', () => Promise.reject(new Error('not a confetd'))],
  ['a file with a problem', async () => ({ timedOut: false, problems: [{}], unreadKeys: [] })],
  ['a slow file', async () => ({ timedOut: true, problems: [], unreadKeys: [] })],
])('assumes that %s reads a key only if its top directory exists with a slash', async (who, renderWait) => {
  const stored = Buffer.from('/web/servers/a');
  const store = {
    renderHost: () => Promise.reject(new Error('not a confetd')),
    renderWait,
    range: async ({ key, rangeEnd }: { key: Buffer; rangeEnd: Buffer }) => ({
      count: Number(key.compare(stored) <= 0 && stored.compare(rangeEnd) < 0),
    }),
  } as unknown as Client;
  const keys = ['foo', 'we', 'locks/a', 'web/servers/b'].map((key) => Buffer.from(key));
  const readHosts = async () => (who === 'another host' ? [OTHER] : []);
  expect((await keysInUse(store, keys, 2, readHosts)).map(String)).toEqual(['web/servers/b']);
});

test('reads the records of the hosts only if they decide about a warning, and then once', async () => {
  const store = {
    renderHost: () => Promise.reject(new Error('not a confetd')),
    renderWait: () => Promise.reject(new Error('not a confetd')),
    range: async ({ key }: { key: Buffer }) => ({ count: Number(String(key) === '/web/') }),
  } as unknown as Client;
  const readHosts = vi.fn(async () => [OTHER]);
  const inUse = (...keys: string[]) =>
    keysInUse(
      store,
      keys.map((key) => Buffer.from(key)),
      2,
      readHosts,
    );
  expect(await inUse('greeting', 'locks/a')).toEqual([]);
  expect(readHosts).not.toHaveBeenCalled();
  expect(await inUse('web/a', 'web/b')).toHaveLength(2);
  expect(readHosts).toHaveBeenCalledOnce();
});
