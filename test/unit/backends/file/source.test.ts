import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { FileSource, type WatchPaths } from '../../../../src/backends/file/source.ts';
import { formatNumber } from '../../../../src/backends/flatten.ts';
import type { ChangeBatch, Snapshot, SourceListener } from '../../../../src/backends/source.ts';
import { BAD_LIST_ITEM } from '../../../support/messages.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'file-source-'));
});
afterEach(() => rm(directory, { recursive: true }));

const at = (name: string) => join(directory, name);
const never: WatchPaths = () => Promise.resolve({ close: () => Promise.resolve() });
const signal = new AbortController().signal;

/** Keys and values of files with these contents. */
async function loadKeys(files: Record<string, string | Buffer>): Promise<Record<string, string>> {
  for (const [name, content] of Object.entries(files)) await writeFile(at(name), content);
  const { pairs } = await new FileSource({ paths: Object.keys(files).map(at) }, never).load([''], signal);
  return Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
}

const failure = (files: Record<string, string | Buffer>) =>
  loadKeys(files).then(
    () => 'no failure',
    (error: Error & { code?: string }) => `${error.code} ${error.message.replaceAll(directory, '')}`,
  );

describe('keys of files', () => {
  test('lack the items of an earlier list, in the backend and for --mock', async () => {
    const files = { 'a.yaml': 'l: [a, b]', 'b.json': '{"l": ["c"]}' };
    expect(await loadKeys(files)).toEqual({ '/l/0': 'c' });
    const mock = new FileSource({ paths: Object.keys(files).map(at), strict: true }, never);
    expect((await mock.load([''], signal)).pairs).toMatchObject([{ key: '/l/0', value: 'c' }]);
  });

  test('are the paths of nested maps, as confd reads its golden data', async () => {
    const path = fileURLToPath(new URL('../../../support/fixtures/source/data.yaml', import.meta.url));
    const { pairs, origin, revision } = await new FileSource({ paths: [path] }, never).load([''], signal);
    expect([origin, revision]).toEqual([`file:${path}`, 1]);
    const keys = pairs.map(({ key }) => key);
    expect(keys).toEqual([...keys].sort((a, b) => (a < b ? -1 : 1)));
    const values = Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
    expect(values).toMatchObject({
      '/key': 'foobar',
      '/empty': '',
      '/database/port': '3306',
      '/upstream/app10': '10.0.1.9:8080',
      '/nested/west/deep/x': '3',
      '/services/web/b': '{"Id":"host2"}',
      '/multi': 'l1\nl2',
      '/uni': 'héllo ☃',
    });
    expect(keys).toHaveLength(21);
  });

  test('are the same from YAML and from JSON: lists by index, numbers without exponents, and no nulls', async () => {
    const expected = {
      '/list/0': 'a',
      '/list/1/x': '1',
      '/list/2': 'true',
      '/n/int': '1000000',
      '/n/huge': '12345678901234567890',
      '/n/float': '1.5',
      '/n/exp': '1000000000000000000000',
      '/n/tiny': '0.0000001',
      '/text': '007',
      '/7': 'seven',
      '/a/b/c': 'd',
    };
    const json =
      '{"list":["a",{"x":1},true,null],"n":{"int":1000000,"huge":12345678901234567890,"float":1.50,"exp":1e21,"tiny":1e-7},"text":"007","7":"seven","none":null,"empty":{},"a//b/":{"c":"d"}}';
    const yaml =
      'list: [a, {x: 1}, true, ~]\nn: {int: 1000000, huge: 12345678901234567890, float: 1.50, exp: 1e21, tiny: 1e-7}\ntext: "007"\n7: seven\nnone:\nempty: {}\na//b/: {c: d}\n';
    expect(await loadKeys({ 'a.json': json })).toEqual(expected);
    expect(await loadKeys({ 'a.yaml': yaml })).toEqual(expected);
    expect(await loadKeys({ 'b.json': '{"a": 1, "b": {"c": [false]}}' })).toEqual({
      '/a': '1',
      '/b/c/0': 'false',
    });
  });

  test('have the values that confd reads', async () => {
    const scalars = readFileSync(
      new URL('../../../support/fixtures/source/confd-scalars.json', import.meta.url),
      'utf8',
    );
    const expected = JSON.parse(scalars) as Record<string, string | null>;
    const texts = Object.keys(expected);
    const keys = await loadKeys({ 'a.yaml': texts.map((text, at) => `k${at}: ${text}\n`).join('') });
    expect(Object.fromEntries(texts.map((text, at) => [text, keys[`/k${at}`] ?? null]))).toEqual(expected);
    const tagged = `a: "yes"\nb: '0777'\nc: !!str 010\nd: |-\n  on\ne: [yes, &x off, *x]\nf: 1\nf: 2\n---\ng: other\n`;
    expect(await loadKeys({ 'b.yaml': tagged })).toEqual({
      '/a': 'yes',
      '/b': '0777',
      '/c': '010',
      '/d': 'on',
      '/e/0': 'true',
      '/e/1': 'false',
      '/e/2': 'false',
      '/f': '2',
    });
  });

  test('have names as they are written', async () => {
    const yaml = 'yes: no\nport: 22:22\nday: 2001-12-14\nbase: &b {x: 1}\nuse: {<<: *b, y: 2}\n0777: 1\n';
    expect(await loadKeys({ 'a.yml': yaml })).toEqual({
      '/yes': 'false',
      '/0777': '1',
      '/port': '22:22',
      '/day': '2001-12-14',
      '/base/x': '1',
      '/use/x': '1',
      '/use/y': '2',
    });
  });

  test('come from several files and directories, of which the last one wins', async () => {
    await mkdir(at('d/deep'), { recursive: true });
    await writeFile(at('d/deep/1.yml'), 'a: deep\nc: 3');
    await writeFile(at('d/own.conf'), 'd: 4');
    await writeFile(at('d/z.json~'), '{"a": "old"}');
    await writeFile(at('d/.hidden.yaml'), 'not: read');
    await writeFile(at('d/z.json'), '{"a": "z"}');
    await writeFile(at('first.yaml'), 'a: first\nb: 1\n');
    const source = new FileSource({ paths: [at('first.yaml'), at('d')] }, never);
    const { pairs } = await source.load([''], signal);
    expect(pairs.map(({ key, value }) => `${key}=${value}`)).toEqual(['/a=z', '/b=1', '/c=3', '/d=4']);
    const hidden = new FileSource({ paths: [at('d')], filter: '.*.yaml' }, never);
    expect((await hidden.load([''], signal)).pairs.map(({ key }) => key)).toEqual(['/not']);
    expect((await source.load(['/b', '/c'], signal)).pairs.map(({ key }) => key)).toEqual(['/b', '/c']);
  });

  test('print numbers as Go does', () => {
    const texts = [
      0,
      -0,
      0.1,
      -1.5e-9,
      1.25e22,
      123e20,
      5e-324,
      -1e300,
      Number.POSITIVE_INFINITY,
      Number.NaN,
    ].map(formatNumber);
    expect(texts.slice(0, 6)).toEqual([
      '0',
      '-0',
      '0.1',
      '-0.0000000015',
      '12500000000000000000000',
      '12300000000000000000000',
    ]);
    expect(texts[6]).toBe(`0.${'0'.repeat(323)}5`);
    expect(texts[7]).toBe(`-1${'0'.repeat(300)}`);
    expect(texts.slice(8)).toEqual(['+Inf', 'NaN']);
  });
});

