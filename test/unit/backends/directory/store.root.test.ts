import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  lchownSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { readDirectory } from '../../../../src/backends/directory/read.ts';
import { openSource } from '../../../../src/backends/registry.ts';
import { bytesOf } from '../../../../src/lib/text/byte-text.ts';
import { directoryWith, removeScratch, scratch, writeFiles } from '../../../support/daemon.ts';
import { DANGLING_LINK } from '../../../support/messages.ts';
import { deps } from '../deps.ts';
import { Recorder } from '../recorder.ts';

afterEach(removeScratch);

const { signal } = new AbortController();
const NOBODY = 65534;

async function open(path: string) {
  const source = await openSource({ type: 'directory', path, intervalMs: 0, watch: true }, deps);
  onTestFinished(() => source.close());
  return source;
}

async function load(path: string, subtrees = ['']): Promise<Record<string, string>> {
  const { pairs } = await (await open(path)).load(subtrees, signal);
  return Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
}

async function follow(path: string): Promise<Recorder> {
  const recorder = new Recorder();
  (await open(path)).subscribe([''], recorder);
  await recorder.until(() => recorder.snapshots.length > 0);
  return recorder;
}

/** Updates a volume as the kubelet does. */
function project(volume: string, version: number, files: Readonly<Record<string, string>>): void {
  writeFiles(join(volume, `..${version}`), files);
  symlinkSync(`..${version}`, join(volume, '..data_tmp'));
  renameSync(join(volume, '..data_tmp'), join(volume, '..data'));
  rmSync(join(volume, `..${version - 1}`), { recursive: true, force: true });
}

test('each file is a key with exactly its bytes; hidden files, backups and pipes are none', async () => {
  const directory = directoryWith({ 'db/password': 'x\n', empty: '', '.hidden': '', 'a~': '' });
  execFileSync('mkfifo', [join(directory, 'pipe')]);
  expect(await load(directory)).toEqual({ '/db/password': 'x\n', '/empty': '' });
  writeFileSync(join(directory, 'der'), Buffer.of(0xff, 0, 1));
  expect(bytesOf((await load(directory))['/der'] ?? '')).toEqual(Buffer.of(0xff, 0, 1));
});

test('changes are noticed, also in a new subdirectory', async () => {
  const directory = directoryWith({ a: '1' });
  const recorder = await follow(directory);
  writeFiles(directory, { 'b/c': '2' });
  await recorder.until(() => recorder.state.has('/b/c'));
  rmSync(join(directory, 'b/c'));
  await recorder.until(() => !recorder.state.has('/b/c'));
  expect([recorder.snapshots.length, recorder.disconnections]).toEqual([1, []]);
});

test('a file that is removed after it was listed is no error', async () => {
  const directory = directoryWith({ 'a.tmp': '1' });
  const isWanted = (key: string): boolean => {
    rmSync(join(directory, key));
    return true;
  };
  expect((await readDirectory(directory, { isWanted, onDirectory() {}, signal })).size).toBe(0);
});

test('the keys of a directory that was replaced count as lost, not as deleted', async () => {
  const parent = directoryWith({ 'keys/a': '1' });
  const recorder = await follow(join(parent, 'keys'));
  renameSync(join(parent, 'keys'), join(parent, 'old'));
  mkdirSync(join(parent, 'keys'));
  await recorder.until(() => recorder.state.size === 0);
  expect([recorder.snapshots.length, recorder.batches]).toEqual([2, []]);
});

describe('a mounted Secret', () => {
  test('is followed through ..data, with one revision for each switch', async () => {
    const directory = scratch();
    const volume = join(directory, 'tls');
    project(volume, 1, { crt: '1', key: '1', '.dockerconfigjson': '{}' });
    symlinkSync('..data/crt', join(volume, 'crt'));
    chmodSync(volume, 0o1777);
    const recorder = await follow(directory);
    expect([...recorder.state.keys()]).toEqual(['/tls/.dockerconfigjson', '/tls/crt', '/tls/key']);
    project(volume, 2, { crt: '2', key: '2' });
    await recorder.until(() => recorder.batches.length > 0);
    expect(Object.fromEntries(recorder.state)).toEqual({ '/tls/crt': '2', '/tls/key': '2' });
  });

  test('is read again if it is switched between two files', async () => {
    const volume = scratch();
    project(volume, 1, { crt: '1', key: '1' });
    let files = 0;
    const isWanted = (): boolean => {
      if (++files === 2) project(volume, 2, { crt: '2', key: '2' });
      return true;
    };
    const keys = await readDirectory(volume, { isWanted, onDirectory() {}, signal });
    expect([...keys.values()]).toEqual(['2', '2']);
  });
});

describe('is an error', () => {
  test('a missing directory', async () => {
    await expect(load(join(scratch(), 'none'))).rejects.toThrow(/^directory \(.*none\): .*create it/);
  });

  test('a file that is too large, unless no template needs it', async () => {
    const directory = directoryWith({ 'a/b': '1', large: '' });
    truncateSync(join(directory, 'large'), 100 << 20);
    await expect(load(directory)).rejects.toThrow('large: larger than 16 MiB');
    expect(await load(directory, ['/a/b'])).toEqual({ '/a/b': '1' });
  });

  test('a loop of links, or a link to nothing', async () => {
    const directory = scratch();
    symlinkSync('.', join(directory, 'loop'));
    await expect(load(directory, ['/loop'])).rejects.toThrow('nested deeper than 32 directories');
    symlinkSync('none', join(directory, 'dangling'));
    await expect(load(directory, ['/dangling'])).rejects.toThrow(DANGLING_LINK);
  });
});

describe.runIf(process.geteuid?.() === 0)('another account', () => {
  test('gets no file of root by a link in its own directory', async () => {
    const directory = directoryWith({ secret: 'root only', 'theirs/a': '1' });
    const theirs = join(directory, 'theirs');
    chmodSync(directory, 0o755);
    chownSync(theirs, NOBODY, NOBODY);
    expect(await load(theirs)).toEqual({ '/a': '1' });
    symlinkSync('../secret', join(theirs, 'b'));
    lchownSync(join(theirs, 'b'), NOBODY, NOBODY);
    await expect(load(theirs)).rejects.toThrow("isn't followed");
  });

  test('sets no key in a directory that everybody can write to', async () => {
    const directory = directoryWith({ a: '1' });
    chmodSync(directory, 0o1777);
    chownSync(join(directory, 'a'), NOBODY, NOBODY);
    await expect(load(directory)).rejects.toThrow('belongs to another account');
  });
});
