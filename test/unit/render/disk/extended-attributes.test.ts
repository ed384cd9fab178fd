import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { NodeRenderFiles } from '../../../../src/render/disk/node-files.ts';

const files = new NodeRenderFiles(new NodeClock(), silentLog);
const isInstalled = (program: string): boolean => spawnSync(program, ['--version']).status === 0;
const output = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, ['--absolute-names', ...args], { encoding: 'utf8' });

describe('a file made like another one', () => {
  let directory: string;
  let old: string;
  let next: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'confetd-acl-'));
    [old, next] = [join(directory, 'old'), join(directory, 'next')];
    await writeFile(old, 'old', { mode: 0o600 });
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));
  const create = () =>
    files.create(next, { mode: 0o440, uid: undefined, gid: undefined }, Buffer.from('next'), old);

  test.skipIf(!isInstalled('setfacl'))('has its ACL, and the mode asked for', async () => {
    execFileSync('setfacl', ['-m', 'u:12345:r', old]);
    await create();
    expect(await readFile(next, 'utf8')).toBe('next');
    expect((await stat(next)).mode & 0o777).toBe(0o440);
    expect(output('getfacl', '--omit-header', '--numeric', next)).toBe(
      'user::r--\nuser:12345:r--\ngroup::---\nmask::r--\nother::---\n\n',
    );
  });

  test.skipIf(!isInstalled('setfattr'))('has its extended attributes, also empty ones', async () => {
    execFileSync('setfattr', ['-n', 'user.größe', '-v', '0x00ff', old]);
    execFileSync('setfattr', ['-n', 'user.empty', old]);
    await create();
    const attributes = (path: string): string =>
      output('getfattr', '-d', '-e', 'hex', path).replace(path, '');
    expect(attributes(next)).toContain('=0x00ff');
    expect(attributes(next)).toBe(attributes(old));
  });

  test('is created although the other one has disappeared', async () => {
    await rm(old);
    await create();
    expect(await readFile(next, 'utf8')).toBe('next');
  });
});
