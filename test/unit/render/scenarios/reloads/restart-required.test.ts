import { expect, test } from 'vitest';
import { renderOnce } from '../../../../../src/render/once.ts';
import { eachReadFailing } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { pair, started, WEB } from '../support/service-pair.ts';

const RESTART_REQUIRED = {
  state: 'failed',
  status: { reason: { code: 'RestartRequired', service: 'web' } },
};

async function withIgnoredChange(): Promise<Rig> {
  const rig = await started();
  rig.service.status = 'needs a restart';
  const revision = await rig.put({ '/a': '2' });
  const { problems } = await rig.renderer.wait(revision, 1);
  expect(problems).toMatchObject([{ subject: '/out/x', reason: { code: 'RestartRequired' } }]);
  return rig;
}

test("a file that is not in effect stays, fails alone, and isn't reloaded again and again", async () => {
  const rig = await withIgnoredChange();
  const { reloads } = rig.service;
  await rig.advance(3_600_000);
  expect([rig.out('x'), rig.service.reloads]).toEqual(['2', reloads]);
  expect([rig.status('x'), rig.status('y')]).toMatchObject([RESTART_REQUIRED, { state: 'up_to_date' }]);
  expect(rig.log.filter((line) => line.includes('not in effect: web: the port is still 80'))).toHaveLength(1);
});

test('it is up to date once the service has been restarted', async () => {
  const rig = await withIgnoredChange();
  rig.service.restart();
  await rig.renderer.look('cheap');
  expect(rig.status('x')).toMatchObject({ state: 'up_to_date' });
  expect(rig.log.join('\n')).toContain('/out/x is now in effect');
});

test('it is up to date after a change that is in effect', async () => {
  const rig = await withIgnoredChange();
  await rig.put({ '/a': '1' });
  expect(rig.status('x')).toMatchObject({ state: 'up_to_date' });
});

test('no runtime update starts from it', async () => {
  const rig = await withIgnoredChange();
  rig.service.status = 'runs';
  rig.service.needsReload = async ([file]) => file?.isBeforeAssumed === true;
  const { reloads } = rig.service;
  await rig.put({ '/a': '3' });
  expect(rig.service.reloads).toBe(reloads + 1);
});

test('a retry gives it to the service again', async () => {
  const rig = await withIgnoredChange();
  rig.service.status = 'runs';
  expect(rig.renderer.controls.retry(undefined)).toEqual(['/out/x']);
  await rig.renderer.idle();
  expect(rig.status('x')).toMatchObject({ state: 'up_to_date' });
});

test('a removed file is listed until its removal is in effect', async () => {
  const rig = new Rig({ source: sourceOf({ '/sites/a/port': '1', '/sites/b/port': '1' }) });
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true };
  await rig.template('web', '#ITEM').start(resource('web', { ...WEB, dest: '/out/{{name}}', forEach }));
  const listed = () => rig.renderer.status().resources.map(({ dest }) => dest);
  rig.service.status = 'needs a restart';
  await rig.put({ '/sites/b/port': null });
  expect([rig.out('b'), listed()]).toEqual([undefined, ['/out/a', '/out/b']]);
  rig.service.restart();
  await rig.renderer.look('cheap');
  await rig.renderer.idle();
  expect(listed()).toEqual(['/out/a']);
});

test('an edited file can be accepted after its item, even if it was not in effect', async () => {
  const rig = new Rig({ source: sourceOf({ '/s/a/port': '1', '/s/b/port': '1' }) });
  const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };
  await rig.template('web', '~port').start(resource('web', { ...WEB, dest: '/out/{{name}}', forEach }));
  rig.service.status = 'needs a restart';
  await rig.put({ '/s/b/port': '2' });
  rig.files.put('/out/b', 'by hand');
  const { problems } = await rig.renderer.wait(await rig.put({ '/s/b/port': null }), 1);
  expect(problems).toMatchObject([{ subject: '/out/b', reason: { code: 'NotPruned' } }]);
  await rig.renderer.controls.accept('/out/b');
  expect([rig.out('b'), rig.statuses().map(({ dest }) => dest)]).toEqual(['by hand', ['/out/a']]);
});

test('each one-shot run fails until the service has been restarted', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('x', '$/a')
    .template('y', '$/b');
  const { signal } = new AbortController();
  const settings = { templates: '/c/templates', stateDirectory: '/state', signal };
  const isOk = async () => (await renderOnce(pair(), rig.source, rig.deps, settings)).ok;
  rig.service.status = 'needs a restart';
  expect([await isOk(), await isOk()]).toEqual([false, false]);
  expect(rig.log.filter((line) => line.includes('not in effect'))).toHaveLength(2);
  expect(rig.log.filter((line) => line.includes('/out/y: for the same reason'))).toHaveLength(2);
  rig.service.restart();
  expect(await isOk()).toBe(true);
});

test("it doesn't pass for a removed file if it can't be read just before a reload", async () => {
  const rig = await withIgnoredChange();
  const apply = rig.service.apply.bind(rig.service);
  rig.service.apply = async (change, signal) => {
    const result = await apply(change, signal);
    // A removed file has no setting that takes a restart.
    return change.files[0]?.after === undefined ? { ...result, notInEffect: new Map() } : result;
  };
  for (const fail of eachReadFailing('/out/x')) {
    rig.files.fail = fail;
    rig.renderer.controls.retry('/out/x');
    await rig.renderer.idle();
    await rig.advance(60_000);
    expect(rig.status('x')).toMatchObject(RESTART_REQUIRED);
    expect(rig.service.changes.at(-1)?.files).toMatchObject([
      { after: Buffer.from('2'), notInEffect: { cause: 'comparison' } },
    ]);
  }
});

test("an unreadable file doesn't pass for a removed one when its change is resumed after a crash", async () => {
  const first = await started();
  let crashed = first.files;
  first.service.during = () => {
    crashed = first.files.reboot('all');
  };
  await first.put({ '/a': '2' });
  for (const fail of eachReadFailing('/out/x')) {
    const source = sourceOf({ '/a': '1', '/b': '1' });
    source.put({ '/a': '2' });
    const rig = new Rig({ files: crashed.reboot('all'), source });
    rig.files.fail = fail;
    await rig.start(...pair());
    await rig.advance(60_000);
    expect(rig.service.changes[0]?.files).toMatchObject([{ after: Buffer.from('2') }]);
  }
});

test("a file that stays unreadable isn't reloaded again and again", async () => {
  const rig = await withIgnoredChange();
  const { reloads } = rig.service;
  let reads = 0;
  // The first read is the render's. The upper bound lets a loop end.
  rig.files.fail = (step, path) =>
    step === 'read' && path === '/out/x' && ++reads > 1 && reads < 50 ? new Error('I/O error') : undefined;
  rig.renderer.controls.retry('/out/x');
  await rig.renderer.idle();
  await rig.advance(60_000);
  expect([rig.service.reloads, rig.status('x').state]).toEqual([reloads + 1, 'failed']);
});
