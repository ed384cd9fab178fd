import { afterEach, expect, it, vi } from 'vitest';
import { Mirror } from '../../../../src/render/backends/mirror.js';
import type { Resource } from '../../../../src/render/confdir/types.js';
import { MAX_ITEMS } from '../../../../src/render/engine/config/expansion.js';
import { StoredRecord } from '../../../../src/render/engine/disk/records.js';
import { ManagedFile } from '../../../../src/render/engine/file/managed-file.js';
import type { Template } from '../../../../src/render/template/types.js';
import { Rig, resource, sourceOf } from './rig.js';

afterEach(() => vi.restoreAllMocks());

/** Each item can see the keys of all others, but reads only its own and a shared one. */
const SITE: Template = {
  files: ['/c/templates/web.hbs'],
  render: ({ keys, item }) => {
    const pairs = [keys.get('/sites/default'), ...keys.glob(`${item?.key}/*`)];
    if (pairs.some((pair) => pair?.value === 'broken')) throw new Error('broken');
    return { text: pairs.map((pair) => pair?.value ?? '').join(''), warnings: [] };
  },
};

async function start(items: number, more: Partial<Resource>): Promise<Rig> {
  const keys = Array.from({ length: items }, (_, at) => [`/sites/s${at}/port`, '80']);
  const rig = new Rig({ source: sourceOf(Object.fromEntries(keys)) }).template('web', 'unused');
  rig.engine.compile = () => Promise.resolve(SITE);
  // The sync of the simulated disk visits every file.
  rig.files.syncDirectory = (directory) => rig.files.step('sync directory', directory);
  // A file that never appears keeps the renderer waiting for all files.
  rig.source.keys.set('/sites/s50/port', 'broken');
  const forEach = { glob: '/sites/s*', root: '/sites', subtrees: ['/sites'], prune: true };
  return rig.start(resource('web', { dest: '/out/{{name}}', subtrees: ['/sites'], forEach, ...more }));
}

/** Counts the reads of each field of each file's state, and the calls to the mirror and to the file system. */
async function stepsWith(items: number, more: Partial<Resource>): Promise<Record<string, number>> {
  const rig = await start(items, more);
  const spies = [
    ...(['resource', 'dest', 'reason', 'pendingRevision', 'relevantLookups'] as const).map((name) =>
      vi.spyOn(ManagedFile.prototype, name, 'get'),
    ),
    vi.spyOn(StoredRecord.prototype, 'value', 'get'),
    ...(['get', 'children', 'withPrefix', 'scan'] as const).map((name) => vi.spyOn(Mirror.prototype, name)),
    ...(['resolve', 'list', 'version', 'step'] as const).map((name) => vi.spyOn(rig.files, name)),
  ];
  const total = (): number => spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
  const stepsOf = async (name: string, value: string): Promise<number> => {
    rig.clock.wallOffsetMs += 1_000;
    const before = total();
    const revision = await rig.put({ [`/sites/${name}/port`]: value });
    const steps = total() - before;
    expect(rig.out(name)).toBe(value);
    expect(rig.events.findLast(({ type }) => type === 'processed')).toMatchObject({ revision });
    return steps;
  };
  const steps = { changedKey: await stepsOf('s7', '81'), newItem: await stepsOf('site', '82') };
  vi.restoreAllMocks();
  return steps;
}

it.each([
  ['one reload command', { reloadCmd: 'reload' }],
  ['no reload command', {}],
])('a changed key and a new item take the same steps with 100 and with 10,000 files: %s', async (_, more) => {
  const few = await stepsWith(99, more);
  expect(await stepsWith(MAX_ITEMS - 1, more)).toEqual(few);
});

it('one item too many is reported once, and the other files still follow their keys', async () => {
  const rig = await start(MAX_ITEMS, { reloadCmd: 'reload' });
  const logged = rig.lines.length;
  const revision = await rig.put({ '/sites/site/port': '1' });
  await rig.put({ '/sites/second/port': '1' });
  expect(rig.lines.slice(logged)).toEqual([
    { level: 'error', message: expect.stringContaining('more than 10000 items') },
  ]);
  expect((await rig.wait(revision, 1, { keys: ['/sites/site/port'] })).errors).toHaveLength(1);

  const next = await rig.put({ '/sites/s7/port': '81' });
  expect(await rig.wait(next, 1, { keys: ['/sites/s7/port'] })).toMatchObject({ errors: [] });
  expect([rig.out('s7'), rig.out('site')]).toEqual(['81', undefined]);
});
