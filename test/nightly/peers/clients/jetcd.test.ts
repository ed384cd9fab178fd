import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { STORES, Store } from '../../../compat/clients/store.ts';
import { run, WAIT_MS } from '../../../support/child.ts';
import { installedClient } from '../../../support/peers.ts';

const libraries = installedClient('jetcd');

describe.skipIf(libraries === undefined).each(STORES)('jetcd with $kind over $scheme', ({ kind, scheme }) => {
  test('keys, transactions, watches, leases and locks', async () => {
    const store = await Store.start(kind, scheme);
    onTestFinished(() => store.stop());
    const source = join(import.meta.dirname, 'JetcdClient.java');
    const { code, stderr } = await run('java', ['--class-path', `${libraries}/*`, source], {
      env: store.env,
      timeoutMs: 3 * WAIT_MS,
    });
    expect(code, stderr).toBe(0);
  });
});
