import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon } from '../../support/daemon.js';

/** The size and the time of the last change of everything in a directory. */
async function describeTree(directory: string): Promise<string[]> {
  const names = (await readdir(directory, { recursive: true })).sort();
  return await Promise.all(
    names.map(async (name) => {
      const { size, ctimeMs } = await stat(join(directory, name));
      return `${name} ${size} ${ctimeMs}`;
    }),
  );
}

test('a data directory of an older format is refused and left unchanged', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  await daemon.stop();
  const member = join(daemon.dataDir, 'member');
  await rm(join(member, 'snap/FORMAT'));
  const before = await describeTree(member);
  await expect(daemon.restart()).rejects.toThrow(/older confetd.*snapshot save.*snapshot restore/);
  expect(await daemon.process.exited).toMatchObject({ code: 78 });
  expect(await describeTree(member)).toEqual(before);
});
