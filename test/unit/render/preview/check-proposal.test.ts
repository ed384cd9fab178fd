import { expect, test, vi } from 'vitest';
import { LayeredSource } from '../../../../src/backends/layered/source.ts';
import {
  PreviewedFile_Effect as Effect,
  FileCheck_Result as Result,
} from '../../../../src/proto/generated/render.ts';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import { type CheckProposalDeps, checkProposedKeys } from '../../../../src/render/preview/check-proposal.ts';
import { DryRun } from '../../../../src/render/preview/dry-run.ts';
import { Previewer } from '../../../../src/render/preview/previewer.ts';
import type { Sandbox, SandboxFile } from '../../../../src/render/preview/sandbox/types.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

/** Each command fails, quoting all files, if its first file contains `bad`. Without `showsDisk`, the sandbox copies all files. */
function setUp(
  resources: readonly Resource[],
  deps: Partial<CheckProposalDeps> = {},
  outputOf = (contents: readonly string[]) => ({ output: contents.join(' ') }),
  showsDisk = false,
) {
  const rig = new Rig({ source: sourceOf({ '/web/a': '1', '/db': 'password' }, 7) })
    .template('site', 'site $/missing')
    .template('web', 'web $/web/a')
    .template('db', 'db $/db');
  rig.files.put('/out/db', 'db password');
  const seen: SandboxFile[] = [];
  const sandbox: Sandbox = async (placed, commands, _signal, readUntouched) => {
    const files = showsDisk ? placed : [...placed, ...((await readUntouched?.()) ?? [])];
    seen.push(...files);
    return commands.map(({ dests, command }) => {
      const ok = command === 'true' || !files.find(({ dest }) => dest === dests[0])?.content?.includes('bad');
      const output = outputOf(files.map(({ content }) => content?.toString() ?? ''));
      return { type: 'ran', ok, exit: { type: 'exited', code: ok ? 0 : 1 }, ...output, durationMs: 1 };
    });
  };
  const { signal } = new AbortController();
  const previewer = new Previewer({ deps: rig.deps, confdir: '/c', strict: false, signal, sandbox });
  const check = (value: string, key = '/web/a', deleted: readonly string[] = []) =>
    checkProposedKeys(
      {
        previewer,
        load: () => rig.source.load(),
        mayRead: async (files) => files.map(() => true),
        provenance: (dests) => rig.renderer.provenance(dests),
        outdated: [],
        options: {},
        ...deps,
      },
      resources,
      [{ key, value }, ...deleted.map((name) => ({ key: name, value: undefined }))],
    );
  return { check, seen, rig };
}

const WEB = resource('web', { subtrees: ['/web'], checkCmd: 'check', reloadCmd: 'reload' });
const DB = resource('db', { subtrees: ['/db'], checkCmd: 'check', reloadCmd: 'reload' });

test('checks the files that would change, beside the other files of their service as they are on disk', async () => {
  const { check, seen, rig } = setUp([WEB, DB]);
  rig.files.put('/out/db', 'db earlier');
  expect(await check('2')).toMatchObject({
    revision: 7,
    files: [{ dest: '/out/web', check: { result: Result.PASSED } }],
  });
  expect(seen.map(({ content }) => content?.toString())).toEqual(['web 2', 'db earlier']);
  expect((await check('bad')).files).toMatchObject([
    { check: { result: Result.FAILED, detail: expect.stringContaining('web bad') } },
  ]);
});

test.each([
  ['neither renders nor reads the other files', true, 1],
  ['on copies reads the other files, but renders none', false, 21],
])('a check that passes %s', async (_, showsDisk, count) => {
  const others = Array.from({ length: 20 }, (_, index) => ({
    ...DB,
    name: `db${index}`,
    dest: `/out/db${index}`,
  }));
  const { check, seen, rig } = setUp([WEB, ...others], {}, undefined, showsDisk);
  for (const { dest } of others) rig.files.put(dest, 'edited');
  const render = vi.spyOn(DryRun.prototype, 'preview');
  const read = vi.spyOn(rig.files, 'read');
  expect((await check('2')).files).toMatchObject([{ check: { result: Result.PASSED } }]);
  expect(render.mock.calls.map(([{ name }]) => name)).toEqual(['web', 'web']);
  render.mockRestore();
  expect(read.mock.calls.filter(([path]) => path.startsWith('/out/db'))).toHaveLength(count - 1);
  expect(seen.slice(1).map(({ content }) => String(content))).toEqual(Array(count - 1).fill('edited'));
});

test('a change that fails alone is tried with a file that lags behind its edited template', async () => {
  const { check, seen, rig } = setUp([WEB, DB], {}, undefined, true);
  rig.template('db', 'new $/db');
  await check('bad');
  expect(seen.map(({ content }) => String(content))).toEqual(['web bad', 'web bad', 'new password']);
});

