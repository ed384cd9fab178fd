import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { readInput } from '../../../../../../../src/cli/confetctl/commands/keys/apply/input.js';

/** Reads a directory whose files have these texts. */
function read(...texts: readonly string[]) {
  const deps = {
    stdin: Readable.from([]),
    listKeyFiles: async () => texts.map((_, index) => `${index}.yaml`),
    streamFile: (path: string) => Readable.from([texts[Number.parseInt(path, 10)] ?? '']),
  };
  return readInput(deps, ['keys'], '/web/');
}

test.each(['{}', '[]', '# No servers are left.\n---\n{ }\n'])('%j means no keys', async (text) => {
  expect(await read(text)).toEqual(new Map());
});

test.each(['', 'null', '{"web": null}', 'web:', '{"web": {}}', '{"web": {"a": null}}', '{"items": []}'])(
  '%j is refused, also beside a file with keys',
  async (text) => {
    await expect(read(text)).rejects.toThrow('0.yaml has no values: if you mean no keys, write {}');
    await expect(read('web: {a: 1}', text)).rejects.toThrow('1.yaml');
  },
);
