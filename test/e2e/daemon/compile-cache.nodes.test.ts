import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { scratch } from '../../support/daemon.ts';

const NODES = [process.execPath, process.env.TEST_OLDEST_NODE ?? []].flat();
const CONFETCTL = join(import.meta.dirname, '../../../bin/confetctl.cjs');

async function version(cache: string, node = process.execPath): Promise<void> {
  const { code, stdout, stderr } = await run(node, [CONFETCTL, 'version'], {
    env: { XDG_CACHE_HOME: cache },
  });
  expect({ code, stderr, stdout }).toEqual({
    code: 0,
    stderr: '',
    stdout: expect.stringMatching(/^confetctl version: \S+\nAPI version: \S+\n$/),
  });
}

/** Returns the content of each file in the cache, by path. */
function files(cache: string): ReadonlyMap<string, Buffer> {
  const paths = readdirSync(cache, { recursive: true, encoding: 'utf8' }).map((name) => join(cache, name));
  return new Map(
    paths.filter((path) => statSync(path).isFile()).map((path) => [path, readFileSync(path)] as const),
  );
}

test.each(NODES)(
  'compiled code is cached, and replaced if it is corrupt or belongs to another file: %s',
  async (node) => {
    const cache = scratch();
    await version(cache, node);
    const first = files(cache);
    expect(first.size).toBeGreaterThan(5);
    await version(cache, node);
    expect(files(cache)).toEqual(first);

    const contents = [...first.values()];
    const corruptions: readonly ((content: Buffer, at: number) => Buffer)[] = [
      () => Buffer.alloc(0),
      (content) => content.subarray(0, content.length / 2),
      (content) => Buffer.alloc(content.length),
      (content) => content.map((byte, at) => (at % 64 === 40 ? byte ^ 1 : byte)) as Buffer,
      (_content, at) => contents[(at + 1) % contents.length] as Buffer,
    ];
    for (const corrupt of corruptions) {
      for (const [at, [path, content]] of [...first].entries()) writeFileSync(path, corrupt(content, at));
      await version(cache, node);
      await version(cache, node);
      expect([...files(cache).keys()]).toEqual([...first.keys()]);
    }
  },
);

test("Node.js versions that share the cache don't run each other's code", async () => {
  const cache = scratch();
  for (const node of [...NODES, ...NODES]) await version(cache, node);
});

test('several processes can fill the cache concurrently', async () => {
  const cache = scratch();
  await Promise.all(Array.from({ length: 4 }, () => version(cache)));
  const cached = files(cache);
  expect([...cached.keys()].filter((path) => /\.\d+$/.test(path))).toEqual([]);
  await version(cache);
  expect(files(cache)).toEqual(cached);
});

test('nothing is read from a directory that others can write to', async () => {
  const cache = scratch();
  const directory = join(cache, 'confetd');
  mkdirSync(directory);
  for (const open of [directory, cache]) {
    chmodSync(open, 0o777);
    await version(cache);
    expect(files(cache).size).toBe(0);
    chmodSync(open, 0o700);
  }
  await version(cache);
  expect(files(cache).size).toBeGreaterThan(5);
});

test('commands work without a usable cache directory', async () => {
  await version('/dev/null/none');
});