test('a rejected file fails the check of another one only if they are in one [[group]]', async () => {
  const load = () => sourceOf({ '/web/a': '1', '/db': 'bad' }).load();
  const resultWith = async (resources: readonly Resource[]) =>
    (await setUp(resources, { load }).check('2')).files.map(({ check }) => check?.result);
  expect(await resultWith([WEB, DB])).toEqual([Result.PASSED]);
  expect(await resultWith([WEB, DB].map((one) => ({ ...one, groupName: 'g' })))).toEqual([Result.FAILED]);
});

test('output that may quote a sensitive file of the same service is redacted', async () => {
  const found = await setUp([WEB, { ...DB, sensitive: true }]).check('bad');
  expect(found.files[0]?.check?.result).toBe(Result.FAILED);
  expect(JSON.stringify(found)).not.toContain('password');
});

test.each([
  ['prune = false', false, 0],
  ['min_entries', true, 1],
])('a sensitive file that %s keeps is part of the check, but never quoted', async (_, prune, minEntries) => {
  const forEach = { glob: '/dbs/*', root: '/dbs', subtrees: ['/db'], prune };
  const items = { ...DB, dest: '/out/{{name}}', subtrees: ['/db', '/dbs'], forEach, minEntries };
  const load = () => sourceOf({ '/web/a': '1', '/db': 'password', '/dbs/db': '1' }).load();
  const { check, seen } = setUp([WEB, { ...items, sensitive: true }], { load });
  const found = await check('bad', '/web/a', ['/dbs/db']);
  const detail = expect.stringMatching(/\[redacted: repeat this command with --reveal/);
  expect(found.files).toMatchObject([{ check: { detail } }]);
  expect(seen.map(({ content }) => String(content))).toContain('db password');
});

test.each<[string, (contents: readonly string[]) => { output: string }, string]>([
  ['is shown if it is the same without the secret', () => ({ output: 'bad port in /out/web:1' }), 'bad port'],
  [
    'is redacted if it depends on the secret',
    ([, db = '']) => ({ output: `${btoa(db)} in /out/web:1` }),
    '[redacted',
  ],
  ['is redacted without a position', () => ({ output: 'bad port' }), '[redacted'],
  [
    'is redacted if the secret stays readable',
    () => ({ output: 'password in /out/web:1', isOnCopies: true }),
    'web:1 (web bad): [redacted',
  ],
])('an error beside a sensitive file %s', async (_, outputOf, shown) => {
  const { files } = await setUp([WEB, { ...DB, sensitive: true }], {}, outputOf).check('bad');
  expect(files[0]?.check).toMatchObject({ result: Result.FAILED, detail: expect.stringContaining(shown) });
});

test('a file that the caller may not read is only counted', async () => {
  const { check, seen } = setUp([WEB, { ...DB, subtrees: ['/db', '/web'] }], {
    mayRead: async (files) => files.map((subtrees) => !subtrees.includes('/db')),
  });
  expect(await check('bad')).toMatchObject({
    hidden: 1,
    files: [{ dest: '/out/web', check: { detail: expect.stringContaining('[redacted') } }],
  });
  expect(seen.map(({ dest }) => dest)).toEqual(['/out/web']);
});

test("an item's own lines are quoted to a caller who may not read the other items", async () => {
  const forEach = { glob: '/web/*', root: '/web', subtrees: ['/web/{{name}}'], prune: true };
  const { check } = setUp(
    [{ ...WEB, dest: '/out/{{name}}', forEach }],
    { mayRead: async (files) => files.map((subtrees) => subtrees.every((one) => one === '/web/a')) },
    () => ({ output: 'password in /out/a:1', isOnCopies: true }),
  );
  expect((await check('bad')).files).toMatchObject([
    { check: { detail: expect.stringContaining('a:1 (web bad): [redacted') } },
  ]);
});

test('the bound on listed files hides no failure, and counts what is unchecked', async () => {
  const copies = (count: number, name: string, checkCmd: string | undefined) =>
    Array.from({ length: count }, (_, index) => ({
      ...WEB,
      name: `${name}${index}`,
      dest: `/out/${name}${index}`,
      checkCmd,
    }));
  const found = await setUp([...copies(60, 'good', 'true'), ...copies(505, 'plain', undefined), WEB]).check(
    'bad',
  );
  expect(found).toMatchObject({ more: 66, moreUnchecked: 6 });
  expect(found.files[0]).toMatchObject({
    dest: '/out/web',
    effect: Effect.NEW,
    check: { result: Result.FAILED },
  });
});

test('a daemon with --sync-only runs no check', async () => {
  const { check, seen } = setUp([WEB], { options: { syncOnly: true } });
  expect((await check('bad')).files).toMatchObject([{ check: { result: Result.UNCHECKED } }]);
  expect(seen).toEqual([]);
});

test('a file that the daemon renders from an earlier configuration is unchecked', async () => {
  const { files } = await setUp([], {
    outdated: [WEB, DB].map((file) => ({ ...file, sensitive: false })),
  }).check('2');
  expect(files).toMatchObject([{ dest: '/out/web', check: { result: Result.UNCHECKED } }]);
});

test('output is redacted if a sensitive file is rendered from an earlier configuration', async () => {
  const found = await setUp([WEB], { outdated: [{ ...DB, sensitive: true }] }).check('bad');
  expect(found.files).toMatchObject([{ check: { detail: expect.stringContaining('[redacted') } }]);
});

test.each(['web/a', '/web//a', '/web/a/'])(
  'with layers, a new value of the key %s is checked',
  async (key) => {
    const store = sourceOf({ [key]: '1' });
    const layered = new LayeredSource([Object.assign(sourceOf({}), { origin: 'file:a' }), store], store);
    const { check } = setUp([WEB], { load: () => layered.load([''], new AbortController().signal) });
    expect((await check('bad', key)).files).toMatchObject([{ check: { result: Result.FAILED } }]);
  },
);

test('an item that is already failing counts only if the proposed keys concern it', async () => {
  const forEach = { glob: '/web/*', root: '/web', subtrees: ['/web', '/missing'], prune: true };
  const { check } = setUp([resource('site', { dest: '/out/{{name}}', subtrees: forEach.subtrees, forEach })]);
  const dests = async (key: string) => (await check('x', key)).files.map(({ dest }) => dest);
  expect(await dests('/web/b')).toEqual(['/out/b']);
  expect(await dests('/web/a')).toEqual(['/out/a']);
  expect(await dests('/missing')).toEqual(['/out/a']);
});

/** Checks keys beside a running daemon, whose files have no `keys`. `failing` returns those that a failed file refuses. */
async function besideDaemon(prepare: (rig: Rig) => unknown, more: Partial<Resource> = {}) {
  const resources = [resource('site', more), resource('web', more)];
  const { check, rig } = setUp(resources);
  await prepare(rig);
  await rig.start(...resources);
  const failing = async (...keys: readonly string[]) => {
    const found: string[] = [];
    for (const key of keys)
      if ((await check('2', key)).files.some(({ effect }) => effect === Effect.FAILED)) found.push(key);
    return found;
  };
  return { check, rig, resources, failing };
}

test('a failing file fails only the check of the keys that it has read, and is listed for an unread one', async () => {
  const { check, failing } = await besideDaemon((rig) => rig.template('site', '?/a $/b $/c $/d'));
  expect(await failing('/web/a', '/a', '/b', '/d')).toEqual(['/a', '/b']);
  expect(await check('2')).toMatchObject({ files: [{ dest: '/out/web' }], unreadKeys: [] });
  expect(await check('2', '/d')).toMatchObject({
    files: [{ dest: '/out/site', effect: Effect.UNCHANGED, problem: { code: 'TemplateFailed' } }],
    unreadKeys: ['/d'],
  });
});

test.each(['$/missing', 'BROKEN'])(
  'a file fails the check of its keys on disk after an edit to %s',
  async (edited) => {
    const { rig, resources, failing } = await besideDaemon((one) => one.template('site', '$/db'));
    await rig.template('site', edited).configure(...resources);
    await rig.renderer.idle();
    expect(await failing('/web/a', '/db')).toEqual(['/db']);
  },
);

test('a failing file fails every check beside an unknown file, and those of its [[group]]', async () => {
  const unknown = await besideDaemon((rig) => rig.files.put('/out/site', 'by hand'));
  expect(await unknown.failing('/web/a', '/other')).toEqual(['/web/a', '/other']);
  const grouped = await besideDaemon(() => {}, { groupName: 'g' });
  expect(await grouped.failing('/web/a', '/other')).toEqual(['/web/a']);
});

test('a check on copies sees the file on disk of a failing template', async () => {
  const site = resource('site', { reloadCmd: 'reload' });
  const { check, seen, rig } = setUp([WEB, site]);
  await rig.template('site', '$/db').start(WEB, site);
  await rig.put({ '/db': null });
  expect((await check('2')).files).toMatchObject([{ dest: '/out/web', check: { result: Result.PASSED } }]);
  expect(seen.map(({ content }) => String(content))).toEqual(['web 2', 'password']);
});

test('a check that the time limit cuts short has failed', async () => {
  const { deps, source } = new Rig({ source: sourceOf({ '/web/a': '1' }) }).template('web', 'web $/web/a');
  const abort = new AbortController();
  const run: typeof deps.run = async () => {
    abort.abort();
    return { ok: false, exit: { type: 'exited', code: 1 }, output: '', durationMs: 1 };
  };
  const options = { deps: { ...deps, run }, confdir: '/c', strict: false, signal: abort.signal };
  const { check } = setUp([WEB], { previewer: new Previewer(options), load: () => source.load() });
  expect((await check('2')).files).toMatchObject([
    { check: { result: Result.FAILED, detail: expect.stringContaining('has run out') } },
  ]);
});
