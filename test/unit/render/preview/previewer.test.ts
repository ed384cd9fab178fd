import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import type { Activity } from '../../../../src/render/model/events.ts';
import { describeReason } from '../../../../src/render/model/index.ts';
import { compareRevisions, compareWithDisk } from '../../../../src/render/preview/compare.ts';
import type { PreviewFile } from '../../../../src/render/preview/dry-run.ts';
import { Previewer } from '../../../../src/render/preview/previewer.ts';
import { readOnly } from '../../../../src/render/preview/read-only-files.ts';
import { reasonText } from '../../../support/reasons.ts';
import { MemoryFiles } from '../scenarios/support/memory-files.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

interface Setup {
  readonly stateDirectory?: string;
  readonly disk?: boolean;
  readonly ignoreGroups?: boolean;
  readonly only?: string;
}

async function preview(
  rig: Rig,
  resources: readonly Resource[],
  { stateDirectory, disk = true, ignoreGroups = false, only }: Setup = {},
): Promise<{ readonly files: readonly PreviewFile[]; readonly errors: readonly string[] }> {
  const { signal } = new AbortController();
  const previewer = new Previewer({ deps: rig.deps, confdir: '/c', stateDirectory, strict: false, signal });
  const revision = await previewer.at(await rig.source.load(), resources);
  const files = await revision.render(({ dest }) => only === undefined || dest === only, {
    disk,
    ignoreGroups,
  });
  return { files, errors: revision.errors.map(({ message }) => message) };
}

const texts = (files: readonly PreviewFile[]): unknown[] =>
  files.map(({ resource: { dest }, content, blocked, failure }) => [
    dest,
    content?.toString(),
    blocked === undefined ? '' : describeReason(blocked, dest),
    failure === undefined ? '' : describeReason(failure, dest),
  ]);

const FOR_EACH = {
  for_each: { glob: '/sites/*', root: '/sites', subtrees: ['/sites'], prune: true },
} as const;

