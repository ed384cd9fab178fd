import { expect, test } from 'vitest';
import { Rig, sourceOf } from '../support/rig.ts';
import { pair, started } from '../support/service-pair.ts';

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

const NEW_CONTAINER = { deps: { root: { id: 'new', createdAtMs: Number.MAX_SAFE_INTEGER } } };
const SUSPICIOUS = [
  ['an earlier version', '1', 0],
  ['a file that was overwritten', 'overwritten', 0],
  ['an old file', 'prepared', 2 * TWO_RESYNCS_MS],
] as const;

test.each(SUSPICIOUS)('a start keeps %s', async (_what, content, ageMs) => {
  const rig = await editedWhileStopped(content, ageMs);
  expect([rig.out('x'), codesOf(rig)]).toEqual([content, ['Modified']]);
});

test('an old file that is put in place during an outage stays', async () => {
  const rig = await edited();
  rig.files.put('/out/x', 'prepared', 0o644, 0);
  await back(rig);
  await rig.advance(TWO_RESYNCS_MS);
  expect(rig.out('x')).toBe('prepared');
});

test.each(SUSPICIOUS)('a new container replaces %s', async (_what, content, ageMs) => {
  const rig = await editedWhileStopped(content, ageMs, NEW_CONTAINER);
  expect([rig.out('x'), codesOf(rig)]).toEqual(['2', [undefined]]);
});

test.each(['2', 'edit', 'of an image'])('a container that has found "%s" is no longer new', async (found) => {
  const first = await editedWhileStopped(
    found,
    found === 'of an image' ? TWO_RESYNCS_MS + 1 : 0,
    NEW_CONTAINER,
  );
  const rig = await restarted(first, () => first.files.put('/out/x', '1'), NEW_CONTAINER);
  expect(rig.out('x')).toBe('1');
});

test.each([
  ['keeps an edit on a volume', 'prepared', 'prepared', 'Modified'],
  ["replaces its image's file, where the last one has kept an edit", 'of an image', '2', undefined],
])('a new container %s', async (_what, found, expected, code) => {
  const first = await editedWhileStopped('prepared', 2 * TWO_RESYNCS_MS);
  const rig = await restarted(first, () => first.files.put('/out/x', found, 0o644, 0), NEW_CONTAINER);
  expect([rig.out('x'), codesOf(rig)]).toEqual([expected, [code]]);
});

test.each(['2', 'edit'])('the file that was first replaced is no edit, in place of "%s"', async (before) => {
  const first = await editedWhileStopped(before);
  const rig = await restarted(first, () => first.files.put('/out/x', 'original'));
  expect([rig.out('x'), codesOf(rig)]).toEqual(['2', [undefined]]);
});

test.each([
  ['the same host', {}, '1'],
  ['a new container', NEW_CONTAINER, '2'],
])(
  'a record of format 4 names no root file system, so the age of that decides: %s',
  async (_where, options, expected) => {
    const first = await editedWhileStopped('2');
    const toFormat4 = (path: string): void => {
      const record = JSON.parse(first.files.text(path) ?? '');
      if (record.dest) first.files.put(path, JSON.stringify({ ...record, version: 4, root: undefined }));
    };
    const meanwhile = (): void => {
      for (const path of first.files.stateOfFiles()) if (path.endsWith('.json')) toFormat4(path);
      first.files.put('/out/x', '1');
    };
    const rig = await restarted(first, meanwhile, options);
    expect([rig.out('x'), rig.log.filter((line) => line.includes('damaged'))]).toEqual([expected, []]);
  },
);

test('a daemon that starts the service replaces an edit', async () => {
  const rig = await editedWhileStopped('edit', 0, { options: { startsCommand: true } });
  expect([rig.out('x'), codesOf(rig).includes('EditOverwritten')]).toEqual(['2', true]);
});
