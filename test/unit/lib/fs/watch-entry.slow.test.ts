import { appendFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { watchEntry } from '../../../../src/lib/fs/watch-entry.ts';
import { removeScratch, scratch } from '../../../support/daemon.ts';

afterEach(removeScratch);

test('a busy directory is not watched for a while, and no change of the entry is missed', async () => {
  const directory = scratch();
  const link = join(directory, 'current');
  symlinkSync('first', link);
  const resumptions: (() => void)[] = [];
  const schedule = (_delayMs: number, task: () => void) => {
    resumptions.push(task);
    return { cancel() {} };
  };
  const onEvent = vi.fn();
  const watcher = watchEntry(directory, 'current', { schedule }, onEvent);
  onTestFinished(() => watcher.close());
  /** Writes to other files until the watch pauses. Returns the function that ends the pause. */
  const flood = (): Promise<() => void> =>
    vi.waitUntil(
      () => {
        for (let write = 0; write < 200; write++) appendFileSync(join(directory, `log${write % 2}`), 'x');
        return resumptions.pop();
      },
      { timeout: 30_000 },
    );

  (await flood())();
  expect(onEvent).not.toHaveBeenCalled();

  const resume = await flood();
  rmSync(link);
  symlinkSync('second', link);
  resume();
  expect(onEvent).toHaveBeenCalledTimes(1);

  rmSync(link);
  await vi.waitFor(() => expect(onEvent).toHaveBeenCalledTimes(2), { timeout: 30_000 });
});