describe('a preview', () => {
  test('renders like the engine, but writes nothing and runs no command', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/sites/x': 'X', '/sites/y': 'Y' }, 5) })
      .template('app', '$/a @rev')
      .template('site', '#NAME');
    rig.files.put('/out/app', 'old');
    const steps: string[] = [];
    rig.files.fail = (step, path) => {
      if (!['read', 'resolve', 'list', 'version'].includes(step)) steps.push(`${step} ${path}`);
      return undefined;
    };
    const { files, errors } = await preview(rig, [
      resource('app', { checkCmd: 'check', verifyCmd: 'verify', reloadCmd: 'reload', backup: 3 }),
      resource('site', { dest: '/made/{{name}}', createDestDirs: true, forEach: FOR_EACH.for_each }),
    ]);
    expect(texts(files)).toEqual([
      ['/out/app', '1 5', '', ''],
      ['/made/x', 'x', '', ''],
      ['/made/y', 'y', '', ''],
    ]);
    expect([errors, steps, rig.commands]).toEqual([[], [], []]);
    expect(rig.out('app')).toBe('old');
  });

  test('reports how many files it renders, and which one is in progress', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }, 5) })
      .template('app', '$/a')
      .template('web', '#WEB');
    const activities: Activity[] = [];
    const { signal } = new AbortController();
    const onActivity = (activity: Activity): void => void activities.push(activity);
    const previewer = new Previewer({ deps: rig.deps, confdir: '/c', strict: false, signal, onActivity });
    const revision = await previewer.at(await rig.source.load(), [resource('app'), resource('web')]);
    await revision.render(() => true, { disk: true });
    expect(activities).toEqual([
      { type: 'files', count: 2 },
      { type: 'rendering', dest: '/out/app', revision: 5 },
      { type: 'rendering', dest: '/out/web', revision: 5 },
    ]);
  });

  test('shows why a guard blocks a file, together with its content', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/empty': ' ' }) })
      .template('few', '$/a')
      .template('empty', '$/empty')
      .template('form', '$/a }')
      .template('missing', '$/none');
    const { files } = await preview(rig, [
      resource('few', { minEntries: 3 }),
      resource('empty', { refuseEmpty: true }),
      resource('form', { outputFormat: 'json' }),
      resource('missing'),
    ]);
    expect(texts(files)).toEqual([
      ['/out/few', '1', reasonText({ code: 'TooFewKeys', minimum: 3, count: 2, keys: [] }, '/out/few'), ''],
      ['/out/empty', ' ', reasonText({ code: 'EmptyOutput' }, '/out/empty'), ''],
      ['/out/form', '1 }', '', expect.stringMatching(/is not json \(output_format\)/)],
      ['/out/missing', undefined, '', '/c/templates/missing.hbs:1:1: key does not exist: /none'],
    ]);
  });

  test("blocks a group's files if another one fails, even one that wasn't selected", async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/none');
    const group = [resource('x', { groupName: 'g/1' }), resource('y', { groupName: 'g/1' })];
    const { files } = await preview(rig, group, { only: '/out/x' });
    expect(texts(files)).toEqual([
      ['/out/x', '1', 'its group waits for /out/y: /c/templates/y.hbs:1:1: key does not exist: /none', ''],
    ]);
    const { files: ungrouped } = await preview(rig, group, { only: '/out/x', ignoreGroups: true });
    expect(texts(ungrouped)).toEqual([['/out/x', '1', '', '']]);
  });

  test('rejects two items that claim one file, like the engine', async () => {
    const rig = new Rig({ source: sourceOf({ '/sites/app': 'X' }) })
      .template('s', '#NAME')
      .template('t', 'text');
    const { files, errors } = await preview(rig, [
      resource('t', { dest: '/out/app' }),
      resource('s', { dest: '/out/{{name}}', forEach: FOR_EACH.for_each }),
    ]);
    expect(files.map(({ resource: { name } }) => name)).toEqual(['t']);
    expect(errors).toEqual([expect.stringContaining('dest /out/app is claimed by t too: it is left out')]);
  });

  test('reads from the state directory which files would be removed, and which are paused', async () => {
    const rig = new Rig({ source: sourceOf({ '/sites/x': 'X', '/sites/y': 'Y' }, 5) }).template('s', '#NAME');
    const declared = resource('s', { dest: '/out/{{name}}', forEach: FOR_EACH.for_each, minEntries: 1 });
    await rig.start(declared);
    expect([rig.out('x'), rig.out('y')]).toEqual(['x', 'y']);
    await rig.renderer.controls.pause('/out/x', 60_000);
    rig.source.keys.delete('/sites/y');
    rig.source.revision = 6;
    const { files } = await preview(rig, [declared], { stateDirectory: '/state' });
    const differences = files.map((file) => compareWithDisk(file, { context: 3 }));
    expect(differences).toMatchObject([
      {
        dest: '/out/x',
        status: 'blocked',
        problem: { reason: { code: 'Paused', until: expect.any(Number) } },
      },
      {
        dest: '/out/y',
        status: 'would be removed',
        diff: '--- a/out/y\n+++ /dev/null\n@@ -1,1 +0,0 @@\n-y\n\\ No newline at end of file\n',
      },
    ]);
    expect(rig.out('y')).toBe('y');
  });

  test('resolves DNS names, like the engine', async () => {
    const rig = new Rig({ source: sourceOf({}) }).template('x', '!db');
    rig.resolve = () => Promise.resolve(['10.0.0.1']);
    const { files } = await preview(rig, [resource('x')]);
    expect(texts(files)).toEqual([['/out/x', '["10.0.0.1"]', '', '']]);
  });
});

