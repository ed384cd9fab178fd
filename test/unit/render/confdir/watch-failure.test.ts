import fs, { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { watchConfdir } from '../../../../src/render/confdir/watch.js';
import { QuickClock } from '../../../support/clocks.js';

/** Makes every fs.watch fail, until the returned spy gets its real implementation back. */
function failWatches() {
  const watch = vi.spyOn(fs, 'watch').mockImplementation(() => {
    throw Object.assign(new Error('ENOSPC: System limit for number of file watchers reached'), {
      code: 'ENOSPC',
    });
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    watch.mockRestore();
    syncBuiltinESMExports();
  });
  return watch;
}

test('while watching fails, changes are reported periodically and watching is retried', async () => {
  const watch = failWatches();
  const root = mkdtempSync(join(tmpdir(), 'watch-failure-'));
  for (const name of ['conf.d', 'templates']) mkdirSync(join(root, name));
  const errors: string[] = [];
  let changes = 0;
  let wake = (): void => {};
  const watching = await watchConfdir(root, {
    // Minutes pass in milliseconds.
    clock: new QuickClock(10_000),
    onChange: () => {
      changes++;
      wake();
    },
    onError: (message) => errors.push(message),
  });
  const changesReach = async (count: number): Promise<void> => {
    while (changes < count) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  };
  await changesReach(3);
  expect(errors).toEqual([expect.stringContaining('ENOSPC')]);
  watch.mockReset();
  await vi.waitFor(() => expect(watch).toHaveReturned(), { timeout: 30_000 });
  await watching.close();
  rmSync(root, { recursive: true });
});
