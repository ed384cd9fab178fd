// A wait for all files judges them at its end, for its revision.
import { expect, test, vi } from 'vitest';
import type { WaitOptions } from '../../../../../src/render/status/index.ts';
import { judgeRevision } from '../../../../support/judged-wait.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { pair, started } from '../support/service-pair.ts';

async function waitForAll(rig: Rig, revision: number, options: WaitOptions = {}, otherWork?: Promise<void>) {
  const waited = await rig.renderer.wait(
    revision,
    1_000,
    { ...options, includesEarlier: true },
    false,
    otherWork,
  );
  const { problems, notices, files } = judgeRevision(waited);
  const codes = (list: typeof problems) => list.map(({ subject, reason }) => `${subject} ${reason?.code}`);
  return { problems: codes(problems), notices: codes(notices), files: files.map(({ dest }) => dest) };
}

test("a failure that a later change has caused doesn't count", async () => {
  const rig = await started();
  const good = await rig.put({ '/a': '2' });
  const bad = await rig.put({ '/a': 'bad' });
  expect(await waitForAll(rig, good)).toMatchObject({ problems: [], notices: [] });
  expect((await waitForAll(rig, bad)).problems).toEqual(['/out/x ServiceRejected']);
});

test('a file that has the revision, but whose new template has failed, is a failure, and no changed file', async () => {
  const rig = await started();
  const revision = await rig.put({ '/other': '1' });
  const listsSince = rig.clock.wallMs() + 1;
  await rig.advance(1_000);
  rig.template('x', 'bad $/a').template('y', 'good $/b');
  await rig.configure(...pair());
  await rig.renderer.idle();
  await rig.advance(60_000);
  expect(await waitForAll(rig, revision, { listsSince })).toMatchObject({
    problems: ['/out/x ServiceRejected'],
    files: ['/out/y'],
  });
});

test('a pause counts only if it keeps a change back', async () => {
  const rig = await started();
  await rig.renderer.controls.pause('/out/x', 0);
  await rig.renderer.idle();
  expect((await waitForAll(rig, 1)).problems).toEqual([]);
  expect((await waitForAll(rig, await rig.put({ '/a': '2' }))).problems).toEqual(['/out/x Paused']);
});

test("a paused file fails no wait for changes of other files' keys", async () => {
  const rig = await started();
  await rig.renderer.controls.pause('/out/x', 0);
  await rig.renderer.idle();
  const unrelated = await rig.put({ '/b': '2' });
  expect((await waitForAll(rig, unrelated)).problems).toEqual([]);
  expect((await waitForAll(rig, await rig.put({ '/a': '2' }))).problems).toEqual(['/out/x Paused']);
  expect((await waitForAll(rig, unrelated)).problems).toEqual([]);
  expect((await waitForAll(rig, await rig.put({ '/b': '3' }))).problems).toEqual(['/out/x Paused']);
  expect((await waitForAll(rig, await rig.put({ '/a': '1' }))).problems).toEqual([]);
});

test('with acceptsOldFiles, a file whose service runs with the version on disk is only mentioned', async () => {
  const rig = await started();
  const revision = await rig.put({ '/a': 'bad' });
  expect(await waitForAll(rig, revision, { acceptsOldFiles: true })).toMatchObject({
    problems: [],
    notices: ['/out/x ServiceRejected'],
  });
});

test.each([
  ['crashes', 'running', undefined, ['/out/x ServiceCrashed', '/out/y ServiceCrashed']],
  ['is started again', undefined, 'running', []],
])(
  'a service that %s while hooks are waited for is judged as it is at the end',
  async (_, before, after, problems) => {
    const rig = await started();
    const { running } = rig.service;
    rig.service.running = before ? running : undefined;
    const hooks = rig.clock.yield().then(() => {
      rig.service.running = after ? running : undefined;
    });
    expect((await waitForAll(rig, 1, {}, hooks)).problems).toEqual(problems);
  },
);

test.each([
  ['has failed', (rig: Rig) => rig.put({ '/a': 'bad' })],
  [
    'is paused',
    async (rig: Rig) => {
      await rig.renderer.controls.pause('/out/x', 0);
      await rig.put({ '/a': '3' });
    },
  ],
])("a later change that %s doesn't hide an edit by hand", async (_, change) => {
  const rig = await started();
  const revision = await rig.put({ '/a': '2' });
  await change(rig);
  rig.files.put('/out/x', 'edited');
  expect((await waitForAll(rig, revision)).problems).toEqual(['/out/x Modified']);
});

test("a later change that waits for its turn doesn't hide an edit by hand", async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
  await rig.start(resource('x', { wait: { minMs: 5_000, maxMs: 5_000 } }));
  rig.files.put('/out/x', 'edited');
  await rig.put({ '/a': '2' });
  expect((await rig.wait(1, 1_000, { keys: ['/a'] })).errors).toEqual([
    expect.stringContaining('edited by hand'),
  ]);
});

test('a file that confetd is replacing for a later change is not taken for edited', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
  const verification = () =>
    new Promise<(exitCode: number) => void>((begin) => {
      rig.onRun = () => new Promise((end) => begin(end));
    });
  const first = verification();
  const starting = rig.start(resource('x', { verifyCmd: 'verify' }));
  const endFirst = await first;
  // The file is busy, so it doesn't learn that it matches this revision.
  const revision = rig.source.put({ '/other': '1' });
  rig.source.put({ '/a': '2' });
  const second = verification();
  endFirst(0);
  const endSecond = await second;
  expect((await waitForAll(rig, revision)).problems).toEqual([]);
  endSecond(0);
  await starting;
});

test('a restart that begins while the files are examined is outlasted', async () => {
  const rig = await started();
  const revision = await rig.put({ '/other': '1' });
  const health = rig.service.health.bind(rig.service);
  let looks = 0;
  let endRestart = (): void => {};
  rig.service.health = async () => {
    // The second look is the last one of the wait.
    if (++looks === 2)
      await new Promise<void>((onStopped) => {
        rig.service.during = () =>
          new Promise((end) => {
            rig.service.running = undefined;
            endRestart = end;
            onStopped();
          });
        rig.source.put({ '/a': '2' });
      });
    return health();
  };
  const waited = waitForAll(rig, revision);
  await vi.waitUntil(() => rig.service.running === undefined);
  await rig.clock.yield();
  endRestart();
  expect(await waited).toMatchObject({ problems: [], notices: [] });
});

test.each([
  ['repair', '1', []],
  ['report', undefined, ['/out/x Modified']],
] as const)(
  'a removed file is called removed, and with on_drift = %s, the wait leaves %s',
  async (onDrift, content, problems) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    await rig.start(resource('x', { onDrift }));
    await rig.files.remove('/out/x');
    await rig.renderer.look('cheap');
    expect(rig.renderer.status().resources[0]?.status?.reason).toMatchObject({
      summary: 'removed by hand',
      message: expect.stringMatching(/^removed by hand/),
    });
    expect((await waitForAll(rig, 1)).problems).toEqual(problems);
    expect(rig.out('x')).toBe(content);
    await rig.renderer.resync();
    expect(rig.status('x').lastError).toMatch(content ? /^$/ : /^removed by hand, and not put back/);
  },
);
