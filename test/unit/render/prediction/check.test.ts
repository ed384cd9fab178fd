import { expect, test, vi } from 'vitest';
import { LayeredSource } from '../../../../src/backends/layered/source.ts';
import {
  PreviewedFile_Effect as Effect,
  FileCheck_Result as Result,
} from '../../../../src/proto/generated/render.ts';
import type { PredictionRequest } from '../../../../src/proto/index.ts';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import { DryRun } from '../../../../src/render/preview/dry-run.ts';
import type { Sandbox, SandboxFile } from '../../../../src/render/preview/sandbox/types.ts';
import type { ConfigurationInspector } from '../../../../src/services/service.ts';
import { NO_FINDINGS } from '../../../support/configuration-inspector.ts';
import { type ManualSource, Rig, resource, sourceOf } from '../scenarios/support/rig.ts';
import { SPEC } from '../scenarios/support/simulated-service.ts';

/** Each command fails, quoting all files, if its first file contains `bad`. Without `showsDisk`, the sandbox copies all files. */
function setUp(
  resources: readonly Resource[],
  { keys = KEYS, mayRead, ...settings }: Settings = {},
  outputOf = (contents: readonly string[]) => ({ output: contents.join(' ') }),
  showsDisk = false,
) {
  const seen: SandboxFile[] = [];
  const sandbox: Sandbox = async (placed, commands, _signal, readUntouched) => {
    const files = showsDisk ? placed : [...placed, ...((await readUntouched?.()) ?? [])];
    seen.push(...files);
    return commands.map(({ dests, command }) => {
      const isBad = files.find(({ dest }) => dest === dests[0])?.content?.includes('bad');
      const ok = command === 'true' || !(isBad || command === 'sudo');
      const output = outputOf(files.map(({ content }) => content?.toString() ?? ''));
      return { type: 'ran', ok, exit: { type: 'exited', code: ok ? 0 : 1 }, ...output, durationMs: 1 };
    });
  };
  const rig = new Rig({ source: sourceOf(keys, 7), sandbox, ...settings })
    .template('site', 'site $/missing')
    .template('web', 'web $/web/a')
    .template('db', 'db $/db');
  let started: Promise<Rig> | undefined;
  const start = () => (started ??= rig.start(...resources));
  const check = async (value: string, key = '/web/a', deleted: readonly string[] = []) =>
    (await start()).predict(
      { [key]: value, ...Object.fromEntries(deleted.map((name) => [name, null])) },
      { mayRead },
    );
  /** The codes for which a wait would refuse the change. */
  const refused = async (change: Record<string, string | null>, more: Partial<PredictionRequest> = {}) =>
    (await (await start()).refusals(change, { mayRead, ...more })).map(({ code }) => code);
  return { check, refused, seen, rig, start };
}

type Settings = NonNullable<ConstructorParameters<typeof Rig>[0]> &
  Pick<PredictionRequest, 'mayRead'> & { readonly keys?: Record<string, string> };

const KEYS = { '/web/a': '1', '/db': 'password' };

/** Has the daemon's own checks reject the files that contain `bad`, when they were last rendered for these keys. */
async function storeRejected(rig: Rig, keys: Record<string, string>): Promise<void> {
  rig.onRun = (command) => Number(command === 'check');
  await rig.put(keys);
}

const WEB = resource('web', { subtrees: ['/web'], checkCmd: 'check', reloadCmd: 'reload' });
const DB = resource('db', { subtrees: ['/db'], checkCmd: 'check', reloadCmd: 'reload' });

test('checks the files that would change, beside the other files of their service as they are on disk', async () => {
  const { check, seen, rig, start } = setUp([WEB, DB]);
  await start();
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
  const { check, seen, rig, start } = setUp([WEB, ...others], {}, undefined, showsDisk);
  await start();
  for (const { dest } of others) rig.files.put(dest, 'edited');
  const render = vi.spyOn(DryRun.prototype, 'predict');
  const read = vi.spyOn(rig.files, 'read');
  expect((await check('2')).files).toMatchObject([{ check: { result: Result.PASSED } }]);
  expect(render.mock.calls.map(([one]) => one.resource.name)).toEqual(['web']);
  render.mockRestore();
  expect(read.mock.calls.filter(([path]) => path.startsWith('/out/db'))).toHaveLength(count - 1);
  expect(seen.slice(1).map(({ content }) => String(content))).toEqual(Array(count - 1).fill('edited'));
});

test('a change that fails alone is tried with a file that lags behind its edited template', async () => {
  const { check, seen, rig, start } = setUp([WEB, DB], {}, undefined, true);
  (await start()).onRun = () => 1;
  await rig.template('db', 'new $/db').configure(WEB, DB);
  await rig.renderer.idle();
  await check('bad');
  expect(seen.map(({ content }) => String(content))).toEqual(['web bad', 'web bad', 'new password']);
});

