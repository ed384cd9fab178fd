import { chmodSync, lstatSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Result } from '../../support/child.ts';
import { Daemon, runConfetd, scratch } from '../../support/daemon.ts';
import { FUTURE_REVISION, NEEDS_REVISIONS } from '../../support/messages.ts';
import { confdir, render } from './confdir.ts';

/** Lists a directory tree with the metadata that would reveal any write. */
function listing(directory: string): readonly string[] {
  const lines: string[] = [];
  const visit = (path: string): void => {
    const { ino, mode, size, mtimeNs, ctimeNs } = lstatSync(path, { bigint: true });
    lines.push([path, ino, mode, size, mtimeNs, ctimeNs].join(' '));
    if (lstatSync(path).isDirectory()) for (const name of readdirSync(path).sort()) visit(join(path, name));
  };
  visit(directory);
  return lines;
}

/** Makes a directory tree read-only, or writable for its owner again. This doesn't restrict root. */
function protect(path: string, protects: boolean): void {
  const { mode } = lstatSync(path);
  chmodSync(path, protects ? mode & 0o555 : mode | 0o200);
  if (lstatSync(path).isDirectory())
    for (const name of readdirSync(path)) protect(join(path, name), protects);
}

describe('confetd render, from a store', () => {
  let daemon: Daemon;
  let directory: string;
  const from = (...args: readonly string[]): Promise<Result> =>
    render(directory, '--node', daemon.endpoint, ...args);

  beforeAll(async () => {
    directory = confdir();
    daemon = await Daemon.start({ args: ['--no-render'] });
    // Revisions 2 to 6.
    for (const [key, value] of [
      ['/app/a', '1'],
      ['/app/b', '2'],
      ['/sites/one', 'first'],
      ['/app/a', '3'],
    ] as const)
      expect((await daemon.confetctl('put', key, value)).code).toBe(0);
    expect((await daemon.confetctl('del', '/app/b')).code).toBe(0);
  });
  afterAll(() => daemon?.stop());

  test('renders the latest revision, an earlier one, and a diff of that against the disk', async () => {
    expect((await from('app.out')).stdout).toBe('a=3\n');
    expect((await from('--at-revision', '3', 'app.out')).stdout).toBe('a=1\nb=2\n');
    writeFileSync(join(directory, 'app.out'), 'a=3\n');
    const diff = await from('--at-revision', '3', '--diff', 'app.out');
    expect([diff.code, diff.stdout.split('\n').slice(2)]).toEqual([
      0,
      ['@@ -1,1 +1,2 @@', '-a=3', '+a=1', '+b=2', ''],
    ]);
    const same = await from('--diff', 'app.out');
    expect([same.stdout, same.stderr]).toEqual([
      '',
      'confetd: nothing would change: 1 file is up to date with revision 6\n',
    ]);
  });

  test('--between shows the diff of each file, and the keys that caused it', async () => {
    const { code, stdout, stderr } = await from('--between', '3', '6');
    expect([code, stderr]).toEqual([0, '']);
    expect(stdout).toBe(
      [
        `# ${directory}/app.out`,
        '# /app/a put at rev 5',
        '# /app/b deleted at rev 6',
        `--- a${directory}/app.out`,
        `+++ b${directory}/app.out`,
        '@@ -1,2 +1,1 @@',
        '-a=1',
        '-b=2',
        '+a=3',
        '',
        `# ${directory}/one.site`,
        '# /sites/one put at rev 4',
        '--- /dev/null',
        `+++ b${directory}/one.site`,
        '@@ -0,0 +1,1 @@',
        '+one: first',
        '',
      ].join('\n'),
    );
    const quiet = await from('--between', '3', '4', 'app.out', '--exit-code');
    expect([quiet.code, quiet.stdout, quiet.stderr]).toEqual([
      0,
      '',
      'confetd: no file changed: 1 file is the same at both revisions\n',
    ]);
    expect((await from('--between', '3', '6', '--exit-code')).code).toBe(2);
  });

  test('reversed, future and compacted revisions are rejected with a clear error', async () => {
    const reversed = await from('--between', '6', '3');
    expect([reversed.code, reversed.stderr]).toEqual([1, expect.stringContaining('--between 3 6')]);
    const future = await from('--at-revision', '99');
    expect([future.code, future.stderr]).toEqual([
      1,
      expect.stringContaining(`revision 99 ${FUTURE_REVISION} 6`),
    ]);
    expect((await daemon.confetctl('compaction', '4')).code).toBe(0);
    const compacted = await from('--between', '3', '6');
    expect([compacted.code, compacted.stderr]).toEqual([
      1,
      expect.stringContaining('revision 3 has been compacted: use a later one'),
    ]);
    expect((await from('--at-revision', '4', 'app.out')).stdout).toBe('a=1\nb=2\n');
  });

  test('a backend without revisions rejects --at-revision', async () => {
    const { code, stderr } = await render(directory, 'env', '--at-revision', '2');
    expect([code, stderr]).toEqual([
      1,
      `confetd: --at-revision ${NEEDS_REVISIONS}, and env has none: use etcdv3 or embedded\n`,
    ]);
  });

  test('writes nothing: a listing of the tree is the same before and after every command', async () => {
    writeFileSync(join(directory, 'app.out'), 'old\n');
    const own = scratch();
    const tree = confdir({
      'conf.d/commands.toml': `[template]\nsrc = "app.hbs"\ndest = "new/dir/app.out"\nprefix = "/app"\ncreate_dest_dirs = true\nverify_cmd = "touch ${own}/verified"\nreload_cmd = "touch ${own}/reloaded"\nbackup = 3\n`,
      'app.out': 'old\n',
    });
    protect(tree, true);
    const before = listing(tree);
    const commands = [
      ['render', '--mock', 'keys.yaml'],
      ['render', '--mock', 'keys.yaml', '--diff'],
      ['render', '--mock', 'keys.yaml', '--diff', '--state-dir', join(tree, 'state')],
      ['render', '--node', daemon.endpoint],
      ['render', '--node', daemon.endpoint, '--diff', '--exit-code'],
      ['render', '--node', daemon.endpoint, '--at-revision', '5', '--diff'],
      ['render', '--node', daemon.endpoint, '--between', '4', '6', '--output', 'json'],
      ['validate'],
      ['validate', '--mock', 'keys.yaml', '--output', 'json'],
      ['--validate', '--mock-data', join(tree, 'keys.yaml')],
      ['--check-config'],
      ['--noop', '--node', daemon.endpoint],
      ['--diff', '--diff-context', '0', '--node', daemon.endpoint],
      ['--onetime', '--noop', '--node', daemon.endpoint],
    ];
    onTestFinished(() => protect(tree, false));
    for (const [command = '', ...args] of commands) {
      const { code, stderr } = await runConfetd([command, '--confdir', tree, ...args], { cwd: tree });
      expect([command, args, code, stderr]).toEqual([
        command,
        args,
        args.includes('--exit-code') ? 2 : 0,
        stderr,
      ]);
      expect(listing(tree), [command, ...args].join(' ')).toEqual(before);
    }
    expect(readdirSync(own)).toEqual([]);
  });
});
