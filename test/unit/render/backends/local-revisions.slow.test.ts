import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { parseText } from '../../../../src/render/backends/file/parse.js';
import { LocalRevisions } from '../../../../src/render/backends/local-revisions.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

test("a key doesn't keep the version of the file in which it has last changed", async () => {
  const revisions = new LocalRevisions('file');
  const lines = [`# ${'x'.repeat(200_000)}`];
  const heapAfterEdits = async (edits: number): Promise<number> => {
    for (let edit = 0; edit < edits; edit++) {
      lines.push(`/web/servers/${lines.length}: server${lines.length}.example.com`);
      const { value } = await parseText(lines.join('\n'), false);
      revisions.update(value as Map<string, string>);
    }
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const before = await heapAfterEdits(5);
  // All versions together have 10 MB.
  expect((await heapAfterEdits(50)) - before).toBeLessThan(4_000_000);
  expect(revisions.snapshot().pairs).toHaveLength(55);
});