describe('compareWithDisk', () => {
  const compare = async (rig: Rig, more: Partial<Resource> = {}) => {
    const { files } = await preview(rig, [resource('x', more)]);
    const [file] = files;
    if (file === undefined) throw new Error('no file');
    return compareWithDisk(file, { context: 3 });
  };
  const createRig = (): Rig => new Rig({ source: sourceOf({ '/a': '1\n' }) }).template('x', '$/a');

  test('shows a new file with its mode', async () => {
    expect(await compare(createRig())).toMatchObject({
      status: 'would change',
      attributes: ['is new, mode 0644'],
      diff: '--- /dev/null\n+++ b/out/x\n@@ -0,0 +1,1 @@\n+1\n',
    });
  });

  test('shows changes of the mode, owner and group', async () => {
    const rig = createRig();
    rig.files.put('/out/x', '1\n', 0o640);
    expect(await compare(rig)).toMatchObject({ status: 'up to date', attributes: [], diff: '' });
    expect(await compare(rig, { mode: 0o600, owner: 'www', gid: 7 })).toMatchObject({
      status: 'would change',
      attributes: ['mode 0640 becomes 0600', 'owner 0 becomes 33', 'group 0 becomes 7'],
      diff: '',
    });
  });

  test('fails if the directory is missing, like the engine', async () => {
    expect(await compare(createRig(), { dest: '/none/x' })).toMatchObject({
      status: 'failed',
      problem: { reason: { detail: expect.stringContaining('the directory /none of dest /none/x doesn') } },
    });
  });
});

describe('compareRevisions', () => {
  test('lists only the changed keys that the file depends on', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }, 4) }).template('x', '$/a');
    const [before] = (await preview(rig, [resource('x')], { disk: false })).files;
    rig.source.put({ '/a': '2', '/b': '2' });
    const [after] = (await preview(rig, [resource('x')], { disk: false })).files;
    const put = (key: string) => ({ key, type: 'put', revision: 5 }) as const;
    const options = { context: 3, from: 4, to: 5 };
    const difference = compareRevisions(before, after, [put('/a'), put('/b')], options);
    expect(difference).toMatchObject({ status: 'would change', keys: [put('/a')], moreKeys: 0 });
    const same = compareRevisions(before, before, [put('/b')], options);
    expect(same).toMatchObject({ status: 'up to date', keys: [] });
    expect(compareRevisions(undefined, undefined, [], options)).toBeUndefined();
  });

  test('lists at most ten keys', async () => {
    const rig = new Rig({ source: sourceOf({}) }).template('x', '*/k/*');
    const [file] = (await preview(rig, [resource('x')], { disk: false })).files;
    const changes = Array.from(
      { length: 12 },
      (_, n) => ({ key: `/k/${n}`, type: 'put', revision: 2 }) as const,
    );
    const difference = compareRevisions(file, file, changes, { context: 3, from: 1, to: 2 });
    expect([difference?.keys.length, difference?.moreKeys]).toEqual([10, 2]);
  });

  test('shows a file that is new, removed, or failed at one of the revisions', async () => {
    const rig = new Rig({ source: sourceOf({}) }).template('x', '$/a');
    const [failed] = (await preview(rig, [resource('x')], { disk: false })).files;
    rig.source.put({ '/a': '' });
    const [empty] = (await preview(rig, [resource('x')], { disk: false })).files;
    const options = { context: 3, from: 1, to: 2 };
    // Empty, yet a file.
    expect(compareRevisions(undefined, empty, [], options)).toMatchObject({
      status: 'would change',
      diff: '',
    });
    expect(compareRevisions(empty, undefined, [], options)).toMatchObject({ status: 'would be removed' });
    expect(compareRevisions(failed, empty, [], options)).toMatchObject({
      status: 'failed',
      problem: {
        revision: 1,
        reason: { code: 'TemplateFailed', detail: expect.stringMatching(/key does not exist: \/a$/) },
      },
    });
  });
});

describe('a read-only file system', () => {
  test('allows reads, and rejects every write', async () => {
    const memory = new MemoryFiles(['/d']);
    memory.put('/d/x', 'text');
    const files = readOnly(memory);
    expect((await files.read('/d/x'))?.content.toString()).toBe('text');
    expect(await files.list('/d')).toEqual(['x']);
    expect(files.process).toBe(memory.process);
    const attributes = { mode: 0o644, uid: undefined, gid: undefined };
    for (const write of [
      files.create('/d/y', attributes, Buffer.from('y')),
      files.overwrite('/d/x', attributes, Buffer.from('y')),
      files.rename('/d/x', '/d/y'),
      files.remove('/d/x'),
      files.makeDirectory('/e', 0o755),
      files.syncDirectory('/d'),
    ])
      await expect(write).rejects.toMatchObject({ code: 'internal' });
    expect(memory.paths('/d')).toEqual(['/d/x']);
  });
});