describe('a broken file', () => {
  test('is reported with line and column', async () => {
    expect(await failure({ 'a.yaml': 'a: 1\nb: [1, 2\nc: 3\n' })).toMatch(/^source \/a\.yaml:[23]:\d+: \S/);
    const json = (text: string) => failure({ 'a.json': text });
    expect(await json('{\n  "a": 1,\n  "b": }\n')).toMatch(
      /^source \/a\.json:3:8: not valid JSON: invalid character '}' looking for beginning of value$/,
    );
    expect(await json('{"a": "x\n"}')).toMatch(
      /^source \/a\.json:1:9: not valid JSON: invalid character '\\n' in string literal/,
    );
    expect(await json('{"a": 1')).toMatch(/^source \/a\.json:1:8: not valid JSON: \S/);
    expect(await json('{"a": tru}')).toMatch(/^source \/a\.json:1:10: not valid JSON: \S/);
    expect(await json('{"a": 1} x')).toMatch(/^source \/a\.json:1:10: not valid JSON: \S/);
    expect(await failure({ 'a.yaml': 'a\n' })).toBe(
      'source /a.yaml: expected a map of keys at the top, in YAML or JSON',
    );
    expect(await failure({ 'a.yaml': '- a\n' })).toBe(`source /a.yaml: item 1 of the list: ${BAD_LIST_ITEM}`);
    expect(await failure({ 'a.yaml': Buffer.from([0x61, 0x3a, 0x20, 0xff]) })).toMatch(/not UTF-8/);
    expect(await failure({ 'a.yaml': '? {x: 1}\n: y\n' })).toMatch(/:1:3: a key that is a list or a map/);
    const deep = `a: ${'['.repeat(5000)}${']'.repeat(5000)}`;
    expect(await failure({ 'a.yaml': deep })).toMatch(/^source \/a\.yaml/);
    const bomb = `a: &a [x]\n${'bcdefgh'.replace(/./g, (n, i: number) => `${n}: &${n} [${`*${'abcdefg'[i]},`.repeat(20)}]\n`)}`;
    expect(await failure({ 'a.yaml': bomb })).toMatch(/^source \/a\.yaml/);
  });

  test('in a directory is reported with the hint to use --filter', async () => {
    await mkdir(at('d'));
    await writeFile(at('d/README'), 'Keys\n');
    await expect(new FileSource({ paths: [at('d')] }, never).load([''], signal)).rejects.toThrow(
      `${at('d/README')}: expected a map of keys at the top, in YAML or JSON; if it contains no keys, leave it out with --filter "*.yaml"`,
    );
  });

  test('that is a .env file is reported with the way to load it', async () => {
    expect(await failure({ 'app.env': 'APP_PORT=80\n' })).toContain(
      'export its variables, and use --backend env',
    );
  });

  test('that is missing is reported', async () => {
    const source = new FileSource({ paths: [at('none.yaml')] }, never);
    await expect(source.load([''], signal)).rejects.toThrow(
      `${at('none.yaml')}: no such file: correct the path, or create it`,
    );
  });

  test('may be empty', async () => {
    expect(await loadKeys({ 'a.yaml': '# nothing\n', 'b.json': 'null' })).toEqual({});
  });
});

