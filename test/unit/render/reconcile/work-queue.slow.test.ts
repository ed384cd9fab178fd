import { describe, expect, test } from 'vitest';
import { SLICE } from '../../../../src/render/reconcile/work-queue.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const FILES = 1_000;
/** The slice that is being evaluated when a change arrives, and the one that joins its reconcile. */
const TWO_SLICES = 2 * SLICE;
const LAST = 's999';

const ITEMS = [
  resource('web', {
    dest: '/out/{{name}}',
    subtrees: ['/sites'],
    forEach: { glob: '/sites/*', root: '/sites', subtrees: ['/sites/{{name}}'], prune: true },
    reloadCmd: 'reload',
  }),
];
const names = Array.from({ length: FILES }, (_, at) => `s${at}`);

async function start(resources = ITEMS): Promise<Rig> {
  const source = sourceOf({});
  source.put(Object.fromEntries(names.map((name) => [`/sites/${name}/port`, '80'])));
  source.put({ '/sites/s500/tls': 'on' });
  const rig = new Rig({ source }).template('web', '~port ?/sites/s500/tls');
  // The sync of the simulated disk visits every file.
  rig.files.syncDirectory = (directory) => rig.files.step('sync directory', directory);
  await rig.start(...resources);
  rig.ran.length = 0;
  rig.events.length = 0;
  return rig;
}

async function stop(rig: Rig): Promise<Rig> {
  await rig.renderer.shutdown();
  const next = new Rig({ source: rig.source, files: rig.files.reboot('all') });
  next.files.syncDirectory = (directory) => next.files.step('sync directory', directory);
  return next;
}

/** Counts the destinations that are read from now on, and calls `onRead` with their number. */
function countReads(rig: Rig, onRead: (reads: number) => void = () => {}) {
  const counts = { reads: 0, atSwap: new Map<string, number>() };
  const read = rig.files.read.bind(rig.files);
  const rename = rig.files.rename.bind(rig.files);
  rig.files.read = (path) => {
    if (path.startsWith('/out/')) onRead(++counts.reads);
    return read(path);
  };
  rig.files.rename = (from, to) => {
    counts.atSwap.set(to.replace('/out/', ''), counts.reads);
    return rename(from, to);
  };
  return counts;
}

function reloads({ events }: Rig): string[][] {
  return events.flatMap((event) => (event.type === 'reload' ? [event.dests.toSorted()] : []));
}

describe('after a restart', () => {
  test.each([
    ['one reload command', ITEMS],
    ['no reload command', ITEMS.map((one) => ({ ...one, reloadCmd: undefined }))],
  ])('a file whose key has changed is written before the others are compared: %s', async (_, resources) => {
    const rig = await stop(await start(resources));
    rig.source.put({ [`/sites/${LAST}/port`]: '81' });
    const counts = countReads(rig);
    await rig.start(...resources);
    expect(rig.out(LAST)).toBe('81 default');
    expect(counts.atSwap.get(LAST)).toBeLessThan(FILES / 2);
    expect(counts.reads).toBeLessThan(FILES + 10);
    expect(rig.events.filter(({ type }) => type === 'ready')).toMatchObject([
      { written: 1, upToDate: FILES - 1 },
    ]);
  });

  test('unchanged files cost one event for each slice', async () => {
    const rig = await (await stop(await start())).start(...ITEMS);
    const events = rig.events.filter(({ type }) => type === 'unchanged');
    expect(events).toHaveLength(Math.ceil(FILES / SLICE));
  });

  test('the files of a transaction share a reload, whether it has changed, added or deleted their keys', async () => {
    const rig = await stop(await start());
    rig.source.put({
      [`/sites/${LAST}/port`]: '81',
      '/sites/s500/tls': null,
      '/sites/new/port': '82',
      '/sites/s700/port': null,
    });
    const counts = countReads(rig);
    await rig.start(...ITEMS);
    expect(reloads(rig)).toEqual([['/out/new', '/out/s500', '/out/s700', `/out/${LAST}`]]);
    expect(counts.atSwap.get(LAST)).toBeLessThan(TWO_SLICES);
  });
});

describe('during a resync', () => {
  test('a change overtakes files that were edited by hand, which then share a reload', async () => {
    const rig = await start();
    for (const name of ['s0', 's600']) rig.files.put(`/out/${name}`, 'edited');
    const counts = countReads(rig, (reads) => {
      if (reads === 100) rig.source.put({ [`/sites/${LAST}/port`]: '81' });
    });
    await rig.renderer.resync();
    expect(counts.atSwap.get(LAST)).toBeLessThan(100 + TWO_SLICES);
    expect(reloads(rig)).toEqual([[`/out/${LAST}`], ['/out/s0', '/out/s600']]);
  });

  test('a change of more files than fit into a slice overtakes it too, with one reload', async () => {
    const rig = await start();
    const changed = names.slice(-100);
    const counts = countReads(rig, (reads) => {
      if (reads === 1)
        rig.source.put(Object.fromEntries(changed.map((name) => [`/sites/${name}/port`, '81'])));
    });
    await rig.renderer.resync();
    expect(counts.atSwap.get(LAST)).toBeLessThan(FILES / 2);
    expect(reloads(rig)).toEqual([changed.map((name) => `/out/${name}`)]);
  });

  test('if all files differ, they share a reload, and few are evaluated twice', async () => {
    const rig = await start();
    for (const name of names) rig.files.put(`/out/${name}`, 'edited');
    await rig.renderer.resync();
    expect(reloads(rig)).toMatchObject([{ length: FILES }]);
    const renders = rig.renderer.status().resources.map((file) => file.renders);
    const fewest = Math.min(...renders);
    expect(renders.filter((count) => count === fewest).length).toBeGreaterThan(FILES - 3 * TWO_SLICES);
  });

  test('an edited file is repaired although each resync begins before the last has ended', async () => {
    const rig = await start();
    rig.files.put('/out/s0', 'edited');
    const counts = countReads(rig, (reads) => {
      if (reads % 300 === 0 && reads < 4 * FILES) void rig.renderer.resync();
    });
    await rig.renderer.resync();
    expect(counts.atSwap.get('s0')).toBeLessThan(2 * FILES);
  });
});

test('after the keys are loaded again, a file whose key has changed is written first', async () => {
  const rig = await start();
  const counts = countReads(rig);
  const { source } = rig;
  const snapshotNow = source.snapshotNow.bind(source);
  source.snapshotNow = () => {
    const { origin, revision, pairs } = snapshotNow();
    const missed = { key: `/sites/${LAST}/port`, value: '81', modRevision: revision + 1 };
    return {
      origin,
      revision: revision + 1,
      pairs: pairs.map((pair) => (pair.key === missed.key ? missed : pair)),
    };
  };
  source.sendSnapshot();
  await rig.renderer.idle();
  expect(counts.atSwap.get(LAST)).toBeLessThan(TWO_SLICES);
});

test('a file that waits for its reload stays together with the other files of a large change', async () => {
  const rig = await start(ITEMS.map((one) => ({ ...one, minReloadIntervalMs: 1_000 })));
  await rig.put({ [`/sites/${LAST}/port`]: '81' });
  rig.source.put(Object.fromEntries(names.map((name) => [`/sites/${name}/port`, '82'])));
  countReads(rig, (reads) => {
    if (reads === 1) rig.clock.advance(1_000);
  });
  await rig.renderer.idle();
  await rig.advance(1_000);
  expect(reloads(rig)).toMatchObject([{ length: FILES }]);
});
