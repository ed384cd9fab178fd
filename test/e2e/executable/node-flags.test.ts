import { join, resolve } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { NODE_FLAGS } from '../../../packaging/executable/node-flags.ts';
import { platformPackage } from '../../../packaging/executable/platform-package.ts';
import { BUILD_TIMEOUT_MS } from '../../support/builds.ts';
import { run } from '../../support/child.ts';

/** The Node.js that the executable is built from. */
let node: string;
beforeAll(() => {
  node = join(platformPackage(resolve('packaging/runtime'), `node-linux-${process.arch}`), 'bin/node');
}, BUILD_TIMEOUT_MS);

/** V8 accepts compiled code only if it was compiled with the same tag, which depends on most flags. */
async function cacheTag(options: readonly string[], before = ''): Promise<string> {
  const { code, stdout, stderr } = await run(node, [
    ...options,
    '-p',
    `${before}; v8.cachedDataVersionTag()`,
  ]);
  expect([code, stderr]).toEqual([0, '']);
  return stdout;
}

test("V8 accepts Node's compiled code with the executable's flags, also after a thread has started", async () => {
  const plain = await cacheTag([]);
  expect(await cacheTag(NODE_FLAGS)).toBe(plain);
  // As in src/main/adapters/start-thread.ts.
  const reset = "v8.setFlagsFromString('--max-old-space-size=0 --max-semi-space-size=0')";
  expect(await cacheTag(NODE_FLAGS, reset)).toBe(plain);
  expect(await cacheTag([...NODE_FLAGS, '--heap-growing-percent=30'])).not.toBe(plain);
});
