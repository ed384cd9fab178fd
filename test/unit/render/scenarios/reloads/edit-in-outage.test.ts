import { expect, test } from 'vitest';
import { type Rig, sourceOf } from '../support/rig.js';
import { started } from '../support/service-pair.js';

const OPTIONS = { intervalMs: 600_000 };
const TWO_RESYNCS_MS = 2 * OPTIONS.intervalMs;
const keys = () => sourceOf({ '/a': '2', '/b': '1' });

/** The source is lost, and `x` has been edited back to its previous version. */
async function edited(more: Parameters<typeof started>[1] = {}): Promise<Rig> {
  const rig = await started(OPTIONS, more);
  await rig.put({ '/a': '2' });
  rig.source.lose('no majority');
  rig.files.put('/out/x', '1');
  return rig;
}

async function back(rig: Rig): Promise<void> {
  rig.source.find('here');
  await rig.renderer.idle();
}

async function restarted(rig: Rig): Promise<Rig> {
  await rig.renderer.shutdown();
  const source = keys();
  source.revision = rig.source.revision;
  const next = await started({ ...OPTIONS, files: rig.files, source });
  next.source.confirm();
  await back(next);
  return next;
}

test('an edit during an outage stays, until the keys of its file change', async () => {
  const rig = await edited();
  await rig.advance(TWO_RESYNCS_MS);
  expect([rig.out('x'), rig.status('x').state]).toEqual(['1', 'blocked']);
  await back(rig);
  await rig.put({ '/b': '2' });
  await rig.advance(TWO_RESYNCS_MS);
  expect([rig.out('x'), rig.out('y')]).toEqual(['1', '2']);
  await rig.put({ '/a': '3' });
  expect(rig.out('x')).toBe('3');
  rig.files.put('/out/x', 'later');
  await rig.advance(TWO_RESYNCS_MS);
  expect(rig.out('x')).toBe('3');
});

test('an edit that the first look afterwards finds stays, and a later one is repaired', async () => {
  const rig = await edited();
  await back(rig);
  rig.files.put('/out/y', 'later');
  await rig.advance(TWO_RESYNCS_MS);
  expect([rig.out('x'), rig.out('y')]).toEqual(['1', '1']);
  await rig.renderer.controls.accept('/out/x');
  await rig.renderer.idle();
  expect(rig.out('x')).toBe('2');
});

test.each(['during', 'after'])('the edit survives a restart %s the outage, which then ends', async (when) => {
  const first = await edited();
  if (when === 'after') await back(first);
  const second = await restarted(first);
  await second.advance(TWO_RESYNCS_MS);
  second.files.put('/out/y', 'later');
  const third = await restarted(second);
  expect([third.out('x'), third.out('y')]).toEqual(['1', '1']);
});

test('a file whose edit is undone is up to date again, and is repaired as before', async () => {
  const rig = await edited();
  await back(rig);
  rig.files.put('/out/x', '2');
  await rig.advance(5_000);
  expect(rig.status('x').state).toBe('up_to_date');
  rig.files.put('/out/x', 'later');
  await rig.advance(TWO_RESYNCS_MS);
  expect(rig.out('x')).toBe('2');
});

test('a missing file is repaired, even if its edit was kept', async () => {
  const rig = await edited();
  await rig.advance(TWO_RESYNCS_MS);
  await rig.files.remove('/out/x');
  await rig.advance(5_000);
  expect(rig.out('x')).toBe('2');
});

test.each([
  ['rejects it', 1, '2'],
  ["isn't installed", 127, '1'],
])("an edit, if the service's check %s", async (_what, exitCode, expected) => {
  const rig = await edited({ verifyCmd: 'verify' });
  rig.onRun = () => (rig.out('x') === '1' ? exitCode : 0);
  await rig.advance(60_000);
  expect(rig.out('x')).toBe(expected);
});
