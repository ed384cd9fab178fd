import { createReadStream, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, describe, expect, test } from 'vitest';
import { flatten } from '../../../../src/backends/flatten.ts';
import { listKeyFiles } from '../../../../src/backends/index.ts';
import { openSource, type SourceDeps, type SourceSpec } from '../../../../src/backends/registry.ts';
import type { Snapshot } from '../../../../src/backends/source.ts';
import { readInput } from '../../../../src/cli/confetctl/commands/keys/apply/input.ts';
import { messageOf } from '../../../../src/lib/index.ts';
import { render } from '../../templates/support.ts';

type Keys = Record<string, string>;
type Reader = (paths: readonly string[]) => Promise<Keys>;

const root = mkdtempSync(join(tmpdir(), 'readers-'));
afterAll(() => rmSync(root, { recursive: true }));

let directories = 0;
/** Writes the texts to `0.yaml`, `1.yaml` and so on, in a new directory. */
function write(texts: readonly string[], extension = 'yaml'): { directory: string; paths: string[] } {
  const directory = join(root, String(directories++));
  mkdirSync(directory);
  const paths = texts.map((text, index) => {
    const path = join(directory, `${index}.${extension}`);
    writeFileSync(path, text);
    return path;
  });
  return { directory, paths };
}

async function load(spec: SourceSpec, env = {}): Promise<Snapshot> {
  const source = await openSource(spec, { env } as SourceDeps);
  return await source.load([''], new AbortController().signal);
}

const keysOf = ({ pairs }: Snapshot): Keys => Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
const layerOf = (path: string) => ({ type: 'file', paths: [path] }) as const;

function applyInput(paths: readonly string[]) {
  const deps = {
    stdin: Readable.from([]),
    stderr: async () => {},
    streamFile: createReadStream,
    listKeyFiles,
  };
  return readInput(deps, paths, '');
}

const backend: Reader = async (paths) => keysOf(await load({ type: 'file', paths }));
const mock: Reader = async (paths) => keysOf(await load({ type: 'file', paths, strict: true }));
const apply: Reader = async (paths) => Object.fromEntries((await applyInput(paths)).keys);
const layers: Reader = async (paths) => keysOf(await load({ type: 'layered', layers: paths.map(layerOf) }));
const separatedLayers: Reader = async (paths) =>
  keysOf(await load({ type: 'layered', layers: paths.flatMap((path) => [layerOf(path), { type: 'env' }]) }));
const template: Reader = async ([path = '']) => {
  const parser = path.endsWith('.json') ? 'json' : 'parseYAML';
  const json = await render(`{{{toJson (${parser} text)}}}`, {
    keys: { '/text': readFileSync(path, 'utf8') },
  });
  const keys = new Map<string, string>();
  flatten(JSON.parse(json), keys);
  return Object.fromEntries(keys);
};

const numbers = Array.from({ length: 500 }, (_, index) => index);
const bomb = Array.from({ length: 9 }, (_, at) => `l${at}: &l${at} [${at ? `*l${at - 1},`.repeat(9) : 'x'}]`);

describe.each(Object.entries({ backend, mock, apply, template }))('one file, read by %s', (_name, read) => {
  test.each<[string, string, Keys]>([
    ['yaml', '\ufeffa: 1\r\nb: [x, {c: y1}]\r\n', { '/a': '1', '/b/0': 'x', '/b/1/c': 'y1' }],
    ['yaml', '# note\ra: 1\rb: 2', { '/a': '1', '/b': '2' }],
    ['yaml', '---\na: 1\n---\n# end\n', { '/a': '1' }],
    ['yaml', 'a: !!binary aGk=\nb: !!str 010\nc: !!int "7"', { '/a': 'hi', '/b': '010', '/c': '7' }],
    ['yaml', 'a: 1\nb:\nc: ~\nd: "null"\ne: {}', { '/a': '1', '/d': 'null' }],
    ['yaml', 'a: {x: 1, <<: [{x: 2, y: 2}, {y: 3}], "<<": 4}', { '/a/x': '1', '/a/y': '2', '/a/<<': '4' }],
    ['yaml', '{"a": b}', { '/a': 'b' }],
    [
      'json',
      '\ufeff{\r\n\t"a": [2.5, true, null],\r\n\t"2": ""}',
      { '/a/0': '2.5', '/a/1': 'true', '/2': '' },
    ],
    [
      'json',
      String.raw`{"\u00e9": "\" \\", "id": "1736046000000000000"}`,
      { '/é': '" \\', '/id': '1736046000000000000' },
    ],
  ])('%s %j has its keys', async (extension, text, keys) => {
    expect(await read(write([text], extension).paths)).toEqual(keys);
  });

  test('an anchor can be used any number of times', async () => {
    const text = `d: &d {a: 1}\n${numbers.map((number) => `k${number}: {<<: *d}\n`).join('')}`;
    expect(Object.keys(await read(write([text]).paths))).toHaveLength(numbers.length + 1);
  });

  test.each([
    ['yaml', 'password: !hunter2', 'an unknown tag'],
    ['yaml', 'password: !vault |\n  hunter2', 'an unknown tag'],
    ['yaml', 'a: !include {b: 1}', 'an unknown tag'],
    ['yaml', 'password: *hunter2', 'an alias without an earlier anchor'],
    ['yaml', 'a: &a [*a]', 'an alias without an earlier anchor'],
    ['yaml', 'a: !!binary hunter2!', 'not base64'],
    ['yaml', '{\n  // note\n  "a": 1\n}', 'JSON has none'],
    ['yaml', '{\n  /* note */\n  "a": 1\n}', 'JSON has none'],
    ['yaml', 'a: 1\n//old note: 2', 'JSON has none'],
    ['yaml', '[app]\nport = 80\n', 'YAML or JSON'],
    ['yaml', bomb.join('\n'), 'more than 1000000 keys'],
    ['json', '{\n  // note\n  "a": 1\n}', 'not valid JSON'],
  ])('%s %j is refused', async (extension, text, cause) => {
    const message = await read(write([text], extension).paths).then(() => 'accepted', messageOf);
    expect(message).toContain(cause);
    expect(message).not.toContain('hunter2');
  });
});

