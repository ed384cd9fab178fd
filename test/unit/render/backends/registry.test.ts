import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { importOptional } from '../../../../src/render/backends/registry.js';

test.each<[string, (name: string) => Promise<unknown>]>([
  ['import', (name) => import(name)],
  // As in the bundle.
  ['require', async (name) => createRequire(import.meta.url)(name)],
])('a backend whose optional package is missing says what to install: %s', async (_how, load) => {
  const missing = importOptional('@redis/client', () => load('no-such-package-of-anyone'));
  await expect(missing).rejects.toThrow(
    'this backend needs the package @redis/client: run `npm install @redis/client`',
  );
});

test('any other error from loading the package is passed on', async () => {
  const broken = importOptional('x', () => Promise.reject(new TypeError('broken inside')));
  await expect(broken).rejects.toThrow('broken inside');
});