test('a rejected file fails the check of another one only if they are in one [[group]]', async () => {
  const resultWith = async (resources: readonly Resource[]) => {
    const { check, start } = setUp(resources);
    await storeRejected(await start(), { '/db': 'bad' });
    return (await check('2')).files.map((file) => file.check?.result);
  };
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
  const keys = { ...KEYS, '/dbs/db': '1' };
  const { check, seen } = setUp([WEB, { ...items, sensitive: true }], { keys });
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
    effect: Effect.CHANGED,
    check: { result: Result.FAILED },
  });
});

test('a daemon with --sync-only runs no check', async () => {
  const { check, seen } = setUp([WEB], { options: { syncOnly: true } });
  expect((await check('bad')).files).toMatchObject([{ check: { result: Result.UNCHECKED } }]);
  expect(seen).toEqual([]);
});

test.each(['web/a', '/web//a', '/web/a/'])(
  'with layers, a new value of the key %s is checked',
  async (key) => {
    const store = sourceOf({ [key]: '1' });
    const defaults = Object.assign(sourceOf({}), { origin: 'file:a' });
    const layered = Object.assign(new LayeredSource([defaults, store], store), { revision: 1 });
    const { rig } = setUp([WEB], { source: layered as unknown as ManualSource });
    await rig.renderer.start();
    await rig.configure(WEB);
    for (const layer of [defaults, store]) {
      layer.find('here');
      layer.sendSnapshot();
    }
    await rig.renderer.idle();
    expect((await rig.predict({ [key]: 'bad' })).files).toMatchObject([{ check: { result: Result.FAILED } }]);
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
  const { check, rig, start } = setUp(resources);
  await prepare(rig);
  await start();
  const failing = async (...keys: readonly string[]) => {
    const found: string[] = [];
    for (const key of keys) if ((await check('2', key)).findings.includes('failed')) found.push(key);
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
  const { check, seen, rig, start } = setUp([WEB, site]);
  rig.template('site', '$/db');
  await start();
  await rig.put({ '/db': null });
  expect((await check('2')).files).toMatchObject([{ dest: '/out/web', check: { result: Result.PASSED } }]);
  expect(seen.map(({ content }) => String(content))).toEqual(['web 2', 'password']);
});

test('a check that the time limit cuts short has failed, but refuses no wait', async () => {
  const sandbox: Sandbox = async (_files, commands) => {
    rig.clock.advance(60_000);
    return commands.map(() => ({ type: 'unfinished', reason: 'the time has run out' }));
  };
  const { check, refused, rig } = setUp([WEB], { sandbox });
  expect((await check('2')).files).toMatchObject([
    { check: { result: Result.FAILED, detail: expect.stringContaining('has run out') } },
  ]);
  expect(await refused({ '/web/a': '2' })).toEqual([]);
});

test('a wait refuses a failed check only if that passes without the change', async () => {
  const { refused, check, rig } = setUp([WEB]);
  expect(await refused({ '/web/a': '2' })).toEqual([]);
  expect(await refused({ '/web/a': 'bad' })).toEqual(['CheckFailed']);
  expect(await refused({ '/web/a': 'bad' }, { allowsInvalid: true })).toEqual([]);
  await storeRejected(rig, { '/web/a': 'bad twice' });
  expect(await refused({ '/web/a': 'bad' })).toEqual([]);
  expect((await check('bad')).findings).toEqual(['failed']);
  expect(await setUp([{ ...WEB, checkCmd: 'sudo' }]).refused({ '/web/a': '2' })).toEqual([]);
});

test('a file that already fails a shared command excuses no other file that the change breaks', async () => {
  const sandbox: Sandbox = async (files, commands) => {
    const ok = !files.some(({ content }) => content?.includes('bad'));
    const exit = { type: 'exited', code: ok ? 0 : 1 } as const;
    return commands.map(() => ({ type: 'ran', ok, exit, output: '', durationMs: 1 }));
  };
  const shared = [WEB, DB].map((one) => ({ ...one, checkCmd: undefined, verifyCmd: 'check' }));
  const { refused, start, rig } = setUp(shared, { sandbox });
  await storeRejected(await start(), { '/db': 'bad' });
  const refusedFiles = async (change: Record<string, string>) =>
    (await rig.refusals(change)).map(({ dest }) => dest);
  expect(await refusedFiles({ '/db': 'repaired', '/web/a': 'bad' })).toEqual(['/out/web']);
  expect(await refusedFiles({ '/db': 'still bad', '/web/a': 'bad' })).toEqual(['/out/web']);
  expect(await refused({ '/db': 'still bad', '/web/a': '2' })).toEqual([]);
});

test("a check that can't run refuses no strict wait", async () => {
  const sandbox: Sandbox = async (_files, commands) =>
    commands.map(() => ({ type: 'skipped', reason: 'no' }));
  const { refused, check } = setUp([WEB], { sandbox });
  expect(await refused({ '/web/a': 'bad' }, { strict: true })).toEqual([]);
  expect((await check('bad')).findings).toEqual(['unchecked']);
});

test('a wait refuses a new file that fails its check, but not one that lacks keys', async () => {
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true };
  const { refused, rig } = setUp([resource('site', { dest: '/out/{{name}}', forEach, checkCmd: 'check' })]);
  expect(await refused({ '/sites/a': '' })).toEqual([]);
  expect(await refused({ '/sites/a': '', '/missing': 'bad' })).toEqual(['CheckFailed']);
  await rig.put({ '/sites/a': '', '/missing': 'good' });
  expect(await refused({ '/sites/b c': '' })).toEqual(['KeysSkipped']);
  expect(await refused({ '/missing': null })).toEqual(['TemplateFailed']);
});