/** A watcher that reports a change when the test calls `change`. */
function manualWatch() {
  let change = (): void => {};
  let closed = 0;
  const watch: WatchPaths = (_paths, listener) => {
    change = listener.onChange;
    return Promise.resolve({
      close: () => {
        closed++;
        return Promise.resolve();
      },
    });
  };
  return { watch, change: () => change(), closed: () => closed };
}

/** Records the events of a subscription in order, and lets a test wait for them. */
class EventLog implements SourceListener {
  readonly events: (Snapshot | ChangeBatch | string)[] = [];
  /** The number of `connected` events. */
  connections = 0;
  #wake = (): void => {};
  connected = (): void => {
    this.connections++;
    this.#wake();
  };
  snapshot = (snapshot: Snapshot) => this.#add(snapshot);
  changes = (batch: ChangeBatch) => this.#add(batch);
  disconnected = (reason: string) => this.#add(reason);
  async until(count: number): Promise<void> {
    while (this.events.length < count) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
  async untilConnected(count: number): Promise<void> {
    while (this.connections < count) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
  #add(event: Snapshot | ChangeBatch | string): void {
    this.events.push(event);
    this.#wake();
  }
}

describe('a subscription to files', () => {
  test('gets a snapshot and then one revision for each change, restricted to its subtrees', async () => {
    const { watch, change, closed } = manualWatch();
    await writeFile(at('a.yaml'), 'a: 1\nb: 2\n');
    const source = new FileSource({ paths: [at('a.yaml')] }, watch);
    const [all, some] = [new EventLog(), new EventLog()];
    const subscriptions = [source.subscribe([''], all), source.subscribe(['/a'], some)];
    await all.until(1);
    await some.until(1);
    expect(some.events[0]).toMatchObject({ revision: 1, pairs: [{ key: '/a', value: '1', modRevision: 1 }] });

    await writeFile(at('a.yaml'), 'a: 1\nb: 3\nc: 4\n');
    change();
    await some.until(2);
    expect(all.events[1]).toEqual({
      revision: 2,
      changes: [
        { type: 'put', pair: { key: '/b', value: '3', modRevision: 2 } },
        { type: 'put', pair: { key: '/c', value: '4', modRevision: 2 } },
      ],
      deletions: new Map(),
      committedAtMs: undefined,
    });
    expect(some.events[1]).toMatchObject({ revision: 2, changes: [] });

    await writeFile(at('a.yaml'), 'b: 3\n');
    change();
    await some.until(3);
    expect(some.events[2]).toMatchObject({
      revision: 3,
      changes: [{ type: 'delete', key: '/a', modRevision: 3 }],
    });
    expect((await source.load([''], signal)).revision).toBe(3);

    for (const subscription of subscriptions) await subscription.close();
    expect(closed()).toBe(1);
    await writeFile(at('a.yaml'), 'b: 5\n');
    await source.load([''], signal);
    expect(all.events).toHaveLength(3);
    await source.close();
  });

  test('keeps the last valid state of a broken file, and reports the error once and then the recovery', async () => {
    const { watch, change } = manualWatch();
    await writeFile(at('a.yaml'), 'a: 1\n');
    const source = new FileSource({ paths: [at('a.yaml')] }, watch);
    const log = new EventLog();
    source.subscribe([''], log);
    await log.until(1);
    await writeFile(at('a.yaml'), 'a: [\n');
    change();
    await log.until(2);
    expect(log.events[1]).toMatch(/a\.yaml:\d+:\d+: /);
    await rm(at('a.yaml'));
    change();
    await expect(source.load([''], signal)).rejects.toThrow('no such file');
    expect(log.events).toHaveLength(2);
    await writeFile(at('a.yaml'), 'a: 1\n');
    change();
    await log.untilConnected(2);
    expect(log.events).toHaveLength(2);
    await source.close();
  });

  test('to a missing file gets its snapshot once the file exists', async () => {
    const { watch, change } = manualWatch();
    const source = new FileSource({ paths: [at('a.yaml')] }, watch);
    const log = new EventLog();
    source.subscribe([''], log);
    await log.until(1);
    expect(log.events[0]).toContain('no such file');
    expect(log.connections).toBe(0);
    await writeFile(at('a.yaml'), 'a: 1\n');
    change();
    await log.until(2);
    expect(log.events[1]).toMatchObject({ revision: 1, pairs: [{ key: '/a' }] });
    await source.close();
  });
});

describe('--filter', () => {
  test('selects files by name in a directory and its subdirectories', async () => {
    await mkdir(at('sub'));
    await writeFile(at('app-1.yaml'), 'a: 1');
    await writeFile(at('sub/app-2.yaml'), 'b: 2');
    await writeFile(at('other.yaml'), 'c: 3');
    const { pairs } = await new FileSource({ paths: [directory], filter: 'app-?.yaml' }, never).load(
      [''],
      signal,
    );
    expect(pairs.map(({ key }) => key)).toEqual(['/a', '/b']);
  });

  test.each(['[a', 'a\\', '[]', '**/*.yaml'])('%s is rejected', (pattern) => {
    expect(() => new FileSource({ paths: ['keys.yaml'], filter: pattern }, never)).toThrow(
      `--filter ${JSON.stringify(pattern)}`,
    );
  });
});
