import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { parseKeysFile } from '../../../src/backends/file/keys-file.ts';
import { LocalRevisions } from '../../../src/backends/local-revisions.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

test("a key doesn't keep the version of the file in which it has last changed", async () => {
  const revisions = new LocalRevisions('file');
  const lines = [`# ${'x'.repeat(200_000)}`];
  const heapAfterEdits = async (edits: number): Promise<number> => {
    for (let edit = 0; edit < edits; edit++) {
      lines.push(`/web/servers/${lines.length}: server${lines.length}.example.com`);
      const { keys } = await parseKeysFile(lines.join('\n'), { name: 'k.yaml' });
      revisions.update(keys ?? new Map());
    }
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const before = await heapAfterEdits(5);
  // All versions together have 10 MB.
  expect((await heapAfterEdits(50)) - before).toBeLessThan(4_000_000);
  expect(revisions.snapshot().pairs).toHaveLength(55);
});
