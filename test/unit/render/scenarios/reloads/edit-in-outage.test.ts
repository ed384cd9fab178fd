import { expect, test } from 'vitest';
import { Rig, sourceOf } from '../support/rig.js';
import { pair, started } from '../support/service-pair.js';

const OPTIONS = { intervalMs: 600_000 };
const TWO_RESYNCS_MS = 2 * OPTIONS.intervalMs;

/** The source is lost, and `x` has been edited back to its previous version. */
async function edited(more: Parameters<typeof started>[1] = {}): Promise<Rig> {
  const rig = await started(OPTIONS, more);
  rig.source.confirm();
  await rig.put({ '/a': '2' });
  rig.source.lose('no majority');
  rig.files.put('/out/x', '1');
  return rig;
}

async function back(rig: Rig): Promise<void> {
  rig.source.find('here');
  await rig.renderer.idle();
}

/** `meanwhile` runs while confetd is stopped. */
async function restarted(
  rig: Rig,
  meanwhile?: () => unknown,
  options: ConstructorParameters<typeof Rig>[0] = {},
): Promise<Rig> {
  await rig.renderer.shutdown();
  await meanwhile?.();
  const next = new Rig({
    ...OPTIONS,
    files: rig.files,
    source: rig.source,
    service: rig.service,
    ...options,
  });
  next.clock.advance(rig.clock.wallMs() - next.clock.wallMs());
  await next.start(...pair());
  next.source.confirm();
  await back(next);
  return next;
}

/** `x` has taken over `original`, has been `1` and is `2`. Then it gets `content` while confetd is stopped. */
async function editedWhileStopped(
  content: string,
  ageMs = 0,
  options: ConstructorParameters<typeof Rig>[0] = {},
): Promise<Rig> {
  const rig = new Rig({ ...OPTIONS, source: sourceOf({ '/a': '1', '/b': '1' }) });
  rig.files.put('/out/x', 'original');
  await rig
    .template('x', '$/a')
    .template('y', '$/b')
    .start(...pair());
  await rig.put({ '/a': '2' });
  rig.files.put('/out/x', 'overwritten');
  await rig.advance(TWO_RESYNCS_MS);
  return restarted(
    rig,
    () => {
      rig.files.put('/out/x', content, 0o644, rig.clock.wallMs() - ageMs);
      if (options.options?.startsCommand) rig.service.status = 'is stopped';
    },
    options,
  );
}

function codesOf(rig: Rig): readonly (string | undefined)[] {
  const { reason, warnings = [] } =
    rig.renderer.status().resources.find(({ name }) => name === 'x')?.status ?? {};
  return [reason, ...warnings].map((one) => one?.code);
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

test.each(['during', 'after'])('the edit survives a restart %s the outage', async (when) => {
  const first = await edited();
  await (when === 'after' ? back(first) : first.advance(5_000));
  const second = await restarted(first);
  await second.advance(TWO_RESYNCS_MS);
  expect(second.out('x')).toBe('1');
  const third = await restarted(second, () => second.source.put({ '/a': '3' }));
  expect(third.out('x')).toBe('3');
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

test('an edit that fails the check stays while its service runs, and is repaired once that is down', async () => {
  const rig = await edited({ verifyCmd: 'verify' });
  rig.onRun = () => (rig.out('x') === 'typo' ? 1 : 0);
  await rig.advance(5_000);
  rig.files.put('/out/x', 'typo');
  await rig.advance(TWO_RESYNCS_MS);
  expect([rig.out('x'), codesOf(rig)]).toEqual(['typo', ['Modified', 'StartWouldFail']]);
  rig.service.status = 'is stopped';
  for (let polls = 0; polls < 2; polls++) await rig.advance(5_000);
  expect(rig.out('x')).toBe('2');
});

test("an edit stays while its service is down, if the check isn't installed", async () => {
  const rig = await edited({ verifyCmd: 'verify' });
  rig.onRun = () => 127;
  rig.service.status = 'is stopped';
  await rig.advance(60_000);
  expect(rig.out('x')).toBe('1');
});

test('an edit that a start finds outlasts templates, retries, repeated values and commands without a file', async () => {
  const rig = await editedWhileStopped('edit');
  const { reloads } = rig.service;
  const { controls } = rig.renderer;
  await rig.template('x', 'new $/a').configure(...pair());
  await rig.put({ '/a': '2' });
  await controls.pause(undefined, 0);
  await rig.renderer.idle();
  expect(codesOf(rig)).toEqual(['Paused', 'Modified']);
  await controls.resume(undefined);
  await controls.accept(undefined);
  controls.retry('/out/x');
  await rig.advance(TWO_RESYNCS_MS);
  expect([rig.out('x'), rig.service.reloads, codesOf(rig)]).toEqual(['edit', reloads, ['Modified']]);
  expect((await rig.renderer.wait(rig.source.revision, 1_000)).problems).toMatchObject([
    { reason: { code: 'Modified' } },
  ]);
  await rig.put({ '/a': '3' });
  expect([rig.out('x'), codesOf(rig)]).toEqual(['new 3', [undefined, 'EditOverwritten']]);
});

test.each(['resume', 'accept'] as const)(
  '%s with the file ends the edit, also during the outage',
  async (command) => {
    const rig = await edited();
    await rig.renderer.controls[command]('/out/x');
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('2');
  },
);

test("a change from before the start doesn't end the edit", async () => {
  const first = await started(OPTIONS);
  const rig = await restarted(first, () => {
    first.source.put({ '/a': '2' });
    first.files.put('/out/x', 'edit');
  });
  expect(rig.out('x')).toBe('edit');
  await rig.put({ '/a': '3' });
  expect(rig.out('x')).toBe('3');
});

test('the edit is listed behind a replaced store, and outlasts its acceptance', async () => {
  const first = await editedWhileStopped('edit');
  const source = sourceOf({ '/a': 'lost write', '/b': 'lost write' });
  source.origin = 'c2';
  const rig = await restarted(first, undefined, { source });
  expect(codesOf(rig)).toEqual(['SourceChanged', 'Modified']);
  await rig.renderer.controls.accept(undefined);
  await rig.advance(TWO_RESYNCS_MS);
  expect([rig.out('x'), rig.out('y')]).toEqual(['edit', 'lost write']);
  await rig.put({ '/a': '3' });
  expect(rig.out('x')).toBe('3');
});

test.each(['3', '3 # was 2'])(
  'the same change in the keys ends the edit "%s" without a warning',
  async (content) => {
    const rig = await editedWhileStopped(content);
    await rig.put({ '/a': '3' });
    expect([rig.out('x'), codesOf(rig)]).toEqual(['3', [undefined]]);
  },
);

test.each([
  ['an earlier version', '1', 0, false],
  ['the file that was taken over', 'original', 0, false],
  ['a file that was overwritten', 'overwritten', 0, false],
  ['an old file', 'of an image', 2 * TWO_RESYNCS_MS, false],
  ['an edit, if the daemon starts the service', 'edit', 0, true],
])('a start replaces %s', async (_what, content, ageMs, startsCommand) => {
  const rig = await editedWhileStopped(content, ageMs, { options: { startsCommand } });
  expect([rig.out('x'), codesOf(rig).includes('EditOverwritten')]).toEqual(['2', content === 'edit']);
});
