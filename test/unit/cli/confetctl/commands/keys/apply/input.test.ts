import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { readInput } from '../../../../../../../src/cli/confetctl/commands/keys/apply/input.ts';

/** Reads files with these texts, each as an argument of its own. */
function read(...texts: readonly string[]) {
  const deps = {
    stdin: Readable.from([]),
    listKeyFiles: async (path: string) => ({ files: [path], backups: [] }),
    stderr: async () => {},
    streamFile: (path: string) => Readable.from([texts[Number.parseInt(path, 10)] ?? '']),
  };
  return readInput(
    deps,
    texts.map((_, index) => `${index}.yaml`),
    '/web/',
  );
}

test.each(['{}', '[]', '# No servers are left.\n---\n{ }\n'])('%j means no keys', async (text) => {
  expect(await read(text)).toEqual({ keys: new Map(), lists: new Map() });
});

test.each(['', 'null', '{"web": null}', 'web:', '{"web": {}}', '{"web": {"a": null}}'])(
  '%j is refused, also beside a file with keys',
  async (text) => {
    await expect(read(text)).rejects.toThrow('0.yaml has no values: if you mean no keys, write {}');
    await expect(read('web: {a: 1}', text)).rejects.toThrow('1.yaml');
  },
);

test.each([
  ['{"items": []}', 'the key "/items/" is not under --prefix /web/'],
  ['_confetd: []', 'the key "/_confetd/" is reserved'],
])('the empty list %j is refused, because it would delete keys', async (text, message) => {
  await expect(read(text)).rejects.toThrow(message);
});

test.each([
  [['web: [a, null, c]', 'web: [d]'], { '/web/0': 'd' }],
  [['web: {l: [a], k: 1}', '{"web": {"l": []}}'], { '/web/k': '1' }],
  [['web: [{a: 1, l: [x, y]}, {a: 2}]', 'web: [{l: [z]}]'], { '/web/0/l/0': 'z' }],
  [['[{key: /web/1, value: a}, {key: /web/k, value: b}]', 'web/: [c]'], { '/web/0': 'c', '/web/k': 'b' }],
  [['web: [a, b]', 'web: [c]', 'web/1: d'], { '/web/0': 'c', '/web/1': 'd' }],
  [['web/l: [a]', 'web/l: none'], { '/web/l': 'none' }],
  [['web/l: none', 'web/l: [a]'], { '/web/l/0': 'a' }],
])('a later file replaces the list of an earlier one: %j', async (texts, keys) => {
  expect(Object.fromEntries((await read(...texts)).keys)).toEqual(keys);
});