test('a write that would break a hidden file is refused, whereas a dry run only counts that', async () => {
  const mayRead: PredictionRequest['mayRead'] = async (files) => files.map(() => false);
  const { refused, rig } = setUp([WEB], { mayRead });
  expect(await refused({ '/web/a': 'bad' })).toEqual(['CheckFailed']);
  expect(await rig.predict({ '/web/a': 'bad' }, { mayRead, isForWrite: true })).toMatchObject({
    files: [],
    hiddenFailures: 1,
    findings: ['failed'],
  });
  expect(await rig.predict({ '/web/a': 'bad' }, { mayRead })).toMatchObject({
    hidden: 1,
    hiddenFailures: 0,
    findings: ['unchecked'],
  });
});

test('a pause refuses nothing, but is mentioned', async () => {
  const { refused, check, start } = setUp([WEB]);
  await (await start()).renderer.controls.pause('/out/web', 0);
  expect(await refused({ '/web/a': '2' }, { strict: true })).toEqual([]);
  expect(await check('2')).toMatchObject({
    findings: [],
    files: [{ note: expect.stringContaining('paused') }],
  });
});

test('a stored change that the daemon has yet to apply takes part in the check', async () => {
  const { check, seen, rig, start } = setUp(
    [WEB, { ...DB, wait: { minMs: 1_000, maxMs: 1_000 } }],
    {},
    undefined,
    true,
  );
  await start();
  await rig.put({ '/db': 'new' });
  await check('2');
  expect([rig.out('db'), ...seen.map(({ content }) => String(content))]).toEqual([
    'db password',
    'web 2',
    'db new',
  ]);
});

test.each([
  ['a file that reports edits', { ...WEB, onDrift: 'report' }, '3'],
  [
    'the file of an item that is deleted',
    {
      ...WEB,
      dest: '/out/{{name}}',
      forEach: { glob: '/web/*', root: '/web', subtrees: ['/web/{{name}}'], prune: true },
    },
    null,
  ],
] as const)(
  "the daemon's own write to %s is no edit while it is being reloaded",
  async (_, declared, value) => {
    const { refused, rig, start } = setUp([declared], { keys: { '/web/a': '1', '/web/b': '1' } });
    rig.template('web', 'web */web/*');
    await start();
    const [reloading, reloaded] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
    rig.onRun = (command) => {
      if (command !== 'reload') return 0;
      reloading.resolve();
      return reloaded.promise;
    };
    const applied = rig.put({ '/web/a': '2' });
    await reloading.promise;
    const codes = await refused({ '/web/a': value }, { strict: true });
    reloaded.resolve(0);
    await applied;
    expect(codes).toEqual([]);
  },
);

const PORT_80_IN_USE: ConfigurationInspector = {
  ...NO_FINDINGS,
  checkContext: () => Promise.reject(new Error('there is no check_user')),
  predict: async (files) => ({
    rejections: new Map(
      files.flatMap(({ dest, after }) => (after?.includes('80') ? [[dest, 'in use']] : [])),
    ),
  }),
};

test("a check that fails without the change doesn't excuse a taken port", async () => {
  const { refused, rig, start } = setUp([{ ...WEB, checkCmd: 'sudo', reloadCmd: undefined, service: SPEC }]);
  await start();
  rig.service.configuration = PORT_80_IN_USE;
  expect(await refused({ '/web/a': '2' })).toEqual([]);
  expect(await refused({ '/web/a': '80' })).toEqual(['ServiceConflict']);
});

test("a rejected file of a [[group]] doesn't hide the change's own problem", async () => {
  const grouped = [WEB, DB].map((one) => ({ ...one, groupName: 'g', reloadCmd: undefined, service: SPEC }));
  const { refused, rig, start } = setUp(grouped);
  await storeRejected(await start(), { '/db': 'bad' });
  rig.service.configuration = PORT_80_IN_USE;
  expect(await refused({ '/web/a': '80' })).toEqual(['ServiceConflict']);
});

test('a prediction ends with its request', async () => {
  const gone = new AbortController();
  const { rig, seen, start } = setUp([WEB]);
  await start();
  const predicted = rig.renderer.describeChange(
    { keys: [{ key: '/web/a', value: '2' }], purpose: 'check' },
    7,
    gone.signal,
  );
  gone.abort();
  await expect(predicted).rejects.toThrow(/./);
  expect(seen).toEqual([]);
});
