import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { STORES, Store } from '../../../compat/clients/store.ts';
import { run, WAIT_MS } from '../../../support/child.ts';
import { installedClient } from '../../../support/peers.ts';

const library = installedClient('etcd3gw');

describe.skipIf(library === undefined).each(STORES)('etcd3gw with $kind over $scheme', ({ kind, scheme }) => {
  let store: Store;
  beforeAll(async () => {
    store = await Store.start(kind, scheme);
  });
  afterAll(() => store?.stop());

  test.each(['keys', 'leases', 'locks', 'watches'])('%s', async (scenario) => {
    const { code, stderr } = await run(
      'python3',
      [join(import.meta.dirname, 'etcd3gw-client.py'), scenario],
      {
        env: { ...store.env, PYTHONPATH: library ?? '' },
        timeoutMs: 2 * WAIT_MS,
      },
    );
    expect(code, stderr).toBe(0);
  });
});
