import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { Backups } from '../../../../src/render/disk/backups.ts';
import { NodeRenderFiles } from '../../../../src/render/disk/node-files.ts';
import { reasonText } from '../../../support/reasons.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const files = new NodeRenderFiles(new NodeClock(), silentLog);
const file = (text: string, mode = 0o644) => ({
  content: Buffer.from(text),
  mode,
  uid: process.getuid?.() ?? 0,
  gid: process.getgid?.() ?? 0,
  changedAtMs: 0,
  modifiedAtMs: 0,
});
let directory: string;
const tree = (): string[] => readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'confetd-backups-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

test.each([true, false])(
  'keeps five edits that only this user can read; state directory: %s',
  async (hasState) => {
    const backups = new Backups(files, hasState ? directory : undefined, (prefix) =>
      mkdtemp(join(directory, prefix)),
    );
    let path = '';
    for (let edit = 1; edit <= 7; edit++)
      path = (await backups.keepEdit('/a', file(`${edit}`, 0o4777))) ?? '';
    expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o7777]).toEqual(['7', 0o600]);
    expect([tree().length, statSync(join(path, '..')).mode & 0o777]).toEqual([6, 0o700]);
  },
);

test('takes a new temporary directory if the old one was removed', async () => {
  const backups = new Backups(files, undefined, (prefix) => mkdtemp(join(directory, prefix)));
  const first = (await backups.keepEdit('/a', file('1'))) ?? '';
  rmSync(join(first, '..'), { recursive: true });
  const second = (await backups.keepEdit('/a', file('2'))) ?? '';
  expect([existsSync(first), existsSync(second)]).toEqual([false, true]);
});

test('removes the backups and edits of a file with their empty directories, and nothing else', async () => {
  mkdirSync(join(directory, 'backup'));
  const backups = new Backups(files, directory);
  for (const text of ['1', '2', '3']) await backups.rotate('/out/a/site/x', file(text), 3);
  rmSync(join(directory, 'backup/out/a/site/x.1'));
  await backups.keepEdit('/out/a/site/x', file('edit'));
  await backups.keepOriginal('/out/x', file('original'));
  await backups.rotate('/out/y', file('other'), 1);
  await backups.remove('/out/a/site/x');
  await backups.remove('/out/x');
  expect(tree()).toEqual(['backup', 'backup/out', 'backup/out/x.orig', 'backup/out/y.1']);
});

test('a pruned file leaves no backups', async () => {
  const forEach = { glob: '/s/*', root: '/s', subtrees: [''], prune: true };
  const rig = new Rig({ source: sourceOf({ '/s/a': '', '/s/b': '', '/port': '1' }) }).template('x', '$/port');
  await rig.start(resource('x', { dest: '/out/{{name}}', forEach, backup: 2 }));
  await rig.put({ '/port': '2' });
  await rig.put({ '/s/a': null });
  expect(rig.files.paths('/state/backup/out')).toEqual(['/state/backup/out/b.1']);
});

test('a repair without a state directory says where the edit is', async () => {
  const deps = { makeTemporaryDirectory: async () => '/tmp/edits' };
  const rig = new Rig({ source: sourceOf({ '/a': '1' }), stateDirectory: undefined, deps }).template(
    'x',
    '$/a',
  );
  await rig.start(resource('x'));
  rig.files.put('/out/x', 'by hand');
  await rig.renderer.resync();
  expect([rig.out('x'), rig.files.text('/tmp/edits/out/x.edit.1')]).toEqual(['1', 'by hand']);
  expect(rig.status('x').warning).toContain(
    reasonText({ code: 'EditOverwritten', path: '/tmp/edits/out/x.edit.1' }, '/out/x'),
  );
});