test.each([backend, mock, apply])(
  'aliases that yield too much, and deep nesting, are refused by %o',
  async (read) => {
    const repeated = `a: &a ${'x'.repeat(100_000)}\nb: [${'*a,'.repeat(700)}]`;
    await expect(read(write([repeated], 'yaml').paths)).rejects.toThrow('yield more than 64 MiB');
    const nested = `{"a": ${'['.repeat(20_000)}${']'.repeat(20_000)}}`;
    for (const extension of ['yaml', 'json'] as const)
      await expect(read(write([nested], extension).paths)).rejects.toThrow('nested too deeply');
  },
);

test.each([backend, mock, apply])(
  'a file over 16 MiB, and a quoted comment, are refused by %o',
  async (read) => {
    await expect(read(write([' '.repeat((16 << 20) + 1)], 'json').paths)).rejects.toThrow(
      'larger than 16 MiB',
    );
    await expect(read(write(['{"// a": 1}'], 'json').paths)).rejects.toThrow('JSON has no comments');
  },
);

test.each([
  ['a: 1\n---\nb: 2', 'a second document'],
  ['a: 2\na: 1', '"a" is already in line 1'],
])('only the backend accepts %j, and reports what it ignores', async (text, cause) => {
  const { paths } = write([text]);
  const snapshot = await load({ type: 'file', paths });
  expect([keysOf(snapshot), snapshot.ignored]).toEqual([{ '/a': '1' }, expect.stringContaining(cause)]);
  for (const read of [mock, apply, template]) await expect(read(paths)).rejects.toThrow(cause);
});

test.each(['yaml', 'json'])('only the backend converts a number in %s, and marks it', async (extension) => {
  const { paths } = write(['{"a": 1.10}'], extension);
  expect((await load({ type: 'file', paths })).pairs).toMatchObject([{ value: '1.1', isConverted: true }]);
  for (const read of [mock, apply]) expect(await read(paths)).toEqual({ '/a': '1.10' });
});

describe.each(Object.entries({ backend, mock, apply, layers, separatedLayers }))(
  'several files, read by %s',
  (_name, read) => {
    test.each<[string[], Keys]>([
      [['l: [a, b, c]', 'l: [d]'], { '/l/0': 'd' }],
      [['l: [a]\nk: 1', 'l: []'], { '/k': '1' }],
      [['t: {old: {a: 1, l: [x]}, older: 2}', 't: {old: null}'], { '/t/older': '2' }],
      [['a: 1\nb: 2', 'a: ~'], { '/b': '2' }],
      [['a: {b: 1}', 'a:\nc: 2'], { '/a/b': '1', '/c': '2' }],
      [['a: {b: 1}', 'a: null', 'a: {c: 2}'], { '/a/c': '2' }],
    ])('%j', async (texts, keys) => {
      expect(await read(write(texts).paths)).toEqual(keys);
    });
  },
);

test('a null removes no key of another backend, and no stored list', async () => {
  const { paths } = write(['a: 1\nl: [x]\nk: 1', 'a: null\nl: null']);
  const stack = paths.flatMap((path) => [{ type: 'env' } as const, layerOf(path)]);
  expect(keysOf(await load({ type: 'layered', layers: stack }, { A: '2' }))).toEqual({
    '/a': '2',
    '/k': '1',
  });
  expect((await applyInput(paths)).lists.size).toBe(0);
  expect((await load({ type: 'file', paths })).hasBlankFile).toBe(false);
});

describe.each(Object.entries({ mock, apply }))('one directory, read by %s', (_name, read) => {
  test.each([
    ['a: 1', 'a: 2'],
    ['a: [x, y]', 'a: [x]'],
    ['a: [x]', 'a: []'],
    ['a: [{b: 1}]', 'a: [{c: 1}]'],
    ['a: [x]', 'a: x'],
  ])('%j and %j conflict', async (...texts) => {
    const { directory, paths } = write(texts);
    await expect(read([directory])).rejects.toThrow(`${paths.join(' and ')} give "/a" different values`);
  });

  test('may repeat a value or a list', async () => {
    const { directory } = write(['a: 1\nl: [x]', 'a: "1"\nl: [x]\nb: 2']);
    expect(await read([directory])).toEqual({ '/a': '1', '/l/0': 'x', '/b': '2' });
  });
});
