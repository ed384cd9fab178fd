import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Store } from '../../../compat/clients/store.ts';
import { KINDS } from '../../../compat/etcd/servers.ts';
import { KubeApiserver, type KubeList, type KubeObject } from '../../../support/kube-apiserver.ts';
import { installedClient } from '../../../support/peers.ts';

const directory = installedClient('kube-apiserver');

/** ConfigMaps are listed and watched through kube-apiserver's cache. For Secrets, each request goes to the store. */
const RESOURCES = ['configmaps', 'secrets'];
const NO_CACHE_FOR_SECRETS = '--watch-cache-sizes=secrets#0';

describe.skipIf(directory === undefined).each(KINDS)('kube-apiserver with %s over mutual TLS', (kind) => {
  let store: Store;
  let kube: KubeApiserver;
  beforeAll(async () => {
    store = await Store.start(kind, 'https');
    kube = await KubeApiserver.start(join(directory ?? '', 'kube-apiserver'), store, NO_CACHE_FOR_SECRETS);
  });
  afterAll(async () => {
    await kube?.stop();
    await store?.stop();
  });

  async function create(path: string, name: string): Promise<KubeObject> {
    const created = await kube.call('POST', path, { metadata: { name } });
    expect(created).toMatchObject({ status: 201 });
    return created.body;
  }

  /** Creates a namespace, and returns the path of a resource in it. */
  async function newCollection(prefix: string, resource: string): Promise<string> {
    await create('/api/v1/namespaces', `${prefix}-${resource}`);
    return `/api/v1/namespaces/${prefix}-${resource}/${resource}`;
  }

  describe.each(RESOURCES)('%s', (resource) => {
    test('a name is created once, and one of several concurrent updates wins', async () => {
      const path = await newCollection('conflicts', resource);
      const created = await create(path, 'a');
      expect(await store.etcdctl('get', '--prefix', '--keys-only', `/registry/${resource}/`)).toContain(
        `/registry/${resource}/conflicts-${resource}/a\n`,
      );
      expect(await kube.call('POST', path, { metadata: { name: 'a' } })).toMatchObject({
        status: 409,
        body: { reason: 'AlreadyExists' },
      });

      const updates = await Promise.all(
        ['1', '2', '3'].map((n) => kube.call('PUT', `${path}/a`, { ...created, data: { writer: btoa(n) } })),
      );
      expect(updates.map(({ status }) => status).sort((a, b) => a - b)).toEqual([200, 409, 409]);
      expect(await kube.call('GET', `${path}/a`)).toEqual(updates.find(({ status }) => status === 200));
    });

    test('the pages of a list show one revision, whatever is written between them', async () => {
      const path = await newCollection('pages', resource);
      const names = Array.from({ length: 50 }, (_, index) => `item-${10 + index}`);
      await Promise.all(names.map((name) => create(path, name)));
      const list = async (token = ''): Promise<KubeList> =>
        (await kube.call<KubeList>('GET', `${path}?limit=20&continue=${token}`)).body;

      const first = await list();
      expect(await kube.call('DELETE', `${path}/item-40`)).toMatchObject({ status: 200 });
      await create(path, 'item-99');
      const second = await list(first.metadata.continue);
      const third = await list(second.metadata.continue);

      const pages = [first, second, third].map(({ items }) => items.map(({ metadata }) => metadata.name));
      expect(pages).toEqual([names.slice(0, 20), names.slice(20, 40), names.slice(40)]);
      expect(third.metadata.continue).toBeUndefined();
    });
  });

  test('watches deliver each event once across restarts of the store', async () => {
    const watches = await Promise.all(
      RESOURCES.map(async (resource) => {
        const path = await newCollection('watches', resource);
        const { body } = await kube.call<KubeList>('GET', path);
        return { path, events: await kube.watch(path, body.metadata.resourceVersion) };
      }),
    );
    for (const { path } of watches) await create(path, 'a');
    await store.restart('SIGKILL');
    await kube.waitUntilReady();
    for (const { path } of watches) await create(path, 'b');
    await store.restart('SIGTERM');
    await kube.waitUntilReady();
    for (const { path, events } of watches) {
      expect(await kube.call('DELETE', `${path}/a`)).toMatchObject({ status: 200 });
      await expect.poll(() => events).toEqual(['ADDED a', 'ADDED b', 'DELETED a']);
    }
  });

  // While it starts, kube-apiserver cancels dozens of dials, some in the middle of the handshake.
  test('the log of the store blames no certificate', () => {
    expect(store.log.split('\n').filter((line) => /"warn".*certificate/.test(line))).toEqual([]);
  });
});
